// The loop that gives a worker's caller its next job, until the worker is stopped.

#include <inttypes.h>
#include <poll.h>
#include <signal.h>

#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/coordination/client_worker_private.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_refuse.h"

enum { FULL_RETRY_MS = 1000 }; // Each refusal is an entry in the log.

static int s_drop_lost_take (dt_worker_t *self)
{
    const client_worker_take_t *take = &self->take;
    if (take->next < take->count) {
        client_worker_notify (
            self, DT_NOTICE_UNSETTLED, take->count - take->next,
            "jobs were lost before they started, which can cost an attempt: %zu from offset "
            "%" PRIu64,
            take->count - take->next, self->jobs[take->next].message.offset);
    }
    return client_worker_end_take (self);
}

// Do the next thing that is needed to get a job, and set *is_ready once one can be given.
static int s_step (dt_worker_t *self, bool *is_ready)
{
    const client_worker_take_t *take = &self->take;
    if (take->first < take->next) {
        return client_worker_fail_unsettled (self, &self->reply);
    }
    if (atomic_load (&self->is_stopped)) {
        return DT_NO_MESSAGE;
    }
    if (take->hold.token == 0 && client_now_ms () < self->rest_ms) {
        (void) poll (NULL, 0, CLIENT_WORKER_RETRY_MS);
        return DT_SUCCESS;
    }
    if (take->hold.token == 0) {
        return self->search ? client_worker_search (self) : client_worker_take (self);
    }
    if (take->page) {
        return client_worker_read (self);
    }
    const client_hold_state_t state = client_job_lease_state (self->lease);
    if (state.is_lost || (take->next == take->count && !take->has_more)) {
        return state.has_timed_out ? client_worker_end_take (self) : s_drop_lost_take (self);
    }
    if (take->next == take->count) {
        return client_worker_read (self);
    }
    const int code = state.is_in_doubt ? client_job_lease_extend (self->lease, &self->reply) : 0;
    *is_ready = code == DT_SUCCESS;
    return code == DT_NOT_HELD ? s_drop_lost_take (self) : code;
}

bool dt_worker_retry (dt_worker_t *self, int code)
{
    const bool is_full = code == DT_TOPIC_FULL || code == DT_OVER_QUOTA;
    if (!(is_full || client_worker_retries (code)) || client_worker_begin (self, NULL) != 0 ||
        self->take.first == self->take.next) {
        return false;
    }
    const client_hold_state_t state = client_job_lease_state (self->lease);
    if (state.is_lost || state.is_overdue) {
        return false;
    }
    if (atomic_load (&self->is_stopped)) {
        self->take.first = self->take.next; // The caller's jobs are released with the others.
        self->end_code = client_worker_end_take (self);
        return false;
    }
    client_worker_pause (self, code, is_full ? FULL_RETRY_MS : CLIENT_WORKER_RETRY_MS);
    return true;
}

static int s_wait_for_job (dt_worker_t *self)
{
    for (bool is_ready = false; !is_ready;) {
        dt_result_free (&self->reply);
        int code = s_step (self, &is_ready);
        code = client_outage_as_timeout (code, self->reply);
        if (code == DT_SUCCESS) {
            if (!self->search || is_ready) {
                self->reported[self->partition].remind_ms = 0;
            }
            continue;
        }
        if (!client_take_retries (code, self->how.queue_id)) {
            return code;
        }
        if (atomic_load (&self->is_stopped)) {
            return DT_NO_MESSAGE;
        }
        if (self->search) {
            (void) client_worker_end_take (
                self); // The other partitions must not wait for this one.
        }
        client_worker_pause (self, code, CLIENT_WORKER_RETRY_MS);
    }
    return DT_SUCCESS;
}

// A signal is blocked while its handler runs, so this number is higher there. Async-signal-safe.
static int s_count_blocked_signals (void)
{
    sigset_t blocked;
    (void) pthread_sigmask (SIG_BLOCK, NULL, &blocked);
    int count = 0;
    for (int number = 1; number < NSIG; number++) {
        count += sigismember (&blocked, number) == 1;
    }
    return count;
}

static bool s_is_caller (dt_worker_t *self)
{
    return pthread_equal (atomic_load (&self->caller), pthread_self ());
}

static int s_next (dt_worker_t *self, const dt_job_t **jobs, bool gives_all)
{
    int code = client_worker_begin (self, NULL);
    if (code) {
        return code;
    }
    if (!s_is_caller (self)) {
        atomic_store (&self->blocked_signals, s_count_blocked_signals ());
        atomic_store (&self->caller, pthread_self ());
    }
    if (!self->lease) {
        self->lease = client_job_lease_new (self->client, &self->queue, &self->options);
    }
    if (self->partitions && !self->search) {
        self->search = client_job_search_new (&(client_search_config_t){
            self->client, self->queues, self->partitions, self->is_by_priority, &self->how,
            &self->options, &self->gives_up});
    }
    if (!self->lease || (self->partitions && !self->search)) {
        return client_refuse (DT_INVALID, "the worker's thread cannot be started");
    }
    client_job_lease_limit (self->lease, 0, 0, 0);
    code = s_wait_for_job (self);
    if (code) {
        self->end_code = self->take.hold.token ? client_worker_end_take (self) : self->end_code;
        if (self->search) {
            client_worker_end_search (self);
        }
        return code;
    }
    self->wait_ms = 0;
    self->is_busy = true;
    self->end_code = DT_SUCCESS;
    self->take.next = gives_all ? self->take.count : self->take.first + 1;
    *jobs = &self->jobs[self->take.first];
    client_worker_restart_timeout (self);
    return DT_SUCCESS;
}

int dt_worker_next (dt_worker_t *self, const dt_job_t **job)
{
    return s_next (self, job, false);
}

int dt_worker_next_batch (dt_worker_t *self, const dt_job_t **jobs, size_t *count)
{
    const int code = s_next (self, jobs, true);
    *count = code ? 0 : self->take.next - self->take.first;
    return code;
}

void dt_worker_stop_gracefully (dt_worker_t *self)
{
    atomic_store (&self->is_shut_down, true);
    atomic_store (&self->is_graceful, true);
    atomic_store (&self->is_stopped, true);
}

void dt_worker_stop (dt_worker_t *self)
{
    // A job that makes its own thread stop the worker must still become a dead letter.
    if (!s_is_caller (self) || s_count_blocked_signals () > atomic_load (&self->blocked_signals)) {
        atomic_store (&self->is_shut_down, true);
    }
    atomic_store (&self->gives_up, true);
    atomic_store (&self->is_stopped, true);
}
