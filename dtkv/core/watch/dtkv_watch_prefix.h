// dtkv_watch_prefix - the paths whose watches may cover an event: its own, and each directory above.
//
// Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_PREFIX_H
#define DTKV_WATCH_PREFIX_H

#include <string.h>

#include "dtkv/core/watch/dtkv_watch_registry.h"

// Set `path` and `bytes` to begin. The whole path comes first, and the root last.
typedef struct {
    const uint8_t *path; // Borrowed.
    size_t bytes;        // Of the current prefix.
    size_t below;        // Of the prefix one level further down.
    unsigned above;      // Levels above the whole path.
    bool end;            // There are no more prefixes.
} watch_prefix_t;

static inline void watch_prefix_next (watch_prefix_t *self)
{
    if (self->bytes == 0) {
        self->end = true;
        return;
    }
    const uint8_t *dot = memrchr (self->path, '.', self->bytes);
    self->below = self->bytes;
    self->bytes = dot ? (size_t) (dot - self->path) : 0;
    self->above++;
}

// From the whole path, go to its longest prefix of at most `bytes_max`. `above` then counts only up to 2.
static inline void watch_prefix_shorten (watch_prefix_t *self, size_t bytes_max)
{
    if (self->bytes <= bytes_max) {
        return;
    }
    const uint8_t *dot = memchr (self->path + bytes_max + 1, '.', self->bytes - bytes_max - 1);
    if (dot) {
        self->bytes = (size_t) (dot - self->path);
        self->above++;
    }
    watch_prefix_next (self);
}

// The first range of the children of the prefix's place that the path lies in; NULL: there is none.
// Sets *name for watch_ranges_next.
static inline watch_range_t *watch_prefix_range (const watch_prefix_t *self,
                                                 const watch_place_t *place, msgpack_slice_t *name)
{
    if (!place->ranges || self->above == 0) {
        return NULL;
    }
    const size_t skip = self->bytes ? self->bytes + 1 : 0;
    *name = (msgpack_slice_t) {self->path + skip, self->below - skip};
    return watch_ranges_first (place->ranges, *name);
}

// Whether a watch on the prefix is deep enough for the whole path.
static inline bool watch_prefix_reaches (const watch_prefix_t *self, const watch_t *watch)
{
    return watch->depth >= 2 || self->above <= watch->depth;
}

#endif // DTKV_WATCH_PREFIX_H
