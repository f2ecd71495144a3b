// admin_group - what a group's configuration says of its members. Pure.

#ifndef ADMIN_GROUP_H
#define ADMIN_GROUP_H

#include "dtkv/client/dt_client_group.h"

// What a member is: "leader", "voter", "observer", and while a change is under way "leaving",
// "joining".
const char *admin_group_role (const dt_group_t *config, uint32_t id);

// How the leader finds a member: "-" for itself, "?", "repairing", "silent" or the member's `state`.
const char *admin_group_state (const dt_group_t *config, const dt_group_node_t *member);

// Whether the group takes no writes.
bool admin_group_is_read_only (const dt_group_t *config);

// A member's record. If the node is not a member, only the id is set.
dt_group_node_t admin_group_member (const dt_group_t *config, uint32_t id);

// Whether a configuration is the leader's own answer.
bool admin_group_is_from_leader (const dt_group_t *config);

// The index up to which the log is known to reach.
uint64_t admin_group_last (const dt_group_t *config);

// How many more voters may fail than those that are not well, during a change, too: less than 0 if
// there is no quorum.
int admin_group_spare (const dt_group_t *config, const dt_node_ids_t *well);

// The members that are alive, as the leader sees it.
dt_node_ids_t admin_group_alive (const dt_group_t *config);

// Whether a quorum of these voters is alive, as the leader sees it.
bool admin_group_lives (const dt_group_t *config, const dt_node_ids_t *voters);

#endif // ADMIN_GROUP_H
