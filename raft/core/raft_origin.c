// What a restored group was restored from (snapshot_file.h), so that nodes that were given
// different backups do not meet.
//
// Their logs may end with the same index and term and mean different things: whoever leads, the
// others would append to a state that is not the leader's, and nobody would notice. Each tells its
// origin when it asks for votes and when it leads. 0: not known, as with nodes that the first
// release restored, or that joined; such a node takes over what its leader says.

#include "base/dt_error.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

uint64_t raft_core_origin (const raft_core_t *self)
{
    return self->origin;
}

bool raft_origin_differs (const raft_core_t *self, uint64_t origin)
{
    return origin != 0 && self->origin != 0 && origin != self->origin;
}

void raft_origin_tell_stranger (raft_core_t *self, raft_node_id_t from)
{
    if (self->origin_stranger != from) { // it will ask again and again
        self->origin_stranger = from;
        raft_trace (self, DT_LOG_WARN,
                    "refuse votes to=%u: node %u and this node were restored from different "
                    "backups; restore all nodes of a cluster from the same backup",
                    from, from);
    }
}

bool raft_origin_hear (raft_core_t *self, raft_node_id_t leader, uint64_t origin,
                       raft_effects_t *effects)
{
    if (raft_origin_differs (self, origin)) {
        raft_trace (self, DT_LOG_ERROR, "the leader, node %u, was restored from a different backup",
                    leader);
        raft_core_fail (
            self, DT_ERR_FOREIGN,
            "this node was restored from another backup, not the one that the group's other nodes "
            "used: move this node's data directory aside and restore it from their backup",
            effects);
        return false;
    }
    self->origin = self->origin ? self->origin : origin;
    return true;
}
