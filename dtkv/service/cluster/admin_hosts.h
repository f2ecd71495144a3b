// admin_hosts - the groups on nodes older than 0.3.0, as a newer node has heard of them.
//
// An older node does not report to the catalog. If it shares no group with the others, all that
// leads to it is the list of its groups, which it sends to the nodes in its setting `members`. They
// keep the latest list until they restart, so it may be outdated if the older node is down.

#ifndef ADMIN_HOSTS_H
#define ADMIN_HOSTS_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/cluster/cluster_catalog.h"

typedef struct {
    uint32_t group;
    uint32_t node;                        // The older node that says that it hosts the group.
    char service[CLUSTER_ENDPOINT_BYTES]; // Where clients reach that node; empty if not known.
} admin_host_t;

// All zero is empty. A group appears once for each of its older nodes.
typedef struct {
    admin_host_t *items; // Owned.
    size_t count;
} admin_hosts_t;

// Whether a version is known to be older than 0.3.0.
bool admin_hosts_is_old (const char *version);

void admin_hosts_deinit (admin_hosts_t *self);

// Append a copy of the item, unless the list has that group on that node already.
void admin_hosts_add (admin_hosts_t *self, const admin_host_t *host);

// Add the groups on older nodes from the body of a reply to group_list.
void admin_hosts_read (admin_hosts_t *self, const void *body, size_t bytes);

// As dt_client_group_list, and add the groups on older nodes to `self`. The result lists them too,
// with the state PROTOCOL_GROUP_ELSEWHERE. The caller frees it, also after a failure.
int admin_hosts_ask (admin_hosts_t *self, dt_client_t *client, const dt_call_options_t *options,
                     dt_result_t **result_p);

// Whether the catalog lacks the group, although it was not given up and its node was not removed.
bool admin_host_is_unlisted (const admin_host_t *self, const cluster_catalog_t *catalog);

#endif // ADMIN_HOSTS_H
