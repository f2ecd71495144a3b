// dtkv_tree - the tree of nodes: hash table by path, children by name, digest.
//
// Mechanism only: whether an operation may happen is decided by its file. Changing a node's
// children changes that directory's child version and nothing else of it, and nothing further up.

#ifndef DTKV_TREE_H
#define DTKV_TREE_H

#include <stddef.h>
#include <stdint.h>

#include "dtkv/core/modules/dtkv_module_table.h"
#include "raft/session/dtkv_access.h"
#include "dtkv/core/tree/dtkv_hidden.h"
#include "dtkv/core/tree/dtkv_history.h"
#include "dtkv/core/tree/dtkv_mounts.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "raft/session/dtkv_path.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "dtkv/core/tree/dtkv_recording.h"
#include "dtkv/core/tree/dtkv_sweep.h"
#include "dtkv/core/tree/dtkv_table.h"
#include "dtkv/core/tree/dtkv_temporary.h"
#include "dtkv/core/tree/dtkv_undo.h"

// Told of a node before anything of it changes or it is removed. `node` is NULL before a node
// of another group is stored at a free path (dtkv_hidden.h).
typedef void (dtkv_capture_fn) (void *context, const dtkv_node_t *node, const uint8_t *path,
                                size_t path_bytes);

// Told of each path at which a node is created, changed or removed, perhaps several times. `removals`
// nodes below the path are about to go. Returns whether it has to be told of each of those.
typedef bool (dtkv_observe_fn) (void *context, const uint8_t *path, size_t path_bytes,
                                uint64_t removals);

typedef enum {
    DTKV_TREE_CREATED,  // The node has come, with all that is below it.
    DTKV_TREE_UPDATED,  // The node has changed.
    DTKV_TREE_REMOVING, // The node is about to go with all that is below it, or only its span is.
    DTKV_TREE_UPDATING, // The node is about to change.
    DTKV_TREE_UNDONE,   // What was done under the undo log has been taken back. Nothing else is set.
} dtkv_notice_kind_t;

typedef struct {
    dtkv_notice_kind_t kind;
    uint64_t index;
    const dtkv_node_t *node;
    const dtkv_path_t *path;
    const dtkv_range_span_t *span; // Of the node's children; or NULL.
    bool is_converted;             // The update may have made the node temporary or permanent.
} dtkv_notice_t;

// Told of each change. Unlike the history, it gets the same notices on every replica.
typedef void (dtkv_listener_fn) (const struct dtkv_tree *tree, const dtkv_notice_t *notice);

typedef struct dtkv_tree {
    dtkv_table_t table;             // every node but the root, by the hash of its path
    dtkv_directory_t *root;         // owned; its path is empty
    dtkv_temporaries_t temporaries; // which nodes are temporary
    dtkv_mounts_t mounts;           // which nodes are mount points
    bool needs_review;              // The entry does what was permitted earlier, but is not now.
    uint64_t access_changes;        // of nodes at and below @access (dtkv_access.h)
    dt_buffer_t access_paths;       // Where, as bins, since the store last emptied it,
    bool has_new_access;            // or that @access itself has changed.
    uint64_t quota_changes;         // the same of @quota, and of what else quotas depend on
    uint64_t lifetime_changes;      // Renewals that changed more than a deadline. They have no event.
    struct raft_pacer *pacer;       // Borrowed: long work is charged to it (dtkv_cost.h); or NULL.
    uint64_t forgotten;             // up to which entry the history was dropped for good
    uint64_t spared;                // The past still has so many entries up to that one.
    uint64_t erased;                // The last entry that has erased the past from the files; or 0.
    dt_buffer_t erasures;           // Owned: those of subtrees (dtkv_erasures.h).
    uint64_t erasure_index;         // No later entry has added one. It differs between replicas.
    uint64_t seed;                  // of the hash, secret
    uint64_t digest;                // sum of what the nodes add, but for those that owe it
    dtkv_node_t **owing;            // owned: nodes that owe it (dtkv_tree_digest.h)
    uint32_t owing_count;           //
    uint32_t owing_capacity;        // Of `owing`.
    uint64_t owing_bytes;           // Of the values that began to owe since the digest was taken.
    uint64_t directories;           // but for the root
    dtkv_undo_t *undo;              // borrowed; NULL: changes stand
    dtkv_history_t *history;        // borrowed; NULL: changes are not recorded
    struct dtkv_teams *teams;       // Borrowed; NULL if teams have no histories of their own.
    struct dtkv_audit *audit;       // borrowed: hears what goes unnamed; NULL: nobody does
    dtkv_capture_fn *capture;       // NULL: nobody wants to know
    void *capture_context;
    dtkv_observe_fn *observe; // NULL unless a subtree is being exported.
    void *observe_context;
    dtkv_hidden_t hidden;
    uint64_t index_offset;    // An entry's index in the store is its position in the log plus this.
    uint64_t skips_to;        // Not 0: the index jumps there when the entry has been carried out.
    uint64_t revivals;        // How often that has risen for a revival (dtkv_revival.c).
    uint32_t group_id;        // It is not a part of the state.
    uint64_t expiry_retry_ms; // An expiry that has met a hold waits until then. It is not replicated.
    dtkv_remains_t *remains; // Owned list, newest first: removed nodes that are not freed yet.
    uint64_t unswept;        // How many removed nodes are still in the table.
    uint64_t large_removal;  // A range of at least so many values uses dtkv_removal.h.
    uint64_t deferred_removal;  // From so many on, its events are recorded later. At least 3.
    dtkv_recording_t recording; // The events of the entry that is being applied.
    const dtkv_access_t *rules; // Borrowed, for dtkv_behalf.h. NULL below feature level 11.
    dtkv_listener_fn *listener; // The store's, which tells the modules.
    uint32_t listeners;         // A bit for each module that listens, and the next one for `teams`.
    bool is_muted;              // The changes only serve a mount or a move, and are not for clients.
    DTKV_ENTRY_ORDER (DTKV_MODULE_STATE, ) // A pointer for each module, which owns it.
    uint64_t imported_version; // That of the value which is being put; 0: versions count as usual.
    const dtkv_access_t *access; // Borrowed from the store: the rules in this tree.
    const struct dtkv_sessions *sessions; // Likewise, for dtkv_owner.h.
    bool has_shares;             // The group's level has shares of what it stores (docs/design/access.md).
    bool splices_types;          // As in dtkv_agreed_t.
    bool has_timer_turns;        // As in dtkv_agreed_t.
    bool has_many_rates;         // The same.
    bool has_level_13;           // The same.
    bool has_level_14;           // The same.
    bool had_large_types;        // Since it was loaded: a `%types` key of DTKV_TYPES_LARGE_BYTES.
} dtkv_tree_t;

enum { DTKV_TYPES_LARGE_BYTES = 4096 }; // FROZEN: it also decides how a removal rewrites the key.

// The bytes of the copies of jobs at and below a directory, as far as quotas count them.
static inline uint64_t dtkv_tree_copied (const dtkv_tree_t *self, const dtkv_directory_t *directory)
{
    return self->has_shares ? directory->topic_use.copied_bytes : 0;
}

// Which entry changes the tree.
typedef struct {
    uint64_t index;
    uint64_t wall_ms;
    uint64_t writer;
} dtkv_change_t;

// Make a tree of an empty root with all metadata 0.
void dtkv_tree_init (dtkv_tree_t *self, uint64_t seed);
void dtkv_tree_deinit (dtkv_tree_t *self);

// How many nodes the tree has, without the root.
static inline uint64_t dtkv_tree_nodes (const dtkv_tree_t *self)
{
    return self->table.nodes - self->unswept;
}

// The hash under which the table has the node at a path.
uint32_t dtkv_tree_hash (const dtkv_tree_t *self, const uint8_t *path, size_t bytes);

// Bring into the cache what finding the paths with these hashes, and using their nodes, will touch.
void dtkv_tree_foresee (const dtkv_tree_t *self, const uint32_t *hashes, size_t count);

// The node at a path; NULL if there is none. The bytes need not be a well-formed path.
dtkv_node_t *dtkv_tree_find (const dtkv_tree_t *self, const uint8_t *path, size_t bytes);

// Add a new node at a path that is free, below its parent: it gets metadata from the change. Takes
// the node.
void dtkv_tree_create (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_directory_t *parent,
                       const dtkv_path_t *path, dtkv_node_t *node);

// Replace the value of a value node; it lives as long as it did.
void dtkv_tree_overwrite (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                          const dtkv_path_t *path, const void *value, size_t value_bytes);

// The same, and let it live so long from now on.
void dtkv_tree_overwrite_for (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                              const dtkv_path_t *path, const void *value, size_t value_bytes,
                              const dtkv_lifetime_t *lifetime);

// Let a temporary node live so long from now on. Nothing else of it changes, no index and no
// version.
void dtkv_tree_renew (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                      const dtkv_path_t *path, const dtkv_lifetime_t *lifetime);

// Make a directory other than the root temporary or permanent, which counts as a change of it.
void dtkv_tree_convert (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                        const dtkv_path_t *path, const dtkv_lifetime_t *lifetime);

// Remove a node other than the root, with all that is below it.
void dtkv_tree_remove (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                       const dtkv_path_t *path);

// Remove the values in a span of the directory at `path`, with the same result as one dtkv_tree_remove
// for each, in the order of their names.
void dtkv_tree_remove_span (dtkv_tree_t *self, const dtkv_change_t *change,
                            dtkv_directory_t *directory, const dtkv_path_t *path,
                            const dtkv_range_span_t *span);

// Move a node other than the root, with all that is below it, to a path that is free and not below
// it: it and what is below it keep their metadata, but for who modified it and when.
void dtkv_tree_move (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                     const dtkv_path_t *from, dtkv_directory_t *parent, const dtkv_path_t *to);

// A directory or the one next above it that is temporary; NULL if none is.
dtkv_directory_t *dtkv_tree_temporary_above (dtkv_directory_t *directory);

// Record a change of a node as an event of the history: before it and after it. The three above do
// it themselves. `before` NULL: there was none; `after` NULL: there is none.
void dtkv_tree_record_begin (dtkv_tree_t *self, const uint8_t *path, size_t path_bytes,
                             const dtkv_node_t *before);
void dtkv_tree_record_end (dtkv_tree_t *self, const dtkv_change_t *change,
                           const dtkv_node_t *after);

// Record that a node and all below it go (deepest first), or came to be (parents first): before it
// is detached, after it was attached.
void dtkv_tree_record_gone (dtkv_tree_t *self, const dtkv_change_t *change, const dtkv_node_t *node,
                            const uint8_t *path, size_t path_bytes);
void dtkv_tree_record_come (dtkv_tree_t *self, const dtkv_change_t *change, const dtkv_node_t *node,
                            const uint8_t *path, size_t path_bytes);

// Say whether a module wants to be told of changes.
static inline void dtkv_tree_listen (dtkv_tree_t *self, dtkv_module_id_t module, bool listens)
{
    self->listeners = listens ? self->listeners | 1U << module : self->listeners & ~(1U << module);
}

// Tell those modules of a change.
void dtkv_tree_announce (const dtkv_tree_t *self, const dtkv_notice_t *notice);

// For dtkv_undo and dtkv_restore: the same without metadata and without events.

// Link a node, and what is below it, into the tree. Digests are computed anew.
void dtkv_tree_attach (dtkv_tree_t *self, dtkv_directory_t *parent, const uint8_t *path,
                       size_t path_bytes, dtkv_node_t *node);

// Take a node and what is below it out of the tree, linked among themselves still.
void dtkv_tree_detach (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                       size_t path_bytes);

// The same two for a directory whose descendants stay in the table, the digest and the indexes.
void dtkv_tree_link (dtkv_tree_t *self, dtkv_directory_t *parent, const uint8_t *path,
                     size_t path_bytes, dtkv_node_t *node);
void dtkv_tree_unlink (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path, size_t path_bytes);

// Free a detached node and what is below it. Nulls the pointer.
void dtkv_tree_free_detached (dtkv_node_t **node_p);

// Put a node in the place of a value node, which the caller then owns. Takes the node.
void dtkv_tree_substitute (dtkv_tree_t *self, dtkv_node_t *old, const uint8_t *path,
                           size_t path_bytes, dtkv_node_t *node);

// Give a node the metadata and lifetime of a copy of it. A value node is temporary or permanent
// like the copy.
void dtkv_tree_set_metadata (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                             size_t path_bytes, const dtkv_node_t *copy);

// Set a directory's child version.
void dtkv_tree_set_child_version (dtkv_tree_t *self, dtkv_directory_t *directory,
                                  const uint8_t *path, size_t path_bytes, uint64_t child_version,
                                  uint64_t changed_index);

// The sum of what the nodes add. What they owe is computed now: up to a millisecond if thousands
// were changed since the last call.
uint64_t dtkv_tree_digest (dtkv_tree_t *self);

// Compute the digest anew, of every node.
uint64_t dtkv_tree_digest_recompute (const dtkv_tree_t *self);

// Assert the whole invariant.
void dtkv_tree_check (const dtkv_tree_t *self);

// The entry up to which no replay may show the past.
static inline uint64_t dtkv_tree_past_floor (const dtkv_tree_t *self)
{
    return self->forgotten - self->spared;
}

#endif // DTKV_TREE_H
