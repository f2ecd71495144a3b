// admin_reconciler - a caller's way to the reconciler, through whichever node can reach it.
//
// The node that a caller talks to may die, be cut off, or be removed by the caller's own plan.
// The caller then turns to the other nodes of the catalog, one after another.

#ifndef ADMIN_RECONCILER_H
#define ADMIN_RECONCILER_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/service_caller.h"

// Start with the first four fields set, and the others zero.
typedef struct {
    service_caller_t *caller;
    const char *endpoints;     // Borrowed. Those of the caller's client.
    char action[64];           // What the caller is doing, for complaints.
    admin_cluster_call_t call; // Its client is the caller's, or `own`.
    cluster_catalog_t catalog; // The latest whole catalog that a node has sent.
    dt_client_t *own;          // Owned. It is connected to another node than the caller's client.
    uint32_t admitted;         // A node that may be asked although the catalog calls it new.
    size_t turns;              // How often the caller has turned to another node.
} admin_reconciler_t;

void admin_reconciler_deinit (admin_reconciler_t *self);

// Read the catalog, and wait until the caller's timeout for one that comes from a reconciler.
// Returns a code. With DT_NO_QUORUM, `catalog` is the copy of a node.
int admin_reconciler_read (admin_reconciler_t *self, uint32_t flags);

// Pause briefly, and use the next node for further calls if it answers.
void admin_reconciler_turn (admin_reconciler_t *self);

// Make a request that is safe to repeat, until it is answered for good or the caller's timeout has
// passed. Returns a code, which is DT_OUTCOME_UNKNOWN if an attempt may have taken effect.
typedef int (admin_reconciler_request_fn) (admin_cluster_call_t *call, void *context);
int admin_reconciler_ask (admin_reconciler_t *self, admin_reconciler_request_fn *request,
                          void *context);

// The same for plan_submit, with a new token.
int admin_reconciler_submit (admin_reconciler_t *self, const cluster_goal_t *goal,
                             admin_cluster_proposal_t *proposal);

// The same for plan_cancel. *plan is brought up to date.
int admin_reconciler_cancel (admin_reconciler_t *self, cluster_plan_t *plan);

// Bring *plan up to date. A plan with the id 0 stands for a move that only its source knows, by the
// plan's token. Returns a code, which is DT_NOT_FOUND if the plan is gone for good.
int admin_reconciler_poll (admin_reconciler_t *self, cluster_plan_t *plan);

// A token for a new plan or move. It is never 0.
uint64_t admin_reconciler_token (void);

// Report the code of a request as a failure, and say what to do. Returns 0 for DT_SUCCESS.
int admin_reconciler_fail (const admin_reconciler_t *self, int code);

#endif // ADMIN_RECONCILER_H
