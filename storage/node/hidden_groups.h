// hidden_groups - where a node stores its replicas of the cluster's catalog.
//
// They are in the directory `cluster`, which has the layout of a data directory (data_dir.h):
//
//     cluster/groups.catalog       group_catalog.h
//     cluster/groups/<group id>/   as for any group
//
// Earlier releases, dtutl and a restore look only at DIR/groups, so they never see these groups.
// Damage here never keeps a node from starting, because the other groups do not depend on them.
//
// Pure: I/O through the vfs, whose root is the data directory; it may suspend the calling fiber.

#ifndef HIDDEN_GROUPS_H
#define HIDDEN_GROUPS_H

#include "storage/node/data_dir.h"
#include "storage/node/group_catalog.h"

#define HIDDEN_GROUPS_DIRECTORY "cluster"

// Read the list of the hidden groups, and finish what a crash left half done. A list that is damaged
// or missing is rebuilt from the groups' directories. Nothing is written if there are no such groups.
// The caller owns the result. NULL means that this node cannot host hidden groups; the log says why.
group_catalog_t *hidden_groups_load (vfs_t *vfs, const dt_env_t *env,
                                     const data_dir_identity_t *identity);

// Make the directories durably, before a group is entered in the list. 0 if they exist.
int hidden_groups_make_directories (vfs_t *vfs);

#endif // HIDDEN_GROUPS_H
