// dtkv_job_index - the open jobs of a queue by the hashes of their keys, in the order of the turns.
//
// It follows from the jobs, and is in neither snapshots nor digests. Whether a queue has one can differ
// between replicas, and changes no result.

#ifndef DTKV_JOB_INDEX_H
#define DTKV_JOB_INDEX_H

#include "dtkv/core/modules/topics/dtkv_jobs.h"

// A pointer to one is valid until a job changes.
typedef struct {
    uint64_t key;
    uint64_t *ready; // Owned: the offsets of its ready jobs, ascending.
    uint32_t ready_count;
    uint32_t retries; // The ready jobs that have had an attempt.
    uint32_t started; // The held and delayed jobs.
} dtkv_key_jobs_t;

// The keys whose hashes have the same top bits.
typedef struct {
    dtkv_key_jobs_t *keys; // Owned, ascending.
    size_t count;
} dtkv_job_bucket_t;

struct dtkv_job_index {
    dtkv_job_bucket_t *buckets; // Owned.
    size_t bucket_count;        // A power of two, and at least 2.
    uint64_t started_keys;      // How many keys have a started job.
    uint64_t *changed;          // Owned: the keys of the first `bucket_count` changes.
    size_t changes;             // Since the user has set it to 0. A new index has too many to list.
};

// Index the open jobs of a set.
dtkv_job_index_t *dtkv_job_index_new (const dtkv_jobs_t *jobs);
void dtkv_job_index_destroy (dtkv_job_index_t **self_p);

// Whether its size still suits the number of open jobs.
bool dtkv_job_index_fits (const dtkv_job_index_t *self, const dtkv_jobs_t *jobs);

// Add a job if `sign` is 1, or remove it if it is -1. Dead letters are ignored.
void dtkv_job_index_count (dtkv_job_index_t *self, const dtkv_job_t *job, int sign);

// The counts are 0 if the key has no open job.
const dtkv_key_jobs_t *dtkv_job_index_find (const dtkv_job_index_t *self, uint64_t key);

// The next higher key that has an open job, or else the lowest. There must be one.
const dtkv_key_jobs_t *dtkv_job_index_after (const dtkv_job_index_t *self, uint64_t key);

// Whether it has exactly the open jobs of a set.
bool dtkv_job_index_is_sound (const dtkv_job_index_t *self, const dtkv_jobs_t *jobs);

#endif // DTKV_JOB_INDEX_H
