// backup_trees - the directories of saved groups, in memory, for the search of backup_dispute.h.
//
// The groups are read one at a time, so their directories have to be kept. It does no I/O of its own.

#ifndef BACKUP_TREES_H
#define BACKUP_TREES_H

#include "base/dt_env.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/service/backup/backup_dispute.h"
#include "dtkv/service/backup/backup_manifest.h"
#include "dtkv/service/backup/backup_scan.h"

// All zero is empty. The caller sets all.first_group.
typedef struct {
    backup_outlines_t all;
    size_t directories_max; // That are kept of one group; 0 means the default.
} backup_trees_t;

void backup_trees_deinit (backup_trees_t *self);

// Add a group whose tree is in memory.
void backup_trees_add_tree (backup_trees_t *self, uint32_t id, const dtkv_tree_t *tree);

// Whether a group has been revived or restored. Otherwise no subtree can be in dispute.
bool backup_trees_may_disagree (const backup_manifest_t *manifest);

// Scan the file of a group with this consumer, and fill *found. Returns 0 or a DT_ERR_* code.
typedef int (backup_trees_scan_fn) (void *context, const backup_group_t *group,
                                    const backup_consumer_t *consumer, backup_group_t *found);

// Add the groups of a backup. One that cannot be scanned is unknown. Returns the first failure.
int backup_trees_load (backup_trees_t *self, const backup_manifest_t *manifest,
                       backup_trees_scan_fn *scan, void *context);

// Log a warning for each subtree in dispute, and return their number. all.disputed has their paths.
size_t backup_trees_tell (backup_trees_t *self, const dt_env_t *env, const char *part);

#endif // BACKUP_TREES_H
