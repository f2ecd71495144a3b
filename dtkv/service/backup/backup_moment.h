// backup_moment - where to end the logs of all groups, so that they show one moment. Pure.
//
// 1. Each group ends before its first entry after the time. Leaders' clocks can be wrong, so the rounds of
//    shipping (backup_ship.h) bound that end on both sides.
// 2. Ends move back until no effect lacks its cause. A decision needs its votes, and a commit its decision.
//    The steps of a move need each other in the order switch, attach, repoint, finish.
// 3. If a move has then switched and not finished, an earlier time has to be tried.
// 4. The parts of decided transactions that a group has not reached are carried out.
//
// What a step has done depends on the state, so the caller replays each group and lets this file watch.

#ifndef BACKUP_MOMENT_H
#define BACKUP_MOMENT_H

#include "dtkv/core/dtkv_store.h"

// Positions in one group's log.
typedef struct {
    uint32_t id;    // First, for dt_sorted.h.
    uint64_t floor; // The causes of all entries up to here are within `least` of their groups.
    uint64_t least; // The entries up to here were committed before the time,
    uint64_t most;  // and those after this one were not. The causes of the others are shown too.
} backup_bounds_t;

// The caller sets the time, and leaves the rest zero.
typedef struct {
    uint64_t time_ms;

    struct backup_moment_group *groups; // Owned, and ordered by id.
    size_t groups_count;
    dt_buffer_t causes, effects; // Of the entries above the floors.
    dt_buffer_t parts;           // Of decided transactions.
    dt_buffer_t moves;           // That have switched.
} backup_moment_t;

// Step 1: whether an entry belongs to the moment, if all before it do.
static inline bool backup_moment_admits (const backup_moment_t *self, backup_bounds_t bounds,
                                         const dt_entry_t *entry)
{
    return entry->index <= bounds.least ||
           (entry->index <= bounds.most && entry->wall_ms <= self->time_ms);
}

void backup_moment_deinit (backup_moment_t *self);

// Begin with the next group, in the order of ids. The store has not passed the floor.
void backup_moment_add (backup_moment_t *self, backup_bounds_t bounds, const dtkv_store_t *store);

// That group's store has applied its next entry, with this reply.
void backup_moment_see (backup_moment_t *self, const dtkv_store_t *store, const dt_entry_t *entry,
                        const dt_buffer_t *reply);

// Find the ends. False if a move is half done there; *switch_ms is then the wall time of its switch.
bool backup_moment_cut (backup_moment_t *self, uint64_t *switch_ms);

// The last entry of a group that belongs to the moment.
uint64_t backup_moment_end (const backup_moment_t *self, uint32_t group);

// Apply step 4 to a group's store, which has been replayed to its end. *last is the entry at that end,
// and its index advances.
void backup_moment_finish (const backup_moment_t *self, uint32_t group, dtkv_store_t *store,
                           dt_entry_t *last);

#endif // BACKUP_MOMENT_H
