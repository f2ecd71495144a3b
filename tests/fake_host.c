// Faults of a machine, for the tests of backups and of the etcd gateway. The library is loaded before
// the C library.
//
// FAKE_CLOCK names a symbolic link whose text is the number of seconds to add to the wall clock.
// FAKE_HANG names a directory. An attempt to create it never returns, as on a dead file server.
// FAKE_GATE names a symbolic link. While it exists, syncing a file whose path contains the link's text
// waits, after it has created the directory LINK.reached.

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime (clockid_t clock_id, struct timespec *tp)
{
    const int rc = (int) syscall (SYS_clock_gettime, clock_id, tp);
    const char *link = clock_id == CLOCK_REALTIME ? getenv ("FAKE_CLOCK") : NULL;
    char text[32] = "";
    if (rc == 0 && link && readlink (link, text, sizeof text - 1) > 0) {
        tp->tv_sec += strtol (text, NULL, 10);
    }
    return rc;
}

time_t time (time_t *timer)
{
    struct timespec now = {0};
    (void) clock_gettime (CLOCK_REALTIME, &now);
    if (timer) {
        *timer = now.tv_sec;
    }
    return now.tv_sec;
}

int mkdir (const char *path, mode_t mode)
{
    const char *dead = getenv ("FAKE_HANG");
    while (dead && strcmp (path, dead) == 0) {
        pause ();
    }
    return mkdirat (AT_FDCWD, path, mode);
}

int fsync (int fd)
{
    const char *gate = getenv ("FAKE_GATE");
    char name[PATH_MAX], path[PATH_MAX] = "", text[64] = "";
    (void) snprintf (name, sizeof name, "/proc/self/fd/%d", fd);
    if (gate && readlink (gate, text, sizeof text - 1) > 0 &&
        readlink (name, path, sizeof path - 1) > 0 && strstr (path, text)) {
        (void) snprintf (name, sizeof name, "%s.reached", gate);
        (void) mkdirat (AT_FDCWD, name, 0700);
        while (readlink (gate, text, sizeof text - 1) > 0) {
            (void) usleep (5000);
        }
    }
    return (int) syscall (SYS_fsync, fd);
}
