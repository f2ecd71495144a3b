#include "raft/session/dtkv_session_owners.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

void dtkv_session_owners_deinit (dtkv_session_owners_t *self)
{
    free (self->items);
    *self = (dtkv_session_owners_t){0};
}

// Where a principal stands, or would.
static uint32_t s_place (const dtkv_session_owners_t *self, uint64_t principal)
{
    uint32_t low = 0;
    uint32_t high = self->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (self->items[middle].principal < principal) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint32_t dtkv_session_owners_count (const dtkv_session_owners_t *self, uint64_t principal)
{
    uint32_t i = s_place (self, principal);
    return i < self->count && self->items[i].principal == principal ? self->items[i].sessions : 0;
}

dtkv_session_owner_t *dtkv_session_owners_at (const dtkv_session_owners_t *self, uint64_t principal)
{
    uint32_t i = s_place (self, principal);
    dt_assert (i < self->count);
    dt_assert (self->items[i].principal == principal);
    return &self->items[i];
}

void dtkv_session_owners_add (dtkv_session_owners_t *self, uint64_t principal)
{
    uint32_t i = s_place (self, principal);
    if (i < self->count && self->items[i].principal == principal) {
        self->items[i].sessions++;
        return;
    }
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 4;
        self->items = dt_realloc (self->items, self->capacity * sizeof self->items[0]);
    }
    memmove (self->items + i + 1, self->items + i, (self->count - i) * sizeof self->items[0]);
    self->items[i] = (dtkv_session_owner_t){principal, 1, 0};
    self->count++;
}

void dtkv_session_owners_remove (dtkv_session_owners_t *self, uint64_t principal)
{
    uint32_t i = s_place (self, principal);
    dt_assert (i < self->count);
    dt_assert (self->items[i].principal == principal);
    if (--self->items[i].sessions == 0) {
        self->count--;
        memmove (self->items + i, self->items + i + 1, (self->count - i) * sizeof self->items[0]);
    }
}
