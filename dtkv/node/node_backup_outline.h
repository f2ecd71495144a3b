// node_backup_outline - checks that the groups of a restore agree about who holds each subtree.

#ifndef NODE_BACKUP_OUTLINE_H
#define NODE_BACKUP_OUTLINE_H

#include "dtkv/backup/backup_dispute.h"
#include "dtkv/node/node_backup.h"

// Add the outline of a loaded group, unless it runs the state machine of an application.
void node_backup_outline_add (backup_outlines_t *outlines, const node_backup_t *backup);

// Log a warning for each subtree in dispute, and return their number.
size_t node_backup_outline_tell (const backup_outlines_t *outlines, const dt_env_t *env);

#endif // NODE_BACKUP_OUTLINE_H
