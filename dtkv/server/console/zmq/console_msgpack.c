#include "dtkv/server/console/zmq/console_msgpack.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_text.h"
#include "dtkv/server/console/api/console_json.h"
#include "dtkv/service/config/config_value.h"
#include "transport/protocol/msgpack_writer.h"

enum { FLOAT_32 = 0xca, ARRAY_32 = 0xdd, MAP_32 = 0xdf };

// --- from msgpack --------------------------------------------------------------------------------

typedef struct {
    msgpack_cursor_t cursor;
    dt_buffer_t *out;
    bool is_document;
} s_unpacking_t;

msgpack_slice_t console_msgpack_skip (msgpack_cursor_t *cursor)
{
    const uint8_t *start = cursor->place;
    for (uint64_t left = 1; left > 0 && cursor->rc == 0; left--) {
        const msgpack_kind_t kind = msgpack_cursor_kind (cursor);
        if (kind == MSGPACK_KIND_ARRAY) {
            left += msgpack_cursor_array (cursor);
        } else if (kind == MSGPACK_KIND_MAP) {
            left += 2 * (uint64_t) msgpack_cursor_map (cursor);
        } else {
            msgpack_cursor_skip (cursor, 0);
        }
    }
    return (msgpack_slice_t){start, (size_t) (cursor->place - start)};
}

static const char *s_unpack_bytes (s_unpacking_t *self, bool is_name)
{
    const msgpack_slice_t bytes = msgpack_cursor_bytes (&self->cursor);
    if (dt_utf8_is_valid (bytes.data, bytes.bytes)) {
        console_json_append_text (self->out, (const char *) bytes.data, bytes.bytes);
    } else if (is_name || self->is_document) {
        return "names, and all strings of a document, must be UTF-8";
    } else {
        dt_buffer_printf (self->out, "{\"base64\":\"");
        dt_base64_write (self->out, bytes.data, bytes.bytes);
        dt_buffer_printf (self->out, "\"}");
    }
    return NULL;
}

// A document keeps a number's spelling, so it gets the fewest digits that give the same number.
// Elsewhere a float of 32 bits needs all its digits, or 2^32 would become 4294967300.
static const char *s_unpack_float (s_unpacking_t *self)
{
    const msgpack_slice_t object = msgpack_cursor_object (&self->cursor, 0);
    const bool is_short = object.bytes > 0 && object.data[0] == FLOAT_32;
    uint64_t bits = 0;
    for (size_t i = 1; i < object.bytes; i++) {
        bits = bits << 8 | object.data[i];
    }
    float narrow;
    double number;
    memcpy (&narrow, &(uint32_t){(uint32_t) bits}, sizeof narrow);
    memcpy (&number, &bits, sizeof number);
    number = is_short ? narrow : number;
    if (!isfinite (number)) {
        return "a number must not be infinite or NaN";
    }
    const bool stays_short = is_short && self->is_document;
    char text[40];
    for (int digits = stays_short ? 6 : 15; digits <= 17; digits++) {
        (void) snprintf (text, sizeof text, "%.*g", digits, number);
        if (stays_short ? strtof (text, NULL) == narrow : strtod (text, NULL) == number) {
            break;
        }
    }
    if (stays_short) { // Both widths begin to use an exponent at the same size.
        (void) snprintf (text, sizeof text, "%.15g", strtod (text, NULL));
    }
    dt_buffer_printf (self->out, "%s%s", text, strpbrk (text, ".e") ? "" : ".0");
    return NULL;
}

// PHP turns a name like "80" into a number.
static const char *s_unpack_name (s_unpacking_t *self)
{
    const msgpack_kind_t kind = msgpack_cursor_kind (&self->cursor);
    if (kind == MSGPACK_KIND_UINT) {
        dt_buffer_printf (self->out, "\"%" PRIu64 "\"", msgpack_cursor_uint (&self->cursor));
        return NULL;
    }
    return kind == MSGPACK_KIND_BYTES ? s_unpack_bytes (self, true)
                                      : "the names in a map must be strings";
}

static const char *s_unpack (s_unpacking_t *self, int depth);

static const char *s_unpack_items (s_unpacking_t *self, bool is_map, int depth)
{
    const uint32_t count = (is_map ? msgpack_cursor_map : msgpack_cursor_array) (&self->cursor);
    const char *why = depth > CONFIG_DEPTH_MAX ? "maps and arrays are nested too deeply" : NULL;
    dt_buffer_append (self->out, is_map ? "{" : "[", 1);
    for (uint32_t i = 0; i < count && !why; i++) {
        dt_buffer_append (self->out, ",", i > 0);
        why = is_map ? s_unpack_name (self) : NULL;
        dt_buffer_append (self->out, ":", is_map);
        why = why ? why : s_unpack (self, depth + 1);
    }
    dt_buffer_append (self->out, is_map ? "}" : "]", 1);
    return why;
}

static const char *s_unpack (s_unpacking_t *self, int depth)
{
    msgpack_cursor_t *cursor = &self->cursor;
    const msgpack_kind_t kind = msgpack_cursor_kind (cursor);
    dt_assert (kind != MSGPACK_KIND_NONE);
    if (kind == MSGPACK_KIND_ARRAY || kind == MSGPACK_KIND_MAP) {
        return s_unpack_items (self, kind == MSGPACK_KIND_MAP, depth);
    }
    if (kind == MSGPACK_KIND_BYTES) {
        return s_unpack_bytes (self, false);
    }
    if (kind == MSGPACK_KIND_FLOAT) {
        return s_unpack_float (self);
    }
    if (kind == MSGPACK_KIND_UINT) {
        const uint64_t number = msgpack_cursor_uint (cursor);
        const char *quote = number > INT64_MAX && !self->is_document ? "\"" : "";
        dt_buffer_printf (self->out, "%s%" PRIu64 "%s", quote, number, quote);
    } else if (kind == MSGPACK_KIND_NEGATIVE) {
        dt_buffer_printf (self->out, "%" PRId64, msgpack_cursor_int (cursor));
    } else if (msgpack_cursor_take_nil (cursor)) {
        dt_buffer_printf (self->out, "null");
    } else {
        dt_buffer_printf (self->out, msgpack_cursor_bool (cursor) ? "true" : "false");
    }
    return NULL;
}

const char *console_msgpack_to_json (dt_buffer_t *out, msgpack_slice_t object, bool is_document)
{
    s_unpacking_t self = {.out = out, .is_document = is_document};
    msgpack_cursor_init (&self.cursor, object.data, object.bytes);
    return s_unpack (&self, 0);
}

// --- from JSON -----------------------------------------------------------------------------------

typedef struct {
    msgpack_slice_t text; // What is left.
    dt_buffer_t *out;
    bool is_document;
} s_packing_t;

msgpack_slice_t console_msgpack_json_token (msgpack_slice_t *text)
{
    enum { WORD, SPACE, MARK, QUOTE };
    static const uint8_t kinds[UINT8_MAX + 1] = {
        [' '] = SPACE, ['\t'] = SPACE, ['\r'] = SPACE, ['\n'] = SPACE, ['{'] = MARK, ['}'] = MARK,
        ['['] = MARK,  [']'] = MARK,   [':'] = MARK,   [','] = MARK,   ['"'] = QUOTE};
    const uint8_t *at = text->data, *end = at + text->bytes;
    while (at < end && kinds[*at] == SPACE) {
        at++;
    }
    const uint8_t *start = at;
    const int kind = at < end ? kinds[*at++] : SPACE;
    while (kind == WORD && at < end && kinds[*at] == WORD) {
        at++;
    }
    while (kind == QUOTE && at < end && *at++ != '"') {
        at += at[-1] == '\\' && at < end;
    }
    *text = (msgpack_slice_t){at, (size_t) (end - at)};
    return (msgpack_slice_t){start, (size_t) (at - start)};
}

static bool s_take (msgpack_slice_t *text, const char *wanted)
{
    msgpack_slice_t rest = *text;
    const msgpack_slice_t token = console_msgpack_json_token (&rest);
    const bool is_it =
        token.bytes == strlen (wanted) && memcmp (token.data, wanted, token.bytes) == 0;
    *text = is_it ? rest : *text;
    return is_it;
}

static void s_pack_string (dt_buffer_t *out, msgpack_slice_t token,
                           void (*write) (dt_buffer_t *, const void *, uint32_t))
{
    json_t *string = memchr (token.data, '\\', token.bytes)
                         ? json_loadb ((const char *) token.data, token.bytes,
                                       JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
                         : NULL;
    if (string) {
        write (out, json_string_value (string), (uint32_t) json_string_length (string));
    } else {
        write (out, token.data + 1, (uint32_t) token.bytes - 2);
    }
    json_decref (string);
}

static void s_write_decoded (dt_buffer_t *out, const void *digits, uint32_t count)
{
    dt_buffer_t bytes = {0};
    const int rc = dt_base64_read (&bytes, digits, count);
    dt_assert (rc == 0);
    msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
    dt_buffer_deinit (&bytes);
}

// After an opening brace. False: the object does not stand for bytes, and nothing has been read.
static bool s_pack_bytes (s_packing_t *self)
{
    msgpack_slice_t rest = self->text;
    const bool is_text = s_take (&rest, "\"text\"");
    if (self->is_document || !(is_text || s_take (&rest, "\"base64\"")) || !s_take (&rest, ":")) {
        return false;
    }
    const msgpack_slice_t token = console_msgpack_json_token (&rest);
    if (token.data[0] != '"' || !s_take (&rest, "}")) {
        return false;
    }
    s_pack_string (self->out, token, is_text ? msgpack_write_bin : s_write_decoded);
    self->text = rest;
    return true;
}

static void s_pack_number (dt_buffer_t *out, msgpack_slice_t token)
{
    dt_buffer_t copy = {0};
    dt_buffer_append (&copy, token.data, token.bytes);
    dt_buffer_append (&copy, "", 1);
    const char *text = (const char *) copy.data;
    const bool is_float = strpbrk (text, ".eE");
    errno = 0;
    const double real = is_float ? strtod (text, NULL) : 0;
    const int64_t negative = !is_float && *text == '-' ? strtoll (text, NULL, 10) : 0;
    const uint64_t natural = !is_float && *text != '-' ? strtoull (text, NULL, 10) : 0;
    if (errno == ERANGE && fpclassify (real) != FP_SUBNORMAL) {
        msgpack_write_text (out, text);
    } else if (is_float) {
        uint8_t *place = dt_buffer_reserve (out, MSGPACK_HEADER_BYTES_MAX);
        out->bytes += (size_t) (msgpack_put_double (place, real) - place);
    } else if (negative) {
        msgpack_write_int (out, negative);
    } else {
        msgpack_write_uint (out, natural);
    }
    dt_buffer_deinit (&copy);
}

static void s_pack (s_packing_t *self);

// The count is known only at the end, so it gets the widest header.
static void s_pack_items (s_packing_t *self, bool is_map)
{
    const uint8_t header[5] = {is_map ? MAP_32 : ARRAY_32};
    const size_t start = self->out->bytes;
    uint32_t count = 0;
    dt_buffer_append (self->out, header, sizeof header);
    for (; !s_take (&self->text, is_map ? "}" : "]"); count++) {
        (void) s_take (&self->text, ",");
        s_pack (self);
        if (s_take (&self->text, ":")) {
            s_pack (self);
        }
    }
    memcpy (self->out->data + start + 1, &(uint32_t){htobe32 (count)}, sizeof count);
}

// No answer is nested much deeper than CONFIG_DEPTH_MAX.
static void s_pack (s_packing_t *self)
{
    const msgpack_slice_t token = console_msgpack_json_token (&self->text);
    dt_assert (token.bytes > 0);
    const uint8_t first = token.data[0];
    if (first == '{' && s_pack_bytes (self)) {
        return;
    }
    if (first == '{' || first == '[') {
        s_pack_items (self, first == '{');
    } else if (first == '"') {
        s_pack_string (self->out, token, msgpack_write_str);
    } else if (first == 't' || first == 'f') {
        msgpack_write_bool (self->out, first == 't');
    } else if (first == 'n') {
        msgpack_write_nil (self->out);
    } else {
        s_pack_number (self->out, token);
    }
}

void console_msgpack_from_json (dt_buffer_t *out, msgpack_slice_t text, bool is_document)
{
    s_pack (&(s_packing_t){text, out, is_document});
}
