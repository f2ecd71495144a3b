#include "dtkv/server/console/zmq/console_frame.h"

#include <strings.h>

#include "base/dt_text.h"
#include "dtkv/server/console/api/console_guard.h"
#include "dtkv/server/console/api/console_json.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/zmq/console_msgpack.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

#define FORM                                                                                       \
    "a request is one frame with a JSON object or a msgpack map, such as "                         \
    "{\"method\": \"GET\", \"path\": \"keys/app/db\"}"

enum { PARSING_GROWTH = 4 }; // Parsing a JSON string takes so many times its length.

static bool s_is (msgpack_slice_t slice, const char *text)
{
    return slice.bytes == strlen (text) && memcmp (slice.data, text, slice.bytes) == 0;
}

// --- finding the body ----------------------------------------------------------------------------

// False: the frame is not exactly one map.
static bool s_find_in_msgpack (console_frame_t *self, msgpack_slice_t frame)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, frame.data, frame.bytes);
    for (uint32_t left = msgpack_cursor_map (&cursor); left > 0 && cursor.rc == 0; left--) {
        const bool is_body = s_is (msgpack_cursor_bytes (&cursor), "body");
        const msgpack_kind_t kind = msgpack_cursor_kind (&cursor);
        const msgpack_slice_t value = console_msgpack_skip (&cursor);
        if (is_body && kind != MSGPACK_KIND_NIL) {
            self->body = value;
            self->is_nested = kind != MSGPACK_KIND_BYTES;
        }
    }
    return msgpack_cursor_finished (&cursor);
}

static msgpack_slice_t s_skip_json (msgpack_slice_t *text)
{
    const uint8_t *start = NULL;
    for (int64_t depth = 0; !start || (depth > 0 && text->bytes > 0);) {
        const msgpack_slice_t token = console_msgpack_json_token (text);
        start = start ? start : token.data;
        depth += s_is (token, "{") + s_is (token, "[") - s_is (token, "}") - s_is (token, "]");
    }
    return (msgpack_slice_t){start, (size_t) (text->data - start)};
}

// Both the body and the rest are parsed properly later.
static void s_find_in_json (console_frame_t *self, msgpack_slice_t text)
{
    for (const char *mark = "{"; s_is (console_msgpack_json_token (&text), mark); mark = ",") {
        const bool is_body = s_is (console_msgpack_json_token (&text), "\"body\"");
        (void) console_msgpack_json_token (&text);
        const msgpack_slice_t value = s_skip_json (&text);
        if (is_body && value.bytes > 0 && !s_is (value, "null")) {
            self->body = value;
            self->is_nested = value.data[0] != '"';
        }
    }
}

// The request with null for its body; NULL after a failure.
static json_t *s_load_head (const console_frame_t *self, msgpack_slice_t frame,
                            service_problem_t *problem)
{
    const size_t start = self->body.bytes ? (size_t) (self->body.data - frame.data) : 0;
    const size_t end = start + self->body.bytes;
    const char *null = self->is_msgpack ? "\xc0" : "null";
    dt_buffer_t head = {0}, translated = {0};
    dt_buffer_append (&head, frame.data, start);
    dt_buffer_append (&head, null, self->body.bytes ? strlen (null) : 0);
    dt_buffer_append (&head, frame.data + end, frame.bytes - end);
    const char *why =
        self->is_msgpack
            ? console_msgpack_to_json (&translated, (msgpack_slice_t){head.data, head.bytes}, false)
            : NULL;
    const dt_buffer_t *text = self->is_msgpack ? &translated : &head;
    json_error_t error;
    json_t *json = why ? NULL
                       : service_json_load (text->data, text->bytes,
                                            JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!json) {
        (void) service_json_fail (problem, "%s; " FORM, why ? why : service_json_error (&error));
    }
    dt_buffer_deinit (&head);
    dt_buffer_deinit (&translated);
    return json;
}

// --- the head ------------------------------------------------------------------------------------

static bool s_is_given (const json_t *value)
{
    return value && !json_is_null (value);
}

// NULL unless the value is a string without a zero byte.
static const char *s_text (const json_t *value)
{
    const char *text = json_string_value (value);
    return text && strlen (text) == json_string_length (value) ? text : NULL;
}

// Any string can be a name, so an empty list at the end stands for the slash of a directory.
static bool s_encode_names (dt_buffer_t *out, json_t *list)
{
    const size_t last = json_array_size (list) - 1;
    const bool is_directory = service_json_is_empty (json_array_get (list, last));
    if (is_directory) {
        (void) json_array_remove (list, last);
    }
    dt_buffer_t path = {0};
    const bool is_valid = service_json_names (&path, list);
    console_path_write (out, path.data, path.bytes);
    dt_buffer_printf (out, "%s%c", is_directory ? "/" : "", 0);
    dt_buffer_deinit (&path);
    return is_valid;
}

// Append a whole number and a NUL. False: it is something else.
static bool s_encode_number (dt_buffer_t *out, const json_t *value)
{
    json_int_t number;
    const bool is_whole = service_json_integer (value, &number);
    if (is_whole) {
        dt_buffer_printf (out, "%" JSON_INTEGER_FORMAT "%c", number, 0);
    }
    return is_whole;
}

// Append bytes as a URL has them, and a NUL. A path is percent-encoded already.
static bool s_encode (dt_buffer_t *out, json_t *value, bool is_path)
{
    if (is_path && json_array_size (value) > 0) {
        return s_encode_names (out, value);
    }
    dt_buffer_t bytes = {0};
    const bool is_valid = service_json_bytes (&bytes, value);
    for (size_t i = 0; i < bytes.bytes; i++) {
        if (bytes.data[i] == 0 || (bytes.data[i] == '%' && !is_path)) {
            dt_buffer_printf (out, "%%%02X", bytes.data[i]);
        } else {
            dt_buffer_append (out, bytes.data + i, 1);
        }
    }
    dt_buffer_append (out, "", 1);
    dt_buffer_deinit (&bytes);
    return is_valid;
}

static bool s_read_line (const json_t *head, http_request_t *request, service_problem_t *problem)
{
    static const char *const methods[] = {"GET", "PUT", "POST", "DELETE"};
    const char *method = s_text (json_object_get (head, "method"));
    for (size_t i = 0; method && i < sizeof methods / sizeof *methods; i++) {
        request->method = strcasecmp (method, methods[i]) == 0 ? methods[i] : request->method;
    }
    if (!request->method) {
        return service_json_fail (problem, "method must be GET, PUT, POST or DELETE");
    }
    dt_buffer_t given = {0};
    const bool is_valid = s_encode (&given, json_object_get (head, "path"), true);
    const char *path = (const char *) given.data + (given.data[0] == '/');
    dt_buffer_printf (&request->reader.line, "%s%s%c", strncmp (path, "v1/", 3) == 0 ? "/" : "/v1/",
                      path, 0);
    dt_buffer_deinit (&given);
    request->target = (const char *) request->reader.line.data;
    if (!is_valid) {
        return service_json_fail (
            problem, "path must be a string such as \"keys/app/db\", or a list of names");
    }
    return !strchr (request->target, '?') ||
           service_json_fail (problem, "give parameters in the field options, such as "
                                       "{\"limit\": 10}; in a name, write a question mark as %%3F");
}

static bool s_destroys (const char *method, const char *flag)
{
    return strcmp (flag, "prune") == 0 || strcmp (flag, "allow_empty") == 0 ||
           strcmp (flag, "root") == 0 ||
           (strcmp (flag, "recursive") == 0 && strcmp (method, "DELETE") == 0);
}

static bool s_read_option (const char *name, json_t *value, http_request_t *request,
                           service_problem_t *problem)
{
    dt_buffer_t *out = &request->reader.parameters;
    dt_buffer_append (out, name, strlen (name) + 1);
    const size_t start = out->bytes;
    const bool is_path =
        strcmp (name, "after") == 0 || strcmp (name, "path") == 0 || strcmp (name, "once") == 0;
    if (json_is_boolean (value)) {
        dt_buffer_printf (out, "%s%c", json_is_true (value) ? "true" : "false", 0);
    } else if (!s_encode_number (out, value) && !s_encode (out, value, is_path)) {
        return service_json_fail (
            problem, "the option %.60s must be a string, a whole number or a boolean", name);
    }
    // An empty text is true in a URL, but false in Perl.
    return out->data[start] != 0 || !s_destroys (request->method, name) ||
           service_json_fail (problem,
                              "the option %s removes data, so it must not be an empty string; send "
                              "true, false, 1 or 0",
                              name);
}

// HTTP ignores an unknown header, but here it can only be a misspelt condition.
static bool s_read_header (const char *name, json_t *value, http_reader_t *reader,
                           service_problem_t *problem)
{
    if (strcasecmp (name, "If-Match") != 0 && strcasecmp (name, "If-None-Match") != 0 &&
        strcasecmp (name, "User-Agent") != 0) {
        return service_json_fail (problem,
                                  "unknown header '%.60s'; a request takes If-Match, "
                                  "If-None-Match and User-Agent, and its token in the field token",
                                  name);
    }
    dt_buffer_append (&reader->headers, name, strlen (name) + 1);
    if (s_encode_number (&reader->headers, value)) {
        return true;
    }
    if (!s_text (value)) {
        return service_json_fail (problem, "the header %s must be a string or a whole number",
                                  name);
    }
    dt_buffer_printf (&reader->headers, "%s%c", s_text (value), 0);
    return true;
}

static bool s_is_guard (const char *option, const char *method)
{
    return strcmp (option, "once") == 0 || strcmp (option, "expect") == 0 ||
           (strcmp (method, "DELETE") == 0 &&
            (strcmp (option, "topic_id") == 0 || strcmp (option, "queue_id") == 0));
}

// An option may be null, but a condition must not vanish.
static bool s_read_map (const json_t *head, bool is_options, http_request_t *request,
                        service_problem_t *problem)
{
    const char *field = is_options ? "options" : "headers";
    json_t *map = json_object_get (head, field);
    for (void *at = json_object_iter (map); at; at = json_object_iter_next (map, at)) {
        const char *name = json_object_iter_key (at);
        json_t *value = json_object_iter_value (at);
        if (is_options && !s_is_given (value) && s_is_guard (name, request->method)) {
            return service_json_fail (problem, "%s is null; leave it out to do without it", name);
        }
        if (is_options ? s_is_given (value) && !s_read_option (name, value, request, problem)
                       : !s_read_header (name, value, &request->reader, problem)) {
            return false;
        }
    }
    return !map || json_is_object (map) || service_json_is_empty (map) ||
           service_json_fail (problem, "%s must be a map from names to values", field);
}

// Even without a token there is the header, so that allow-plain never applies.
static bool s_read_token (const json_t *head, http_reader_t *reader, service_problem_t *problem)
{
    const json_t *token = json_object_get (head, "token");
    const char *text = token ? s_text (token) : "";
    if (!text) {
        return service_json_fail (problem, "token must be a string");
    }
    dt_buffer_printf (&reader->headers, "Authorization%cBearer ", 0);
    for (; *text; text++) { // Files and base64 come with line ends.
        dt_buffer_append (&reader->headers, text, *text != '\r' && *text != '\n');
    }
    dt_buffer_printf (&reader->headers, "%cContent-Type%capplication/json%c", 0, 0, 0);
    return true;
}

// A field that stands for the option of the same name.
static bool s_read_as_option (const json_t *head, const char *name, http_request_t *request,
                              service_problem_t *problem)
{
    json_t *value = json_object_get (head, name);
    return !value || s_read_option (name, value, request, problem);
}

static bool s_read_head (const console_frame_t *self, json_t *head, http_request_t *request,
                         service_problem_t *problem)
{
    static const char *const fields[] = {"method", "path", "options",  "headers", "token",
                                         "body",   "once", "sequence", NULL};
    http_reader_t *reader = &request->reader;
    // A body that is left has escapes in its name.
    if (!json_is_object (head) || s_is_given (json_object_get (head, "body"))) {
        return service_json_fail (problem, FORM);
    }
    if (!service_json_allow (head, fields, "a request", 2, problem) ||
        !s_read_line (head, request, problem) || !s_read_map (head, true, request, problem) ||
        !s_read_map (head, false, request, problem) || !s_read_token (head, reader, problem) ||
        !s_read_as_option (head, "once", request, problem) ||
        !s_read_as_option (head, "sequence", request, problem)) {
        return false;
    }
    reader->left = self->body.bytes;
    return self->body.bytes == 0 || *request->method == 'P' ||
           service_json_fail (problem, "%s takes no body; give parameters in the field options",
                              request->method);
}

bool console_frame_read (console_frame_t *self, msgpack_slice_t frame, http_request_t *request,
                         service_problem_t *problem)
{
    static const char byte_order_mark[] = "\xef\xbb\xbf";
    if (frame.bytes >= 3 && memcmp (frame.data, byte_order_mark, 3) == 0) {
        frame = (msgpack_slice_t){frame.data + 3, frame.bytes - 3};
    }
    *self = (console_frame_t){.is_msgpack = frame.bytes > 0 && frame.data[0] > INT8_MAX};
    if (frame.bytes == 0) {
        return service_json_fail (problem, FORM);
    }
    if (!self->is_msgpack) {
        s_find_in_json (self, frame);
    } else if (!s_find_in_msgpack (self, frame)) {
        return service_json_fail (problem, FORM ", without msgpack's extension types");
    }
    if (frame.bytes - self->body.bytes > CONSOLE_FRAME_HEAD_BYTES_MAX) {
        return service_json_fail (problem, "apart from its body, a request has at most %d bytes",
                                  CONSOLE_FRAME_HEAD_BYTES_MAX);
    }
    json_t *head = s_load_head (self, frame, problem);
    const bool is_valid = head && s_read_head (self, head, request, problem);
    json_decref (head);
    return is_valid;
}

bool console_frame_refuse_native (msgpack_slice_t frame, dt_buffer_t *out)
{
    static const char text[] =
        "this port is the simple ZeroMQ interface (zmq-api); dtctl and the client libraries need "
        "the client port (service, usually 9332)";
    protocol_frame_t native;
    protocol_request_t request;
    protocol_frame_init (&native, frame.data, frame.bytes);
    if (protocol_frame_next (&native, &request) != 1) {
        return false;
    }
    protocol_reply_write (out,
                          &(protocol_reply_t){.id = request.id,
                                              .code = DT_PROTOCOL_VERSION,
                                              .message = {(const uint8_t *) text, strlen (text)}});
    return true;
}

// --- the body ------------------------------------------------------------------------------------

size_t console_frame_cost (const console_frame_t *self)
{
    return self->body.bytes * (!self->is_msgpack ? PARSING_GROWTH + 1
                               : self->is_nested ? CONSOLE_MSGPACK_GROWTH
                                                 : 1);
}

static bool s_has_route (const http_request_t *request, const char *route)
{
    return strcmp (request->method, "PUT") == 0 &&
           strncmp (request->target, route, strlen (route)) == 0;
}

// What would take more memory than was charged cannot be bytes.
static bool s_read_json_bytes (msgpack_slice_t text, dt_buffer_t *out)
{
    enum { SLACK_BYTES = 8192 };
    json_t *json =
        service_json_cost (text.data, text.bytes) <= PARSING_GROWTH * text.bytes + SLACK_BYTES
            ? json_loadb ((const char *) text.data, text.bytes,
                          JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, NULL)
            : NULL;
    const bool is_valid = json && service_json_bytes (out, json);
    json_decref (json);
    return is_valid;
}

const char *console_frame_read_body (const console_frame_t *self, http_request_t *request)
{
    msgpack_slice_t body = self->body;
    if (body.bytes == 0) {
        const bool is_key = s_has_route (request, "/v1/keys") && strrchr (request->target, '/')[1];
        return is_key ? "a key needs its value in the field body; an empty value is \"\"" : NULL;
    }
    if (self->is_nested && s_has_route (request, "/v1/keys")) {
        return !self->is_msgpack && s_read_json_bytes (body, &request->body)
                   ? NULL
                   : "a key's value must be a string, or in JSON {\"base64\": ...}; to store a "
                     "map, "
                     "use the path documents/NAME";
    }
    if (self->is_msgpack && self->is_nested) {
        return console_msgpack_to_json (&request->body, body,
                                        s_has_route (request, "/v1/documents"));
    }
    if (self->is_msgpack) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, body.data, body.bytes);
        body = msgpack_cursor_bytes (&cursor);
    } else if (!self->is_nested) {
        return s_read_json_bytes (body, &request->body)
                   ? NULL
                   : "the body is not a valid JSON string in UTF-8";
    }
    dt_buffer_append (&request->body, body.data, body.bytes);
    return NULL;
}

// --- the reply -----------------------------------------------------------------------------------

// The lines of a repeated header are joined, as in HTTP [RFC 9110 5.3].
static json_t *s_headers (const dt_buffer_t *lines)
{
    json_t *headers = json_object ();
    for (size_t at = 0; at < lines->bytes;) {
        const char *name = (const char *) lines->data + at;
        const size_t name_bytes = (size_t) ((const char *) rawmemchr (name, ':') - name);
        const char *value = name + name_bytes + 2, *end = rawmemchr (value, '\r');
        const char *before = json_string_value (json_object_getn (headers, name, name_bytes));
        json_object_setn_new (headers, name, name_bytes,
                              before ? json_sprintf ("%s, %.*s", before, (int) (end - value), value)
                                     : json_stringn (value, (size_t) (end - value)));
        at += (size_t) (end - name) + 2;
    }
    return headers;
}

static void s_write_json (const http_answer_t *answer, dt_buffer_t *out)
{
    const dt_buffer_t *body = &answer->body;
    dt_buffer_printf (out, "{\"status\": %d, \"headers\": ", answer->status);
    console_json_append (out, s_headers (&answer->headers));
    dt_buffer_printf (out, ", \"body\": ");
    if (!answer->type) {
        dt_buffer_printf (out, "null");
    } else if (console_guard_is_json (answer->type)) {
        dt_buffer_append (out, body->data, body->bytes - (body->data[body->bytes - 1] == '\n'));
    } else if (dt_utf8_is_valid (body->data, body->bytes)) {
        console_json_append_text (out, (const char *) body->data, body->bytes);
    } else {
        console_json_append (out, console_json_bytes (dt_bytes (body->data, body->bytes)));
    }
    dt_buffer_append (out, "}", 1);
}

static void s_write_msgpack (const http_answer_t *answer, dt_buffer_t *out)
{
    const msgpack_slice_t body = {answer->body.data, answer->body.bytes};
    json_t *headers = s_headers (&answer->headers);
    msgpack_write_map (out, 3);
    msgpack_write_text (out, "status");
    msgpack_write_uint (out, (uint64_t) answer->status);
    msgpack_write_text (out, "headers");
    msgpack_write_map (out, (uint32_t) json_object_size (headers));
    for (void *at = json_object_iter (headers); at; at = json_object_iter_next (headers, at)) {
        msgpack_write_text (out, json_object_iter_key (at));
        msgpack_write_text (out, json_string_value (json_object_iter_value (at)));
    }
    json_decref (headers);
    msgpack_write_text (out, "body");
    if (!answer->type) {
        msgpack_write_nil (out);
    } else if (console_guard_is_json (answer->type)) {
        console_msgpack_from_json (out, body, answer->is_document);
    } else {
        msgpack_write_bin (out, body.data, (uint32_t) body.bytes);
    }
}

void console_frame_write (const console_frame_t *self, const http_answer_t *answer,
                          dt_buffer_t *out)
{
    (self->is_msgpack ? s_write_msgpack : s_write_json) (answer, out);
}
