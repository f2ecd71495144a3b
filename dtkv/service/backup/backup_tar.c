#include "dtkv/service/backup/backup_tar.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <tar.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_log.h"

enum { BLOCK_BYTES = BACKUP_TAR_BLOCK_BYTES, PIECE_BYTES = 256 * 1024 };

// --- writing -------------------------------------------------------------------------------------

// [POSIX pax, ustar Interchange Format]
typedef struct {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100];
    char magic[TMAGLEN], version[TVERSLEN], rest[247];
} s_header_t;

_Static_assert (sizeof (s_header_t) == BLOCK_BYTES, "a header is one block");

static const uint8_t s_zeros[2 * BLOCK_BYTES];

static size_t s_padding (uint64_t bytes)
{
    return (size_t) (-bytes % BLOCK_BYTES);
}

static uint64_t s_checksum (s_header_t header)
{
    uint64_t sum = 0;
    memset (header.checksum, ' ', sizeof header.checksum);
    for (size_t i = 0; i < sizeof header; i++) {
        sum += ((const uint8_t *) &header)[i];
    }
    return sum;
}

// A number is octal. One that is too long for that, from 8 GiB on, is binary after the byte 0x80.
static void s_put_number (char *field, size_t bytes, uint64_t number)
{
    if (snprintf (field, bytes, "%0*" PRIo64, (int) bytes - 1, number) >= (int) bytes) {
        for (size_t i = bytes; i-- > 0; number >>= 8) {
            field[i] = (char) (i > 0 ? number : 0x80);
        }
    }
}

typedef struct {
    backup_dir_t dir;
    backup_bytes_fn *take;
    void *context;
    uint8_t piece[PIECE_BYTES];
} s_writer_t;

static int s_fail (const s_writer_t *self, const char *file, int error)
{
    dt_log_error (self->dir.env, BACKUP_LOG_PART, "cannot read %s/%s: %s", self->dir.path, file,
                  strerror (error));
    return backup_file_error (error);
}

static int s_write_content (s_writer_t *self, const char *file, int fd, const struct stat *status)
{
    s_header_t header = {.mode = "0000600",
                         .uid = "0000000",
                         .gid = "0000000",
                         .type = REGTYPE,
                         .magic = TMAGIC,
                         .version = {'0', '0'}};
    uint64_t left = (uint64_t) status->st_size;
    (void) snprintf (header.name, sizeof header.name, "%s", file);
    s_put_number (header.size, sizeof header.size, left);
    s_put_number (header.mtime, sizeof header.mtime, (uint64_t) status->st_mtime);
    s_put_number (header.checksum, sizeof header.checksum, s_checksum (header));
    int rc = self->take (self->context, &header, sizeof header);
    for (ssize_t got; rc == 0 && left > 0; left -= (uint64_t) got) {
        got = read (fd, self->piece, left < PIECE_BYTES ? left : PIECE_BYTES);
        rc = got > 0 ? self->take (self->context, self->piece, (size_t) got)
                     : s_fail (self, file, got < 0 ? errno : EIO);
    }
    return rc ? rc : self->take (self->context, s_zeros, s_padding ((uint64_t) status->st_size));
}

static int s_write_file (s_writer_t *self, const char *file)
{
    struct stat status;
    const int fd = backup_dir_open_file (&self->dir, file);
    if (fd < 0) {
        return s_fail (self, file, errno);
    }
    const int rc = fstat (fd, &status) == 0 ? s_write_content (self, file, fd, &status)
                                            : s_fail (self, file, errno);
    (void) close (fd);
    return rc;
}

static int s_write_data (void *context, const char *file, const backup_name_t *name)
{
    const bool is_data = name->kind != BACKUP_NAME_OTHER && name->kind != BACKUP_NAME_MANIFEST;
    return is_data ? s_write_file (context, file) : 0;
}

int backup_tar_write (const char *directory, const dt_env_t *env, backup_bytes_fn *take,
                      void *context)
{
    s_writer_t *self = dt_malloc (sizeof *self);
    self->take = take;
    self->context = context;
    int rc = backup_dir_open (&self->dir, directory, env);
    rc = rc ? rc : backup_dir_list (&self->dir, s_write_data, self);
    rc = rc ? rc : s_write_file (self, BACKUP_MANIFEST_NAME);
    rc = rc ? rc : take (context, s_zeros, sizeof s_zeros);
    backup_dir_close (&self->dir);
    free (self);
    return rc;
}

int backup_tar_write_log (const char *directory, uint64_t first, uint64_t last, const dt_env_t *env,
                          backup_bytes_fn *take, void *context)
{
    s_writer_t *self = dt_malloc (sizeof *self);
    self->take = take;
    self->context = context;
    int rc = backup_dir_open (&self->dir, directory, env);
    for (uint64_t number = first; rc == 0 && number <= last; number++) {
        char file[BACKUP_NAME_BYTES];
        (void) snprintf (file, sizeof file, BACKUP_LOG_PIECE_NAME, number);
        rc = s_write_file (self, file);
    }
    rc = rc ? rc : take (context, s_zeros, sizeof s_zeros);
    backup_dir_close (&self->dir);
    free (self);
    return rc;
}

// --- reading -------------------------------------------------------------------------------------

static const char s_incomplete[] = "the tar stream ends too early, so it is incomplete";
static const char s_foreign[] = "this cannot be read as a tar stream; if it is compressed or in "
                                "another format, decompress or unpack it first";

static struct archive *s_new_reader (void)
{
    struct archive *archive = archive_read_new ();
    dt_assert (archive);
    archive_read_support_format_tar (archive);
    return archive;
}

bool backup_tar_is_start (const uint8_t *data, size_t bytes)
{
    struct archive *archive = s_new_reader ();
    const bool is_start = // libarchive takes zeros for an empty archive.
        bytes > 0 && data[0] && archive_read_open_memory (archive, data, bytes) == ARCHIVE_OK;
    archive_read_free (archive);
    return is_start;
}

typedef struct {
    const backup_tar_reader_t *reader;
    backup_why_t *why;
    struct archive *archive;
    int rc;                    // Of the last call of reader->read.
    int64_t bytes, data_bytes; // So far, with and without the zeros at the end.
    bool has_manifest;
    uint8_t piece[PIECE_BYTES];
} s_reading_t;

static la_ssize_t s_on_input (struct archive *, void *context, const void **data_p)
{
    s_reading_t *self = context;
    size_t bytes = PIECE_BYTES;
    self->rc =
        self->rc ? self->rc : self->reader->read (self->reader->context, self->piece, &bytes);
    if (self->rc) {
        return ARCHIVE_FATAL;
    }
    size_t used = bytes;
    while (used > 0 && self->piece[used - 1] == 0) {
        used--;
    }
    self->data_bytes = used > 0 ? self->bytes + (int64_t) used : self->data_bytes;
    self->bytes += (int64_t) bytes;
    *data_p = self->piece;
    return (la_ssize_t) bytes;
}

static int s_refuse (const s_reading_t *self, const char *why)
{
    return self->rc ? self->rc : backup_why (self->why, DT_ERR_CORRUPT, "%s", why);
}

static int s_read_member (s_reading_t *self, struct archive_entry *entry)
{
    const char *path = archive_entry_pathname (entry);
    const backup_name_t name = backup_name_parse (path ? basename (path) : "");
    if (name.kind == BACKUP_NAME_OTHER || archive_entry_hardlink (entry)) {
        return 0;
    }
    if (archive_entry_filetype (entry) == AE_IFLNK || archive_entry_sparse_count (entry) > 0) {
        return s_refuse (self, "the tar stream has a symbolic link or a sparse file; unpack it "
                               "with tar, and give the directory");
    }
    if (archive_entry_filetype (entry) != AE_IFREG) {
        return 0;
    }
    self->has_manifest |= name.kind == BACKUP_NAME_MANIFEST;
    int rc = self->reader->begin (self->reader->context, &name), state = ARCHIVE_OK;
    while (rc == 0 && state == ARCHIVE_OK) {
        const void *data;
        size_t bytes;
        state = archive_read_data_block (self->archive, &data, &bytes, &(la_int64_t){0});
        rc = state == ARCHIVE_OK ? self->reader->write (self->reader->context, data, bytes) : 0;
    }
    return rc || state == ARCHIVE_EOF ? rc : s_refuse (self, s_incomplete);
}

// libarchive accepts a stream that stops after any file, and ignores what follows the end.
static int s_read_end (s_reading_t *self)
{
    const int64_t end = archive_read_header_position (self->archive);
    const void *rest;
    while (self->data_bytes <= end && s_on_input (NULL, self, &rest) > 0) {
    }
    if (self->rc || self->bytes < end + (int64_t) sizeof s_zeros) {
        return s_refuse (self, s_incomplete);
    }
    if (!self->has_manifest) {
        return s_refuse (self, "the tar stream has no " BACKUP_MANIFEST_NAME
                               ", so it is not a backup; if it contains one, unpack it first");
    }
    return self->data_bytes > end ? s_refuse (self, "other data follows the tar stream") : 0;
}

int backup_tar_read (const backup_tar_reader_t *reader, backup_why_t *why)
{
    s_reading_t *self = dt_zalloc (1, sizeof *self);
    self->reader = reader;
    self->why = why;
    self->archive = s_new_reader ();
    int rc = 0;
    if (archive_read_open (self->archive, self, NULL, s_on_input, NULL) != ARCHIVE_OK) {
        rc = s_refuse (self, self->bytes < BLOCK_BYTES ? s_incomplete : s_foreign);
    }
    for (int state = ARCHIVE_OK; rc == 0 && state != ARCHIVE_EOF;) {
        struct archive_entry *entry;
        state = archive_read_next_header (self->archive, &entry);
        // It warns of a name that the locale cannot show. A backup has no such names.
        rc = state == ARCHIVE_OK || state == ARCHIVE_WARN ? s_read_member (self, entry)
             : state == ARCHIVE_EOF                       ? s_read_end (self)
             : state == ARCHIVE_RETRY                     ? s_refuse (self, s_foreign)
                                                          : s_refuse (self, s_incomplete);
    }
    archive_read_free (self->archive);
    free (self);
    return rc;
}
