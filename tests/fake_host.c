// Faults of a machine, for test_backup_schedule.py. The library is loaded before the C library.
//
// FAKE_CLOCK names a symbolic link whose text is the number of seconds to add to the wall clock.
// FAKE_HANG names a directory. An attempt to create it never returns, as on a dead file server.

#include <fcntl.h>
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

int mkdir (const char *path, mode_t mode)
{
    const char *dead = getenv ("FAKE_HANG");
    while (dead && strcmp (path, dead) == 0) {
        pause ();
    }
    return mkdirat (AT_FDCWD, path, mode);
}
