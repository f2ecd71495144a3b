// Written pages wait in the file `changes.new`. A commit syncs that file and renames it to `changes`,
// which is the moment at which it counts. Then it copies the pages into the database, and deletes the
// file. After a crash, the copying is repeated if `changes` is there. Whatever has not been committed
// comes again from Raft's log.
//
// A page whose write the disk has lost still has a valid checksum. So a commit also puts the checksums of
// its pages into the file `checksums`, which has 0 for pages that no commit has written.
//
// Pages that a commit overwrites before an open snapshot has read them wait in the file `overwritten`.

#include "pages.h"

#include <dt_machine.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CONTENT_BYTES = PAGE_BYTES - PAGE_CHECKSUM_BYTES };
enum { END_OFFSET = -1 };            // That of the last record in `changes`.
enum { LOCK_PAGE_OFFSET = 1 << 30 }; // SQLite never uses this page, so it may be a hole.

// The checksum covers the offset too.
typedef struct {
    int64_t offset; // In the database.
    unsigned char page[PAGE_BYTES];
} record_t;

// A file of records, with at most one for each page.
typedef struct {
    const char *name;
    int fd;          // -1 while it has no records.
    size_t records;  // How many it has.
    uint32_t *slots; // By page: the number of its record, from 1; or 0.
    size_t capacity; // Of `slots`.
} side_file_t;

struct pages {
    sqlite3_file file;
    int fd, checksums, directory;
    int64_t bytes; // The size that SQLite sees.
    side_file_t changes, overwritten;
    int64_t snapshot_at, snapshot_end; // What the snapshot has yet to read.
};

static const char s_committed_name[] = "changes";
static int (*s_open_plain) (sqlite3_vfs *, const char *, sqlite3_file *, int, int *);
static _Thread_local const char *s_fault;

static int s_fail (const char *why)
{
    s_fault = s_fault ? s_fault : why;
    return SQLITE_IOERR;
}

const char *pages_fault (void)
{
    const char *fault = s_fault;
    s_fault = NULL;
    return fault;
}

// --- records ---------------------------------------------------------------------------------------

static int s_get (int fd, void *data, size_t bytes, int64_t position)
{
    const ssize_t got = pread (fd, data, bytes, position);
    return got < 0                ? s_fail (strerror (errno))
           : (size_t) got < bytes ? s_fail ("a file of the database is truncated")
                                  : SQLITE_OK;
}

static int s_put (int fd, const void *data, size_t bytes, int64_t position)
{
    const ssize_t put = pwrite (fd, data, bytes, position);
    return put == (ssize_t) bytes ? SQLITE_OK : s_fail (strerror (put < 0 ? errno : ENOSPC));
}

static uint64_t s_checksum (const record_t *record)
{
    return dt_digest (record->page, CONTENT_BYTES, (uint64_t) record->offset);
}

static void s_seal (record_t *record)
{
    const uint64_t sum = s_checksum (record);
    memcpy (record->page + CONTENT_BYTES, &sum, sizeof sum);
}

static int s_verify (const record_t *record)
{
    const uint64_t sum = s_checksum (record);
    return memcmp (record->page + CONTENT_BYTES, &sum, sizeof sum) == 0
               ? SQLITE_OK
               : s_fail ("a page of the database is damaged");
}

static int64_t s_checksum_position (const record_t *record)
{
    return record->offset / PAGE_BYTES * PAGE_CHECKSUM_BYTES;
}

static int s_verify_latest (const pages_t *self, const record_t *record)
{
    uint64_t latest = 0;
    if (pread (self->checksums, &latest, sizeof latest, s_checksum_position (record)) < 0) {
        return s_fail (strerror (errno));
    }
    return latest == 0 || memcmp (record->page + CONTENT_BYTES, &latest, sizeof latest) == 0
               ? SQLITE_OK
               : s_fail ("a page of the database is damaged: it is not the one last written");
}

static int64_t s_position (size_t slot)
{
    return (int64_t) ((slot - 1) * sizeof (record_t));
}

static uint32_t s_slot (const side_file_t *side, int64_t offset)
{
    const size_t number = (size_t) offset / PAGE_BYTES;
    return number < side->capacity ? side->slots[number] : 0;
}

// Read the page at record->offset from a side file, or else from the database.
static int s_load (const pages_t *self, const side_file_t *side, record_t *record)
{
    if (record->offset == LOCK_PAGE_OFFSET) {
        memset (record->page, 0, PAGE_BYTES);
        s_seal (record);
        return SQLITE_OK;
    }
    const uint32_t slot = s_slot (side, record->offset);
    const int64_t position =
        slot ? s_position (slot) + (int64_t) offsetof (record_t, page) : record->offset;
    int code = s_get (slot ? side->fd : self->fd, record->page, PAGE_BYTES, position);
    code = code ? code : s_verify (record);
    return code || slot ? code : s_verify_latest (self, record);
}

static int s_keep (const pages_t *self, side_file_t *side, const record_t *record)
{
    const size_t number = (size_t) record->offset / PAGE_BYTES;
    if (number >= side->capacity) {
        const size_t capacity = 2 * number + 1;
        uint32_t *slots = realloc (side->slots, capacity * sizeof *slots);
        if (!slots) {
            return s_fail (strerror (ENOMEM));
        }
        memset (slots + side->capacity, 0, (capacity - side->capacity) * sizeof *slots);
        side->slots = slots;
        side->capacity = capacity;
    }
    if (side->fd < 0) {
        side->fd =
            openat (self->directory, side->name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    }
    if (side->slots[number] == 0) {
        side->slots[number] = (uint32_t) ++side->records;
    }
    return side->fd < 0
               ? s_fail (strerror (errno))
               : s_put (side->fd, record, sizeof *record, s_position (side->slots[number]));
}

static void s_discard (const pages_t *self, side_file_t *side)
{
    if (side->fd >= 0) {
        close (side->fd);
    }
    unlinkat (self->directory, side->name, 0);
    free (side->slots);
    *side = (side_file_t){.name = side->name, .fd = -1};
}

// --- commits and snapshots -------------------------------------------------------------------------

static int s_keep_for_snapshot (pages_t *self, int64_t offset)
{
    if (offset < self->snapshot_at || offset >= self->snapshot_end ||
        s_slot (&self->overwritten, offset)) {
        return SQLITE_OK;
    }
    record_t old = {.offset = offset};
    const int code = s_load (self, &self->overwritten, &old);
    return code ? code : s_keep (self, &self->overwritten, &old);
}

// Copy `changes` into the database. It does no harm if a crash undoes the deletion.
static int s_install (pages_t *self, int fd)
{
    for (size_t slot = 1;; slot++) {
        record_t record;
        if (s_get (fd, &record, sizeof record, s_position (slot)) || s_verify (&record)) {
            return SQLITE_IOERR;
        }
        if (record.offset == END_OFFSET) {
            break;
        }
        if (s_keep_for_snapshot (self, record.offset) ||
            s_put (self->fd, record.page, PAGE_BYTES, record.offset) ||
            s_put (self->checksums, record.page + CONTENT_BYTES, PAGE_CHECKSUM_BYTES,
                   s_checksum_position (&record))) {
            return SQLITE_IOERR;
        }
    }
    return fdatasync (self->fd) || fdatasync (self->checksums) ||
                   unlinkat (self->directory, s_committed_name, 0)
               ? s_fail (strerror (errno))
               : SQLITE_OK;
}

int pages_commit (pages_t *self)
{
    side_file_t *changes = &self->changes;
    if (changes->records == 0) {
        return SQLITE_OK;
    }
    record_t end = {.offset = END_OFFSET};
    s_seal (&end);
    int code = s_put (changes->fd, &end, sizeof end, s_position (changes->records + 1));
    if (code == SQLITE_OK &&
        (fdatasync (changes->fd) ||
         renameat (self->directory, changes->name, self->directory, s_committed_name) ||
         fsync (self->directory))) {
        code = s_fail (strerror (errno));
    }
    code = code ? code : s_install (self, changes->fd);
    s_discard (self, changes);
    return code;
}

int pages_forget (pages_t *self)
{
    return ftruncate (self->checksums, 0) ? s_fail (strerror (errno)) : SQLITE_OK;
}

void pages_snapshot_begin (pages_t *self)
{
    self->snapshot_at = 0;
    self->snapshot_end = self->bytes;
}

int pages_snapshot_next (pages_t *self, unsigned char page[static PAGE_BYTES])
{
    if (self->snapshot_at >= self->snapshot_end) {
        return SQLITE_DONE;
    }
    record_t record = {.offset = self->snapshot_at};
    const int code = s_load (self, &self->overwritten, &record);
    memcpy (page, record.page, PAGE_BYTES);
    self->snapshot_at += PAGE_BYTES;
    return code;
}

void pages_snapshot_end (pages_t *self)
{
    self->snapshot_end = 0;
    s_discard (self, &self->overwritten);
}

// --- what SQLite calls -----------------------------------------------------------------------------

// SQLite also reads parts of pages: its header, and since 3.45 large values.
static int s_read (sqlite3_file *file, void *data, int bytes, sqlite3_int64 offset)
{
    const pages_t *self = (pages_t *) file;
    if (self->bytes == 0) {
        memset (data, 0, (size_t) bytes);
        return SQLITE_IOERR_SHORT_READ;
    }
    for (int done = 0, part; done < bytes; done += part) {
        const int skipped = (int) ((offset + done) % PAGE_BYTES);
        record_t record = {.offset = offset + done - skipped};
        if (s_load (self, &self->changes, &record)) {
            return SQLITE_IOERR_READ;
        }
        part = bytes - done < PAGE_BYTES - skipped ? bytes - done : PAGE_BYTES - skipped;
        memcpy ((char *) data + done, record.page + skipped, (size_t) part);
    }
    return SQLITE_OK;
}

static int s_write (sqlite3_file *file, const void *page, int bytes, sqlite3_int64 offset)
{
    pages_t *self = (pages_t *) file;
    if (bytes != PAGE_BYTES || offset % PAGE_BYTES != 0) {
        return s_fail ("the database has another page size");
    }
    // SQLite leaves out new pages that it has freed again. They need checksums too.
    record_t record = {.offset = offset < self->bytes ? offset : self->bytes};
    for (; record.offset <= offset; record.offset += PAGE_BYTES) {
        if (record.offset == offset) {
            memcpy (record.page, page, PAGE_BYTES);
        }
        s_seal (&record);
        if (s_keep (self, &self->changes, &record)) {
            return SQLITE_IOERR_WRITE;
        }
    }
    self->bytes = record.offset > self->bytes ? record.offset : self->bytes;
    return SQLITE_OK;
}

// Nothing shrinks the database, and SQLite ignores pages beyond the size in its header.
static int s_truncate (sqlite3_file *file, sqlite3_int64 bytes)
{
    return SQLITE_OK;
}

static int s_sync (sqlite3_file *file, int flags)
{
    return pages_commit ((pages_t *) file);
}

static int s_size (sqlite3_file *file, sqlite3_int64 *bytes)
{
    *bytes = ((pages_t *) file)->bytes;
    return SQLITE_OK;
}

// The node has locked its data directory.
static int s_lock (sqlite3_file *file, int level)
{
    return SQLITE_OK;
}

static int s_is_reserved (sqlite3_file *file, int *is_reserved)
{
    *is_reserved = false;
    return SQLITE_OK;
}

static int s_control (sqlite3_file *file, int operation, void *argument)
{
    return SQLITE_NOTFOUND;
}

static int s_sector_bytes (sqlite3_file *file)
{
    return PAGE_BYTES;
}

static int s_properties (sqlite3_file *file)
{
    return 0;
}

static int s_close (sqlite3_file *file)
{
    pages_t *self = (pages_t *) file;
    s_discard (self, &self->changes);
    s_discard (self, &self->overwritten);
    close (self->fd);
    close (self->checksums);
    close (self->directory);
    return SQLITE_OK;
}

static int s_recover (pages_t *self)
{
    s_discard (self, &self->changes);
    s_discard (self, &self->overwritten);
    const int fd = openat (self->directory, s_committed_name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? SQLITE_OK : s_fail (strerror (errno));
    }
    const int code = s_install (self, fd);
    close (fd);
    return code;
}

static int s_open (sqlite3_vfs *vfs, const char *path, sqlite3_file *file, int flags, int *opened)
{
    static const sqlite3_io_methods methods = {
        .iVersion = 1,
        .xClose = s_close,
        .xRead = s_read,
        .xWrite = s_write,
        .xTruncate = s_truncate,
        .xSync = s_sync,
        .xFileSize = s_size,
        .xLock = s_lock,
        .xUnlock = s_lock,
        .xCheckReservedLock = s_is_reserved,
        .xFileControl = s_control,
        .xSectorSize = s_sector_bytes,
        .xDeviceCharacteristics = s_properties,
    };
    if (!(flags & SQLITE_OPEN_MAIN_DB)) { // The write-ahead log that version 0.6.0 has left.
        return s_open_plain (vfs, path, file, flags, opened);
    }
    char copy[4096];
    snprintf (copy, sizeof copy, "%s", path);
    pages_t *self = (pages_t *) file;
    *self = (pages_t){.file = {&methods}, // So SQLite closes it also after a failure.
                      .directory = open (dirname (copy), O_RDONLY | O_CLOEXEC),
                      .changes = {"changes.new", -1},
                      .overwritten = {"overwritten", -1}};
    self->fd = self->directory < 0 ? -1 : open (path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    self->checksums =
        self->fd < 0 ? -1
                     : openat (self->directory, "checksums", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (self->checksums < 0 || s_recover (self)) {
        return s_fail (strerror (errno));
    }
    if (opened) {
        *opened = flags;
    }
    self->bytes = lseek (self->fd, 0, SEEK_END);
    return self->bytes % PAGE_BYTES ? s_fail ("a file of the database is truncated") : SQLITE_OK;
}

void pages_use (sqlite3_vfs *vfs)
{
    s_open_plain = vfs->xOpen;
    vfs->xOpen = s_open;
    vfs->szOsFile += (int) sizeof (pages_t);
}

pages_t *pages_of (sqlite3 *db)
{
    sqlite3_file *file;
    sqlite3_file_control (db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
    return (pages_t *) file;
}
