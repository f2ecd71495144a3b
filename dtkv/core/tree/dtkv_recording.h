// dtkv_recording - records the changes of the entry that is being applied as events in the history.
//
// A short entry can change far more than the history holds, for example by removing large values. Its
// events are then left out, and the history gets a gap that says where they were (dtkv_gap.h). So the
// entry takes bounded memory, and does not push out the events that other clients are waiting for.
//
// The functions that record one change are declared in dtkv_tree.h.

#ifndef DTKV_RECORDING_H
#define DTKV_RECORDING_H

#include "dtkv/core/tree/dtkv_gap.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "raft/session/dtkv_path.h"

struct dtkv_tree;

// All zero between entries.
typedef struct {
    uint64_t events; // How many of the entry's events are in the history.
    uint64_t bytes;  // What they take there.
    uint64_t
        reserved_bytes; // The part of `bytes` that is only an upper bound, for deferred events.
    uint64_t foreseen_bytes; // A lower bound for the events of its large removals and moves.
    bool has_gap;            // Some of its events were left out.
    bool has_overflowed;     // All further events are left out. Then `has_gap` is set.
    dtkv_gap_t gap;          // Covers all that were left out.
} dtkv_recording_t;

// Whether to record the events of a node and all below it, or of a span of the directory at `path`. If
// they cannot fit, these functions extend the gap instead.
bool dtkv_recording_admit_subtree (struct dtkv_tree *tree, const dtkv_node_t *node,
                                   const dtkv_path_t *path);
bool dtkv_recording_admit_span (struct dtkv_tree *tree, const dtkv_order_t *children,
                                const dtkv_path_t *path, const dtkv_range_span_t *span);

// Whether the events of a span that was admitted are to become the history's backlog. If so, cut the
// span out, and give its values to dtkv_recording_defer.
bool dtkv_recording_may_defer (const struct dtkv_tree *tree, const dtkv_path_t *path,
                               const dtkv_range_span_t *span);
void dtkv_recording_defer (struct dtkv_tree *tree, uint64_t index, const dtkv_path_t *path,
                           const dtkv_range_span_t *span, const dtkv_order_t *values);

// Call this just before the removal of a node that gets another path.
void dtkv_recording_note_rename (struct dtkv_tree *tree, uint64_t index, const dtkv_path_t *from,
                                 const dtkv_path_t *to);

// Leave out all events until the next dtkv_recording_take_back, which must come in this entry.
void dtkv_recording_skip (struct dtkv_tree *tree);

// The changes of the entry were taken back. Drop its last `events` events, and its gap.
void dtkv_recording_take_back (struct dtkv_tree *tree, uint64_t events);

// Call this after each entry. The history hears of a gap only now.
void dtkv_recording_finish (struct dtkv_tree *tree, uint64_t index);

#endif // DTKV_RECORDING_H
