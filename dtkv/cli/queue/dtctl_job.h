// dtctl_job - runs the command of `dtctl work` for one job, and settles the job.

#ifndef DTCTL_JOB_H
#define DTCTL_JOB_H

#include <semaphore.h>
#include <stdatomic.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/run/dtctl_supervisor.h"
#include "dtkv/client/dt_client_work.h"

// The same for all jobs, and shared by the threads that run them.
typedef struct {
    dtctl_t *dtctl;   // Its arguments from the second on are the command.
    dt_bytes_t topic; // As the command line names it. Empty if it names several queues.
    dt_call_options_t ack_options;
    uint64_t timeout_ms; // 0: none.
    sem_t *slots;        // A thread needs one to take a job and run its command.
    atomic_bool
        is_stopping;     // Give back the jobs that wait for space, or that the signal has ended.
    atomic_bool is_late; // The grace period is over: stop the commands, and give their jobs back.
    atomic_bool is_aborting; // Stop the commands, and give up on nodes that do not answer.
} dtctl_job_options_t;

typedef enum {
    DTCTL_JOB_ACKNOWLEDGED,
    DTCTL_JOB_FAILED, // It will be retried.
    DTCTL_JOB_DEAD,
    DTCTL_JOB_RELEASED,
    DTCTL_JOB_LOST,
    DTCTL_JOB_UNKNOWN, // No node has said whether it was settled.
    DTCTL_JOB_RESULTS,
} dtctl_job_result_t;

typedef struct {
    dtctl_job_result_t result;
    int exit_code;      // Unless it is 0, dtctl cannot go on working.
    bool has_left_slot; // The thread has passed its slot on.
    char reason[400];   // What went wrong. It may be empty.
    char name[160];     // Such as "job 17", or "job 17 of partition 3".
} dtctl_job_end_t;

// What a thread keeps from one job to the next.
typedef struct {
    const dtctl_job_options_t *options;
    dtctl_supervisor_t supervisor;   // Its fd is -1 at first.
    struct dtctl_job_shared *shared; // With the commands' processes. NULL before the first job.
} dtctl_job_runner_t;

void dtctl_job_runner_deinit (dtctl_job_runner_t *self);

// Look for the command as execvp will. Returns 0, or an exit code after complaining.
int dtctl_job_check_command (const char *command);

// Returns when the command and its background processes have ended.
dtctl_job_end_t dtctl_job_run (dtctl_job_runner_t *runner, const dt_job_t *job);

#endif // DTCTL_JOB_H
