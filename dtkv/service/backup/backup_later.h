// backup_later - what the backups and logs beside a backup know about the time after it.
//
// Those are the other backups in the same directory that belong to the same user. They may be damaged or
// foreign, which is no failure.

#ifndef BACKUP_LATER_H
#define BACKUP_LATER_H

#include "dtkv/service/backup/backup_replay.h"

// The caller sets the first four fields, which are borrowed, and calls backup_later_open.
typedef struct {
    const char *path; // Of the backup, or of the one that its moment was made from.
    const backup_manifest_t *restored; // Of that backup or moment.
    const char *key_file;              // May be NULL.
    const dt_env_t *env;

    backup_manifest_t
        highest;    // Owned. Of the later backup whose restore gives the highest indexes.
    bool lacks_key; // A later state could not be decrypted, as an error in the log has said.
} backup_later_t;

void backup_later_open (backup_later_t *self);
void backup_later_close (backup_later_t *self);

// Call `visit` once with the latest state of a group, if any is later than the restored one. Returns the wall
// time up to which the group's writes are known. What cannot be read causes a warning.
// An heir is a cluster that has been restored since. Only its state can tell whether that was from this one.
uint64_t backup_later_visit (backup_later_t *self, uint32_t group, bool wants_heirs,
                             backup_visit_fn *visit, void *context);

// Call `visit` with a state of a group from the backup itself, if that can be read.
void backup_later_visit_own (const backup_later_t *self, uint32_t group, backup_visit_fn *visit,
                             void *context);

// By how much more than usual a restore has to raise a group's index, because the cluster of a later backup
// had been restored or revived more often, and that backup may have been restored too.
uint64_t backup_later_lead (const backup_later_t *self, uint32_t group);

#endif // BACKUP_LATER_H
