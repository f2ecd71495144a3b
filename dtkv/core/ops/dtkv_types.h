// dtkv_types - keeps the `%types` keys right when keys are moved or removed (docs/design/store.md).
//
// An entry reads the types of a directory once, when it first moves or removes a key there, and changes
// them in memory. They are written when the entry has succeeded, unless the entry has itself written or
// removed one of that directory's `%types` keys.
//
// From level 12 on (docs/design/store.md), an entry that only removes keys from a directory with large types does not
// read those. It cuts the names out of the parts that list them.
//
// Below feature level 11 there is no such object, so all functions but the last two accept NULL.

#ifndef DTKV_TYPES_H
#define DTKV_TYPES_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_rows.h"

// Set the first three fields. The others are zero between entries.
typedef struct dtkv_types {
    dtkv_tree_t *tree;
    const dtkv_limits_t *limits;
    bool carries_marks; // As in dtkv_agreed_t.
    dtkv_rows_t open;   // The types that the entry has read, by the path of their first part.
    dtkv_rows_t former; // Likewise, the secret names in the parts that it has taken away.
    uint64_t work;      // About how many bytes of them it has gone through, or keeps.

    // While dtkv_run_write runs.
    const dtkv_request_t *request; // NULL if its values are not judged.
    uint16_t operation;
    bool is_searched;    // `written` is filled in.
    dt_buffer_t written; // Sorted hashes of the directories whose `%types` the request writes.
} dtkv_types_t;

// Call this before a key gets a new value. 0, or why the value is refused. From level 13 it must fit the
// key's type, unless the request writes a `%types` key beside it, or is a part that has been promised. A
// key whose present value does not fit is read as text already, and takes any value.
int dtkv_types_judge_value (dtkv_context_t *context, const dtkv_node_t *node,
                            const dtkv_path_t *path, msgpack_slice_t value);

// Whether the entry has read so many types that it must not move or remove anything more.
bool dtkv_types_is_exhausted (const dtkv_types_t *self);

// Whether the directory at `path` has no other children than valid `%types` keys.
bool dtkv_types_are_all (dtkv_types_t *self, const dtkv_directory_t *directory,
                         const dtkv_path_t *path);

// Whether all names in a range begin with `%types`. Only the removal of such a range removes those keys.
bool dtkv_types_are_named (const dtkv_range_t *range);

// Append the dtkv_range_t pieces of a range that lie around the `%types` keys which its removal leaves.
// They borrow names from the directory, which may be NULL. Each is valid until it has been removed.
void dtkv_types_split_range (dtkv_types_t *self, const dtkv_directory_t *directory,
                             const dtkv_path_t *path, dtkv_range_t range, dt_buffer_t *pieces);

// Call these before a node, or the values in a range of a directory, are removed.
void dtkv_types_remove (dtkv_types_t *self, const dtkv_node_t *node, const dtkv_path_t *path);
void dtkv_types_remove_range (dtkv_types_t *self, const dtkv_directory_t *directory,
                              const dtkv_path_t *path, const dtkv_range_t *range);

// Call this before a node is replaced. If it is a `%types` key, what it marks as secret stays so.
void dtkv_types_keep_secrets (dtkv_types_t *self, const uint8_t *path, size_t bytes);

// Add the type of the node at load->from to the load of its move. 0, or why the type cannot be stored.
int dtkv_types_admit_move (dtkv_types_t *self, const dtkv_node_t *node, const dtkv_path_t *to,
                           dtkv_load_t *load);

// Call this before dtkv_tree_move, with the same arguments.
void dtkv_types_move (dtkv_types_t *self, const dtkv_node_t *node, const dtkv_path_t *from,
                      const dtkv_directory_t *parent, const dtkv_path_t *to);

// Whether the stored order of a node's directory lists it. This does not count as the entry's work.
bool dtkv_types_is_ordered (const dtkv_types_t *self, const dtkv_node_t *node);

// Whether a move leaves a directory of this group that is marked as secret, or a secret place in a list.
// Never below level 12.
bool dtkv_types_leaves_secret (dtkv_types_t *self, const dtkv_request_t *move);

// For a move between groups. The first returns the type and marks of a node that is about to leave. For a
// directory, it writes the changed types at and below it. The second sets them when the node has arrived
// with all below it, and returns 0 or why they cannot be stored.
uint32_t dtkv_types_depart (dtkv_types_t *self, const dtkv_change_t *change,
                            const dtkv_node_t *node, const dtkv_request_t *move);
int dtkv_types_arrive (dtkv_types_t *self, const dtkv_change_t *change, const dtkv_request_t *move,
                       uint32_t departed);

// One of these ends an entry whose `work` is not 0: write the changed types, or forget them.
void dtkv_types_settle (dtkv_types_t *self, const dtkv_change_t *change);
void dtkv_types_discard (dtkv_types_t *self);

#endif // DTKV_TYPES_H
