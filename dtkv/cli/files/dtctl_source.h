// dtctl_source - lets a command take backups with save_source.h, and prints what that reports.

#ifndef DTCTL_SOURCE_H
#define DTCTL_SOURCE_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/service/save/save_source.h"

typedef struct {
    dtctl_t *ctl;
    const char *action; // For messages.
    dt_env_t env;       // Prints errors and warnings as such messages.
    int exit_code;      // For a failed request: the first since the caller last set this to 0.
    dtctl_progress_t progress;
    uint64_t bytes;     // Read so far.
    save_source_t save; // Before its first survey, failures are printed at once.
} dtctl_source_t;

// `ctl` is connected. The source must not be moved afterwards. It waits for a node that is writing
// another snapshot for --timeout if that is given, and for ten minutes otherwise.
void dtctl_source_init (dtctl_source_t *self, dtctl_t *ctl, const char *action);
void dtctl_source_deinit (dtctl_source_t *self);

// Fill save.view. Returns 0, or an exit code after complaining.
int dtctl_source_survey (dtctl_source_t *self);

#endif // DTCTL_SOURCE_H
