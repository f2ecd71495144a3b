// node_groups - which groups a node hosts: its catalog (storage/node/group_catalog.h), brought up to
// date when the node starts.
//
// The groups of the settings are entered when they are seen for the first time; from then on the
// catalog rules: a group that stands there is hosted though the settings do not name it any more,
// and one that was removed is not, though they still do. What a crash left half done is finished.

#ifndef NODE_GROUPS_H
#define NODE_GROUPS_H

#include "raft/engine/node_config.h"
#include "storage/node/group_catalog.h"
#include "storage/vfs/vfs.h"

typedef struct {
    uint32_t group_id;
    bool existed;         // it had a hard state: without one its data is lost [DISK-13]
    raft_config_t *first; // owned: what it begins with, if this node is in there; else, or if NULL,
                          // it waits to be added
    group_settings_t settings; // it was added with
} node_group_t;

typedef struct {
    group_catalog_t *catalog; // owned
    group_catalog_t *hidden;  // Owned. See hidden_groups_load; NULL unless the caller sets it.
    node_group_t *groups;     // owned; those of the settings first, in their order
    size_t count;
    size_t lost; // of them, those that existed and have no hard state: they cannot start
    bool is_unsettled; // The disk was too full to record which new groups are complete.
} node_groups_t;

// Read or make the catalog of the data directory of a vfs, which is locked, and finish what is half
// done. Errors are logged with the remedy: those of group_catalog_load and of the disk,
// DT_ERR_TOO_BIG: too many; DT_ERR_USAGE: a new group has a reserved id, or a group has no state
// machine. deinit in any case.
int node_groups_load (node_groups_t *self, vfs_t *vfs, const dt_env_t *env,
                      const node_config_t *config, uint64_t cluster_id);

// The node's groups have recovered, or it stops: note durably which have a hard state now. Nothing
// is written if that is known. Errors as above.
int node_groups_settle (node_groups_t *self, vfs_t *vfs, const dt_env_t *env,
                        const node_config_t *config);

void node_groups_deinit (node_groups_t *self);

#endif // NODE_GROUPS_H
