// dtd_backup - takes complete backups of the cluster on a schedule, on a thread of its own.
//
// The backups in backup-dir are the schedule's only stored state. The wall clock is read once, at
// the start, to find out how old the newest one is. From then on the schedule follows the monotonic
// clock, so a jump of the wall clock neither adds a backup nor skips one.

#ifndef DTD_BACKUP_H
#define DTD_BACKUP_H

#include "dtkv/dtd/dtd_backup_config.h"
#include "dtkv/node/node.h"

typedef struct dtd_backup dtd_backup_t;

typedef struct {
    uint64_t newest_ms;   // When the newest backup in backup-dir began; 0 if none is known.
    uint64_t duration_ms; // Of the last backup that this process has completed.
    uint64_t completed;   // Backups since the process started.
    uint64_t failures;    // Failed attempts since the process started.
    bool is_failing;      // The last attempt, or the retention after it, has failed.
    uint64_t overdue_ms;  // For how long a backup has been due without being completed.
    uint32_t count;       // The backups in backup-dir that retention will remove in time.
    uint32_t count_kept;  // Those that it will not.
} dtd_backup_state_t;

// Start the schedule, whose keys have been read. The node, config and env are borrowed until
// dtd_backup_stop succeeds. DT_ERR_BUSY, which is logged: there is no thread for it.
int dtd_backup_start (dtd_backup_t **self_p, const node_config_t *config,
                      const dtd_backup_recipients_t *recipients, node_t *node, const dt_env_t *env);

// Any thread. It waits for no disk.
dtd_backup_state_t dtd_backup_state (dtd_backup_t *self);

// Whether backup-dir could not be used at the last look, or the last attempt has failed for any reason.
// Any thread. It waits for no disk.
bool dtd_backup_is_broken (const dtd_backup_t *self);

// Give up a backup that is in progress, and end the thread. Accepts NULL. In any case, the node is
// not used afterwards. DT_ERR_TIMEOUT: the thread is stuck in the file system and still has the
// config and the env, so the process must end without freeing them.
int dtd_backup_stop (dtd_backup_t **self_p);

#endif // DTD_BACKUP_H
