// dtctl_snapshot_take - has a node take a snapshot, for its own sake or as the start of a backup.
//
// Both calls wait while the node is writing another snapshot: for --timeout if that is given, and
// for ten minutes otherwise. They return 0, or an exit code after complaining.

#ifndef DTCTL_SNAPSHOT_TAKE_H
#define DTCTL_SNAPSHOT_TAKE_H

#include "dtkv/cli/dtctl.h"

// A snapshot that a node has on its disk.
typedef struct {
    uint64_t index;   // The last log entry that it contains.
    uint64_t bytes;   // The size of its file.
    uint32_t node_id; // The node that has it. Another node's file of the same index differs.
} dtctl_taken_t;

// Take a snapshot of whatever state the node has. This needs no leader.
int dtctl_snapshot_take (dtctl_t *self, dtctl_taken_t *taken);

// Take a snapshot that contains every write acknowledged before this call, or that is as recent as
// --consistency stale, --max-age and --min-index ask. Unless it is stale, it also has the current
// access rules. Works with nodes of every version.
int dtctl_snapshot_take_for_backup (dtctl_t *self, dtctl_taken_t *taken);

#endif // DTCTL_SNAPSHOT_TAKE_H
