// How the service starts, sleeps and stops.

#include <stdlib.h>

#include "actors/fiber/fiber_group.h"
#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/reconciler/cluster_messages.h"
#include "dtkv/reconciler/quota_sync_internal.h"

#define ROUND_NS CLUSTER_MS (250) // The slack in docs/QUOTAS.md follows from this.

static void s_wake (void *argument)
{
    quota_sync_t *self = argument;
    fiber_condition_signal_all (self->wanted);
}

void quota_sync_on_spans (void *argument, bool spans)
{
    quota_sync_t *self = argument;
    if (!spans) {
        atomic_fetch_sub (&self->spanning, 1);
        return;
    }
    atomic_fetch_add (&self->spanning, 1);
    pthread_mutex_lock (&self->lock);
    if (self->fibers) {
        (void) fiber_group_post (self->fibers, s_wake, self); // It fails only if the node stops.
    }
    pthread_mutex_unlock (&self->lock);
}

static void s_run_rounds (void *argument)
{
    quota_sync_t *self = argument;
    int64_t next_ns = 0;
    while (!self->is_stopping) {
        const bool has_work = atomic_load (&self->spanning) > 0 || self->hints_count > 0;
        if (has_work && fiber_now_ns () >= next_ns) {
            next_ns = fiber_now_ns () + ROUND_NS;
            quota_sync_round (self);
        } else {
            (void) fiber_condition_wait (self->wanted, has_work ? next_ns : FIBER_FOREVER);
        }
    }
}

static void s_set_fibers (quota_sync_t *self, fiber_group_t *fibers)
{
    pthread_mutex_lock (&self->lock);
    self->fibers = fibers;
    pthread_mutex_unlock (&self->lock);
}

// The node cancels this fiber when it stops. Rounds inspect replicas, so they need their own.
static void s_run (void *argument, raft_calls_t *calls)
{
    quota_sync_t *self = argument;
    self->calls = calls;
    s_set_fibers (self, fiber_group_of (fiber_self ()));
    if (!cluster_actor_spawn ("quotas", s_run_rounds, self)) {
        fiber_fatal (DT_ERR_BUSY, "cannot start the fiber that counts quotas across groups");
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
    quota_sync_t *self = argument;
    if (asked->operation != CLUSTER_QUOTAS) {
        dt_assert (self->cluster); // Without peers, only this service sends messages.
        self->inner.on_message (self->inner.argument, asked, reply);
    } else if (self->cluster && !self->cluster->is_loaded) {
        // The sender was judged without the catalog's copy, which may say that it has been removed.
        reply->code = DT_ERR_NOT_READY;
    } else if (!asked->sender.is_trusted) {
        reply->code = DT_ERR_DENIED;
    } else {
        quota_sync_answer (self, asked, reply);
    }
}

static void s_on_client (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    const quota_sync_t *self = argument;
    self->inner.on_client (self->inner.argument, asked, reply);
}

static void s_on_client_alone (void *argument, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply)
{
    const quota_sync_t *self = argument;
    self->inner.on_client_alone (self->inner.argument, asked, reply);
}

void quota_sync_serve (quota_sync_t *self, cluster_actor_t *cluster, raft_node_options_t *node)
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
        .on_client = self->inner.on_client ? s_on_client : NULL,
        .on_client_alone = self->inner.on_client_alone ? s_on_client_alone : NULL,
        .greeting_operation = self->inner.greeting_operation,
    };
}

quota_sync_t *quota_sync_new (const dt_env_t *env)
{
    quota_sync_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->wanted = fiber_condition_new ("quota that spans groups");
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void quota_sync_destroy (quota_sync_t **self_p)
{
    quota_sync_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    fiber_condition_destroy (&self->wanted);
    pthread_mutex_destroy (&self->lock);
    quota_hints_free (self->hints, self->hints_count);
    free (self->groups);
    free (self);
}
