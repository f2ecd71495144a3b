// admin_replicas - creates, sets, restarts and removes a group. Each node is asked for itself, and
// what is done already is done again without harm.
//
// Failures are reported as service_caller.h says. The work needs a `show`.

#ifndef ADMIN_REPLICAS_H
#define ADMIN_REPLICAS_H

#include "dtkv/service/cluster/admin_work.h"

// The nodes that can be asked, and their parts in the group.
typedef struct {
    const dt_group_node_t *nodes; // Borrowed.
    uint32_t count;
    dt_node_ids_t voters, observers; // Both are empty if no node has reported them.
    dt_node_ids_t waiting;           // They get a new group, and wait until its members add them.
    uint32_t leader;                 // 0 if it is not known.
    uint64_t read_only; // The index since which the group takes no writes; 0 if it takes them.
} admin_replicas_t;

// Create the group with the settings of `plan`, and wait for its leader.
int admin_replicas_create (admin_work_t *work, const admin_replicas_t *self, dt_group_plan_t *plan);

// Whether one of the nodes would refuse that, because it once hosted a group with this id.
bool admin_replicas_were_removed (const admin_work_t *work, const admin_replicas_t *self,
                                  const dt_group_plan_t *plan);

// Change the group's settings. Returns a code. The caller frees *result_p.
int admin_replicas_set (const admin_work_t *work, const dt_group_setting_t *settings, size_t count,
                        dt_result_t **result_p);

// Restart one replica, and wait until it runs or has failed again. See admin_work_conclude.
void admin_replicas_restart (admin_work_t *work, const dt_group_node_t *node);

// Remove the group from all nodes. With `keeps_state`, each first takes a snapshot of its last state.
int admin_replicas_remove (admin_work_t *work, const admin_replicas_t *self, bool keeps_state);

// Remove the replicas of nodes that are not members. Each id is that of one of the nodes.
int admin_replicas_remove_leftovers (admin_work_t *work, const admin_replicas_t *self,
                                     const dt_node_ids_t *ids);

#endif // ADMIN_REPLICAS_H
