// Calls about topics, and their parts in transactions.

#include <stdlib.h>

#include "tests/clients/runner.h"

uint64_t runner_setting (const call_t *self, const char *name)
{
    const json_t *given = runner_argument (self, name);
    return !given ? DT_UNCHANGED : json_is_true (given) ? 1 : runner_integer (self, name);
}

dt_topic_settings_t runner_topic_settings (const call_t *self)
{
    return (dt_topic_settings_t){
        runner_setting (self, "keep_ms"), runner_setting (self, "max_bytes"),
        runner_setting (self, "max_messages"), runner_setting (self, "until_consumed"),
        runner_setting (self, "refuse_when_full")};
}

void runner_give_number (call_t *self, const char *name, uint64_t number)
{
    runner_give (self, name, json_integer ((json_int_t) number));
}

int call_topic_set (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    const dt_topic_settings_t settings = runner_topic_settings (self);
    const bool adds = !strcmp (runner_word (self, "do"), "topic_add");
    const bool keeps = json_is_true (runner_argument (self, "exist_ok"));
    int code =
        (keeps  ? dt_client_topic_ensure
         : adds ? dt_client_topic_add
                : dt_client_topic_set) (self->client, path, &settings, &self->options, &result);
    return runner_end (self, &result, code);
}

int call_topic_get (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_topic_t topic;
    int code = dt_client_topic_get (self->client, path, &self->options, &result);
    if (!code && dt_result_topic (result, &topic)) {
        json_t *consumers = json_array ();
        for (dt_consumer_t each; dt_consumer_next (&topic.consumers, &each);) {
            json_array_append_new (
                consumers, json_pack ("[oI]", runner_text (each.name), (json_int_t) each.position));
        }
        runner_give (self, "consumers", consumers);
        runner_give_number (self, "id", topic.id);
        runner_give_number (self, "first", topic.first);
        runner_give_number (self, "end", topic.end);
        runner_give_number (self, "timers", topic.timers);
        runner_give_number (self, "producers", topic.producers);
        runner_give (self, "source", topic.source.data ? runner_text (topic.source) : json_null ());
        runner_give_number (self, "keep_ms", topic.settings.keep_ms);
        runner_give_number (self, "max_bytes", topic.settings.max_bytes);
        runner_give_number (self, "max_messages", topic.settings.max_messages);
        runner_give (self, "until_consumed", json_boolean (topic.settings.until_consumed));
        runner_give (self, "refuse_when_full", json_boolean (topic.settings.refuse_when_full));
    }
    return runner_end (self, &result, code);
}

static bool s_visit (void *paths, dt_bytes_t path, const dt_topic_t *topic)
{
    (void) topic;
    return json_array_append_new (paths, runner_text (path)) == 0;
}

int call_topic_list (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    json_t *paths = json_array ();
    int code = dt_client_topic_list (self->client, path, s_visit, paths, &self->options, &result);
    runner_give (self, "paths", paths);
    return runner_end (self, &result, code);
}

int call_topic_trim (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    uint64_t count;
    int code = dt_client_topic_trim (self->client, path, runner_integer (self, "offset"),
                                     runner_integer (self, "topic_id"), &self->options, &result);
    if (!code && dt_result_offset (result, &count)) {
        runner_give_number (self, "count", count);
    }
    return runner_end (self, &result, code);
}

int call_topic_remove (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    int code = dt_client_topic_remove (self->client, path, runner_integer (self, "topic_id"),
                                       &self->options, &result);
    return runner_end (self, &result, code);
}

int call_position_set (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    const dt_position_t position = {path, dt_text (runner_word (self, "consumer")),
                                    runner_integer (self, "offset"),
                                    runner_integer (self, "topic_id")};
    const bool sets = !strcmp (runner_word (self, "do"), "position_set");
    int code = (sets ? dt_client_position_set : dt_client_position_remove) (
        self->client, &position, &self->options, &result);
    return runner_end (self, &result, code);
}

// A value, or [value, key, headers]; for s_message_free.
static dt_message_t s_message (const json_t *item)
{
    const json_t *value = json_is_array (item) ? json_array_get (item, 0) : item;
    const json_t *key = json_array_get (item, 1), *pairs = json_array_get (item, 2);
    const size_t count = json_array_size (pairs);
    dt_header_t *headers = calloc (count + 1, sizeof *headers);
    for (size_t i = 0; i < count; i++) {
        const json_t *pair = json_array_get (pairs, i), *text = json_array_get (pair, 1);
        headers[i] = (dt_header_t){runner_bytes (json_array_get (pair, 0)), runner_bytes (text),
                                   json_is_null (text)};
    }
    return (dt_message_t){.value = runner_bytes (value),
                          .key = json_is_string (key) ? runner_bytes (key) : (dt_bytes_t){0},
                          .headers = headers,
                          .header_count = (uint32_t) count,
                          .is_nil = json_is_null (value)};
}

static void s_message_free (const dt_message_t *message)
{
    for (size_t i = 0; i < message->header_count; i++) {
        runner_free (message->headers[i].name);
        runner_free (message->headers[i].value);
    }
    runner_free (dt_bytes (message->headers, 0));
    runner_free (message->key);
    runner_free (message->value);
}

json_t *runner_message (const dt_message_t *message)
{
    json_t *value = message->is_nil ? json_null () : runner_text (message->value);
    if (!message->key.data && message->header_count == 0) {
        return value;
    }
    json_t *pairs = json_array ();
    for (size_t i = 0; i < message->header_count; i++) {
        const dt_header_t *header = &message->headers[i];
        json_t *text = header->is_nil ? json_null () : runner_text (header->value);
        json_array_append_new (pairs, json_pack ("[oo]", runner_text (header->name), text));
    }
    return json_pack ("[ooo]", value, message->key.data ? runner_text (message->key) : json_null (),
                      pairs);
}

runner_batch_t runner_batch (const call_t *self)
{
    const json_t *list = runner_argument (self, "messages");
    const size_t count = json_array_size (list);
    dt_message_t *messages = calloc (count + 1, sizeof *messages);
    for (size_t i = 0; i < count; i++) {
        messages[i] = s_message (json_array_get (list, i));
    }
    return (runner_batch_t){messages, count};
}

void runner_batch_free (runner_batch_t batch)
{
    for (size_t i = 0; i < batch.count; i++) {
        s_message_free (&batch.messages[i]);
    }
    free (batch.messages);
}

int call_publish (call_t *self, dt_bytes_t path)
{
    const runner_batch_t batch = runner_batch (self);
    dt_result_t *result;
    uint64_t offset = 0;
    int code = batch.count == 1
                   ? dt_client_publish (self->client, path, batch.messages, &self->options, &offset,
                                        &result)
                   : dt_client_publish_many (self->client, path, batch.messages, batch.count,
                                             &self->options, &offset, &result);
    runner_batch_free (batch);
    runner_give_number (self, "offset", offset);
    return runner_end (self, &result, code);
}

int call_publisher (call_t *self, dt_bytes_t path)
{
    const json_t *list = runner_argument (self, "messages");
    dt_publisher_t *publisher = dt_publisher_open (self->client, path, &self->options);
    int code = DT_SUCCESS;
    for (size_t i = 0; !code && i < json_array_size (list); i++) {
        const dt_message_t message = s_message (json_array_get (list, i));
        code = dt_publisher_add (publisher, &message);
        s_message_free (&message);
    }
    dt_publisher_progress_t progress;
    (void) dt_publisher_flush (publisher); // Closing returns the same code.
    dt_publisher_progress (publisher, &progress);
    code = dt_publisher_close (&publisher);
    runner_give_number (self, "published", progress.published);
    runner_give_number (self, "uncertain", progress.uncertain);
    runner_give (self, "error", code ? json_string (dt_code_name (code)) : json_null ());
    return DT_SUCCESS;
}

dt_reader_options_t runner_reader_options (const call_t *self)
{
    const char *start = runner_word (self, "start");
    dt_reader_options_t what = {.follow = json_is_true (runner_argument (self, "follow"))};
    if (runner_argument (self, "time_ms")) {
        what.read =
            (dt_topic_read_t){.from = DT_FROM_TIME, .number = runner_integer (self, "time_ms")};
    } else if (json_is_integer (runner_argument (self, "start"))) {
        what.read =
            (dt_topic_read_t){.from = DT_FROM_OFFSET, .number = runner_integer (self, "start")};
    } else if (!strcmp (start, "last") || !strcmp (start, "end")) {
        what.read = (dt_topic_read_t){.from = DT_FROM_END, .number = !strcmp (start, "last")};
    }
    if (runner_argument (self, "consumer")) {
        what.consumer = dt_text (runner_word (self, "consumer"));
    }
    what.read.topic_id = runner_integer (self, "topic_id");
    return what;
}

int call_read (call_t *self, dt_bytes_t path)
{
    runner_reader_t *kept = runner_reader (self);
    if (runner_argument (self, "path")) {
        const dt_reader_options_t what = runner_reader_options (self);
        dt_reader_close (&kept->reader);
        *kept = (runner_reader_t){dt_reader_open (self->client, path, &what, &self->options),
                                  what.follow};
    }
    if (json_is_true (runner_argument (self, "skip"))) {
        dt_reader_skip (kept->reader);
    }
    const size_t count =
        runner_argument (self, "count") ? runner_integer (self, "count") : SIZE_MAX;
    json_t *messages = json_array ();
    int code = DT_SUCCESS;
    while (json_array_size (messages) < count &&
           (!code || (code == DT_NO_MESSAGE && kept->follows))) {
        dt_message_t message;
        code = dt_reader_next (kept->reader, &message);
        if (!code) {
            json_array_append_new (messages, runner_message (&message));
            runner_give_number (self, "offset", message.offset);
            runner_give_number (self, "time_ms", message.time_ms);
        }
    }
    dt_reader_progress_t progress;
    dt_reader_progress (kept->reader, &progress);
    runner_give (self, "messages", messages);
    runner_give_number (self, "position", progress.position);
    runner_give_number (self, "missed", progress.missed);
    return code == DT_NO_MESSAGE || code == DT_TRIMMED ? DT_SUCCESS : code;
}

bool runner_add_topic_item (dt_txn_t *txn, dt_bytes_t path, const json_t *item)
{
    const char *kind = json_string_value (json_array_get (item, 0));
    const json_t *operand = json_array_get (item, 2);
    const dt_bytes_t text = dt_bytes (json_string_value (operand), json_string_length (operand));
    const uint64_t offset = (uint64_t) json_integer_value (json_array_get (item, 3));
    if (!strcmp (kind, "topic_end")) {
        dt_txn_if_topic_end (txn, path, (uint64_t) json_integer_value (operand));
    } else if (!strcmp (kind, "position")) {
        dt_txn_if_position (txn, path, text, offset);
    } else if (!strcmp (kind, "publish")) {
        dt_txn_publish (txn, path, &(dt_message_t){.value = text}, 1);
    } else if (!strcmp (kind, "position_set")) {
        dt_txn_position_set (txn, &(dt_position_t){path, text, offset, 0});
    } else if (!strcmp (kind, "topic_get")) {
        dt_txn_topic_get (txn, path);
    } else {
        return false;
    }
    return true;
}
