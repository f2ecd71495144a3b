// console_view - a cluster as its nodes tell it, each for itself.

#ifndef CONSOLE_VIEW_H
#define CONSOLE_VIEW_H

#include "dtkv/client/dt_client_group.h"
#include "dtkv/console/api/console_clients.h"
#include "dtkv/service/cluster/admin_node.h"

enum { CONSOLE_GROUPS_MAX = 16 }; // in one view

typedef struct {
    uint32_t id;
    dt_group_t config;                      // the leader's, if it answers
    admin_node_t nodes[DT_GROUP_NODES_MAX]; // in the order of config.members
    uint64_t reach;                         // the highest index that one of them has applied
} console_group_t;

// A node, whatever groups it has.
typedef struct {
    dt_group_node_t place; // only id, peer and service are set
    bool answers;
    bool insecure;
    char version[64];
} console_node_t;

typedef struct {
    uint32_t groups_count;
    console_group_t groups[CONSOLE_GROUPS_MAX];
    uint32_t nodes_count;
    console_node_t nodes[DT_GROUP_NODES_MAX];
} console_view_t;

// Who asks, and by which client.
typedef struct {
    console_clients_t *clients;
    const char *authorization;
    dt_client_t *client;
} console_asker_t;

// Ask all nodes of these groups at once; a dead one takes a second. Returns a code; *result, the
// caller's, says more about one that is no success. The view is zeroed before.
int console_view_ask (console_view_t *self, const console_asker_t *asker, const uint32_t *groups,
                      uint32_t count, dt_result_t **result);

// The configuration of a group as its leader knows it, or whoever answers. A code, as above.
int console_view_config (const console_asker_t *asker, uint32_t group, dt_group_t *config,
                         dt_result_t **result);

#endif // CONSOLE_VIEW_H
