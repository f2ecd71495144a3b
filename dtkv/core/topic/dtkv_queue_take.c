// dtkv_queue_take - hands a queue's jobs to takes, and keeps the takes that wait.

#include "base/dt_memory.h"
#include "dtkv/core/topic/dtkv_queue.h"
#include "dtkv/core/topic/dtkv_words.h"

// One entry looks at no more jobs of a queue to keep suspects apart. Later entries continue.
enum { LOOKS_MAX = 1000000 };

protocol_blocked_t dtkv_queue_blocked (const dtkv_queue_t *self, uint64_t group_jobs)
{
    const uint64_t open = dtkv_queue_open_jobs (self);
    const uint64_t dead = self->jobs.sums.counts[PROTOCOL_JOB_DEAD];
    if (self->settings[PROTOCOL_QUEUE_PAUSED]) {
        return PROTOCOL_BLOCKED_PAUSED;
    }
    if (dead >= PROTOCOL_DEAD_LETTERS_MAX) {
        return PROTOCOL_BLOCKED_DEAD;
    }
    if (open >= self->settings[PROTOCOL_QUEUE_OPEN_MAX]) {
        return PROTOCOL_BLOCKED_OPEN;
    }
    return group_jobs >= PROTOCOL_GROUP_JOBS_MAX && open + dead >= PROTOCOL_QUEUE_JOBS_ASSURED
               ? PROTOCOL_BLOCKED_GROUP
               : PROTOCOL_BLOCKED_NOT;
}

static void s_hold (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_take_t *take,
                    const dtkv_queue_context_t *context)
{
    job->state = PROTOCOL_JOB_HELD;
    job->token = take->token;
    job->session = take->session;
    job->lease_ms = take->lease_ms;
    job->due_ms = context->cluster_ms + take->lease_ms;
    job->time_ms = context->wall_ms;
    job->attempts += job->attempts < UINT32_MAX;
    dtkv_queue_note_due (self, job->due_ms);
}

// A job that has failed goes alone. If it crashes its worker again, no other job loses an attempt.
static bool s_continues_batch (const dtkv_job_t *job)
{
    return job->state == PROTOCOL_JOB_READY && job->attempts == 0 && job[-1].attempts == 1 &&
           job->offset == job[-1].offset + 1;
}

static uint32_t s_hand_out_ready (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_take_t *take,
                                  const dtkv_queue_context_t *context)
{
    dtkv_jobs_t *jobs = &self->jobs;
    uint32_t count = 0;
    while (job && count < take->count && (count == 0 || s_continues_batch (job)) &&
           jobs->sums.counts[PROTOCOL_JOB_HELD] < self->settings[PROTOCOL_QUEUE_OPEN_MAX]) {
        dtkv_jobs_edit (jobs, job);
        s_hold (self, job, take, context);
        dtkv_jobs_keep (jobs, job);
        job = dtkv_jobs_next (jobs, job);
        count++;
    }
    dtkv_jobs_tidy (jobs); // The search for the next take then starts here.
    return count;
}

// A suspect may be what kills its workers. One lost worker is no evidence, unless only one attempt is left.
static bool s_is_suspect (const dtkv_queue_t *self, const dtkv_job_t *job)
{
    const uint32_t used = job->attempts - (job->state == PROTOCOL_JOB_HELD);
    return job->cause >= PROTOCOL_CAUSE_LEASE &&
           used >= (self->settings[PROTOCOL_QUEUE_ATTEMPTS_MAX] == 2 ? 1 : 2);
}

static bool s_holds_suspect (const dtkv_queue_t *self, uint64_t session)
{
    dtkv_job_t *job = session ? dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_HELD, 0) : NULL;
    while (job && (job->session != session || !s_is_suspect (self, job))) {
        job = dtkv_jobs_next (&self->jobs, job);
    }
    return job != NULL;
}

// The parallel workers of one process die together, so their session gets one suspect at a time.
static dtkv_job_t *s_first_ready (const dtkv_queue_t *self, uint64_t session)
{
    dtkv_job_t *job = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_READY, 0);
    if (job && s_is_suspect (self, job) && s_holds_suspect (self, session)) {
        while (job && (job->state != PROTOCOL_JOB_READY || s_is_suspect (self, job))) {
            job = dtkv_jobs_next (&self->jobs, job);
        }
    }
    return job;
}

uint32_t dtkv_queue_hand_out (dtkv_queue_t *self, const dtkv_take_t *take,
                              const dtkv_queue_context_t *context)
{
    dtkv_job_t *ready = s_first_ready (self, take->session);
    if (ready && !self->settings[PROTOCOL_QUEUE_PAUSED]) {
        return s_hand_out_ready (self, ready, take, context);
    }
    uint32_t count = 0;
    for (; count < take->count && self->next < context->end &&
           !dtkv_queue_blocked (self, *context->group_jobs);
         count++) {
        dtkv_job_t job = {.offset = self->next++, .started_ms = context->cluster_ms};
        s_hold (self, &job, take, context);
        dtkv_jobs_append (&self->jobs, &job);
        ++*context->group_jobs;
    }
    return count;
}

static uint64_t s_digest (const dtkv_take_t *take)
{
    const uint64_t words[] = {take->token, take->session, take->due_ms, take->count,
                              take->lease_ms};
    return dtkv_words_hash (0, words, sizeof words / sizeof *words);
}

void dtkv_queue_add_take (dtkv_queue_t *self, const dtkv_take_t *take)
{
    self->takes = dt_realloc (self->takes, (self->take_count + 1) * sizeof *take);
    self->takes[self->take_count++] = *take;
    self->takes_digest += s_digest (take);
    dtkv_queue_note_due (self, take->due_ms);
}

bool dtkv_queue_has_take (const dtkv_queue_t *self, uint64_t token)
{
    size_t count = self->take_count;
    while (count > 0 && self->takes[count - 1].token > token) {
        count--;
    }
    return count > 0 && self->takes[count - 1].token == token;
}

// Only the read of this one take runs again.
static void s_end_wait (dtkv_queue_t *self, const dtkv_take_t *take, raft_topic_outbox_t *outbox)
{
    self->takes_digest -= s_digest (take);
    raft_topic_outbox_add (
        outbox, (raft_topic_change_t){.file.topic = take->token, .kind = RAFT_TOPIC_WAKE});
}

static void s_keep_takes (dtkv_queue_t *self, size_t count)
{
    if (count < self->take_count) {
        self->takes = dt_realloc (self->takes, (count + 1) * sizeof *self->takes);
        self->take_count = count;
    }
}

void dtkv_queue_end_takes (dtkv_queue_t *self, const dtkv_take_t *pattern,
                           raft_topic_outbox_t *outbox)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->take_count; i++) {
        const dtkv_take_t take = self->takes[i];
        if (take.token == pattern->token || (take.session && take.session == pattern->session) ||
            take.due_ms <= pattern->due_ms) {
            s_end_wait (self, &take, outbox);
        } else {
            self->takes[kept++] = take;
        }
    }
    s_keep_takes (self, kept);
}

// A held job stays. Otherwise a queue at the edge of retention could never acknowledge anything.
static void s_count_missed (dtkv_queue_t *self, uint64_t first)
{
    dtkv_jobs_t *jobs = &self->jobs;
    for (dtkv_job_t *job = dtkv_jobs_find (jobs, DTKV_JOBS_UNCOPIED, 0); job && job->offset < first;
         job = dtkv_jobs_next (jobs, job)) {
        if (!job->copy && job->state != PROTOCOL_JOB_HELD && job->state != DTKV_JOB_DROPPED) {
            dtkv_jobs_edit (jobs, job);
            dtkv_jobs_drop (jobs, job);
            self->missed++;
        }
    }
    if (self->next < first) {
        self->missed += first - self->next;
        self->next = first;
    }
}

// The newest take goes first, because its worker is the most likely one to be still alive. Those that are
// passed over gather at the end of the array.
static void s_serve_takes (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    dtkv_take_t *const end = self->takes + self->take_count;
    dtkv_take_t *passed = end;
    size_t count = self->take_count;
    for (uint64_t looks = 0; count > 0 && looks < LOOKS_MAX; count--) {
        const dtkv_take_t take = self->takes[count - 1];
        if (passed < end && passed->session == take.session) {
            *--passed = take;
            continue;
        }
        const dtkv_job_t *ready = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_READY, 0);
        const bool is_suspect = ready && s_is_suspect (self, ready);
        looks += is_suspect ? self->jobs.end - self->jobs.begin : 0;
        if (take.due_ms <= context->cluster_ms || dtkv_queue_hand_out (self, &take, context) > 0) {
            s_end_wait (self, &take, context->outbox);
        } else if (is_suspect && s_holds_suspect (self, take.session)) {
            *--passed = take;
        } else {
            break;
        }
    }
    memmove (self->takes + count, passed, (size_t) (end - passed) * sizeof *passed);
    s_keep_takes (self, count + (size_t) (end - passed));
}

void dtkv_queue_serve (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    s_count_missed (self, context->first);
    dtkv_jobs_tidy (&self->jobs);
    if (self->take_count > 0) {
        s_serve_takes (self, context);
    }
}
