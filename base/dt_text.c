#include "base/dt_text.h"

#include <string.h>

#include "base/dt_error.h"

size_t dt_utf8_lenient_length (const uint8_t *data, size_t bytes)
{
    uint8_t first = data[0];
    if (first < 0x80) {
        return 1;
    }
    size_t length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
    if (first < 0xc2 || first > 0xf4 || bytes < length) {
        return 0;
    }
    for (size_t i = 1; i < length; i++) {
        if ((data[i] & 0xc0) != 0x80) {
            return 0;
        }
    }
    return length;
}

size_t dt_utf8_length (const uint8_t *data, size_t bytes)
{
    size_t length = dt_utf8_lenient_length (data, bytes);
    if (length < 3) {
        return length;
    }
    // The second byte reveals overlong forms, surrogates and code points above U+10FFFF.
    bool forbidden = (data[0] == 0xe0 && data[1] < 0xa0) || (data[0] == 0xed && data[1] > 0x9f) ||
                     (data[0] == 0xf0 && data[1] < 0x90) || (data[0] == 0xf4 && data[1] > 0x8f);
    return forbidden ? 0 : length;
}

bool dt_utf8_is_valid (const void *data, size_t bytes)
{
    const uint8_t *place = data;
    while (bytes > 0) {
        uint64_t word = UINT64_MAX;
        if (bytes >= sizeof word) {
            memcpy (&word, place, sizeof word);
        }
        size_t length = !(word & 0x8080808080808080) ? sizeof word
                        : *place < 0x80              ? 1
                                                     : dt_utf8_length (place, bytes);
        if (length == 0) {
            return false;
        }
        place += length;
        bytes -= length;
    }
    return true;
}

static void s_append_character (dt_buffer_t *out, uint32_t code)
{
    uint8_t text[4];
    size_t bytes = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    static const uint8_t first[] = {0, 0x00, 0xc0, 0xe0, 0xf0};
    for (size_t i = bytes - 1; i > 0; i--) {
        text[i] = (uint8_t) (0x80 | (code & 0x3f));
        code >>= 6;
    }
    text[0] = (uint8_t) (first[bytes] | code);
    dt_buffer_append (out, text, bytes);
}

// Take one unit of UTF-16.
static int s_take_unit (dt_text_t *self, uint32_t unit, dt_buffer_t *out)
{
    bool is_high = unit >= 0xd800 && unit < 0xdc00;
    bool is_low = unit >= 0xdc00 && unit < 0xe000;
    if ((self->high != 0) != is_low) {
        return DT_ERR_INVALID;
    }
    if (is_high) {
        self->high = unit;
    } else if (is_low) {
        s_append_character (out, 0x10000 + ((self->high - 0xd800) << 10) + (unit - 0xdc00));
        self->high = 0;
    } else {
        s_append_character (out, unit);
    }
    return 0;
}

static int s_take (dt_text_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *out)
{
    if (self->encoding == DT_TEXT_PLAIN) {
        dt_buffer_append (out, data, bytes);
        return 0;
    }
    size_t low = self->encoding == DT_TEXT_UTF16_LE ? 0 : 1;
    int rc = 0;
    for (size_t i = 0; i < bytes && rc == 0; i++) {
        self->begun[self->begun_bytes++] = data[i];
        if (self->begun_bytes == 2) {
            self->begun_bytes = 0;
            rc = s_take_unit (self, self->begun[low] | (uint32_t) self->begun[1 - low] << 8, out);
        }
    }
    return rc;
}

// Tell the encoding by the first bytes of a file, four unless it is shorter, and take them.
static int s_begin (dt_text_t *self, dt_buffer_t *out)
{
    uint8_t first[4] = {1, 1, 1, 1};
    size_t bytes = self->begun_bytes;
    size_t mark = 0;
    memcpy (first, self->begun, bytes);
    self->begun_bytes = 0;
    self->encoding = DT_TEXT_PLAIN;
    if (!first[0] || !first[1] || memcmp (first, "\xff\xfe\0\0", 4) == 0) {
        return DT_ERR_INVALID;
    }
    if (memcmp (first, "\xef\xbb\xbf", 3) == 0) {
        mark = 3;
    } else if (memcmp (first, "\xff\xfe", 2) == 0 || memcmp (first, "\xfe\xff", 2) == 0) {
        mark = 2;
        self->encoding = first[0] == 0xff ? DT_TEXT_UTF16_LE : DT_TEXT_UTF16_BE;
    }
    return s_take (self, first + mark, bytes - mark, out);
}

int dt_text_decode (dt_text_t *self, const void *data, size_t bytes, dt_buffer_t *out)
{
    const uint8_t *place = data;
    while (self->encoding == DT_TEXT_UNKNOWN) {
        if (bytes == 0) {
            return 0;
        }
        self->begun[self->begun_bytes++] = *place++;
        bytes--;
        int rc = self->begun_bytes == sizeof self->begun ? s_begin (self, out) : 0;
        if (rc != 0) {
            return rc;
        }
    }
    return s_take (self, place, bytes, out);
}

int dt_text_end (dt_text_t *self, dt_buffer_t *out)
{
    int rc = self->encoding == DT_TEXT_UNKNOWN ? s_begin (self, out) : 0;
    return rc == 0 && (self->begun_bytes > 0 || self->high) ? DT_ERR_INVALID : rc;
}
