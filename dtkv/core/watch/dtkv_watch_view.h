// dtkv_watch_view - all that the watches know of their store: the sum of the blocks so far.
//
// Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_VIEW_H
#define DTKV_WATCH_VIEW_H

#include "dtkv/core/watch/dtkv_watch_block.h"

typedef struct {
    uint64_t applied;             // The index of the last block.
    dtkv_limits_t limits;         // The store's limits at that index,
    dtkv_history_mirror_t mirror; // its history,
    uint64_t aged_index;          // how much of that is too old for a new watch,
    dtkv_access_t access;         // the rules by which it judges reads,
    uint64_t rules_index;         // since when its log has had those,
    bool has_lost_rights;         // whether the last block took a permission away,
    dtkv_mounts_t mounts;         // its mount points,
    dtkv_switches_t switches;     // and the moves of subtrees.
    dt_buffer_t erasures;         // Owned: as in the last block that had any.
    uint64_t mounts_index;        // No later entry has changed a mount point.
    uint32_t group;               // This and the next two are as in the last block.
    dt_buffer_t arriving;         // Owned.
    bool has_arrived_whole;       //
    uint64_t settled;             // As in the last block.
    dt_buffer_t doubts;           // Owned: as in the last block that had new ones,
    uint64_t doubts_index;        // and the index of that block.
    uint64_t *newest;             // Owned, or NULL: position + 1 of a path's newest event, by hash.
    uint64_t newest_capacity;     // A power of 2.
    uint64_t newest_next;         // The events from this position on are not in that table yet.
} watch_view_t;

// Release everything. Until the next first block, the view has rules that allow nothing. Accepts a
// view that is all zero.
void watch_view_clear (watch_view_t *self);

// Move the contents of the next block into the view, except for its answer.
void watch_view_add (watch_view_t *self, dtkv_watch_block_t *block);

typedef struct {
    uint64_t who;
    msgpack_slice_t path;
    uint64_t after;
    bool has_previous; // The client gets the value before each change too.
} watch_asked_t;

// The lowest after-index that is accepted for a client's watch of a path, as far as `after` is concerned.
uint64_t watch_view_oldest (const watch_view_t *self, const watch_asked_t *asked);

// Whether a later entry is known to have changed the same path, or the same entry has undone the
// event. In a long history, such a change may go unnoticed.
bool watch_view_has_newer (watch_view_t *self, const dtkv_event_t *event, uint64_t seed);

#endif // DTKV_WATCH_VIEW_H
