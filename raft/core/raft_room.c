#include "raft/core/raft_room.h"

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

const char *raft_room_name (raft_room_t room)
{
    switch (room) {
    case RAFT_ROOM_ANY:
        return "any";
    case RAFT_ROOM_SMALL:
        return "small";
    case RAFT_ROOM_REMOVALS:
        return "removals";
    case RAFT_ROOM_NONE:
        return "none";
    }
    dt_unreachable ();
}

raft_room_t raft_room_on_disk (const raft_core_t *self)
{
    return self->disk_full ? RAFT_ROOM_NONE : self->disk_room;
}

void raft_room_note (raft_core_t *self, const raft_event_t *event)
{
    dt_assert (event->memory_room <= RAFT_ROOM_REMOVALS);
    dt_assert (event->disk_room <= RAFT_ROOM_REMOVALS);
    self->disk_room = event->disk_room;
    if (event->memory_room != self->memory_room) {
        self->memory_room = event->memory_room;
        // Its leader has to know, but is not woken up for it: the next request does that.
        self->ack_due = self->ack_due || (self->role == RAFT_FOLLOWER && !self->sleep.asleep);
        if (self->memory_room == RAFT_ROOM_ANY) {
            raft_trace (self, DT_LOG_INFO, "memory is no longer full");
        } else {
            raft_trace (self, DT_LOG_WARN, "memory is full: only %s are accepted",
                        self->memory_room == RAFT_ROOM_SMALL ? "small writes" : "removals");
        }
    }
}

// What is committed every voter has to hold: the one with the least memory decides. One that is
// gone holds nothing, and must not stop the others.
static void s_bound_by_memory (const raft_core_t *self, raft_bound_t *bound)
{
    raft_node_id_t node = self->options.node_id;
    raft_room_t room = self->memory_room;
    const raft_config_t *config = raft_core_config_now (self);
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->memory_room > room && raft_config_is_voter (config, peer->id) &&
            raft_peer_is_active (self, peer) && !dt_planted (DT_PLANTED_MEMORY_OF_OTHERS)) {
            room = peer->memory_room;
            node = peer->id;
        }
    }
    if (room > bound->room) {
        *bound = (raft_bound_t){room, DT_ERR_NO_MEMORY, node, bound->is_read_only};
    }
}

bool raft_room_lacks_memory (const raft_core_t *self, const raft_peer_t *peer)
{
    if (peer->memory_room == RAFT_ROOM_ANY) {
        return false;
    }
    raft_bound_t bound = {0};
    s_bound_by_memory (self, &bound);
    return bound.room == RAFT_ROOM_ANY;
}

// The first node that answers and whose disk has less room than this; 0: none.
static raft_node_id_t s_who_lacks (const raft_core_t *self, raft_room_t room)
{
    if (raft_room_on_disk (self) > room) {
        return self->options.node_id;
    }
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->disk_room > room && raft_peer_is_active (self, peer)) {
            return peer->id;
        }
    }
    return 0;
}

// Whether so much room is on the disks of a quorum. This one may live on its reserve meanwhile: a
// leader whose disk is full soon leaves leading to others, and nobody need notice.
static bool s_quorum_has (const raft_core_t *self, raft_room_t room)
{
    const raft_node_list_t nobody = {0};
    raft_node_list_t has = {0};
    if (raft_room_on_disk (self) <= room) {
        raft_node_list_add (&has, self->options.node_id);
    }
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->disk_room <= room && raft_peer_is_active (self, peer)) {
            raft_node_list_add (&has, peer->id);
        }
    }
    return !self->disk_full &&
           raft_quorum_votes (raft_core_config_now (self), &has, &nobody) == RAFT_VOTE_WON;
}

// What is committed has to be on the disks of a quorum. Others may be full, and get it later.
static void s_bound_by_disks (const raft_core_t *self, raft_bound_t *bound)
{
    raft_room_t room = RAFT_ROOM_ANY;
    raft_node_id_t node = 0;
    raft_node_id_t lacks;
    while ((lacks = s_who_lacks (self, room)) && !s_quorum_has (self, room) &&
           !dt_planted (DT_PLANTED_DISKS_OF_OTHERS)) {
        node = lacks;
        room++;
    }
    if (room > bound->room) {
        *bound = (raft_bound_t){room, DT_ERR_NO_SPACE, node, bound->is_read_only};
    }
}

void raft_core_bound (const raft_core_t *self, raft_bound_t *bound)
{
    *bound = (raft_bound_t){.is_read_only = self->settings.values[GROUP_SETTING_READ_ONLY] != 0};
    if (self->role == RAFT_LEADER) {
        s_bound_by_memory (self, bound);
        s_bound_by_disks (self, bound);
    }
}
