// What the first entry of a revival or after a restore does to the store (docs/design/backups.md).
//
// The lost replicas may have gone on for any time, and nobody knows which indexes they gave out. The
// index therefore leaps. Tokens, versions and the ids of sessions and topics are all indexes.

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

uint64_t dtkv_store_note_restore (dtkv_store_t *self, uint64_t backup_ms)
{
    // An index that has never leapt must also pass that of any revival which the backup has missed.
    const bool has_leapt = self->applied_index >= PROTOCOL_INDEX_LEAPT;
    self->restored_ms =
        has_leapt && backup_ms > PROTOCOL_INDEX_EPOCH_MS ? backup_ms : PROTOCOL_INDEX_EPOCH_MS;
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
