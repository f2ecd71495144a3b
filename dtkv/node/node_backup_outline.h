// node_backup_outline - notes who holds each subtree in a restore that has no manifest.

#ifndef NODE_BACKUP_OUTLINE_H
#define NODE_BACKUP_OUTLINE_H

#include "dtkv/backup/backup_trees.h"
#include "dtkv/node/node_backup.h"

// Add a loaded group, unless it runs the state machine of an application.
void node_backup_outline_add (backup_trees_t *trees, const node_backup_t *backup);

#endif // NODE_BACKUP_OUTLINE_H
