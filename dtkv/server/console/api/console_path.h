// console_path - names of keys as they stand in addresses, and back. Pure.
//
// The key app.db.url is app/db/url there: a slash for each dot, other bytes percent-encoded where
// RFC 3986 wants it. service_json.h reads such paths.

#ifndef CONSOLE_PATH_H
#define CONSOLE_PATH_H

#include <stdbool.h>

#include "base/dt_buffer.h"

// Room for a flag, a number or a keyword in a query.
typedef struct {
    char text[64];
} console_word_t;

// Decode a short percent-encoded text into *word and return it. A text that is NULL, too long or
// badly encoded is returned as it is.
const char *console_path_word (console_word_t *word, const char *text);

// Append a key's path as an address has it.
void console_path_write (dt_buffer_t *out, const void *path, size_t bytes);

#endif // CONSOLE_PATH_H
