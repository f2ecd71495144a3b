#include "dtkv/service/service_json.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <strings.h>

#include "base/dt_base64.h"
#include "base/dt_quantity.h"
#include "base/dt_url.h"
#include "transport/protocol/protocol_name.h"

const char *const service_json_encodings[] = {"text", "base64", "hex", NULL};

bool service_json_fail (service_problem_t *problem, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (problem->text, sizeof problem->text, format, arguments);
    va_end (arguments);
    problem->code = DT_INVALID;
    return false;
}

// NULL unless the value is a string without a zero byte.
static const char *s_text (const json_t *value)
{
    const char *text = json_string_value (value);
    return text && strlen (text) == json_string_length (value) ? text : NULL;
}

static const char *s_name (const void *table, size_t row_bytes, size_t row)
{
    return *(const char *const *) ((const char *) table + row * row_bytes);
}

// The row with this name, or NULL.
static const void *s_find (const void *table, size_t row_bytes, const char *name)
{
    for (size_t i = 0; name && s_name (table, row_bytes, i); i++) {
        if (strcmp (s_name (table, row_bytes, i), name) == 0) {
            return (const char *) table + i * row_bytes;
        }
    }
    return NULL;
}

// Append the names of all rows to a problem.
static void s_offer (const void *table, size_t row_bytes, service_problem_t *problem)
{
    for (size_t i = 0; s_name (table, row_bytes, i); i++) {
        const size_t used = strlen (problem->text);
        (void) snprintf (problem->text + used, sizeof problem->text - used, "%s%s", i ? ", " : "",
                         s_name (table, row_bytes, i));
    }
}

const void *service_json_action (const json_t *object, const void *table, size_t row_bytes,
                                 service_problem_t *problem)
{
    const void *row = s_find (table, row_bytes, s_text (json_object_get (object, "do")));
    if (!row) {
        (void) service_json_fail (problem, "expected an object whose field \"do\" is one of: ");
        s_offer (table, row_bytes, problem);
    }
    return row;
}

void service_json_drop_nulls (json_t *object, const char *const *names, const char *const *kept)
{
    for (void *at = json_object_iter (object), *next; at; at = next) {
        const char *name = json_object_iter_key (at);
        next = json_object_iter_next (object, at);
        if (json_is_null (json_object_iter_value (at)) && s_find (names, sizeof *names, name) &&
            !(kept && s_find (kept, sizeof *kept, name))) {
            (void) json_object_del (object, name);
        }
    }
}

bool service_json_is_empty (const json_t *value)
{
    return (json_is_object (value) && json_object_size (value) == 0) ||
           (json_is_array (value) && json_array_size (value) == 0);
}

bool service_json_integer (const json_t *value, json_int_t *number)
{
    const bool is_whole = json_is_real (value) && dt_quantity_is_whole (json_real_value (value));
    *number = is_whole ? (json_int_t) json_real_value (value) : json_integer_value (value);
    return is_whole || json_is_integer (value);
}

bool service_json_allow (json_t *object, const char *const *names, const char *action,
                         unsigned required, service_problem_t *problem)
{
    for (void *at = json_object_iter (object); at; at = json_object_iter_next (object, at)) {
        const char *name = json_object_iter_key (at);
        if (!s_find (names, sizeof *names, name)) {
            (void) service_json_fail (problem, "unknown field '%.60s'; this request takes: ", name);
            s_offer (names, sizeof *names, problem);
            return false;
        }
    }
    for (unsigned i = 0; i < required; i++) {
        if (!json_object_get (object, names[i])) {
            return service_json_fail (problem, "%s needs the field %s", action, names[i]);
        }
    }
    service_json_drop_nulls (object, names + required, NULL);
    return json_is_object (object) || service_json_is_empty (object) ||
           service_json_fail (problem, "the body must be a JSON object");
}

static bool s_read_number (const json_t *value, uint64_t *number)
{
    const char *text = s_text (value);
    json_int_t integer;
    const bool is_integer = service_json_integer (value, &integer);
    *number = (uint64_t) integer;
    return text ? dt_quantity_digits (&text, UINT64_MAX, number) == 0 && !*text
                : is_integer && integer >= 0;
}

bool service_json_number (const json_t *object, const char *name, uint64_t min, uint64_t max,
                          uint64_t *number, service_problem_t *problem)
{
    const json_t *value = json_object_get (object, name);
    return !value || (s_read_number (value, number) && *number >= min && *number <= max) ||
           service_json_fail (problem, "%s must be a whole number from %" PRIu64 " to %" PRIu64,
                              name, min, max);
}

bool service_json_flag (const json_t *object, const char *name, uint64_t *flag,
                        service_problem_t *problem)
{
    const json_t *value = json_object_get (object, name);
    *flag = value ? json_is_true (value) : *flag;
    return !value || json_is_boolean (value) ||
           service_json_fail (problem, "%s must be true or false", name);
}

bool service_json_path (const json_t *object, const char *name, dt_buffer_t *path,
                        service_problem_t *problem)
{
    const json_t *value = json_object_get (object, name);
    const char *text = s_text (value);
    bool is_directory;
    dt_buffer_clear (path);
    if (text ? service_path_read (path, text, &is_directory) && !is_directory
             : service_json_names (path, value)) {
        return true;
    }
    (void) service_json_fail (problem,
                              "%s must be a percent-encoded path such as \"app/db\", without a "
                              "slash at the end, or a list of names; " SERVICE_PATH_ADVICE,
                              name);
    problem->code = DT_INVALID_KEY;
    return false;
}

static bool s_ends_word (char byte)
{
    static const bool ends[256] = {[0] = true,    [' '] = true, ['\t'] = true, ['\r'] = true,
                                   ['\n'] = true, [':'] = true, [']'] = true,  ['}'] = true,
                                   ['{'] = true,  ['['] = true, [','] = true,  ['"'] = true};
    return ends[(uint8_t) byte];
}

// The sizes are those of jansson 2.14 with 64-bit pointers, and include the allocator's overhead.
// The position behind the quote that ends a string, whose text begins at `start`.
static size_t s_string_end (const char *data, size_t bytes, size_t start)
{
    for (const char *quote = data + start;
         (quote = memchr (quote, '"', (size_t) (data + bytes - quote))); quote++) {
        const char *first = quote; // Of the backslashes before it.
        while (first[-1] == '\\') {
            first--;
        }
        if ((quote - first) % 2 == 0) {
            return (size_t) (quote - data) + 1;
        }
    }
    return bytes + 1;
}

size_t service_json_cost (const void *text, size_t bytes)
{
    enum { OBJECT = 224, ARRAY = 128, STRING = 80, NUMBER = 32, SLOT = 48, PARSER = 4096 };
    const char *data = text;
    size_t cost = PARSER + bytes, longest = 0;
    for (size_t at = 0; at < bytes;) {
        const size_t start = at;
        const char byte = data[at++];
        if (byte == '"') {
            at = s_string_end (data, bytes, at);
            cost += STRING;
        } else if (byte == '{' || byte == '[' || byte == ',') {
            cost += byte == '{' ? OBJECT : byte == '[' ? ARRAY : SLOT;
        } else if (!s_ends_word (byte)) {
            while (at < bytes && !s_ends_word (data[at])) {
                at++;
            }
            cost += NUMBER;
        }
        longest = at - start > longest ? at - start : longest;
    }
    return cost + 3 * longest; // The buffer for one token grows by doubling.
}

static bool s_unhex (dt_buffer_t *out, const char *digits, size_t count)
{
    uint8_t *place = dt_buffer_reserve (out, count / 2);
    const bool is_valid = sodium_hex2bin (place, count / 2, digits, count, NULL, NULL, NULL) == 0;
    out->bytes += is_valid ? count / 2 : 0;
    return is_valid;
}

bool service_json_decode (dt_buffer_t *out, const char *encoding, const json_t *string)
{
    const char *text = json_string_value (string);
    const size_t bytes = json_string_length (string);
    if (text && strcmp (encoding, "text") == 0) {
        dt_buffer_append (out, text, bytes);
        return true;
    }
    return text && ((strcmp (encoding, "base64") == 0 && dt_base64_read (out, text, bytes) == 0) ||
                    (strcmp (encoding, "hex") == 0 && s_unhex (out, text, bytes)));
}

bool service_json_bytes (dt_buffer_t *out, json_t *value)
{
    service_json_drop_nulls (value, service_json_encodings, NULL);
    const size_t start = out->bytes;
    void *at = json_object_iter (value);
    bool is_valid = service_json_decode (out, at ? json_object_iter_key (at) : "text",
                                         at ? json_object_iter_value (at) : value);
    const size_t end = out->bytes;
    while (is_valid && at && (at = json_object_iter_next (value, at))) {
        is_valid =
            service_json_decode (out, json_object_iter_key (at), json_object_iter_value (at)) &&
            out->bytes - end == end - start &&
            (end == start || memcmp (out->data + start, out->data + end, end - start) == 0);
        out->bytes = end;
    }
    return is_valid;
}

bool service_json_names (dt_buffer_t *path, const json_t *list)
{
    dt_buffer_t name = {0};
    bool is_valid = json_array_size (list) > 0;
    for (size_t i = 0; is_valid && i < json_array_size (list); i++) {
        json_int_t number;
        dt_buffer_clear (&name);
        if (service_json_integer (json_array_get (list, i), &number)) {
            dt_buffer_printf (&name, "%" JSON_INTEGER_FORMAT, number);
        } else {
            is_valid = service_json_bytes (&name, json_array_get (list, i));
        }
        dt_buffer_append (path, ".", i > 0);
        protocol_name_escape (path, name.data, name.bytes);
    }
    dt_buffer_deinit (&name);
    return is_valid;
}

// The inner escapes of SERVICE_PATH_ENCODED: a tilde and two digits stand for a byte.
static bool s_decode_tildes (dt_buffer_t *out, const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] != '~') {
            dt_buffer_append (out, text + i, 1);
        } else if (bytes - i > 2 && s_unhex (out, text + i + 1, 2)) {
            i += 2;
        } else {
            return false;
        }
    }
    return true;
}

bool service_path_decode (dt_buffer_t *out, const char *text)
{
    return dt_url_decode (out, text, strlen (text), '/');
}

// A name that has not been escaped would lead to a twin of the key that the libraries use.
static bool s_decode_path (dt_buffer_t *path, const char *text, size_t bytes)
{
    const size_t start = path->bytes, mark_bytes = strlen (SERVICE_PATH_STRAY);
    size_t marks = 0, strays = 0;
    bool is_valid = true;
    for (const char *mark; (mark = memmem (text, bytes, SERVICE_PATH_STRAY, mark_bytes)); marks++) {
        is_valid &= dt_url_decode (path, text, (size_t) (mark - text), '.');
        dt_buffer_append (path, "%", 1);
        bytes -= (size_t) (mark - text) + mark_bytes;
        text = mark + mark_bytes;
    }
    is_valid &= dt_url_decode (path, text, bytes, '.');
    for (size_t at = start; at < path->bytes; at++) {
        strays += protocol_name_is_stray (path->data, path->bytes, at);
    }
    return is_valid && strays == marks;
}

// The length of SERVICE_PATH_ENCODED at the start of a text, or 0. Some clients encode all punctuation.
static size_t s_mark_bytes (const char *text)
{
    return strncmp (text, SERVICE_PATH_ENCODED, 2) == 0 ? 2
           : strncasecmp (text, "%2E%2D", 6) == 0       ? 6
                                                        : 0;
}

bool service_path_read (dt_buffer_t *path, const char *text, bool *directory)
{
    const size_t bytes = strlen (text);
    *directory = bytes == 0 || text[bytes - 1] == '/';
    const size_t mark = s_mark_bytes (text);
    const size_t end = bytes - (bytes > 0 && *directory);
    if (mark == 0) {
        return s_decode_path (path, text, end);
    }
    const size_t own = strcspn (text, "/"); // A queue's name may follow in the usual form.
    dt_buffer_t once = {0};
    const bool is_valid = dt_url_decode (&once, text + mark, own - mark, '.') && once.bytes > 0 &&
                          s_decode_tildes (path, (const char *) once.data, once.bytes) &&
                          s_decode_path (path, text + own, end - own);
    dt_buffer_deinit (&once);
    return is_valid;
}

const char *service_json_error (const json_error_t *error)
{
    switch (json_error_code (error)) {
    case json_error_duplicate_key:  // It quotes a name.
    case json_error_stack_overflow: // It quotes a bracket.
        return error->text;
    case json_error_premature_end_of_input:
        return "the JSON text ends too early";
    case json_error_end_of_input_expected:
        return "there is more text after the JSON value";
    case json_error_invalid_utf8:
        return "the JSON text is not UTF-8";
    case json_error_null_character:
    case json_error_null_byte_in_key:
        return "\\u0000 is not allowed here";
    case json_error_numeric_overflow:
        return "a number is too large";
    default:
        return "invalid JSON syntax";
    }
}
