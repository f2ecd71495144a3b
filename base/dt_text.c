#include "base/dt_text.h"

#include <errno.h>
#include <iconv.h>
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

static int s_take (dt_text_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *out)
{
    if (self->encoding == DT_TEXT_PLAIN) {
        dt_buffer_append (out, data, bytes);
        return 0;
    }
    iconv_t converter =
        iconv_open ("UTF-8", self->encoding == DT_TEXT_UTF16_LE ? "UTF-16LE" : "UTF-16BE");
    if ((intptr_t) converter == -1) {
        return DT_ERR_INVALID;
    }
    dt_buffer_t whole = {0};
    dt_buffer_append (&whole, self->begun, self->begun_bytes);
    dt_buffer_append (&whole, data, bytes);
    size_t left = whole.bytes, space = 2 * left + 1;
    char *from = (char *) whole.data, *to = (char *) dt_buffer_reserve (out, space);
    // EINVAL: the bytes end inside a character.
    const bool is_valid =
        iconv (converter, &from, &left, &to, &space) != (size_t) -1 || errno == EINVAL;
    out->bytes = (size_t) ((uint8_t *) to - out->data);
    self->begun_bytes = is_valid ? left : 0;
    if (self->begun_bytes > 0) {
        memcpy (self->begun, from, left);
    }
    iconv_close (converter);
    dt_buffer_deinit (&whole);
    return is_valid ? 0 : DT_ERR_INVALID;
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
    return rc == 0 && self->begun_bytes > 0 ? DT_ERR_INVALID : rc;
}
