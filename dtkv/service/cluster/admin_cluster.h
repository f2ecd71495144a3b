// admin_cluster - a client's view of the whole cluster.
//
// All calls block. They return the codes of dt_client.h, and must not be made in a callback of a
// client.

#ifndef ADMIN_CLUSTER_H
#define ADMIN_CLUSTER_H

#include "dtkv/service/cluster/admin_cluster_probe.h"

enum {
    ADMIN_CLUSTER_FRESH = 1,  // The reconciler collects new reports before it answers.
    ADMIN_CLUSTER_LOCAL = 2,  // admin_cluster_get: only the copy of the node that answers.
    ADMIN_CLUSTER_PLANS = 4,  // admin_cluster_get: only the head of the catalog and its plans.
    ADMIN_CLUSTER_SURVEY = 8, // admin_cluster_view: ask the nodes even if there is a reconciler.
    // admin_cluster_view: a survey also reads the mount points from the groups. Without this flag
    // it does so only if there is no catalog.
    ADMIN_CLUSTER_MOUNTS = 16,
    // A survey asks for the status of replicas that do not run too, and whether a node without
    // groups accepts plain connections.
    ADMIN_CLUSTER_STATES = 32,
    ADMIN_CLUSTER_BRIEF = 64, // admin_probes_ask: only the nodes' versions and lists of groups.
    // admin_cluster_view: if the nearest node has no catalog because it is an engine or is not a
    // member, the view comes from a member that has one.
    ADMIN_CLUSTER_REDIRECT = 128,
    ADMIN_CLUSTER_FOREIGN = 256, // admin_probes_ask: a node of another cluster is asked too.
    // A view with all mount points. The groups are asked too, because the catalog lacks the newest
    // ones. For a group that does not answer, the view has the catalog's.
    ADMIN_CLUSTER_ALL_MOUNTS = ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_SURVEY | ADMIN_CLUSTER_MOUNTS,
};

// All zero is empty.
//
// A node that did not answer is in the catalog with `is_up` false. A group that is known to exist,
// but whose members nobody reported, has no voters. A survey leaves `load`, `memory_bytes_max` and,
// without a catalog, `rules_group` at 0, and fills in the `version` of each node that answers.
typedef struct {
    cluster_catalog_t
        catalog;             // `reconciler` is 0 if none answered; `generation` 0 if there is none.
    int code;                // The result of cluster_get, such as DT_DENIED.
    uint32_t removed_node;   // The client's node, if it was removed from the cluster; otherwise 0.
    bool is_surveyed;        // The groups and the observed fields come from the nodes directly.
    uint32_t nodes_silent;   // Nodes that may have replicas and did not answer.
    uint32_t groups_unknown; // Groups whose members are not known.
    bool knows_mounts;       // False if some mount points could not be read.
    // No group can be missing from the view: the reconciler has listed them, or each node that any
    // group, mount point or copy of the catalog names has answered.
    bool is_complete;
    admin_probes_t probes; // What each node has said to a survey.
} admin_cluster_t;

// Replace the contents of `self` by the present state of the cluster. This is the reconciler's view
// if there is one, the principal may see it, and no node has groups that it does not list. Otherwise
// it is the result of a survey, for which any permission is enough. A survey asks the nodes concurrently,
// waits briefly for a node that is down, and starts no new request after three times
// `timeout_ms`. Fails only if no node lists its groups, with DT_DENIED or DT_TIMEOUT, and `self` is
// then empty.
//
// Node calls reach only the nodes that trust the caller, and read no mount points. So they make a
// survey only if there is no reconciler.
int admin_cluster_view (admin_cluster_t *self, const admin_cluster_source_t *source);

// The same for a caller, with ADMIN_CLUSTER_REDIRECT. A failure is reported.
int admin_cluster_see (admin_cluster_t *self, service_caller_t *caller, uint32_t flags);

// What admin_cluster_find_member asks of a node.
typedef enum {
    ADMIN_HAS_CATALOG,        // It has a copy of a catalog.
    ADMIN_HAS_ANY_RECONCILER, // It reaches a reconciler.
    ADMIN_HAS_RECONCILER,     // It reaches that of the same cluster. Only three nodes are tried.
} admin_member_need_t;

// Link to an active node of `known`, other than the nearest, whose catalog is of no earlier
// generation. If there is none, the result is false and the link is closed.
bool admin_cluster_find_member (admin_link_t *link, const admin_cluster_source_t *source,
                                const cluster_catalog_t *known, admin_member_need_t need);

// Whether a node of a view has replicas, or was admitted and has not been removed.
bool admin_cluster_is_admitted (const cluster_catalog_t *catalog, const cluster_node_t *node);

// Whether a node of a view may have replicas and did not answer.
bool admin_cluster_is_silent (const cluster_node_t *node);

// Free what the view holds, and leave it empty.
void admin_cluster_deinit (admin_cluster_t *self);

// Send cluster_get, with ADMIN_CLUSTER_FRESH, _LOCAL and _PLANS. On success, this replaces the contents
// of `catalog`. DT_UNKNOWN_OPERATION: the node is an engine, or runs alone.
int admin_cluster_get (dt_client_t *client, uint32_t timeout_ms, uint32_t flags,
                       cluster_catalog_t *catalog);
int admin_cluster_get_at (admin_link_t *link, uint32_t flags, cluster_catalog_t *catalog);

#endif // ADMIN_CLUSTER_H
