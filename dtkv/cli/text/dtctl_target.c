#include "dtkv/cli/text/dtctl_target.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_rights.h"
#include "storage/vfs/unlink_posix.h"

enum {
    S_LINKS_MAX = 40, // as the kernel has it
    S_DRAFTS_MAX = 100,
    S_DRAFT_SUFFIX_BYTES = 32,
};

// --- where a name leads --------------------------------------------------------------------------

// The descriptor of this process that a name in a directory stands for; -1: none.
static int s_descriptor (const char *folder, const char *base)
{
    char own[32];
    snprintf (own, sizeof own, "/proc/%ld/fd", (long) getpid ());
    size_t digits = strspn (base, "0123456789");
    bool is_one = strcmp (folder, own) == 0 && digits > 0 && digits < 9 && !base[digits];
    return is_one ? atoi (base) : -1;
}

// Make a path an absolute one without links in its directories.
static int s_straighten (char **path)
{
    char *slash = strrchr (*path, '/');
    const char *name = slash ? slash + 1 : *path;
    char *folder = slash ? strndup (*path, slash == *path ? 1 : (size_t) (slash - *path)) : NULL;
    char *real = realpath (folder ? folder : ".", NULL);
    int error = errno;
    free (folder);
    if (!real) {
        return error;
    }
    if (!*name || strcmp (name, ".") == 0 || strcmp (name, "..") == 0) {
        free (real);
        return EISDIR;
    }
    dt_buffer_t straight = {0};
    size_t bytes;
    dt_buffer_printf (&straight, "%s/%s%c", strcmp (real, "/") == 0 ? "" : real, name, 0);
    free (real);
    free (*path);
    *path = (char *) dt_buffer_detach (&straight, &bytes);
    return 0;
}

// Follow *path to what it names. *fd: the descriptor of this process that this is, or -1.
static int s_follow (char **path, int *fd)
{
    char target[PATH_MAX];
    for (int links = 0; links < S_LINKS_MAX; links++) {
        int error = s_straighten (path);
        if (error) {
            return error;
        }
        char *base = strrchr (*path, '/') + 1;
        base[-1] = 0;
        *fd = s_descriptor (*path, base);
        base[-1] = '/';
        ssize_t bytes = *fd < 0 ? readlink (*path, target, sizeof target - 1) : -1;
        if (bytes < 0) {
            return 0;
        }
        target[bytes] = 0;
        dt_buffer_t next = {0};
        size_t next_bytes;
        int folder_bytes = target[0] == '/' ? 0 : (int) (base - *path);
        dt_buffer_printf (&next, "%.*s%s%c", folder_bytes, *path, target, 0);
        free (*path);
        *path = (char *) dt_buffer_detach (&next, &next_bytes);
    }
    return ELOOP;
}

// --- the file beside its place -------------------------------------------------------------------

static int s_open_draft (dtctl_target_t *self)
{
    const char *base = strrchr (self->path, '/') + 1;
    size_t bytes = strlen (base);
    size_t room = NAME_MAX - S_DRAFT_SUFFIX_BYTES;
    int folder_bytes = (int) (base - self->path);
    if (bytes > NAME_MAX) {
        return ENAMETOOLONG;
    }
    for (int i = 0; i < S_DRAFTS_MAX; i++) {
        dt_buffer_t draft = {0};
        dt_buffer_printf (&draft, "%.*s%.*s.%ld", folder_bytes, self->path,
                          (int) (bytes < room ? bytes : room), base, (long) getpid ());
        if (i > 0) {
            dt_buffer_printf (&draft, "-%d", i);
        }
        dt_buffer_printf (&draft, ".part%c", 0);
        self->fd = open ((char *) draft.data, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (self->fd >= 0) {
            self->draft = (char *) dt_buffer_detach (&draft, &bytes);
            return 0;
        }
        int error = errno;
        dt_buffer_deinit (&draft);
        if (error != EEXIST) {
            return error;
        }
    }
    return EEXIST;
}

bool dtctl_target_is_public (int fd)
{
    struct stat status;
    return fstat (fd, &status) == 0 && S_ISREG (status.st_mode) && status.st_mode & S_IROTH;
}

int dtctl_target_shield (int fd)
{
    struct stat status;
    return !dtctl_target_is_public (fd) || (fstat (fd, &status) == 0 &&
                                            fchmod (fd, status.st_mode & (S_IRWXU | S_IRWXG)) == 0)
               ? 0
               : errno;
}

static int s_open (dtctl_target_t *self)
{
    int own = -1;
    int error = s_follow (&self->path, &own);
    if (error) {
        return error;
    }
    if (own >= 0) {
        self->fd = fcntl (own, F_DUPFD_CLOEXEC, 0);
        return self->fd < 0 ? errno : 0;
    }
    self->replaces = stat (self->path, &self->before) == 0;
    if (!self->replaces) {
        return errno == ENOENT ? s_open_draft (self) : errno;
    }
    if (S_ISDIR (self->before.st_mode)) {
        return EISDIR;
    }
    if (S_ISREG (self->before.st_mode)) {
        return s_open_draft (self);
    }
    self->fd = open (self->path, O_WRONLY | O_NOCTTY | O_CLOEXEC);
    return self->fd < 0 ? errno : 0;
}

int dtctl_target_open (dtctl_target_t *self, const char *name)
{
    *self = (dtctl_target_t){.fd = -1};
    if (!*name) {
        return ENOENT;
    }
    self->path = dt_strdup (name);
    signal (SIGXFSZ, SIG_IGN); // a file over the user's limit is an error, not the end
    int error = 0;
    if (strcmp (name, "-") == 0) {
        self->fd = fcntl (STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
        error = self->fd < 0 ? errno : 0;
    } else {
        error = s_open (self);
    }
    if (!self->draft) {
        free (self->path);
        self->path = NULL;
    }
    if (error) {
        dtctl_target_abandon (self);
    }
    return error;
}

int dtctl_target_open_secret (dtctl_target_t *self, const char *name, bool replace)
{
    int error = dtctl_target_open (self, name);
    if (error) {
        return error;
    }
    if (!self->draft || (self->replaces && !replace)) {
        error = self->draft ? EEXIST : EINVAL;
        dtctl_target_abandon (self);
        return error;
    }
    self->is_secret = true;
    return 0;
}

int dtctl_target_write (const dtctl_target_t *self, const void *data, size_t bytes)
{
    const char *place = data;
    while (bytes > 0) {
        ssize_t wrote = write (self->fd, place, bytes);
        if (wrote < 0) {
            return errno;
        }
        place += wrote;
        bytes -= (size_t) wrote;
    }
    return 0;
}

// Some things have nothing to sync: pipes, many devices.
static int s_sync (int fd)
{
    return fsync (fd) == 0 || errno == EINVAL || errno == ENOTSUP || errno == EROFS ? 0 : errno;
}

int dtctl_target_sync_folder (const char *folder)
{
    int fd = open (folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        sync (); // it may be written to, but not read
        return 0;
    }
    int error = s_sync (fd);
    close (fd);
    return error;
}

static int s_sync_parent (const char *path)
{
    const char *slash = strrchr (path, '/');
    char *folder = strndup (path, slash == path ? 1 : (size_t) (slash - path));
    int error = dtctl_target_sync_folder (folder);
    free (folder);
    return error;
}

// Give the draft its name. A new secret replaces nothing, not even what came while it was written.
static int s_put_in_place (dtctl_target_t *self)
{
    if (self->is_secret && !self->replaces) {
        if (link (self->draft, self->path) == 0) {
            unlink (self->draft);
            return 0;
        }
        if (errno == EEXIST) {
            return EEXIST;
        }
        // This file system has no links.
    }
    return unlink_posix_replace (self->draft, self->path) == 0 ? 0 : errno;
}

int dtctl_target_finish (dtctl_target_t *self)
{
    int error = self->draft && self->replaces ? backup_rights_keep (self->fd, AT_FDCWD, self->path,
                                                                    self->is_secret ? 0600 : 0770)
                                              : 0;
    error = error ? error : s_sync (self->fd);
    error = close (self->fd) != 0 && error == 0 ? errno : error;
    self->fd = -1;
    if (error == 0 && self->draft) {
        error = s_put_in_place (self);
        if (error == 0) {
            free (self->draft);
            self->draft = NULL;
            error = s_sync_parent (self->path);
        }
    }
    dtctl_target_abandon (self);
    return error;
}

void dtctl_target_abandon (dtctl_target_t *self)
{
    if (self->fd >= 0) {
        close (self->fd);
    }
    if (self->draft) {
        unlink (self->draft);
    }
    free (self->draft);
    free (self->path);
    *self = (dtctl_target_t){.fd = -1};
}

bool dtctl_target_is (const dtctl_target_t *self, int fd)
{
    struct stat own;
    struct stat other;
    return fstat (self->fd, &own) == 0 && fstat (fd, &other) == 0 && own.st_dev == other.st_dev &&
           own.st_ino == other.st_ino;
}
