#include "base/dt_escape.h"

#include <stdbool.h>
#include <string.h>

#include "base/dt_text.h"

static const char s_hex[] = "0123456789abcdef";

// The code point of a well-formed sequence of two or three bytes.
static uint32_t s_code_point (const uint8_t *data, size_t length)
{
    uint32_t last = data[length - 1] & 0x3fu;
    return length == 2 ? (data[0] & 0x1fu) << 6 | last
                       : (data[0] & 0x0fu) << 12 | (data[1] & 0x3fu) << 6 | last;
}

size_t dt_layout_control_length (const uint8_t *data, size_t bytes)
{
    size_t length = data[0] == 0xd8 || data[0] == 0xe2 ? dt_utf8_length (data, bytes) : 0;
    uint32_t point = length ? s_code_point (data, length) : 0;
    bool mark = point == 0x061c || point == 0x200e || point == 0x200f;
    bool separator_or_override = point >= 0x2028 && point <= 0x202e;
    bool isolate = point >= 0x2066 && point <= 0x2069;
    return mark || separator_or_override || isolate ? length : 0;
}

static void s_escape_byte (dt_buffer_t *out, uint8_t byte)
{
    char text[4] = {'\\', 'x', s_hex[byte >> 4], s_hex[byte & 15]};
    const char *named = byte == '\n' ? "\\n" : byte == '\r' ? "\\r" : byte == '\t' ? "\\t" : NULL;
    dt_buffer_append (out, named ? named : text, named ? 2 : 4);
}

// Copy the printable ASCII at the start that is not special, and return its length.
static size_t s_copy_plain (dt_buffer_t *out, const uint8_t *data, size_t bytes,
                            const char *special)
{
    uint64_t plain[4] = {UINT64_MAX << ' ', UINT64_MAX >> 1};
    for (const uint8_t *each = (const uint8_t *) special; *each; each++) {
        plain[*each / 64] &= ~(1ULL << *each % 64);
    }
    size_t length = 0;
    while (length < bytes && plain[data[length] / 64] >> data[length] % 64 & 1) {
        length++;
    }
    dt_buffer_append (out, data, length);
    return length;
}

static void s_escape (dt_buffer_t *out, const void *data, size_t bytes, const char *special,
                      bool keeps_layout)
{
    const uint8_t *place = data;
    while (bytes > 0) {
        size_t length = *place < 0x80 ? s_copy_plain (out, place, bytes, special) : 0;
        if (length > 0) {
            place += length;
            bytes -= length;
            continue;
        }
        length = dt_utf8_length (place, bytes);
        // C1 control characters (U+0080 .. U+009F) steer terminals as C0 ones do.
        bool control = length == 1 ? place[0] < 0x20 || place[0] == 0x7f
                                   : length == 2 && place[0] == 0xc2 && place[1] < 0xa0;
        if (length == 0 || control || (!keeps_layout && dt_layout_control_length (place, bytes))) {
            length = length ? length : 1;
            for (size_t i = 0; i < length; i++) {
                s_escape_byte (out, place[i]);
            }
        } else {
            dt_buffer_append (out, "\\", strchr (special, place[0]) ? 1 : 0);
            dt_buffer_append (out, place, length);
        }
        place += length;
        bytes -= length;
    }
}

void dt_escape (dt_buffer_t *out, const void *data, size_t bytes, const char *special)
{
    s_escape (out, data, bytes, special, false);
}

void dt_escape_for_programs (dt_buffer_t *out, const void *data, size_t bytes, const char *special)
{
    s_escape (out, data, bytes, special, true);
}

static void s_escape_point (dt_buffer_t *out, uint32_t point)
{
    const char text[] = {'\\',
                         'u',
                         s_hex[point >> 12],
                         s_hex[point >> 8 & 15],
                         s_hex[point >> 4 & 15],
                         s_hex[point & 15]};
    dt_buffer_append (out, text, sizeof text);
}

void dt_escape_json (dt_buffer_t *out, const void *data, size_t bytes)
{
    const uint8_t *place = data;
    dt_buffer_append (out, "\"", 1);
    for (size_t i = 0; i < bytes; i++) {
        i += place[i] < 0x80 ? s_copy_plain (out, place + i, bytes - i, "\"\\") : 0;
        if (i == bytes) {
            break;
        }
        size_t layout = dt_layout_control_length (place + i, bytes - i);
        if (place[i] == '"' || place[i] == '\\') {
            dt_buffer_append (out, "\\", 1);
        }
        if (place[i] < 0x20 || place[i] == 0x7f) {
            s_escape_point (out, place[i]);
        } else if (place[i] == 0xc2 && i + 1 < bytes && place[i + 1] < 0xa0) {
            s_escape_point (out, place[++i]); // U+0080 .. U+009F steer terminals, too
        } else if (layout > 0) {
            s_escape_point (out, s_code_point (place + i, layout));
            i += layout - 1;
        } else {
            dt_buffer_append (out, place + i, 1);
        }
    }
    dt_buffer_append (out, "\"", 1);
}

// Names are mostly made of what needs no other form.
static bool s_is_simple (const uint8_t *data, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        if (data[i] < 0x20 || data[i] >= 0x7f || data[i] == '"' || data[i] == '\\') {
            return false;
        }
    }
    return true;
}

void dt_escape_json_bytes (dt_buffer_t *out, const void *data, size_t bytes)
{
    if (s_is_simple (data, bytes)) {
        dt_buffer_append (out, "\"", 1);
        dt_buffer_append (out, data, bytes);
        dt_buffer_append (out, "\"", 1);
        return;
    }
    dt_buffer_t text = {0};
    dt_escape (&text, data, bytes, "\\\"");
    dt_escape_json (out, text.data, text.bytes);
    dt_buffer_deinit (&text);
}
