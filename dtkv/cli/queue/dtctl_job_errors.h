// dtctl_job_errors - passes the error output of a job's command on to dtctl's, and keeps its end.

#ifndef DTCTL_JOB_ERRORS_H
#define DTCTL_JOB_ERRORS_H

#include <poll.h>

#include "dtkv/cli/run/dtctl_supervisor.h"
#include "dtkv/client/dt_client_work.h"

typedef struct {
    int ends[2]; // Of the pipe; -1 if closed.
    char tail[DT_REASON_BYTES_MAX];
    size_t bytes; // Of `tail`.
} dtctl_job_errors_t;

#define DTCTL_JOB_ERRORS_NONE {.ends = {-1, -1}}

// Returns 0 or an errno.
int dtctl_job_errors_open (dtctl_job_errors_t *self);

// Make the pipe the command's error output. It inherits the reading end too. If dtctl is killed, SIGPIPE then
// does not cut its grace period short.
void dtctl_job_errors_attach (const dtctl_job_errors_t *self, dtctl_supervisor_files_t *files);

// Pass on some output without blocking. Returns what to wait for before the next call.
struct pollfd dtctl_job_errors_pass (dtctl_job_errors_t *self);

// When the command has ended: pass on the rest. A daemon that it has left keeps its error output.
void dtctl_job_errors_close (dtctl_job_errors_t *self);

// Write `what`, followed by as much of the output's end as fits into a job's reason. Returns the text.
dt_bytes_t dtctl_job_errors_explain (const dtctl_job_errors_t *self, const char *what,
                                     char reason[static DT_REASON_BYTES_MAX + 1]);

#endif // DTCTL_JOB_ERRORS_H
