#include "base/dt_by_id.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { SPARE_MIN = 4 };

typedef struct dt_by_id_slot {
    uint64_t id;
    void *item;
} s_slot_t;

void dt_by_id_deinit (dt_by_id_t *self, void (*release) (void *item))
{
    for (size_t at = 0; at < self->count; at++) {
        release (self->slots[self->first + at].item);
    }
    free (self->slots);
    *self = (dt_by_id_t){0};
}

size_t dt_by_id_position (const dt_by_id_t *self, uint64_t id)
{
    if (self->count == 0) {
        return 0;
    }
    const s_slot_t *slots = self->slots + self->first;
    if (id <= slots[0].id || id > slots[self->count - 1].id) {
        return id <= slots[0].id ? 0 : self->count;
    }
    size_t lower = 0; // A slot with a lower id. The loop has no branch that depends on the ids.
    for (size_t left = self->count; left > 1; left -= left / 2) {
        lower = slots[lower + left / 2].id < id ? lower + left / 2 : lower;
    }
    return lower + 1;
}

void *dt_by_id_at (const dt_by_id_t *self, size_t at)
{
    return at < self->count ? self->slots[self->first + at].item : NULL;
}

uint64_t dt_by_id_id_at (const dt_by_id_t *self, size_t at)
{
    dt_assert (at < self->count);
    return self->slots[self->first + at].id;
}

static void *s_match (const dt_by_id_t *self, size_t at, uint64_t id)
{
    return at < self->count && self->slots[self->first + at].id == id ? dt_by_id_at (self, at)
                                                                      : NULL;
}

void *dt_by_id_find (const dt_by_id_t *self, uint64_t id)
{
    return s_match (self, dt_by_id_position (self, id), id);
}

// Move the items to the start, and leave as many slots free as are in use.
static void s_make_room (dt_by_id_t *self)
{
    if (self->first > 0) {
        memmove (self->slots, self->slots + self->first, self->count * sizeof (s_slot_t));
    }
    self->first = 0;
    self->capacity = 2 * self->count + SPARE_MIN;
    self->slots = dt_realloc (self->slots, self->capacity * sizeof (s_slot_t));
}

void dt_by_id_add (dt_by_id_t *self, uint64_t id, void *item)
{
    const size_t at = dt_by_id_position (self, id);
    dt_assert (item);
    dt_assert (!s_match (self, at, id));
    if (self->first + self->count == self->capacity) {
        s_make_room (self);
    }
    s_slot_t *slot = self->slots + self->first + at;
    memmove (slot + 1, slot, (self->count++ - at) * sizeof *slot);
    *slot = (s_slot_t){id, item};
}

void *dt_by_id_take (dt_by_id_t *self, uint64_t id)
{
    const size_t at = dt_by_id_position (self, id);
    void *item = s_match (self, at, id);
    if (!item) {
        return NULL;
    }
    s_slot_t *slots = self->slots + self->first;
    if (--self->count == 0) {
        free (self->slots);
        *self = (dt_by_id_t){0};
    } else if (at <= self->count / 2) {
        memmove (slots + 1, slots, at * sizeof *slots);
        self->first++;
    } else {
        memmove (slots + at, slots + at + 1, (self->count - at) * sizeof *slots);
    }
    return item;
}
