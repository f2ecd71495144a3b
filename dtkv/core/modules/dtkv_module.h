// dtkv_module - the duties of a feature that keeps state beside the tree (docs/design/store.md).
//
// A module names every duty in its row, with NULL for those that it does not have. The compiler counts
// them. A module without state changes no digest, snapshot or page, so older programs can work with it.

#ifndef DTKV_MODULE_H
#define DTKV_MODULE_H

#include "dtkv/core/modules/dtkv_hooks.h"
#include "dtkv/core/modules/dtkv_module_macros.h"

typedef struct {
    // Its state is NULL until it sets it. The tree may have lost its nodes before `deinit`.
    void (*init) (dtkv_store_t *store, const dtkv_store_options_t *options);
    void (*deinit) (dtkv_store_t *store);
    // Assert its whole invariant, between two entries.
    void (*check) (const dtkv_store_t *store);
    // Of all its replicated state, hidden or not; 0 if there is none.
    uint64_t (*digest) (const dtkv_store_t *store);
    // In bytes. It is called after every entry.
    uint64_t (*memory) (const dtkv_store_t *store);

    // --- Entries.

    // It is told of changes to the tree while it has asked for them with dtkv_tree_listen, for example
    // in `init`. A change that is made while the tree has an `undo` may be taken back by DTKV_TREE_UNDONE.
    // So only note changes here, and act on them in `end_entry`.
    dtkv_listener_fn *listen;
    // Lower *due_ms to the cluster time at which it needs a CLOCK entry.
    void (*next_deadline) (const dtkv_store_t *store, uint64_t *due_ms);
    // Do a bounded part of what is due, after keys have expired. It is not called during a freeze.
    void (*expire) (dtkv_store_t *store, const dt_entry_t *entry);
    // The entry can no longer fail. It is called for every entry, so it returns early.
    void (*end_entry) (dtkv_store_t *store, const dt_entry_t *entry);
    // Returns its work, counted in removed keys. It may be called twice for a session.
    uint64_t (*end_session) (dtkv_tree_t *tree, const dtkv_ending_t *ending);
    // End what the access rules no longer allow. `has_grants`: whether there may be any such thing.
    void (*revoke) (dtkv_review_t *review);
    bool (*has_grants) (const dtkv_tree_t *tree);
    // The group has lost writes, and its index has risen by `rise` to `index` (dtkv_revival.c).
    void (*revive) (dtkv_store_t *store, uint64_t index, uint64_t rise);

    // --- Snapshots, in DTKV_SAVING_ORDER. A store takes one at a time.

    // Call dtkv_header_require if the state needs a newer version of the format.
    void (*format) (const dtkv_store_t *store, dtkv_header_t *header);
    // Keep hold of the state as it is now. Entries are applied while it is being saved.
    void (*begin_save) (dtkv_store_t *store);
    // Append whole records until `out` has `end` bytes. Returns true when none is left.
    bool (*save) (dtkv_store_t *store, size_t end, dt_buffer_t *out);
    // It is called once, also if the snapshot is given up.
    void (*end_save) (dtkv_store_t *store);
    // Take one record, which may be damaged. `bytes` is at least 1, and the nodes are all there. Returns
    // its size, 0 if more bytes are needed, DT_ERR_CORRUPT, or DTKV_NOT_MINE, which ends its records.
    int64_t (*load) (const dtkv_loading_t *loading, const uint8_t *data, size_t bytes);
    // The stream has ended, and its digest is compared next. Returns 0 or DT_ERR_CORRUPT.
    int (*end_load) (const dtkv_loading_t *loading);

    // --- Moves (dtkv/core/README.md). What a module keeps for the paths of the tree's hidden subtree is
    // hidden too: it is in digests and snapshots, but nothing reads it or lets it expire.

    // On the source's leader, for each page, in DTKV_SAVING_ORDER. Append records about the subtree while
    // the page has space, and count what is left in `changed`. What changes after it was sent has to be
    // sent again. This changes no replicated state.
    void (*export) (dtkv_store_t *store, dtkv_export_page_t *page);
    // Forget what has been sent. It may be called without a page before it.
    void (*end_export) (dtkv_store_t *store);
    // In the target. Store the record at the start of `rest`, and move past it. It may be malformed or
    // come twice. Returns 0, the step's result code, or DTKV_NOT_MINE.
    int (*import) (dtkv_stepping_t *stepping, msgpack_slice_t *rest);
    // The bytes that it keeps for a subtree, hidden or not. A move fails if the copy has another sum. It is
    // called for each page.
    uint64_t (*moved_bytes) (const dtkv_tree_t *tree, const dt_buffer_t *top);
    // The subtree at `top` has been hidden in the source, or revealed in the target.
    void (*switched) (dtkv_stepping_t *stepping, const dt_buffer_t *top, bool arrives);
    // Delete at most *budget hidden items, and reduce it. None may be left unless it has become 0.
    void (*discard) (dtkv_tree_t *tree, uint64_t *budget);

    const dtkv_hooks_t *hooks; // DTKV_NO_HOOKS if it has none.
} dtkv_module_t;

// The rows in DTKV_SAVING_ORDER, for work that is done in steps or that one module claims.
extern const dtkv_module_t *const dtkv_modules[DTKV_MODULES];

DTKV_ENTRY_ORDER (DTKV_DECLARE_ROW, )

#endif // DTKV_MODULE_H
