#include "dtkv/service/backup/backup_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_aligned.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

enum {
    BLOCK_BYTES = 64 * 1024,
    SYNC_BYTES = 2 * 1024 * 1024,
    HEADER_BYTES = crypto_secretstream_xchacha20poly1305_HEADERBYTES,
    MESSAGE_BYTES = BLOCK_BYTES + crypto_secretstream_xchacha20poly1305_ABYTES,
    TAG_FINAL = crypto_secretstream_xchacha20poly1305_TAG_FINAL,
};

struct backup_file {
    crypto_generichash_state hash; // Of the bytes that were written or read.
    int fd;
    backup_why_t *why;
    uint64_t bytes; // Written or read so far.
    bool is_encrypted;
    bool is_hashed;   // While reading: the checksum will be compared.
    backup_key_t key; // Of this file.
    crypto_secretstream_xchacha20poly1305_state stream;
    size_t waiting; // So many bytes of `block` are not encrypted yet.
    uint8_t block[BLOCK_BYTES];
    uint8_t message[MESSAGE_BYTES];
};

int backup_file_error (int error)
{
    return error == ENOSPC || error == EDQUOT ? DT_ERR_NO_SPACE
           : error == ENOENT                  ? DT_ERR_NOT_FOUND
                                              : DT_ERR_IO;
}

static int s_fail (backup_file_t *self)
{
    return backup_why (self->why, backup_file_error (errno), "%s", strerror (errno));
}

backup_file_t *backup_file_new (int fd, const char *name, const backup_key_t *key,
                                backup_why_t *why)
{
    // The state of the hash needs a stricter alignment than malloc gives.
    backup_file_t *self = dt_aligned_new (_Alignof (backup_file_t), sizeof *self);
    memset (self, 0, sizeof *self);
    self->fd = fd;
    self->why = why;
    self->is_encrypted = key != NULL;
    backup_cipher_init ();
    (void) crypto_generichash_init (&self->hash, NULL, 0, BACKUP_CHECKSUM_BYTES);
    if (key) {
        backup_key_derive (key, name, &self->key);
    }
    return self;
}

void backup_file_destroy (backup_file_t **self_p)
{
    backup_file_t *self = *self_p;
    if (!self) {
        return;
    }
    (void) close (self->fd); // A file that matters has been synced.
    sodium_memzero (self, sizeof *self);
    dt_aligned_free (self);
    *self_p = NULL;
}

// --- writing -------------------------------------------------------------------------------------

bool backup_file_write_all (int fd, const void *data, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        const ssize_t count = write (fd, (const char *) data + done, bytes - done);
        if (count < 0 && errno != EINTR) {
            return false;
        }
        done += count > 0 ? (size_t) count : 0;
    }
    return true;
}

int backup_file_sync_some (int fd, size_t bytes)
{
    struct stat status;
    const bool is_due = fstat (fd, &status) == 0 && S_ISREG (status.st_mode) &&
                        (size_t) (status.st_size % SYNC_BYTES) < bytes;
    return !is_due || fdatasync (fd) == 0 || errno == EINVAL || errno == ENOTSUP ? 0 : errno;
}

static int s_put (backup_file_t *self, const uint8_t *data, size_t bytes)
{
    (void) crypto_generichash_update (&self->hash, data, bytes);
    self->bytes += bytes;
    return backup_file_write_all (self->fd, data, bytes) &&
                   backup_file_sync_some (self->fd, bytes) == 0
               ? 0
               : s_fail (self);
}

static int s_put_block (backup_file_t *self, uint8_t tag)
{
    unsigned long long bytes = 0;
    int rc = 0;
    if (self->bytes == 0) {
        (void) crypto_secretstream_xchacha20poly1305_init_push (&self->stream, self->message,
                                                                self->key.bytes);
        rc = s_put (self, self->message, HEADER_BYTES);
    }
    (void) crypto_secretstream_xchacha20poly1305_push (&self->stream, self->message, &bytes,
                                                       self->block, self->waiting, NULL, 0, tag);
    self->waiting = 0;
    return rc ? rc : s_put (self, self->message, (size_t) bytes);
}

int backup_file_write (backup_file_t *self, const void *data, size_t bytes)
{
    if (!self->is_encrypted) {
        return s_put (self, data, bytes);
    }
    int rc = 0;
    for (size_t done = 0; rc == 0 && done < bytes;) {
        size_t space = BLOCK_BYTES - self->waiting;
        size_t taken = bytes - done < space ? bytes - done : space;
        memcpy (self->block + self->waiting, (const uint8_t *) data + done, taken);
        self->waiting += taken;
        done += taken;
        rc = taken == space ? s_put_block (self, 0) : 0;
    }
    return rc;
}

int backup_file_finish (backup_file_t *self, backup_stored_t *stored)
{
    int rc = self->is_encrypted ? s_put_block (self, TAG_FINAL) : 0;
    if (rc == 0 && fsync (self->fd) != 0) {
        rc = s_fail (self);
    }
    if (rc == 0) {
        stored->bytes = self->bytes;
        (void) crypto_generichash_final (&self->hash, stored->checksum, sizeof stored->checksum);
    }
    return rc;
}

// --- reading -------------------------------------------------------------------------------------

// Read into `message`. *got is less than `wanted` only at the end of the file.
static int s_get (backup_file_t *self, size_t wanted, size_t *got)
{
    ssize_t count = 1;
    for (*got = 0; *got < wanted && count != 0; *got += count > 0 ? (size_t) count : 0) {
        count = read (self->fd, self->message + *got, wanted - *got);
        if (count < 0 && errno != EINTR) {
            return s_fail (self);
        }
    }
    if (self->is_hashed) {
        (void) crypto_generichash_update (&self->hash, self->message, *got);
    }
    return 0;
}

static int s_read_plain (backup_file_t *self, backup_bytes_fn *take, void *context)
{
    size_t got = BLOCK_BYTES;
    int rc = 0;
    while (rc == 0 && got == BLOCK_BYTES) {
        rc = s_get (self, BLOCK_BYTES, &got);
        rc = rc || !take ? rc : take (context, self->message, got);
    }
    return rc;
}

static int s_read_encrypted (backup_file_t *self, backup_bytes_fn *take, void *context)
{
    size_t got = 0;
    uint8_t tag = 0;
    int rc = s_get (self, HEADER_BYTES, &got);
    (void) crypto_secretstream_xchacha20poly1305_init_pull (&self->stream, self->message,
                                                            self->key.bytes);
    while (rc == 0 && tag != TAG_FINAL) {
        unsigned long long bytes = 0;
        rc = s_get (self, MESSAGE_BYTES, &got);
        if (rc == 0 &&
            crypto_secretstream_xchacha20poly1305_pull (&self->stream, self->block, &bytes, &tag,
                                                        self->message, got, NULL, 0) != 0) {
            rc = backup_why (self->why, DT_ERR_CORRUPT,
                             "it cannot be decrypted; it was changed or is from another backup");
        }
        rc = rc || !take ? rc : take (context, self->block, (size_t) bytes);
    }
    return rc;
}

int backup_file_read (backup_file_t *self, const backup_stored_t *expected, backup_bytes_fn *take,
                      void *context)
{
    struct stat status;
    if (fstat (self->fd, &status) != 0) {
        return s_fail (self);
    }
    if (!S_ISREG (status.st_mode)) {
        return backup_why (self->why, DT_ERR_CORRUPT, "it is not a regular file");
    }
    if (expected && (uint64_t) status.st_size != expected->bytes) {
        return backup_why (self->why, DT_ERR_CORRUPT,
                           "it has %" PRIu64 " bytes, but the manifest says %" PRIu64
                           "; it was truncated, changed or replaced",
                           (uint64_t) status.st_size, expected->bytes);
    }
    self->is_hashed = expected != NULL;
    int rc = self->is_encrypted ? s_read_encrypted (self, take, context)
                                : s_read_plain (self, take, context);
    uint8_t checksum[BACKUP_CHECKSUM_BYTES];
    (void) crypto_generichash_final (&self->hash, checksum, sizeof checksum);
    if (rc == 0 && expected && memcmp (checksum, expected->checksum, sizeof checksum) != 0) {
        rc = backup_why (self->why, DT_ERR_CORRUPT,
                         "its checksum differs from the manifest; it was changed or replaced");
    }
    return rc;
}

// --- the two ends of a snapshot ------------------------------------------------------------------

// 0 if the trailer does not fit the header and the size.
static uint64_t s_snapshot_bytes (int fd, const snapshot_header_t *header)
{
    uint8_t tail[SNAPSHOT_TAIL_BYTES];
    struct stat status;
    if (fstat (fd, &status) != 0 ||
        status.st_size < header->header_bytes + SNAPSHOT_TRAILER_BYTES ||
        pread (fd, tail, sizeof tail, status.st_size - SNAPSHOT_TAIL_BYTES) != sizeof tail) {
        return 0;
    }
    const size_t suffix = snapshot_suffix_size (tail, (uint64_t) status.st_size);
    const uint64_t bytes = (uint64_t) status.st_size - suffix;
    const uint8_t *data = tail + sizeof tail - suffix - SNAPSHOT_TRAILER_BYTES;
    snapshot_trailer_t trailer;
    const char *why = NULL;
    return snapshot_trailer_decode (data, header, bytes, &trailer, &why) == DT_ERR_CORRUPT ? 0
                                                                                           : bytes;
}

int backup_file_peek (int fd, backup_group_t *group)
{
    uint8_t *data = dt_zalloc (1, SNAPSHOT_HEADER_BYTES_MAX);
    const ssize_t bytes = pread (fd, data, SNAPSHOT_HEADER_BYTES_MAX, 0);
    snapshot_header_t header = {0};
    uint32_t header_bytes = 0;
    const char *why = NULL;
    int rc = bytes < 0 ? DT_ERR_IO : snapshot_header_peek (data, &header_bytes, &why);
    if (rc == 0) {
        rc = header_bytes > bytes ? DT_ERR_CORRUPT
                                  : snapshot_header_decode (data, header_bytes, &header, &why);
    }
    if (rc == 0) {
        backup_group_read_header (group, &header);
        group->bytes = s_snapshot_bytes (fd, &header);
    }
    free (data);
    return rc;
}

int backup_file_peek_at (const char *path, backup_group_t *group)
{
    const int fd = open (path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return backup_file_error (errno);
    }
    const int rc = backup_file_peek (fd, group);
    (void) close (fd); // It was only read.
    return rc;
}

// --- files of other kinds ------------------------------------------------------------------------

static const char s_etcd[] =
    "this is a snapshot of etcd, not of Dongting; to import it, start a cluster "
    "and the gateway dtetcd, and run: dtctl import-etcd FILE --to GATEWAY";
static const char s_compressed[] = "it is compressed; decompress it first, into a file or into a "
                                   "pipe that you name with -";

static const struct {
    size_t offset;
    const char *magic;
    const char *advice;
} s_formats[] = {
    {16, "\xed\xda\x0c\xed", s_etcd},      // After the header of the database's first page.
    {0, "\x1f\x8b", s_compressed},         // gzip
    {0, "\x28\xb5\x2f\xfd", s_compressed}, // zstd
    {0, "\3757zXZ", s_compressed},         // xz
    {0, "BZh", s_compressed},              // bzip2
    {0, "\x04\x22\x4d\x18", s_compressed}, // lz4
    {0, "PK\3\4", "it is a zip archive; unpack it first"},
};

const char *backup_file_advice (const char *path)
{
    const int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return NULL;
    }
    char head[32] = "";
    const ssize_t bytes = pread (fd, head, sizeof head, 0);
    close (fd);
    for (size_t i = 0; bytes > 0 && i < sizeof s_formats / sizeof *s_formats; i++) {
        const char *magic = s_formats[i].magic;
        if (memcmp (head + s_formats[i].offset, magic, strlen (magic)) == 0) {
            return s_formats[i].advice;
        }
    }
    return NULL;
}
