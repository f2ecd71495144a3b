// console_messages - publishes messages, all or none; and reads one page of them, waiting if there are none.

#include "base/dt_memory.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "dtkv/server/console/api/console_wait.h"
#include "transport/protocol/protocol_topic.h"

enum {
    PAGE_ITEMS = 100,
    PAGE_ITEMS_MAX = 1000,
    PAGE_BYTES = 256 * 1024,
    PAGE_HEADERS = 4096, // A page ends after so many.
};

static bool s_read_from (console_call_t *call, dt_topic_read_t *read)
{
    const char *text;
    if (!console_call_parameter (call, "from", &text)) {
        return false;
    }
    console_word_t word;
    text = console_path_word (&word, text);
    if (!text || strcmp (text, "first") == 0) {
        return true;
    }
    if (strcmp (text, "last") == 0 || strcmp (text, "end") == 0) {
        read->from = DT_FROM_END;
        read->number = strcmp (text, "last") == 0;
        return true;
    }
    if (*text < '0' || *text > '9') {
        return console_invalid (call, "from must be first, last, end or an offset");
    }
    read->from = DT_FROM_OFFSET;
    return console_call_number (call, "from", INT64_MAX, &read->number);
}

// The read gets the topic's id, so that the position is not used in a topic that replaces this one.
static bool s_find_position (console_call_t *call, dt_bytes_t name, dt_topic_read_t *read)
{
    service_problem_t problem;
    if (!topic_check_name (name, &problem)) {
        return console_refuse_input (call, &problem);
    }
    if (*(const char *) name.data == '@') {
        return console_refuse (call, 400, DT_INVALID_KEY,
                               "the name of a consumer cannot begin with @");
    }
    dt_topic_t topic;
    const dt_call_options_t options = console_wait_options (call);
    const int code = dt_client_topic_get (call->client, console_call_path (call), &options,
                                          console_reply (call));
    if (code != DT_SUCCESS || !dt_result_topic (call->result, &topic)) {
        return console_fail_reply (call, code);
    }
    read->topic_id = read->topic_id ? read->topic_id : topic.id;
    bool is_queue = false;
    for (dt_consumer_t consumer; dt_consumer_next (&topic.consumers, &consumer);) {
        if (consumer.name.bytes == name.bytes &&
            memcmp (consumer.name.data, name.data, name.bytes) == 0) {
            read->from = DT_FROM_OFFSET;
            read->number = consumer.position;
            is_queue = consumer.is_queue;
        }
    }
    return !is_queue ||
           console_refuse (call, 409, DT_WRONG_CONSUMER,
                           "this consumer is a work queue; take its jobs with POST /v1/jobs/");
}

static bool s_read_start (console_call_t *call, dt_topic_read_t *read)
{
    const bool has_last = console_call_has (call, "last");
    const bool has_time = console_call_has (call, "time_ms");
    const bool has_consumer = console_call_has (call, "consumer");
    if (console_call_has (call, "from") + has_last + has_time + has_consumer > 1) {
        return console_invalid (call, "give only one of from, last, time_ms and consumer");
    }
    if (has_last || has_time) {
        read->from = has_last ? DT_FROM_END : DT_FROM_TIME;
        return console_call_number (call, has_last ? "last" : "time_ms", INT64_MAX, &read->number);
    }
    if (!has_consumer) {
        return s_read_from (call, read);
    }
    dt_bytes_t name;
    return console_call_text (call, "consumer", &name) && s_find_position (call, name, read);
}

typedef struct {
    dt_topic_read_t read; // The next request.
    dt_topic_page_t page; // Valid if has_page is true.
    int code;
    bool has_page;
    int64_t deadline_ms;
    console_items_t items;
} s_reading_t;

// Returns true if the read is at the end of the topic. The next one then starts at the same offset.
static bool s_is_empty (s_reading_t *self, int code, const dt_result_t *result)
{
    self->code = code;
    self->has_page = result && dt_result_topic_page (result, &self->page);
    if (code != DT_SUCCESS || !self->has_page || self->page.messages.left > 0) {
        return false;
    }
    self->read.from = DT_FROM_OFFSET;
    self->read.number = self->page.offset;
    self->read.topic_id = self->page.topic_id;
    return true;
}

static bool s_fetch_is_empty (console_call_t *call, s_reading_t *self)
{
    const dt_call_options_t options = console_wait_options (call);
    const int code = dt_client_topic_read (call->client, console_call_path (call), &self->read,
                                           &options, console_reply (call));
    return s_is_empty (self, code, call->result);
}

static json_t *s_show_messages (console_call_t *call, dt_topic_page_t *page, console_items_t *items)
{
    console_masks_t masks;
    console_masks_init (&masks, call, page->messages.left > 0 && console_call_is_from_page (call),
                        false);
    uint32_t headers = 0;
    for (dt_message_t message; headers < PAGE_HEADERS && dt_message_next (page, &message);) {
        if (items->is_packed) {
            console_items_pack_message (items, &message);
        } else {
            console_items_add (items, console_show_message (&masks, &message));
        }
        headers += message.header_count;
    }
    console_masks_deinit (&masks);
    return json_pack ("{s:o}", "next", console_json_number (page->offset));
}

static void s_answer (console_call_t *call, s_reading_t *self)
{
    dt_topic_page_t *page = &self->page;
    const int code = self->code;
    if (!self->has_page) {
        console_fail_reply (call, code);
        return;
    }
    if (page->messages.left > 0 && !console_call_charge_reply (call, call->result)) {
        return;
    }
    json_t *shown = code == DT_SUCCESS
                        ? s_show_messages (call, page, &self->items)
                        : console_json_error (code, dt_result_reason (call->result),
                                              DT_OUTCOME_NOT_DONE, call->result->message);
    if (page->messages.malformed) {
        json_decref (shown);
        dt_buffer_deinit (&self->items.text);
        console_fail (call, DT_MALFORMED, NULL);
        return;
    }
    json_object_set_new (shown, "topic_id", console_json_digits (page->topic_id));
    json_object_set_new (shown, "first", console_json_number (page->first));
    json_object_set_new (shown, "end", console_json_number (page->end));
    if (code == DT_TRIMMED) {
        json_object_set_new (shown, "missed", console_json_number (page->first - page->offset));
    }
    if (code == DT_SUCCESS) {
        console_items_answer (&self->items, call, shown);
    } else {
        console_answer_json (call, console_status (code, DT_OUTCOME_NOT_DONE), shown);
    }
}

static void s_answer_later (console_call_t *call)
{
    s_reading_t *self = call->state;
    self->read.wait_ms = 0;
    if (call->result) {
        (void) s_is_empty (self, call->result->code, call->result);
    } else {
        (void) s_fetch_is_empty (call, self);
    }
    s_answer (call, self);
}

static void s_wait (console_call_t *call);

static void s_on_page (void *argument, const dt_result_t *result)
{
    console_call_t *call = argument;
    s_reading_t *self = call->state;
    const bool is_empty = s_is_empty (self, result->code, result);
    if ((is_empty && console_wait_left_ms (call, self->deadline_ms) > 0) ||
        console_wait_is_for_move (call, result, self->deadline_ms)) {
        s_wait (call);
    } else if (is_empty) {
        s_answer (call, self);
        console_run_end (call);
    } else {
        console_wait_keep (call, result);
        console_wait_work (call, s_answer_later);
    }
}

static void s_wait (console_call_t *call)
{
    s_reading_t *self = call->state;
    self->read.wait_ms = console_wait_left_ms (call, self->deadline_ms);
    const dt_call_options_t options = console_wait_options (call);
    console_wait_asked (call, s_on_page,
                        dt_client_topic_read_async (call->client, console_call_path (call),
                                                    &self->read, &options, s_on_page, call));
}

void console_messages_get (console_call_t *call)
{
    s_reading_t self = {.read.bytes_max = PAGE_BYTES};
    uint64_t limit = PAGE_ITEMS, wait_ms = 0;
    if (!console_call_limit_to (call, PAGE_ITEMS_MAX, &limit) ||
        !console_call_number (call, "wait_ms", PROTOCOL_TOPIC_WAIT_MS_MAX, &wait_ms) ||
        !console_call_id (call, "topic_id", &self.read.topic_id) ||
        !console_items_choose (&self.items, call)) {
        return;
    }
    call->persists = wait_ms > 0;
    if (!s_read_start (call, &self.read)) {
        return;
    }
    self.read.items_max = (uint32_t) limit;
    const bool is_early =
        s_fetch_is_empty (call, &self) || client_result_is_switching (call->result);
    if (!is_early || wait_ms == 0) {
        s_answer (call, &self);
    } else if (console_wait_begin (call, s_wait)) {
        self.deadline_ms = call->run.due_ms - CONSOLE_OVERTIME_MS;
        call->state = dt_memdup (&self, sizeof self);
        dt_result_free (&call->result);
    }
}

static int s_publish (console_call_t *call, uint64_t *offset)
{
    const topic_batch_t *batch = &call->batch;
    if (!console_once_marker (call)) {
        return dt_client_publish_many (call->client, console_call_path (call), batch->messages,
                                       batch->count, NULL, offset, console_reply (call));
    }
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_publish (txn, console_call_path (call), batch->messages, batch->count);
    console_once_keep_results (call);
    const int code = console_once_write (call, txn);
    return code || dt_result_offset (call->result, offset) ? code : DT_OUTCOME_UNKNOWN;
}

void console_messages_post (console_call_t *call)
{
    if (!console_call_json (call, JSON_ALLOW_NUL, &call->body) ||
        !console_fields_messages (call, call->body)) {
        return;
    }
    uint64_t offset;
    const int code = s_publish (call, &offset);
    console_finish_json (call, code, 201,
                         code ? NULL
                              : json_pack ("{s:o, s:I}", "offset", console_json_number (offset),
                                           "count", (json_int_t) call->batch.count));
}
