#include "dtkv/service/backup/backup_tar.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <tar.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_log.h"

enum { BLOCK_BYTES = BACKUP_TAR_BLOCK_BYTES, PIECE_BYTES = 256 * 1024 };

// Types of members that tar.h lacks.
enum { GNU_LONG_NAME = 'L', GNU_LONG_LINK = 'K', GNU_SPARSE = 'S', PAX_RECORDS = 'x' };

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

static uint64_t s_number (const char *field, size_t bytes)
{
    const bool is_binary = (uint8_t) field[0] == 0x80;
    uint64_t number = 0;
    for (size_t i = is_binary; i < bytes; i++) {
        if (is_binary) {
            number = number << 8 | (uint8_t) field[i];
        } else if (field[i] >= '0' && field[i] <= '7') {
            number = number << 3 | (uint64_t) (field[i] - '0');
        }
    }
    return number;
}

bool backup_tar_is_start (const uint8_t *data, size_t bytes)
{
    const s_header_t *header = (const s_header_t *) data;
    return bytes >= BLOCK_BYTES &&
           (memcmp (header->magic, TMAGIC, strlen (TMAGIC)) == 0 ||
            memcmp (header->magic, s_zeros, TMAGLEN) == 0) && // The v7 format has none.
           s_number (header->checksum, sizeof header->checksum) == s_checksum (*header);
}

// --- writing -------------------------------------------------------------------------------------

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

// What extended headers say about the member that follows them.
typedef struct {
    backup_name_t name;
    uint64_t bytes; // 0: as in its own header.
    bool has_name, is_sparse;
} s_member_t;

typedef struct {
    const backup_tar_reader_t *reader;
    backup_why_t *why;
    s_member_t next;
    bool has_manifest;
    uint8_t piece[PIECE_BYTES + 1];
} s_reading_t;

static int s_read (s_reading_t *self, void *data, size_t bytes)
{
    size_t got = bytes;
    const int rc = self->reader->read (self->reader->context, data, &got);
    return rc || got == bytes ? rc
                              : backup_why (self->why, DT_ERR_CORRUPT,
                                            "the tar stream ends too early, so it is incomplete");
}

static int s_refuse (const s_reading_t *self, const char *what)
{
    return backup_why (self->why, DT_ERR_CORRUPT,
                       "the tar stream has %s; unpack it with tar, and give the directory", what);
}

static void s_set_name (s_member_t *member, const char *path)
{
    const char *slash = strrchr (path, '/');
    member->name = backup_name_parse (slash ? slash + 1 : path);
    member->has_name = true;
}

// A record is "LENGTH KEY=VALUE\n", and its length includes all of that. A zero follows the last one.
static bool s_parse_records (s_member_t *member, char *at, size_t left)
{
    while (left > 0) {
        char *key;
        const size_t bytes = strtoul (at, &key, 10);
        if (bytes > left || at + bytes <= key || at[bytes - 1] != '\n') {
            return false;
        }
        at[bytes - 1] = 0;
        char *value = key;
        (void) strsep (&value, "=");
        if (value && (strcmp (key, " path") == 0 || strcmp (key, " GNU.sparse.name") == 0)) {
            s_set_name (member, value);
        } else if (value && strcmp (key, " size") == 0) {
            member->bytes = strtoull (value, NULL, 10);
        }
        member->is_sparse |= strstr (key, "GNU.sparse.") != NULL;
        at += bytes;
        left -= bytes;
    }
    return true;
}

// The last piece stays in `piece`, followed by a zero.
static int s_read_content (s_reading_t *self, uint64_t left, bool is_wanted)
{
    int rc = 0;
    while (rc == 0 && left > 0) {
        const size_t bytes = left < PIECE_BYTES ? left : PIECE_BYTES;
        rc = s_read (self, self->piece, bytes + s_padding (bytes));
        rc =
            rc || !is_wanted ? rc : self->reader->write (self->reader->context, self->piece, bytes);
        self->piece[bytes] = 0;
        left -= bytes;
    }
    return rc;
}

static int s_read_extension (s_reading_t *self, char type, uint64_t bytes)
{
    char *text = (char *) self->piece;
    const int rc = s_read_content (self, bytes, false);
    if (rc == 0 && type == GNU_LONG_NAME) {
        s_set_name (&self->next, text);
    } else if (rc == 0 && type == PAX_RECORDS &&
               (bytes > PIECE_BYTES || !s_parse_records (&self->next, text, bytes))) {
        return s_refuse (self, "an extended header that cannot be read");
    }
    return rc;
}

static int s_read_member (s_reading_t *self, const s_header_t *header)
{
    const char type = header->type;
    const uint64_t bytes = s_number (header->size, sizeof header->size);
    if (type == PAX_RECORDS || type == GNU_LONG_NAME || type == GNU_LONG_LINK) {
        return s_read_extension (self, type, bytes);
    }
    s_member_t member = self->next;
    self->next = (s_member_t){0};
    if (!member.has_name) {
        char path[sizeof header->name + 1] = "";
        s_set_name (&member, memcpy (path, header->name, sizeof header->name));
    }
    const bool is_ours = member.name.kind != BACKUP_NAME_OTHER;
    if (is_ours && (member.is_sparse || type == GNU_SPARSE || type == SYMTYPE)) {
        return s_refuse (self, type == SYMTYPE ? "a symbolic link" : "a sparse file");
    }
    const bool is_wanted = is_ours && (type == REGTYPE || type == AREGTYPE || type == CONTTYPE);
    self->has_manifest |= is_wanted && member.name.kind == BACKUP_NAME_MANIFEST;
    const int rc = is_wanted ? self->reader->begin (self->reader->context, &member.name) : 0;
    return rc || type == DIRTYPE
               ? rc
               : s_read_content (self, member.bytes ? member.bytes : bytes, is_wanted);
}

// After the first block of zeros. Other writers pad the archive with more of them.
static int s_read_end (s_reading_t *self)
{
    size_t got = BLOCK_BYTES;
    int rc = self->has_manifest
                 ? s_read (self, self->piece, got)
                 : backup_why (self->why, DT_ERR_CORRUPT,
                               "the tar stream has no " BACKUP_MANIFEST_NAME
                               ", so it is not a backup; if it contains one, unpack it first");
    while (rc == 0 && got > 0) {
        rc = memcmp (self->piece, s_zeros, got) == 0
                 ? self->reader->read (self->reader->context, self->piece, &got)
                 : backup_why (self->why, DT_ERR_CORRUPT, "other data follows the tar stream");
    }
    return rc;
}

int backup_tar_read (const backup_tar_reader_t *reader, backup_why_t *why)
{
    s_reading_t *self = dt_zalloc (1, sizeof *self);
    self->reader = reader;
    self->why = why;
    s_header_t header;
    int rc = s_read (self, &header, sizeof header);
    while (rc == 0 && memcmp (&header, s_zeros, sizeof header) != 0) {
        rc = backup_tar_is_start ((const uint8_t *) &header, sizeof header)
                 ? s_read_member (self, &header)
                 : backup_why (why, DT_ERR_CORRUPT,
                               "this cannot be read as a tar stream; if it is compressed or in "
                               "another format, decompress or unpack it first");
        rc = rc ? rc : s_read (self, &header, sizeof header);
    }
    rc = rc ? rc : s_read_end (self);
    free (self);
    return rc;
}
