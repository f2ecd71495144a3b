#include "raft/group/raft_measures.h"

#include <stdlib.h>

#include "base/dt_memory.h"

void raft_measures_deinit (raft_measures_t *self)
{
    for (int i = 0; i < RAFT_MEASURES_PEERS; i++) {
        free (atomic_exchange (&self->peers[i], NULL));
    }
}

// Two threads may meet a node at the same time: one of them makes its place.
static raft_trips_t *s_open (_Atomic (raft_trips_t *) *place, uint32_t node)
{
    raft_trips_t *there = NULL;
    raft_trips_t *trips = dt_zalloc (1, sizeof *trips);
    trips->node = node;
    if (atomic_compare_exchange_strong (place, &there, trips)) {
        return trips;
    }
    free (trips);
    return there;
}

void raft_measures_add_trip (raft_measures_t *self, uint32_t node, uint64_t took_ns)
{
    for (int i = 0; i < RAFT_MEASURES_PEERS; i++) {
        raft_trips_t *trips = atomic_load_explicit (&self->peers[i], memory_order_acquire);
        trips = trips ? trips : s_open (&self->peers[i], node);
        if (trips->node == node) {
            dt_histogram_add_shared (&trips->trips, took_ns);
            return;
        }
    }
}

void raft_alarmed_replace (raft_alarmed_t *self, uint32_t old_id, uint32_t id)
{
    for (int i = 0; i < RAFT_ALARMED_MAX; i++) {
        unsigned expected = old_id;
        if (atomic_compare_exchange_strong (&self->ids[i], &expected, id)) {
            return;
        }
    }
}
