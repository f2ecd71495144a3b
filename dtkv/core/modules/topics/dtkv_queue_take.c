// dtkv_queue_take - hands a queue's jobs to takes, and keeps the takes that wait.

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_job_index.h"
#include "dtkv/core/modules/topics/dtkv_key_set.h"
#include "dtkv/core/modules/topics/dtkv_queue.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

// One entry looks at no more jobs for waiting takes. Later entries continue. So the count of looks decides
// results, and all versions must count alike.
enum { LOOKS_MAX = 1000000 };

// The search for the jobs of one take.
typedef struct {
    dtkv_key_set_t keys;  // Those of held jobs, and of the open jobs that it has passed.
    uint64_t looks;       // At how many jobs it would have looked without the index.
    uint64_t wake_ms;     // The earliest time at which a rate allows one of them; or 0.
    uint64_t limited_key; // That of the last job, if its rate held it back; or 0.
    uint64_t share; // If a fair queue is at max-open, the started jobs that a key may have; or 0.
    bool has_passed_suspect;
} s_search_t;

static void s_note_wake (s_search_t *search, uint64_t wake_ms)
{
    if (wake_ms > 0 && (search->wake_ms == 0 || wake_ms < search->wake_ms)) {
        search->wake_ms = wake_ms;
    }
}

static bool s_is_ordered (const dtkv_queue_t *self)
{
    return self->settings[PROTOCOL_QUEUE_ORDER_BY_KEY];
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
    if (dtkv_queue_started_jobs (self) >= self->settings[PROTOCOL_QUEUE_OPEN_MAX]) {
        return PROTOCOL_BLOCKED_OPEN;
    }
    return jobs_left == 0 && open + dead >= PROTOCOL_QUEUE_JOBS_ASSURED ? PROTOCOL_BLOCKED_GROUP
                                                                        : PROTOCOL_BLOCKED_NOT;
}

protocol_blocked_t dtkv_queue_explain (const dtkv_queue_t *self, uint64_t end, uint64_t cluster_ms,
                                       dtkv_queue_space_t space, bool may_guess)
{
    const dtkv_flow_t *flow = &self->flow;
    const protocol_blocked_t blocked = dtkv_queue_blocked (self, space.jobs_left);
    if (blocked || (dtkv_flow_is_empty (flow) && !may_guess)) {
        return blocked;
    }
    // Below feature level 11, only its waiting takes show that a queue has stalled.
    const bool is_stalled =
        flow->is_stalled || (may_guess && self->take_count > 0 && !flow->wake_ms &&
                             dtkv_queue_is_window_full (self, space));
    if (is_stalled && ((self->next < end && dtkv_queue_keys_wanted (self, space) == 0) ||
                       (flow->reread_count > 0 && dtkv_queue_reread_wanted (self, space) == 0))) {
        return PROTOCOL_BLOCKED_KEYS;
    }
    const bool take_is_limited =
        flow->wake_ms > 0 &&
        (self->take_count > 0 || (cluster_ms > 0 && flow->wake_ms > cluster_ms));
    if (take_is_limited && dtkv_queue_limits_all_keys (self, space)) {
        return PROTOCOL_BLOCKED_KEYS;
    }
    const bool is_limited =
        take_is_limited || (cluster_ms > 0 && dtkv_queue_rate_wait (self, cluster_ms) > 0);
    return is_limited && dtkv_queue_oldest_waiting (self) < end ? PROTOCOL_BLOCKED_RATE
                                                                : PROTOCOL_BLOCKED_NOT;
}

static void s_hold (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_take_t *take,
                    const dtkv_queue_context_t *context)
{
    dt_assert (job->token == 0 && take->token != 0);
    if (job->attempts == 0 || !dt_planted (DT_PLANTED_QUEUE_RETRY_UNLIMITED)) {
        dtkv_queue_count_start (self, job->key, take->token, context->cluster_ms);
    }
    job->state = PROTOCOL_JOB_HELD;
    job->token = take->token;
    job->session = take->session;
    job->name = take->name;
    job->lease_ms = take->lease_ms;
    job->due_ms = context->cluster_ms + take->lease_ms;
    job->time_ms = context->wall_ms;
    job->attempts += job->attempts < UINT32_MAX;
    dtkv_queue_note_due (self, job->due_ms);
}

// A job that has failed goes alone. If it crashes its worker again, no other job loses an attempt.
static bool s_continues_batch (const dtkv_queue_t *self, const dtkv_job_t *job,
                               const dtkv_queue_context_t *context, s_search_t *search)
{
    return job->state == PROTOCOL_JOB_READY && job->attempts == 0 && job[-1].attempts == 1 &&
           job->offset == job[-1].offset + 1 && !dtkv_queue_rate_wait (self, context->cluster_ms) &&
           !dtkv_queue_key_rate_wait (self, job->key, context) &&
           (!s_is_ordered (self) || dtkv_key_set_claim (&search->keys, job->key));
}

static uint64_t s_jobs_from_position (const dtkv_queue_t *self)
{
    const dtkv_job_t *first = dtkv_jobs_from (&self->jobs, dtkv_queue_position (self));
    return first ? (uint64_t) (self->jobs.items + self->jobs.end - first) : 0;
}

// In a fair queue, the retries of some keys must not stop the others by filling max-open.
static void s_share_out (dtkv_queue_t *self, s_search_t *search)
{
    const uint64_t open_max = self->settings[PROTOCOL_QUEUE_OPEN_MAX];
    if (!self->settings[PROTOCOL_QUEUE_FAIR] || dtkv_queue_started_jobs (self) < open_max) {
        return;
    }
    const uint64_t keys = dtkv_jobs_index (&self->jobs)->started_keys;
    search->looks += s_jobs_from_position (self);
    dt_assert (keys > 0);
    search->share = dtkv_most (open_max / keys, 1);
}

static bool s_is_within_share (const dtkv_queue_t *self, const dtkv_job_t *ready,
                               const s_search_t *search)
{
    return !search->share || ready->attempts > 0 ||
           dtkv_job_index_find (self->jobs.index, ready->key)->started < search->share;
}

static bool s_has_room_for (const dtkv_queue_t *self, const dtkv_job_t *ready, s_search_t *search)
{
    const bool is_new = dtkv_queue_is_keyed (self) && ready->attempts == 0 && !search->share;
    return (is_new ? dtkv_queue_started_jobs (self) : self->jobs.sums.counts[PROTOCOL_JOB_HELD]) <
               self->settings[PROTOCOL_QUEUE_OPEN_MAX] &&
           s_is_within_share (self, ready, search);
}

static uint32_t s_hand_out_ready (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_take_t *take,
                                  const dtkv_queue_context_t *context, s_search_t *search)
{
    dtkv_jobs_t *jobs = &self->jobs;
    uint32_t count = 0;
    while (job && count < take->count &&
           (count == 0 || s_continues_batch (self, job, context, search)) &&
           s_has_room_for (self, job, search)) {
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
static void s_claim_held (const dtkv_queue_t *self, s_search_t *search)
{
    const dtkv_jobs_t *jobs = &self->jobs;
    dtkv_job_t *job = dtkv_jobs_find (jobs, PROTOCOL_JOB_HELD, 0);
    for (uint64_t left = jobs->sums.counts[PROTOCOL_JOB_HELD]; left > 0; job++, search->looks++) {
        if (job->state == PROTOCOL_JOB_HELD) {
            (void) dtkv_key_set_claim (&search->keys, job->key);
            left--;
        }
    }
}

static bool s_waits (const dtkv_job_t *job)
{
    return job->state == PROTOCOL_JOB_READY ||
           (job->state == PROTOCOL_JOB_DELAYED && !dt_planted (DT_PLANTED_QUEUE_RETRY_FREES_KEY));
}

// The search of a fair queue skips jobs, and goes past the one that it chooses. A batch needs the keys
// up to that one.
static void s_claim_up_to (const dtkv_queue_t *self, const dtkv_job_t *last, s_search_t *search)
{
    dtkv_key_set_deinit (&search->keys);
    search->keys = (dtkv_key_set_t){0};
    s_claim_held (self, search);
    for (const dtkv_job_t *job = dtkv_jobs_from (&self->jobs, dtkv_queue_position (self));
         job <= last; job++, search->looks++) {
        if (s_waits (job)) {
            (void) dtkv_key_set_claim (&search->keys, job->key);
        }
    }
}

static bool s_is_limited (const dtkv_queue_t *self, const dtkv_job_t *job,
                          const dtkv_queue_context_t *context, s_search_t *search)
{
    if (job->key != search->limited_key) {
        const uint64_t wake_ms = dtkv_queue_key_rate_wait (self, job->key, context);
        search->limited_key = wake_ms ? job->key : 0;
        s_note_wake (search, wake_ms);
    }
    return search->limited_key != 0;
}

// Keys take turns in the order of their hashes. This is how far a job is from the last turn.
static uint64_t s_distance (const dtkv_queue_t *self, const dtkv_job_t *job)
{
    return job->key - self->flow.turn - 1;
}

static dtkv_job_t *s_first_of_free_key (const dtkv_queue_t *self, uint64_t session,
                                        const dtkv_queue_context_t *context, s_search_t *search)
{
    const dtkv_jobs_t *jobs = &self->jobs;
    const bool is_ordered = s_is_ordered (self);
    dtkv_job_t *best = NULL;
    if (is_ordered) {
        s_claim_held (self, search);
    }
    for (dtkv_job_t *job = dtkv_jobs_from (jobs, dtkv_queue_position (self)); job;
         job = dtkv_jobs_next (jobs, job), search->looks++) {
        if (s_waits (job) && (!best || s_distance (self, job) < s_distance (self, best)) &&
            (!is_ordered || dtkv_key_set_claim (&search->keys, job->key)) &&
            job->state == PROTOCOL_JOB_READY && s_is_within_share (self, job, search) &&
            !s_is_limited (self, job, context, search) && s_suits (self, job, session, search)) {
            best = job;
            if (!self->settings[PROTOCOL_QUEUE_FAIR]) {
                break;
            }
        }
    }
    return best;
}

// The index finds the same job as s_first_of_free_key if only a share can hold a ready job back.
static bool s_turns_alone_decide (const dtkv_queue_t *self)
{
    return self->settings[PROTOCOL_QUEUE_FAIR] && !s_is_ordered (self) &&
           !self->settings[PROTOCOL_QUEUE_KEY_RATE] && self->jobs.sums.orphaned == 0;
}

static dtkv_job_t *s_first_in_turn (dtkv_queue_t *self, s_search_t *search)
{
    const dtkv_job_index_t *index = dtkv_jobs_index (&self->jobs);
    const dtkv_key_jobs_t *first = dtkv_job_index_after (index, self->flow.turn);
    const dtkv_key_jobs_t *row = first;
    search->looks += s_jobs_from_position (self);
    do {
        const bool may_start = !search->share || row->started < search->share || row->retries > 0;
        for (size_t i = 0; may_start && i < row->ready_count; i++) {
            dtkv_job_t *job = dtkv_jobs_from (&self->jobs, row->ready[i]);
            if (s_is_within_share (self, job, search)) {
                return job;
            }
        }
        row = dtkv_job_index_after (index, row->key);
    } while (row != first);
    return NULL;
}

static uint32_t s_hand_out_keyed (dtkv_queue_t *self, const dtkv_take_t *take,
                                  const dtkv_queue_context_t *context, s_search_t *search)
{
    const uint64_t next_forgotten_ms =
        self->flow.limited.count > 0 ? dtkv_queue_forget_rates (self, context) : 0;
    search->looks += dtkv_least (self->flow.limited.count, PROTOCOL_LIMITED_KEYS_MAX);
    s_share_out (self, search);
    dtkv_job_t *job = NULL;
    if (self->jobs.sums.counts[PROTOCOL_JOB_READY] > 0) {
        job =
            s_turns_alone_decide (self)
                ? s_first_in_turn (self, search)
                : s_first_of_free_key (self, dtkv_holder_session (take->session), context, search);
    }
    if (search->wake_ms && dtkv_queue_limits_all_keys (self, dtkv_queue_space (context))) {
        s_note_wake (search, next_forgotten_ms);
    }
    const bool takes_turn = job && self->settings[PROTOCOL_QUEUE_FAIR];
    const uint64_t key = job ? job->key : 0;
    if (takes_turn && take->count > 1 && s_is_ordered (self)) {
        s_claim_up_to (self, job, search);
    }
    self->flow.is_stalled =
        !job && context->may_park && dtkv_queue_is_window_full (self, dtkv_queue_space (context));
    const uint32_t count = s_hand_out_ready (self, job, take, context, search);
    self->flow.turn = takes_turn && count > 0 ? key : self->flow.turn;
    dtkv_key_set_deinit (&search->keys);
    return count;
}

static dtkv_job_t *s_first_ready (const dtkv_queue_t *self, uint64_t session, s_search_t *search)
{
    dtkv_job_t *job = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_READY, 0);
    while (job && !s_suits (self, job, session, search)) {
        job = dtkv_jobs_next (&self->jobs, job);
    }
    return job;
}

// A cancelled message ends the batch.
static uint32_t s_hand_out_new (dtkv_queue_t *self, const dtkv_take_t *take,
                                const dtkv_queue_context_t *context)
{
    const uint64_t first = self->next;
    uint32_t count = 0;
    for (; count < take->count && self->next < context->end && self->next == first + count &&
           !dtkv_queue_blocked (self, dtkv_queue_jobs_left (context)) &&
           !dtkv_queue_rate_wait (self, context->cluster_ms);
         count++) {
        dtkv_job_t job = {.offset = self->next++, .started_ms = context->cluster_ms};
        s_hold (self, &job, take, context);
        dtkv_jobs_append (&self->jobs, &job);
        ++*context->group_jobs;
        if (self->flow.cancelled.count > 0) {
            (void) dtkv_queue_advance (self, 0);
        }
    }
    return count;
}

// If it finds no job, search->wake_ms says when a rate will allow one.
static uint32_t s_hand_out (dtkv_queue_t *self, const dtkv_take_t *take,
                            const dtkv_queue_context_t *context, s_search_t *search)
{
    dt_assert (self->references == 1);
    if (self->settings[PROTOCOL_QUEUE_PAUSED]) {
        return 0;
    }
    const uint64_t wake_ms = dtkv_queue_rate_wait (self, context->cluster_ms);
    if (wake_ms) {
        s_note_wake (search, dtkv_queue_oldest_waiting (self) < context->end ? wake_ms : 0);
        return 0;
    }
    if (dtkv_queue_is_keyed (self)) {
        return s_hand_out_keyed (self, take, context, search);
    }
    self->flow.is_stalled = false;
    dtkv_job_t *ready = s_first_ready (self, dtkv_holder_session (take->session), search);
    return ready ? s_hand_out_ready (self, ready, take, context, search)
                 : s_hand_out_new (self, take, context);
}

// If takes wait, the end of the entry finds their time again.
uint32_t dtkv_queue_hand_out (dtkv_queue_t *self, const dtkv_take_t *take,
                              const dtkv_queue_context_t *context)
{
    s_search_t search = {0};
    const uint32_t count = s_hand_out (self, take, context, &search);
    self->flow.wake_ms = count == 0 ? search.wake_ms : 0;
    return count;
}

static uint64_t s_digest (const dtkv_take_t *take)
{
    const uint64_t words[] = {take->token, take->session, take->due_ms, take->count,
                              take->lease_ms};
    return dtkv_words_hash (take->name, words, sizeof words / sizeof *words);
}

static bool s_is_copy (const dtkv_take_t *take, uint64_t session, uint64_t name)
{
    return (name & ~DTKV_NAME_REPEATED) == take->name && session == take->session;
}

uint64_t dtkv_queue_repeat_take (dtkv_queue_t *self, const dtkv_take_t *take, uint64_t cluster_ms,
                                 uint32_t *count)
{
    dtkv_jobs_t *jobs = &self->jobs;
    uint64_t token = 0;
    dtkv_job_t *job = dtkv_jobs_find (jobs, PROTOCOL_JOB_HELD, 0);
    for (uint64_t left = jobs->sums.named; left > 0; job++) {
        if (job->state != PROTOCOL_JOB_HELD) {
            job = dtkv_jobs_next_in (jobs, job, PROTOCOL_JOB_HELD);
        }
        left -= job->name != 0;
        if (s_is_copy (take, job->session, job->name) && job->due_ms > cluster_ms &&
            (!token || token == job->token)) {
            dtkv_jobs_edit (jobs, job);
            job->name |= DTKV_NAME_REPEATED;
            job->due_ms = cluster_ms + job->lease_ms;
            dtkv_jobs_keep (jobs, job);
            dtkv_queue_note_due (self, job->due_ms);
            token = job->token;
            ++*count;
        }
    }
    for (size_t i = 0; !token && i < self->take_count; i++) {
        dtkv_take_t *waiting = &self->takes[i];
        if (s_is_copy (take, waiting->session, waiting->name) && waiting->due_ms > cluster_ms) {
            self->takes_digest -= s_digest (waiting);
            waiting->name |= DTKV_NAME_REPEATED;
            self->takes_digest += s_digest (waiting);
            token = waiting->token;
        }
    }
    return token;
}

bool dtkv_queue_has_names (const dtkv_queue_t *self)
{
    size_t count = self->take_count;
    while (count > 0 && self->takes[count - 1].name == 0) {
        count--;
    }
    return count > 0 || self->jobs.sums.named > 0;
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
    self->missed += dtkv_queue_advance (self, first);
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
        search = (s_search_t){.looks = search.looks, .wake_ms = search.wake_ms};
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
    if (search.looks >= LOOKS_MAX && dtkv_queue_has_flow_settings (self)) {
        s_note_wake (&search, context->cluster_ms + 1);
    }
    self->flow.wake_ms = self->take_count > 0 ? search.wake_ms : 0;
    dtkv_queue_note_due (self, self->flow.wake_ms);
    return search.looks;
}

uint64_t dtkv_queue_serve (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    s_count_missed (self, context->first);
    dtkv_jobs_tidy (&self->jobs);
    const uint64_t looks = self->take_count > 0 ? s_serve_takes (self, context) : 0;
    return looks +
           (dtkv_flow_is_empty (&self->flow) ? 0 : dtkv_queue_review_parked (self, context));
}
