// node_backup_groups - which groups a backup directory has.
//
// A node's data directory lists them in its catalog and as directories below groups/. A folder from
// `dtctl snapshot save --all` has one file for each. One from `dtctl backup save` has a manifest,
// against which it is checked before a restore writes anything.

#ifndef NODE_BACKUP_GROUPS_H
#define NODE_BACKUP_GROUPS_H

#include "dtkv/service/backup/backup_reader.h"
#include "raft/engine/node_config.h"

typedef struct {
    uint32_t group_id; // First, for dt_sorted.h.
    bool named;        // The setting `groups` of the new node names it.
    bool restored;     // The caller sets this once the group is in the new data directory.
    uint64_t machine;  // The state machine it was added with; 0: that of its id, or not known.
} node_backup_group_t;

// A set of groups. All zero is the empty set.
typedef struct {
    node_backup_group_t *items; // Owned; ascending by id.
    size_t count;
} node_backup_groups_t;

// Add the groups of a directory, except removed ones. Errors of the disk are logged and returned.
int node_backup_groups_list (node_backup_groups_t *self, const char *path, const dt_env_t *env);

// Add and mark the groups that the settings name.
void node_backup_groups_name (node_backup_groups_t *self, const node_config_t *config);

// A group's item, added if it is new. The pointer is valid until the next group is added.
node_backup_group_t *node_backup_groups_add (node_backup_groups_t *self, uint32_t group_id);

// A group's item; NULL if the set does not have it.
const node_backup_group_t *node_backup_groups_find (const node_backup_groups_t *self,
                                                    uint32_t group_id);

void node_backup_groups_deinit (node_backup_groups_t *self);

// Open the backup at `path`, and check that it is whole and has every group that the settings name.
// With config->restores_named_only, only the files of those groups have to be intact. *reader_p
// stays NULL if the backup is of another kind. Errors are those of backup_reader.h and
// DT_ERR_INVALID, and are logged with the remedy. With `salvage`, message files are not checked.
int node_backup_manifest_open (const node_config_t *config, const char *path, bool salvage,
                               const dt_env_t *env, backup_reader_t **reader_p);

// Add the groups of the manifest to a set, and mark those that the settings name.
void node_backup_manifest_list (const backup_reader_t *reader, const node_config_t *config,
                                node_backup_groups_t *groups);

#endif // NODE_BACKUP_GROUPS_H
