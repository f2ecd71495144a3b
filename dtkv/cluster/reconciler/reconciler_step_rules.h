// reconciler_step_rules - decides what a step does next, given the group's configuration. Pure.
//
//     recorded --> CHECKED --(add an observer)--> JOINED --(catch up, swap)--> done
//         |           |                             |
//         +-----------+-------------> UNDO <--------+
//                                      +--(remove the observer)--> undone
//
// A step that is being undone is done all the same if its swap has gone through.
//
// The configuration alone cannot tell the step's own work from an operator's. The step's marks
// can: each is committed to the catalog before the change that it permits.

#ifndef RECONCILER_STEP_RULES_H
#define RECONCILER_STEP_RULES_H

#include "dtkv/cluster/reconciler/reconciler_step_config.h"

// Bits of cluster_step_t.marks. They are stored.
enum {
    RECONCILER_MARK_CHECKED = 1,      // The step fitted the group, and may have changed it since.
    RECONCILER_MARK_OBSERVER = 2,     // `from` was an observer then, so `to` will be one.
    RECONCILER_MARK_KEEPS_TARGET = 4, // `to` was an observer then, so undoing does not remove it.
    RECONCILER_MARK_JOINED = 8,       // `to` has been a member, or there is no `to`.
    RECONCILER_MARK_UNDO = 16,        // The step has been given up.
    RECONCILER_MARK_STRANDED = 32,  // `to` was removed after the swap, so `from` is left over too.
    RECONCILER_MARK_UNSWAPPED = 64, // Undoing has found no swap, so `from` keeps its replica.
};

typedef enum {
    RECONCILER_ACTION_WAIT,     // Nothing can be done now, as `why` says.
    RECONCILER_ACTION_CATCH_UP, // The same, but the target is at work, which may take long.
    RECONCILER_ACTION_HOLD,     // The same, until an operator gives the target more memory.
    RECONCILER_ACTION_MARK,     // Record `marks`.
    RECONCILER_ACTION_JOIN,     // Give the target a replica, and then change the group to `lists`.
    RECONCILER_ACTION_CHANGE,   // Change the group to `lists`.
    RECONCILER_ACTION_TRANSFER, // Transfer leadership to the target.
    RECONCILER_ACTION_GIVE_UP,  // Undo the step and plan again, as `why` says.
    RECONCILER_ACTION_BACK_OFF, // The same, but the cause will last, so the plan pauses first.
    RECONCILER_ACTION_FAIL,     // Undo the step and fail the plan, as `why` says.
    RECONCILER_ACTION_DONE,     // Delete the replica on `leftover`, and end the step.
    RECONCILER_ACTION_UNDONE,   // The same, but the step has achieved nothing.
} reconciler_action_t;

typedef struct {
    reconciler_action_t action;
    uint32_t marks;           // The bits to add.
    uint32_t leftover;        // A node that is not a member, or 0.
    reconciler_lists_t lists; // What the group is to have.
    char why[CLUSTER_TEXT_BYTES];
} reconciler_decision_t;

// `config` comes from the group's leader.
reconciler_decision_t reconciler_step_decide (const cluster_step_t *step,
                                              const reconciler_config_t *config);

#endif // RECONCILER_STEP_RULES_H
