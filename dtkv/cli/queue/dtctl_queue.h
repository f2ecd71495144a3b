// dtctl_queue - the commands for topics. Each function returns 0, or an exit code after complaining.

#ifndef DTCTL_QUEUE_H
#define DTCTL_QUEUE_H

#include "dtkv/cli/dtctl.h"

// publish and read write under a session, so that they can retry a write when the leader fails.
enum { DTCTL_QUEUE_SESSION_MS = 60000 };

dtctl_run_fn dtctl_topic, dtctl_publish, dtctl_read, dtctl_position;

int dtctl_topic_show (dtctl_t *self, dt_bytes_t path);
int dtctl_topic_list (dtctl_t *self, dt_bytes_t path);

#endif // DTCTL_QUEUE_H
