// node_backup_manifest - checks a directory from `dtctl backup save` before a restore writes anything.

#ifndef NODE_BACKUP_MANIFEST_H
#define NODE_BACKUP_MANIFEST_H

#include "dtkv/backup/backup_reader.h"
#include "dtkv/node/node_backup_groups.h"

// Open the backup at `path`, and check that it is whole and has every group that the settings name.
// With config->restores_named_only, only the files of those groups have to be intact. *reader_p
// stays NULL if the backup is of another kind. Errors are those of backup_reader.h and
// DT_ERR_INVALID, and are logged with the remedy. With `salvage`, message files are not checked.
int node_backup_manifest_open (const node_config_t *config, const char *path, bool salvage,
                               const dt_env_t *env, backup_reader_t **reader_p);

// Add the groups of the manifest to a set, and mark those that the settings name.
void node_backup_manifest_list (const backup_reader_t *reader, const node_config_t *config,
                                node_backup_groups_t *groups);

#endif // NODE_BACKUP_MANIFEST_H
