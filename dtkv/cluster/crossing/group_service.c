#include "dtkv/cluster/crossing/group_service.h"

#include "actors/fiber/fiber_group.h"
#include "base/dt_assert.h"

#define GONE_NS CLUSTER_MS (10000) // The catalog learns about a new group well within this time.

static void s_wake (void *argument)
{
    group_service_t *self = argument;
    self->is_woken = true;
    self->wakes++;
    fiber_condition_signal_all (self->wanted);
}

void group_service_count (group_service_t *self, int change)
{
    atomic_fetch_add (&self->stores, change);
    if (change < 0) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    if (self->fibers) {
        (void) fiber_group_post (self->fibers, s_wake, self); // It fails only if the node stops.
    }
    pthread_mutex_unlock (&self->lock);
}

static void s_set_fibers (group_service_t *self, fiber_group_t *fibers)
{
    pthread_mutex_lock (&self->lock);
    self->fibers = fibers;
    pthread_mutex_unlock (&self->lock);
}

// The node cancels this fiber when it stops. A service inspects replicas, so it needs its own.
static void s_run (void *argument, raft_calls_t *calls)
{
    group_service_t *self = argument;
    self->calls = calls;
    s_set_fibers (self, fiber_group_of (fiber_self ()));
    if (!cluster_actor_spawn (self->options.name, self->options.run, self->options.argument)) {
        fiber_fatal (DT_ERR_BUSY, "cannot start a fiber for the work between groups");
    }
    if (self->inner.run) {
        self->inner.run (self->inner.argument, calls);
    }
    while (!fiber_cancelled (fiber_self ())) {
        (void) fiber_sleep_until (FIBER_FOREVER);
    }
    s_set_fibers (self, NULL);
    self->is_stopping = true;
    s_wake (self);
}

static void s_on_message (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    group_service_t *self = argument;
    if (asked->operation != self->options.operation) {
        dt_assert (self->inner.on_message); // Without peers, only these services send messages.
        self->inner.on_message (self->inner.argument, asked, reply);
    } else if (self->cluster && !self->cluster->is_loaded) {
        // The sender was judged without the catalog's copy, which may say that it has been removed.
        reply->code = DT_ERR_NOT_READY;
    } else if (!asked->sender.is_trusted) {
        reply->code = DT_ERR_DENIED;
    } else {
        self->options.answer (self->options.argument, asked, reply);
    }
}

static void s_on_client (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    const group_service_t *self = argument;
    if (asked->operation == self->request) {
        self->serve (self->options.argument, asked, reply);
    } else if (self->inner.on_client) {
        self->inner.on_client (self->inner.argument, asked, reply);
    } else {
        cluster_actor_refuse (reply, DT_ERR_UNKNOWN_OPERATION,
                              "this node does not support operations on the cluster as a whole");
    }
}

static void s_on_client_alone (void *argument, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply)
{
    const group_service_t *self = argument;
    self->inner.on_client_alone (self->inner.argument, asked, reply);
}

static void s_on_request (void *argument, uint32_t node_id)
{
    const group_service_t *self = argument;
    self->inner.on_request (self->inner.argument, node_id);
}

void group_service_serve (group_service_t *self, cluster_actor_t *cluster,
                          raft_node_options_t *node)
{
    dt_assert (node->catalog);
    dt_assert ((cluster != NULL) == (node->peer_port != NULL));
    self->cluster = cluster;
    self->inner = node->cluster;
    self->catalog = node->catalog;
    self->node_id = node->node_id;
    node->cluster = (raft_calls_service_t){
        .argument = self,
        .run = s_run,
        .on_message = s_on_message,
        .on_client = self->inner.on_client || self->serve ? s_on_client : NULL,
        .on_client_alone = self->inner.on_client_alone ? s_on_client_alone : NULL,
        .greeting_operation = self->inner.greeting_operation,
        .on_request = self->inner.on_request ? s_on_request : NULL,
    };
}

void group_service_init (group_service_t *self, const dt_env_t *env,
                         const group_service_options_t *options)
{
    *self = (group_service_t){.options = *options, .env = env};
    self->wanted = fiber_condition_new (options->name);
    pthread_mutex_init (&self->lock, NULL);
}

void group_service_deinit (group_service_t *self)
{
    fiber_condition_destroy (&self->wanted);
    pthread_mutex_destroy (&self->lock);
}

uint32_t group_service_route (const group_service_t *self, group_route_t *route)
{
    const cluster_catalog_t *copy = self->cluster ? &self->cluster->copy : NULL;
    // A route may have been idle for long. A removed node gets no messages, but may still send some,
    // so a call to it would look slow, and not lost.
    const cluster_node_t *known = copy ? cluster_catalog_node (copy, route->node) : NULL;
    if (known && known->state == CLUSTER_NODE_REMOVED && known->id != self->node_id) {
        route->node = 0;
    }
    if (route->node == 0 && copy) {
        const cluster_group_t *listed = cluster_catalog_group (copy, route->id);
        if (listed && listed->voters.count > 0) {
            route->node = listed->voters.ids[route->searches++ % listed->voters.count];
        } else if (copy->nodes_count > 0) {
            // The group may have been created while the catalog had no quorum.
            route->node = copy->nodes[route->searches++ % copy->nodes_count].id;
        }
    }
    return copy || route->node == self->node_id ? route->node : 0;
}

// Only a catalog that has a reconciler is believed, because an outdated copy may lack a new group.
bool group_service_is_absent (const group_service_t *self, uint32_t group_id)
{
    const group_entry_t *hosted = group_catalog_find (self->catalog, group_id);
    if (hosted && hosted->state != GROUP_REMOVED) {
        return false;
    }
    const cluster_actor_t *cluster = self->cluster;
    return !cluster ||
           ((cluster->reconciler || cluster_actor_poller (cluster, CLUSTER_SILENT_NS)) &&
            !cluster_catalog_group (&cluster->copy, group_id));
}

bool group_service_is_gone (const group_service_t *self, const group_route_t *route)
{
    return route->silent_ns != 0 && fiber_now_ns () - route->silent_ns >= GONE_NS &&
           group_service_is_absent (self, route->id);
}

typedef struct {
    fiber_fn *fn;
    void *argument;
    bool is_running;
    fiber_condition_t *done; // Signalled when it has finished.
} s_apart_t;

static void s_run_apart (void *argument)
{
    s_apart_t *apart = argument;
    apart->fn (apart->argument);
    apart->is_running = false;
    fiber_condition_signal_later (apart->done);
}

void group_service_run_apart (fiber_fn *fn, void *argument)
{
    s_apart_t apart = {fn, argument, true, fiber_condition_new ("answers about groups")};
    if (cluster_actor_spawn ("group-answer", s_run_apart, &apart)) {
        while (apart.is_running) {
            if (fiber_condition_wait (apart.done, FIBER_FOREVER) == DT_ERR_CANCELLED) {
                fiber_yield ();
            }
        }
    }
    fiber_condition_destroy (&apart.done);
}
