// dtctl_layout - creates and removes the directory, mount points and key of a partitioned topic.
//
// Each function can be repeated after a failure. It returns 0, or an exit code after complaining.

#ifndef DTCTL_LAYOUT_H
#define DTCTL_LAYOUT_H

#include "dtkv/cli/queue/dtctl_partitions.h"

// topic add --partitions [--groups]
int dtctl_layout_add (dtctl_t *dtctl, dt_bytes_t path, const dt_topic_settings_t *settings);

// Remove the mount point of a partition whose topic is gone, if it has one.
int dtctl_layout_unmount (dtctl_t *dtctl, dt_bytes_t partition);

// Remove the key, and then the directory if it is empty. All partitions must be gone.
int dtctl_layout_remove (dtctl_t *dtctl, dt_bytes_t path);

#endif // DTCTL_LAYOUT_H
