#include "dtkv/cluster/crossing/cross_service.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_admission.h"
#include "dtkv/cluster/crossing/cross_coordinator.h"
#include "dtkv/cluster/crossing/cross_figures.h"
#include "dtkv/cluster/crossing/cross_links.h"
#include "dtkv/cluster/crossing/cross_orphans.h"
#include "dtkv/cluster/crossing/cross_pause.h"
#include "dtkv/cluster/crossing/cross_search.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "raft/hosting/raft_calls_actor.h"
#include "transport/protocol/protocol_holds.h"
#include "transport/protocol/protocol_operation.h"

struct cross_service {
    group_service_t service; // It counts the stores that have holds.
    cross_port_t port;
    cross_routes_t routes;
    cross_links_t links;
    cross_coordinator_t *coordinator;
    cross_admission_t admission; // A request waits here first,
    cross_pause_t pause;         // and then here.
    cross_figures_t figures;
    net_replies_t *replies; // Not sent yet; or NULL.
    bool is_searching;      // For orphans.
    dt_by_id_t orphans;     // Those that wait for a reply.

    pthread_mutex_t lock; // Guards the next two.
    dt_buffer_t inbox;    // A run of cross_arrival_t.
    bool has_stopped;
};

// --- the port --------------------------------------------------------------------------------------

static void s_send (void *self, uint32_t group, const dtkv_cross_step_t *step, cross_heard_fn *fn,
                    void *argument)
{
    cross_links_send (&((cross_service_t *) self)->links, group, step, fn, argument);
}

static void s_send_replies (cross_service_t *self)
{
    if (self->replies) {
        net_replies_send (&self->replies, raft_calls_actor (self->service.calls), NULL);
    }
}

static void s_answer (void *argument, const net_requests_t *request, const net_answer_t *answer)
{
    cross_service_t *self = argument;
    const net_replies_t *open = self->replies;
    if (open && (open->net != request->net || open->group_id != request->group_id ||
                 open->group_life != request->group_life)) {
        s_send_replies (self);
    }
    if (!self->replies) {
        self->replies = net_replies_new ();
    }
    cross_admission_end (&self->admission, request);
    net_replies_add (self->replies, request, 0, answer);
    // The work was done in other entries. Without a figure, a worker could have only one commit in flight.
    if (request->items->weight.is_open_ended) {
        net_replies_note_work (self->replies, 0);
    }
}

static void s_postpone (void *argument, net_requests_t *request)
{
    cross_service_t *self = argument;
    cross_admission_end (&self->admission, request);
    cross_admission_add (&self->admission, (cross_arrival_t){request, CROSS_LONG_REPLY});
}

// Start the requests that may run now, and send the replies that have piled up.
static void s_settle (void *argument)
{
    static const net_answer_t stopping = {.code = DT_ERR_STOPPING, .text = "this node is stopping"};
    static const net_answer_t late = {
        .code = DT_ERR_BUSY,
        .text = "the request timed out in the queue of requests that span groups; try again"};
    cross_service_t *self = argument;
    const group_service_t *service = &self->service;
    const int64_t now_ns = service->is_stopping ? INT64_MAX : service->env->now_ns (service->env);
    for (cross_arrival_t next; cross_admission_next (&self->admission, now_ns, &next);) {
        if (now_ns >= next.request->deadline_ns) {
            s_answer (self, next.request, service->is_stopping ? &stopping : &late);
            net_requests_free (next.request);
        } else if (!cross_pause_takes (&self->pause, next.request, next.cause, fiber_now_ns ())) {
            cross_coordinator_add (self->coordinator, next.request, next.cause);
        }
    }
    s_send_replies (self);
}

static bool s_is_abandoned (void *argument, uint32_t group)
{
    const cross_service_t *self = argument;
    const cluster_actor_t *cluster = self->service.cluster;
    return !self->service.is_stopping &&
           (cluster ? cluster_catalog_is_abandoned (&cluster->copy, group)
                    : group_service_is_absent (&self->service, group));
}

static bool s_is_silent (void *self, uint32_t group)
{
    return cross_links_is_silent (&((cross_service_t *) self)->links, group);
}

static bool s_renew (void *self, uint32_t group, const net_request_t *request, uint64_t id)
{
    return cross_figures_renew (&((cross_service_t *) self)->figures, group, request, id);
}

static void s_on_renewed (void *self, uint32_t group, uint64_t id)
{
    cross_coordinator_renewed (((cross_service_t *) self)->coordinator, group, id);
}

static void s_nudge (void *self, uint32_t group, uint64_t id)
{
    cross_coordinator_nudge (((cross_service_t *) self)->coordinator, group, id);
}

static bool s_is_running (void *self, uint64_t id)
{
    return cross_coordinator_is_running (((cross_service_t *) self)->coordinator, id);
}

static void s_on_message (void *self, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    cross_links_answer (&((cross_service_t *) self)->links, asked, reply);
}

// --- the relay, on the threads of the groups ---------------------------------------------------------

static bool s_receive (cross_service_t *self, const net_requests_t *requests, uint32_t at,
                       cross_cause_t cause)
{
    const cross_arrival_t arrival = {net_requests_copy (requests, at), cause};
    arrival.request->received_ns = requests->received_ns;
    pthread_mutex_lock (&self->lock);
    const bool is_taken = !self->has_stopped;
    const bool is_first = self->inbox.bytes == 0;
    dt_buffer_append (&self->inbox, &arrival, is_taken ? sizeof arrival : 0);
    pthread_mutex_unlock (&self->lock);
    if (!is_taken) {
        net_requests_free (arrival.request);
    } else if (is_first) {
        group_service_count (&self->service, 0);
    }
    return is_taken;
}

static bool s_take (void *self, const net_requests_t *requests, uint32_t at,
                    raft_obstacle_t obstacle)
{
    return s_receive (self, requests, at,
                      obstacle == RAFT_OBSTACLE_HELD      ? CROSS_IS_HELD
                      : obstacle == RAFT_OBSTACLE_SESSION ? CROSS_SESSION
                      : obstacle == RAFT_OBSTACLE_FIGURES ? CROSS_FIGURES
                                                          : CROSS_SPANS);
}

static void s_make_way (void *self, const net_requests_t *read)
{
    (void) s_receive (self, read, 0, CROSS_MAKE_WAY);
}

static bool s_spans (cross_service_t *self, uint32_t group, const net_request_t *write)
{
    const protocol_row_t *row = protocol_row (write->operation);
    // The home itself sets up a change feed that spans groups.
    return row && row->paths != PROTOCOL_PATHS_SOURCE &&
           row->paths > (write->names_sessions ? PROTOCOL_PATHS_NONE : PROTOCOL_PATHS_ONE) &&
           cross_routes_span (&self->routes, group, write->operation,
                              (msgpack_slice_t){write->body, write->body_bytes},
                              write->names_sessions);
}

static void s_divert (void *argument, net_requests_t *writes)
{
    cross_service_t *self = argument;
    if (atomic_load_explicit (&self->routes.bytes, memory_order_relaxed) == 0) {
        return;
    }
    uint32_t kept = 0;
    for (uint32_t at = 0; at < writes->count; at++) {
        if (!s_spans (self, writes->group_id, &writes->items[at]) ||
            !s_receive (self, writes, at, CROSS_SPANS)) {
            writes->items[kept++] = writes->items[at];
        }
    }
    writes->count = kept;
}

// --- orphans ---------------------------------------------------------------------------------------

static void s_search (void *argument)
{
    cross_service_t *self = argument;
    cross_search (&self->links, &self->port, &self->orphans);
    self->is_searching = false;
}

// --- backups ---------------------------------------------------------------------------------------

// transaction_pause. It waits for the running transactions for at most half of the pause.
static void s_on_pause (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    cross_service_t *self = argument;
    cross_pause_request_t pause;
    if (!cross_pause_read (&pause, asked->body, asked->bytes)) {
        cluster_actor_refuse (reply, DT_ERR_MALFORMED, "%s", protocol_row (asked->operation)->form);
        return;
    }
    if (pause.of_moves) { // The migrator is the service behind this one.
        self->service.inner.on_client (self->service.inner.argument, asked, reply);
        return;
    }
    const int64_t now_ns = fiber_now_ns (), duration_ns = CLUSTER_MS ((int64_t) pause.duration_ms);
    self->pause.until_ns = now_ns + duration_ns;
    group_service_count (&self->service, 0);
    while (pause.waits && cross_coordinator_is_writing (self->coordinator)) {
        if (fiber_now_ns () >= now_ns + duration_ns / 2 ||
            fiber_sleep_until (fiber_now_ns () + CLUSTER_MS (1)) != 0) {
            cluster_actor_refuse (reply, DT_ERR_BUSY, "some transactions have not finished");
            return;
        }
    }
}

// --- the main fiber --------------------------------------------------------------------------------

static void s_empty_inbox (cross_service_t *self, bool is_last)
{
    pthread_mutex_lock (&self->lock);
    dt_buffer_t inbox = self->inbox;
    self->inbox = (dt_buffer_t){0};
    self->has_stopped = is_last;
    pthread_mutex_unlock (&self->lock);
    const cross_arrival_t *arrivals = (const void *) inbox.data;
    const int64_t now_ns = is_last ? FIBER_FOREVER : fiber_now_ns ();
    cross_pause_resume (&self->pause, self->coordinator, now_ns);
    for (size_t i = 0; i < inbox.bytes / sizeof *arrivals; i++) {
        // Admission needs an answer, and may say that nothing was done. A session_close may be done.
        if (arrivals[i].cause == CROSS_MAKE_WAY ||
            arrivals[i].request->items->operation == PROTOCOL_SESSION_CLOSE) {
            cross_coordinator_add (self->coordinator, arrivals[i].request, arrivals[i].cause);
        } else {
            cross_admission_add (&self->admission, arrivals[i]);
        }
    }
    dt_buffer_deinit (&inbox);
}

// The time of a periodic job's next run; FIBER_FOREVER while it has nothing to do.
static int64_t s_schedule (int64_t due_ns, bool has_work, int64_t period_ns)
{
    return !has_work                 ? FIBER_FOREVER
           : due_ns == FIBER_FOREVER ? fiber_now_ns () + period_ns
                                     : due_ns;
}

static void s_run (void *argument)
{
    cross_service_t *self = argument;
    group_service_t *service = &self->service;
    int64_t tick_ns = FIBER_FOREVER, search_ns = FIBER_FOREVER;
    bool has_unsent = false;
    while (!service->is_stopping) {
        service->is_woken = false;
        s_empty_inbox (self, false);
        if (fiber_now_ns () >= tick_ns) {
            cross_admission_tick (&self->admission, fiber_now_ns () - tick_ns);
            tick_ns = FIBER_FOREVER;
            cross_coordinator_tick (self->coordinator, service->env->now_ns (service->env));
            has_unsent = cross_links_resume (&self->links);
        }
        if (fiber_now_ns () >= search_ns) {
            search_ns = FIBER_FOREVER;
            has_unsent = cross_links_resume (&self->links);
            self->is_searching =
                self->is_searching || cluster_actor_spawn ("cross-orphans", s_search, self);
        }
        s_settle (self);
        tick_ns = s_schedule (tick_ns,
                              has_unsent || self->admission.waiting > 0 ||
                                  cross_coordinator_has_work (self->coordinator),
                              CROSS_TICK_NS);
        search_ns =
            s_schedule (search_ns, atomic_load (&service->stores) > 0, CROSS_ORPHANS_ROUND_NS);
        if (!service->is_woken) {
            const int64_t due_ns = tick_ns < search_ns ? tick_ns : search_ns;
            const int64_t resume_ns = cross_pause_due_ns (&self->pause);
            (void) fiber_condition_wait (service->wanted, due_ns < resume_ns ? due_ns : resume_ns);
        }
    }
    s_empty_inbox (self, true);
    cross_coordinator_stop (self->coordinator);
    s_settle (self);
}

void cross_service_on_holds (void *self, int change)
{
    group_service_count (&((cross_service_t *) self)->service, change);
}

void cross_service_serve (cross_service_t *self, cluster_actor_t *cluster,
                          raft_node_options_t *node)
{
    const dt_env_t *env = self->service.env;
    self->coordinator =
        cross_coordinator_new (&self->port, &self->routes, node->node_id, env->entropy (env));
    node->relay = (raft_relay_t){self, s_divert, s_take, s_make_way};
    group_service_serve (&self->service, cluster, node);
}

cross_service_t *cross_service_new (const dt_env_t *env)
{
    cross_service_t *self = dt_zalloc (1, sizeof *self);
    const group_service_options_t options = {"cross", self, s_run, s_on_message, CLUSTER_CROSS};
    group_service_init (&self->service, env, &options);
    self->service.serve = s_on_pause;
    self->service.request = PROTOCOL_TRANSACTION_PAUSE;
    self->port =
        (cross_port_t){self, s_send, s_answer, s_is_abandoned, s_renew, s_postpone, s_is_silent};
    self->figures =
        (cross_figures_t){.service = &self->service, .argument = self, .renewed = s_on_renewed};
    self->links = (cross_links_t){.service = &self->service,
                                  .argument = self,
                                  .nudge = s_nudge,
                                  .is_running = s_is_running,
                                  .settle = s_settle};
    cross_routes_init (&self->routes);
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void cross_service_destroy (cross_service_t **self_p)
{
    cross_service_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    cross_links_deinit (&self->links);
    cross_coordinator_destroy (&self->coordinator);
    cross_admission_deinit (&self->admission);
    const cross_arrival_t *arrivals = (const void *) self->inbox.data;
    for (size_t i = 0; i < self->inbox.bytes / sizeof *arrivals; i++) {
        net_requests_free (arrivals[i].request);
    }
    dt_buffer_deinit (&self->inbox);
    cross_routes_deinit (&self->routes);
    pthread_mutex_destroy (&self->lock);
    group_service_deinit (&self->service);
    free (self);
}
