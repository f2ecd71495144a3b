// backup_manifest - the list of everything that belongs to one backup. It does no I/O.
//
// The text is a JSON object, whose fields docs/reference/STORAGE.md describes. Its field "checksum"
// covers all other fields, in compact form with sorted keys. Readers ignore fields that they do not
// know.
//
// The manifest of an encrypted backup leaves out digests and mount points. Its field "secret" holds
// the whole manifest once more, with those, and encrypted. That copy also authenticates the rest.

#ifndef BACKUP_MANIFEST_H
#define BACKUP_MANIFEST_H

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_cipher.h"
#include "dtkv/service/backup/backup_group.h"

#define BACKUP_MANIFEST_NAME "manifest.json"

enum {
    BACKUP_MANIFEST_VERSION = 2, // A backup without message files is written as version 1.
    BACKUP_MANIFEST_BYTES_MAX = 256 * 1024 * 1024,
};

// All zero is empty.
typedef struct {
    uint64_t cluster_id;
    uint64_t started_ms;  // The backup has every write that was acknowledged before this time.
    uint64_t finished_ms; // Wall-clock time, like started_ms.
    uint32_t first_group; // The group that holds the root of the tree.
    bool is_searched;     // The groups were searched for subtrees in dispute (backup_dispute.h).
    uint64_t disputes;    // So many were found.
    bool is_torn;         // It may have only a part of a transaction across groups.
    bool is_empty;        // No group has any data of clients.
    backup_stored_t catalog;
    backup_group_t *groups; // Owned, and ordered by id.
    size_t groups_count;
    backup_recipient_t recipients[BACKUP_RECIPIENTS_MAX];
    size_t recipients_count; // 0 if the backup is not encrypted.
    dt_buffer_t secret;      // Not empty while the digests and mount points are still encrypted.
} backup_manifest_t;

void backup_manifest_deinit (backup_manifest_t *self);

// NULL if there is no such group. The pointer is valid until a group is put or dropped.
backup_group_t *backup_manifest_group (const backup_manifest_t *self, uint32_t id);

// Add a group, or replace the one with its id. This takes over what *group owns, and empties it.
void backup_manifest_put (backup_manifest_t *self, backup_group_t *group);

// Remove a group if it is there.
void backup_manifest_drop (backup_manifest_t *self, uint32_t id);

// How many message files all groups have together.
size_t backup_manifest_message_files (const backup_manifest_t *self);

// A backup with any of these is intact, but not complete.
typedef struct {
    size_t disputes;   // Subtrees about which its groups disagree.
    size_t unfinished; // Topics whose own restore was not finished.
    bool is_torn;      // As in the manifest.
} backup_defects_t;

// Those that the manifest records.
backup_defects_t backup_manifest_defects (const backup_manifest_t *self);

// Whether there are any. If so, *why counts them in a sentence.
bool backup_defects_explain (backup_defects_t defects, backup_why_t *why);

// Whether a mount point leads to a saved group that holds its subtree. If not, *why says so.
bool backup_manifest_resolves (const backup_manifest_t *self, const dtkv_mount_t *mount,
                               backup_why_t *why);

enum { BACKUP_MOUNTS_NAMED_MAX = 20 };

// Log a warning for the first so many mount points that do not resolve, and one for the rest.
void backup_manifest_warn_of_mounts (const backup_manifest_t *self, const dt_env_t *env);

// Append the text. `key` is the backup key, which is needed only if there are recipients.
void backup_manifest_write (const backup_manifest_t *self, const backup_key_t *key,
                            dt_buffer_t *out);

// Fill an empty manifest from a text that is not trusted. DT_ERR_CORRUPT or DT_ERR_NEWER_FORMAT
// leave it empty.
int backup_manifest_read (backup_manifest_t *self, const void *text, size_t bytes,
                          backup_why_t *why);

// Decrypt the secret part. DT_ERR_CORRUPT: it does not match the rest, and `self` is unchanged.
int backup_manifest_unlock (backup_manifest_t *self, const backup_key_t *key, backup_why_t *why);

#endif // BACKUP_MANIFEST_H
