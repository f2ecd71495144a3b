// dtctl_restore - makes subtrees of a running cluster what they were in a backup.
//
// Ordinary writes do it, so that rights, quotas and limits hold. A subtree is one transaction if a
// node takes that much at once. Otherwise there are several, each on condition that what it changes
// is still as it was seen. If the restore ends half way, the same command does the rest.
//
// The calls return 0, or an exit code after complaining. They change ctl->group.

#ifndef DTCTL_RESTORE_H
#define DTCTL_RESTORE_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/cli/files/dtctl_restore_plan.h"
#include "dtkv/cli/files/dtctl_restore_topics.h"

typedef struct dtctl_restore_part dtctl_restore_part_t;

// The caller sets the first five fields, and leaves the others zero.
typedef struct {
    dtctl_t *ctl;
    const char *action;   // For messages.
    bool crosses_mounts;  // What is behind mount points gets parts of its own, so it is not missed.
    uint32_t other_group; // If not 0, the question before the restore names this group.
    dtctl_restore_topics_t *topics; // Borrowed; the caller plans them. NULL: they are left out.

    dtctl_restore_part_t *parts; // Owned.
    size_t parts_count;
    uint64_t created, set, removed; // The changes that all parts plan.
    uint64_t done;                  // The changes that have been made.

    dtctl_restore_plan_t *plan; // Of the part that is being worked on.
    dt_bytes_t to;              // The path of that part.
    dt_buffer_t path;           // Of the step that was looked at last.
    dt_txn_t *txn;              // Owned. It gathers the changes that are sent next.
    uint64_t txn_changes, txn_steps;
    size_t txn_bytes;
    uint64_t txn_steps_max; // It is halved whenever the group refuses a transaction as too large.
    dtctl_progress_t progress;
} dtctl_restore_t;

// A subtree up to its mount points. Everything is borrowed until the call returns.
typedef struct {
    const dtkv_node_t *top; // In the backup.
    bool is_root;           // `top` is the root, whose access rules and quotas are left out.
    dt_bytes_t to;          // Its path in the cluster.
    uint32_t group;         // The group that holds that path; 0: the client finds it.
    bool names_group;       // A dry run shows the group, because the path is not in the main tree.
} dtctl_restore_subtree_t;

// Compare a subtree with the cluster, and plan the changes. A parent must be added before its child.
int dtctl_restore_add (dtctl_restore_t *self, const dtctl_restore_subtree_t *subtree);

// Show the changes if this is a dry run. Otherwise ask, make them, and report.
int dtctl_restore_finish (dtctl_restore_t *self);

void dtctl_restore_deinit (dtctl_restore_t *self);

#endif // DTCTL_RESTORE_H
