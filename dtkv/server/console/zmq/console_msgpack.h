// console_msgpack - translates between msgpack and JSON text, without building a tree. Pure.
//
// The routes write bytes in JSON as {"text": ...} or {"base64": ...}; msgpack has them as they are. A
// *document* is JSON of the user's own, in which these two names mean nothing.

#ifndef CONSOLE_MSGPACK_H
#define CONSOLE_MSGPACK_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum { CONSOLE_MSGPACK_GROWTH = 9 }; // JSON is at most so many times as long as its msgpack.

// Read one object of any depth, and return its bytes.
msgpack_slice_t console_msgpack_skip (msgpack_cursor_t *cursor);

// Append an object from console_msgpack_skip as JSON. Returns NULL, or in static words why it cannot.
const char *console_msgpack_to_json (dt_buffer_t *out, msgpack_slice_t object, bool is_document);

// Append the msgpack of valid JSON. A number that msgpack cannot hold becomes a string.
void console_msgpack_from_json (dt_buffer_t *out, msgpack_slice_t text, bool is_document);

// Take the next token from the front of JSON text: a string, a number, a word or a punctuation mark. It
// checks nothing. The token is empty at the end.
msgpack_slice_t console_msgpack_json_token (msgpack_slice_t *text);

#endif // CONSOLE_MSGPACK_H
