// backup_series - the scheduled backups in a directory, of all nodes, and the moments that they can restore.

#ifndef BACKUP_SERIES_H
#define BACKUP_SERIES_H

#include "dtkv/service/backup/backup_log.h"
#include "dtkv/service/backup/backup_store.h"

typedef struct {
    char *path;               // Owned.
    backup_store_name_t name; // All zero if the backup was named by itself.
    uint64_t cluster_id;      // As in the manifest; 0 if that cannot be read.
    uint64_t finished_ms;     // Likewise.
    bool is_empty;            // Likewise.
    dt_buffer_t spans;        // As in backup_log_list_spans; empty without a manifest.
    int rc;                   // Not 0 if the manifest or the heads of the log have a fault,
    backup_why_t fault;       // which this explains.
} backup_series_item_t;

typedef struct {
    const char *path;            // Borrowed.
    backup_series_item_t *items; // Owned, and ordered by name.
    size_t count;
} backup_series_t;

// Whether a path is a directory that has scheduled backups, and is not a backup itself.
bool backup_series_is (const char *path);

// Read such a directory. Any other path is taken for the only backup of a series. This logs nothing.
void backup_series_open (backup_series_t *self, const char *path, const dt_env_t *env);
void backup_series_close (backup_series_t *self);

// Append the spans of all backups, in order, and joined where they touch.
void backup_series_list_spans (const backup_series_t *self, dt_buffer_t *spans);

// Choose the backup for a moment. If *time_ms is 0, it becomes the latest. Failures are logged with what
// would work. DT_ERR_INVALID: no backup, or those of two clusters, can restore that moment. Other errors: a
// fault may hide it.
int backup_series_choose (const backup_series_t *self, uint64_t *time_ms, const dt_env_t *env,
                          const backup_series_item_t **item_p);

// Warn if `path` is a backup whose shipped log reaches a later moment, which a restore of it leaves out.
void backup_series_warn_of_log (const char *path, const dt_env_t *env);

#endif // BACKUP_SERIES_H
