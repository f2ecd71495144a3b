// dtkv_jobs - the unfinished jobs and the dead letters of one queue, in the order of their offsets.
//
// To change a job, call dtkv_jobs_edit, change it, and call dtkv_jobs_keep or dtkv_jobs_drop. Pointers to
// jobs stay valid until dtkv_jobs_append, dtkv_jobs_merge or dtkv_jobs_tidy.

#ifndef DTKV_JOBS_H
#define DTKV_JOBS_H

#include <stdbool.h>
#include <string.h>

#include "base/dt_blob.h"
#include "transport/protocol/protocol_queue.h"

// While access rules are enforced, a take without a session has this bit and its principal's number in
// the place of a session's id. No id lies between this number and its double.
#define DTKV_HOLDER_PRINCIPAL (UINT64_C (1) << 62)

// The session in such a field, or 0.
static inline uint64_t dtkv_holder_session (uint64_t holder)
{
    return holder / DTKV_HOLDER_PRINCIPAL == 1 ? 0 : holder;
}

// A take may have a name, so that a repetition finds its jobs. The name then gets this bit.
#define DTKV_NAME_REPEATED (UINT64_C (1) << 63)

typedef struct {
    uint64_t offset;
    uint64_t key;        // In a keyed queue, the hash of its key; otherwise 0.
    uint64_t token;      // Of the take that holds it; otherwise 0.
    uint64_t session;    // Of that take, or 0. See DTKV_HOLDER_PRINCIPAL.
    uint64_t name;       // Of that take, or 0.
    uint64_t due_ms;     // The cluster time at which its lease or delay ends; otherwise 0.
    uint64_t started_ms; // The cluster time at which it was first taken.
    uint64_t time_ms;    // The wall time at which it was last taken or given back.
    uint64_t copy_digest;
    dt_blob_t *copy;   // A reference to [ time-ms, message ], or NULL.
    dt_blob_t *reason; // A reference to the worker's text about the last failure, or NULL.
    uint32_t attempts; // Including the current one.
    uint32_t lease_ms; // As the take that holds it asked for; otherwise 0.
    uint8_t state;     // protocol_job_state_t, or DTKV_JOB_DROPPED.
    uint8_t cause;     // protocol_cause_t
    bool is_settling;  // The current entry settles it, unless its transaction fails.
} dtkv_job_t;

// The kinds of jobs that can be counted and found are the states, and these two.
enum {
    DTKV_JOBS_UNCOPIED = PROTOCOL_JOB_STATES,
    DTKV_JOBS_UNCOPIED_DEAD,
    DTKV_JOB_KINDS,
    DTKV_JOB_DROPPED = DTKV_JOB_KINDS,
};

typedef struct {
    uint64_t counts[DTKV_JOB_KINDS];
    uint64_t digest;
    uint64_t copied_bytes;
    uint64_t reason_bytes;
    uint64_t named;
    uint64_t orphaned; // The ready jobs whose last failure was the loss of their worker.
} dtkv_job_sums_t;

// Add a job if `sign` is 1, or subtract it if it is -1.
void dtkv_job_sums_add (dtkv_job_sums_t *sums, const dtkv_job_t *job, int64_t sign);

typedef struct dtkv_job_index dtkv_job_index_t;

// A zeroed set is empty.
typedef struct {
    dtkv_job_t *items; // Owned. Those from `begin` up to `end` are in use.
    uint8_t *states;   // The state of each item again, for quick searches. In the same allocation.
    size_t begin;
    size_t end;
    size_t capacity;
    size_t dropped_begin; // The dropped jobs are between these two positions.
    size_t dropped_end;
    dtkv_job_sums_t sums;
    uint64_t lowest[DTKV_JOB_KINDS]; // No job of a kind is below this offset.
    dtkv_job_index_t *index;         // Owned, or NULL.
} dtkv_jobs_t;

void dtkv_jobs_deinit (dtkv_jobs_t *self);
dtkv_jobs_t dtkv_jobs_copy (const dtkv_jobs_t *self);

// The number of jobs that are not dead.
static inline uint64_t dtkv_jobs_open (const dtkv_jobs_t *self)
{
    const uint64_t *counts = self->sums.counts;
    return counts[PROTOCOL_JOB_HELD] + counts[PROTOCOL_JOB_DELAYED] + counts[PROTOCOL_JOB_READY];
}

// The index by key, which is built if there is none. It stays valid as long as pointers to jobs do.
dtkv_job_index_t *dtkv_jobs_index (dtkv_jobs_t *self);

// The first job that has at least this offset, and the job after another one. NULL at the end.
dtkv_job_t *dtkv_jobs_from (const dtkv_jobs_t *self, uint64_t offset);

static inline dtkv_job_t *dtkv_jobs_next (const dtkv_jobs_t *self, dtkv_job_t *job)
{
    return job + 1 < self->items + self->end ? job + 1 : NULL;
}

// The next job that is in a state, or NULL.
static inline dtkv_job_t *dtkv_jobs_next_in (const dtkv_jobs_t *self, dtkv_job_t *job, int state)
{
    job = dtkv_jobs_next (self, job);
    if (!job || job->state == state) {
        return job;
    }
    const size_t from = (size_t) (job - self->items);
    const uint8_t *found = memchr (self->states + from, state, self->end - from);
    return found ? &self->items[found - self->states] : NULL;
}

// The first job of a kind that has at least this offset, or NULL.
dtkv_job_t *dtkv_jobs_find (const dtkv_jobs_t *self, int kind, uint64_t offset);

// Add a job whose offset is above all others. Takes its references.
void dtkv_jobs_append (dtkv_jobs_t *self, const dtkv_job_t *job);

// Add jobs at ascending offsets that have none. They have no references.
void dtkv_jobs_merge (dtkv_jobs_t *self, const dtkv_job_t *jobs, size_t count);

void dtkv_jobs_edit (dtkv_jobs_t *self, const dtkv_job_t *job);
void dtkv_jobs_keep (dtkv_jobs_t *self, const dtkv_job_t *job);
void dtkv_jobs_drop (dtkv_jobs_t *self, dtkv_job_t *job);

// Remove the dropped jobs.
void dtkv_jobs_tidy (dtkv_jobs_t *self);

// Give a copy to a job that has none.
void dtkv_job_set_copy (dtkv_job_t *job, const uint8_t *data, size_t bytes);

// A new blob with these bytes, or NULL if there are none.
dt_blob_t *dtkv_job_blob (const uint8_t *data, size_t bytes);

// Whether a tidy set keeps its invariants.
bool dtkv_jobs_are_sound (const dtkv_jobs_t *self);

#endif // DTKV_JOBS_H
