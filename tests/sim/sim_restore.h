// sim_restore - `dtd --restore` between simulated disks.

#ifndef SIM_RESTORE_H
#define SIM_RESTORE_H

#include "raft/core/raft_config.h"
#include "storage/vfs/vfs_sim.h"

enum { SIM_RESTORE_CLUSTER_ID = 78 };

// Fill the empty disk `to` from the newest snapshot of a group on the disk `from`, for one
// node of `members`. No node may run on either disk. The backup passes through a real temporary
// file, because that is what a restore reads.
int sim_restore (vfs_sim_disk_t *from, uint32_t group_id, vfs_sim_disk_t *to,
                 raft_config_t *members, uint32_t node_id, const dt_env_t *env);

// The same for a group with the machine of sim_database.h.
int sim_restore_database (vfs_sim_disk_t *from, uint32_t group_id, vfs_sim_disk_t *to,
                          raft_config_t *members, uint32_t node_id, const dt_env_t *env);

#endif // SIM_RESTORE_H
