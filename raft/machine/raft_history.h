// raft_history - how a state machine keeps its history of changes across restarts (docs/design/history.md).
//
// The history belongs to one replica, and nothing depends on it: a snapshot is complete without it. With
// each snapshot, the snapshot actor saves the changes since the previous one, as bytes that only the
// machine understands. When the node starts, the machine gets them back right after the snapshot.

#ifndef RAFT_HISTORY_H
#define RAFT_HISTORY_H

#include "raft/machine/dt_machine.h"

// The changes after one index, up to another. These are the machine's indexes, which only grow.
typedef struct {
    uint64_t after;
    uint64_t last;
} raft_history_span_t;

typedef struct {
    // Whether this machine can ever save a history. If not, no other function is called for it.
    bool (*can_save) (const dt_machine_t *machine);
    // What is worth keeping now. False if the machine wants nothing saved.
    bool (*span) (const dt_machine_t *machine, raft_history_span_t *span);
    // Append about bytes_max of a stream, and return whether it is complete. If `begin` is not NULL, a new
    // stream begins, and an unfinished one is dropped. Entries are applied between the calls.
    bool (*save) (dt_machine_t *machine, const raft_history_span_t *begin, size_t bytes_max,
                  dt_buffer_t *out);
    // Take the next piece of a series of streams. `is_first` drops all earlier pieces. With `is_last` the
    // machine begins to use the history. After an error, the next piece has `is_first`.
    int (*load) (dt_machine_t *machine, const dt_buffer_t *piece, bool is_first, bool is_last);
} raft_history_ops_t;

#endif // RAFT_HISTORY_H
