#include "dtkv/server/console/api/console_json.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/dt_base64.h"
#include "base/dt_escape.h"
#include "base/dt_text.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/service/service_json.h"
#include "dtkv/service/topic/topic_rules.h"
#include "dtkv/service/tree/document_types.h"
#include "transport/protocol/protocol_code.h"

json_t *console_json_bytes (dt_bytes_t bytes)
{
    if (dt_utf8_is_valid (bytes.data, bytes.bytes)) {
        json_t *self = json_object ();
        json_object_set_new_nocheck (
            self, "text", json_stringn_nocheck (bytes.bytes ? bytes.data : "", bytes.bytes));
        return self;
    }
    dt_buffer_t digits = {0};
    dt_base64_write (&digits, bytes.data, bytes.bytes);
    json_t *self = json_pack ("{s:s%}", "base64", (char *) digits.data, digits.bytes);
    dt_buffer_deinit (&digits);
    return self;
}

json_t *console_json_text (dt_bytes_t bytes)
{
    json_t *plain = json_stringn (bytes.bytes ? bytes.data : "", bytes.bytes);
    if (plain) {
        return plain;
    }
    dt_buffer_t text = {0};
    const uint8_t *place = bytes.data;
    for (size_t i = 0; i < bytes.bytes;) {
        size_t length = dt_utf8_length (place + i, bytes.bytes - i);
        dt_buffer_append (&text, length ? (const char *) place + i : "\xef\xbf\xbd",
                          length ? length : 3);
        i += length ? length : 1;
    }
    json_t *self = json_stringn ((char *) text.data, text.bytes);
    dt_buffer_deinit (&text);
    return self;
}

static int s_append (const char *text, size_t bytes, void *buffer)
{
    dt_buffer_append (buffer, text, bytes);
    return 0;
}

// Whether none of eight bytes is a quote, a backslash or a control character.
static bool s_is_plain_word (const char *text)
{
    const uint64_t ones = UINT64_MAX / 255;
    uint64_t word;
    memcpy (&word, text, sizeof word);
    const uint64_t quotes = word ^ ones * '"', backslashes = word ^ ones * '\\';
    return !(((word - ones * ' ') | (quotes - ones) | (backslashes - ones)) & ~word & ones * 0x80);
}

void console_json_append_text (dt_buffer_t *out, const char *text, size_t bytes)
{
    enum { BLOCK_BYTES = 1024 };
    static const char names[UINT8_MAX + 1] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n',
                                              ['\f'] = 'f', ['\r'] = 'r', ['"'] = '"',
                                              ['\\'] = '\\'};
    dt_buffer_append (out, "\"", 1);
    for (size_t at = 0; at < bytes;) {
        const size_t end = bytes - at < BLOCK_BYTES ? bytes : at + BLOCK_BYTES;
        uint8_t *to = dt_buffer_reserve (out, 6 * (end - at));
        while (at < end) {
            if (end - at >= 8 && s_is_plain_word (text + at)) {
                to = mempcpy (to, text + at, 8);
                at += 8;
                continue;
            }
            const uint8_t byte = (uint8_t) text[at++];
            if (names[byte]) {
                *to++ = '\\';
                *to++ = (uint8_t) names[byte];
            } else if (byte < 0x20) {
                const uint8_t escape[] = {'\\',
                                          'u',
                                          '0',
                                          '0',
                                          (uint8_t) ('0' + byte / 16),
                                          (uint8_t) "0123456789ABCDEF"[byte % 16]};
                memcpy (to, escape, sizeof escape);
                to += sizeof escape;
            } else {
                *to++ = byte;
            }
        }
        out->bytes = (size_t) (to - out->data);
    }
    dt_buffer_append (out, "\"", 1);
}

static void s_write_integer (dt_buffer_t *out, json_int_t number)
{
    char digits[24], *const end = digits + sizeof digits, *first = end;
    uint64_t rest = number < 0 ? -(uint64_t) number : (uint64_t) number;
    do {
        *--first = (char) ('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    dt_buffer_append (out, "-", number < 0);
    dt_buffer_append (out, first, (size_t) (end - first));
}

// The same text as jansson's, which takes 100 ms for a MiB of control characters.
static void s_write (dt_buffer_t *out, json_t *json)
{
    if (json_is_string (json)) {
        console_json_append_text (out, json_string_value (json), json_string_length (json));
    } else if (json_is_integer (json)) {
        s_write_integer (out, json_integer_value (json));
    } else if (json_is_null (json)) {
        dt_buffer_append (out, "null", strlen ("null"));
    } else if (json_is_array (json)) {
        dt_buffer_append (out, "[", 1);
        for (size_t i = 0; i < json_array_size (json); i++) {
            dt_buffer_append (out, ", ", i > 0 ? 2 : 0);
            s_write (out, json_array_get (json, i));
        }
        dt_buffer_append (out, "]", 1);
    } else if (json_is_object (json)) {
        dt_buffer_append (out, "{", 1);
        for (void *at = json_object_iter (json); at;) {
            console_json_append_text (out, json_object_iter_key (at),
                                      json_object_iter_key_len (at));
            dt_buffer_append (out, ": ", 2);
            s_write (out, json_object_iter_value (at));
            at = json_object_iter_next (json, at);
            dt_buffer_append (out, ", ", at ? 2 : 0);
        }
        dt_buffer_append (out, "}", 1);
    } else {
        (void) json_dump_callback (json, s_append, out, JSON_ENCODE_ANY);
    }
}

void console_json_append (dt_buffer_t *out, json_t *json)
{
    s_write (out, json);
    json_decref (json);
}

json_t *console_json_digits (uint64_t number)
{
    char text[24];
    snprintf (text, sizeof text, "%" PRIu64, number);
    return json_string (text);
}

json_t *console_json_number (uint64_t number)
{
    return number >> 53 ? console_json_digits (number) : json_integer ((json_int_t) number);
}

json_t *console_json_path (dt_bytes_t path, bool directory)
{
    dt_buffer_t text = {0};
    console_path_write (&text, path.data, path.bytes);
    dt_buffer_append (&text, "/", directory && path.bytes);
    json_t *self = json_stringn (text.bytes ? (char *) text.data : "", text.bytes);
    dt_buffer_deinit (&text);
    return self;
}

// Whether a byte may be left as it is in a query, which a client may also encode.
static bool s_is_url_safe (uint8_t byte)
{
    return byte && byte < 128 && (isalnum (byte) || strchr (".-_@:", byte));
}

// The text means the same once it is percent-encoded. With `is_url_safe`, it need not be encoded.
static json_t *s_param (dt_bytes_t path, bool is_url_safe)
{
    const uint8_t *data = path.data;
    bool is_plain = dt_utf8_is_valid (path.data, path.bytes);
    for (size_t i = 0; i < path.bytes; i++) {
        is_plain &=
            is_url_safe ? s_is_url_safe (data[i]) : data[i] && data[i] != '%' && data[i] != '/';
    }
    if (is_plain) {
        return console_json_text (path);
    }
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, SERVICE_PATH_ENCODED);
    for (size_t i = 0; i < path.bytes; i++) {
        const bool is_kept =
            is_url_safe ? s_is_url_safe (data[i])
                        : data[i] > ' ' && data[i] < '~' && data[i] != '%' && data[i] != '/';
        dt_buffer_printf (&text, is_kept ? "%c" : "~%02X", data[i]);
    }
    json_t *self = json_stringn ((char *) text.data, text.bytes);
    dt_buffer_deinit (&text);
    return self;
}

json_t *console_json_param (dt_bytes_t path)
{
    return s_param (path, false);
}

json_t *console_json_with_params (json_t *object)
{
    static const char *const fields[][2] = {
        {"path", "path_param"}, {"next", "next_param"}, {"source", "source_param"}};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        const char *url = json_string_value (json_object_get (object, fields[i][0]));
        dt_buffer_t path = {0};
        bool directory;
        if (url && service_path_read (&path, url, &directory)) {
            const dt_bytes_t found = dt_bytes (path.data, path.bytes);
            json_object_set_new (object, fields[i][1], console_json_param (found));
            if (strcmp (fields[i][0], "next") == 0) {
                json_object_set_new (object, "next", s_param (found, true));
            }
        }
        dt_buffer_deinit (&path);
    }
    return object;
}

json_t *console_json_key (dt_bytes_t path, bool directory)
{
    return json_pack ("{s:o, s:o, s:o}", "name", console_json_text (document_segment (path)),
                      "path", console_json_path (path, directory), "path_param",
                      console_json_param (path));
}

const char *console_json_kind (dt_bytes_t path, const dt_node_t *node)
{
    if ((node->flags & (DT_NODE_TOPIC | DT_NODE_MOUNT)) == DT_NODE_TOPIC) {
        return topic_part_names[topic_part (path, dt_bytes (NULL, 0), node)];
    }
    bool temporary = node->flags & DT_NODE_TEMPORARY;
    return node->flags & DT_NODE_MOUNT       ? "mount point"
           : node->flags & DT_NODE_LOCK      ? "lock"
           : node->flags & DT_NODE_DIRECTORY ? (temporary ? "temporary directory" : "directory")
           : temporary                       ? "temporary"
                                             : "value";
}

bool console_json_has_value (const dt_node_t *node)
{
    uint32_t group;
    return node->has_value || dt_node_group (node, &group);
}

static void s_add_number (json_t *self, const char *name, uint64_t number)
{
    json_object_set_new_nocheck (self, name, json_integer ((json_int_t) number));
}

static void s_add_meta (json_t *self, const dt_node_t *node, uint64_t left_ms)
{
    const dt_node_meta_t *meta = &node->meta;
    s_add_number (self, "version", meta->version);
    s_add_number (self, "index", meta->modify_index);
    s_add_number (self, "create_index", meta->create_index);
    s_add_number (self, "create_time_ms", meta->create_time_ms);
    s_add_number (self, "modify_time_ms", meta->modify_time_ms);
    json_object_set_new (self, "writer", console_json_digits (meta->writer));
    if (node->flags & DT_NODE_TEMPORARY) {
        s_add_number (self, "ttl_ms", meta->ttl_ms);
        if (left_ms != UINT64_MAX) {
            s_add_number (self, "left_ms", left_ms);
        }
        if (meta->owner_session) {
            json_object_set_new (self, "owner_session", console_json_digits (meta->owner_session));
        }
    }
}

json_t *console_json_node (dt_bytes_t path, const dt_node_t *node, bool with_value,
                           uint64_t left_ms)
{
    json_t *self = console_json_key (path, console_is_directory (node));
    json_object_set_new (self, "kind", json_string (console_json_kind (path, node)));
    if (node->flags & DT_NODE_MOUNT && node->flags & DT_NODE_TOPIC) {
        json_object_set_new (self, "topic", json_true ());
    }
    uint32_t group;
    if (dt_node_group (node, &group)) {
        s_add_number (self, "group", group);
    }
    if (console_json_has_value (node)) {
        s_add_number (self, "bytes", node->value.bytes);
    }
    if (node->has_meta) {
        s_add_meta (self, node, left_ms);
    }
    if (with_value && console_json_has_value (node)) {
        json_object_set_new (self, "value", console_json_bytes (node->value));
    }
    return self;
}

void console_json_name_writer (json_t *node, const json_t *names)
{
    const char *writer = json_string_value (json_object_get (node, "writer"));
    if (writer) {
        const json_t *name = json_object_get (names, writer);
        const dt_bytes_t text = dt_bytes (json_string_value (name), json_string_length (name));
        json_object_set_new (node, "writer_name",
                             text.data ? console_json_text (text) : json_null ());
    }
}

json_t *console_json_error (int code, int reason, dt_outcome_t outcome, dt_bytes_t detail)
{
    json_t *self = json_object ();
    const char *text = dt_code_text (code);
    bool news = detail.bytes > 0 &&
                (detail.bytes != strlen (text) || memcmp (detail.data, text, detail.bytes) != 0);
    json_object_set_new (self, "error", json_string (dt_code_name (code)));
    s_add_number (self, "code", (uint64_t) code);
    bool cannot = code == DT_BAD_CHANGE && news; // the detail says it all
    json_object_set_new (self, "text", json_string (cannot ? "this cannot be done" : text));
    json_object_set_new (self, "detail", news ? console_json_text (detail) : json_null ());
    json_object_set_new (self, "outcome",
                         json_string (outcome == DT_OUTCOME_UNCERTAIN ? "unknown" : "not done"));
    if (protocol_code (reason)->refines) {
        json_object_set_new (self, "reason", json_string (protocol_code (reason)->name));
    }
    return self;
}

int console_status (int code, dt_outcome_t outcome)
{
    const int status = protocol_code (code)->status;
    return outcome == DT_OUTCOME_UNCERTAIN ? 504 : status >= 400 ? status : 500;
}
