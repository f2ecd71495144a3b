// What the first entry of a revival does to the store (ADR 0068).
//
// The lost replicas may have gone on for any time, and nobody knows which indexes they gave out. The
// index therefore leaps. Tokens, versions and the ids of sessions and topics are all indexes.

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/dtkv_void.h"
#include "raft/core/raft_types.h"

// These decide results, so they are a part of the state machine.
#define LEAP           UINT64_C (1000000000000) // A million writes a second reach it in 11 days.
#define EPOCH_MS       UINT64_C (1577836800000) // The beginning of 2020.
#define TIME_INDEX_MAX (UINT64_C (1) << 51)     // With all leaps, JavaScript still counts exactly.

// The microseconds since the epoch. This orders two revivals that know nothing of each other, and
// exceeds what an unseen raise_index or the arrival of a subtree is likely to have reached.
static uint64_t s_index_of_time (uint64_t wall_ms)
{
    const bool is_plausible = wall_ms > EPOCH_MS && wall_ms - EPOCH_MS < TIME_INDEX_MAX / 1000;
    return is_plausible ? (wall_ms - EPOCH_MS) * 1000 : 0;
}

void dtkv_store_revive (dtkv_store_t *self, const dt_entry_t *entry)
{
    dtkv_tree_t *tree = &self->tree;
    // Each revival that this replica has missed may have leapt too.
    const uint64_t revival = raft_term_revival (entry->term);
    const uint64_t leaps = revival > tree->revivals ? revival - tree->revivals : 1;
    const uint64_t index = entry->index + tree->index_offset;
    const uint64_t by_time = s_index_of_time (entry->wall_ms);
    const uint64_t rise = (by_time > index ? by_time - index : 0) + leaps * LEAP;
    tree->revivals += leaps;
    tree->index_offset += rise;
    // A watcher that has seen lost writes must not resume as if it had missed nothing.
    tree->forgotten = index + rise;
    if (tree->history) {
        dtkv_history_forget (tree->history, tree->forgotten);
    }
    if (self->agreed.voids_sessions) {
        dtkv_void_sessions (self, index + rise);
    }
    DTKV_CALL (DTKV_ENTRY_ORDER, revive, self, index + rise, rise);
    tree->access_changes++; // Other nodes may hold lost rules, which these have to replace.
}

uint64_t dtkv_store_rules_offset (const dtkv_store_t *self)
{
    return self->tree.revivals * LEAP;
}
