#include "dtkv/cli/queue/dtctl_message.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/service_json.h"

void dtctl_message_field (dtctl_output_t *out, const char *name, dt_bytes_t bytes, bool is_nil)
{
    if (is_nil) {
        dtctl_output_null (out, name);
    } else {
        dtctl_output_bytes (out, name, bytes.data, bytes.bytes);
    }
}

static void s_record_headers (dtctl_output_t *out, const dt_message_t *message, bool hex)
{
    dt_buffer_t json = {0};
    dt_buffer_append (&json, "[", 1);
    for (uint32_t i = 0; i < message->header_count; i++) {
        const dt_header_t *header = &message->headers[i];
        dt_buffer_printf (&json, "%s{\"name\":", i ? "," : "");
        dtctl_output_json_bytes (&json, header->name.data, header->name.bytes, hex);
        dt_buffer_printf (&json, ",\"value\":%s", header->is_nil ? "null" : "");
        if (!header->is_nil) {
            dtctl_output_json_bytes (&json, header->value.data, header->value.bytes, hex);
        }
        dt_buffer_append (&json, "}", 1);
    }
    dt_buffer_append (&json, "]", 1);
    dtctl_output_json (out, "headers", json.data, json.bytes);
    dt_buffer_deinit (&json);
}

void dtctl_message_content (dtctl_output_t *out, const dt_message_t *message, bool hex)
{
    dtctl_message_field (out, "key", message->key, !message->key.data);
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        s_record_headers (out, message, hex);
    } else {
        dtctl_output_number (out, "headers", message->header_count);
    }
    dtctl_message_field (out, "value", message->value, message->is_nil);
}

void dtctl_message_record (dtctl_output_t *out, const dt_message_t *message, bool hex)
{
    dtctl_output_begin (out);
    dtctl_output_number (out, "offset", message->offset);
    dtctl_output_time (out, "time", message->time_ms);
    dtctl_message_content (out, message, hex);
    dtctl_output_end (out);
}

static void s_print_place (dtctl_output_t *out, const dt_message_t *message)
{
    dt_buffer_t time = {0};
    dtctl_text_time (&time, message->time_ms);
    dtctl_output_simple (out, "%" PRIu64 "\t%.*s\t", message->offset, (int) time.bytes,
                         (char *) time.data);
    dt_buffer_deinit (&time);
}

// The key and the headers. The last tab is left out if there is no value.
static void s_print_details (dtctl_output_t *out, const dt_message_t *message)
{
    if (message->key.data) {
        dtctl_output_simple_bytes (out, message->key.data, message->key.bytes);
    }
    dtctl_output_simple_raw (out, "\t", 1);
    for (uint32_t i = 0; i < message->header_count; i++) {
        const dt_header_t *header = &message->headers[i];
        dtctl_output_simple_raw (out, ",", i > 0);
        dtctl_output_simple_bytes (out, header->name.data, header->name.bytes);
        if (!header->is_nil) {
            dtctl_output_simple_raw (out, "=", 1);
            dtctl_output_simple_bytes (out, header->value.data, header->value.bytes);
        }
    }
    dtctl_output_simple_raw (out, "\t", !message->is_nil);
}

void dtctl_message_print (dtctl_t *self, const dt_message_t *message, dtctl_message_form_t form)
{
    if (dtctl_output_format (self->out) != DTCTL_FORMAT_SIMPLE) {
        dtctl_message_record (self->out, message, self->hex);
        return;
    }
    if (form == DTCTL_MESSAGE_LONG) {
        s_print_place (self->out, message);
    }
    if (form == DTCTL_MESSAGE_LONG || form == DTCTL_MESSAGE_PENDING) {
        s_print_details (self->out, message);
    }
    if (form == DTCTL_MESSAGE_RAW) {
        dtctl_output_simple_raw (self->out, message->value.data, message->value.bytes);
    } else if (!message->is_nil) {
        dtctl_output_simple_bytes (self->out, message->value.data, message->value.bytes);
    }
    dtctl_output_simple_raw (self->out, "\n", 1);
}

static bool s_refuse (dtctl_message_t *self, const char *name, const char *problem)
{
    (void) snprintf (self->problem, sizeof self->problem, "`%.40s` %s", name, problem);
    return false;
}

// bytes->data is NULL for null.
static bool s_bytes (dtctl_message_t *self, json_t *object, const char *name, dt_bytes_t *bytes)
{
    json_t *value = json_object_get (object, name);
    *bytes = dt_bytes (NULL, 0);
    if (!value) {
        return s_refuse (self, name, "is missing");
    }
    const size_t at = self->bytes.bytes;
    const bool is_valid = json_is_null (value) || service_json_bytes (&self->bytes, value);
    if (!json_is_null (value)) {
        *bytes = dt_bytes (self->bytes.data + at, self->bytes.bytes - at);
    }
    return is_valid || s_refuse (self, name,
                                 "must be null, a string, or an object whose base64, hex and text "
                                 "fields are valid and agree");
}

static bool s_headers (dtctl_message_t *self, json_t *list)
{
    static const char form[] =
        "must be a list of at most 128 objects, each with a name and a value";
    if (!json_is_array (list) || json_array_size (list) > DT_HEADERS_MAX) {
        return s_refuse (self, "headers", form);
    }
    for (size_t i = 0; i < json_array_size (list); i++) {
        json_t *item = json_array_get (list, i);
        dt_header_t *header = &self->headers[self->message.header_count++];
        if (json_object_size (item) != 2 || json_is_null (json_object_get (item, "name"))) {
            return s_refuse (self, "headers", form);
        }
        if (!s_bytes (self, item, "name", &header->name) ||
            !s_bytes (self, item, "value", &header->value)) {
            return false;
        }
        header->is_nil = !header->value.data;
    }
    return true;
}

static bool s_fields (dtctl_message_t *self, json_t *root)
{
    bool is_valid = s_bytes (self, root, "value", &self->message.value);
    self->message.is_nil = !self->message.value.data;
    for (void *at = json_object_iter (root); at && is_valid;
         at = json_object_iter_next (root, at)) {
        const char *name = json_object_iter_key (at);
        if (strcmp (name, "key") == 0) {
            is_valid = s_bytes (self, root, name, &self->message.key);
        } else if (strcmp (name, "headers") == 0) {
            is_valid = s_headers (self, json_object_iter_value (at));
        } else if (strcmp (name, "value") != 0 && strcmp (name, "schema") != 0 &&
                   strcmp (name, "offset") != 0 && strcmp (name, "time_ms") != 0) {
            is_valid =
                s_refuse (self, name, "is not a field of a message; use value, key and headers");
        }
    }
    return is_valid;
}

bool dtctl_message_parse (dtctl_message_t *self, dt_bytes_t line)
{
    json_error_t error;
    json_t *root =
        json_loadb (line.data, line.bytes, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!root) {
        (void) snprintf (self->problem, sizeof self->problem, "invalid JSON: %s",
                         service_json_error (&error));
        return false;
    }
    // Decoding never lengthens text, so the buffer does not move under the parts that point into it.
    dt_buffer_clear (&self->bytes);
    const uint8_t *start = dt_buffer_reserve (&self->bytes, line.bytes);
    self->message = (dt_message_t){.headers = self->headers};
    const bool is_valid = s_fields (self, root);
    dt_assert (self->bytes.data == start);
    json_decref (root);
    return is_valid;
}

int dtctl_message_take_flags (dtctl_message_t *self, dtctl_t *dtctl)
{
    dt_message_t *message = &self->message;
    message->headers = self->headers;
    message->key = dt_text (dtctl_args_value (&dtctl->args, "message-key"));
    message->is_nil = dtctl_args_has (&dtctl->args, "nil");
    for (const char *text = NULL; (text = dtctl_args_next (&dtctl->args, "header", text));) {
        const size_t bytes = strlen (text);
        const size_t name = strcspn (text, "=");
        if (name == 0 || name == bytes || message->header_count == DT_HEADERS_MAX) {
            return dtctl_usage (dtctl, "--header: give NAME=VALUE, at most %d times",
                                DT_HEADERS_MAX);
        }
        self->headers[message->header_count++] = (dt_header_t){
            .name = dt_bytes (text, name), .value = dt_bytes (text + name + 1, bytes - name - 1)};
    }
    return 0;
}
