// dtkv_versions_move - how kept versions go with their subtree to another group (docs/design/history.md).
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
// A part of a subtree that keeps versions (docs/design/sharding.md) travels as a scope at the moved path. Each of its V
// rows comes with its two W rows, and takes them along when it goes. If the target has a scope above the
// path, the rows join that scope.
//
// The target gives each scope an id of its own, and converts the cluster time of each write. Release 0.3.0
// refuses such a record, because its second byte is not valid as the flags of a node.

#ifndef DTKV_VERSIONS_MOVE_H
#define DTKV_VERSIONS_MOVE_H

#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"

// These are duties and hooks of the module (dtkv_module.h).
void dtkv_versions_begin_page (dtkv_store_t *store, dtkv_export_page_t *page);
void dtkv_versions_export (dtkv_store_t *store, dtkv_export_page_t *page);
void dtkv_versions_end_export (dtkv_store_t *store);
int dtkv_versions_import (dtkv_stepping_t *stepping, msgpack_slice_t *rest);
void dtkv_versions_move_purge (dtkv_tree_t *tree, uint64_t *budget);

#endif // DTKV_VERSIONS_MOVE_H
