// dt_sorted - arrays on the heap whose items begin with a uint32_t id, and ascend by it.

#ifndef DT_SORTED_H
#define DT_SORTED_H

#include <stdint.h>
#include <string.h>

#include "base/dt_memory.h"

// Where the item with this id is, or belongs.
static inline size_t dt_sorted_position (const void *items, size_t count, size_t bytes, uint32_t id)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (*(const uint32_t *) ((const char *) items + middle * bytes) < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

// The item with this id, or NULL. `bytes` is the size of one item.
static inline void *dt_sorted_find (void *items, size_t count, size_t bytes, uint32_t id)
{
    const size_t at = dt_sorted_position (items, count, bytes, id);
    uint32_t *item = at < count ? (uint32_t *) ((char *) items + at * bytes) : NULL;
    return item && *item == id ? item : NULL;
}

// The same, but a missing item is added, all zero except for its id. `items_p` is the address of the
// pointer to the array, which may move.
static inline void *dt_sorted_put (void *items_p, size_t *count, size_t bytes, uint32_t id)
{
    char *items;
    memcpy (&items, items_p, sizeof items);
    const size_t at = dt_sorted_position (items, *count, bytes, id);
    if (at == *count || *(uint32_t *) (items + at * bytes) != id) {
        items = dt_realloc (items, (*count + 1) * bytes);
        memmove (items + (at + 1) * bytes, items + at * bytes, ((*count)++ - at) * bytes);
        *(uint32_t *) memset (items + at * bytes, 0, bytes) = id;
        memcpy (items_p, &items, sizeof items);
    }
    return items + at * bytes;
}

#endif // DT_SORTED_H
