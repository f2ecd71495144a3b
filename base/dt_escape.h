// dt_escape - bytes as text that stands on one line, and in JSON. Pure.
//
// Printable characters are as they are; control characters, and bytes that are no UTF-8, are \n \r
// \t or \xNN. So all bytes have a text, no two the same one, and no text steers a terminal.
// Control characters are C0, DEL, C1, and the layout controls that dt_layout_control_length knows.

#ifndef DT_ESCAPE_H
#define DT_ESCAPE_H

#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// Length of the layout control that the bytes begin with; 0 if they begin with something else.
// Layout controls are invisible and change how the text around them is shown: the characters with
// the Unicode property Bidi_Control, and the line and paragraph separators.
size_t dt_layout_control_length (const uint8_t *data, size_t bytes);

// Append bytes as text. `special`: ASCII characters that get a backslash, among them the backslash
// itself unless the text is only to be looked at.
void dt_escape (dt_buffer_t *out, const void *data, size_t bytes, const char *special);

// As dt_escape, but layout controls stay as they are. For data that a program reads, not a person.
void dt_escape_for_programs (dt_buffer_t *out, const void *data, size_t bytes, const char *special);

// Append well-formed UTF-8 as a JSON string, with its quotes [RFC 8259 7].
void dt_escape_json (dt_buffer_t *out, const void *data, size_t bytes);

// Append any bytes as a JSON string that holds their text as it stands between double quotes: with
// a backslash before each of them, and before each backslash.
void dt_escape_json_bytes (dt_buffer_t *out, const void *data, size_t bytes);

#endif // DT_ESCAPE_H
