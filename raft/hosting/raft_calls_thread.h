// raft_calls_thread - node calls from a thread that is not one of the node's own.

#ifndef RAFT_CALLS_THREAD_H
#define RAFT_CALLS_THREAD_H

#include <stdatomic.h>

#include "raft/hosting/raft_calls.h"

// What a thread asks a node.
typedef struct {
    raft_call_t call;                // Its deadline is ignored.
    uint32_t timeout_ms;             // Counted from the moment at which the call is sent.
    const atomic_bool *is_abandoned; // The wait ends within 50 ms after this becomes true.
} raft_calls_question_t;

// Send a request and block until its reply has come. The results are those of raft_calls_request,
// and DT_ERR_INTERRUPTED if the question was abandoned. The node must exist until this returns.
int raft_calls_ask (raft_calls_t *self, const raft_calls_question_t *question,
                    raft_call_reply_t *reply);

#endif // RAFT_CALLS_THREAD_H
