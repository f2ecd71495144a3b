// backup_uploader - uploads all scheduled backups and pieces of their logs that are due, the oldest first.
//
// Links in backup-dir record how far it has come, so a failed upload is still due after a restart:
//
//     .uploaded-OWNER        the name of the last uploaded backup, or `after-SEQUENCE` before the first
//     NAME.log/.uploaded     the number of the last uploaded piece. A log without this link is not uploaded.
//     .not-uploaded-OWNER    something was removed before its upload. Only the operator removes this link.

#ifndef BACKUP_UPLOADER_H
#define BACKUP_UPLOADER_H

#include "dtkv/service/backup/backup_store.h"
#include "dtkv/service/backup/backup_upload.h"

// The caller sets the first three fields, and leaves the others zero. Times are on the schedule's clock.
typedef struct {
    backup_upload_t command; // If it is empty, nothing is ever due.
    bool takes_log;
    const backup_store_t *store; // Borrowed.

    int64_t retry_ms; // After a failure: when to try again,
    int64_t pause_ms; // and how long that pause is.

    // Any thread may read these.
    atomic_bool has_failed; // The last attempt.
    atomic_bool has_gap;    // The link .not-uploaded-OWNER exists.
    _Atomic uint64_t failures;
} backup_uploader_t;

// Upload what is due, up to the first failure. `spares_newest` leaves out the newest backup. It blocks.
void backup_uploader_run (backup_uploader_t *self, bool spares_newest);

// The log in this directory is to be uploaded, if logs are.
void backup_uploader_add_log (const backup_uploader_t *self, const char *directory);

// Whether the log of the backup at a path has pieces that are due.
bool backup_uploader_owes_log (const backup_uploader_t *self, const char *base_path);

// How many backups and logs are due.
size_t backup_uploader_count_due (const backup_uploader_t *self);

// One of those has been removed.
void backup_uploader_note_gap (backup_uploader_t *self);

#endif // BACKUP_UPLOADER_H
