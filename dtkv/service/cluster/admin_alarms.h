// admin_alarms - tells the operator what is wrong with the nodes of a view, and what to do.

#ifndef ADMIN_ALARMS_H
#define ADMIN_ALARMS_H

#include "dtkv/service/cluster/admin_cluster.h"

// Warn of what the members of a group report about themselves, and the view's other nodes about their
// settings. states[i] is the status of member i. Returns whether there is any such alarm.
bool admin_alarms_tell (service_caller_t *caller, const dt_group_t *config,
                        const admin_node_t *states, const admin_cluster_t *view);

// Name those of the same nodes that accept connections without a key.
void admin_alarms_tell_insecure (service_caller_t *caller, const dt_group_t *config,
                                 const admin_node_t *states, const admin_cluster_t *view);

// Name the running members without a replica, from a survey with ADMIN_CLUSTER_STATES. No node repairs
// that by itself, because it cannot know whether it has voted in the group with an earlier data
// directory (docs/design/backups.md). Returns whether that explains every unavailable group.
bool admin_alarms_tell_absent (service_caller_t *caller, const admin_cluster_t *view);

// Say which nodes did not answer and which groups are not known, if the view is not complete. Also say
// if the caller's node was removed.
void admin_alarms_tell_gaps (service_caller_t *caller, const admin_cluster_t *view);

#endif // ADMIN_ALARMS_H
