#include "dtkv/core/watch/dtkv_watch_block.h"

#include <stdlib.h>

void dtkv_watch_query_destroy (dtkv_watch_query_t **self_p)
{
    dtkv_watch_query_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (uint32_t i = 0; i < self->count; i++) {
        free (self->pages[i].names);
    }
    free (self->pages);
    dt_buffer_deinit (&self->items);
    free (self);
}

void dtkv_watch_block_destroy (dtkv_watch_block_t **self_p)
{
    dtkv_watch_block_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dtkv_history_part_deinit (&self->changes);
    if (self->access) {
        dtkv_access_deinit (self->access);
    }
    dt_buffer_deinit (&self->mounts);
    dt_buffer_deinit (&self->erasures);
    dt_buffer_deinit (&self->arriving);
    dt_buffer_deinit (&self->doubts);
    if (self->switches) {
        dtkv_switches_deinit (self->switches);
    }
    if (self->gap) {
        dtkv_gap_deinit (self->gap);
    }
    free (self->gap);
    free (self->access);
    free (self->switches);
    dtkv_watch_query_destroy (&self->answer);
    free (self);
}
