#include "dtkv/console/api/console_batch.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_memory.h"

#define FORMS "a string, {\"text\": ...} or {\"base64\": ...} with valid, padded base64"

static bool s_decode (json_t *string)
{
    dt_buffer_t bytes = {0};
    const bool is_valid =
        json_is_string (string) &&
        dt_base64_read (&bytes, json_string_value (string), json_string_length (string)) == 0 &&
        json_string_setn_nocheck (string, bytes.bytes ? (char *) bytes.data : "", bytes.bytes) == 0;
    dt_buffer_deinit (&bytes);
    return is_valid;
}

// bytes->data is NULL for null.
static bool s_read_bytes (json_t *json, dt_bytes_t *bytes)
{
    json_t *string = json;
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
    json_t *value, *key = json_null (), *headers = NULL;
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
    return headers ? s_read_headers (headers, message) : NULL;
}

bool console_batch_read (console_batch_t *self, console_call_t *call, json_t *json)
{
    dt_assert (json);
    dt_assert (!self->messages);
    self->count = json_is_array (json) ? json_array_size (json) : 1;
    if (self->count == 0) {
        console_refuse (call, 400, DT_INVALID, "a batch must have at least one message");
        return false;
    }
    self->messages = dt_zalloc (self->count, sizeof *self->messages);
    for (size_t i = 0; i < self->count; i++) {
        const char *wrong = s_read_message (json_is_array (json) ? json_array_get (json, i) : json,
                                            &self->messages[i]);
        if (wrong) {
            console_refuse (call, 400, DT_INVALID, "message %zu of %zu: %s", i + 1, self->count,
                            wrong);
            return false;
        }
    }
    return true;
}

void console_batch_deinit (console_batch_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->messages[i].headers);
    }
    free (self->messages);
    *self = (console_batch_t){0};
}

bool console_batch_bytes (const console_fields_t *fields, const char *name, dt_bytes_t *bytes)
{
    json_t *value = json_object_get (fields->body, name);
    if (value && (json_is_null (value) || !s_read_bytes (value, bytes))) {
        console_refuse (fields->call, 400, DT_INVALID, "%s must be " FORMS, name);
        return false;
    }
    return true;
}
