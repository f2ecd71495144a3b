// admin_reconciler - a caller's way to the reconciler, through whichever node can reach it.
//
// The node that a caller talks to may die, be cut off, or be removed by the caller's own plan.
// The caller then turns to the other nodes of the catalog, one after another.

#ifndef ADMIN_RECONCILER_H
#define ADMIN_RECONCILER_H

#include "dtkv/service/cluster/admin_cluster.h"

// Start with the first two fields set, `link` from admin_link_home, and the others zero.
typedef struct {
    service_caller_t *caller;
    char action[64];           // What the caller is doing, for complaints.
    admin_link_t link;         // To the node that is asked now.
    bool is_dry_run;           // For the requests that have a dry run.
    cluster_catalog_t catalog; // The latest whole catalog that a node has sent.
    uint32_t admitted;         // A node that may be asked although the catalog calls it new.
    size_t turns;              // How often the caller has turned to another node.
    uint64_t token;            // For the plan that is submitted; 0 for a random one.
} admin_reconciler_t;

void admin_reconciler_deinit (admin_reconciler_t *self);

// Read the catalog, and wait until the caller's timeout for one that comes from a reconciler.
// Returns a code. With DT_NO_QUORUM, `catalog` is the copy of a node.
int admin_reconciler_read (admin_reconciler_t *self, uint32_t flags);

// Pause briefly, and use the next node for further calls if it answers.
void admin_reconciler_turn (admin_reconciler_t *self);

// The answer to plan_submit.
typedef struct {
    cluster_plan_t plan;   // Its id is 0 in a dry run.
    cluster_step_t *steps; // The caller frees this. There may be fewer than plan.steps_total.
    size_t steps_count;
    char warning[CLUSTER_TEXT_BYTES];
} admin_cluster_proposal_t;

// These send plan_submit, plan_cancel or cluster_set until it is answered for good or time is up, and
// report a failure. Outputs are set only on success.
int admin_reconciler_submit (admin_reconciler_t *self, const cluster_goal_t *goal,
                             admin_cluster_proposal_t *proposal);
int admin_reconciler_cancel (admin_reconciler_t *self, cluster_plan_t *plan);

typedef struct {
    const char *name;
    const char *value; // NULL restores the default.
} admin_cluster_setting_t;

// This one has no dry run.
int admin_reconciler_set (admin_reconciler_t *self, const admin_cluster_setting_t *settings,
                          size_t count);

// Bring *plan up to date. A plan with the id 0 stands for a move that only its source knows, by the
// plan's token. Returns a code, which is DT_NOT_FOUND if the plan is gone for good.
int admin_reconciler_poll (admin_reconciler_t *self, cluster_plan_t *plan);

// Found a new catalog on the nodes that are left, or only find out which those are. It is refused if
// the caller can reach a reconciler, or a node that would be left out. A failure is reported.
int admin_reconciler_rebuild (admin_reconciler_t *self, uint32_t *generation,
                              cluster_ids_t *voters);

// A token for a new plan or move. It is never 0.
uint64_t admin_reconciler_token (void);

// Report the code of a request as a failure, and say what to do. Returns 0 for DT_SUCCESS.
int admin_reconciler_fail (const admin_reconciler_t *self, int code);

#endif // ADMIN_RECONCILER_H
