// console_names - how people order names, and how they search for what the page shows. Pure.

#ifndef CONSOLE_NAMES_H
#define CONSOLE_NAMES_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"

// Compare two names byte by byte, but runs of digits by their values: < 0, 0, > 0. Only equal names
// give 0.
int console_names_compare (dt_bytes_t one, dt_bytes_t other);

// A search for a text. It ignores case, takes a dot for a slash, and any white space for one space.
typedef struct {
    dt_buffer_t text, scratch;
} console_search_t;

void console_search_init (console_search_t *self, dt_bytes_t text);
void console_search_deinit (console_search_t *self);

// Whether some bytes contain the text.
bool console_search_bytes (console_search_t *self, dt_bytes_t bytes);

// Whether a path contains the text, as it is stored or as the page shows it.
bool console_search_path (console_search_t *self, dt_bytes_t path);

#endif // CONSOLE_NAMES_H
