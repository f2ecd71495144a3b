// raft_group_orphans - a leader closes the sessions of principals that were removed.
//
// It does so by ordinary session_close entries of the local administrator, which every version
// applies alike. The machine finds the sessions, a few at a time, so that clients are served in
// between. A node looks whenever the access rules change and whenever it becomes the leader, so work
// that a leader leaves unfinished is finished by the next one.

#ifndef RAFT_GROUP_ORPHANS_H
#define RAFT_GROUP_ORPHANS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/group/raft_group_actor.h"
#include "raft/machine/raft_machine_actor.h"

typedef struct {
    uint64_t due_index; // ask the machine once it has applied this entry; 0: nothing is to be asked
    bool asked;         // the machine's answer is still to come
} raft_orphans_t;

// The rules have changed, or this node has begun to lead.
void raft_orphans_seek (raft_group_t *group);

// The machine has reported more applied entries.
void raft_orphans_on_applied (raft_group_t *group);

// The machine has answered.
void raft_orphans_close (raft_group_t *group, const machine_orphans_t *orphans);

#endif // RAFT_GROUP_ORPHANS_H
