// group_service - what the services have in common that work between the leaders of groups.
//
// Such a service runs in the actor of raft/hosting/raft_calls.h, next to the cluster actor if the node
// has one. It waits without a timer until a replica on this node has work for it. The node's copy of the
// catalog says where other groups are, and the catalog's quorum is not needed.

#ifndef GROUP_SERVICE_H
#define GROUP_SERVICE_H

#include <stdatomic.h>

#include "dtkv/cluster/reconciler/cluster_actor_internal.h"

typedef struct {
    const char *name;             // Of its main fiber.
    void *argument;               // For the two functions.
    fiber_fn *run;                // It is never cancelled, and returns once `is_stopping` is set.
    raft_call_handler_fn *answer; // Takes the messages of trusted nodes
    uint32_t operation;           // that have this cluster_message_t.
} group_service_options_t;

typedef struct {
    group_service_options_t options;
    const dt_env_t *env;
    cluster_actor_t *cluster;       // NULL on a node without a peer endpoint.
    raft_calls_service_t inner;     // The service behind this one; may be all zero.
    const group_catalog_t *catalog; // The groups of this node.
    raft_calls_t *calls;
    raft_call_handler_fn *serve; // The owner may set it. It takes the requests of clients
    uint32_t request;            // that have this protocol_operation_t.

    atomic_long stores;    // Those on this node that have work for the service.
    pthread_mutex_t lock;  // Guards `fibers`.
    fiber_group_t *fibers; // Where other threads post a wake-up; NULL unless the service runs.

    fiber_condition_t *wanted; // Signalled when there is work, and when the node stops.
    uint64_t wakes;            // How often that has happened.
    uint32_t node_id;
    bool is_woken; // A store has asked for work since the service last cleared this.
    bool is_stopping;
} group_service_t;

// How to reach another group. Start with its id, and the rest zero.
typedef struct {
    uint32_t id;
    uint32_t node;     // The node to ask next; 0 if the leader has to be searched for.
    uint32_t searches; // Selects the next node to try.
    int64_t silent_ns; // Since when the group has not answered; 0 if it has.
} group_route_t;

void group_service_init (group_service_t *self, const dt_env_t *env,
                         const group_service_options_t *options);
void group_service_deinit (group_service_t *self);

// Enter the service in `node->cluster`, in front of the one that is there.
void group_service_serve (group_service_t *self, cluster_actor_t *cluster,
                          raft_node_options_t *node);

// Add to the number of stores that have work, and wake the service unless it falls. Any thread.
void group_service_count (group_service_t *self, int change);

// The node to ask about a group; 0 if there is none to try.
uint32_t group_service_route (const group_service_t *self, group_route_t *route);

// Whether a group is neither on this node nor in a catalog that is being kept up to date.
bool group_service_is_absent (const group_service_t *self, uint32_t group_id);

// Call a function in a fiber of its own, and wait for it. The node cancels the handler of a message
// when it stops, and a fiber that inspects replicas must never be cancelled.
void group_service_run_apart (fiber_fn *fn, void *argument);

// Whether a group has long been silent, and is neither on this node nor in the catalog. A catalog that
// was rebuilt lacks the groups whose nodes are all down, so this is no proof that it has been removed.
bool group_service_is_gone (const group_service_t *self, const group_route_t *route);

#endif // GROUP_SERVICE_H
