// node_restore - makes the data directory of a new cluster's node out of a backup.
//
// Every node of the new cluster is given the same backup and, by its settings, the same members and
// cluster-id; then they are started as ever. The new cluster has a number of its own, so that nodes
// of the old one that still run are strangers to it. Indexes go on at least NODE_RESTORE_STEP above
// the backup's: no index that the old cluster ever gave to a client, after the backup was taken, too,
// names something else in the new one, and who watched is told what it missed.
//
// Of a directory all groups are restored, also those that the settings do not name, unless
// config->restores_named_only. The log names each group that is left out. Of a backup directory, a node
// gets only the groups that node_placement.h gives it.
//
// A directory with a manifest is checked against it before anything is written.
//
// `salvage`: the backup may be a damaged data directory; what stands before the damage is brought
// back, and the log says what is lost. A backup of any kind may then also lack messages of topics.

#ifndef NODE_RESTORE_H
#define NODE_RESTORE_H

#include "raft/engine/node_store.h"
#include "raft/core/raft_origin.h"
#include "storage/vfs/vfs.h"

#define NODE_RESTORE_STEP RAFT_RESTORE_STEP

// As node_restore, with a directory that is there, as the root of a vfs.
int node_restore_into (vfs_t *vfs, const node_config_t *config, const char *backup, bool salvage,
                       const dt_env_t *env);

#endif // NODE_RESTORE_H
