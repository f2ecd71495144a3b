// dtkv_versions_ops - what the operations on kept versions share.

#ifndef DTKV_VERSIONS_OPS_H
#define DTKV_VERSIONS_OPS_H

#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_range.h"

dtkv_decode_fn dtkv_versions_decode_cursor; // [ path, index ?, after ?, parts ? ]

dtkv_read_fn dtkv_versions_list_renames; // versions_log with PROTOCOL_PARTS_RENAMES.

// Refuse a removal whose versions are too much for one entry. See `admit_removal` in dtkv_hooks.h.
int dtkv_versions_admit_removal (dtkv_context_t *context, const dtkv_path_t *path,
                                 const dtkv_node_t *node, const dtkv_range_span_t *span);

// Set `why`, which may be NULL, to a path and a text that follows it. Returns the code.
int dtkv_versions_refuse (dt_buffer_t *why, int code, msgpack_slice_t path, const char *format, ...)
    __attribute__ ((format (printf, 4, 5)));

// Find the scope that keeps versions of the request's path, and check the cursor `after`. Returns 0,
// DTKV_NOT_FOUND or DTKV_INVALID_CURSOR; or DTKV_MOUNT_POINT if the answer would leave out other groups,
// and the client has not said that it asks those too.
int dtkv_versions_lookup (const dtkv_tree_t *tree, const dtkv_request_t *request,
                          dtkv_scope_t *scope, dt_buffer_t *why);

// A move does not bring the history. So answer a get_at for an index from before the group's latest move
// from the versions. False if they cannot tell: they have no metadata, and miss temporary keys.
bool dtkv_versions_get_at (const dtkv_view_t *view, const dtkv_request_t *request,
                           dt_buffer_t *reply);

// Whether the write with this row, which may be NULL, came before the reader's permission.
bool dtkv_write_is_hidden (const dtkv_row_t *write, const dtkv_since_t *since);

// --- dtkv_versions_parts.c: subtrees in several groups (docs/design/sharding.md) ---

// Refuse a request that needs other groups as well. Returns DTKV_MOUNT_POINT.
int dtkv_versions_refuse_parts (dt_buffer_t *why);

// Append an array of the mount points below a path.
void dtkv_versions_refer (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *reply);

// What this group knows about an index in a scope with stamps.
protocol_moment_t dtkv_versions_moment (const dtkv_view_t *view, const dtkv_scope_t *scope,
                                        uint64_t index);

// The same for a request's index, unless the request has the answer. Returns 0, or DTKV_MOUNT_POINT if
// the client should ask the other groups first.
int dtkv_versions_place (const dtkv_view_t *view, const dtkv_request_t *request,
                         const dtkv_scope_t *scope, protocol_moment_t *moment);

// --- moves and mounts ---

// 0, or DTKV_BAD_CHANGE if a subtree cannot take its versions with it to another group.
int dtkv_versions_judge_move (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why);

// 0, or DTKV_MOUNT_POINT if a path cannot be mounted because versions are kept at, above or below it.
int dtkv_versions_judge_mount (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why);

#endif // DTKV_VERSIONS_OPS_H
