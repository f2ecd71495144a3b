// Finds the groups that have work for their leader, and starts the jobs.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_pause.h"
#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/protocol_operation.h"

#define ROUND_NS CLUSTER_MS (250) // A new leader finds its work within this time.

typedef struct {
    migrator_t *migrator;
    migrator_job_t *wanted; // Owned.
} s_round_t;

static void s_free_job (migrator_job_t *job)
{
    dt_buffer_deinit (&job->sessions);
    dt_buffer_deinit (&job->reply.body);
    free (job);
}

static void s_run_job (void *argument)
{
    migrator_job_t *job = argument;
    job->run (job);
    migrator_job_t **link = &job->migrator->jobs;
    while (*link != job) {
        link = &(*link)->next;
    }
    *link = job->next;
    s_free_job (job);
}

static bool s_is_running (const migrator_t *self, const migrator_job_t *wanted)
{
    const migrator_job_t *job = self->jobs;
    while (job && (job->group_id != wanted->group_id || job->run != wanted->run ||
                   job->key != wanted->key)) {
        job = job->next;
    }
    return job != NULL;
}

static migrator_job_t *s_want (s_round_t *round, uint32_t group_id, migrator_job_fn *run)
{
    migrator_job_t *job = dt_malloc (sizeof *job);
    *job = (migrator_job_t){
        .migrator = round->migrator, .next = round->wanted, .run = run, .group_id = group_id};
    return round->wanted = job;
}

// On the thread of the state machine.
static void s_visit (void *argument, const raft_inspected_t *seen)
{
    s_round_t *round = argument;
    if (!dtkv_machine_is (seen->machine)) {
        return;
    }
    dtkv_store_t *store = dtkv_machine_store (seen->machine);
    const dtkv_migration_t *migration = dtkv_store_tree (store)->migration;
    if (protocol_subtree_is_running (migration->departure.phase)) {
        s_want (round, seen->group_id, migrator_send_subtree);
    }
    if (migration->arrival.attempt != 0 || dtkv_store_session_table (store)->guests > 0) {
        s_want (round, seen->group_id, migrator_ask_sources);
    }
    if (migration->line.bytes > 0) {
        s_want (round, seen->group_id, migrator_run_line);
    }
    const dtkv_taps_t *taps = &dtkv_store_tree (store)->topics->taps;
    for (size_t i = 0; i < taps->count; i++) {
        const dtkv_tap_t *tap = taps->items[i];
        if (tap->first) {
            s_want (round, seen->group_id, migrator_deliver_changes)->key = migrator_feed_key (tap);
        }
        if (dtkv_tap_next_errand (tap, 0)) {
            s_want (round, seen->group_id, migrator_run_errands)->key = migrator_feed_key (tap);
        }
    }
    dt_buffer_t sessions = {0};
    dtkv_guests_take_unidentified (dtkv_store_mover (store), &sessions);
    if (sessions.bytes > 0) {
        s_want (round, seen->group_id, migrator_identify)->sessions = sessions;
    }
}

// Takes the job.
static void s_start (migrator_job_t *job)
{
    if (cluster_actor_spawn ("move", s_run_job, job)) {
        job->next = job->migrator->jobs;
        job->migrator->jobs = job;
    } else {
        s_free_job (job);
    }
}

void migrator_note_unmoved (migrator_t *self, uint64_t token, uint32_t target)
{
    if (protocol_subtree_has_own_target (token, target) && !self->service.is_stopping) {
        s_start (s_want (&(s_round_t){.migrator = self}, target, migrator_drop_unused));
    }
}

static void s_round (migrator_t *self)
{
    s_round_t round = {.migrator = self};
    raft_node_inspect (raft_calls_node (self->service.calls),
                       &(raft_inspection_t){RAFT_INSPECT_MACHINES, 0, s_visit, &round});
    while (round.wanted) {
        migrator_job_t *job = round.wanted;
        round.wanted = job->next;
        // Each batch of sessions is a job of its own, so that no client waits for an earlier one.
        const bool is_new = job->run == migrator_identify || !s_is_running (self, job);
        if (is_new && migrator_leads (job)) {
            s_start (job);
        } else {
            s_free_job (job);
        }
    }
}

static void s_run_rounds (void *argument)
{
    migrator_t *self = argument;
    group_service_t *service = &self->service;
    int64_t next_ns = 0;
    while (!service->is_stopping) {
        const bool has_work = atomic_load (&service->stores) > 0;
        if (has_work && (service->is_woken || fiber_now_ns () >= next_ns)) {
            service->is_woken = false;
            next_ns = fiber_now_ns () + ROUND_NS;
            s_round (self);
        } else {
            (void) fiber_condition_wait (service->wanted, has_work ? next_ns : FIBER_FOREVER);
        }
    }
}

void migrator_on_migration (void *self, int change)
{
    group_service_count (&((migrator_t *) self)->service, change);
}

// transaction_pause for moves, which the cross service has checked and passed on.
static void s_on_pause (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    (void) reply;
    migrator_t *self = argument;
    cross_pause_request_t pause;
    if (cross_pause_read (&pause, asked->body, asked->bytes)) {
        self->paused_until_ns = fiber_now_ns () + CLUSTER_MS ((int64_t) pause.duration_ms);
    }
}

void migrator_serve (migrator_t *self, cluster_actor_t *cluster, raft_node_options_t *node)
{
    self->service.serve = s_on_pause;
    self->service.request = PROTOCOL_TRANSACTION_PAUSE;
    group_service_serve (&self->service, cluster, node);
}

migrator_t *migrator_new (const dt_env_t *env)
{
    migrator_t *self = dt_zalloc (1, sizeof *self);
    const group_service_options_t options = {"moves", self, s_run_rounds, migrator_answer,
                                             CLUSTER_MOVE_STEP};
    group_service_init (&self->service, env, &options);
    return self;
}

void migrator_destroy (migrator_t **self_p)
{
    migrator_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        group_service_deinit (&self->service);
        free (self);
    }
}
