// backup_until - turns scheduled backups, their log and a time into an ordinary backup.
//
// The result depends only on those three, so nodes that restore the same moment accept each other. It is
// written to $TMPDIR or /var/tmp, and is encrypted to the same keys as the base. The call holds one group in
// memory at a time, and then its snapshot too.

#ifndef BACKUP_UNTIL_H
#define BACKUP_UNTIL_H

#include "dtkv/service/backup/backup_reader.h"
#include "dtkv/service/backup/backup_spool.h"

typedef struct {
    char base[PATH_MAX];  // The scheduled backup that was used.
    backup_spool_t spool; // Has the result, unless that is the base itself.
    uint64_t time_ms;  // The moment. It is earlier than was asked for if a move was switching then.
    uint32_t left_out; // A group that the result lacks because it is not a tree; or 0.
} backup_until_t;

// `options` name backup-dir or one of its backups. `time_ms` 0 is the latest moment. Failures are logged.
// They are those of backup_series_choose and backup_reader.h. Close it in any case.
int backup_until_open (backup_until_t *self, const backup_reader_options_t *options,
                       uint64_t time_ms);

// The directory of the result.
static inline const char *backup_until_path (const backup_until_t *self)
{
    return backup_spool_path (&self->spool, self->base);
}

// This removes the result.
static inline void backup_until_close (backup_until_t *self)
{
    backup_spool_close (&self->spool);
}

#endif // BACKUP_UNTIL_H
