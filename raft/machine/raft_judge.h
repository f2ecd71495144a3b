// raft_judge - lets a state machine keep a write out of the log, by what it knows of its own state.

#ifndef RAFT_JUDGE_H
#define RAFT_JUDGE_H

#include "transport/net/net_messages.h"

// A leader calls this just before it appends a write, and not on the machine's thread. Returns 0, or the
// code of the refusal with a static text.
typedef int (raft_judge_fn) (const void *machine, const net_request_t *write, bool is_memory_full,
                             const char **text);

#endif // RAFT_JUDGE_H
