// How the service starts, sleeps and stops.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/quota_sync_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"

#define ROUND_NS CLUSTER_MS (250) // The slack in docs/reference/SHARDING.md follows from this.
#define HURRY_NS CLUSTER_MS (25)  // However many writes wait, they start one round in this time.

void quota_sync_on_spans (void *argument, bool spans)
{
    quota_sync_t *self = argument;
    group_service_count (&self->service, spans ? 1 : -1);
}

static void s_run_rounds (void *argument)
{
    quota_sync_t *self = argument;
    int64_t next_ns = 0, hurry_ns = 0;
    self->ended = fiber_condition_new ("rounds about quotas");
    while (!self->service.is_stopping) {
        const bool has_work = atomic_load (&self->service.stores) > 0 || self->hints_count > 0;
        const int64_t regular_ns = has_work ? next_ns : FIBER_FOREVER;
        const int64_t due_ns =
            self->hurried.bytes > 0 && hurry_ns < regular_ns ? hurry_ns : regular_ns;
        const int64_t now_ns = fiber_now_ns ();
        if (now_ns < due_ns) {
            (void) fiber_condition_wait (self->service.wanted, due_ns);
            continue;
        }
        const bool is_regular = now_ns >= regular_ns;
        next_ns = is_regular ? now_ns + ROUND_NS : next_ns;
        hurry_ns = self->hurried.bytes > 0 ? now_ns + HURRY_NS : hurry_ns;
        self->begun++;
        quota_sync_round (self, is_regular);
        self->finished++;
        fiber_condition_signal_all (self->ended);
    }
    fiber_condition_signal_all (self->ended);
    while (self->waiting > 0) {
        fiber_yield ();
    }
    fiber_condition_destroy (&self->ended);
}

void quota_sync_serve (quota_sync_t *self, cluster_actor_t *cluster, raft_node_options_t *node)
{
    group_service_serve (&self->service, cluster, node);
}

quota_sync_t *quota_sync_new (const dt_env_t *env)
{
    quota_sync_t *self = dt_zalloc (1, sizeof *self);
    const group_service_options_t options = {"quotas", self, s_run_rounds, quota_sync_answer,
                                             CLUSTER_QUOTAS};
    group_service_init (&self->service, env, &options);
    return self;
}

void quota_sync_destroy (quota_sync_t **self_p)
{
    quota_sync_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    group_service_deinit (&self->service);
    quota_hints_free (self->hints, self->hints_count);
    dt_buffer_deinit (&self->hurried);
    free (self->groups);
    free (self);
}
