#include "dtkv/backup/backup_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/backup/backup_file.h"

enum { PIECE_BYTES = 256 * 1024 };

static int s_complain (const dt_env_t *env, const char *what, const char *name)
{
    int error = errno;
    dt_log_error (env, "backup", "%s %s: %s", what, name, strerror (error));
    return backup_file_error (error);
}

static bool s_is_stream (const char *backup)
{
    struct stat status;
    return strcmp (backup, "-") == 0 ||
           (stat (backup, &status) == 0 && !S_ISREG (status.st_mode) && !S_ISDIR (status.st_mode));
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

static int s_copy (int source, const char *backup, int fd, const char *directory,
                   const dt_env_t *env, bool (*is_interrupted) (void))
{
    char *piece = dt_malloc (PIECE_BYTES);
    ssize_t count = 1;
    int rc = 0;
    while (rc == 0 && count != 0) {
        count = read (source, piece, PIECE_BYTES);
        if (is_interrupted && is_interrupted ()) {
            rc = DT_ERR_INTERRUPTED;
        } else if (count < 0 && errno != EINTR) {
            rc = s_complain (env, "cannot read", backup);
        } else if (count > 0 && !backup_file_write_all (fd, piece, (size_t) count)) {
            rc = s_complain (env, "cannot store a temporary copy of the backup in", directory);
        }
    }
    free (piece);
    return rc;
}

int backup_spool_open (backup_spool_t *self, const char *backup, const char *directory,
                       const dt_env_t *env, bool (*is_interrupted) (void))
{
    *self = (backup_spool_t){.fd = -1};
    if (!s_is_stream (backup)) {
        return 0;
    }
    bool is_input = strcmp (backup, "-") == 0;
    int source = is_input ? STDIN_FILENO : open (backup, O_RDONLY | O_CLOEXEC);
    if (source < 0) {
        return s_complain (env, "cannot open", backup);
    }
    self->fd = s_make_nameless (directory);
    int rc = self->fd < 0 ? s_complain (env, "cannot create a file in", directory)
                          : s_copy (source, backup, self->fd, directory, env, is_interrupted);
    snprintf (self->path, sizeof self->path, "/proc/self/fd/%d", self->fd);
    if (rc == 0 && access (self->path, R_OK) != 0) {
        rc = s_complain (env, "restoring from a pipe requires /proc to be mounted; cannot read",
                         self->path);
    }
    if (!is_input) {
        close (source);
    }
    return rc;
}

const char *backup_spool_path (const backup_spool_t *self, const char *backup)
{
    return self->fd < 0 ? backup : self->path;
}

void backup_spool_close (backup_spool_t *self)
{
    if (self->fd >= 0) {
        close (self->fd);
        self->fd = -1;
    }
}
