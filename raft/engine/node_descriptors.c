#include "raft/engine/node_descriptors.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum { GAP_MAX = 32768 };

// Without /proc, or without a descriptor to read it. The kernel hands out the lowest free number, so
// the search ends after a long gap.
static void s_probe (void (*visit) (void *argument, int fd), void *argument)
{
    const int end = getdtablesize ();
    for (int fd = 0, last = 0; fd < end && fd - last < GAP_MAX; fd++) {
        if (fcntl (fd, F_GETFD) >= 0) {
            last = fd;
            visit (argument, fd);
        }
    }
}

void node_descriptors_each (void (*visit) (void *argument, int fd), void *argument)
{
    const int directory = open ("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) {
        s_probe (visit, argument);
        return;
    }
    struct dirent64 entries[8];
    for (ssize_t bytes; (bytes = getdents64 (directory, entries, sizeof entries)) > 0;) {
        for (ssize_t at = 0; at < bytes;) {
            const struct dirent64 *entry = (const void *) ((const char *) entries + at);
            const int fd = atoi (entry->d_name);
            if (entry->d_name[0] != '.' && fd != directory) {
                visit (argument, fd);
            }
            at += entry->d_reclen;
        }
    }
    close (directory);
}

static void s_count_down (void *argument, int fd)
{
    (void) fd;
    uint64_t *left = argument;
    *left -= *left > 0;
}

uint64_t node_descriptors_left (bool may_raise)
{
    struct rlimit limit = {RLIM_INFINITY, RLIM_INFINITY};
    (void) getrlimit (RLIMIT_NOFILE, &limit);
    uint64_t left = may_raise ? limit.rlim_max : limit.rlim_cur;
    node_descriptors_each (s_count_down, &left);
    return left;
}
