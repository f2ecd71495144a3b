// dtkv_versions_move - how kept versions go with their subtree to another group (ADR 0051).
//
// The scopes at and below the moved path travel whole. They are hidden while their subtree is
// (dtkv_versions.h), so the two entries of the switch look at no version. The source's leader sends each
// row once, and again if it changes. A page has them among its node records, in records that are runs of
// msgpack values:
//
//     DTKV_RECORD_ROW, the scope's path, count, keep_ms, oldest_index, its T row or "", root_bytes,
//     the stamp and the index of `first`, split_stamp, lost_stamp, joined_stamp
//     for each K row: 'K', its two indexes
//     for each other row: 'V' or 'W', the index, the path, whether the row exists, its words and data
//     0
//
// A V row with a splice is sent as 'P', so that a target below feature level 12 refuses it.
//
// A part of a subtree that keeps versions (ADR 0099) travels as a scope at the moved path. Each of its V
// rows comes with its two W rows, and takes them along when it goes. If the target has a scope above the
// path, the rows join that scope.
//
// The target gives each scope an id of its own, and converts the cluster time of each write. Release 0.3.0
// refuses such a record, because its second byte is not valid as the flags of a node.

#ifndef DTKV_VERSIONS_MOVE_H
#define DTKV_VERSIONS_MOVE_H

#include "dtkv/core/move/dtkv_migrate.h"
#include "dtkv/core/tree/dtkv_versions.h"

// What the source's leader has yet to send. It begins zeroed.
typedef struct {
    dtkv_versions_t *versions; // Borrowed. NULL until the tree has versions.
    const dt_buffer_t *top;    // Borrowed: the subtree's path.
    dtkv_stamped_t begun;      // The rows of later writes are all in `changed`.
    dt_buffer_t scope;         // The path of the scope that the first pass is in,
    dt_buffer_t passed;        // and the key of the last row that it has sent of that.
    // Under a scope's id, its path. Under the id and a row's key, whether the target may have that row.
    // A row that comes and goes unsent is forgotten, so this is bounded by the rows of the two groups.
    dtkv_rows_t changed;
    dt_buffer_t key;  // Scratch space.
    bool is_scanning; // The first pass is not finished.
    bool is_overrun;  // A scope has been deleted, so the copy has to begin again.
} dtkv_versions_export_t;

// Call this before each page. It begins the first pass as soon as the tree has versions.
void dtkv_versions_export_follow (dtkv_versions_export_t *self, const dtkv_mover_t *mover,
                                  const dt_buffer_t *top);
void dtkv_versions_export_deinit (dtkv_versions_export_t *self);

// Append records until `out` has `bytes_max`: those of the first pass, or afterwards the changed rows.
void dtkv_versions_export_fill (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out);

// Store the record at the start of `rest` in the hidden subtree, and move past it. It is safe to repeat.
// Returns 0 or the step's result code.
int dtkv_versions_move_take (dtkv_stepping_t *stepping, msgpack_slice_t *rest);

// Delete at most *budget hidden rows, and reduce it. None is left unless it has become 0.
void dtkv_versions_move_purge (dtkv_tree_t *tree, uint64_t *budget);

#endif // DTKV_VERSIONS_MOVE_H
