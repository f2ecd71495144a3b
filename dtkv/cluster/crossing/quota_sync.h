// quota_sync - runs the exchange of dtkv/core/modules/quotas/dtkv_exchange.h for the groups that a node leads.
//
// It is a group service (group_service.h). Questions and answers are messages between nodes, so
// sleeping groups stay asleep.
//
// The order of calls is: quota_sync_new, create the machines, quota_sync_serve, raft_node_new, ...,
// raft_node_destroy, quota_sync_destroy.

#ifndef QUOTA_SYNC_H
#define QUOTA_SYNC_H

#include "dtkv/cluster/crossing/group_service.h"

typedef struct quota_sync quota_sync_t;

quota_sync_t *quota_sync_new (const dt_env_t *env);

// Accepts NULL.
void quota_sync_destroy (quota_sync_t **self_p);

// Enter the service in `node->cluster`, in front of the one that is there. `cluster` is the node's
// cluster actor, or NULL if it has no peer endpoint.
void quota_sync_serve (quota_sync_t *self, cluster_actor_t *cluster, raft_node_options_t *node);

// The dtkv_spans_fn for all stores of the node. Any thread.
void quota_sync_on_spans (void *self, bool spans);

// Have a group renew the figures by which it judges writes at and below a path, and wait for that. After
// a second it returns anyway. A fiber of any group service may call this, with its own `service`.
void quota_sync_renew (const group_service_t *service, uint32_t group, msgpack_slice_t path);

#endif // QUOTA_SYNC_H
