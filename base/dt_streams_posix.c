#include "base/dt_streams_posix.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool s_output_was_closed;

void dt_streams_open (void)
{
    s_output_was_closed = fcntl (STDOUT_FILENO, F_GETFD) < 0;
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        // The lowest number that is free is this one.
        if (fcntl (fd, F_GETFD) < 0 && open ("/dev/null", O_RDWR | O_NOCTTY) != fd) {
            _exit (EXIT_FAILURE); // there is nowhere to say it
        }
    }
}

bool dt_streams_output_was_closed (void)
{
    return s_output_was_closed;
}

bool dt_streams_finish (const char *program)
{
    bool failed = ferror (stdout); // before this, and why is not known any more
    errno = 0;
    if (fflush (stdout) == 0 && !failed) {
        return true;
    }
    fprintf (stderr, "%s: cannot write the output%s%s\n", program, errno ? ": " : "",
             errno ? strerror (errno) : "");
    return false;
}
