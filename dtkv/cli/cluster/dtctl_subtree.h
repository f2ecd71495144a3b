// dtctl_subtree - what commands need to know about subtrees that move between groups.
//
// Call dtctl_connect first. A move that has no plan is shown as a plan with the id 0, whose token is
// that of the move.

#ifndef DTCTL_SUBTREE_H
#define DTCTL_SUBTREE_H

#include "dtkv/cli/cluster/dtctl_view.h"
#include "transport/protocol/protocol_subtree.h"

// Add the path and the groups of a move to a record.
void dtctl_subtree_output (dtctl_output_t *out, const cluster_subtree_t *subtree);

// The requests of docs/PROTOCOL.md. They return a code, and replace *result, which the caller frees.

// subtree_check, sent to the source or the target.
int dtctl_subtree_check (dtctl_t *self, uint32_t group, const cluster_subtree_t *subtree,
                         protocol_subtree_check_t *check, dt_result_t **result);

// subtree_move and subtree_cancel, for a move without a plan.
int dtctl_subtree_start (dtctl_t *self, const cluster_plan_t *move, dt_result_t **result);
int dtctl_subtree_cancel (dtctl_t *self, const cluster_plan_t *move, dt_result_t **result);

// Follow the mount points from the command's group to the path in move->goal.subtree, and set the
// source and the holder. If the subtree is moving, also set the target, the token and the state;
// otherwise the state is 0. Returns 0, or an exit code after complaining.
int dtctl_subtree_locate (dtctl_t *self, cluster_plan_t *move);

// Complain about a request of move-subtree that has failed, and return the exit code.
int dtctl_subtree_fail (const cluster_subtree_t *subtree, int code, const dt_result_t *result);

// A move changes only the mount point of the holder. Refuse it if any other mount point leads into the
// subtree, or if it would add the subtree of another tree to the first group's. `target` is 0 if it is
// not known yet. Returns 0, or an exit code after complaining.
int dtctl_subtree_check_mounts (dtctl_t *self, const cluster_subtree_t *subtree, uint32_t target);

// Update the state, the progress and the message of a move without a plan. Returns a code, which is
// DT_NOT_FOUND if the source has begun another move.
int dtctl_subtree_poll (dtctl_t *self, cluster_plan_t *move);

// A group has answered MOVED with group 0 for this path, at this index. Returns the group to ask next if that is
// because of a move, which is the same group if the subtree is about to arrive. Otherwise returns 0.
uint32_t dtctl_subtree_next_group (dtctl_t *self, uint32_t group, dt_bytes_t path, uint64_t index);

// Say on standard error which subtree a group is moving away, if any. False if the principal lacks
// the permission to ask.
bool dtctl_subtree_tell_move (dtctl_t *self, uint32_t group);

// Before `group rm`: refuse a group that takes part in a move, and warn about sessions that may own
// keys which have moved away. Returns 0, or an exit code after complaining. A group that does not
// answer is judged by the plans alone, because a broken group must remain removable.
int dtctl_subtree_check_removal (dtctl_t *self, uint32_t group);

// For `--to new`: set subtree->target to a new group, which is created unless --dry-run is given. If
// the subtree already has a group to itself, on the voters that --voters names, the target is the
// source. Returns 0, or an exit code after complaining.
int dtctl_subtree_make_target (dtctl_t *self, cluster_subtree_t *subtree);

#endif // DTCTL_SUBTREE_H
