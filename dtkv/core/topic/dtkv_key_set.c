#include "dtkv/core/topic/dtkv_key_set.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { FIRST_SLOTS = 64 };

void dtkv_key_set_deinit (dtkv_key_set_t *self)
{
    free (self->slots);
}

// The address keeps a publisher from choosing keys that collide. No result depends on it.
static uint64_t *s_slot (const dtkv_key_set_t *self, uint64_t key)
{
    dt_assert (self->count < self->capacity);
    for (uint64_t at = dt_hash_mix (key + (uintptr_t) self->slots);; at++) {
        uint64_t *slot = &self->slots[at & (self->capacity - 1)];
        if (*slot == key || *slot == 0) {
            return slot;
        }
    }
}

static void s_grow (dtkv_key_set_t *self)
{
    dtkv_key_set_t old = *self;
    self->capacity = old.capacity ? 4 * old.capacity : FIRST_SLOTS;
    self->slots = dt_zalloc (self->capacity, sizeof *self->slots);
    for (size_t i = 0; i < old.capacity; i++) {
        if (old.slots[i]) {
            *s_slot (self, old.slots[i]) = old.slots[i];
        }
    }
    dtkv_key_set_deinit (&old);
}

bool dtkv_key_set_claim (dtkv_key_set_t *self, uint64_t key)
{
    if (key == 0) {
        return true;
    }
    if (2 * self->count >= self->capacity) {
        s_grow (self);
    }
    uint64_t *slot = s_slot (self, key);
    const bool is_free = *slot == 0;
    *slot = key;
    self->count += is_free;
    return is_free;
}
