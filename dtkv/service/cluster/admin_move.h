// admin_move - moves a subtree to another group, or cancels its move.
//
// In a cluster, a plan starts and cancels the move. If there is no catalog, the move waits in the line
// of the group where its path begins. The source is asked directly if that group keeps no line, and
// about a move that runs without a plan. Such a move is shown as a plan with the id 0, whose token is
// that of the move.
//
// Call admin_move_find_plan, and if it finds none, admin_move_locate. Then cancel or resume the move, or
// else choose its target and start it.

#ifndef ADMIN_MOVE_H
#define ADMIN_MOVE_H

#include "dtkv/service/cluster/admin_reconciler.h"
#include "dtkv/service/cluster/admin_subtree.h"

typedef enum { ADMIN_MOVE_TO_GROUP, ADMIN_MOVE_TO_NEW, ADMIN_MOVE_TO_PARENT } admin_move_to_t;

typedef struct {
    // The caller sets these, and the path in plan.goal.subtree.
    admin_reconciler_t reconciler;
    const char *name; // The path as the user has written it.
    admin_move_to_t destination;
    uint32_t group;       // With ADMIN_MOVE_TO_GROUP, the target.
    dt_node_ids_t voters; // With ADMIN_MOVE_TO_NEW, those that the user has named.

    cluster_plan_t plan; // Its state is 0 until the move exists.
    bool is_carried;     // The subtree is in the target, but an earlier move takes it away.
    int catalog_code;    // Of reading the catalog. DT_UNKNOWN_OPERATION: there is none.
    protocol_subtree_check_t check; // The source's.
    protocol_subtree_check_t room;  // The target's. All zero if it has not been checked.
    dt_buffer_t enclaves;           // From the source's check, for the target's.
    dt_buffer_t warning;            // The consequences of the move, each after a blank.
    dt_result_t *result;            // Of the last request to a group.
} admin_move_t;

void admin_move_deinit (admin_move_t *self);

// Read the catalog. If a plan moves the path, take it and return true.
bool admin_move_find_plan (admin_move_t *self);

// Follow the mount points from the group of the root, and set the source and the holder. If the subtree
// is moving or waits in line, also set the target, the token and the state.
int admin_move_locate (admin_move_t *self);

// Whether the group of the path says that nothing is there that could move. Nothing is reported.
bool admin_move_lacks_subtree (admin_move_t *self);

// Cancel the move, unless this is a dry run.
int admin_move_cancel (admin_move_t *self);

// The subtree is already moving. Refuse unless that is the move which is asked for.
int admin_move_resume (const admin_move_t *self);

// Set the target, unless a new group is asked for. It is the source if the subtree is already there.
// A move changes only the mount point of the holder. So it is refused if any other mount point
// leads into the subtree, or if it would add a part of another tree to the first group's.
int admin_move_choose_target (admin_move_t *self);

// For ADMIN_MOVE_TO_NEW: make a new group the target, and create it unless this is a dry run. The target
// is the source if the subtree already has a group to itself on those voters.
int admin_move_make_target (admin_move_t *self);

// Check both groups, warn of the consequences, and start the move unless this is a dry run.
int admin_move_start (admin_move_t *self);

// The part of that which writes `warning`. It is in admin_move_warning.c.
void admin_move_write_warning (admin_move_t *self);

// Call this after reporting a refusal or failure. If the target would come twice on the way to a key, it
// names the command to run instead. It is in admin_move_advice.c.
void admin_move_advise (service_caller_t *caller, const cluster_subtree_t *subtree);

// Follow the mount points from a group once. Returns a code, which is DT_MOVED if they lead nowhere,
// as they do while they are being changed.
int admin_move_descend (admin_move_t *self, uint32_t start);

// --- admin_move_line.c: moves that wait for others

// If the path waits in the line, set the target, the token and the state, and return true.
bool admin_move_find_waiting (admin_move_t *self);

// The target of the last move that is still to carry the directory above the path; or 0.
uint32_t admin_move_find_carrier (admin_move_t *self);

// Whether an earlier move may still change what the target says about this one.
bool admin_move_is_behind (admin_move_t *self);

// Put the move in line, and wait until it has begun or says what it waits for. Returns a code. With
// DT_NOT_FOUND, the line has not taken it, and the source is to be asked directly.
int admin_move_join_line (admin_move_t *self);

// Take a move that is QUEUED out of the line. It is RUNNING afterwards if it has just begun.
int admin_move_leave_line (admin_move_t *self);

// admin_reconciler_poll for a move that has no plan.
int admin_move_poll (service_caller_t *caller, cluster_plan_t *move);

// --- admin_move_group.c: the group that is created for a move

// Keep other callers from choosing the id of a new group until admin_move_unlock_ids. Returns a code,
// which is DT_SESSION_EXISTS if another caller has been doing so for too long.
int admin_move_lock_ids (service_caller_t *caller);
void admin_move_unlock_ids (service_caller_t *caller);

// A token for a move, which tells whoever sees the move end that this group was created for it
// (protocol_subtree_has_own_target).
uint64_t admin_move_token_for_new (uint32_t group);

// Remove the target of a move that has not taken place, if it was created for the move and nothing
// else uses it. Returns whether it is gone.
bool admin_move_remove_target (service_caller_t *caller, const cluster_plan_t *move);

#endif // ADMIN_MOVE_H
