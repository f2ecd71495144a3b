// raft_replay - brings a second machine from an old snapshot up to the state of the group's own (raft_past.h).
//
// It asks the snapshot actor for the base and the log writer for the entries, one piece at a time. It runs
// in the fiber of the machine's actor, in steps of a few microseconds.
//
//     LOADING -> APPLYING <-> CURRENT        and from each of them to FAILED

#ifndef RAFT_REPLAY_H
#define RAFT_REPLAY_H

#include "raft/machine/raft_machine_internal.h"

typedef enum {
    RAFT_REPLAY_LOADING,
    RAFT_REPLAY_APPLYING,
    RAFT_REPLAY_CURRENT, // It has the state that the group's machine had at `target`.
    RAFT_REPLAY_FAILED,
} raft_replay_state_t;

typedef struct {
    raft_machine_host_t *host; // Borrowed.
    dt_machine_t *machine;     // Owned.
    raft_replay_state_t state;
    int failure; // NO_MEMORY; FOREIGN for another digest; or else its files are damaged or gone.
    uint64_t serial;         // It tells its answers from those for earlier replays.
    raft_past_start_t start; // As it was asked for.
    bool is_oldest;          // No replay can begin earlier.
    uint64_t base;           // The index of its base.
    uint64_t latest_ms;      // As in machine_base_t; or 0 once the machine has been told its time.
    machine_base_t *piece;   // Owned: the part of the base that is being fed; or NULL.
    size_t fed_bytes;        // Of that piece.
    uint64_t base_bytes;     // Of the whole base.
    log_batch_t *batch;      // Owned: the entries that are being applied; or NULL.
    uint64_t applied;        // The last entry that the machine has.
    uint64_t next;           // The next entry to look at. The base's own is read for its time.
    uint64_t target, target_digest;
    int64_t due_ns; // When it can take its next step; FIBER_FOREVER while it waits for an answer.
    uint64_t charged_bytes;            // See raft_held_budget.h.
    uint64_t needed_bytes, room_bytes; // When it last looked at its memory.
} raft_replay_t;

raft_replay_t *raft_replay_new (raft_machine_host_t *host, raft_past_start_t start);
void raft_replay_destroy (raft_replay_t **self_p);

// Take a MACHINE_BASE or a LOG_WRITER_READ_DONE. Accepts a NULL replay.
void raft_replay_take (raft_replay_t *self, actor_message_t *message);

// Make the present state of the group's machine the target of a replay that is CURRENT.
void raft_replay_catch_up (raft_replay_t *self);

// Work for a slice at most. It fails if the node lacks the memory for it, even if there is nothing to do.
void raft_replay_work (raft_replay_t *self);

#endif // RAFT_REPLAY_H
