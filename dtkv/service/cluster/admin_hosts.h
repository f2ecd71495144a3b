// admin_hosts - what a view of the cluster has to do about nodes older than 0.3.0.
//
// An older node does not report to the catalog. If it shares no group with the others, all that
// leads to it is the list of its groups, which it sends to the nodes in its setting `members`. They
// keep the latest list until they restart, so it may be outdated if the older node is down.

#ifndef ADMIN_HOSTS_H
#define ADMIN_HOSTS_H

#include "dtkv/cluster/cluster_catalog.h"
#include "dtkv/service/cluster/admin_link.h"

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

// Send group_list, and add the groups on older nodes to `self`. The link's result lists them too,
// and also the groups that were removed from the node, unless the node itself is older.
int admin_hosts_ask (admin_hosts_t *self, admin_link_t *link);

// Whether the catalog lacks the group, although it was not given up and its node was not removed.
bool admin_host_is_unlisted (const admin_host_t *self, const cluster_catalog_t *catalog);

// Append a copy of each item of `other` that the list does not have yet.
void admin_hosts_merge (admin_hosts_t *self, const admin_hosts_t *other);

// Move the unlisted groups of those older nodes that do not answer into a surveyed catalog.
void admin_hosts_fold (admin_hosts_t *self, cluster_catalog_t *catalog);

// Set the version of each admitted node that is up to the version that it runs now, because a node
// that was downgraded does not report. Returns an unlisted group that any of these nodes has heard
// of; its `group` is 0 if there is none.
admin_host_t admin_hosts_check (const admin_cluster_source_t *source, cluster_catalog_t *catalog);

// Whether a reconciler's catalog may lack older nodes or their groups, so that a survey is needed.
// This may call admin_hosts_check.
bool admin_hosts_may_be_missing (const admin_cluster_source_t *source, cluster_catalog_t *catalog);

#endif // ADMIN_HOSTS_H
