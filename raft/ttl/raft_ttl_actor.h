// raft_ttl_actor - holds the next deadline of each group, and asks the group for a CLOCK entry then.
//
// Keys, sessions and locks expire when a CLOCK entry is applied, so that all replicas remove them at
// the same index. A leader sends this actor the time at which its state machine needs the next such
// entry. One actor with one timer serves all groups of a lane.
//
// A deadline is only ever replaced by an earlier one. A renewed lease therefore costs no
// message: the actor asks at the old time, and the leader answers with its current deadline. Asking
// too early is harmless, because the raft core checks the time and its own role again.
//
// A deadline may have been computed from a time of day. While the actor has deadlines, it therefore
// looks at the wall clock once a second, and asks all their groups if that clock was set or the machine
// was suspended.

#ifndef RAFT_TTL_ACTOR_H
#define RAFT_TTL_ACTOR_H

#include <stdint.h>

#include "actors/actor.h"

typedef struct raft_ttl raft_ttl_t;

enum {
    RAFT_TTL_DEADLINE = 800, // From a group; see raft_ttl_send_deadline.
    RAFT_TTL_DUE, // To a group, without fields: its deadline may have passed, and is forgotten.
};

// Create the actor on a host. The name is copied.
raft_ttl_t *raft_ttl_new (actor_host_t *host, const char *name);

// Free it after the host was joined. Accepts NULL.
void raft_ttl_destroy (raft_ttl_t **self_p);

actor_t *raft_ttl_actor (raft_ttl_t *self);

// Start to accept deadlines for a group that the actor does not know yet. Call it on the actor's
// thread, or before the hosts run.
void raft_ttl_add_group (raft_ttl_t *self, uint32_t group_id, actor_t *group);

// Forget a group and its deadline, on the actor's thread. The group gets no further message, and
// deadlines of it that are still on their way are ignored.
void raft_ttl_remove_group (raft_ttl_t *self, uint32_t group_id);

// From a group's actor: ask for RAFT_TTL_DUE at due_ns, on the monotonic clock. If the group has an
// earlier deadline already, that deadline stays.
void raft_ttl_send_deadline (actor_t *group, actor_t *ttl, uint32_t group_id, int64_t due_ns);

#endif // RAFT_TTL_ACTOR_H
