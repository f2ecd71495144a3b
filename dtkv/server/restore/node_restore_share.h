// node_restore_share - the share of a backup's groups that goes to the node that is being restored.
//
// It applies the rule of node_placement.h to the backup. It then gives each group its members, and writes
// the node's list of groups.

#ifndef NODE_RESTORE_SHARE_H
#define NODE_RESTORE_SHARE_H

#include "dtkv/server/restore/node_backup_groups.h"
#include "dtkv/server/restore/node_placement.h"
#include "storage/vfs/vfs.h"

// The caller sets the first three fields, which are borrowed, and leaves the others zero.
typedef struct {
    const node_config_t *config;
    const dt_env_t *env;
    const node_backup_groups_t *groups; // None may be added after node_restore_share_choose.

    node_placed_t *placed; // Owned: the new members of each of `groups`. NULL: all nodes get them.
    size_t elsewhere;      // So many groups are restored only on other nodes.
    uint64_t memory_bytes; // The caller adds what each restored group takes.
} node_restore_share_t;

typedef enum {
    NODE_RESTORE_HERE,
    NODE_RESTORE_ELSEWHERE, // Only other nodes get the group.
    NODE_RESTORE_UNWANTED,  // The flag --groups leaves it out.
} node_restore_fate_t;

// Place the groups of a backup directory, and log those that go elsewhere. `reader` is NULL if the
// directory has no manifest.
void node_restore_share_choose (node_restore_share_t *self, const backup_reader_t *reader,
                                const char *path);

node_restore_fate_t node_restore_share_fate (const node_restore_share_t *self,
                                             const node_backup_group_t *group);

// The configuration that a group begins with. The caller frees it.
raft_config_t *node_restore_share_new_config (const node_restore_share_t *self, uint32_t group_id);

// Mix a group's members into the origin of its state. Nodes that disagree about the members could elect
// two leaders, so they must refuse each other.
uint64_t node_restore_share_origin (const node_restore_share_t *self, uint32_t group_id,
                                    uint64_t origin);

// Write the node's list of groups, once the restored ones are marked in `groups`.
int node_restore_share_save (const node_restore_share_t *self, vfs_t *vfs, uint64_t cluster_id);

// Log a warning if the share is too large for memory-max, or empty.
void node_restore_share_warn (const node_restore_share_t *self, bool has_group);

void node_restore_share_deinit (node_restore_share_t *self);

#endif // NODE_RESTORE_SHARE_H
