// dtkv_hooks - further points at which the store and moves call modules.
//
// Few modules need each, mostly because of a released format or result. A module leaves out those that it
// does not have. A new module seldom needs any.

#ifndef DTKV_HOOKS_H
#define DTKV_HOOKS_H

#include "dtkv/core/modules/dtkv_module_types.h"
#include "dtkv/core/tree/dtkv_range.h"

typedef struct {
    // --- Entries.

    // The group's level or settings may have changed, or the store has been loaded.
    void (*follow_level) (dtkv_store_t *store);
    // These two return false unless the entry has an operation of theirs (dtkv_internal.h). The first
    // takes the whole entry, and calls dtkv_store_apply_entry itself. The second carries it out.
    bool (*wrap) (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body,
                  dtkv_outcome_t *outcome);
    bool (*apply) (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body, int *code);
    // 0, or the code with which a client's write or a mount is refused. `node` may be NULL.
    int (*admit) (dtkv_store_t *store, const dt_entry_t *entry, const dtkv_request_t *request);
    int (*admit_mount) (dtkv_context_t *context, const dtkv_request_t *mount,
                        const dtkv_node_t *node);
    // The same before a node is removed or renamed, or with `span`, before these children of it are removed.
    int (*admit_removal) (dtkv_context_t *context, const dtkv_path_t *path, const dtkv_node_t *node,
                          const dtkv_range_span_t *span);
    // The group's index jumps from `last` to `next`, past indexes of other groups.
    void (*skip) (dtkv_tree_t *tree, uint64_t last, uint64_t next);
    // Finish what a revocation has changed, which comes after `end_entry`.
    void (*end_review) (dtkv_store_t *store, const dt_entry_t *entry);
    // Nothing changes the tree any more, and the history has the entry.
    void (*after_entry) (dtkv_store_t *store);

    // --- The parts of a snapshot before its nodes (dtkv_record.c), in DTKV_SAVING_ORDER.

    // `read_preface` returns the size of what precedes the header, which may exceed `bytes`; 0 if nothing
    // does; or DT_ERR_CORRUPT.
    void (*write_preface) (const dtkv_store_t *store, dt_buffer_t *out);
    int64_t (*read_preface) (dtkv_store_t *store, const uint8_t *data, size_t bytes);
    // A head follows the header. `read_head` moves past it, and returns 0 or DT_ERR_CORRUPT.
    void (*write_head) (const dtkv_store_t *store, dt_buffer_t *out);
    uint64_t (*head_bytes_max) (const dtkv_header_t *header);
    int (*read_head) (const dtkv_loading_t *loading, msgpack_slice_t *rest);
    // A node has been loaded, or a check is about to free it.
    void (*count_node) (dtkv_tree_t *tree, const dtkv_node_t *node, bool is_hidden, bool is_freed);
    // Whether a check must keep a node, because `load` or `end_load` looks at it.
    bool (*needs_node) (dtkv_tree_t *tree, const dtkv_node_t *node, const dt_buffer_t *path);
    // The loaded store goes into service.
    void (*start) (dtkv_store_t *store);

    // --- Moves, in the source.

    // 0, or the code with which a move, or the step that freezes or switches it, is refused.
    int (*admit_move) (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why);
    int (*admit_switch) (dtkv_stepping_t *stepping);
    // Before the keys of a page, in DTKV_SAVING_ORDER; and the reply to a read that it has asked for.
    void (*begin_page) (dtkv_store_t *store, dtkv_export_page_t *page);
    void (*take_reply) (dtkv_store_t *store, msgpack_slice_t reply);

    // --- Moves, in the target.

    // What is in the way of a subtree, other than in its enclaves; or NULL. In DTKV_SAVING_ORDER.
    const char *(*obstacle) (const dtkv_tree_t *tree, const dtkv_path_t *path,
                             const dtkv_mounts_t *enclaves, bool returns);
    // Whether the source has to fetch an enclave before the subtree around it can arrive.
    bool (*must_fetch) (const dtkv_tree_t *tree, msgpack_slice_t enclave);
    bool (*is_malformed) (const dtkv_node_t *node);
    // After the records of a page, whose result is *code.
    void (*end_page) (dtkv_stepping_t *stepping, int *code);
    // Whether the copy cannot be served, when a page has come after the last one.
    bool (*is_incomplete) (const dtkv_tree_t *tree, const dtkv_node_record_t *top);

    // --- Moves, in both groups.

    // What it keeps on disk for the hidden subtree.
    uint64_t (*hidden_disk_bytes) (const dtkv_tree_t *tree);
    // Just before the switch, and when the hidden subtree has gone.
    void (*switching) (dtkv_stepping_t *stepping, const dt_buffer_t *top, bool arrives);
    void (*discarded) (dtkv_tree_t *tree);
    // The leader that runs moves can do a module's work too, and applies it in steps of the module's kind.
    bool (*needs_leader) (const dtkv_tree_t *tree);
    bool (*take_news) (dtkv_tree_t *tree);
    bool (*step) (dtkv_stepping_t *stepping, int *code);
} dtkv_hooks_t;

#define DTKV_NO_HOOKS (&(const dtkv_hooks_t) {0})

#endif // DTKV_HOOKS_H
