// console_path - names of keys as they stand in addresses, and back. Pure.
//
// The key app.db.url is app/db/url there: a slash for each dot, other bytes percent-encoded where
// RFC 3986 wants it.

#ifndef CONSOLE_PATH_H
#define CONSOLE_PATH_H

#include <stdbool.h>

#include "base/dt_buffer.h"

// Append what a percent-encoded text stands for. False: a percent sign has no two digits behind it;
// then some of it is there.
bool console_path_decode (dt_buffer_t *out, const char *text);

// Room for a flag, a number or a keyword in a query.
typedef struct {
    char text[64];
} console_word_t;

// Decode a short percent-encoded text into *word and return it. A text that is NULL, too long or
// badly encoded is returned as it is.
const char *console_path_word (console_word_t *word, const char *text);

// Append the path of the key that the rest of an address names. *directory: it ended with a slash,
// or was empty, which is the root. False as above.
bool console_path_read (dt_buffer_t *path, const char *text, bool *directory);

// Append a key's path as an address has it.
void console_path_write (dt_buffer_t *out, const void *path, size_t bytes);

#endif // CONSOLE_PATH_H
