// admin_replicas - lists, creates, sets, restarts and removes a group. Each node of a roster is asked
// for itself, and what is done already is done again without harm.
//
// Failures are reported as service_caller.h says.

#ifndef ADMIN_REPLICAS_H
#define ADMIN_REPLICAS_H

#include "dtkv/service/cluster/admin_roster.h"

// Show the replicas of the group, or of all groups. Returns whether every node has answered. Then
// *rc is set, and it is a failure if none of them has the group.
bool admin_replicas_list (admin_roster_t *self, int *rc);

// Create the group with the settings of `plan`, and wait for its leader. After a failure, the plan's
// flags are 0 if the group may exist on some nodes.
int admin_replicas_create (admin_roster_t *self, dt_group_plan_t *plan);

// Whether one of the nodes would refuse that, because it once hosted a group with this id.
bool admin_replicas_were_removed (admin_roster_t *self, const dt_group_plan_t *plan);

// Change the group's settings. Returns a code. The caller frees *result_p.
int admin_replicas_set (const admin_work_t *work, const dt_group_setting_t *settings, size_t count,
                        dt_result_t **result_p);

// Restart the replicas of these nodes, or without any, those that have failed. Wait until each runs or
// has failed again. *count becomes their number.
int admin_replicas_restart (admin_roster_t *self, const dt_node_ids_t *ids, uint32_t *count);

typedef struct {
    bool keeps_state;   // Each node first takes a snapshot of the group's last state.
    bool ends_sessions; // Go on even if its sessions may own keys in a subtree that has moved.
} admin_removal_t;

// Remove the group from all nodes, unless it is mounted or takes part in a move.
int admin_replicas_remove (admin_roster_t *self, admin_removal_t how);

// Refuse if one of these nodes is a member. A rival hosts another group with the same id, in which it
// may well be one. The rivals are stored in *rivals.
int admin_replicas_refuse_members (admin_roster_t *self, const dt_node_ids_t *ids,
                                   cluster_ids_t *rivals);

// After that check, remove the replicas of these nodes, which must be on the roster.
int admin_replicas_remove_leftovers (admin_roster_t *self, const dt_node_ids_t *ids,
                                     const cluster_ids_t *rivals);

#endif // ADMIN_REPLICAS_H
