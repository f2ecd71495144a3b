// Settles and extends the jobs that a worker has given to its caller.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/calls/client_txn.h"
#include "dtkv/client/calls/client_work.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/coordination/client_worker_private.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"

enum { SHORT_JOB_PART = 100 }; // Of the lease.

static void s_mark_settled (dt_worker_t *self, size_t place)
{
    if (!self->is_settled[place] && --self->take.open == 0) {
        client_job_lease_hold (self->lease, (client_hold_t){0});
    }
    self->is_settled[place] = true;
}

// Different partitions can hand out the same token.
static bool s_is_of_take (const dt_job_t *job)
{
    const dt_worker_t *self = job->worker;
    return job->token == self->take.hold.token && job->topic.data == self->queue.topic.data;
}

static const dt_queue_name_t *s_queue_of (const dt_job_t *job)
{
    const dt_worker_t *self = job->worker;
    for (uint32_t i = 0; job->topic.data != self->queue.topic.data && i < self->partitions; i++) {
        if (self->queues[i].topic.data == job->topic.data) {
            return &self->queues[i];
        }
    }
    return &self->queue;
}

// Whether the next take is to go with the acknowledgement of so many of the caller's unsettled jobs.
// Guards may be in another group, and hold the acknowledgement up for longer than the new lease. A long
// job has nothing to gain, and an outage that began during it could lose the reply to the take.
static bool s_takes_ahead (dt_worker_t *self, uint64_t count, const dt_call_options_t *options)
{
    const client_hold_t *hold = &self->take.hold;
    return self->takes_ahead &&
           client_now_ms () - hold->since_ms < hold->lease_ms / SHORT_JOB_PART &&
           self->take.has_backlog && self->take.open == count && options->guard_count == 0 &&
           !atomic_load (&self->is_stopped);
}

static int s_settle (const dt_job_t *job, dt_settle_t settle, const dt_call_options_t *options,
                     dt_result_t **result_p)
{
    dt_worker_t *self = job->worker;
    settle.token = job->token;
    settle.offset = job->message.offset;
    dt_result_t *own = NULL;
    result_p = result_p ? result_p : &own;
    options = options ? options : &self->options;
    int code = settle.action == DT_SETTLE_ACK && s_takes_ahead (self, 1, options) &&
                       client_may_wait (self->client) == 0 && dt_job_held (job)
                   ? client_worker_ack_and_take (self, &settle, NULL, options, result_p)
                   : dt_client_settle (self->client, s_queue_of (job), &settle, options, result_p);
    code = client_outage_as_timeout (code, *result_p);
    dt_result_free (&own);
    // The caller may have copied the job, so its address says nothing.
    const uint64_t place = settle.offset - self->jobs[0].message.offset;
    if ((code == DT_SUCCESS || client_code_is_gone (code)) && s_is_of_take (job) &&
        place < self->take.next) {
        s_mark_settled (self, place);
    }
    if (client_code_is_gone (code)) {
        (void) client_job_lease_extend (self->lease, NULL); // Are the other jobs lost too?
    }
    return code;
}

int dt_job_ack (const dt_job_t *job, const dt_call_options_t *options, dt_result_t **result_p)
{
    return s_settle (job, (dt_settle_t){.action = DT_SETTLE_ACK}, options, result_p);
}

int dt_job_fail (const dt_job_t *job, uint64_t delay_ms, dt_bytes_t reason, dt_result_t **result_p)
{
    const dt_settle_t settle = {.action = DT_SETTLE_FAIL, .delay_ms = delay_ms, .reason = reason};
    return s_settle (job, settle, NULL, result_p);
}

int dt_job_reject (const dt_job_t *job, dt_bytes_t reason, dt_result_t **result_p)
{
    const dt_settle_t settle = {.action = DT_SETTLE_REJECT, .reason = reason};
    return s_settle (job, settle, NULL, result_p);
}

int dt_job_release (const dt_job_t *job, uint64_t delay_ms, dt_result_t **result_p)
{
    const dt_settle_t settle = {.action = DT_SETTLE_RELEASE, .delay_ms = delay_ms};
    return s_settle (job, settle, NULL, result_p);
}

// Acknowledge each run of the caller's unsettled jobs. Returns the number of jobs.
static uint64_t s_add_acks (const dt_worker_t *self, dt_txn_t *txn)
{
    uint64_t count = 0;
    for (size_t i = self->take.first; i < self->take.next; i++) {
        dt_settle_t run = {.token = self->jobs[i].token, .offset = self->jobs[i].message.offset};
        for (; i < self->take.next && !self->is_settled[i]; i++) {
            run.count++;
        }
        if (run.count > 0) {
            dt_txn_settle (txn, &self->queue, &run);
            count += run.count;
        }
    }
    return count;
}

// `effects` is the caller's transaction, or NULL.
static int s_commit (dt_worker_t *self, const dt_txn_t *effects, const dt_call_options_t *options,
                     dt_result_t **result_p)
{
    dt_result_t *own = NULL;
    result_p = result_p ? result_p : &own;
    options = options ? options : &self->options;
    dt_txn_t *txn = effects ? client_txn_reopen (effects) : dt_txn_new ();
    const uint64_t count = s_add_acks (self, txn);
    int code = count == 0 ? DT_NOT_HELD
               : !effects && s_takes_ahead (self, count, options)
                   ? client_worker_ack_and_take (self, NULL, txn, options, result_p)
                   : dt_client_transaction (self->client, txn, options, result_p);
    code = client_outage_as_timeout (code, *result_p);
    bool has_held = false;
    dt_iterator_t results;
    if (code == DT_SUCCESS && dt_result_txn (*result_p, &has_held, &results) && has_held) {
        for (size_t i = self->take.first; i < self->take.next; i++) {
            s_mark_settled (self, i);
        }
    } else if (*result_p && client_code_is_gone (code)) {
        // One of the caller's own operations may have caused that code.
        (void) client_job_lease_extend (self->lease, NULL);
    }
    dt_result_free (&own);
    dt_txn_destroy (&txn);
    return code;
}

int dt_worker_ack (dt_worker_t *self, const dt_call_options_t *options, dt_result_t **result_p)
{
    const int rc = client_worker_begin (self, result_p);
    return rc ? rc : s_commit (self, NULL, options, result_p);
}

int dt_worker_commit (dt_worker_t *self, const dt_txn_t *txn, const dt_call_options_t *options,
                      dt_result_t **result_p)
{
    const int rc = client_worker_begin (self, result_p);
    if (rc || !txn) {
        return rc ? rc : client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    return s_commit (self, txn, options, result_p);
}

static bool s_is_unsettled (const dt_job_t *job)
{
    const dt_worker_t *self = job->worker;
    const uint64_t place = job->message.offset - self->jobs[0].message.offset;
    return s_is_of_take (job) && place < self->take.next && !self->is_settled[place];
}

void client_worker_restart_timeout (dt_worker_t *self)
{
    client_job_lease_limit (self->lease, self->how.job_timeout_ms,
                            self->jobs[0].message.offset + self->take.first,
                            self->take.next - self->take.first);
}

int dt_job_extend (const dt_job_t *job, dt_result_t **result_p)
{
    dt_worker_t *self = job->worker;
    const int rc = client_worker_begin (self, result_p);
    if (rc || !s_is_unsettled (job)) {
        return rc ? rc : DT_NOT_HELD;
    }
    client_worker_restart_timeout (self);
    return client_job_lease_state (self->lease).is_lost
               ? DT_NOT_HELD
               : client_job_lease_extend (self->lease, result_p);
}

bool dt_job_held (const dt_job_t *job)
{
    if (client_is_inherited (job->worker->client->process) || !s_is_unsettled (job)) {
        return false;
    }
    const client_hold_state_t state = client_job_lease_state (job->worker->lease);
    return !state.is_lost && !state.is_overdue;
}
