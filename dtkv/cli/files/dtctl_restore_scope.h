// dtctl_restore_scope - whether a backup file may decide what is at a path.
//
// A file holds one group. A key that is missing from it may just have lived in another group, so
// the file is no reason to remove that key. A group's file also has empty directories above its
// mount point, which look like any other. Only the running cluster can tell where a path lives.

#ifndef DTCTL_RESTORE_SCOPE_H
#define DTCTL_RESTORE_SCOPE_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/core/tree/dtkv_tree.h"

typedef struct {
    const dtkv_tree_t *tree; // The content of the file; borrowed.
    uint32_t group;          // The group that the file is a backup of.
    uint64_t created_ms;     // When its snapshot was taken, by the node's wall clock.
    dt_bytes_t from;         // The subtree to restore, as the file names it.
    dt_bytes_t to;           // Where it goes in the cluster.
} dtctl_restore_scope_t;

// All return 0, or an exit code after complaining.

// Refuse a subtree that the file itself shows to have lived in another group.
int dtctl_restore_scope_check_backup (const dtctl_restore_scope_t *self);

// Refuse a restore that would remove keys (`removals` of them) although the subtree does not live
// in the file's group, or has been mounted there since. Also refuse a path above the group's mount
// point, which would restore none of the file's keys.
int dtctl_restore_scope_check_cluster (const dtctl_restore_scope_t *self, dtctl_t *ctl,
                                       uint64_t removals);

// Find the group that --to leads to. *group is 0 if that is the file's group, or without --to.
int dtctl_restore_scope_find_other_group (const dtctl_restore_scope_t *self, dtctl_t *ctl,
                                          uint32_t *group);

#endif // DTCTL_RESTORE_SCOPE_H
