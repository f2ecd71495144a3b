#include "dtkv/core/tree/dtkv_switches.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_path.h"

void dtkv_switches_deinit (dtkv_switches_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
    }
    free (self->items);
    *self = (dtkv_switches_t){0};
}

void dtkv_switches_add (dtkv_switches_t *self, const dtkv_switch_t *added, uint64_t floor)
{
    dt_assert (self->count == 0 || self->items[self->count - 1].index < added->index);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->items[i].index < floor) {
            free (self->items[i].path);
        } else {
            self->items[kept++] = self->items[i];
        }
    }
    self->items = dt_realloc (self->items, (kept + 1) * sizeof *self->items);
    self->items[kept] = *added;
    self->items[kept].path = dt_memdup (added->path, added->path_bytes);
    self->count = kept + 1;
}

bool dtkv_switch_covers (const dtkv_switch_t *self, const uint8_t *path, size_t bytes)
{
    return dtkv_path_is_below (path, bytes, self->path, self->path_bytes);
}

bool dtkv_switch_is_below (const dtkv_switch_t *self, const uint8_t *path, size_t bytes)
{
    return bytes < self->path_bytes &&
           dtkv_path_is_below (self->path, self->path_bytes, path, bytes);
}

bool dtkv_switches_look_back (const dtkv_switches_t *self, const uint8_t *path, size_t bytes,
                              bool is_recursive, uint64_t *index)
{
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_switch_t *later = &self->items[i];
        if (later->index <= *index) {
            continue;
        }
        if (is_recursive && dtkv_switch_is_below (later, path, bytes)) {
            return false;
        }
        if (dtkv_switch_covers (later, path, bytes)) {
            if (!later->is_arrival || *index < later->frozen_index) {
                return false;
            }
            *index = later->index;
        }
    }
    return true;
}
