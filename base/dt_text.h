// dt_text - UTF-8 checks, and the text in a file, whatever an editor saved it as. Pure.
//
// UTF-8 stays as it is, without its byte order mark; bytes that are none pass through. UTF-16 is
// known by its byte order mark, and becomes UTF-8.

#ifndef DT_TEXT_H
#define DT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// Length of the well-formed UTF-8 sequence [RFC 3629] at the start of `data`, or 0 if there is none.
// `bytes` must be at least 1.
size_t dt_utf8_length (const uint8_t *data, size_t bytes);

// As dt_utf8_length, but also accepts surrogates, overlong forms of three and four bytes, and code
// points above U+10FFFF. Only for checks whose released result must not change.
size_t dt_utf8_lenient_length (const uint8_t *data, size_t bytes);

// True if all the bytes are well-formed UTF-8.
bool dt_utf8_is_valid (const void *data, size_t bytes);

typedef enum {
    DT_TEXT_UNKNOWN, // fewer than four bytes came
    DT_TEXT_PLAIN,
    DT_TEXT_UTF16_LE,
    DT_TEXT_UTF16_BE,
} dt_text_encoding_t;

// Where the reading of a file stands. A zeroed one is at the start.
typedef struct {
    dt_text_encoding_t encoding;
    uint8_t begun[4]; // bytes that wait for those behind them
    size_t begun_bytes;
} dt_text_t;

// Append the text of the next bytes of a file. DT_ERR_INVALID: it is UTF-32 or damaged UTF-16, or
// one of its first two bytes is zero, as in UTF-16 without a byte order mark.
int dt_text_decode (dt_text_t *self, const void *data, size_t bytes, dt_buffer_t *out);

// The file ends here: append what still waited. DT_ERR_INVALID: it ends inside a character.
int dt_text_end (dt_text_t *self, dt_buffer_t *out);

#endif // DT_TEXT_H
