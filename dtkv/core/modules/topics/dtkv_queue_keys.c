// dtkv_queue_keys - decides which messages of a keyed queue become jobs, and when (docs/design/topics.md).
//
// Each message becomes a job until the *window* is full. A queue that is fair or stalled then reads on.
// It makes a few jobs for each key, and *parks* the rest of a key: it only counts those messages. When a
// parked key is running out of jobs, the leader reads the keys again from its first parked message.

#include "base/dt_assert.h"
#include "dtkv/core/modules/topics/dtkv_job_index.h"
#include "dtkv/core/modules/topics/dtkv_key_set.h"
#include "dtkv/core/modules/topics/dtkv_queue.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

enum {
    KEYS_AHEAD = 10000,  // The window while jobs are running, and the most keys of one read.
    JOBS_BEYOND = 10000, // The jobs beyond the window. Half of them are kept for one of each key.
    REREAD_JOBS = 1000,  // Further ones, which only parked keys get.
    FIRST_JOBS = 8,      // The most jobs that a key gets beyond the window before it is parked.
    SHARED_JOBS = 2000,  // What the parked keys have together, unless they are very many.
    KEYS_READ_MIN = 100,
};

static bool s_is_fair (const dtkv_queue_t *self)
{
    return self->settings[PROTOCOL_QUEUE_FAIR];
}

static bool s_makes_jobs (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    if (!dtkv_queue_is_keyed (self)) {
        return false;
    }
    const protocol_blocked_t blocked = dtkv_queue_blocked (self, space.jobs_left);
    return !blocked || blocked == PROTOCOL_BLOCKED_OPEN;
}

static uint64_t s_widest_window (const dtkv_queue_t *self)
{
    return dtkv_most (self->settings[PROTOCOL_QUEUE_OPEN_MAX], KEYS_AHEAD);
}

// Windows use at most half of the group's jobs. The extra eighth keeps the reads from being tiny.
static uint64_t s_left_in_window (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    const uint64_t open = dtkv_queue_open_jobs (self);
    uint64_t ahead = s_widest_window (self);
    if (space.group_jobs >= PROTOCOL_GROUP_JOBS_MAX / 2 || space.jobs_left < KEYS_AHEAD) {
        ahead = PROTOCOL_QUEUE_JOBS_ASSURED;
    } else if (s_is_fair (self) || dtkv_queue_started_jobs (self) == 0) {
        ahead = PROTOCOL_TAKE_MAX;
    }
    return dtkv_least (open < ahead ? ahead + ahead / 8 - open : 0, KEYS_AHEAD);
}

bool dtkv_queue_is_window_full (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    return dtkv_queue_is_keyed (self) && s_left_in_window (self, space) == 0;
}

// How many more jobs the queue may make, if it may have `beyond` after its widest window. A quarter of
// the group's jobs is left to other uses.
static uint64_t s_left_beyond (const dtkv_queue_t *self, dtkv_queue_space_t space, uint64_t beyond)
{
    const uint64_t open = dtkv_queue_open_jobs (self);
    const uint64_t spare =
        space.group_jobs < PROTOCOL_GROUP_JOBS_MAX / 4 * 3 ? space.jobs_left / 2 : 0;
    return dtkv_most (
        dtkv_left (2 * PROTOCOL_QUEUE_JOBS_ASSURED, open),
        dtkv_least (dtkv_left (s_widest_window (self) / 8 * 9 + beyond, open), spare));
}

static uint64_t s_left_for_new (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    const bool reads_on = (s_is_fair (self) || self->flow.is_stalled) &&
                          self->flow.parked.count < PROTOCOL_PARKED_KEYS_MAX;
    return reads_on ? s_left_beyond (self, space, JOBS_BEYOND) : 0;
}

static uint64_t s_left_for_parked (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    return s_left_beyond (self, space, JOBS_BEYOND + REREAD_JOBS);
}

// The most jobs of a parked key. It shrinks with the space, because a key that is stuck keeps its jobs.
static uint64_t s_share (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    const uint64_t by_space = dtkv_left (s_left_for_parked (self, space), JOBS_BEYOND / 2) / 32;
    const uint64_t by_keys = dtkv_most (SHARED_JOBS / (self->flow.parked.count + 1), FIRST_JOBS);
    return dtkv_most (dtkv_least (by_space, by_keys), 1);
}

uint64_t dtkv_queue_keys_wanted (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    if (!s_makes_jobs (self, space)) {
        return 0;
    }
    const uint64_t left = s_left_for_new (self, space);
    if (left >= JOBS_BEYOND / 2 || (left > 0 && self->flow.is_stalled)) {
        return KEYS_AHEAD;
    }
    return dtkv_most (s_left_in_window (self, space), left >= KEYS_READ_MIN ? left : 0);
}

uint64_t dtkv_queue_keys_needed (const dtkv_queue_t *self)
{
    const dtkv_queue_space_t little = {.group_jobs = PROTOCOL_GROUP_JOBS_MAX / 2,
                                       .jobs_left = PROTOCOL_GROUP_JOBS_MAX / 2};
    if (!s_makes_jobs (self, little)) {
        return 0;
    }
    return self->flow.is_stalled && s_left_for_new (self, little) > 0
               ? PROTOCOL_TAKE_MAX
               : s_left_in_window (self, little);
}

uint64_t dtkv_queue_reread_wanted (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    return self->flow.reread_count && s_makes_jobs (self, space) && s_left_for_parked (self, space)
               ? self->flow.reread_count
               : 0;
}

// The jobs that a key has in stock. In an ordered queue, a running job is as good as a ready one.
static uint64_t s_stock (const dtkv_queue_t *self, const dtkv_job_index_t *index, uint64_t key)
{
    const dtkv_key_jobs_t *jobs = dtkv_job_index_find (index, key);
    return jobs->ready_count + (self->settings[PROTOCOL_QUEUE_ORDER_BY_KEY] ? jobs->started : 0);
}

static dtkv_job_t s_new_job (uint64_t offset, uint64_t key, const dtkv_queue_context_t *context)
{
    ++*context->group_jobs;
    return (dtkv_job_t){.offset = offset,
                        .key = key,
                        .started_ms = context->cluster_ms,
                        .time_ms = context->wall_ms,
                        .state = PROTOCOL_JOB_READY};
}

static uint64_t s_key_at (const dtkv_keys_t *keys, uint64_t offset)
{
    dt_assert (offset - keys->offset < keys->count);
    return bytes_get_u64 (keys->hashes + 8 * (offset - keys->offset));
}

uint64_t dtkv_queue_advance (dtkv_queue_t *self, uint64_t offset)
{
    dtkv_facts_t *cancelled = &self->flow.cancelled;
    uint64_t skipped = dtkv_left (offset, self->next);
    self->next += skipped;
    if (cancelled->count > 0) {
        const size_t from = dtkv_facts_before (cancelled, self->next - skipped);
        size_t to = dtkv_facts_before (cancelled, self->next);
        skipped -= to - from;
        for (; to < cancelled->count && cancelled->items[to].id == self->next; to++) {
            self->next++;
        }
        // A read for a parked key may pass these offsets again.
        dtkv_facts_remove (cancelled, 0,
                           dtkv_facts_before (cancelled, dtkv_queue_parked_from (self)));
    }
    return skipped;
}

static void s_learn_new (dtkv_queue_t *self, const dtkv_keys_t *keys,
                         const dtkv_queue_context_t *context)
{
    const dtkv_queue_space_t space = dtkv_queue_space (context);
    const uint64_t in_window = s_left_in_window (self, space);
    const uint64_t in_all = dtkv_most (in_window, s_left_for_new (self, space));
    const uint64_t first_jobs = dtkv_least (s_share (self, space), FIRST_JOBS);
    dtkv_facts_t *parked = &self->flow.parked;
    for (uint64_t made = 0;
         made < in_all && self->next - keys->offset < keys->count && self->next < context->end;
         self->next++) {
        if (dtkv_facts_find (&self->flow.cancelled, self->next)) {
            continue;
        }
        const uint64_t key = s_key_at (keys, self->next);
        const dtkv_fact_t *row = dtkv_facts_find (parked, key);
        if (row) {
            dtkv_facts_put (parked, (dtkv_fact_t){key, row->at, row->count + 1});
            continue;
        }
        // Messages without a key wait for each other only in a fair queue.
        const bool is_rationed = made >= in_window && (key != 0 || s_is_fair (self));
        if (!is_rationed || s_stock (self, dtkv_jobs_index (&self->jobs), key) < first_jobs) {
            const dtkv_job_t job = s_new_job (self->next, key, context);
            dtkv_jobs_append (&self->jobs, &job);
            made++;
        } else if (parked->count < PROTOCOL_PARKED_KEYS_MAX) {
            dtkv_facts_put (parked, (dtkv_fact_t){key, self->next, 1});
            self->flow.review.is_current = false;
        } else {
            break;
        }
    }
}

// A read of keys that the queue has passed.
typedef struct {
    uint64_t from, end;
    dtkv_key_set_t full; // The keys that had to leave one of their messages in it.
} s_reread_t;

static bool s_pass_row (void *context, dtkv_fact_t *row)
{
    s_reread_t *read = context;
    if (read->from <= row->at && row->at < read->end &&
        !*dtkv_key_set_uses (&read->full, row->id)) {
        row->at = read->end;
    }
    return row->count > 0;
}

// A key that is parked before these messages gets none of them, because it would skip its earlier ones.
static void s_learn_parked (dtkv_queue_t *self, const dtkv_keys_t *keys,
                            const dtkv_queue_context_t *context)
{
    const uint64_t share = s_share (self, dtkv_queue_space (context));
    const uint64_t left = s_left_for_parked (self, dtkv_queue_space (context));
    dtkv_facts_t *parked = &self->flow.parked;
    s_reread_t read = {keys->offset, dtkv_least (keys->offset + keys->count, self->next), {0}};
    const dtkv_job_index_t *index = dtkv_jobs_index (&self->jobs);
    dtkv_key_set_t added = {0};
    dt_buffer_t jobs = {0};
    size_t made = 0;
    for (uint64_t offset = read.from; offset < read.end; offset++) {
        const uint64_t key = s_key_at (keys, offset);
        const dtkv_fact_t *row = dtkv_facts_find (parked, key);
        if (!row || row->count == 0 || row->at < read.from || row->at > offset ||
            *dtkv_key_set_uses (&read.full, key) ||
            dtkv_facts_find (&self->flow.cancelled, offset)) {
            continue;
        }
        const dtkv_job_t *old = dtkv_jobs_from (&self->jobs, offset);
        if (old && old->offset == offset) {
            continue; // Only a faulty restore parks a job.
        }
        if (made < left &&
            s_stock (self, index, key) + (*dtkv_key_set_uses (&added, key))++ < share) {
            const dtkv_job_t job = s_new_job (offset, key, context);
            dt_buffer_append (&jobs, &job, sizeof job);
            made++;
            dtkv_facts_put (parked, (dtkv_fact_t){key, offset + 1, row->count - 1});
        } else {
            *dtkv_key_set_uses (&read.full, key) = 1;
            dtkv_facts_put (parked, (dtkv_fact_t){key, offset, row->count});
        }
    }
    dtkv_facts_revise (parked, s_pass_row, &read);
    dtkv_jobs_merge (&self->jobs, (const void *) jobs.data, made);
    self->flow.reread_end = read.end;
    self->flow.review.is_current = false;
    dt_buffer_deinit (&jobs);
    dtkv_key_set_deinit (&added);
    dtkv_key_set_deinit (&read.full);
}

void dtkv_queue_learn_keys (dtkv_queue_t *self, const dtkv_keys_t *keys,
                            const dtkv_queue_context_t *context)
{
    if (!s_makes_jobs (self, dtkv_queue_space (context))) {
        return;
    }
    if (self->flow.parked.count > 0 && keys->offset < self->next) {
        s_learn_parked (self, keys, context);
    }
    if (dtkv_queue_is_keyed (self)) {
        s_learn_new (self, keys, context);
    }
}

static uint64_t s_lowest_parked (const dtkv_queue_t *self)
{
    uint64_t from = self->next;
    for (size_t i = 0; i < self->flow.parked.count; i++) {
        from = dtkv_least (from, self->flow.parked.items[i].at);
    }
    return from;
}

uint64_t dtkv_queue_parked_from (const dtkv_queue_t *self)
{
    return self->flow.review.is_current ? self->flow.review.lowest : s_lowest_parked (self);
}

typedef struct {
    dtkv_queue_t *queue;
    uint64_t first;
} s_retention_t;

// The keys of deleted messages are not known. Such a message is missed once it cannot be among the rest.
static bool s_retain_row (void *context, dtkv_fact_t *row)
{
    const s_retention_t *self = context;
    row->at = dtkv_most (row->at, self->first);
    const uint64_t missed = dtkv_left (row->count, dtkv_left (self->queue->next, row->at));
    self->queue->missed += missed;
    row->count -= missed;
    return row->count > 0;
}

static bool s_runs_out (const dtkv_queue_t *self, size_t row)
{
    return 2 * s_stock (self, self->jobs.index, self->flow.parked.items[row].id) <
           self->flow.review.share;
}

// Which of two rows to read again. `chosen` runs out of jobs, or is the number of rows.
// The reads sweep upwards and then start again, so the keys with the oldest backlog do not get all of them.
static size_t s_prefer (const dtkv_queue_t *self, size_t chosen, size_t row)
{
    const dtkv_facts_t *parked = &self->flow.parked;
    if (chosen < parked->count) {
        const uint64_t distance = parked->items[row].at - self->flow.reread_end - 1;
        const uint64_t least = parked->items[chosen].at - self->flow.reread_end - 1;
        if (distance > least || (distance == least && row >= chosen)) {
            return chosen;
        }
    }
    return s_runs_out (self, row) ? row : chosen;
}

static size_t s_choose_among_all (const dtkv_queue_t *self)
{
    size_t chosen = self->flow.parked.count;
    for (size_t row = 0; row < self->flow.parked.count; row++) {
        chosen = s_prefer (self, chosen, row);
    }
    return chosen;
}

// While the last choice holds, only a key whose jobs have changed can replace it.
static void s_choose (dtkv_queue_t *self, uint64_t share)
{
    const dtkv_facts_t *parked = &self->flow.parked;
    dtkv_parked_review_t *review = &self->flow.review;
    dtkv_job_index_t *index = dtkv_jobs_index (&self->jobs);
    if (review->is_current && review->share == share &&
        index->changes <= dtkv_least (index->bucket_count, parked->count) &&
        (review->chosen == parked->count || s_runs_out (self, review->chosen))) {
        for (size_t i = 0; i < index->changes; i++) {
            const dtkv_fact_t *row = dtkv_facts_find (parked, index->changed[i]);
            if (row) {
                review->chosen = s_prefer (self, review->chosen, (size_t) (row - parked->items));
            }
        }
    } else {
        *review = (dtkv_parked_review_t){
            .is_current = true, .share = share, .lowest = dtkv_queue_parked_from (self)};
        review->chosen = s_choose_among_all (self);
    }
    index->changes = 0;
}

static void s_plan_reread (dtkv_queue_t *self, const dtkv_fact_t *row, uint64_t share)
{
    const uint64_t span = self->next - row->at;
    const uint64_t spacing = dtkv_least (span / row->count + 1, KEYS_AHEAD);
    self->flow.reread_from = row->at;
    self->flow.reread_count =
        dtkv_least (dtkv_least (span, KEYS_AHEAD), dtkv_most (spacing * share, KEYS_READ_MIN));
}

uint64_t dtkv_queue_review_parked (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    dtkv_flow_t *flow = &self->flow;
    if (!flow->review.is_current || flow->review.lowest < context->first) {
        flow->review.is_current = false;
        dtkv_facts_revise (&flow->parked, s_retain_row, &(s_retention_t){self, context->first});
    }
    (void) dtkv_queue_advance (self, 0);
    flow->reread_from = flow->reread_count = 0;
    if (flow->parked.count == 0) {
        flow->reread_end = 0;
        return 0;
    }
    s_choose (self, s_share (self, dtkv_queue_space (context)));
    if (flow->review.chosen < flow->parked.count) {
        s_plan_reread (self, &flow->parked.items[flow->review.chosen], flow->review.share);
    }
    return dtkv_queue_open_jobs (self) + flow->parked.count;
}

bool dtkv_queue_review_is_sound (const dtkv_queue_t *self)
{
    const dtkv_parked_review_t *review = &self->flow.review;
    const dtkv_job_index_t *index = self->jobs.index;
    return !review->is_current ||
           (review->lowest == s_lowest_parked (self) &&
            (!index || index->changes > 0 || review->chosen == s_choose_among_all (self)));
}

dtkv_cancel_t dtkv_queue_cancel (dtkv_queue_t *self, uint64_t offset, const uint64_t *key,
                                 const dtkv_queue_context_t *context)
{
    dtkv_flow_t *flow = &self->flow;
    dtkv_job_t *job = dtkv_jobs_from (&self->jobs, offset);
    if (job && job->offset == offset) {
        dtkv_jobs_edit (&self->jobs, job);
        dtkv_jobs_drop (&self->jobs, job);
        return DTKV_CANCEL_DONE;
    }
    if (offset < dtkv_queue_parked_from (self) || offset >= context->end ||
        dtkv_facts_find (&flow->cancelled, offset)) {
        return DTKV_CANCEL_NO_JOB;
    }
    const dtkv_fact_t *row =
        offset < self->next && key ? dtkv_facts_find (&flow->parked, *key) : NULL;
    if (offset < self->next && (!row || offset < row->at)) {
        return key ? DTKV_CANCEL_NO_JOB : DTKV_CANCEL_NEEDS_KEY;
    }
    if (flow->cancelled.count >=
        (dtkv_queue_jobs_left (context) ? PROTOCOL_CANCELLED_MAX : PROTOCOL_QUEUE_JOBS_ASSURED)) {
        return DTKV_CANCEL_FULL;
    }
    dtkv_facts_put (&flow->cancelled, (dtkv_fact_t){.id = offset});
    if (row) { // If that was its last message, the row goes at the end of the entry.
        dtkv_facts_put (&flow->parked,
                        (dtkv_fact_t){row->id, row->at + (row->at == offset), row->count - 1});
        flow->review.is_current = false;
    }
    (void) dtkv_queue_advance (self, 0);
    return DTKV_CANCEL_DONE;
}
