// document_changes - what must change for a subtree to hold a document. Pure.

#ifndef DOCUMENT_CHANGES_H
#define DOCUMENT_CHANGES_H

#include "dtkv/client/dt_client_patch.h"
#include "dtkv/service/tree/document_entries.h"

// A key that becomes a directory, or the reverse, is a removal and a creation.
typedef struct {
    const document_entry_t *before; // NULL if it is created.
    const document_entry_t *after;  // NULL if it is removed.
    bool is_order; // Both are the same directory, and their values list its names in their order.
} document_change_t;

typedef struct {
    const service_room_t *room; // Limits `wanted`.
    document_entries_t wanted;  // The entries of the resulting document.
    document_change_t *changes; // Owned, in the order of paths.
    size_t count;
    dt_patch_item_t *items; // Owned: the patch that makes the changes.
    size_t item_count;
    document_entries_t orders; // For each map whose order changes, the two entries of that change.
} document_changes_t;

// Compare a document, which is a map or a list, with sorted entries, which get their types and must
// outlive `self`. Without `prune`, what stays is added to the document. Call deinit in any case.
// With `keeps_order`, the order of all maps is stored, even of those that are sorted.
// DT_ERR_INVALID: something in the subtree is in the way; `error` says what.
// DT_ERR_TOO_BIG: the result exceeds the room.
int document_changes_init (document_changes_t *self, document_entries_t *stored,
                           config_value_t *document, bool prune, bool keeps_order,
                           const service_room_t *room, config_error_t *error);
void document_changes_deinit (document_changes_t *self);

static inline const document_entry_t *document_change_entry (const document_change_t *self)
{
    return self->after ? self->after : self->before;
}

#endif // DOCUMENT_CHANGES_H
