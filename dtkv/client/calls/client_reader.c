// A cursor over a topic. The first reply turns any start into an offset and a topic id, which mean
// the same on every replica. That is all the state that has to survive the failure of a node.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_topic_body.h"

struct dt_reader {
    dt_client_t *client;
    dt_call_options_t options;
    dt_buffer_t path;
    dt_buffer_t consumer; // Empty once its position has been looked up.
    const char *invalid;  // NULL, or what was wrong with the arguments.
    dt_topic_read_t read; // The next request. Once started, its number is the reader's position.
    bool follows;
    bool has_started;     // A page has arrived.
    bool is_ahead;        // dt_reader_open has made the request of the first dt_reader_next,
    int first_code;       // with this result.
    uint64_t stop;        // No message at or after this offset is given.
    uint64_t missed;      // The length of the gap that the last reply reported.
    dt_result_t *result;  // The last reply.
    dt_topic_page_t page; // It points into `result` while it has messages left.
};

static int s_find_consumer (dt_reader_t *self);
static int s_fetch (dt_reader_t *self);

dt_reader_t *dt_reader_open (dt_client_t *client, dt_bytes_t path, const dt_reader_options_t *what,
                             const dt_call_options_t *options)
{
    static const dt_reader_options_t defaults;
    what = what ? what : &defaults;
    dt_reader_t *self = dt_zalloc (1, sizeof *self);
    self->client = client;
    if (options) {
        self->options = *options;
    }
    self->read = what->read;
    self->follows = what->follow;
    self->stop = UINT64_MAX;
    if (!what->follow || what->read.wait_ms == 0) {
        self->read.wait_ms = what->follow ? UINT32_MAX : 0;
    }
    const dt_bytes_t consumer = what->consumer;
    if (!client_bytes_valid (path) || !client_bytes_valid (consumer)) {
        self->invalid = CLIENT_NO_BYTES;
    } else if (consumer.data && !client_consumer_is_valid (consumer)) {
        self->invalid = CLIENT_BAD_CONSUMER;
    } else {
        dt_buffer_append (&self->path, path.data, path.bytes);
        dt_buffer_append (&self->consumer, consumer.data, consumer.bytes);
    }
    // The end moves, so a later request would skip what is published meanwhile.
    self->is_ahead =
        !self->invalid && self->read.from == DT_FROM_END && client_may_wait (client) == 0;
    if (self->is_ahead) {
        const int code = consumer.data ? s_find_consumer (self) : DT_SUCCESS;
        self->first_code = code ? code : s_fetch (self);
    }
    return self;
}

void dt_reader_close (dt_reader_t **self_p)
{
    dt_reader_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    dt_result_free (&self->result);
    dt_buffer_deinit (&self->path);
    dt_buffer_deinit (&self->consumer);
    free (self);
}

// A replica that lags behind the last one would deny that the topic or the offset exists.
static void s_note_index (dt_reader_t *self)
{
    if (self->options.read_mode == DT_READ_STALE && self->result->index > self->options.min_index) {
        self->options.min_index = self->result->index;
    }
}

static int s_find_consumer (dt_reader_t *self)
{
    dt_result_free (&self->result);
    const int code = dt_client_topic_get (
        self->client, dt_bytes (self->path.data, self->path.bytes), &self->options, &self->result);
    dt_topic_t topic;
    if (code || !dt_result_topic (self->result, &topic)) {
        return code ? code : DT_MALFORMED;
    }
    dt_consumer_t consumer;
    const int found = client_find_consumer (
        topic.consumers, dt_bytes (self->consumer.data, self->consumer.bytes), &consumer);
    if (found == DT_MALFORMED || (found == DT_SUCCESS && consumer.is_queue)) {
        dt_result_free (&self->result);
        return found ? found : DT_WRONG_CONSUMER;
    }
    if (found == DT_SUCCESS) {
        self->read.from = DT_FROM_OFFSET;
        self->read.number = consumer.position;
    }
    self->read.topic_id = self->read.topic_id ? self->read.topic_id : topic.id;
    dt_buffer_clear (&self->consumer);
    s_note_index (self);
    return DT_SUCCESS;
}

static int s_fetch (dt_reader_t *self)
{
    dt_topic_page_t *page = &self->page;
    self->missed = 0;
    dt_result_free (&self->result);
    const int code =
        dt_client_topic_read (self->client, dt_bytes (self->path.data, self->path.bytes),
                              &self->read, &self->options, &self->result);
    if (code != DT_SUCCESS && code != DT_TRIMMED) {
        return code;
    }
    if (!dt_result_topic_page (self->result, page) ||
        (self->read.from == DT_FROM_OFFSET && page->offset != self->read.number)) {
        page->messages.left = 0;
        return DT_MALFORMED;
    }
    if (!self->has_started && !self->follows) {
        self->stop = page->end;
    }
    self->has_started = true;
    self->read.from = DT_FROM_OFFSET;
    self->read.number = page->offset;
    self->read.topic_id = page->topic_id;
    self->missed = code == DT_TRIMMED ? page->first - page->offset : 0;
    if (page->messages.left > self->stop - page->offset) {
        page->messages.left = (uint32_t) (self->stop - page->offset);
    }
    s_note_index (self);
    return code;
}

int dt_reader_next (dt_reader_t *self, dt_message_t *message)
{
    if (self->invalid) {
        return client_refuse (DT_INVALID, self->invalid);
    }
    bool has_asked = self->is_ahead;
    self->is_ahead = false;
    int code = has_asked                  ? self->first_code
               : self->consumer.bytes > 0 ? s_find_consumer (self)
                                          : DT_SUCCESS;
    for (; code == DT_SUCCESS && self->page.messages.left == 0; has_asked = true) {
        const bool is_at_end =
            self->follows ? has_asked : self->has_started && self->read.number >= self->stop;
        code = is_at_end ? DT_NO_MESSAGE : s_fetch (self);
    }
    if (code == DT_MOVED && !self->follows) {
        return code;
    }
    if (code || !dt_message_next (&self->page, message)) {
        return code ? client_outage_as_timeout (code, self->result) : DT_MALFORMED;
    }
    self->read.number++;
    return DT_SUCCESS;
}

void dt_reader_skip (dt_reader_t *self)
{
    self->read.number += self->missed;
    self->missed = 0;
}

void dt_reader_progress (const dt_reader_t *self, dt_reader_progress_t *progress)
{
    *progress = (dt_reader_progress_t){
        .topic_id = self->has_started ? self->read.topic_id : 0,
        .position = self->has_started ? self->read.number : 0,
        .buffered = self->page.messages.left,
        .missed = self->missed,
        .result = self->result,
    };
}
