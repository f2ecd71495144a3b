// dtctl_plan - the commands that act on all groups through plans, and what they share.

#ifndef DTCTL_PLAN_H
#define DTCTL_PLAN_H

#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/service/cluster/admin_reconciler.h"

enum { DTCTL_PLAN_WORDS_BYTES = 32 };

// The subcommands of `node`.
dtctl_run_fn dtctl_node_add, dtctl_node_drain, dtctl_node_remove, dtctl_node_replace,
    dtctl_node_settings;

// Connect, and set up the way to the reconciler, which borrows *caller. Returns 0, or an exit code after
// complaining. Call admin_reconciler_deinit in any case.
int dtctl_plan_connect (dtctl_t *self, dtctl_caller_t *caller, admin_reconciler_t *reconciler);

// Read --wait, and refuse the flags that contradict it. *wait_ms is UINT64_MAX without the flag.
// Returns 0, or an exit code after complaining.
int dtctl_plan_take_wait (dtctl_t *self, uint64_t *wait_ms);

// A goal in words, such as "drain node 3 --shrink".
void dtctl_plan_describe (const cluster_goal_t *goal, char text[CLUSTER_TEXT_BYTES]);

// "plan 7", or "the move" for the move of a subtree that has no plan, whose id is 0.
void dtctl_plan_name (const cluster_plan_t *plan, char text[DTCTL_PLAN_WORDS_BYTES]);

// "3/8 steps", or "40%" for the move of a subtree.
void dtctl_plan_progress (const cluster_plan_t *plan, char text[DTCTL_PLAN_WORDS_BYTES]);

// Add the fields of a plan to a record, or print a record that has only those.
void dtctl_plan_output (dtctl_output_t *out, const cluster_plan_t *plan);
void dtctl_plan_record (dtctl_t *self, const cluster_plan_t *plan);

// Add the path and the groups of a move to a record.
void dtctl_plan_output_subtree (dtctl_output_t *out, const cluster_subtree_t *subtree);

// Add the fields of a step to a record, or add all steps as one JSON array.
void dtctl_plan_output_step (dtctl_output_t *out, const cluster_step_t *step);
void dtctl_plan_output_steps (dtctl_output_t *out, const char *name, const cluster_step_t *steps,
                              size_t count);

// Show the progress of a plan until it has ended, `wait_ms` has passed, a signal has come, or no
// reconciler has answered for a minute. *plan is kept up to date. Returns 0 if the plan has ended in
// the state `wanted`, and otherwise an exit code after complaining. A plan with the id 0 stands for a
// move of a subtree that only its source knows, by the plan's token.
int dtctl_plan_follow (admin_reconciler_t *reconciler, cluster_plan_t *plan,
                       cluster_plan_state_t wanted, uint64_t wait_ms);

// Follow a plan that has just been started or cancelled, unless --no-wait is given, and print the line
// that says where it stands. Returns as dtctl_plan_follow does.
int dtctl_plan_await (dtctl_t *ctl, admin_reconciler_t *reconciler, cluster_plan_t *plan,
                      cluster_plan_state_t wanted, uint64_t wait_ms);

// Print the line that says where a plan stands, in the simple format.
void dtctl_plan_print_state (dtctl_t *self, const cluster_plan_t *plan);

// The public key of a node in hexadecimal digits; empty if it has none.
void dtctl_node_key_text (const cluster_node_t *node, char text[2 * CLUSTER_KEY_BYTES + 1]);

#endif // DTCTL_PLAN_H
