// reconciler_plans - accepts plans and carries them out, on the node that leads the catalog group.
//
// One object lives for one term of leadership, in the fibers of the cluster actor. It keeps nothing
// that matters in memory: a step is recorded in the catalog before it begins and is safe to repeat,
// so the next reconciler continues where this one stopped. Plans run one at a time, oldest first.

#ifndef RECONCILER_PLANS_H
#define RECONCILER_PLANS_H

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "dtkv/cluster/catalog/cluster_catalog.h"

// A request of the client protocol, which a node carries out as if its administrator had sent it.
typedef struct {
    uint32_t node_id; // May be this node.
    uint32_t group_id;
    uint32_t operation;      // A protocol_operation_t.
    const dt_buffer_t *body; // Borrowed. NULL means nil.
    int64_t deadline_ns;
} reconciler_call_t;

// Edits a draft of the catalog without suspending. Returns false to leave the catalog unchanged.
typedef bool (reconciler_edit_fn) (void *context, cluster_catalog_t *draft);

// What plans need from the reconciler. All functions but `view` suspend the calling fiber, and
// return DT_ERR_CANCELLED or DT_ERR_NOT_LEADER once the term is over.
typedef struct {
    void *self;
    const dt_env_t *env;

    // The committed catalog with its observed fields. Valid until the fiber suspends.
    const cluster_catalog_t *(*view) (void *self);

    // Wait until the view reflects what each reachable node reports after this call has begun.
    int (*refresh) (void *self);

    // Wait until the view has changed. DT_ERR_TIMEOUT at the deadline.
    int (*wait) (void *self, int64_t deadline_ns);

    // Commit an edit of the replicated fields. Edits are made one at a time.
    int (*edit) (void *self, reconciler_edit_fn *fn, void *context);

    // Returns the reply's result code and puts its body in `reply`, or returns a negative DT_ERR_*
    // if no reply came. In that case the request may still be carried out. In place of a body, a
    // refusal may have its message followed by its reason.
    int (*call) (void *self, const reconciler_call_t *call, dt_buffer_t *reply);

    uint32_t rejoin_step; // As in cluster_actor_options_t.
} reconciler_port_t;

// Assert that an edit has changed the plans only as dtkv/README.md allows. It judges the change and not
// the catalog, which may come from another version.
void reconciler_plans_check_edit (const cluster_catalog_t *view, const cluster_catalog_t *draft);

typedef struct reconciler_plans reconciler_plans_t;

// `port` must outlive the object.
reconciler_plans_t *reconciler_plans_new (const reconciler_port_t *port);

// Call this after all fibers have left the object. Accepts NULL.
void reconciler_plans_destroy (reconciler_plans_t **self_p);

// Carry out plans, balance continuously if that is on, and tend the catalog's own group. Returns
// when the term is over or the fiber is cancelled, after the fibers that it started have ended.
void reconciler_plans_run (reconciler_plans_t *self);

// Answer plan_submit or plan_cancel, from another fiber. Returns a result code of the protocol, or a
// negative DT_ERR_*, and appends the body of the reply. The body of a refusal is its reason, a str.
int reconciler_plans_answer (reconciler_plans_t *self, uint32_t operation, const void *body,
                             size_t bytes, const char *asked_by, dt_buffer_t *reply);

// The token by which the source knows the move of a plan.
// A rebuilt catalog may use an id again, and a client may send any token. The parts are mixed as
// numbers, so that the result does not depend on the byte order.
static inline uint64_t reconciler_plans_move_token (const cluster_plan_t *plan)
{
    return (plan->token ^ plan->created_ms << 20 ^ plan->id << 1) | 1;
}

#endif // RECONCILER_PLANS_H
