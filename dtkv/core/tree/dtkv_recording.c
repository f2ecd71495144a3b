#include "dtkv/core/tree/dtkv_recording.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_focus.h"
#include "dtkv/core/tree/dtkv_teams.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"

enum {
    RECORDED_AHEAD = 8, // A loop that records events fetches the node that is this far ahead.
    // What an event takes in the history beside its path and value, if each number fits into one byte.
    EVENT_BYTES_MIN = sizeof (dtkv_event_t) + sizeof (dtkv_event_t *) + 13,
    // The same with the longest numbers and the most padding.
    EVENT_BYTES_MAX = EVENT_BYTES_MIN + 144,
    FREE_BYTES = 4096, // The first bytes of an entry's events are not charged to the pacer.
};

// Make the gap cover a path and all below it.
static __attribute__ ((noinline)) void s_leave_out (dtkv_recording_t *self, const uint8_t *path,
                                                    size_t path_bytes)
{
    if (self->has_gap) {
        dtkv_gap_widen (&self->gap, (msgpack_slice_t){path, path_bytes});
    } else {
        dtkv_gap_set_subtree (&self->gap, (msgpack_slice_t){path, path_bytes});
        self->has_gap = true;
    }
}

// Replace the entry's events by a gap. Events from before a transaction stay, because the gap goes if the
// transaction fails.
static void s_overflow (dtkv_tree_t *tree)
{
    dtkv_recording_t *self = &tree->recording;
    dtkv_history_t *history = tree->history;
    const uint64_t events = tree->undo ? tree->undo->events : self->events;
    for (uint64_t at = history->next - events; at < history->next; at++) {
        const dtkv_event_t *event = dtkv_history_at (history, at);
        s_leave_out (self, event->path, event->path_bytes);
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
    }
    dtkv_history_drop_last (history, events);
    self->events -= events;
    if (tree->undo) {
        tree->undo->events = 0;
    }
    self->has_overflowed = true;
    dt_assert (self->has_gap);
}

static __attribute__ ((noinline)) void s_count_large (dtkv_tree_t *tree, size_t event_bytes)
{
    raft_pacer_charge (tree->pacer, event_bytes / DTKV_COST_BYTES_PER_NS);
    dtkv_recording_t *self = &tree->recording;
    if (self->reserved_bytes > 0 && self->bytes > dtkv_history_bound (tree->history)) {
        // Only the exact size may cause a gap.
        dtkv_history_catch_up_to (tree->history, UINT64_MAX);
        self->bytes -= self->reserved_bytes - tree->history->deferred_bytes;
        self->reserved_bytes = 0;
    }
    if (self->bytes > DTKV_HISTORY_PART_MIN && self->bytes > dtkv_history_bound (tree->history)) {
        s_overflow (tree);
    }
}

// Whether anything at or below a path is recorded.
static inline bool s_records (const dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    const dtkv_history_t *history = tree->history;
    return history && (__builtin_expect (!history->focus, 1) ||
                       dtkv_focus_meets (history->focus, (msgpack_slice_t){path, bytes}));
}

static inline void s_begin (dtkv_tree_t *self, const uint8_t *path, size_t path_bytes,
                            const dtkv_node_t *before)
{
    if (!s_records (self, path, path_bytes)) {
        return;
    }
    if (self->recording.has_overflowed) {
        s_leave_out (&self->recording, path, path_bytes);
    } else {
        dtkv_history_begin (self->history, path, path_bytes, before);
    }
}

static inline void s_end (dtkv_tree_t *self, const dtkv_change_t *change, const dtkv_node_t *after)
{
    if (!self->history || !self->history->recording) {
        return;
    }
    const size_t bytes = dtkv_history_end (self->history, change->index, after);
    self->recording.events++;
    self->recording.bytes += bytes;
    if (self->undo) {
        self->undo->events++;
    }
    if (self->recording.bytes > FREE_BYTES) {
        s_count_large (self, bytes);
    }
}

// The teams hear of nodes that come or go by a notice, because the history may leave those out.
void dtkv_tree_record_begin (dtkv_tree_t *self, const uint8_t *path, size_t path_bytes,
                             const dtkv_node_t *before)
{
    s_begin (self, path, path_bytes, before);
    if (dtkv_teams_exist (self->teams)) {
        dtkv_teams_begin (self->teams, (msgpack_slice_t){path, path_bytes}, before);
    }
}

void dtkv_tree_record_end (dtkv_tree_t *self, const dtkv_change_t *change, const dtkv_node_t *after)
{
    s_end (self, change, after);
    if (dtkv_teams_exist (self->teams)) {
        dtkv_teams_end (self->teams, change->index, after);
    }
}

static void s_record_one_gone (dtkv_tree_t *self, const dtkv_change_t *change,
                               const dtkv_node_t *node, const uint8_t *path, size_t path_bytes)
{
    s_begin (self, path, path_bytes, node);
    s_end (self, change, NULL);
    raft_pacer_charge (self->pacer, DTKV_COST_NODE_NS);
}

static void s_record_one_come (dtkv_tree_t *self, const dtkv_change_t *change,
                               const dtkv_node_t *node, const uint8_t *path, size_t path_bytes)
{
    s_begin (self, path, path_bytes, NULL);
    s_end (self, change, node);
}

// What is below a directory, to be gone through backwards.
typedef struct {
    const dtkv_node_t *node;
    size_t path; // offset
    size_t path_bytes;
} s_below_t;

static void s_record_below_gone (dtkv_tree_t *self, const dtkv_change_t *change,
                                 const dtkv_directory_t *directory, const uint8_t *path,
                                 size_t path_bytes)
{
    size_t count = 0;
    dt_buffer_t paths = {0};
    s_below_t *below = dt_malloc (directory->descendants * sizeof *below);
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, directory, path, path_bytes);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        below[count++] = (s_below_t){node, paths.bytes, walk.path.bytes};
        dt_buffer_append (&paths, walk.path.data, walk.path.bytes);
    }
    dtkv_walk_deinit (&walk);
    while (count-- > 0) {
        if (count >= RECORDED_AHEAD) {
            __builtin_prefetch (below[count - RECORDED_AHEAD].node);
            __builtin_prefetch (dtkv_node_name (below[count - RECORDED_AHEAD].node));
        }
        s_record_one_gone (self, change, below[count].node, paths.data + below[count].path,
                           below[count].path_bytes);
    }
    free (below);
    dt_buffer_deinit (&paths);
}

void dtkv_tree_record_gone (dtkv_tree_t *self, const dtkv_change_t *change, const dtkv_node_t *node,
                            const uint8_t *path, size_t path_bytes)
{
    if (!self->history) {
        return;
    }
    if (dtkv_node_is_directory (node) && dtkv_node_directory (node)->descendants) {
        s_record_below_gone (self, change, dtkv_node_directory (node), path, path_bytes);
    }
    s_record_one_gone (self, change, node, path, path_bytes);
}

void dtkv_tree_record_come (dtkv_tree_t *self, const dtkv_change_t *change, const dtkv_node_t *node,
                            const uint8_t *path, size_t path_bytes)
{
    if (!self->history) {
        return;
    }
    s_record_one_come (self, change, node, path, path_bytes);
    if (!dtkv_node_is_directory (node) || !dtkv_node_directory (node)->descendants) {
        return;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (node), path, path_bytes);
    for (const dtkv_node_t *below; (below = dtkv_walk_next (&walk));) {
        s_record_one_come (self, change, below, walk.path.data, walk.path.bytes);
        raft_pacer_charge (self->pacer, DTKV_COST_ITEM_NS);
    }
    dtkv_walk_deinit (&walk);
}

// Whether `count` events below a path may still fit. `bytes`: of the names and values.
static bool s_foresee (dtkv_tree_t *tree, const dtkv_path_t *path, uint64_t count, uint64_t bytes)
{
    dtkv_recording_t *self = &tree->recording;
    self->foreseen_bytes += bytes + count * (path->bytes + EVENT_BYTES_MIN);
    return !self->has_overflowed && self->foreseen_bytes <= dtkv_history_bound (tree->history);
}

bool dtkv_recording_admit_subtree (dtkv_tree_t *tree, const dtkv_node_t *node,
                                   const dtkv_path_t *path)
{
    const bool records = s_records (tree, path->data, path->bytes);
    if (!records || dtkv_node_subtree_nodes (node) == 1) {
        return records;
    }
    const dtkv_directory_t *top = dtkv_node_directory (node);
    const uint64_t bound = dtkv_history_bound (tree->history);
    uint64_t bytes = top->below_bytes;
    // The name of a directory is also part of each path below it, and may be long.
    if (top->sums.directories > 0 &&
        tree->recording.foreseen_bytes + top->descendants * EVENT_BYTES_MIN <= bound) {
        dtkv_walk_t walk;
        dtkv_walk_init (&walk, top, NULL, 0);
        for (const dtkv_node_t *below; bytes <= bound && (below = dtkv_walk_next (&walk));) {
            bytes += walk.path.bytes - below->name_bytes;
            raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
        }
        dtkv_walk_deinit (&walk);
    }
    if (s_foresee (tree, path, top->descendants + 1, bytes)) {
        return true;
    }
    s_leave_out (&tree->recording, path->data, path->bytes);
    return false;
}

static void s_leave_out_node (dtkv_recording_t *self, const dtkv_node_t *node)
{
    dt_buffer_t path = {0};
    dtkv_node_path (node, &path);
    s_leave_out (self, path.data, path.bytes);
    dt_buffer_deinit (&path);
}

bool dtkv_recording_admit_span (dtkv_tree_t *tree, const dtkv_order_t *children,
                                const dtkv_path_t *path, const dtkv_range_span_t *span)
{
    const bool records = s_records (tree, path->data, path->bytes);
    if (!records || s_foresee (tree, path, span->values, span->bytes)) {
        return records;
    }
    // A gap that covers two siblings also covers those between them.
    dtkv_position_t last = span->end;
    (void) dtkv_order_back (children, &last);
    s_leave_out_node (&tree->recording, dtkv_order_at (children, span->begin));
    s_leave_out_node (&tree->recording, dtkv_order_at (children, last));
    return false;
}

static uint64_t s_bytes_at_most (const dtkv_path_t *path, const dtkv_range_span_t *span)
{
    return span->bytes + span->values * (path->bytes + EVENT_BYTES_MAX);
}

// Only the entry itself can leave a gap, so the events must be sure to fit.
bool dtkv_recording_may_defer (const dtkv_tree_t *tree, const dtkv_path_t *path,
                               const dtkv_range_span_t *span)
{
    return span->values >= tree->deferred_removal && tree->history->backlog.count == 0 &&
           !tree->history->focus && tree->recording.reserved_bytes == 0 &&
           tree->recording.bytes + s_bytes_at_most (path, span) <=
               dtkv_history_bound (tree->history);
}

void dtkv_recording_defer (dtkv_tree_t *tree, uint64_t index, const dtkv_path_t *path,
                           const dtkv_range_span_t *span, const dtkv_order_t *values)
{
    dtkv_recording_t *self = &tree->recording;
    self->reserved_bytes = s_bytes_at_most (path, span);
    self->bytes += self->reserved_bytes;
    self->events += span->values;
    if (tree->undo) {
        tree->undo->events += span->values;
    }
    // dtkv_recording_finish subtracts the entry's own bytes, which leaves half of the remaining space.
    const uint64_t spare_bytes = self->bytes / 2 + dtkv_history_bound (tree->history) / 2;
    dtkv_history_defer (tree->history, (msgpack_slice_t){path->data, path->bytes},
                        &(dtkv_removed_t){values, index, &tree->pacer, spare_bytes});
}

// Watches wait for the backlog, so it must end before later events push out what they have not seen.
static void s_limit_backlog (dtkv_history_t *history, uint64_t added_bytes)
{
    if (added_bytes <= history->backlog.removed.spare_bytes) {
        history->backlog.removed.spare_bytes -= added_bytes;
    } else {
        dtkv_history_catch_up_to (history, UINT64_MAX);
    }
}

void dtkv_recording_note_rename (dtkv_tree_t *tree, uint64_t index, const dtkv_path_t *from,
                                 const dtkv_path_t *to)
{
    if (dtkv_teams_exist (tree->teams)) {
        dtkv_teams_note_rename (tree->teams, index, (msgpack_slice_t){from->data, from->bytes},
                                (msgpack_slice_t){to->data, to->bytes});
    }
    dtkv_history_t *history = tree->history;
    if (s_records (tree, from->data, from->bytes) || s_records (tree, to->data, to->bytes)) {
        dtkv_renames_add (&history->renames,
                          (dtkv_renames_event_t){index, history->next, {from->data, from->bytes}},
                          (msgpack_slice_t){to->data, to->bytes}, history->first);
    }
}

void dtkv_recording_skip (dtkv_tree_t *tree)
{
    dtkv_gap_set_subtree (&tree->recording.gap, (msgpack_slice_t){0});
    tree->recording.has_gap = tree->recording.has_overflowed = true;
}

void dtkv_recording_take_back (dtkv_tree_t *tree, uint64_t events)
{
    dtkv_recording_t *self = &tree->recording;
    dt_assert (events <= self->events);
    if (events > 0) {
        dtkv_history_drop_last (tree->history, events);
    }
    dtkv_gap_deinit (&self->gap);
    *self = (dtkv_recording_t){.events = self->events - events};
}

void dtkv_recording_finish (dtkv_tree_t *tree, uint64_t index)
{
    dtkv_recording_t *self = &tree->recording;
    if (tree->history && tree->history->backlog.count > 0) {
        s_limit_backlog (tree->history, self->bytes);
    }
    self->events = self->bytes = self->reserved_bytes = self->foreseen_bytes = 0;
    if (self->has_gap) {
        self->has_gap = self->has_overflowed = false;
        dtkv_history_leave_gap (tree->history, index, &self->gap);
    }
}
