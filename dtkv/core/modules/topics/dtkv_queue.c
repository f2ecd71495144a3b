#include "dtkv/core/modules/topics/dtkv_queue.h"

#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

dtkv_queue_t *dtkv_queue_new (uint64_t id, uint64_t next)
{
    dtkv_queue_t *self = dt_malloc (sizeof *self);
    *self = (dtkv_queue_t){.id = id, .next = next, .due_ms = UINT64_MAX, .references = 1};
    for (int i = 0; i < PROTOCOL_QUEUE_SETTINGS; i++) {
        self->settings[i] = protocol_queue_range (i).usual;
    }
    return self;
}

dtkv_queue_t *dtkv_queue_copy (const dtkv_queue_t *self)
{
    dtkv_queue_t *copy = dt_memdup (self, sizeof *self);
    copy->jobs = dtkv_jobs_copy (&self->jobs);
    copy->flow = dtkv_flow_copy (&self->flow);
    copy->takes =
        self->take_count ? dt_memdup (self->takes, self->take_count * sizeof *self->takes) : NULL;
    copy->references = 1;
    return copy;
}

void dtkv_queue_release (dtkv_queue_t **self_p)
{
    dtkv_queue_t *self = *self_p;
    *self_p = NULL;
    if (--self->references == 0) {
        dtkv_jobs_deinit (&self->jobs);
        dtkv_flow_clear (&self->flow);
        free (self->takes);
        free (self);
    }
}

// Each entry that changes a queue asks this several times, so the loop is folded into constants.
bool dtkv_queue_has_flow_settings (const dtkv_queue_t *self)
{
    uint64_t differences = 0;
#pragma GCC unroll 8
    for (int i = PROTOCOL_QUEUE_BASIC_SETTINGS; i < PROTOCOL_QUEUE_SETTINGS; i++) {
        differences |= self->settings[i] ^ protocol_queue_range (i).usual;
    }
    return differences;
}

bool dtkv_queue_has_flow (const dtkv_queue_t *self)
{
    return dtkv_queue_has_flow_settings (self) || !dtkv_flow_is_empty (&self->flow);
}

uint64_t dtkv_queue_digest (const dtkv_queue_t *self)
{
    const uint64_t words[] = {self->id,       self->next,   self->acknowledged,
                              self->failures, self->missed, self->jobs.sums.digest};
    const uint64_t digest =
        dtkv_words_hash (self->takes_digest, words, sizeof words / sizeof *words);
    return dtkv_queue_has_flow (self)
               ? dtkv_words_hash (digest + dtkv_flow_digest (&self->flow), self->settings,
                                  PROTOCOL_QUEUE_SETTINGS)
               : dtkv_words_hash (digest, self->settings, PROTOCOL_QUEUE_BASIC_SETTINGS);
}

// A job counts twice its size, for the unused part of the array, the index and the headers of its blobs.
uint64_t dtkv_queue_memory (const dtkv_queue_t *self)
{
    const dtkv_jobs_t *jobs = &self->jobs;
    return sizeof *self + (jobs->end - jobs->begin) * 2 * sizeof (dtkv_job_t) +
           jobs->sums.copied_bytes + jobs->sums.reason_bytes +
           self->take_count * sizeof *self->takes +
           dtkv_flow_rows (&self->flow) * sizeof (dtkv_fact_t);
}

uint64_t dtkv_queue_open_jobs (const dtkv_queue_t *self)
{
    return dtkv_jobs_open (&self->jobs);
}

uint64_t dtkv_queue_started_jobs (const dtkv_queue_t *self)
{
    return dtkv_queue_open_jobs (self) -
           (dtkv_queue_is_keyed (self) ? self->jobs.sums.counts[PROTOCOL_JOB_READY] : 0);
}

uint64_t dtkv_queue_reported_next (const dtkv_queue_t *self)
{
    const dtkv_facts_t *cancelled = &self->flow.cancelled;
    return self->next + cancelled->count - dtkv_facts_before (cancelled, self->next);
}

uint64_t dtkv_queue_oldest_waiting (const dtkv_queue_t *self)
{
    const dtkv_job_t *job = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_READY, 0);
    return dtkv_least (job ? job->offset : self->next, dtkv_queue_parked_from (self));
}

uint64_t dtkv_queue_position (const dtkv_queue_t *self)
{
    uint64_t position = dtkv_queue_parked_from (self);
    for (int state = 0; state < PROTOCOL_JOB_DEAD; state++) {
        const dtkv_job_t *job = dtkv_jobs_find (&self->jobs, state, 0);
        position = job && job->offset < position ? job->offset : position;
    }
    return position;
}

uint64_t dtkv_queue_needed_from (const dtkv_queue_t *self, uint64_t first)
{
    if (dt_planted (DT_PLANTED_QUEUE_DEAD_NOT_KEPT)) {
        first = dtkv_queue_position (self);
    }
    const dtkv_job_t *job = dtkv_jobs_find (&self->jobs, DTKV_JOBS_UNCOPIED, first);
    uint64_t next = dtkv_most (self->next, first);
    while (dtkv_facts_find (&self->flow.cancelled, next)) {
        next++;
    }
    return dtkv_least (job ? job->offset : next,
                       self->flow.parked.count > 0 ? dtkv_queue_parked_from (self) : next);
}

uint64_t dtkv_queue_find_due_ms (const dtkv_queue_t *self)
{
    uint64_t due_ms = self->flow.wake_ms && self->take_count ? self->flow.wake_ms : UINT64_MAX;
    for (size_t i = self->jobs.begin; i < self->jobs.end; i++) {
        const uint64_t job_ms = self->jobs.items[i].due_ms;
        due_ms = job_ms > 0 && job_ms < due_ms ? job_ms : due_ms;
    }
    for (size_t i = 0; i < self->take_count; i++) {
        due_ms = self->takes[i].due_ms < due_ms ? self->takes[i].due_ms : due_ms;
    }
    return due_ms;
}

// All jobs of a token have the same deadline.
dtkv_job_t *dtkv_queue_first_held (const dtkv_queue_t *self, uint64_t token, uint64_t cluster_ms)
{
    dtkv_job_t *job = token ? dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_HELD, 0) : NULL;
    while (job && job->token != token) {
        job = dtkv_jobs_next_in (&self->jobs, job, PROTOCOL_JOB_HELD);
    }
    return job && job->due_ms > cluster_ms ? job : NULL;
}

dtkv_job_t *dtkv_queue_next_held (const dtkv_queue_t *self, dtkv_job_t *job, uint64_t token)
{
    const uint64_t end = job->offset + PROTOCOL_TAKE_MAX;
    do {
        job = dtkv_jobs_next_in (&self->jobs, job, PROTOCOL_JOB_HELD);
    } while (job && job->offset < end && job->token != token);
    return job && job->offset < end ? job : NULL;
}

bool dtkv_queue_has_session (const dtkv_queue_t *self, uint64_t session)
{
    for (size_t i = 0; i < self->take_count; i++) {
        if (self->takes[i].session == session) {
            return true;
        }
    }
    dtkv_job_t *job = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_HELD, 0);
    while (job && job->session != session) {
        job = dtkv_jobs_next (&self->jobs, job);
    }
    return job != NULL;
}

bool dtkv_queue_is_sound (const dtkv_queue_t *self, uint64_t first, uint64_t end)
{
    bool is_sound = first <= self->next && self->next <= end && dtkv_jobs_are_sound (&self->jobs) &&
                    dtkv_flow_is_sound (&self->flow, first, self->next, end) &&
                    dtkv_queue_review_is_sound (self) &&
                    self->due_ms <= dtkv_queue_find_due_ms (self);
    for (int i = 0; is_sound && i < PROTOCOL_QUEUE_SETTINGS; i++) {
        const protocol_queue_range_t range = protocol_queue_range (i);
        is_sound = range.min <= self->settings[i] && self->settings[i] <= range.max;
    }
    for (size_t i = self->jobs.begin; is_sound && i < self->jobs.end; i++) {
        const dtkv_job_t *job = &self->jobs.items[i];
        is_sound = job->offset < self->next && (job->offset >= first || job->copy || job->token);
    }
    for (size_t i = 0; is_sound && i < self->take_count; i++) {
        const dtkv_take_t *take = &self->takes[i];
        is_sound = take->token > (i > 0 ? take[-1].token : 0) && take->count > 0 &&
                   take->count <= PROTOCOL_TAKE_MAX && take->lease_ms > 0;
    }
    return is_sound;
}
