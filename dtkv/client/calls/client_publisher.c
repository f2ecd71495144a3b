// A stream of messages in order. The caller fills one batch while the other is in flight. The
// callback of a request sends the next one, so no message waits for another call or for a timer.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "transport/protocol/protocol_topic.h"

enum { BATCH_BYTES_MAX = 960 * 1024 }; // A request fits into the lowest in_flight_bytes_max.

typedef struct {
    dt_buffer_t encoded;
    uint32_t count;   // Of unacknowledged messages.
    uint32_t headers; // Of all messages. They count towards batch_items_max.
} s_batch_t;

// A batch that is too large for the topic or for a log segment is sent in parts, so that packing
// does not decide where the publisher stops.
typedef struct {
    size_t start; // The bytes before it have been acknowledged.
    size_t bytes;
    uint32_t count;
} s_part_t;

struct dt_publisher {
    dt_client_t *client;
    dt_buffer_t path;
    dt_call_options_t options;
    dt_limits_t limits; // Only the caller's thread uses them.
    bool has_limits;    // A node has stated them.

    pthread_mutex_t lock;   // It guards the fields below, and is not held during a submission.
    pthread_cond_t changed; // A request has ended.
    s_batch_t next;         // Empty unless a request is in flight or the publisher has stopped.
    s_batch_t sent;         // Empty unless a request is in flight.
    s_part_t part;          // What the request in flight has of `sent`.
    dt_result_t *failure;   // Once it is set, nothing more is sent.
    dt_publisher_progress_t progress;
};

static void s_stop (dt_publisher_t *self, int code, const char *why)
{
    const dt_result_t result = {.code = code,
                                .operation = DT_OPERATION_PUBLISH,
                                .outcome = DT_OUTCOME_NOT_DONE,
                                .message = dt_text (why)};
    self->failure = client_result_copy (&result);
}

dt_publisher_t *dt_publisher_open (dt_client_t *client, dt_bytes_t path,
                                   const dt_call_options_t *options)
{
    dt_publisher_t *self = dt_zalloc (1, sizeof *self);
    self->client = client;
    if (options) {
        self->options = *options;
    }
    pthread_mutex_init (&self->lock, NULL);
    pthread_cond_init (&self->changed, NULL);
    if (client_bytes_valid (path)) {
        dt_buffer_append (&self->path, path.data, path.bytes);
    } else {
        s_stop (self, DT_INVALID, CLIENT_NO_BYTES);
    }
    return self;
}

static void s_answered (void *user, const dt_result_t *result);

// Send up to `count` messages of `sent`. Called with the lock, which it releases for a while.
static void s_send_part (dt_publisher_t *self, size_t start, uint32_t count)
{
    const uint8_t *data = self->sent.encoded.data + start;
    s_part_t part = {start, self->sent.encoded.bytes - start, self->sent.count};
    if (count < part.count) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, data, part.bytes);
        for (part.count = 0; part.count < count; part.count++) {
            msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
        }
        part.bytes = (size_t) (cursor.place - data);
    }
    self->part = part;
    pthread_mutex_unlock (&self->lock);
    const int rc = client_publish_encoded (
        self->client, dt_bytes (self->path.data, self->path.bytes), dt_bytes (data, part.bytes),
        part.count, &self->options, s_answered, self);
    pthread_mutex_lock (&self->lock);
    if (rc) {
        self->sent.count = 0;
        s_stop (self, rc, rc == DT_INVALID || rc == DT_TOO_BIG ? dt_client_why () : NULL);
    }
}

// Send the next batch if it is its turn. Called with the lock, which it releases for a while.
static void s_send (dt_publisher_t *self)
{
    if (self->failure || self->sent.count > 0 || self->next.count == 0) {
        return;
    }
    const s_batch_t batch = self->next;
    self->next = (s_batch_t){.encoded = self->sent.encoded};
    dt_buffer_clear (&self->next.encoded);
    self->sent = batch;
    s_send_part (self, 0, batch.count);
}

static void s_answered (void *user, const dt_result_t *result)
{
    dt_publisher_t *self = user;
    dt_publisher_progress_t *progress = &self->progress;
    uint64_t offset;
    pthread_mutex_lock (&self->lock);
    const s_part_t part = self->part;
    if (result->code == DT_SUCCESS && dt_result_offset (result, &offset)) {
        progress->first = progress->published ? progress->first : offset;
        progress->last = offset + part.count - 1;
        progress->published += part.count;
        self->sent.count -= part.count;
        if (self->sent.count > 0) {
            s_send_part (self, part.start + part.bytes, part.count + part.count / 8 + 1);
        } else {
            s_send (self);
        }
    } else if ((result->code == DT_TOPIC_FULL || result->code == DT_TOO_BIG) &&
               result->outcome == DT_OUTCOME_NOT_DONE && part.count > 1) {
        s_send_part (self, part.start, part.count / 2);
    } else {
        self->failure = client_result_copy (result);
        self->failure->code = result->code ? result->code : DT_OUTCOME_UNKNOWN;
        progress->uncertain = result->outcome == DT_OUTCOME_NOT_DONE ? 0 : part.count;
        self->sent.count = 0;
    }
    pthread_cond_signal (&self->changed);
    pthread_mutex_unlock (&self->lock);
}

static bool s_exceeds (uint64_t number, uint64_t limit)
{
    return limit > 0 && number > limit;
}

// Whether the message may join others. One that the node will refuse must not take them with it.
static bool s_may_share (const dt_publisher_t *self, const dt_message_t *message, size_t room)
{
    return self->has_limits && room > 0 && room <= BATCH_BYTES_MAX &&
           !s_exceeds (message->value.bytes, self->limits.value_bytes_max) &&
           room - message->value.bytes <= PROTOCOL_KEY_AND_HEADERS_BYTES_MAX;
}

static bool s_fits (const dt_publisher_t *self, const dt_message_t *message, size_t room)
{
    const s_batch_t *batch = &self->next;
    const size_t bytes = batch->encoded.bytes + room;
    const uint32_t items =
        batch->count + 1 + (batch->headers + message->header_count) / PROTOCOL_HEADERS_PER_ITEM;
    return batch->count == 0 ||
           (bytes <= BATCH_BYTES_MAX && !s_exceeds (bytes, self->limits.frame_bytes_max / 2) &&
            !s_exceeds (items, self->limits.batch_items_max));
}

static void s_append (dt_publisher_t *self, const dt_message_t *message, size_t room)
{
    if (room == 0) {
        s_stop (self, DT_INVALID, CLIENT_BAD_MESSAGES);
        return;
    }
    if (room > atomic_load_explicit (&self->client->frame_bytes_max, memory_order_relaxed)) {
        s_stop (self, DT_TOO_BIG, "the message is larger than the node's limit for one frame");
        return;
    }
    dt_buffer_t *encoded = &self->next.encoded;
    const uint8_t *end = client_put_messages (dt_buffer_reserve (encoded, room), message, 1);
    encoded->bytes = (size_t) (end - encoded->data);
    self->next.count++;
    self->next.headers += message->header_count;
    self->progress.added++;
    s_send (self);
}

static int s_unlock (dt_publisher_t *self)
{
    const int code = self->failure ? self->failure->code : 0;
    pthread_mutex_unlock (&self->lock);
    return code;
}

int dt_publisher_add (dt_publisher_t *self, const dt_message_t *message)
{
    const int rc = client_may_wait (self->client);
    if (rc) {
        return rc;
    }
    self->has_limits = self->has_limits || dt_client_limits (self->client, &self->limits) == 0;
    const size_t room = client_messages_room (message, 1);
    const bool may_share = s_may_share (self, message, room);
    pthread_mutex_lock (&self->lock);
    while (self->sent.count > 0 && !(may_share && s_fits (self, message, room))) {
        pthread_cond_wait (&self->changed, &self->lock);
    }
    if (!self->failure) {
        s_append (self, message, room);
    }
    return s_unlock (self);
}

int dt_publisher_flush (dt_publisher_t *self)
{
    const int rc = client_may_wait (self->client);
    if (rc) {
        return rc;
    }
    pthread_mutex_lock (&self->lock);
    while (self->sent.count > 0) {
        pthread_cond_wait (&self->changed, &self->lock);
    }
    return s_unlock (self);
}

void dt_publisher_progress (dt_publisher_t *self, dt_publisher_progress_t *progress)
{
    if (client_is_inherited (self->client->process)) {
        *progress = (dt_publisher_progress_t){0};
        return;
    }
    pthread_mutex_lock (&self->lock);
    *progress = self->progress;
    progress->failure = self->failure;
    pthread_mutex_unlock (&self->lock);
}

int dt_publisher_close (dt_publisher_t **self_p)
{
    dt_publisher_t *self = *self_p;
    // A thread that cannot wait for the callback must not free what the callback uses.
    int rc = self ? client_may_wait (self->client) : 0;
    if (!self || rc) {
        return rc;
    }
    *self_p = NULL;
    rc = dt_publisher_flush (self);
    pthread_cond_destroy (&self->changed);
    pthread_mutex_destroy (&self->lock);
    dt_result_free (&self->failure);
    dt_buffer_deinit (&self->next.encoded);
    dt_buffer_deinit (&self->sent.encoded);
    dt_buffer_deinit (&self->path);
    free (self);
    return rc;
}
