// admin_revival - revives groups that have lost their quorum: first as a dry run, then for real.

#ifndef ADMIN_REVIVAL_H
#define ADMIN_REVIVAL_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "transport/protocol/protocol_revival.h"

typedef struct {
    protocol_revive_t request;
    int code;                     // Of dt_client.h. DT_BAD_CHANGE: the group is not lost.
    char why[CLUSTER_TEXT_BYTES]; // The reason of a failure. May be empty.
    protocol_revived_t revived;   // Set on success.
    uint64_t position; // In the log, of the entry that revives the group; 0 if it is not known.
} admin_revival_t;

typedef struct {
    // The caller sets these three.
    service_caller_t *caller;
    admin_cluster_t view; // Owned. A survey from before the revivals.
    // Report a group that was not revived. Returns a positive number.
    int (*on_failure) (service_caller_t *caller, const admin_revival_t *item);

    admin_revival_t *items; // Owned. The revivals that have not failed.
    size_t count;
    admin_link_t *peers; // Owned. For each node of the view; opened when it is needed.
    cluster_ids_t moved; // Running nodes that are not at their recorded addresses.
    uint64_t kept_rules; // The edition of the access rules that is kept; 0 if that is not known.
    bool undoes_rules;   // A node knows of access rules that the revived group lacks.
    int rc;              // Of the first failure.
} admin_revivals_t;

// Find out what the revival of a group would do. With 0, do so for all groups that are lost.
void admin_revivals_try (admin_revivals_t *self, uint32_t group);

// Revive the groups from the replicas that were tried, unless those have changed since.
void admin_revivals_carry_out (admin_revivals_t *self);

// A client of one node of the view, which `self` owns. NULL if the node does not answer.
dt_client_t *admin_revivals_peer (const admin_revivals_t *self, uint32_t node_id);

// The group that holds the access rules, or 0.
static inline uint32_t admin_revivals_rules_group (const admin_revivals_t *self)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    return catalog->rules.group ? catalog->rules.group : catalog->rules_group;
}

void admin_revivals_deinit (admin_revivals_t *self);

cluster_ids_t admin_revival_ids (const protocol_revived_nodes_t *nodes);

#endif // ADMIN_REVIVAL_H
