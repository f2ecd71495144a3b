// dtkv_queue_settle - ends attempts: at a worker's request, at a deadline, or with a session.

#include "base/dt_assert.h"
#include "dtkv/core/modules/topics/dtkv_queue.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

bool dtkv_queue_is_fatal (const dtkv_queue_t *self, const dtkv_job_t *job, protocol_settle_t action)
{
    const uint64_t attempts_max = self->settings[PROTOCOL_QUEUE_ATTEMPTS_MAX];
    return action == PROTOCOL_SETTLE_REJECT ||
           (action == PROTOCOL_SETTLE_FAIL && attempts_max > 0 && job->attempts >= attempts_max);
}

static uint64_t s_delay_ms (const dtkv_queue_t *self, const dtkv_job_t *job,
                            const dtkv_settlement_t *settlement)
{
    if (settlement->delay_ms != UINT64_MAX) {
        return settlement->delay_ms;
    }
    if (settlement->action != PROTOCOL_SETTLE_FAIL) {
        return 0;
    }
    const uint32_t doublings = job->attempts - 1 < 32 ? job->attempts - 1 : 32;
    const uint64_t delay_ms = dtkv_least (self->settings[PROTOCOL_QUEUE_BACKOFF_MS] << doublings,
                                          self->settings[PROTOCOL_QUEUE_BACKOFF_MS_MAX]);
    // The jitter comes after the limit, so that jobs at the longest backoff spread too.
    const uint64_t jitter_ms = delay_ms * self->settings[PROTOCOL_QUEUE_JITTER_PERCENT] / 100;
    const uint64_t chance = dtkv_words_hash (self->id, (uint64_t[]){job->offset, job->attempts}, 2);
    return delay_ms - chance % (jitter_ms + 1);
}

static void s_give_back (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_settlement_t *settlement,
                         protocol_cause_t cause, const dtkv_queue_context_t *context)
{
    const bool is_fatal = dtkv_queue_is_fatal (self, job, settlement->action);
    const uint64_t delay_ms = is_fatal ? 0 : s_delay_ms (self, job, settlement);
    dtkv_jobs_edit (&self->jobs, job);
    if (settlement->action == PROTOCOL_SETTLE_RELEASE) {
        job->attempts--;
    } else {
        dt_blob_unref (&job->reason);
        job->reason = dtkv_job_blob (settlement->reason.data, settlement->reason.bytes);
        job->cause = (uint8_t) cause;
        self->failures++;
    }
    job->state = is_fatal   ? PROTOCOL_JOB_DEAD
                 : delay_ms ? PROTOCOL_JOB_DELAYED
                            : PROTOCOL_JOB_READY;
    job->due_ms = delay_ms ? context->cluster_ms + delay_ms : 0;
    job->time_ms = context->wall_ms;
    job->token = job->session = job->name = job->lease_ms = 0;
    job->is_settling = false;
    dtkv_jobs_keep (&self->jobs, job);
    dtkv_queue_note_due (self, job->due_ms);
}

void dtkv_queue_settle (dtkv_queue_t *self, const dtkv_settlement_t *settlement,
                        const dtkv_queue_context_t *context)
{
    const protocol_cause_t cause = settlement->action == PROTOCOL_SETTLE_REJECT
                                       ? PROTOCOL_CAUSE_REJECTED
                                       : PROTOCOL_CAUSE_FAILED;
    dtkv_job_t *job = dtkv_jobs_from (&self->jobs, settlement->offset);
    for (uint64_t i = 0; i < settlement->count; i++, job++) {
        dt_assert (job->offset == settlement->offset + i);
        dt_assert (job->state == PROTOCOL_JOB_HELD || settlement->action == PROTOCOL_SETTLE_ACK);
        if (settlement->action == PROTOCOL_SETTLE_ACK) {
            dtkv_jobs_edit (&self->jobs, job);
            dtkv_jobs_drop (&self->jobs, job);
            self->acknowledged++;
        } else {
            s_give_back (self, job, settlement, cause, context);
        }
    }
}

// A job whose worker is gone has waited long enough, so it gets no backoff.
static const dtkv_settlement_t s_lost = {.action = PROTOCOL_SETTLE_FAIL};

void dtkv_queue_expire (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    dtkv_jobs_t *jobs = &self->jobs;
    for (dtkv_job_t *job = dtkv_jobs_from (jobs, 0); job; job = dtkv_jobs_next (jobs, job)) {
        if (job->due_ms > context->cluster_ms) {
            continue;
        }
        if (job->state == PROTOCOL_JOB_HELD) {
            s_give_back (self, job, &s_lost, PROTOCOL_CAUSE_LEASE, context);
        } else if (job->state == PROTOCOL_JOB_DELAYED) {
            dtkv_jobs_edit (jobs, job);
            job->state = PROTOCOL_JOB_READY;
            job->due_ms = 0;
            dtkv_jobs_keep (jobs, job);
        }
    }
    dtkv_queue_end_takes (self, &(dtkv_take_t){.due_ms = context->cluster_ms}, context->outbox);
    self->flow.wake_ms = 0; // The end of the entry serves the other takes.
    self->due_ms = dtkv_queue_find_due_ms (self);
}

void dtkv_queue_take_back (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_queue_context_t *context)
{
    dt_assert (job->state == PROTOCOL_JOB_HELD);
    dtkv_queue_uncount_start (self, job, context->cluster_ms);
    s_give_back (self, job, &(dtkv_settlement_t){.action = PROTOCOL_SETTLE_RELEASE},
                 PROTOCOL_CAUSE_FAILED, context);
}

void dtkv_queue_lose (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_queue_context_t *context)
{
    s_give_back (self, job, &s_lost, PROTOCOL_CAUSE_SESSION, context);
}

void dtkv_queue_end_session (dtkv_queue_t *self, uint64_t session, uint64_t heir,
                             const dtkv_queue_context_t *context)
{
    dtkv_jobs_t *jobs = &self->jobs;
    for (dtkv_job_t *job = dtkv_jobs_find (jobs, PROTOCOL_JOB_HELD, 0); job;
         job = dtkv_jobs_next (jobs, job)) {
        if (job->session == session && heir) {
            dtkv_jobs_edit (jobs, job);
            job->session = heir;
            dtkv_jobs_keep (jobs, job);
        } else if (job->session == session) {
            dtkv_queue_lose (self, job, context);
        }
    }
    dtkv_queue_end_takes (self, &(dtkv_take_t){.session = session}, context->outbox);
}

uint64_t dtkv_queue_settle_dead (dtkv_queue_t *self, protocol_dead_action_t action, uint64_t offset,
                                 uint64_t count)
{
    dtkv_jobs_t *jobs = &self->jobs;
    uint64_t settled = 0;
    for (dtkv_job_t *job = dtkv_jobs_from (jobs, offset); job && job->offset - offset < count;
         job = dtkv_jobs_next (jobs, job)) {
        if (job->state != PROTOCOL_JOB_DEAD) {
            continue;
        }
        dtkv_jobs_edit (jobs, job);
        if (action == PROTOCOL_DEAD_REDRIVE) {
            job->state = PROTOCOL_JOB_READY;
            job->attempts = 0;
            dtkv_jobs_keep (jobs, job);
        } else {
            dtkv_jobs_drop (jobs, job);
        }
        settled++;
    }
    return settled;
}

void dtkv_queue_seek (dtkv_queue_t *self, uint64_t offset, bool skips)
{
    dtkv_jobs_t *jobs = &self->jobs;
    for (dtkv_job_t *job = dtkv_jobs_from (jobs, 0); job; job = dtkv_jobs_next (jobs, job)) {
        if ((skips && job->state != PROTOCOL_JOB_DEAD) || job->offset >= offset) {
            dtkv_jobs_edit (jobs, job);
            dtkv_jobs_drop (jobs, job);
        }
    }
    dtkv_jobs_tidy (jobs);
    self->next = offset;
    self->flow.is_stalled = false;
    dtkv_facts_clear (&self->flow.parked);
    self->flow.review.is_current = false;
    (void) dtkv_queue_advance (self, 0);
}
