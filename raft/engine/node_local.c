#include "raft/engine/node_local.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "actors/fiber/fiber_backend_real.h"
#include "base/dt_assert.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/engine/node_fork.h"
#include "raft/hosting/raft_calls_actor.h"
#include "transport/protocol/protocol_catalog.h"

enum {
    DEFAULT_TIMEOUT_MS = 5000,
    GRACE_MS = 250, // A thread waits so much longer than its fiber, which knows the outcome better.
};

typedef struct {
    uint32_t group_id;
    uint64_t term; // 0 if this node does not lead.
} s_leadership_t;

static struct timespec s_time_after (clockid_t clock, int64_t wait_ns)
{
    struct timespec now;
    clock_gettime (clock, &now);
    const int64_t ns = now.tv_nsec + (wait_ns > 0 ? wait_ns : 0);
    return (struct timespec){now.tv_sec + ns / NODE_LOCAL_MS (1000), ns % NODE_LOCAL_MS (1000)};
}

static void s_push (node_request_queue_t *queue, node_request_t *request)
{
    request->next = NULL;
    *(queue->first ? &queue->last->next : &queue->first) = request;
    queue->last = request;
}

static void s_free_request (node_request_t *request)
{
    dt_buffer_deinit (&request->body);
    dt_buffer_deinit (&request->reply.body);
    free (request);
}

static void s_end_flight (node_local_t *self, const node_request_t *request)
{
    node_load_remove (&self->in_flight, &request->call, node_local_writes (&request->call));
}

// --- the callback thread -------------------------------------------------------------------------

// Tell one listener one change. The list may be another one afterwards.
static void s_tell_leadership (node_local_t *self)
{
    dt_replica_t *replica = self->listeners;
    while (replica && replica->told_term == replica->term) {
        replica = replica->next;
    }
    if (!replica) {
        self->has_news = false;
        return;
    }
    const bool has_led = replica->told_term != 0 && replica->told_term != UINT64_MAX;
    replica->told_term = has_led ? 0 : replica->term;
    const dt_replica_t copy = *replica;
    self->telling = replica;
    pthread_mutex_unlock (&self->lock);
    copy.changed (copy.argument, copy.told_term);
    pthread_mutex_lock (&self->lock);
    self->telling = NULL;
    pthread_cond_broadcast (&self->told);
}

static void s_call_done (void *argument)
{
    node_request_t *request = argument;
    dt_replica_reply_t reply;
    const int error = node_local_convert (&request->reply, &reply);
    request->done (request->argument, error, &reply);
    free (reply.data);
    s_free_request (request);
}

static void s_tell_reply (node_local_t *self, node_request_t *request)
{
    s_end_flight (self, request);
    pthread_mutex_unlock (&self->lock);
    fiber_on_thread_stack (s_call_done, request);
    pthread_mutex_lock (&self->lock);
}

static void *s_run_callbacks (void *argument)
{
    node_local_t *self = argument;
    pthread_setname_np (pthread_self (), "dt-callbacks");
    pthread_mutex_lock (&self->lock);
    while (self->has_news || self->answered.first || !self->has_stopped) {
        if (self->has_news) {
            s_tell_leadership (self);
        } else if (self->answered.first) {
            node_request_t *request = self->answered.first;
            self->answered.first = request->next;
            s_tell_reply (self, request);
        } else {
            pthread_cond_wait (&self->work, &self->lock);
        }
    }
    pthread_mutex_unlock (&self->lock);
    return NULL;
}

static int s_start_thread (node_local_t *self)
{
    if (!self->has_thread) {
        sigset_t all, before;
        sigfillset (&all);
        pthread_sigmask (SIG_SETMASK, &all, &before);
        self->has_thread = pthread_create (&self->thread, NULL, s_run_callbacks, self) == 0;
        pthread_sigmask (SIG_SETMASK, &before, NULL);
    }
    return self->has_thread ? 0 : DT_ERR_BUSY;
}

static bool s_is_in_callback (const node_local_t *self)
{
    return fiber_self () || (self->has_thread && pthread_equal (self->thread, pthread_self ()));
}

// --- requests ------------------------------------------------------------------------------------

int64_t node_local_deadline_ns (const node_local_t *self, uint32_t timeout_ms)
{
    return self->env.now_ns (&self->env) +
           NODE_LOCAL_MS (timeout_ms ? timeout_ms : DEFAULT_TIMEOUT_MS);
}

static node_request_t *s_new_request (node_local_t *self, const raft_call_t *call,
                                      dt_buffer_t *body)
{
    node_request_t *request = dt_zalloc (1, sizeof *request);
    request->local = self;
    request->call = *call;
    request->call.body = body->data;
    request->call.bytes = body->bytes;
    request->body = *body;
    dt_buffer_init (body);
    return request;
}

static void s_send_queued (void *argument)
{
    node_local_t *self = argument;
    pthread_mutex_lock (&self->lock);
    node_request_t *requests = self->unsent.first;
    self->unsent.first = NULL;
    pthread_mutex_unlock (&self->lock);
    node_local_send (requests);
}

static int s_queue (node_local_t *self, node_request_t *request)
{
    if (self->is_stopping) {
        return DT_ERR_STOPPING;
    }
    if ((request->done && s_start_thread (self) != 0) ||
        !node_load_add (&self->in_flight, &request->call, node_local_writes (&request->call))) {
        return DT_ERR_BUSY;
    }
    fiber_group_t *fibers = actor_group (raft_calls_actor (node_calls (self->node)));
    if (!self->unsent.first && fiber_group_post (fibers, s_send_queued, self) != 0) {
        s_end_flight (self, request);
        return DT_ERR_STOPPING;
    }
    request->call.node_id = request->call.node_id ? request->call.node_id : self->config->node_id;
    request->call.has_own_limit = true;
    s_push (&self->unsent, request);
    return 0;
}

int node_local_submit (node_local_t *self, const raft_call_t *call, dt_buffer_t *body,
                       dt_replica_done_fn *done, void *argument, bool is_done_quick)
{
    if (node_local_is_gone (self)) {
        dt_buffer_deinit (body);
        return DT_ERR_STOPPING;
    }
    node_request_t *request = s_new_request (self, call, body);
    request->done = done;
    request->argument = argument;
    request->is_done_quick = is_done_quick;
    pthread_mutex_lock (&self->lock);
    const int rc = s_queue (self, request);
    pthread_mutex_unlock (&self->lock);
    if (rc != 0) {
        s_free_request (request);
    }
    return rc;
}

// False: the node's thread is held up. node_local_finish will free the request.
static bool s_await (node_local_t *self, node_request_t *request)
{
    const int64_t left_ns = request->call.deadline_ns - self->env.now_ns (&self->env);
    const struct timespec until =
        s_time_after (CLOCK_MONOTONIC, left_ns + NODE_LOCAL_MS (GRACE_MS));
    pthread_cond_t answered = PTHREAD_COND_INITIALIZER;
    request->waiter = &answered;
    for (int rc = 0; rc == 0 && request->waiter;) {
        rc = pthread_cond_clockwait (&answered, &self->lock, CLOCK_MONOTONIC, &until);
    }
    const bool is_answered = !request->waiter;
    request->waiter = NULL;
    pthread_cond_destroy (&answered);
    return is_answered;
}

int node_local_ask (node_local_t *self, const raft_call_t *call, dt_buffer_t *body,
                    raft_call_reply_t *reply)
{
    if (fiber_self () || node_local_is_gone (self)) {
        static const char why[] = "a state machine or a fiber cannot wait; use dt_replica_submit";
        dt_buffer_deinit (body);
        *reply = (raft_call_reply_t){.code = fiber_self () ? DT_ERR_USAGE : DT_ERR_STOPPING};
        snprintf (reply->text, sizeof reply->text, "%s", fiber_self () ? why : "");
        return reply->code;
    }
    node_request_t *request = s_new_request (self, call, body);
    pthread_mutex_lock (&self->lock);
    const int rc = s_queue (self, request);
    const bool is_abandoned = rc == 0 && !s_await (self, request);
    pthread_mutex_unlock (&self->lock);
    if (is_abandoned) {
        *reply = (raft_call_reply_t){.code = node_local_unanswered (call, DT_ERR_TIMEOUT)};
    } else {
        *reply = rc == 0 ? request->reply : (raft_call_reply_t){.code = rc};
        dt_buffer_init (&request->reply.body);
        s_free_request (request);
    }
    return reply->code;
}

void node_local_finish (node_local_t *self, node_request_t *requests)
{
    pthread_mutex_lock (&self->lock);
    while (requests) {
        node_request_t *request = requests;
        requests = request->next;
        if (request->is_done_quick && fiber_self ()) {
            s_tell_reply (self, request);
            continue;
        }
        if (request->done) {
            s_push (&self->answered, request);
            continue;
        }
        s_end_flight (self, request);
        if (request->waiter) {
            pthread_cond_signal (request->waiter);
            request->waiter = NULL;
        } else {
            s_free_request (request);
        }
    }
    const bool has_callbacks = self->answered.first != NULL;
    pthread_mutex_unlock (&self->lock);
    if (has_callbacks) {
        pthread_cond_signal (&self->work);
    }
}

// --- leadership ----------------------------------------------------------------------------------

static s_leadership_t *s_leadership (node_local_t *self, uint32_t group_id)
{
    for (size_t at = 0;; at += sizeof (s_leadership_t)) {
        if (at == self->leaderships.bytes) {
            dt_buffer_append (&self->leaderships, &(s_leadership_t){group_id, 0},
                              sizeof (s_leadership_t));
        }
        s_leadership_t *leadership = (void *) (self->leaderships.data + at);
        if (leadership->group_id == group_id) {
            return leadership;
        }
    }
}

static void s_announce (node_local_t *self, dt_replica_t *replica)
{
    replica->term = self->is_stopping ? 0 : s_leadership (self, replica->group_id)->term;
    self->has_news = true;
    pthread_cond_signal (&self->work);
}

static void s_on_leadership (void *argument, uint32_t group_id, uint64_t term)
{
    node_local_t *self = argument;
    pthread_mutex_lock (&self->lock);
    s_leadership (self, group_id)->term = term;
    for (dt_replica_t *replica = self->listeners; replica; replica = replica->next) {
        if (replica->group_id == group_id) {
            s_announce (self, replica);
        }
    }
    pthread_mutex_unlock (&self->lock);
}

int dt_replica_on_leadership (dt_replica_t *replica, dt_replica_leadership_fn *changed,
                              void *argument)
{
    if (!replica || !changed) {
        return DT_SERVER_USAGE;
    }
    node_local_t *self = replica->local;
    if (node_local_is_gone (self)) {
        return DT_SERVER_STOPPING;
    }
    pthread_mutex_lock (&self->lock);
    const int rc = self->is_stopping  ? DT_SERVER_STOPPING
                   : replica->changed ? DT_SERVER_USAGE
                                      : s_start_thread (self);
    if (rc == 0) {
        replica->changed = changed;
        replica->argument = argument;
        replica->next = self->listeners;
        self->listeners = replica;
        s_announce (self, replica);
    }
    pthread_mutex_unlock (&self->lock);
    return rc;
}

// --- handles and the node's life -----------------------------------------------------------------

int dt_replica_open (dt_replica_t **replica_p, dt_server_t *node, uint32_t group)
{
    if (replica_p) {
        *replica_p = NULL;
    }
    if (!replica_p || !node || group == 0 || protocol_is_catalog_group (group)) {
        return DT_SERVER_USAGE;
    }
    const dt_replica_t replica = {node_local_of (node), group, .told_term = UINT64_MAX};
    atomic_fetch_add (&replica.local->references, 1);
    *replica_p = dt_memdup (&replica, sizeof replica);
    return 0;
}

void dt_replica_close (dt_replica_t **replica_p)
{
    if (!replica_p || !*replica_p) {
        return;
    }
    dt_replica_t *replica = *replica_p;
    node_local_t *self = replica->local;
    if (node_local_is_inherited (self)) {
        *replica_p = NULL;
        return;
    }
    pthread_mutex_lock (&self->lock);
    for (dt_replica_t **place = &self->listeners; *place; place = &(*place)->next) {
        if (*place == replica) {
            *place = replica->next;
            break;
        }
    }
    while (self->telling == replica && !s_is_in_callback (self)) {
        pthread_cond_wait (&self->told, &self->lock);
    }
    pthread_mutex_unlock (&self->lock);
    *replica_p = NULL;
    free (replica);
    node_local_release (&self);
}

node_local_t *node_local_new (node_config_t *config)
{
    node_local_t *self = dt_zalloc (1, sizeof *self);
    dt_env_posix_init (&self->env, -1, DT_LOG_ERROR);
    self->start_ms = self->env.wall_ms (&self->env);
    self->generation = node_fork_generation ();
    self->references = 1;
    self->config = config;
    pthread_mutex_init (&self->node_lock, NULL);
    pthread_mutex_init (&self->lock, NULL);
    pthread_cond_init (&self->told, NULL);
    pthread_cond_init (&self->work, NULL);
    config->leadership = (raft_leadership_t){s_on_leadership, self};
    return self;
}

bool node_local_is_inherited (const node_local_t *self)
{
    return self->generation != node_fork_generation ();
}

bool node_local_is_gone (const node_local_t *self)
{
    return node_local_is_inherited (self) || fiber_backend_real_is_frozen ();
}

int node_local_stop_begin (node_local_t *self)
{
    pthread_mutex_lock (&self->node_lock);
    pthread_mutex_lock (&self->lock);
    const bool may_stop = !s_is_in_callback (self);
    if (may_stop) {
        self->is_stopping = true;
        for (dt_replica_t *replica = self->listeners; replica; replica = replica->next) {
            s_announce (self, replica);
        }
    }
    pthread_mutex_unlock (&self->lock);
    pthread_mutex_unlock (&self->node_lock);
    return may_stop ? 0 : DT_ERR_USAGE;
}

bool node_local_stop_end (node_local_t *self, uint32_t timeout_ms)
{
    pthread_mutex_lock (&self->lock);
    self->has_stopped = true;
    pthread_cond_signal (&self->work);
    pthread_mutex_unlock (&self->lock);
    const struct timespec until = s_time_after (CLOCK_REALTIME, NODE_LOCAL_MS (timeout_ms));
    if (self->has_thread && pthread_timedjoin_np (self->thread, NULL, &until) != 0) {
        return false;
    }
    pthread_mutex_lock (&self->lock);
    self->has_thread = false;
    pthread_mutex_unlock (&self->lock);
    return true;
}

void node_local_release (node_local_t **self_p)
{
    node_local_t *self = *self_p;
    *self_p = NULL;
    if (self && atomic_fetch_sub (&self->references, 1) == 1) {
        dt_assert (!self->has_thread);
        pthread_mutex_destroy (&self->node_lock);
        pthread_mutex_destroy (&self->lock);
        pthread_cond_destroy (&self->told);
        pthread_cond_destroy (&self->work);
        dt_buffer_deinit (&self->leaderships);
        free (self);
    }
}
