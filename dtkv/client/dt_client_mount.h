// dt_client_mount - one tree over many groups: which subtree lives in which.
//
// A mount point is a name in the tree whose subtree lives in another group, under the same paths.
// Whoever asks the wrong group is told DT_MOVED (docs/internals/PROTOCOL.md, "Mount points").

#ifndef DT_CLIENT_MOUNT_H
#define DT_CLIENT_MOUNT_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// Let the subtree at a path live in a group from now on. The group must be there; the path must be
// free or an empty directory, with DT_RECURSIVE a directory that goes with all below it. With
// DT_PARENTS missing directories above it are made. What the group holds at the path already is
// what will be seen. Several steps: after a failure or crash call it again, which finishes them.
//
// DT_MOVED: it is mounted already, from another group. DT_BAD_CHANGE: the subtree cannot be put
// there, result->message says why. Else codes of the store.
//
// The new group first skips to an index above the former group's, so that fencing tokens keep rising. The same goes
// for an unmount.
DT_PUBLIC int dt_client_mount (dt_client_t *self, dt_bytes_t path, uint32_t group,
                               const dt_call_options_t *options, dt_result_t **result_p);

// Let an empty subtree live in the group of its parent again, where an empty directory is left.
// DT_HAS_CHILDREN: it is not empty; with DT_RECURSIVE what it holds is removed, if one request may
// remove so much. DT_FORCE: do not ask the other group, which is gone. To be called again, too;
// where a directory is it succeeds.
DT_PUBLIC int dt_client_unmount (dt_client_t *self, dt_bytes_t path,
                                 const dt_call_options_t *options, dt_result_t **result_p);

// Read nodes that may live in several groups, with a dt_client_batch_get for each; to be read
// with dt_result_batch. *parts (may be NULL): how many groups they come from. What comes from one
// group is of one index there, result->index if that is all. From more than one they are not of one
// moment. If options->min_index is set and a path lives outside the client's own group, the reads
// are linearizable. The time limit is that of the whole call.
DT_PUBLIC int dt_client_gather (dt_client_t *self, const dt_bytes_t *paths, size_t count,
                                const dt_call_options_t *options, uint32_t *parts,
                                dt_result_t **result_p);

// What a result with DT_MOVED says: the mount point and the group behind it; 0: the subtree has
// left the group that was asked.
DT_PUBLIC bool dt_result_moved (const dt_result_t *result, dt_bytes_t *mount, uint32_t *group);

// The group a node says that is a mount point (DT_NODE_MOUNT).
DT_PUBLIC bool dt_node_group (const dt_node_t *node, uint32_t *group);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_MOUNT_H
