// backup_file - writes and reads one file of a backup, with its checksum and its encryption.
//
// A file that is not encrypted holds its content as it is. An encrypted file is a stream of
// libsodium's crypto_secretstream_xchacha20poly1305: the header, and then messages with 64 KiB of
// content each. The last message is shorter, may be empty, and has the tag FINAL. The checksum
// covers the bytes on the disk, so it can be checked without a key.
//
// The calls return 0 or a DT_ERR_* code, and explain failures of their own in *why.

#ifndef BACKUP_FILE_H
#define BACKUP_FILE_H

#include "dtkv/service/backup/backup_cipher.h"
#include "dtkv/service/backup/backup_scan.h"

typedef struct backup_file backup_file_t;

// Take over the descriptor of an open file. `key` is the backup key, or NULL to leave the bytes as
// they are. `why` is borrowed for the life of the object.
backup_file_t *backup_file_new (int fd, const char *name, const backup_key_t *key,
                                backup_why_t *why);

// Close the file. Accepts NULL.
void backup_file_destroy (backup_file_t **self_p);

int backup_file_write (backup_file_t *self, const void *data, size_t bytes);

// Write the rest, and wait until the file is on the disk.
int backup_file_finish (backup_file_t *self, backup_stored_t *stored);

// Hand the whole content to `take`, which may be NULL. The content is known to be the expected one
// only when this call succeeds. `expected` may be NULL. DT_ERR_CORRUPT: the file differs.
int backup_file_read (backup_file_t *self, const backup_stored_t *expected, backup_bytes_fn *take,
                      void *context);

// Fill in what the header of an unencrypted snapshot says; the caller deinits *group. Its `bytes` leave
// out a suffix from etcdctl, and stay 0 if the end of the file is damaged. DT_ERR_CORRUPT: the file is
// not a snapshot. DT_ERR_IO, DT_ERR_NEWER_FORMAT: it may be one.
int backup_file_peek (int fd, backup_group_t *group);

// The same for a path, which may also give DT_ERR_NOT_FOUND.
int backup_file_peek_at (const char *path, backup_group_t *group);

// A file that is compressed, or is a backup of another store, must not be called corrupt. Returns a
// static text that says so and what to do; or NULL, also if the file cannot be read.
const char *backup_file_advice (const char *path);

// Write to any descriptor. False: errno says why not all bytes were written.
bool backup_file_write_all (int fd, const void *data, size_t bytes);

// Call this after writing `bytes`. It syncs the file every few MiB, because one large sync at the end would
// hold up the log of a node on the same disk. Pipes and devices are left alone. Returns 0 or an errno value.
int backup_file_sync_some (int fd, size_t bytes);

// The DT_ERR_* code for an errno value.
int backup_file_error (int error);

#endif // BACKUP_FILE_H
