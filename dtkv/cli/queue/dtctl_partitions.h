// dtctl_partitions - the topics that a path stands for: one ordinary topic, or all partitions.
//
// An int result is 0, or an exit code after complaining.

#ifndef DTCTL_PARTITIONS_H
#define DTCTL_PARTITIONS_H

#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/client/dt_client_partition.h"

typedef struct {
    dt_bytes_t path;
    dt_partitioned_t *partitioned; // Owned. NULL unless the path is a partitioned topic.
    uint32_t count;                // 1 if it is not.
} dtctl_partitions_t;

// Fails only during an outage. Any other problem is left to the request that uses the path.
// Close it in any case.
int dtctl_partitions_open (dtctl_partitions_t *self, dtctl_t *dtctl, dt_bytes_t path);

// The same, but keep trying until a signal comes.
int dtctl_partitions_await (dtctl_partitions_t *self, dtctl_t *dtctl, dt_bytes_t path);

void dtctl_partitions_close (dtctl_partitions_t *self);

dt_bytes_t dtctl_partitions_path (const dtctl_partitions_t *self, uint32_t number);

// Run an action on each topic, also after it has failed for one. Returns the first failure.
typedef int (dtctl_partition_fn) (dtctl_t *dtctl, dt_bytes_t path, uint32_t number, void *user);
int dtctl_partitions_each (const dtctl_partitions_t *self, dtctl_t *dtctl, dtctl_partition_fn *run,
                           void *user);

// For `COMMAND ACTION PATH`: if `path` is a partition of PATH, print it and `after` in the simple form.
void dtctl_partitions_label (dtctl_t *dtctl, dt_bytes_t path, const char *after);

#endif // DTCTL_PARTITIONS_H
