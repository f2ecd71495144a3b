// admin_subtree - asks groups about the subtrees that move between them.

#ifndef ADMIN_SUBTREE_H
#define ADMIN_SUBTREE_H

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/service/cluster/admin_link.h"
#include "transport/protocol/protocol_subtree.h"

// Send a request, and free its body. Returns a code, and replaces *result, which the caller frees.
int admin_subtree_ask (dt_client_t *client, dt_call_options_t options, dt_admin_t operation,
                       dt_buffer_t *body, dt_result_t **result);

// The same for subtree_status. *status points into *result. With NULL for that, only its numbers are
// valid.
int admin_subtree_status (dt_client_t *client, dt_call_options_t options,
                          protocol_subtree_status_t *status, dt_result_t **result);

// Update the state, the progress and the message of a move that has no plan. Returns a code, which is
// DT_NOT_FOUND if the source has begun another move.
int admin_subtree_poll (service_caller_t *caller, cluster_plan_t *move);

// A group has answered DT_MOVED with group 0 for this path, at this index. If a move is the cause, returns
// the group to ask next, which is the same group if the subtree is about to arrive. Otherwise returns 0.
uint32_t admin_subtree_next_group (service_caller_t *caller, uint32_t group, dt_bytes_t path,
                                   uint64_t index);

// Say which subtree a group is moving away, if any. False if the principal lacks the permission to ask.
bool admin_subtree_tell_move (service_caller_t *caller, uint32_t group);

// Before a group is removed: refuse if it takes part in a move. Without `ends_sessions`, also refuse
// if it has sessions that may own keys which have moved away. A group that does not answer is judged
// by the plans alone, because a broken group must remain removable.
int admin_subtree_check_removal (service_caller_t *caller, uint32_t group, bool ends_sessions);

#endif // ADMIN_SUBTREE_H
