// What the first entry of a revival or after a restore does to the store (docs/design/backups.md).
//
// The lost replicas may have gone on for any time, and nobody knows which indexes they gave out. The
// index therefore leaps. Tokens, versions and the ids of sessions and topics are all indexes.

#include "dtkv/core/dtkv_revival.h"

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/dtkv_void.h"
#include "transport/protocol/protocol_index.h"

void dtkv_store_revive (dtkv_store_t *self, const dt_entry_t *entry)
{
    dtkv_tree_t *tree = &self->tree;
    const uint64_t index = entry->index + tree->index_offset;
    const uint64_t rise = session_ops_revive (entry, tree->index_offset, &tree->revivals);
    tree->index_offset += rise;
    // A watcher that has seen lost writes must not resume as if it had missed nothing.
    tree->forgotten = index + rise;
    tree->spared = 0;
    if (tree->history) {
        dtkv_history_forget (tree->history, tree->forgotten);
    }
    if (self->agreed.voids_sessions) {
        dtkv_void_sessions (self, index + rise);
    }
    DTKV_CALL (DTKV_ENTRY_ORDER, revive, self, index + rise, rise);
    tree->access_changes++; // Other nodes may hold lost rules, which these have to replace.
}

// All backups of a cluster since its last leap give the same time, so their restores rise with the time of
// day, in whatever order they come. The offset's place in its round keeps the groups apart.
uint64_t dtkv_leapt_ms (dtkv_saved_index_t saved)
{
    if (saved.index < PROTOCOL_INDEX_LEAPT || saved.backup_ms <= PROTOCOL_INDEX_EPOCH_MS) {
        return PROTOCOL_INDEX_EPOCH_MS;
    }
    const uint64_t leapt = dtkv_left (saved.offset, saved.revivals * PROTOCOL_INDEX_LEAP);
    const uint64_t since_us =
        leapt >= PROTOCOL_INDEX_LEAPT ? leapt - leapt % PROTOCOL_INDEX_ROUND : saved.index;
    return dtkv_least (saved.backup_ms, PROTOCOL_INDEX_EPOCH_MS + since_us / 1000);
}

uint64_t dtkv_store_note_restore (dtkv_store_t *self, uint64_t backup_ms)
{
    // The restore has raised the index already.
    self->restored_ms = dtkv_leapt_ms (
        (dtkv_saved_index_t){dtkv_left (self->applied_index, PROTOCOL_INDEX_LEAP),
                             self->tree.index_offset, self->tree.revivals, backup_ms});
    return self->restored_ms;
}

void dtkv_store_leap (dtkv_store_t *self, const dt_entry_t *entry)
{
    const uint64_t from = protocol_index_of_time (self->restored_ms);
    const uint64_t to = protocol_index_of_time (entry->wall_ms);
    const uint64_t last = entry->index + self->tree.index_offset - 1;
    self->restored_ms = 0;
    if (to > from && last < PROTOCOL_INDEX_MAX) {
        dtkv_store_skip (self, last, last + (to - from));
    }
}
