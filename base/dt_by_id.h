// dt_by_id - pointers in the order of their 64-bit ids, for things that end roughly in the order of those ids.
//
// It is one array, so a search touches neither the items nor other scattered memory. Adding at the end and
// taking near either end are cheap. Elsewhere they move up to 16 bytes for each item; if that is too much, use
// dt_ranked.h. The caller owns the items.

#ifndef DT_BY_ID_H
#define DT_BY_ID_H

#include <stddef.h>
#include <stdint.h>

// All zero is an empty list. An empty list has no memory.
typedef struct {
    struct dt_by_id_slot *slots; // Owned.
    size_t first, count;         // The slots that are in use.
    size_t capacity;
} dt_by_id_t;

// Empty the list. `release` is called for each item.
void dt_by_id_deinit (dt_by_id_t *self, void (*release) (void *item));

// How many items have a lower id.
size_t dt_by_id_position (const dt_by_id_t *self, uint64_t id);

// NULL if there is none.
void *dt_by_id_at (const dt_by_id_t *self, size_t at);
void *dt_by_id_find (const dt_by_id_t *self, uint64_t id);

// The id of an item that is there.
uint64_t dt_by_id_id_at (const dt_by_id_t *self, size_t at);

// The id must be new, and the item must not be NULL.
void dt_by_id_add (dt_by_id_t *self, uint64_t id, void *item);

// Remove an item and return it; NULL if there is none.
void *dt_by_id_take (dt_by_id_t *self, uint64_t id);

#endif // DT_BY_ID_H
