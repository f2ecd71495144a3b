#include "raft/node/raft_node_inspect.h"

#include "actors/actor_host.h"
#include "raft/node/raft_node_internal.h"

enum { SLICE_REPLICAS = 128 };

typedef struct {
    raft_node_t *node;
    const raft_inspection_t *inspection;
    size_t lane;
    size_t next; // The place in the node's groups at which the next slice begins.
    bool is_done;
} s_walk_t;

static void s_visit (const raft_inspection_t *inspection, const raft_hosted_t *hosted)
{
    raft_inspected_t replica = {.group_id = hosted->group_id};
    if (inspection->part == RAFT_INSPECT_MACHINES) {
        replica.machine = raft_machine_host_machine (hosted->machine);
    } else {
        replica.core = raft_group_core (hosted->group);
        replica.has_failed = raft_group_trouble (hosted->group) != 0;
        replica.sickness = raft_group_sickness (hosted->group);
        replica.reads = raft_group_reads (hosted->group);
    }
    inspection->fn (inspection->argument, &replica);
}

// A group is freed only after it has left the list, so the lock keeps it alive.
static void s_slice (void *argument)
{
    s_walk_t *walk = argument;
    raft_node_t *node = walk->node;
    const uint32_t only = walk->inspection->group_id;
    pthread_mutex_lock (&node->lock);
    for (size_t left = SLICE_REPLICAS; left > 0 && walk->next < node->groups_count; walk->next++) {
        const raft_hosted_t *hosted = node->groups[walk->next];
        if (hosted->lane == walk->lane && (only == 0 || hosted->group_id == only) &&
            !atomic_load (&hosted->closing)) {
            if (walk->inspection->part == RAFT_INSPECT_MACHINES && !hosted->app &&
                raft_machine_host_is_interrupted (hosted->machine)) {
                break; // Its state may show half an entry. The next slice tries again.
            }
            s_visit (walk->inspection, hosted);
            left--;
        }
    }
    walk->is_done = walk->next >= node->groups_count;
    pthread_mutex_unlock (&node->lock);
}

// Whether the lane has anything to inspect. Waking its thread would cost more than this search.
static bool s_has_any (raft_node_t *self, size_t lane, uint32_t only)
{
    bool found = false;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; !found && i < self->groups_count; i++) {
        found = self->groups[i]->lane == lane && (only == 0 || self->groups[i]->group_id == only);
    }
    pthread_mutex_unlock (&self->lock);
    return found;
}

void raft_node_inspect (raft_node_t *self, const raft_inspection_t *inspection)
{
    for (size_t lane = 0; lane < self->options.lanes_count; lane++) {
        const raft_lane_t *hosts = &self->lanes[lane];
        actor_host_t *host = inspection->part == RAFT_INSPECT_CORES ? hosts->raft : hosts->machine;
        s_walk_t walk = {self, inspection, lane, 0, !s_has_any (self, lane, inspection->group_id)};
        while (!walk.is_done) {
            actor_host_call (host, s_slice, &walk);
            if (!walk.is_done) {
                fiber_yield ();
            }
        }
    }
}
