#include "dtkv/service/backup/backup_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_tar.h"

enum { PIECE_BYTES = 256 * 1024 };

static int s_complain (const dt_env_t *env, const char *what, const char *name)
{
    int error = errno;
    dt_log_error (env, "backup", "%s %s: %s", what, name, strerror (error));
    return backup_file_error (error);
}

bool backup_spool_is_needed (const char *backup)
{
    struct stat status;
    if (strcmp (backup, "-") == 0 ||
        (stat (backup, &status) == 0 && !S_ISREG (status.st_mode) && !S_ISDIR (status.st_mode))) {
        return true;
    }
    uint8_t start[BACKUP_TAR_BLOCK_BYTES];
    const int fd = open (backup, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const ssize_t got = read (fd, start, sizeof start);
    close (fd);
    return got > 0 && backup_tar_is_start (start, (size_t) got);
}

// The name is gone at once, so that nothing has to be tidied up whatever happens.
static int s_make_nameless (const char *directory)
{
    size_t bytes = strlen (directory) + sizeof "/restore-XXXXXX";
    char *name = dt_malloc (bytes);
    snprintf (name, bytes, "%s/restore-XXXXXX", directory);
    int fd = mkostemp (name, O_CLOEXEC);
    if (fd >= 0) {
        (void) unlink (name);
    }
    free (name);
    return fd;
}

typedef struct {
    backup_spool_t *spool;
    const char *backup, *directory; // For messages.
    const dt_env_t *env;
    bool (*is_interrupted) (void);
    int source, target;
    uint8_t start[BACKUP_TAR_BLOCK_BYTES]; // It has been read to tell the kind of the stream,
    size_t start_bytes;                    // and the next read gets it again.
} s_copy_t;

static int s_read (void *context, uint8_t *data, size_t *bytes)
{
    s_copy_t *self = context;
    size_t done = self->start_bytes;
    memmove (data, self->start, done);
    self->start_bytes = 0;
    for (ssize_t count = 1; count != 0 && done < *bytes; done += count > 0 ? (size_t) count : 0) {
        count = read (self->source, data + done, *bytes - done);
        if (self->is_interrupted && self->is_interrupted ()) {
            return DT_ERR_INTERRUPTED;
        }
        if (count < 0 && errno != EINTR) {
            return s_complain (self->env, "cannot read", self->backup);
        }
    }
    *bytes = done;
    return 0;
}

static int s_write (void *context, const void *data, size_t bytes)
{
    const s_copy_t *self = context;
    return backup_file_write_all (self->target, data, bytes)
               ? 0
               : s_complain (self->env, "cannot store a temporary copy of the backup in",
                             self->directory);
}

static int s_copy_snapshot (s_copy_t *self)
{
    backup_spool_t *spool = self->spool;
    uint8_t *piece = dt_malloc (PIECE_BYTES);
    self->target = spool->fd = s_make_nameless (self->directory);
    int rc = spool->fd < 0 ? s_complain (self->env, "cannot create a file in", self->directory) : 0;
    for (size_t bytes = PIECE_BYTES; rc == 0 && bytes == PIECE_BYTES;) {
        rc = s_read (self, piece, &bytes);
        rc = rc ? rc : s_write (self, piece, bytes);
    }
    free (piece);
    snprintf (spool->path, sizeof spool->path, "/proc/self/fd/%d", spool->fd);
    if (rc == 0 && access (spool->path, R_OK) != 0) {
        rc = s_complain (self->env,
                         "restoring from a pipe requires /proc to be mounted; cannot read",
                         spool->path);
    }
    return rc;
}

static int s_begin_file (void *context, const backup_name_t *name)
{
    s_copy_t *self = context;
    if (self->target >= 0) {
        close (self->target);
    }
    self->target =
        openat (self->spool->fd, name->text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (self->target < 0 && errno == EEXIST) {
        dt_log_error (self->env, "backup",
                      "%s holds more than one backup; unpack it with tar, and give one directory",
                      self->backup);
        return DT_ERR_CORRUPT;
    }
    return self->target < 0 ? s_complain (self->env, "cannot create a file in", self->directory)
                            : 0;
}

static int s_unpack (s_copy_t *self)
{
    backup_why_t why = {""};
    int rc = backup_spool_open_directory (self->spool, self->env);
    self->directory = self->spool->path;
    rc = rc ? rc
            : backup_tar_read (&(backup_tar_reader_t){self, s_read, s_begin_file, s_write}, &why);
    if (self->target >= 0) {
        close (self->target);
    }
    if (*why.text) {
        dt_log_error (self->env, "backup", "%s: %s", self->backup, why.text);
    }
    return rc;
}

int backup_spool_open (backup_spool_t *self, const char *backup, const char *directory,
                       const dt_env_t *env, bool (*is_interrupted) (void))
{
    *self = (backup_spool_t){.fd = -1};
    bool is_input = strcmp (backup, "-") == 0;
    int source = is_input ? STDIN_FILENO : open (backup, O_RDONLY | O_CLOEXEC);
    if (source < 0) {
        return s_complain (env, "cannot open", backup);
    }
    s_copy_t copy = {self, backup, directory, env, is_interrupted, source, .target = -1};
    size_t bytes = sizeof copy.start;
    int rc = s_read (&copy, copy.start, &bytes);
    copy.start_bytes = bytes;
    if (rc == 0) {
        rc = !directory || backup_tar_is_start (copy.start, bytes) ? s_unpack (&copy)
                                                                   : s_copy_snapshot (&copy);
    }
    if (!is_input) {
        close (source);
    }
    return rc;
}

const char *backup_spool_writable (const char *usual)
{
    const char *const choices[] = {usual, getenv ("TMPDIR"), "/var/tmp", "/tmp", ".", "/dev/shm"};
    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
        if (choices[i] && access (choices[i], W_OK | X_OK) == 0) {
            return choices[i];
        }
    }
    return usual;
}

// /tmp is often held in memory.
int backup_spool_open_directory (backup_spool_t *self, const dt_env_t *env)
{
    const char *parent = getenv ("TMPDIR");
    parent = parent && *parent ? parent : backup_spool_writable ("/var/tmp");
    snprintf (self->path, sizeof self->path, "%s/dongting-backup-XXXXXX", parent);
    self->is_directory = mkdtemp (self->path) != NULL;
    self->fd = self->is_directory ? open (self->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    return self->fd >= 0
               ? 0
               : s_complain (env, "set TMPDIR to a directory with space for the backup; cannot use",
                             parent);
}

const char *backup_spool_path (const backup_spool_t *self, const char *backup)
{
    return self->fd < 0 ? backup : self->path;
}

static int s_remove (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    (void) unlinkat (((const backup_spool_t *) context)->fd, file, 0);
    return 0;
}

void backup_spool_close (backup_spool_t *self)
{
    if (self->is_directory) {
        (void) backup_dir_each (self->path, s_remove, self);
        (void) rmdir (self->path);
        self->is_directory = false;
    }
    if (self->fd >= 0) {
        close (self->fd);
        self->fd = -1;
    }
}
