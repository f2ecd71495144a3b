// raft_turns - decides whose job runs next, so that all owners get equal shares of the work.
//
// This is deficit round robin in which a job is charged after it has run, because its cost is not
// known before. An owner that overdraws its quantum sits out one round for each quantum of debt,
// even if it has no jobs meanwhile. A newcomer, which is an owner without jobs or debts, goes before
// the others. The jobs of one owner run in the order in which they were added.
//
// Pure: the caller measures work and time. The caller also owns the jobs.

#ifndef RAFT_TURNS_H
#define RAFT_TURNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct raft_turns raft_turns_t;
typedef struct raft_job raft_job_t;

// The first member of the caller's own struct.
struct raft_job {
    raft_job_t *next;    // Set by the scheduler.
    int64_t deadline_ns; // From then on, raft_turns_take_expired returns the job.
    size_t bytes;        // The memory that the job holds while it waits.
};

typedef struct {
    int64_t quantum_ns;     // The work that an owner may do in each round. Above 0.
    size_t owner_bytes_max; // The most that the jobs of one owner may hold.
    size_t bytes_max;       // The most that all jobs may hold.
} raft_turns_options_t;

typedef struct {
    raft_job_t *job;      // It stays in its queue.
    int64_t allowance_ns; // The job should be interrupted after this much work. Above 0.
    bool is_newcomer;     // The owner has not used up its first quantum.
} raft_turn_t;

raft_turns_t *raft_turns_new (const raft_turns_options_t *options);

// Free a scheduler that has no jobs. Accepts a NULL scheduler.
void raft_turns_destroy (raft_turns_t **self_p);

// Queue a job. Returns false if it would exceed a limit on bytes. An owner's only job is always
// accepted, so that no owner can lock the others out, and so is a job of 0 bytes.
bool raft_turns_add (raft_turns_t *self, uint64_t owner, raft_job_t *job);

bool raft_turns_is_empty (const raft_turns_t *self);

// The job that is to run now. The scheduler must not be empty.
raft_turn_t raft_turns_next (raft_turns_t *self);

// Charge the owner of the job that raft_turns_next has just returned. A job that is done leaves.
void raft_turns_charge (raft_turns_t *self, int64_t work_ns, bool is_done);

// Remove the jobs whose deadline is not after now_ns, and return them as a list, or NULL. This looks
// at every job. INT64_MAX removes all jobs.
raft_job_t *raft_turns_take_expired (raft_turns_t *self, int64_t now_ns);

// Assert the scheduler's invariant.
void raft_turns_check (const raft_turns_t *self);

#endif // RAFT_TURNS_H
