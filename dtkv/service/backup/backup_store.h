// backup_store - the backups that a node's schedule has made in backup-dir, and their retention.
//
// Each backup is a subdirectory with a name like 20260131T235959.999Z-node1-9f3a2b1c-17: the time at
// which it began, the owner, and a sequence number. The owner is the node's id and a part of the id
// of its data directory, so a node that has lost its disk never touches its earlier backups. The
// number orders the backups, because the clock may jump.
//
// A subdirectory counts only if its name has this form, its manifest gives the same time, and it has
// exactly the files that the manifest lists, in their full sizes. Nothing else is ever removed, except
// for the shipped log (backup_log.h) of a backup that has gone, whoever owned that.
// A backup that is damaged or has vanished is logged once, by the next call that lists the directory.
//
//     .unfinished-OWNER  --complete-->  NAME  --too old-->  NAME.removing
//                                        |
//                                        +--the next backup lacks some of its data-->  NAME.kept
//
// The calls block, and log their failures. One thread uses a store.

#ifndef BACKUP_STORE_H
#define BACKUP_STORE_H

#include <limits.h>

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_manifest.h"

enum {
    BACKUP_STORE_NAME_BYTES = 96,
    BACKUP_STORE_PATH_BYTES = PATH_MAX + BACKUP_STORE_NAME_BYTES + 16,
};

typedef struct {
    const char *path;                         // Of backup-dir. Borrowed.
    const dt_env_t *env;                      // Borrowed.
    char owner[32];                           // The middle part of the names.
    char unfinished[BACKUP_STORE_PATH_BYTES]; // Where a new backup is to be written.
    uint64_t sequence;                        // The highest number that any name of this owner has.

    // As of the last call that succeeded.
    dt_buffer_t entries;  // The complete backups, oldest first.
    dt_buffer_t damaged;  // The backups that have been logged as damaged.
    uint64_t newest_ms;   // When the newest backup began; 0 if there is none.
    bool is_newest_empty; // It is of a cluster without data.
    uint32_t count;       // The backups that retention will remove in time.
    uint32_t count_kept;  // Those that it will not.
} backup_store_t;

// What the name of any owner's backup says.
typedef struct {
    char owner[32];
    uint64_t sequence;
} backup_store_name_t;

// False, and *name is not set, unless this is the name of a complete backup.
bool backup_store_parse_name (const char *file, backup_store_name_t *name);

// Check that backups could be written at a path. This changes no file, and logs nothing.
// DT_ERR_USAGE: the path is inside the node's data directory. DT_ERR_IO: it cannot be used now.
int backup_store_check_path (const char *path, const char *data_dir, backup_why_t *why);

void backup_store_init (backup_store_t *self, const char *path, uint32_t node_id,
                        uint64_t directory_id, const dt_env_t *env);
void backup_store_deinit (backup_store_t *self);

// Use another name for the same directory. It is borrowed.
void backup_store_set_path (backup_store_t *self, const char *path);

// Make the directory if it is missing, remove what a crash has left, and count the backups.
int backup_store_open (backup_store_t *self);

// Write the path of the newest backup into `path`, and return it. NULL if there is no backup.
const char *backup_store_newest (const backup_store_t *self, char path[BACKUP_STORE_PATH_BYTES]);

// The same for the backup at a position. The oldest is at 0.
const char *backup_store_at (const backup_store_t *self, size_t at,
                             char path[BACKUP_STORE_PATH_BYTES]);

// Write the path of the next backup from position *at on that retention will remove in time, and advance
// *at, which begins at 0. The oldest comes first. False at the end.
bool backup_store_next (const backup_store_t *self, size_t *at, char path[BACKUP_STORE_PATH_BYTES]);

// Give the complete backup in `unfinished` its name, durably.
int backup_store_add (backup_store_t *self, const backup_manifest_t *manifest,
                      char name[BACKUP_STORE_NAME_BYTES]);

// Remove the oldest backups until `keep` are left, which must be at least 1.
int backup_store_prune (backup_store_t *self, uint32_t keep);

#endif // BACKUP_STORE_H
