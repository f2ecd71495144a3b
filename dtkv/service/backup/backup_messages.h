// backup_messages - puts the message files that a group's snapshot names into the draft of a backup.
//
// Blocks that an earlier, unencrypted backup has are copied from there, and only the others are fetched.
// They are not linked, so damage to one backup never reaches another. A group that is saved again
// keeps its finished files. Every block is verified, wherever it comes from.

#ifndef BACKUP_MESSAGES_H
#define BACKUP_MESSAGES_H

#include "dtkv/service/backup/backup_dir.h"

// The caller sets the first four fields, which are borrowed, and leaves the others zero.
typedef struct {
    const backup_source_t *source;
    const backup_dir_t *dir; // Has the draft.
    const backup_key_t *key; // NULL if the backup is not encrypted.
    const char *earlier;     // A directory that may hold an earlier backup.

    backup_manifest_t drafted; // For each group, only the message files that the draft may have.
    int disk_rc; // The draft could not be written. This is final, and has been logged.
} backup_messages_t;

void backup_messages_deinit (backup_messages_t *self);

// Make the group's files in the draft exactly those of `group`, and fill in their `stored`. A failure
// other than disk_rc is the replica's, and *why explains it.
int backup_messages_save (backup_messages_t *self, backup_replica_t replica, backup_group_t *group,
                          backup_why_t *why);

// Remove a group's files from the draft. Returns disk_rc.
int backup_messages_drop (backup_messages_t *self, uint32_t group);

#endif // BACKUP_MESSAGES_H
