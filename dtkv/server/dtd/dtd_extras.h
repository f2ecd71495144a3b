// dtd_extras - the jobs of dtd that the node can serve without.
//
// If one of their settings cannot be used, the node raises an alarm that names it, keeps serving, and
// tries again until it works. Guards, such as keys and the audit file, are not extras. Only the main
// thread calls these functions.

#ifndef DTD_EXTRAS_H
#define DTD_EXTRAS_H

#include "dtkv/server/dtd/dtd_backup.h"
#include "dtkv/server/dtd/dtd_console.h"
#include "dtkv/server/dtd/dtd_log.h"
#include "dtkv/server/dtd/dtd_metrics.h"

typedef struct {
    // The caller sets these, which are borrowed, and leaves the rest zero.
    const node_config_t *config;
    const dt_env_t *env;
    node_t *node;
    dtd_log_t *log;
    dtd_backup_t *backup;  // NULL if the node takes no scheduled backups.
    dtd_console_t console; // As that struct says.
    int64_t start_ms;      // When the process started, by the wall clock.

    dtd_metrics_t *metrics;  // NULL unless it runs.
    bool has_pid_file;       // Nothing more is to be done about it.
    unsigned alarms;         // A bit for each extra that does not work.
    char *resolved_pid_file; // Where it was written. Whoever removes the file frees this.
} dtd_extras_t;

// Start what does not run, and bring the alarms up to date. Call it at the start, and then about once a
// second. A cause is logged once.
void dtd_extras_watch (dtd_extras_t *self);

// Stop the metrics and the console.
void dtd_extras_stop (dtd_extras_t *self);

#endif // DTD_EXTRAS_H
