// console_span - the range of paths that one page of a listing across groups covers.
//
// Each mount point costs requests, even if nothing is found there. So a page passes over those before its
// start, and ends early after it has visited a few hundred more than it may have items.

#ifndef CONSOLE_SPAN_H
#define CONSOLE_SPAN_H

#include "dtkv/server/console/api/console_call.h"

// All zero is empty.
typedef struct {
    uint64_t limit;    // Of the page's items.
    dt_buffer_t after; // The page begins after this path.
    dt_buffer_t until; // It ends with this path, unless that is empty.
    uint64_t visits;   // Since `until` was last set.
} console_span_t;

// Read the parameters limit and after. Returns false after answering.
bool console_span_read (console_span_t *self, console_call_t *call);

void console_span_deinit (console_span_t *self);

// For a client_walk_filter_t. It may move `until` towards the start.
int console_span_filter (console_span_t *self, dt_bytes_t mount);

// Whether an item must be left to a later page. Ask after the walk.
bool console_span_is_beyond (const console_span_t *self, dt_bytes_t path);

// The field `next`. `last` is the last item that was found if more follow it, and otherwise NULL.
json_t *console_span_next (const console_span_t *self, const dt_bytes_t *last);

#endif // CONSOLE_SPAN_H
