// dtctl_source - lets a command take backups with save_source.h, and prints what that reports.

#ifndef DTCTL_SOURCE_H
#define DTCTL_SOURCE_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/service/backup/save_source.h"

typedef struct {
    backup_source_t source;
    dtctl_t *ctl;
    const char *action;   // For messages.
    admin_cluster_t view; // From the last survey. Before the first, failures are printed at once.
    int exit_code;        // For a failed request: the first since the caller last set this to 0.
    dtctl_progress_t progress;
    uint64_t bytes; // Read so far.
    save_source_t save;
} dtctl_source_t;

// `ctl` is connected. The source must not be moved afterwards.
void dtctl_source_init (dtctl_source_t *self, dtctl_t *ctl, const char *action);
void dtctl_source_deinit (dtctl_source_t *self);

// Fill `view`. Returns 0, or an exit code after complaining.
int dtctl_source_survey (dtctl_source_t *self);

// Take a snapshot of whatever state the node has. While it is writing another, wait for --timeout
// if that is given, and for ten minutes otherwise. Returns 0, or an exit code after complaining.
int dtctl_snapshot_take (dtctl_t *self, backup_taken_t *taken);

#endif // DTCTL_SOURCE_H
