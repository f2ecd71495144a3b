// raft_push_pacer - keeps an actor from making pushes faster than a net actor sends them.
//
// A mailbox accepts any number of replies. Without a limit, one write that many streams watch would fill
// the mailbox of a net actor on another thread, and the replies to all other clients would wait behind
// those pushes. On the same thread, yielding is enough.

#ifndef RAFT_PUSH_PACER_H
#define RAFT_PUSH_PACER_H

#include "actors/actor.h"

// All zero to begin.
typedef struct {
    actor_t *net; // Set by the owner when it sends pushes. NULL: the current slice has sent none.
    uint32_t slices; // Those that have sent pushes since the last wait.
} raft_push_pacer_t;

// Yield between two slices of the actor `from`. After every few slices, wait until the net actor has
// handled what they have sent, or until `from` is told to stop.
void raft_push_pacer_yield (raft_push_pacer_t *self, actor_t *from);

#endif // RAFT_PUSH_PACER_H
