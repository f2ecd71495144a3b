// raft_takes - what a machine's actor and its machine say about takes whose connections have closed (docs/design/topics.md).

#ifndef RAFT_TAKES_H
#define RAFT_TAKES_H

#include <stdbool.h>
#include <stdint.h>

typedef enum {
    RAFT_TAKE_WAITS,
    RAFT_TAKE_HOLDS_IN_SESSION,
    RAFT_TAKE_HOLDS, // It never had a session, or that has expired.
} raft_take_state_t;

// These numbers are in the log.
typedef enum {
    RAFT_TAKE_STAYS = 0,
    RAFT_TAKE_STOPS_WAITING = 1, // If it has been given jobs meanwhile, it keeps them.
    RAFT_TAKE_UNRECEIVED = 2,    // Its jobs come back, and the attempt does not count.
    RAFT_TAKE_CRASHED = 3,       // Its jobs come back, and the attempt counts.
} raft_take_verdict_t;

// `is_wanted`: takes are waiting at the same queue.
typedef raft_take_verdict_t (raft_take_judge_fn) (void *argument, uint64_t token,
                                                  raft_take_state_t state, bool is_wanted);

#endif // RAFT_TAKES_H
