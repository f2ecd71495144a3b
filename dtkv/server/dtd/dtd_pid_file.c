#include "dtkv/server/dtd/dtd_pid_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool dtd_pid_file_is_file (const char *name)
{
    struct stat file;
    return stat (name, &file) != 0 || S_ISREG (file.st_mode) || S_ISDIR (file.st_mode);
}

int dtd_pid_file_write (const char *name)
{
    // O_NONBLOCK: a pipe without a reader is an error, and holds up nothing.
    int fd = open (name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0644);
    int error = fd < 0 || dprintf (fd, "%d\n", (int) getpid ()) < 0 ? errno : 0;
    if (fd >= 0 && close (fd) != 0 && error == 0) {
        error = errno;
    }
    return error;
}

// A later process may have written its own id there.
static bool s_is_own (const char *name)
{
    char text[32] = "";
    int fd = open (name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd >= 0) {
        ssize_t got = read (fd, text, sizeof text - 1);
        (void) got; // without a number it is not this process's
        close (fd);
    }
    return atoi (text) == (int) getpid ();
}

void dtd_pid_file_remove (const char *name)
{
    struct stat file;
    if (lstat (name, &file) == 0 && S_ISREG (file.st_mode) && s_is_own (name)) {
        unlink (name);
    }
}
