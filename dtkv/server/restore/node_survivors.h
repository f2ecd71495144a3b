// node_survivors - the directories that a restore without a manifest reads.
//
// That is the given directory itself, unless it is a folder with the data directories of several nodes
// of one cluster. Each group then comes from the node that has the best replica of it.

#ifndef NODE_SURVIVORS_H
#define NODE_SURVIVORS_H

#include "dtkv/server/restore/node_backup.h"
#include "raft/session/machine/rules_edition.h"

typedef struct {
    char *path;                  // Owned.
    node_backup_groups_t groups; // Those that it has.
} node_survivor_t;

// All zero is empty.
typedef struct {
    const node_config_t *config; // Borrowed.
    const dt_env_t *env;         // Borrowed.
    vfs_t *target;               // Borrowed: the new data directory.
    node_survivor_t *items;      // Owned, ordered by path.
    size_t count;
} node_survivors_t;

// Set the first three fields before. Fills the empty set `groups`, also with those that the settings
// name. Errors are logged. DT_ERR_INVALID: the nodes are of different clusters.
int node_survivors_find (node_survivors_t *self, const char *path, node_backup_groups_t *groups);

// The newest access rules that any of them has in its file `access_rules`, or NULL. The caller releases
// them. A file that cannot be used is logged as a warning.
rules_edition_t *node_survivors_rules (const node_survivors_t *self);

// Whether a group's state should take over these rules as its copy. That copy is only as recent as the
// group's last write, while the file follows every change. A restore that lacks the rules group therefore
// renews it, as the group's leader would have done before its next write.
bool node_survivors_rules_are_newer (const rules_edition_t *rules, const node_backup_t *backup);

// Set *path to the directory that a group is to be restored from. Errors as for node_backup_load.
// A damaged replica may be the most recent one, so only a salvage passes over it.
int node_survivors_choose (const node_survivors_t *self, const node_backup_group_t *group,
                           bool salvage, const char **path);

void node_survivors_deinit (node_survivors_t *self);

#endif // NODE_SURVIVORS_H
