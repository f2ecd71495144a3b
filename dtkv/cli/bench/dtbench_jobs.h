// dtbench_jobs - the heavy jobs that one client runs while `dtbench bystander` times another.
//
// The jobs have their full size at a million keys and above, and shrink in proportion below that. They
// use only keys below DTBENCH_JOBS_ROOT.

#ifndef DTBENCH_JOBS_H
#define DTBENCH_JOBS_H

#include "dtkv/cli/bench/dtbench_link.h"

#define DTBENCH_JOBS_ROOT "benchmark-bystander"

// The client that runs the jobs.
typedef struct {
    const dtbench_options_t *options; // Borrowed.
    dtbench_link_t link;
    bool has_keys;        // Its directory holds options->key_count keys.
    uint64_t requests;    // The requests of the current job that were answered,
    uint64_t refused;     // those of them that the node refused,
    uint32_t refusal;     // and the code of the last refusal.
    bool is_wrong;        // A reply was missing or had the wrong content.
    dt_buffer_t sessions; // The ids, as uint64_t, of the sessions that the job has opened.
    dt_buffer_t streams;  // The same for its watch streams.
} dtbench_heavy_t;

typedef struct {
    const char *name; // As --job takes it.
    bool needs_keys;
    void (*run) (dtbench_heavy_t *self);
} dtbench_job_t;

// All jobs, in the order in which they run. The last row has no name.
extern const dtbench_job_t dtbench_jobs[];

void dtbench_heavy_init (dtbench_heavy_t *self, void *context, const dtbench_options_t *options);
void dtbench_heavy_deinit (dtbench_heavy_t *self);

// Write the keys if the job needs them, and reset the counters. Returns 0, or the code of the reply
// that refused a write.
uint32_t dtbench_heavy_prepare (dtbench_heavy_t *self, const dtbench_job_t *job);

// Close the sessions and streams that the last job has left open.
void dtbench_heavy_release (dtbench_heavy_t *self);

// Remove all keys that the jobs have written. Returns 0, or the code of the reply that refused it.
uint32_t dtbench_heavy_clean (dtbench_heavy_t *self);

#endif // DTBENCH_JOBS_H
