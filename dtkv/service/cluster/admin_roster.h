// admin_roster - finds the nodes that a piece of work asks, each for itself at its own address.

#ifndef ADMIN_ROSTER_H
#define ADMIN_ROSTER_H

#include "dtkv/service/cluster/admin_work.h"

// Start with `work` set, and the rest zero. A `work.group` of 0 stands for all groups.
typedef struct {
    admin_work_t work;
    dt_group_node_t *nodes; // Owned. They move when a node is added.
    uint32_t count;
    dt_node_ids_t voters, observers; // Of the group, or of a new one. Empty if nobody has said.
    dt_node_ids_t waiting;           // They get a new group, and wait until its members add them.
    uint32_t leader;                 // 0 if it is not known.
    uint64_t read_only; // The index since which the group takes no writes; 0 if it takes them.
} admin_roster_t;

void admin_roster_deinit (admin_roster_t *self);

// NULL if the node is not on the roster.
const dt_group_node_t *admin_roster_find (const admin_roster_t *self, uint32_t id);

// Whether a node is one of `voters` and `observers`.
bool admin_roster_is_member (const admin_roster_t *self, uint32_t id);

// The functions that add nodes pass over those that are on the roster or have no address.
void admin_roster_add (admin_roster_t *self, const dt_group_node_t *node);
void admin_roster_add_members (admin_roster_t *self, const dt_group_t *config);

// Add the members of the caller's group. If that group has failed or there is none, add the nodes at
// the caller's endpoints. A failure is reported.
int admin_roster_begin (admin_roster_t *self);

// Add the members of the work's group, and set the fields about it, as the first node of the roster
// that has the group reports them. Those in `but` are not asked.
void admin_roster_learn (admin_roster_t *self, const dt_node_ids_t *but);

// Add these nodes, if the cluster has their addresses. Returns the first that it lacks, or 0.
uint32_t admin_roster_look_up (admin_roster_t *self, const dt_node_ids_t *ids);

// Add the other nodes of the cluster that have to do with the work's group.
void admin_roster_add_involved (admin_roster_t *self);

// Learn of the group, and only if no node of the roster reports it, add those that are involved.
void admin_roster_add_hosts (admin_roster_t *self);

// Add every node that has replicas or was admitted. The caller frees `view`, which stays empty if no
// node answers.
void admin_roster_add_admitted (admin_roster_t *self, admin_cluster_t *view);

// Name the nodes of that view which are not on the roster. It fails if one of them is admitted.
int admin_roster_tell_left_out (const admin_roster_t *self, const admin_cluster_t *view);

// The id and the addresses of a node of the catalog.
dt_group_node_t admin_roster_place (const cluster_node_t *node);

#endif // ADMIN_ROSTER_H
