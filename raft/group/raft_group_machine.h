// raft_group_machine - what a group does while an application's state machine keeps its thread busy.
//
// Heartbeats go on, so no other node would notice a call that never returns. The group therefore watches
// the thread, tells the core of a stall (raft_stall.c), and answers status requests without the machine.

#ifndef RAFT_GROUP_MACHINE_H
#define RAFT_GROUP_MACHINE_H

#include "raft/group/raft_group_actor.h"
#include "raft/machine/raft_machine_actor.h"

// The groups of a lane share one of these, so that thousands of them wake the thread no more than one.
typedef struct raft_machine_thread {
    actor_host_t *host;
    int64_t pinged_ns; // When the latest ping was sent.
    uint64_t rounds;   // Of the host's dispatcher at that time.
    int64_t alive_ns;  // The thread is known to have run after this time.
} raft_machine_thread_t;

typedef struct {
    int64_t used_ns; // When the group last had a message, and so perhaps work for the machine.
    bool is_stalled; // The log has said so.
    actor_message_t
        *status;         // Owned: the machine_status_t that await the machine's part, oldest first.
    uint32_t late_parts; // Parts still to come whose requests have been answered.
} raft_group_machine_t;

// Call these two before and after each wait for a message. They do nothing without a machine_thread.
int64_t raft_group_machine_due_ns (const raft_group_t *self);
void raft_group_watch_machine (raft_group_t *self, bool has_message);

// Consumes the group's part of a status, and sees that its request is answered.
void raft_group_complete_status (raft_group_t *self, machine_status_t *status);

// The machine has sent its part.
void raft_group_on_machine_status (raft_group_t *self, const machine_status_t *part);

// Answer the status requests whose wait for the machine ends by this time.
void raft_group_expire_status (raft_group_t *self, int64_t until_ns);

#endif // RAFT_GROUP_MACHINE_H
