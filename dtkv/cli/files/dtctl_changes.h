// dtctl_changes - what must change for a subtree to hold a document. Pure.

#ifndef DTCTL_CHANGES_H
#define DTCTL_CHANGES_H

#include "dtkv/cli/files/dtctl_entries.h"
#include "dtkv/client/dt_client_patch.h"

// A key that becomes a directory, or the reverse, is a removal and a creation.
typedef struct {
    const dtctl_entry_t *before; // NULL if it is created.
    const dtctl_entry_t *after;  // NULL if it is removed.
} dtctl_change_t;

typedef struct {
    dtctl_entries_t wanted;  // The entries of the resulting document.
    dtctl_change_t *changes; // Owned, in the order of paths.
    size_t count;
    dt_patch_item_t *items; // Owned: the patch that makes the changes.
    size_t item_count;
} dtctl_changes_t;

// Compare a document, which is a map or a list, with sorted entries, which get their types and must
// outlive `self`. Without `prune`, what stays is added to the document. Call deinit in any case.
// DT_ERR_INVALID: something in the subtree is in the way; `error` says what.
// DT_ERR_TOO_BIG: the result exceeds DTCTL_ENTRIES_LIMIT.
int dtctl_changes_init (dtctl_changes_t *self, dtctl_entries_t *stored, config_value_t *document,
                        bool prune, config_error_t *error);
void dtctl_changes_deinit (dtctl_changes_t *self);

// Whether the change is to a `%types` key.
bool dtctl_change_is_of_types (const dtctl_change_t *self);

static inline const dtctl_entry_t *dtctl_change_entry (const dtctl_change_t *self)
{
    return self->after ? self->after : self->before;
}

#endif // DTCTL_CHANGES_H
