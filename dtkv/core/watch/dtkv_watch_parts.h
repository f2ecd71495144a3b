// dtkv_watch_parts - one group's share of a watch that covers several groups (docs/design/sharding.md).
//
// The client divides the watched tree into parts. A part is a subtree without the parts below it, and has
// a group and an index. The client opens one stream in each group, and tells it the group's own parts and
// the parts directly below those. The stream gets the changes of its own parts, without mount points.
//
// The parts of a stream never change. An entry that changes them stops the stream, in one of three ways:
//
// - A handover comes after the entry, and has the parts that are different now.
// - A hold comes before an entry that may concern a part which the client has yet to hear of from
//   another group. The client opens the stream again when it knows.
// - If the entry brings or takes keys without events, the watch has missed changes.
//
// Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_PARTS_H
#define DTKV_WATCH_PARTS_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum { WATCH_PARTS_MAX = 16384 }; // Of one stream.

#define WATCH_PART_NO_INDEX UINT64_MAX

typedef struct watch_part watch_part_t;

struct watch_part {
    msgpack_slice_t path; // Owned.
    uint32_t group;       // 0: it has left its group for that of its parent directory.
    uint64_t index;      // It wants the entries after this one. 0: its group has just been mounted.
    watch_part_t *above; // The nearest part above it; or NULL.
    bool is_own;         // It is in this group.
    bool is_top;         // Its path is the watched one.
    bool is_news;        // The reply to watch_add has to report it.
};

typedef struct watch_parts {
    watch_part_t *items;   // Owned, in the order of paths.
    uint32_t count;        // Never 0.
    uint64_t start;        // The lowest index of an own part.
    uint64_t passed;       // The client wants no hold before the entries up to this index.
    uint64_t stop_index;   // The entry that stops the stream; 0: none is known.
    dt_buffer_t stop;      // The handover or hold, encoded. Empty: the watch misses changes there.
    bool has_told_stop;    // A push has carried `stop`.
    uint64_t tied_index;   // The last entry whose tie has been looked for.
    uint64_t first_doubt;  // The lowest ticket in doubt that concerns the watch,
    uint64_t doubts_index; // among the view's doubts of this index.
    uint32_t paged;        // The part whose initial state is being sent,
    bool is_page_new;      // and whether nothing of it has been sent yet.
    size_t charged;        // The bytes that are counted for all this.
} watch_parts_t;

// Check the form of the option `parts`, and move past it. False: it is not an array, as older versions
// allowed. A malformed array fails the cursor.
bool watch_parts_skip (msgpack_cursor_t *cursor);

// Decode an option that has been checked. NULL if a path is not at or below `top`, or comes twice.
watch_parts_t *watch_parts_new (msgpack_slice_t option, msgpack_slice_t top, uint32_t own_group);
void watch_parts_destroy (watch_parts_t **self_p);

// Add a part of another group, as news. Call watch_parts_sort before anything else is done with them.
void watch_parts_add (watch_parts_t *self, msgpack_slice_t path, uint32_t group);

// False: a path comes twice.
bool watch_parts_sort (watch_parts_t *self);

// The memory that they take.
size_t watch_parts_bytes (const watch_parts_t *self);

// The part that holds a path; NULL if there is none.
watch_part_t *watch_parts_find (const watch_parts_t *self, const uint8_t *path, size_t bytes);

// Make `paged` the first own part from a position on. False: there is none.
bool watch_parts_page_from (watch_parts_t *self, uint32_t position);

// Append [ path, group, index or nil ].
void watch_part_write (dt_buffer_t *out, msgpack_slice_t path, uint32_t group, uint64_t index);

// Append an array of the parts that are news.
void watch_parts_write_news (const watch_parts_t *self, dt_buffer_t *out);

#endif // DTKV_WATCH_PARTS_H
