// console_view - lets dtkv/service reach the nodes of the cluster for a request to the console.

#ifndef CONSOLE_VIEW_H
#define CONSOLE_VIEW_H

#include "dtkv/server/console/api/console_clients.h"
#include "dtkv/service/cluster/admin_cluster.h"

// Who asks, and by which client.
typedef struct {
    console_clients_t *clients;
    const char *authorization;
    dt_client_t *client;
} console_asker_t;

// The source for a view of the whole cluster. It opens connections of its own, because a survey may
// need more than the console keeps. It borrows the asker.
admin_cluster_source_t console_view_source (const console_asker_t *asker);

// The source for a few nodes, with the connections that the console keeps. A dead node takes a
// second.
admin_cluster_source_t console_view_shared_source (const console_asker_t *asker);

// The configuration of a group as its leader knows it, or else as any node does. Returns a code.
// *result is the caller's, and says more about a failure.
int console_view_config (const console_asker_t *asker, uint32_t group, dt_group_t *config,
                         dt_result_t **result);

// The same. The leader is asked only while *asks_leader is true, which ends if it does not answer.
int console_view_next_config (const console_asker_t *asker, uint32_t group, dt_group_t *config,
                              bool *asks_leader, dt_result_t **result);

#endif // CONSOLE_VIEW_H
