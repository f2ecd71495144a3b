// machine_past - lets a store answer for its distant past from a replay (raft_past.h).

#ifndef MACHINE_PAST_H
#define MACHINE_PAST_H

#include "dtkv/core/dtkv_store_past.h"

// What a machine knows about its past. All zero is a new machine's.
typedef struct {
    dtkv_focus_t focus; // What its next replay is to record. In a replay, what that does record.
    uint64_t forgotten; // The store's dtkv_tree_past_floor, as it was last seen.
    uint64_t whole_ms;  // Nothing has been forgotten since this time; 0 before the first entry.
} machine_past_t;

// Call this after each entry.
static inline void machine_past_follow (machine_past_t *self, const dtkv_tree_t *tree,
                                        const dt_entry_t *entry)
{
    if (__builtin_expect (self->forgotten != dtkv_tree_past_floor (tree) || self->whole_ms == 0,
                          0)) {
        self->forgotten = dtkv_tree_past_floor (tree);
        self->whole_ms = entry->wall_ms;
    }
}

extern const raft_past_ops_t machine_past_ops;

// For this file alone, from dtkv_machine.c: a machine's part, the client that it was last told of, and an
// empty machine with the same limits, whose history has its own focus.
machine_past_t *dtkv_machine_past (const dt_machine_t *self);
uint64_t dtkv_machine_who (const dt_machine_t *self);
dt_machine_t *dtkv_machine_new_replay (const dt_machine_t *self, uint64_t history_bytes_max);

// Destroy such a machine, and leave its keys to this one's sweep.
void dtkv_machine_retire_replay (dt_machine_t *self, dt_machine_t **replay_p);

#endif // MACHINE_PAST_H
