// backup_dir - the directory of a backup, and how a new backup replaces the one that is there.
//
// The directory holds manifest.json, cluster.catalog, and for each group group-ID.snapshot and the
// message files group-ID.TOPIC-OFFSET.msg. The names of encrypted files end in ".enc".
// Files with other names are never touched.
//
// A new backup is written into a subdirectory, because the directory itself may be a mount point
// and cannot be renamed. The name of that subdirectory says which backup counts:
//
//     .draft    The new backup is being written. The old one counts, and is untouched.
//     .ready    The new backup is whole and counts. The old files are being removed.
//     .moving   The new backup counts. Its files are being moved up, the manifest last.
//
// So after a crash at any point, readers find one whole backup. The next writer tidies up.
//
// The calls return 0 or a DT_ERR_* code, and log their failures.

#ifndef BACKUP_DIR_H
#define BACKUP_DIR_H

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_file.h"
#include "dtkv/service/backup/backup_manifest.h"

#define BACKUP_LOG_PART "backup"

typedef struct {
    const char *path;    // Borrowed.
    const dt_env_t *env; // Borrowed.
    int fd;              // Of the directory, which it locks; -1 if that is not open.
    int inner_fd;        // Of the subdirectory with the new backup; -1 if there is none.
    bool is_ready;       // That subdirectory is .ready, so the files outside of it do not count.
    bool is_draft;       // That subdirectory is .draft, and closing removes it.
    bool is_made;        // The directory did not exist, so it goes with the draft.
} backup_dir_t;

typedef enum {
    BACKUP_NAME_OTHER, // The file is not a part of any backup.
    BACKUP_NAME_MANIFEST,
    BACKUP_NAME_CATALOG,
    BACKUP_NAME_GROUP,
    BACKUP_NAME_MESSAGES,
} backup_name_kind_t;

// A file's name and what it says.
typedef struct {
    backup_name_kind_t kind;
    uint32_t group;       // Only for BACKUP_NAME_GROUP and BACKUP_NAME_MESSAGES.
    topic_file_id_t file; // Only for BACKUP_NAME_MESSAGES.
    bool is_encrypted;
    char text[BACKUP_NAME_BYTES]; // Empty for BACKUP_NAME_OTHER.
} backup_name_t;

// The name of a group's file, or with group 0 the name of the catalog's file.
backup_name_t backup_name (uint32_t group, bool is_encrypted);

// The name of one of a group's message files.
backup_name_t backup_message_name (uint32_t group, topic_file_id_t file, bool is_encrypted);

backup_name_t backup_name_parse (const char *file);

// What a manifest records about the file with this name; NULL if it does not list the file.
const backup_stored_t *backup_name_listed (const backup_name_t *name,
                                           const backup_manifest_t *manifest);

// Call `fn` for each name in a directory, without locking it. Returns its first result other than 0, or
// 0, also if the directory cannot be read. This logs nothing.
typedef int (backup_dir_fn) (void *context, const char *file, const backup_name_t *name);
int backup_dir_each (const char *path, backup_dir_fn *fn, void *context);

// Whether a path is a directory with any file that only `backup save` writes. This logs nothing.
bool backup_dir_is_managed (const char *path);

// Open a directory to read it. DT_ERR_IN_USE: a backup is being written there. Close it in any case.
int backup_dir_open (backup_dir_t *self, const char *path, const dt_env_t *env);

// Open a directory to write a new backup, and make it if it is missing. DT_ERR_IN_USE: it is being
// read or written. Close it in any case.
int backup_dir_open_draft (backup_dir_t *self, const char *path, const dt_env_t *env);

// This drops a draft that was not committed.
void backup_dir_close (backup_dir_t *self);

// Call `fn` for each file of the backup that counts, and for each unrelated file. An error ends it.
int backup_dir_list (const backup_dir_t *self, backup_dir_fn *fn, void *context);

// Open a file of the backup that counts. Returns a descriptor, or -1 with errno; it logs nothing.
int backup_dir_open_file (const backup_dir_t *self, const char *name);

// Read the manifest of the backup that counts. This explains failures in *why, and logs nothing.
// DT_ERR_NOT_FOUND: there is none.
int backup_dir_read_manifest (const backup_dir_t *self, backup_manifest_t *manifest,
                              backup_why_t *why);

// Create or empty a file of the draft. Only its owner can read it, unless the old backup's manifest
// gave rights to its Unix group. `key` and `why` are as for backup_file_new. This logs nothing.
int backup_dir_create_file (const backup_dir_t *self, const char *name, const backup_key_t *key,
                            backup_why_t *why, backup_file_t **file_p);

// Remove a file of the draft if it is there.
int backup_dir_remove_file (const backup_dir_t *self, const char *name);

// Preserve the old backup as the subdirectory kept-N, by hard links, and log why.
int backup_dir_keep_old (const backup_dir_t *self, const char *reason);

// Make the draft the backup that counts. Its files must have been synced.
int backup_dir_commit (backup_dir_t *self);

#endif // BACKUP_DIR_H
