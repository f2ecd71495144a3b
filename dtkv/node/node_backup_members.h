// node_backup_members - reads which nodes had the groups of a backup directory.

#ifndef NODE_BACKUP_MEMBERS_H
#define NODE_BACKUP_MEMBERS_H

#include "dtkv/backup/backup_reader.h"
#include "dtkv/node/node_backup_groups.h"
#include "dtkv/node/node_placement.h"

// Returns an item for each of the groups, in their order; the caller frees the array. The members come
// from the manifest if `reader` is not NULL, and otherwise from the files of `snapshot save --all`. They
// stay unknown for a file that cannot be read, and for a node's data directory.
node_placed_t *node_backup_members_read (const node_backup_groups_t *groups,
                                         const backup_reader_t *reader, const char *path,
                                         const dt_env_t *env);

#endif // NODE_BACKUP_MEMBERS_H
