// dtctl_text - bytes made readable, for terminals, logs and JSON. Pure.

#ifndef DTCTL_TEXT_H
#define DTCTL_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// Append bytes so that they stand on one line and can be told apart: printable characters as they
// are, \\ \n \r \t as in C, everything else (control characters, bytes that are no UTF-8) as \xNN.
// dtctl_line_parse reads it back inside double quotes.
void dtctl_text_escape (dt_buffer_t *out, const void *data, size_t bytes);

// Append a text for people in which others' bytes may stand: control characters and what is no
// UTF-8 are shown as above, and nothing else is changed.
void dtctl_text_controls (dt_buffer_t *out, const void *data, size_t bytes);

// Append bytes as dtctl_text_escape does, in double quotes and with \" for a double quote.
void dtctl_text_quote (dt_buffer_t *out, const void *data, size_t bytes);

// Append two lower-case hexadecimal digits per byte.
void dtctl_text_hex (dt_buffer_t *out, const void *data, size_t bytes);

// Append well-formed UTF-8 as a JSON string, with its quotes [RFC 8259 7].
void dtctl_text_json (dt_buffer_t *out, const void *data, size_t bytes);

// Append a whole number as JSON. Above 2^53 and below -2^53 it is a string of digits, because
// JavaScript and jq would round it.
void dtctl_text_json_unsigned (dt_buffer_t *out, uint64_t value);
void dtctl_text_json_signed (dt_buffer_t *out, int64_t value);

// Append milliseconds since 1970 as 2026-01-31T23:59:59.999Z; "-" for 0.
void dtctl_text_time (dt_buffer_t *out, uint64_t time_ms);

// Append a number of bytes for people: 17 B, 1.5 KiB, 20.0 MiB.
void dtctl_text_size (dt_buffer_t *out, uint64_t bytes);

// Append a duration in its two largest units, rounded down, as it may be typed: 512ms, 29.5s,
// 5m12s, 2h5m, 3d4h.
void dtctl_text_duration (dt_buffer_t *out, uint64_t duration_ms);

// How many characters of a terminal the UTF-8 bytes take, one for each code point.
size_t dtctl_text_width (const void *data, size_t bytes);

#endif // DTCTL_TEXT_H
