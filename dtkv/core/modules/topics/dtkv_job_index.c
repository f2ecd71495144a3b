#include "dtkv/core/modules/topics/dtkv_job_index.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { BUCKET_JOBS = 4 }; // A new index has at most so many for each bucket.

// These functions work on sorted arrays whose items have `size` bytes and begin with a u64.
static size_t s_before (const void *items, size_t count, size_t size, uint64_t value)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (*(const uint64_t *) (const void *) ((const char *) items + middle * size) < value) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

// An array has space up to the next power of two.
static bool s_is_full (size_t count)
{
    return (count & (count - 1)) == 0;
}

static void *s_with_gap (void *items, size_t count, size_t size, size_t at)
{
    char *grown = s_is_full (count) ? dt_realloc (items, (count ? 2 * count : 1) * size) : items;
    memmove (grown + (at + 1) * size, grown + at * size, (count - at) * size);
    return grown;
}

static void *s_without (void *items, size_t count, size_t size, size_t at)
{
    if (--count == 0) {
        free (items);
        return NULL;
    }
    memmove ((char *) items + at * size, (char *) items + (at + 1) * size, (count - at) * size);
    return s_is_full (count) ? dt_realloc (items, count * size) : items;
}

static size_t s_bucket_of (const dtkv_job_index_t *self, uint64_t key)
{
    return key >> (64 - __builtin_ctzll (self->bucket_count));
}

static size_t s_keys_before (const dtkv_job_bucket_t *bucket, uint64_t key)
{
    return s_before (bucket->keys, bucket->count, sizeof *bucket->keys, key);
}

dtkv_job_index_t *dtkv_job_index_new (const dtkv_jobs_t *jobs)
{
    dtkv_job_index_t *self = dt_zalloc (1, sizeof *self);
    self->bucket_count = 2;
    while (self->bucket_count * BUCKET_JOBS < dtkv_jobs_open (jobs)) {
        self->bucket_count *= 2;
    }
    self->buckets = dt_zalloc (self->bucket_count, sizeof *self->buckets);
    self->changed = dt_malloc (self->bucket_count * sizeof *self->changed);
    self->changes = self->bucket_count + 1;
    for (int state = 0; state < PROTOCOL_JOB_DEAD; state++) {
        for (dtkv_job_t *job = dtkv_jobs_find (jobs, state, 0); job;
             job = dtkv_jobs_next_in (jobs, job, state)) {
            dtkv_job_index_count (self, job, 1);
        }
    }
    return self;
}

void dtkv_job_index_destroy (dtkv_job_index_t **self_p)
{
    dtkv_job_index_t *self = *self_p;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->bucket_count; i++) {
        for (size_t j = 0; j < self->buckets[i].count; j++) {
            free (self->buckets[i].keys[j].ready);
        }
        free (self->buckets[i].keys);
    }
    free (self->buckets);
    free (self->changed);
    free (self);
    *self_p = NULL;
}

bool dtkv_job_index_fits (const dtkv_job_index_t *self, const dtkv_jobs_t *jobs)
{
    const uint64_t open = dtkv_jobs_open (jobs);
    return self->bucket_count <= 2 * (open + 2) && open <= self->bucket_count * 4 * BUCKET_JOBS;
}

static void s_count_ready (dtkv_key_jobs_t *row, const dtkv_job_t *job, int sign)
{
    const size_t at = s_before (row->ready, row->ready_count, sizeof *row->ready, job->offset);
    if (sign > 0) {
        row->ready = s_with_gap (row->ready, row->ready_count++, sizeof *row->ready, at);
        row->ready[at] = job->offset;
    } else {
        dt_assert (at < row->ready_count && row->ready[at] == job->offset);
        row->ready = s_without (row->ready, row->ready_count--, sizeof *row->ready, at);
    }
    row->retries += (uint32_t) sign * (job->attempts > 0);
}

void dtkv_job_index_count (dtkv_job_index_t *self, const dtkv_job_t *job, int sign)
{
    if (job->state == PROTOCOL_JOB_DEAD) {
        return;
    }
    dtkv_job_bucket_t *bucket = &self->buckets[s_bucket_of (self, job->key)];
    const size_t at = s_keys_before (bucket, job->key);
    if (at == bucket->count || bucket->keys[at].key != job->key) {
        dt_assert (sign > 0);
        bucket->keys = s_with_gap (bucket->keys, bucket->count++, sizeof *bucket->keys, at);
        bucket->keys[at] = (dtkv_key_jobs_t){.key = job->key};
    }
    dtkv_key_jobs_t *row = &bucket->keys[at];
    if (job->state == PROTOCOL_JOB_READY) {
        s_count_ready (row, job, sign);
    } else {
        self->started_keys -= row->started > 0;
        row->started += (uint32_t) sign;
        self->started_keys += row->started > 0;
    }
    if (row->ready_count == 0 && row->started == 0) {
        bucket->keys = s_without (bucket->keys, bucket->count--, sizeof *row, at);
    }
    if (self->changes < self->bucket_count) {
        self->changed[self->changes] = job->key;
    }
    self->changes++;
}

const dtkv_key_jobs_t *dtkv_job_index_find (const dtkv_job_index_t *self, uint64_t key)
{
    static const dtkv_key_jobs_t none;
    const dtkv_job_bucket_t *bucket = &self->buckets[s_bucket_of (self, key)];
    const size_t at = s_keys_before (bucket, key);
    return at < bucket->count && bucket->keys[at].key == key ? &bucket->keys[at] : &none;
}

const dtkv_key_jobs_t *dtkv_job_index_after (const dtkv_job_index_t *self, uint64_t key)
{
    size_t bucket = s_bucket_of (self, key + 1);
    size_t at = s_keys_before (&self->buckets[bucket], key + 1);
    for (; at == self->buckets[bucket].count; at = 0) {
        bucket = (bucket + 1) & (self->bucket_count - 1);
    }
    return &self->buckets[bucket].keys[at];
}

static bool s_is_same (const dtkv_key_jobs_t *row, const dtkv_key_jobs_t *other)
{
    return row->ready_count == other->ready_count && row->retries == other->retries &&
           row->started == other->started &&
           (!row->ready ||
            memcmp (row->ready, other->ready, row->ready_count * sizeof *row->ready) == 0);
}

bool dtkv_job_index_is_sound (const dtkv_job_index_t *self, const dtkv_jobs_t *jobs)
{
    dtkv_job_index_t *fresh = dtkv_job_index_new (jobs);
    bool is_sound = self->started_keys == fresh->started_keys;
    uint64_t open = 0;
    for (size_t i = 0; i < self->bucket_count; i++) {
        for (size_t j = 0; j < self->buckets[i].count; j++) {
            const dtkv_key_jobs_t *row = &self->buckets[i].keys[j];
            is_sound &= dtkv_job_index_find (self, row->key) == row &&
                        s_is_same (row, dtkv_job_index_find (fresh, row->key));
            open += row->ready_count + row->started;
        }
    }
    dtkv_job_index_destroy (&fresh);
    return is_sound && open == dtkv_jobs_open (jobs);
}
