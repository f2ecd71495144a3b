// dtctl_snapshot_take - has a node take a snapshot, for its own sake or as the start of a backup.
//
// Both calls wait while the node is writing another snapshot: for --timeout if that is given, and
// for ten minutes otherwise. They return 0, or an exit code after complaining.

#ifndef DTCTL_SNAPSHOT_TAKE_H
#define DTCTL_SNAPSHOT_TAKE_H

#include "dtkv/backup/backup_source.h"
#include "dtkv/cli/dtctl.h"

// Take a snapshot of whatever state the node has. This needs no leader.
int dtctl_snapshot_take (dtctl_t *self, backup_taken_t *taken);

// Take a snapshot that contains every write acknowledged before this call, or that is as recent as
// --consistency stale, --max-age and --min-index ask. Unless it is stale, it also has the current
// access rules. Works with nodes of every version. If `why` is not NULL, the caller can try another
// node, so a failure of this node is explained there instead of on standard error.
int dtctl_snapshot_take_for_backup (dtctl_t *self, const char *action, backup_taken_t *taken,
                                    backup_why_t *why);

// Send subtree_status to the group. Returns the client's code, and does not complain.
int dtctl_snapshot_ask_moves (dtctl_t *self, uint32_t read_mode, dt_result_t **result_p);

// Explain a failed request in the same way. Returns the exit code.
int dtctl_snapshot_fail (const char *action, int code, const dt_result_t *result,
                         backup_why_t *why);

#endif // DTCTL_SNAPSHOT_TAKE_H
