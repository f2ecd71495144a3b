// protocol_name - how any name is stored as one segment of a path. Pure.
//
//     %2E   is a `.`
//     %25   is a `%`
//     %-    as the whole segment is the empty name
//
// Every other byte stands for itself, also any other `%`, so that every segment has a name. The
// segments `100%` and `100%25` therefore have the same name; escaping gives only the second.
// Nodes never escape or unescape: to them a segment is just bytes.

#ifndef PROTOCOL_NAME_H
#define PROTOCOL_NAME_H

#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"

// The segment of the empty name.
#define PROTOCOL_NAME_EMPTY "%-"

// Append the segment for a name. It is never empty and contains no `.`.
// name may be NULL when bytes is 0, and must not point into out.
void protocol_name_escape (dt_buffer_t *out, const void *name, size_t bytes);

// Append the name of a segment. It is never longer than the segment.
// segment must not point into out.
void protocol_name_unescape (dt_buffer_t *out, const void *segment, size_t bytes);

// Whether the byte at an offset of a path is a `%` that stands for itself, other than that of a `%types` key.
bool protocol_name_is_stray (const void *path, size_t bytes, size_t at);

#endif // PROTOCOL_NAME_H
