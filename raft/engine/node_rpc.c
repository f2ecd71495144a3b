#include "raft/engine/node_rpc.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <time.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/engine/node_fibers.h"
#include "raft/machine/dt_machine.h"
#include "transport/net/net_rpc.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    WATCH_MS = 10
}; // How soon a call is cancelled. A port does not announce that a client has gone.

_Static_assert (DT_RPC_BYTES_MAX == NET_RPC_BYTES_MAX, "the header states the port's limit");

typedef struct {
    dt_rpc_fn *fn; // NULL: the number has none.
    void *argument;
} s_handler_t;

typedef struct s_call {
    LIST_ENTRY (s_call) link; // In rpc->running.
    node_rpc_t *rpc;          // Borrowed.
    s_handler_t handler;      // Of its number.
    net_requests_t *request;  // Owned until it is answered.
    msgpack_slice_t payload;  // In the request.
    node_scope_t scope;       // Its fibers.
    int cancelled_by;         // What s_obstacle said when the node cancelled it, or 0.
    int result;               // Of the handler.
    dt_buffer_t reply;        // Owned.
} s_call_t;

struct node_rpc {
    net_rpc_t port;               // First.
    const dt_env_t *env;          // Borrowed.
    pthread_mutex_t lock;         // Guards the next four, until is_stopping is set.
    atomic_bool is_stopping;      // Nothing is posted or registered any more.
    s_handler_t *handlers;        // Owned: one for each number. NULL before the first.
    node_fibers_t *fibers;        // Owned. NULL unless the thread has to be joined.
    pthread_t thread;             // Only it uses the rest.
    LIST_HEAD (, s_call) running; // The calls whose handlers have begun.
    size_t calls;                 // Those that have a fiber.
    bool is_watched;              // A fiber runs s_watch.
};

// Why a call should not go on, or 0.
static int s_obstacle (const s_call_t *call)
{
    const dt_env_t *env = call->rpc->env;
    if (call->rpc->is_stopping) {
        return DT_ERR_STOPPING;
    }
    const bool is_awaited = env->now_ns (env) < call->request->deadline_ns &&
                            !transport_presence_is_gone (&call->request->clients->presence);
    return is_awaited ? 0 : DT_ERR_TIMEOUT;
}

static void s_watch (void *argument)
{
    node_rpc_t *self = argument;
    while (self->calls > 0) {
        for (s_call_t *call = LIST_FIRST (&self->running); call; call = LIST_NEXT (call, link)) {
            if (call->cancelled_by == 0 && (call->cancelled_by = s_obstacle (call)) != 0) {
                node_scope_cancel (&call->scope);
            }
        }
        (void) dt_fiber_sleep (WATCH_MS);
    }
    self->is_watched = false;
}

static void s_end (s_call_t *call, const net_answer_t *answer)
{
    net_rpc_answer (&call->request, answer);
    dt_buffer_deinit (&call->reply);
    free (call);
}

static void s_fail (s_call_t *call, int rc, const char *text)
{
    s_end (call, &(net_answer_t){.code = rc, .text = text});
}

static void s_succeed (s_call_t *call)
{
    const bool fits = call->reply.bytes <= (size_t) DT_RPC_BYTES_MAX;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_int (&body, fits ? call->result : DT_MACHINE_TOO_BIG);
    msgpack_write_bin (&body, call->reply.data, fits ? (uint32_t) call->reply.bytes : 0);
    s_end (call, &(net_answer_t){.body = body.data, .body_bytes = body.bytes});
    dt_buffer_deinit (&body);
}

static void s_handle (void *argument)
{
    s_call_t *call = argument;
    call->result = call->handler.fn (call->handler.argument, call->payload.data,
                                     call->payload.bytes, &call->reply);
}

static void s_serve (void *argument)
{
    s_call_t *call = argument;
    const int rc = s_obstacle (call);
    if (rc == 0) {
        LIST_INSERT_HEAD (&call->rpc->running, call, link);
        (void) node_scope_run (&call->scope, s_handle, call); // A handler may cancel itself.
        LIST_REMOVE (call, link);
    }
    call->rpc->calls--;
    if (rc != 0) {
        s_fail (call, rc, "the call was still waiting for other handlers, and did not run");
    } else if (call->cancelled_by == DT_ERR_STOPPING) {
        s_fail (call, DT_ERR_OUTCOME_UNKNOWN, "the handler was cancelled: the node is stopping");
    } else if (call->cancelled_by != 0) {
        s_fail (call, DT_ERR_OUTCOME_UNKNOWN, "the handler was cancelled: the call timed out");
    } else {
        s_succeed (call);
    }
}

static void s_on_call (void *argument)
{
    s_call_t *call = argument;
    node_rpc_t *self = call->rpc;
    if (!self->is_watched) {
        self->is_watched = node_fibers_start (self->fibers, NULL, s_watch, self) == 0;
    }
    if (self->is_watched && node_fibers_start (self->fibers, NULL, s_serve, call) == 0) {
        self->calls++;
    } else {
        s_fail (call, DT_ERR_BUSY, "the node's handlers have too many fibers; try again");
    }
}

static int s_offer (net_rpc_t *port, net_requests_t *request, uint16_t number,
                    msgpack_slice_t payload)
{
    node_rpc_t *self = (node_rpc_t *) port;
    int rc = 0;
    pthread_mutex_lock (&self->lock);
    if (self->is_stopping) {
        rc = DT_ERR_STOPPING;
    } else if (!self->handlers || !self->handlers[number].fn) {
        rc = DT_ERR_UNKNOWN_OPERATION;
    } else {
        const s_call_t call = {
            .rpc = self, .handler = self->handlers[number], .request = request, .payload = payload};
        node_fibers_post (self->fibers, s_on_call, dt_memdup (&call, sizeof call));
    }
    pthread_mutex_unlock (&self->lock);
    return rc;
}

node_rpc_t *node_rpc_new (net_common_t *ports)
{
    node_rpc_t *self = dt_zalloc (1, sizeof *self);
    self->port.offer = s_offer;
    self->env = ports->env;
    pthread_mutex_init (&self->lock, NULL);
    atomic_store (&ports->rpc, &self->port);
    return self;
}

static void *s_thread (void *argument)
{
    node_rpc_t *self = argument;
    pthread_setname_np (pthread_self (), "dt-rpc");
    pthread_mutex_lock (&self->lock); // Until s_start has made the fibers.
    pthread_mutex_unlock (&self->lock);
    node_fibers_run (self->fibers);
    return NULL;
}

// Like the node's other threads, it takes no signals.
static int s_start (node_rpc_t *self)
{
    sigset_t all, before;
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    const int error = pthread_create (&self->thread, NULL, s_thread, self);
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    if (error != 0) {
        return DT_ERR_BUSY;
    }
    self->fibers = node_fibers_new ();
    self->handlers = dt_zalloc (UINT16_MAX + 1, sizeof *self->handlers);
    return 0;
}

int node_rpc_register (node_rpc_t *self, uint16_t number, dt_rpc_fn *fn, void *argument)
{
    pthread_mutex_lock (&self->lock);
    int rc = self->is_stopping ? DT_ERR_STOPPING : self->handlers ? 0 : s_start (self);
    if (rc == 0 && self->handlers[number].fn) {
        rc = DT_ERR_IN_USE;
    } else if (rc == 0) {
        self->handlers[number] = (s_handler_t){fn, argument};
    }
    pthread_mutex_unlock (&self->lock);
    return rc;
}

static void s_on_stop (void *fibers)
{
    node_fibers_finish (fibers);
}

int node_rpc_stop (node_rpc_t *self, uint32_t timeout_ms)
{
    pthread_mutex_lock (&self->lock);
    const bool was_stopping = atomic_exchange (&self->is_stopping, true);
    pthread_mutex_unlock (&self->lock);
    if (!self->fibers) {
        return 0;
    }
    if (!was_stopping) {
        node_fibers_post (self->fibers, s_on_stop, self->fibers);
    }
    const int64_t until_ms = self->env->wall_ms (self->env) + timeout_ms;
    const struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    if (pthread_timedjoin_np (self->thread, NULL, &until) != 0) {
        dt_log_error (self->env, "stop", "gave up waiting for an RPC handler");
        return DT_ERR_TIMEOUT;
    }
    node_fibers_destroy (&self->fibers);
    return 0;
}

void node_rpc_destroy (node_rpc_t **self_p)
{
    node_rpc_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        pthread_mutex_destroy (&self->lock);
        free (self->handlers);
        free (self);
    }
}
