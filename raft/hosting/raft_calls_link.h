// raft_calls_link - what the cluster actor can learn about the links that its calls take.

#ifndef RAFT_CALLS_LINK_H
#define RAFT_CALLS_LINK_H

#include "raft/hosting/raft_calls.h"

// Ask the peer actor whether a group here lists another node. From a fiber of the cluster actor.
// 0 if one does; DT_ERR_NOT_FOUND, DT_ERR_TIMEOUT or DT_ERR_CANCELLED.
int raft_calls_find_link (raft_calls_t *self, uint32_t node_id, int64_t deadline_ns);

// Wait until the link to a node has space for a body, which the caller must then send at once. A full
// queue would drop it, and the groups' messages too. DT_ERR_TIMEOUT or DT_ERR_CANCELLED.
int raft_calls_pace (raft_calls_t *self, uint32_t node_id, const dt_buffer_t *body,
                     int64_t deadline_ns);

#endif // RAFT_CALLS_LINK_H
