#include "dtkv/service/backup/backup_rights.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/dt_memory.h"

#define S_ACL "system.posix_acl_access"

// No call reads an attribute relative to a directory, and opening the file needs a permission.
static ssize_t s_read_acl (int directory_fd, const char *name, char *acl)
{
    const int fd = openat (directory_fd, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        char path[PATH_MAX];
        (void) snprintf (path, sizeof path, "/proc/self/fd/%d/%s", directory_fd, name);
        return getxattr (directory_fd == AT_FDCWD ? name : path, S_ACL, acl, XATTR_SIZE_MAX);
    }
    const ssize_t bytes = fgetxattr (fd, S_ACL, acl, XATTR_SIZE_MAX);
    const int error = errno;
    (void) close (fd);
    errno = error;
    return bytes;
}

int backup_rights_keep (int fd, int directory_fd, const char *name, mode_t allowed)
{
    struct stat old;
    if (fstatat (directory_fd, name, &old, 0) != 0) {
        return 0;
    }
    const bool has_group =
        fchown (fd, old.st_uid, old.st_gid) == 0 || fchown (fd, (uid_t) -1, old.st_gid) == 0;
    char *acl = dt_malloc (XATTR_SIZE_MAX);
    const ssize_t bytes = s_read_acl (directory_fd, name, acl);
    int error = bytes >= 0 || errno == ENODATA || errno == ENOTSUP ? 0 : errno;
    if (bytes < 0) {
        (void) fremovexattr (fd, S_ACL); // It may have inherited one from its directory.
    } else if (!has_group || fsetxattr (fd, S_ACL, acl, (size_t) bytes, 0) != 0) {
        error = has_group ? errno : EPERM;
    }
    free (acl);
    // With an ACL, the bits of the group are its mask.
    const mode_t kept = error ? S_IRWXU : has_group ? ACCESSPERMS : S_IRWXU | S_IRWXO;
    (void) fchmod (fd, old.st_mode & allowed & kept);
    return error;
}
