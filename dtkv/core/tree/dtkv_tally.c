#include "dtkv/core/tree/dtkv_tally.h"

#include <stdlib.h>

#include "base/dt_memory.h"

dtkv_tallies_t *dtkv_tallies_new (void)
{
    dtkv_tallies_t *self = dt_malloc (sizeof *self);
    *self = (dtkv_tallies_t){.count = 1, .holders = 1};
    return self;
}

void dtkv_tallies_release (dtkv_tallies_t **self_p)
{
    dtkv_tallies_t *self = *self_p;
    *self_p = NULL;
    if (self && --self->holders == 0) {
        free (self->items);
        free (self);
    }
}

uint16_t dtkv_tallies_take (dtkv_tallies_t *self)
{
    uint16_t number = self->first_free;
    if (number != 0) {
        self->first_free = (uint16_t) self->items[number].bytes;
    } else if (self->count > UINT16_MAX) {
        return 0;
    } else {
        if (self->count >= self->capacity) {
            self->capacity = 2 * self->count;
            self->items = dt_realloc (self->items, self->capacity * sizeof self->items[0]);
        }
        number = (uint16_t) self->count++;
    }
    self->items[number] = (dtkv_tally_t){0};
    return number;
}

void dtkv_tallies_give_back (dtkv_tallies_t *self, uint16_t number)
{
    if (number != 0) {
        self->items[number].bytes = self->first_free;
        self->first_free = number;
    }
}
