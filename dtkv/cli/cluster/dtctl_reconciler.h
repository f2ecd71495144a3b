// dtctl_reconciler - a command's way to the reconciler, through whichever node can reach it.
//
// The node that a command talks to may die, be cut off, or be removed by the command's own plan.
// The command then turns to the other nodes of the catalog, one after another.

#ifndef DTCTL_RECONCILER_H
#define DTCTL_RECONCILER_H

#include "dtkv/cli/cluster/dtctl_view.h"

typedef struct {
    dtctl_t *ctl;
    admin_cluster_call_t call; // Its client is the command's, or `own`.
    cluster_catalog_t catalog; // The latest whole catalog that a node has sent.
    dt_client_t *own;          // Owned. It is connected to another node than the command's client.
    uint32_t admitted;         // A node that may be asked although the catalog calls it new.
    size_t turns;              // How often the command has turned to another node.
} dtctl_reconciler_t;

// Connect. Returns 0, or an exit code after complaining. Call dtctl_reconciler_deinit in any case.
int dtctl_reconciler_init (dtctl_reconciler_t *self, dtctl_t *ctl);
void dtctl_reconciler_deinit (dtctl_reconciler_t *self);

// Read the catalog, and wait until the command's timeout for one that comes from a reconciler.
// Returns a code. With DT_NO_QUORUM, `catalog` is the copy of a node.
int dtctl_reconciler_read (dtctl_reconciler_t *self, uint32_t flags);

// Whether another node, or the same node later, may give a better answer than this code.
bool dtctl_reconciler_may_recover (int code);

// Pause briefly, and use the next node for further calls if it answers.
void dtctl_reconciler_turn (dtctl_reconciler_t *self);

// Make a request that is safe to repeat, until it is answered for good or the command's timeout has
// passed. Returns a code, which is DT_OUTCOME_UNKNOWN if an attempt may have taken effect.
typedef int (dtctl_reconciler_request_fn) (admin_cluster_call_t *call, void *context);
int dtctl_reconciler_ask (dtctl_reconciler_t *self, dtctl_reconciler_request_fn *request,
                          void *context);

// Complain about the code of a request, and say what to do. Returns the exit code.
int dtctl_reconciler_fail (const dtctl_reconciler_t *self, int code);

#endif // DTCTL_RECONCILER_H
