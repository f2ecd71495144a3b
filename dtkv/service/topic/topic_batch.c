#include "dtkv/service/topic/topic_batch.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

#define FORMS "a string, {\"text\": ...} or {\"base64\": ...} with valid, padded base64"

static bool s_decode (json_t *string)
{
    dt_buffer_t bytes = {0};
    const bool is_valid =
        service_json_decode (&bytes, "base64", string) &&
        json_string_setn_nocheck (string, bytes.bytes ? (char *) bytes.data : "", bytes.bytes) == 0;
    dt_buffer_deinit (&bytes);
    return is_valid;
}

// bytes->data is NULL for null.
static bool s_read_bytes (json_t *json, dt_bytes_t *bytes)
{
    json_t *string = json;
    service_json_drop_nulls (json, service_json_encodings, NULL);
    if (json_object_size (json) == 1) {
        string = json_object_get (json, "base64");
        string = s_decode (string) ? string : json_object_get (json, "text");
    }
    *bytes = dt_bytes (json_string_value (string), json_string_length (string));
    return bytes->data || json_is_null (json);
}

// This and the next function return what is wrong, or NULL. The caller frees message->headers.
static const char *s_read_headers (json_t *list, dt_message_t *message)
{
    if (!json_is_array (list) || json_array_size (list) > DT_HEADERS_MAX) {
        return "headers must be an array of at most 128 objects with a name and a value";
    }
    message->header_count = (uint32_t) json_array_size (list);
    dt_header_t *headers = dt_zalloc (message->header_count + 1, sizeof *headers);
    message->headers = headers;
    for (uint32_t i = 0; i < message->header_count; i++) {
        json_t *name, *value;
        if (json_unpack (json_array_get (list, i), "{s:o, s:o !}", "name", &name, "value",
                         &value) != 0) {
            return "each header must be an object with exactly the fields name and value";
        }
        if (json_is_null (name) || !s_read_bytes (name, &headers[i].name)) {
            return "a header's name must be " FORMS;
        }
        if (!s_read_bytes (value, &headers[i].value)) {
            return "a header's value must be null, " FORMS;
        }
        headers[i].is_nil = json_is_null (value);
    }
    return NULL;
}

static const char *s_read_message (json_t *json, dt_message_t *message)
{
    json_t *value, *key = json_null (), *headers = json_null ();
    if (json_unpack (json, "{s:o, s?o, s?o !}", "value", &value, "key", &key, "headers",
                     &headers) != 0) {
        return "a message must be an object with the field value; its only other fields are key "
               "and headers";
    }
    if (!s_read_bytes (value, &message->value)) {
        return "value must be null, " FORMS;
    }
    if (!s_read_bytes (key, &message->key)) {
        return "key must be null, " FORMS;
    }
    message->is_nil = json_is_null (value);
    return json_is_null (headers) || service_json_is_empty (headers)
               ? NULL
               : s_read_headers (headers, message);
}

bool topic_batch_read (topic_batch_t *self, json_t *json, service_problem_t *problem)
{
    dt_assert (json);
    dt_assert (!self->messages);
    self->count = json_is_array (json) ? json_array_size (json) : 1;
    if (self->count == 0) {
        return service_json_fail (problem, "a batch must have at least one message");
    }
    self->json = json_incref (json);
    self->messages = dt_zalloc (self->count, sizeof *self->messages);
    for (size_t i = 0; i < self->count; i++) {
        const char *wrong = s_read_message (json_is_array (json) ? json_array_get (json, i) : json,
                                            &self->messages[i]);
        if (wrong) {
            return service_json_fail (problem, "message %zu of %zu: %s", i + 1, self->count, wrong);
        }
    }
    return true;
}

void topic_batch_deinit (topic_batch_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->messages[i].headers);
    }
    free (self->messages);
    json_decref (self->json);
    *self = (topic_batch_t){0};
}

bool topic_batch_bytes (const json_t *object, const char *name, dt_bytes_t *bytes,
                        service_problem_t *problem)
{
    json_t *value = json_object_get (object, name);
    return !value || (!json_is_null (value) && s_read_bytes (value, bytes)) ||
           service_json_fail (problem, "%s must be " FORMS, name);
}

bool topic_batch_due (const json_t *object, bool may_move, dt_due_t *due, dt_schedule_t *schedule,
                      service_problem_t *problem)
{
    const bool repeats = json_object_get (object, "cron");
    const int times = !!json_object_get (object, "delay_ms") + !!json_object_get (object, "at_ms");
    if (repeats ? times > 0 : json_object_get (object, "zone") != NULL) {
        return service_json_fail (
            problem, "cron cannot be combined with delay_ms or at_ms, and zone needs cron");
    }
    if (!repeats && times != 1) {
        return service_json_fail (problem, "give exactly one of delay_ms and at_ms");
    }
    if ((!may_move || repeats) && !json_object_get (object, "messages")) {
        return service_json_fail (problem, "a new timer needs the field messages");
    }
    return topic_batch_bytes (object, "cron", &schedule->cron, problem) &&
           topic_batch_bytes (object, "zone", &schedule->zone, problem) &&
           service_json_number (object, "delay_ms", 0, INT64_MAX, &due->delay_ms, problem) &&
           service_json_number (object, "at_ms", 0, INT64_MAX, &due->at_ms, problem);
}
