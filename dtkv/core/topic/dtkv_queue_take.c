// dtkv_queue_take - hands a queue's jobs to takes, and keeps the takes that wait.

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/topic/dtkv_key_set.h"
#include "dtkv/core/topic/dtkv_queue.h"
#include "dtkv/core/topic/dtkv_words.h"

enum {
    LOOKS_MAX =
        1000000, // One entry looks at no more jobs for waiting takes. Later entries continue.
    KEYS_AHEAD = 10000, // How far an ordered queue looks ahead while it has running jobs.
};

// The search for the jobs of one take.
typedef struct {
    dtkv_key_set_t keys; // Those of held jobs, and of the open jobs that it has passed.
    uint64_t looks;      // At how many jobs it has looked.
    bool has_passed_suspect;
} s_search_t;

static bool s_is_ordered (const dtkv_queue_t *self)
{
    return self->settings[PROTOCOL_QUEUE_ORDER_BY_KEY];
}

// The jobs that count towards max-open. Most ready jobs of an ordered queue have never been started.
static uint64_t s_started_jobs (const dtkv_queue_t *self)
{
    return dtkv_queue_open_jobs (self) -
           (s_is_ordered (self) ? self->jobs.sums.counts[PROTOCOL_JOB_READY] : 0);
}

protocol_blocked_t dtkv_queue_blocked (const dtkv_queue_t *self, uint64_t jobs_left)
{
    const uint64_t open = dtkv_queue_open_jobs (self);
    const uint64_t dead = self->jobs.sums.counts[PROTOCOL_JOB_DEAD];
    if (self->settings[PROTOCOL_QUEUE_PAUSED]) {
        return PROTOCOL_BLOCKED_PAUSED;
    }
    if (dead >= PROTOCOL_DEAD_LETTERS_MAX) {
        return PROTOCOL_BLOCKED_DEAD;
    }
    if (s_started_jobs (self) >= self->settings[PROTOCOL_QUEUE_OPEN_MAX]) {
        return PROTOCOL_BLOCKED_OPEN;
    }
    return jobs_left == 0 && open + dead >= PROTOCOL_QUEUE_JOBS_ASSURED ? PROTOCOL_BLOCKED_GROUP
                                                                        : PROTOCOL_BLOCKED_NOT;
}

// Looking ahead uses at most half of the group's jobs. The extra eighth keeps the reads from being tiny.
uint64_t dtkv_queue_keys_wanted (const dtkv_queue_t *self, uint64_t group_jobs, uint64_t jobs_left)
{
    const protocol_blocked_t blocked = dtkv_queue_blocked (self, jobs_left);
    if (!s_is_ordered (self) || (blocked && blocked != PROTOCOL_BLOCKED_OPEN)) {
        return 0;
    }
    const uint64_t open = dtkv_queue_open_jobs (self);
    const uint64_t open_max = self->settings[PROTOCOL_QUEUE_OPEN_MAX];
    uint64_t ahead = open_max > KEYS_AHEAD ? open_max : KEYS_AHEAD;
    if (group_jobs >= PROTOCOL_GROUP_JOBS_MAX / 2 || jobs_left < KEYS_AHEAD) {
        ahead = PROTOCOL_QUEUE_JOBS_ASSURED;
    } else if (s_started_jobs (self) == 0) {
        ahead = PROTOCOL_TAKE_MAX;
    }
    const uint64_t wanted = open < ahead ? ahead + ahead / 8 - open : 0;
    return wanted < KEYS_AHEAD ? wanted : KEYS_AHEAD;
}

void dtkv_queue_add_key (dtkv_queue_t *self, uint64_t key, const dtkv_queue_context_t *context)
{
    dt_assert (s_is_ordered (self) && self->next < context->end);
    dtkv_jobs_append (&self->jobs, &(dtkv_job_t){.offset = self->next++,
                                                 .key = key,
                                                 .started_ms = context->cluster_ms,
                                                 .time_ms = context->wall_ms,
                                                 .state = PROTOCOL_JOB_READY});
    ++*context->group_jobs;
}

static void s_hold (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_take_t *take,
                    const dtkv_queue_context_t *context)
{
    dt_assert (job->token == 0 && take->token != 0);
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
static bool s_continues_batch (const dtkv_queue_t *self, const dtkv_job_t *job, s_search_t *search)
{
    return job->state == PROTOCOL_JOB_READY && job->attempts == 0 && job[-1].attempts == 1 &&
           job->offset == job[-1].offset + 1 &&
           (!s_is_ordered (self) || dtkv_key_set_claim (&search->keys, job->key));
}

static bool s_has_room_for (const dtkv_queue_t *self, const dtkv_job_t *ready)
{
    const bool is_new = s_is_ordered (self) && ready->attempts == 0;
    return (is_new ? s_started_jobs (self) : self->jobs.sums.counts[PROTOCOL_JOB_HELD]) <
           self->settings[PROTOCOL_QUEUE_OPEN_MAX];
}

static uint32_t s_hand_out_ready (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_take_t *take,
                                  const dtkv_queue_context_t *context, s_search_t *search)
{
    dtkv_jobs_t *jobs = &self->jobs;
    uint32_t count = 0;
    while (job && count < take->count && (count == 0 || s_continues_batch (self, job, search)) &&
           s_has_room_for (self, job)) {
        dtkv_jobs_edit (jobs, job);
        s_hold (self, job, take, context);
        dtkv_jobs_keep (jobs, job);
        job = dtkv_jobs_next (jobs, job);
        count++;
    }
    dtkv_jobs_tidy (jobs); // The search for the next take then starts here.
    return count;
}

// A suspect may be what kills its workers: it has lost one, and has used two attempts or has one left.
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
static bool s_suits (const dtkv_queue_t *self, const dtkv_job_t *job, uint64_t session,
                     s_search_t *search)
{
    if (job->state != PROTOCOL_JOB_READY || !s_is_suspect (self, job)) {
        return job->state == PROTOCOL_JOB_READY;
    }
    if (!search->has_passed_suspect) {
        search->looks += self->jobs.end - self->jobs.begin;
        search->has_passed_suspect = s_holds_suspect (self, session);
    }
    return !search->has_passed_suspect;
}

// Held jobs claim their keys first, because a redriven job can be older than the held one of its key.
static dtkv_job_t *s_first_of_free_key (const dtkv_queue_t *self, uint64_t session,
                                        s_search_t *search)
{
    const dtkv_jobs_t *jobs = &self->jobs;
    dtkv_job_t *job = dtkv_jobs_find (jobs, PROTOCOL_JOB_HELD, 0);
    for (uint64_t left = jobs->sums.counts[PROTOCOL_JOB_HELD]; left > 0; job++, search->looks++) {
        if (job->state == PROTOCOL_JOB_HELD) {
            (void) dtkv_key_set_claim (&search->keys, job->key);
            left--;
        }
    }
    for (job = dtkv_jobs_from (jobs, dtkv_queue_position (self)); job;
         job = dtkv_jobs_next (jobs, job), search->looks++) {
        const bool waits =
            job->state == PROTOCOL_JOB_READY ||
            (job->state == PROTOCOL_JOB_DELAYED && !dt_planted (DT_PLANTED_QUEUE_RETRY_FREES_KEY));
        if (waits && dtkv_key_set_claim (&search->keys, job->key) &&
            s_suits (self, job, session, search)) {
            break;
        }
    }
    return job;
}

static dtkv_job_t *s_first_ready (const dtkv_queue_t *self, uint64_t session, s_search_t *search)
{
    dtkv_job_t *job = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_READY, 0);
    if (job && s_is_ordered (self)) {
        return s_first_of_free_key (self, session, search);
    }
    while (job && !s_suits (self, job, session, search)) {
        job = dtkv_jobs_next (&self->jobs, job);
    }
    return job;
}

static uint32_t s_hand_out_new (dtkv_queue_t *self, const dtkv_take_t *take,
                                const dtkv_queue_context_t *context)
{
    uint32_t count = 0;
    for (; count < take->count && self->next < context->end &&
           !dtkv_queue_blocked (self, dtkv_queue_jobs_left (context));
         count++) {
        dtkv_job_t job = {.offset = self->next++, .started_ms = context->cluster_ms};
        s_hold (self, &job, take, context);
        dtkv_jobs_append (&self->jobs, &job);
        ++*context->group_jobs;
    }
    return count;
}

static uint32_t s_hand_out (dtkv_queue_t *self, const dtkv_take_t *take,
                            const dtkv_queue_context_t *context, s_search_t *search)
{
    dt_assert (self->references == 1);
    if (self->settings[PROTOCOL_QUEUE_PAUSED]) {
        return 0;
    }
    dtkv_job_t *ready = s_first_ready (self, dtkv_holder_session (take->session), search);
    const uint32_t count = ready || s_is_ordered (self)
                               ? s_hand_out_ready (self, ready, take, context, search)
                               : s_hand_out_new (self, take, context);
    dtkv_key_set_deinit (&search->keys);
    return count;
}

uint32_t dtkv_queue_hand_out (dtkv_queue_t *self, const dtkv_take_t *take,
                              const dtkv_queue_context_t *context)
{
    return s_hand_out (self, take, context, &(s_search_t){0});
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

void dtkv_queue_end_takes_if (dtkv_queue_t *self, dtkv_take_pick_fn *pick, void *context,
                              raft_topic_outbox_t *outbox)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->take_count; i++) {
        const dtkv_take_t take = self->takes[i];
        if (pick (context, &take)) {
            s_end_wait (self, &take, outbox);
        } else {
            self->takes[kept++] = take;
        }
    }
    s_keep_takes (self, kept);
}

static bool s_matches (void *context, const dtkv_take_t *take)
{
    const dtkv_take_t *pattern = context;
    return take->token == pattern->token || (take->session && take->session == pattern->session) ||
           take->due_ms <= pattern->due_ms;
}

void dtkv_queue_end_takes (dtkv_queue_t *self, const dtkv_take_t *pattern,
                           raft_topic_outbox_t *outbox)
{
    dtkv_queue_end_takes_if (self, s_matches, (void *) pattern, outbox);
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
static uint64_t s_serve_takes (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    dtkv_take_t *const end = self->takes + self->take_count;
    dtkv_take_t *passed = end;
    size_t count = self->take_count;
    s_search_t search = {0};
    for (; count > 0 && search.looks < LOOKS_MAX; count--) {
        const dtkv_take_t take = self->takes[count - 1];
        if (passed < end && passed->session == take.session) {
            *--passed = take;
            continue;
        }
        search = (s_search_t){.looks = search.looks};
        if (take.due_ms <= context->cluster_ms || s_hand_out (self, &take, context, &search) > 0) {
            s_end_wait (self, &take, context->outbox);
        } else if (search.has_passed_suspect) {
            *--passed = take;
        } else {
            break;
        }
    }
    memmove (self->takes + count, passed, (size_t) (end - passed) * sizeof *passed);
    s_keep_takes (self, count + (size_t) (end - passed));
    return search.looks;
}

uint64_t dtkv_queue_serve (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    s_count_missed (self, context->first);
    dtkv_jobs_tidy (&self->jobs);
    return self->take_count > 0 ? s_serve_takes (self, context) : 0;
}
