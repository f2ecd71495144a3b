// backup_schedule - takes complete backups of the cluster on a schedule, on a thread of its own.
//
// The backups in backup-dir are the schedule's only stored state. The wall clock is read once, at
// the start, to find out how old the newest one is. From then on the schedule follows the monotonic
// clock, so a jump of the wall clock neither adds a backup nor skips one.
//
// The backup of an empty cluster protects nothing, so the next one follows as soon as there is data.
// Whenever the thread would wait, it ships the log (backup_shipper.h) and uploads (backup_uploader.h).

#ifndef BACKUP_SCHEDULE_H
#define BACKUP_SCHEDULE_H

#include <stdatomic.h>

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_cipher.h"

typedef struct backup_schedule backup_schedule_t;

// The pointers are borrowed until backup_schedule_stop succeeds.
typedef struct {
    const char *directory; // The setting backup-dir.
    uint64_t every_ms;
    uint64_t log_every_ms; // 0: the log is not shipped.
    uint32_t keep;
    const char *upload;            // The setting backup-upload; empty: none.
    bool uploads_log;              // The setting backup-upload-log.
    const curve_key_t *recipients; // As in backup_save_options_t.
    size_t recipients_count;
    const dt_env_t *env;
    atomic_bool *is_stopping; // backup_schedule_stop sets it, so that the source can give up too.

    // The node that owns the backups.
    const char *data_dir;
    uint32_t node_id;
    uint64_t directory_id;
    uint32_t sessions_max;
    void *context; // The first argument of the callbacks, which run on the schedule's thread.
    // Whether it is ready and, in a cluster, has found the catalog.
    bool (*has_settled) (void *context);
    // Lend a source for one backup, and take it back. `is_complete`: record the backup in the catalog.
    const backup_source_t *(*begin) (void *context);
    void (*end) (void *context, bool is_complete);
    // Lend another source for one round of shipping, which may come in the middle of a backup.
    const backup_source_t *(*begin_round) (void *context);
    void (*end_round) (void *context);
    // The node is stopping, and the next round is the last. Let no later write be acknowledged.
    void (*end_writes) (void *context);
} backup_schedule_options_t;

typedef struct {
    uint64_t newest_ms;   // When the newest backup in backup-dir began; 0 if none is known.
    uint64_t duration_ms; // Of the last backup that this process has completed.
    uint64_t completed;   // Backups since the process started.
    uint64_t failures;    // Failed attempts since the process started.
    bool is_failing;      // The last attempt, its upload or the retention has failed.
    uint64_t overdue_ms;  // For how long a backup has been due without being completed.
    uint32_t count;       // The backups in backup-dir that retention will remove in time.
    uint32_t count_kept;  // Those that it will not.
    bool
        is_broken; // backup-dir could not be used at the last look, or the last attempt has failed.
    bool lacks_upload;     // The last upload has failed, or the uploads have a gap.
    uint64_t log_reach_ms; // The shipped log has all writes up to this wall time; 0 if not known.
    bool is_log_behind;
} backup_schedule_state_t;

// The schedule's clock. It goes on while the machine is suspended.
static inline int64_t backup_schedule_now_ms (const dt_env_t *env)
{
    return (env->now_ns (env) + dt_env_suspended_ns (env)) / 1000000;
}

// *self_p is set before the first callback. DT_ERR_BUSY, which is logged: there is no thread for it.
int backup_schedule_start (backup_schedule_t **self_p, const backup_schedule_options_t *options);

// For the source: sleep, but return false as soon as the schedule is being stopped. `may_ship`: the pause
// may be longer, because the log is shipped in it.
bool backup_schedule_pause (backup_schedule_t *self, uint32_t duration_ms, bool may_ship);

// Any thread. It waits for no disk.
backup_schedule_state_t backup_schedule_state (backup_schedule_t *self);

// Give up a backup that is in progress, ship and upload the last writes, and free the schedule. If the
// log cannot take those writes, a new backup does.
// DT_ERR_TIMEOUT: the thread is stuck in the file system
// and still has what it borrowed, so the process must end without freeing that.
int backup_schedule_stop (backup_schedule_t *self);

#endif // BACKUP_SCHEDULE_H
