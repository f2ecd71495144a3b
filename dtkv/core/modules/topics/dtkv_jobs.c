#include "dtkv/core/modules/topics/dtkv_jobs.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_job_index.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

enum { SPARE_JOBS = 8 };

void dtkv_jobs_deinit (dtkv_jobs_t *self)
{
    for (size_t i = self->begin; i < self->end; i++) {
        dt_blob_unref (&self->items[i].copy);
        dt_blob_unref (&self->items[i].reason);
    }
    free (self->items);
    dtkv_job_index_destroy (&self->index);
}

// Move the jobs of a tidy set to a new array, with space for `more`. Returns the old one.
static dtkv_job_t *s_move (dtkv_jobs_t *self, size_t more)
{
    dt_assert (self->dropped_end == 0);
    dtkv_job_t *old = self->items;
    const uint8_t *old_states = self->states;
    self->end -= self->begin;
    self->capacity = self->end + self->end / 2 + SPARE_JOBS + more;
    self->items = dt_malloc (self->capacity * (sizeof *old + sizeof *old_states));
    self->states = (uint8_t *) (self->items + self->capacity);
    if (old) {
        memcpy (self->items, old + self->begin, self->end * sizeof *old);
        memcpy (self->states, old_states + self->begin, self->end);
    }
    self->begin = 0;
    return old;
}

dtkv_jobs_t dtkv_jobs_copy (const dtkv_jobs_t *self)
{
    dtkv_jobs_t copy = *self;
    copy.index = NULL;
    (void) s_move (&copy, 0);
    for (size_t i = self->begin; i < self->end; i++) {
        if (self->items[i].copy) {
            dt_blob_ref (self->items[i].copy);
        }
        if (self->items[i].reason) {
            dt_blob_ref (self->items[i].reason);
        }
    }
    return copy;
}

dtkv_job_index_t *dtkv_jobs_index (dtkv_jobs_t *self)
{
    if (!self->index) {
        self->index = dtkv_job_index_new (self);
    }
    return self->index;
}

dtkv_job_t *dtkv_jobs_from (const dtkv_jobs_t *self, uint64_t offset)
{
    size_t low = self->begin;
    for (size_t high = self->end; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (self->items[middle].offset < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < self->end ? &self->items[low] : NULL;
}

static bool s_is_of_kind (const dtkv_job_t *job, int kind)
{
    switch (kind) {
    case DTKV_JOBS_UNCOPIED:
        return !job->copy && job->state != DTKV_JOB_DROPPED;
    case DTKV_JOBS_UNCOPIED_DEAD:
        return !job->copy && job->state == PROTOCOL_JOB_DEAD;
    default:
        return job->state == kind;
    }
}

dtkv_job_t *dtkv_jobs_find (const dtkv_jobs_t *self, int kind, uint64_t offset)
{
    if (self->sums.counts[kind] == 0) {
        return NULL;
    }
    dtkv_job_t *job =
        dtkv_jobs_from (self, offset > self->lowest[kind] ? offset : self->lowest[kind]);
    while (job && !s_is_of_kind (job, kind)) {
        job = kind < PROTOCOL_JOB_STATES ? dtkv_jobs_next_in (self, job, kind)
                                         : dtkv_jobs_next (self, job);
    }
    return job;
}

// The sums wrap around.
void dtkv_job_sums_add (dtkv_job_sums_t *sums, const dtkv_job_t *job, int64_t sign)
{
    const size_t reason_bytes = job->reason ? dt_blob_bytes (job->reason) : 0;
    const uint64_t seed = job->reason ? dt_hash64 (dt_blob_data (job->reason), reason_bytes, 0) : 0;
    const uint64_t attempt = job->attempts | (uint64_t) job->lease_ms << 32;
    const uint64_t state = job->state | (uint64_t) job->cause << 8;
    const uint64_t words[] = {job->offset,     job->token,   job->session, job->due_ms,
                              job->started_ms, job->time_ms, attempt,      state};
    sums->digest +=
        (uint64_t) sign * dtkv_words_hash (seed + job->copy_digest + job->key + job->name, words,
                                           sizeof words / sizeof *words);
    sums->named += (uint64_t) sign * (job->name != 0);
    sums->orphaned +=
        (uint64_t) sign * (job->state == PROTOCOL_JOB_READY && job->cause >= PROTOCOL_CAUSE_LEASE);
    sums->copied_bytes += (uint64_t) sign * (job->copy ? dt_blob_bytes (job->copy) : 0);
    sums->reason_bytes += (uint64_t) sign * reason_bytes;
#pragma GCC unroll 8
    for (int kind = 0; kind < DTKV_JOB_KINDS; kind++) {
        sums->counts[kind] += (uint64_t) sign * s_is_of_kind (job, kind);
    }
}

static void s_count (dtkv_jobs_t *self, const dtkv_job_t *job, int sign)
{
    dtkv_job_sums_add (&self->sums, job, sign);
    if (self->index) {
        dtkv_job_index_count (self->index, job, sign);
    }
}

void dtkv_jobs_edit (dtkv_jobs_t *self, const dtkv_job_t *job)
{
    dt_assert (job->state != DTKV_JOB_DROPPED);
    s_count (self, job, -1);
}

void dtkv_jobs_keep (dtkv_jobs_t *self, const dtkv_job_t *job)
{
#pragma GCC unroll 8
    for (int kind = 0; kind < DTKV_JOB_KINDS; kind++) {
        if (s_is_of_kind (job, kind) &&
            (self->sums.counts[kind] == 0 || job->offset < self->lowest[kind])) {
            self->lowest[kind] = job->offset;
        }
    }
    self->states[job - self->items] = job->state;
    s_count (self, job, 1);
}

void dtkv_jobs_drop (dtkv_jobs_t *self, dtkv_job_t *job)
{
    const size_t at = (size_t) (job - self->items);
    dt_blob_unref (&job->copy);
    dt_blob_unref (&job->reason);
    *job = (dtkv_job_t){.offset = job->offset, .state = DTKV_JOB_DROPPED};
    self->states[at] = DTKV_JOB_DROPPED;
    if (self->dropped_end == 0 || at < self->dropped_begin) {
        self->dropped_begin = at;
    }
    self->dropped_end = at < self->dropped_end ? self->dropped_end : at + 1;
}

static void s_shift (dtkv_jobs_t *self, size_t to, size_t from, size_t count)
{
    memmove (self->items + to, self->items + from, count * sizeof *self->items);
    memmove (self->states + to, self->states + from, count);
}

// The shorter side moves, so many dead letters before the current jobs cost nothing.
static void s_close_gaps (dtkv_jobs_t *self)
{
    size_t to = self->dropped_begin;
    for (size_t from = to; from < self->dropped_end; from++) {
        if (self->states[from] != DTKV_JOB_DROPPED) {
            s_shift (self, to++, from, 1);
        }
    }
    const size_t gap = self->dropped_end - to;
    if (to - self->begin < self->end - self->dropped_end) {
        s_shift (self, self->begin + gap, self->begin, to - self->begin);
        self->begin += gap;
    } else {
        s_shift (self, to, self->dropped_end, self->end - self->dropped_end);
        self->end -= gap;
    }
    self->dropped_end = 0;
}

void dtkv_jobs_tidy (dtkv_jobs_t *self)
{
    if (self->dropped_end > 0) {
        s_close_gaps (self);
        if (self->capacity > 4 * (self->end - self->begin) + SPARE_JOBS) {
            free (s_move (self, 0));
        }
    }
    if (self->index && !dtkv_job_index_fits (self->index, self)) {
        dtkv_job_index_destroy (&self->index);
    }
    for (int kind = 0; kind < DTKV_JOB_KINDS; kind++) {
        const dtkv_job_t *job = dtkv_jobs_find (self, kind, 0);
        self->lowest[kind] = job ? job->offset : 0;
    }
}

void dtkv_jobs_append (dtkv_jobs_t *self, const dtkv_job_t *job)
{
    if (self->end == self->capacity) {
        dtkv_jobs_tidy (self);
        free (s_move (self, 0));
    }
    self->items[self->end] = *job;
    dtkv_jobs_keep (self, &self->items[self->end++]);
}

void dtkv_jobs_merge (dtkv_jobs_t *self, const dtkv_job_t *jobs, size_t count)
{
    dtkv_jobs_tidy (self);
    if (self->end + count > self->capacity) {
        free (s_move (self, count));
    }
    size_t old = self->end;
    self->end += count;
    for (size_t to = self->end; count > 0;) {
        if (old > self->begin && self->items[old - 1].offset > jobs[count - 1].offset) {
            self->items[--to] = self->items[--old];
            self->states[to] = self->states[old];
        } else {
            dt_assert (old == self->begin || self->items[old - 1].offset < jobs[count - 1].offset);
            self->items[--to] = jobs[--count];
            dtkv_jobs_keep (self, &self->items[to]);
        }
    }
}

dt_blob_t *dtkv_job_blob (const uint8_t *data, size_t bytes)
{
    dt_blob_t *blob = bytes > 0 ? dt_blob_new (bytes) : NULL;
    if (blob) {
        memcpy (dt_blob_data (blob), data, bytes);
    }
    return blob;
}

void dtkv_job_set_copy (dtkv_job_t *job, const uint8_t *data, size_t bytes)
{
    dt_assert (!job->copy);
    job->copy = dtkv_job_blob (data, bytes);
    job->copy_digest = job->copy ? dt_hash64 (data, bytes, 1) : 0;
}

static bool s_job_is_sound (const dtkv_jobs_t *self, const dtkv_job_t *job)
{
    for (int kind = 0; kind < DTKV_JOB_KINDS; kind++) {
        if (s_is_of_kind (job, kind) && job->offset < self->lowest[kind]) {
            return false;
        }
    }
    const bool is_held = job->state == PROTOCOL_JOB_HELD;
    return job->state < PROTOCOL_JOB_STATES && job->cause <= PROTOCOL_CAUSE_SESSION &&
           !job->is_settling &&
           (job->due_ms > 0) == (is_held || job->state == PROTOCOL_JOB_DELAYED) &&
           (is_held ? job->token && job->attempts && job->lease_ms
                    : !job->token && !job->session && !job->name);
}

bool dtkv_jobs_are_sound (const dtkv_jobs_t *self)
{
    dtkv_job_sums_t sums = {0};
    for (size_t i = self->begin; i < self->end; i++) {
        const dtkv_job_t *job = &self->items[i];
        if (!s_job_is_sound (self, job) || self->states[i] != job->state ||
            (i > self->begin && job[-1].offset >= job->offset)) {
            return false;
        }
        dtkv_job_sums_add (&sums, job, 1);
    }
    return memcmp (&sums, &self->sums, sizeof sums) == 0 &&
           (!self->index || dtkv_job_index_is_sound (self->index, self));
}
