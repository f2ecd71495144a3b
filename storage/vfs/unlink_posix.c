#include "storage/vfs/unlink_posix.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_memory.h"

enum {
    STEP_BYTES = 8 * 1024 * 1024,
    PAUSE_NS = 5 * 1000 * 1000, // Between two steps, the disk is left to others.
};

// The kernel grants a write lease only to the sole user of a file. If someone opened the file during the
// lease, its default signal would end this process, whereas SIGURG is ignored.
static bool s_is_sole_user (int fd)
{
    struct stat st;
    return fstat (fd, &st) == 0 && st.st_nlink == 0 && fcntl (fd, F_SETSIG, SIGURG) == 0 &&
           fcntl (fd, F_SETLEASE, F_WRLCK) == 0 && fcntl (fd, F_SETLEASE, F_UNLCK) == 0;
}

// Returns 0 or an errno.
static int s_sync_parent (int directory_fd, const char *path)
{
    char *copy = dt_strdup (path);
    const int fd = openat (directory_fd, dirname (copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    free (copy);
    if (fd < 0) {
        return errno;
    }
    const int error = fsync (fd) == 0 ? 0 : errno;
    close (fd);
    return error;
}

// After an error, closing the file frees the rest at once.
static void s_shrink (int fd, off_t bytes)
{
    while ((bytes -= STEP_BYTES) > 0 && ftruncate (fd, bytes) == 0 && fsync (fd) == 0) {
        nanosleep (&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
    }
}

// Keep a large file from being freed when it loses its name. Returns -1 for anything else.
static int s_hold (int directory_fd, const char *path)
{
    struct stat st;
    const bool is_large = fstatat (directory_fd, path, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                          S_ISREG (st.st_mode) && st.st_size > STEP_BYTES;
    return is_large ? openat (directory_fd, path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
                    : -1;
}

// Close what s_hold has returned, and free the file if nothing else refers to it. Returns rc, the
// result of removing the name, unless the disk fails: the caller's own sync might not notice that.
static int s_release (int fd, int directory_fd, const char *path, int rc)
{
    if (fd < 0) {
        return rc;
    }
    int error = errno;
    // Without the sync, a crash could bring the name back with a shortened file behind it.
    if (rc == 0 && s_is_sole_user (fd)) {
        const int sync_error = s_sync_parent (directory_fd, path);
        if (sync_error == 0) {
            s_shrink (fd, lseek (fd, 0, SEEK_END));
        } else if (sync_error == EIO) {
            rc = -1;
            error = sync_error;
        }
    }
    close (fd);
    errno = error;
    return rc;
}

int unlink_posix (int directory_fd, const char *path)
{
    const int fd = s_hold (directory_fd, path);
    const int rc = unlinkat (directory_fd, path, 0);
    return s_release (fd, directory_fd, path, rc);
}

int unlink_posix_replace (const char *from, const char *to)
{
    const int fd = s_hold (AT_FDCWD, to);
    const int rc = rename (from, to);
    return s_release (fd, AT_FDCWD, to, rc);
}
