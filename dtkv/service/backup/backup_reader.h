// backup_reader - reads and verifies a backup. It needs no node, and changes nothing.
//
// It also reads backups without a manifest: a directory of snapshot files, and a snapshot
// file, which is a backup of one group. The reader then makes up a manifest from the files.
//
// The calls return 0 or a DT_ERR_* code, and log each failure with the file's name. DT_ERR_CORRUPT:
// a file is missing, damaged, or does not belong to the backup.

#ifndef BACKUP_READER_H
#define BACKUP_READER_H

#include "base/dt_env.h"
#include "dtkv/core/dtkv_store.h"
#include "dtkv/service/backup/backup_manifest.h"
#include "dtkv/service/backup/backup_scan.h"

typedef struct backup_reader backup_reader_t;

typedef struct {
    const char
        *directory;   // Or its tar stream: a file, a pipe or -. Borrowed while the reader lives.
    const char *file; // Instead of that: a snapshot file, or - for standard input. Borrowed too.
    const char *key_file;          // Has the secret key of a recipient. May be NULL.
    const dt_env_t *env;           // Borrowed for the life of the reader.
    bool (*is_interrupted) (void); // Asked while files are read. May be NULL.
    bool shares_key; // The key is for other backups too, so this one need not be encrypted.
} backup_reader_options_t;

// DT_ERR_NOT_FOUND: there is no backup. DT_ERR_PERMISSION: the key file does not open the backup.
// DT_ERR_IN_USE: a backup is being written there. DT_ERR_NEWER_FORMAT.
int backup_reader_open (const backup_reader_options_t *options, backup_reader_t **self_p);

// Accepts NULL.
void backup_reader_close (backup_reader_t **self_p);

// Valid for the life of the reader.
const backup_manifest_t *backup_reader_manifest (const backup_reader_t *self);

// False if the manifest was made up.
bool backup_reader_has_manifest (const backup_reader_t *self);

// Whether the backup is a snapshot file. It then has one group, and no layout to check.
bool backup_reader_is_file (const backup_reader_t *self);

// Whether the backup is encrypted and no key was given. Only sizes and checksums can be checked then.
bool backup_reader_is_locked (const backup_reader_t *self);

// DT_ERR_PERMISSION if the backup is locked; the message names the public keys that would open it.
int backup_reader_require_key (const backup_reader_t *self);

// Check everything but the groups' files: the catalog, the mount points, and that the directory has
// no file of another backup. All faults are logged.
int backup_reader_check_layout (backup_reader_t *self);

// Append the content of the catalog's file. The backup must have a manifest, and must not be locked.
int backup_reader_read_catalog (backup_reader_t *self, dt_buffer_t *content);

// Check the size and checksum of a group's file. `group` is one of the manifest's, here and below.
int backup_reader_check_file (backup_reader_t *self, const backup_group_t *group);

// Hand a group's snapshot to a consumer, which may be NULL, and compare it with the manifest. What
// the consumer has received is valid only if the call succeeds. Its errors are not logged.
int backup_reader_read (backup_reader_t *self, const backup_group_t *group,
                        const backup_consumer_t *consumer);

// Load a group that is a tree into memory, and compare the digest of the result with the manifest.
// The caller destroys *store_p.
int backup_reader_load (backup_reader_t *self, const backup_group_t *group, dtkv_store_t **store_p);

// Check that a node could load a group's snapshot, without building the state. Of a locked backup, only
// the file is checked.
int backup_reader_verify (backup_reader_t *self, const backup_group_t *group);

// Log a warning for each subtree about which the saved groups disagree, and return their number. Of a
// locked backup, only the number is known.
size_t backup_reader_find_disputes (backup_reader_t *self);

// Whether a path of the main tree is at, above or below a subtree that this search has found.
bool backup_reader_is_disputed (const backup_reader_t *self, const void *path, size_t bytes);

// What that search and backup_reader_verify have found, or the manifest records.
backup_defects_t backup_reader_defects (const backup_reader_t *self);

// Hand a message file of the group to `take`, in whole blocks and no more than the manifest lists. The
// backup must not be locked. The blocks are the saved ones only if the call succeeds.
int backup_reader_read_blocks (backup_reader_t *self, const backup_group_t *group,
                               const backup_message_file_t *file, backup_bytes_fn *take,
                               void *context);

// Check all message files of a group, and their chains of blocks unless the backup is locked. All faults
// are logged. DT_ERR_UNSUPPORTED: the group has such files, but the backup has no manifest.
int backup_reader_verify_messages (backup_reader_t *self, const backup_group_t *group);

// The same for the files of the topic with this file_index. It stops at the first fault.
int backup_reader_verify_topic (backup_reader_t *self, const backup_group_t *group, uint64_t topic);

#endif // BACKUP_READER_H
