// node_backup_outline - checks that the groups of a restore agree about who holds each subtree.

#ifndef NODE_BACKUP_OUTLINE_H
#define NODE_BACKUP_OUTLINE_H

#include "dtkv/backup/backup_dispute.h"
#include "dtkv/node/node_backup.h"

// The groups are loaded one at a time, so their directories are kept.
typedef struct {
    backup_outlines_t all;
    dt_buffer_t *directories; // Owned. For each group, an array in the order of paths.
} node_backup_outlines_t;

// Add the outline of a loaded group, unless it runs the state machine of an application.
void node_backup_outline_add (node_backup_outlines_t *self, const node_backup_t *backup);

// Log a warning for each subtree in dispute, and return their number.
size_t node_backup_outline_tell (node_backup_outlines_t *self, const dt_env_t *env);

void node_backup_outlines_deinit (node_backup_outlines_t *self);

#endif // NODE_BACKUP_OUTLINE_H
