// console_publish - reads one message or a batch from JSON, and publishes all of it or nothing.
//
// The messages point into the parsed JSON. Decoded base64 replaces its text there.

#include <stdlib.h>

#include "base/dt_base64.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_queue.h"
#include "dtkv/console/console_routes.h"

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

static void s_send (console_call_t *call, const dt_message_t *messages, size_t count)
{
    dt_result_t *result = NULL;
    uint64_t offset;
    const int code = dt_client_publish_many (call->client, console_call_path (call), messages,
                                             count, NULL, &offset, &result);
    if (code == DT_SUCCESS) {
        console_answer_json (call, 201,
                             json_pack ("{s:o, s:I}", "offset", console_json_number (offset),
                                        "count", (json_int_t) count));
    } else {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
}

static void s_publish (console_call_t *call, const json_t *list)
{
    const size_t count = json_array_size (list);
    dt_message_t *messages = dt_zalloc (count, sizeof *messages);
    const char *wrong = NULL;
    size_t used = 0;
    for (; used < count && !wrong; used++) {
        wrong = s_read_message (json_array_get (list, used), &messages[used]);
    }
    if (wrong) {
        console_refuse (call, 400, DT_INVALID, "message %zu of %zu: %s", used, count, wrong);
    } else {
        s_send (call, messages, count);
    }
    for (size_t i = 0; i < used; i++) {
        free ((void *) messages[i].headers);
    }
    free (messages);
}

void console_messages_post (console_call_t *call)
{
    static const char *const parameters[] = {NULL};
    json_t *body;
    if (!console_call_allows (call, parameters) || !console_call_is_unconditional (call) ||
        !console_call_json (call, JSON_ALLOW_NUL, &body)) {
        return;
    }
    json_t *list = json_is_array (body) ? body : json_pack ("[o]", body);
    if (json_array_size (list) == 0) {
        console_refuse (call, 400, DT_INVALID, "a batch must have at least one message");
    } else {
        s_publish (call, list);
    }
    json_decref (list);
}
