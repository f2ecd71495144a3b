// client_watch_cursor - the parts of a watched tree, and where each of them is as text. Pure.
//
// The text is a list like "1.812,2.40:db:cache@3fa9". Each entry has a group, an index, and the paths of
// the parts that are at that index, relative to the watched path. The first entry also stands for the watched
// path itself. The end is the cluster's id in hexadecimal, which plain indexes and cursors of 0.6.0 lack.

#ifndef CLIENT_WATCH_CURSOR_H
#define CLIENT_WATCH_CURSOR_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"

#define CLIENT_NO_INDEX UINT64_MAX

// A subtree without the parts below it.
typedef struct {
    dt_bytes_t path; // Owned by the list.
    uint32_t group; // 0: not known for the watched path; any other has left for its parent's group.
    uint64_t index; // CLIENT_NO_INDEX until the watch has begun; 0: it has just been mounted.
} client_part_t;

// A zeroed list is empty.
typedef struct {
    client_part_t *items; // In the byte order of their paths, so the watched path is first.
    size_t count;
    uint64_t cluster; // That a cursor has named; or 0.
} client_parts_t;

void client_parts_deinit (client_parts_t *self);

// The part with exactly this path; or NULL.
client_part_t *client_parts_find (const client_parts_t *self, dt_bytes_t path);

// Add a part, or change the one with its path. The path is copied.
void client_parts_set (client_parts_t *self, client_part_t part);

// Remove a part if it is there.
void client_parts_remove (client_parts_t *self, dt_bytes_t path);

// Fill an empty list from a cursor, which may also be a plain index. False: the text is not a cursor,
// and the list stays empty.
bool client_cursor_read (client_parts_t *self, dt_bytes_t top, const char *cursor);

// Append the cursor of parts that all have an index, without a terminating zero. It reorders `parts`,
// whose first item is the watched path.
void client_cursor_write (client_part_t *parts, size_t count, dt_buffer_t *out);

// End a cursor with its cluster, unless that is 0.
void client_cursor_write_cluster (uint64_t cluster, dt_buffer_t *out);

#endif // CLIENT_WATCH_CURSOR_H
