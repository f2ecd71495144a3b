// node_fibers - the fibers that an application runs on one thread, behind dt_fiber.h.
//
// They have a dispatcher of their own, and are all in one of its groups. The groups of dt_fiber.h are
// scopes, which nest. Other threads may only post and wake.

#ifndef NODE_FIBERS_H
#define NODE_FIBERS_H

#include <sys/queue.h>

#include "raft/engine/dt_fiber.h"

typedef struct node_fibers node_fibers_t;
typedef struct node_fiber node_fiber_t;

// All zero at first.
typedef struct node_scope {
    struct node_scope *outer;        // May be NULL.
    node_fiber_t *owner;             // It waits for the others.
    LIST_HEAD (, node_fiber) others; // The fibers that were started in it and have not ended.
    LIST_HEAD (, node_scope) inner;  // The scopes that run directly inside it.
    LIST_ENTRY (node_scope) link;    // In outer->inner.
    bool is_cancelled;               // This holds for the scopes inside it too.
} node_scope_t;

node_fibers_t *node_fibers_new (void);

// After node_fibers_run. Nulls the pointer.
void node_fibers_destroy (node_fibers_t **self_p);

// Run until node_fibers_finish was called, and all fibers and posts are done.
void node_fibers_run (node_fibers_t *self);
void node_fibers_finish (node_fibers_t *self);

// Call `fn` on their thread, outside any fiber. Only before node_fibers_finish, or while a fiber lives.
void node_fibers_post (node_fibers_t *self, dt_fiber_fn *fn, void *argument);

// Start a fiber in a scope, which may be NULL. DT_FIBER_BUSY.
int node_fibers_start (node_fibers_t *self, node_scope_t *scope, dt_fiber_fn *fn, void *argument);

// In a fiber: as dt_fiber_group_run.
int node_scope_run (node_scope_t *self, dt_fiber_fn *fn, void *argument);

// Cancel a scope that is running.
void node_scope_cancel (node_scope_t *self);

// The running fiber, if it is an application's; else NULL.
node_fiber_t *node_fiber_self (void);

// NULL unless it can be interrupted.
dt_fiber_t *node_fiber_handle (const node_fiber_t *self);

// As dt_future_new and dt_future_free. Defined in node_futures.c.
dt_fiber_t *node_fiber_handle_new (void);
void node_fiber_handle_free (dt_fiber_t **handle_p);

// Wait for node_fiber_wake. 0, DT_FIBER_TIMEOUT or DT_FIBER_CANCELLED.
int node_fiber_wait (node_fiber_t *self, uint32_t timeout_ms);

// Wake a fiber, from any thread. However its wait ends, the fiber must then take the wake-up, which
// may still be on its way.
void node_fiber_wake (node_fiber_t *self);
void node_fiber_take_wake (node_fiber_t *self);

#endif // NODE_FIBERS_H
