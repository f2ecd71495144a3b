#include "dtkv/cli/etcd/dtctl_etcd_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"

bool etcd_file_is_meant (const char *argument)
{
    struct stat status;
    if (stat (argument, &status) == 0 && S_ISREG (status.st_mode)) {
        return true;
    }
    // A mistyped file name should not be reported as an unknown host.
    const char *dot = strrchr (argument, '.');
    return !strchr (argument, ':') && (strchr (argument, '/') || (dot && strcmp (dot, ".db") == 0));
}

// Returns NULL, or the reason why the file cannot be read.
static const char *s_map (etcd_file_t *self, int fd)
{
    struct stat status;
    if (fd < 0 || fstat (fd, &status) != 0) {
        return strerror (errno);
    }
    if (!S_ISREG (status.st_mode)) {
        return "it is not a regular file; in a data directory of etcd, give member/snap/db";
    }
    if (status.st_size == 0) {
        return "the file is empty";
    }
    const void *data = mmap (NULL, (size_t) status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED) {
        return strerror (errno);
    }
    self->mapped = (bolt_slice_t){data, (size_t) status.st_size};
    return NULL;
}

int etcd_file_open (etcd_file_t *self, const char *path)
{
    const int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const char *why = s_map (self, fd);
    if (fd >= 0) {
        close (fd);
    }
    if (why) {
        dtctl_complain ("import-etcd: cannot read %s: %s", path, why);
        return DTCTL_EXIT_ERROR;
    }
    if (!bolt_has_magic (self->mapped)) {
        dtctl_complain ("import-etcd: %s is not a snapshot of etcd. If it was saved from Dongting "
                        "or its gateway, restore it with dtd --restore",
                        path);
        return DTCTL_EXIT_USAGE;
    }
    why = etcd_db_init (&self->db, self->mapped);
    if (why) {
        dtctl_complain ("import-etcd: %s is not an intact snapshot of etcd: %s", path, why);
        return DTCTL_EXIT_CORRUPT;
    }
    return 0;
}

void etcd_file_close (etcd_file_t *self)
{
    etcd_db_deinit (&self->db);
    if (self->mapped.data) {
        munmap ((void *) self->mapped.data, self->mapped.bytes);
    }
    self->mapped = (bolt_slice_t){0};
}
