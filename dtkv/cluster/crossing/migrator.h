// migrator - carries out the moves of subtrees for the groups that a node leads (docs/design/sharding.md).
//
// It is a group service (group_service.h). It keeps nothing that matters in memory: each decision is an
// entry in the log of a group (dtkv/core/modules/migration/dtkv_step.h), so the next leader continues the move.
//
// The order of calls is: migrator_new, create the machines, migrator_serve, raft_node_new, ...,
// raft_node_destroy, migrator_destroy.

#ifndef MIGRATOR_H
#define MIGRATOR_H

#include "dtkv/cluster/reconciler/cluster_actor.h"

typedef struct migrator migrator_t;

migrator_t *migrator_new (const dt_env_t *env);

// Accepts NULL.
void migrator_destroy (migrator_t **self_p);

// Enter the service in `node->cluster`, in front of the one that is there. `cluster` is the node's
// cluster actor, or NULL if it has no peer endpoint.
void migrator_serve (migrator_t *self, cluster_actor_t *cluster, raft_node_options_t *node);

// The dtkv_migrator_fn for all stores of the node. Any thread.
void migrator_on_migration (void *self, int change);

#endif // MIGRATOR_H
