#include "dtkv/cli/queue/dtctl_job_errors.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { S_READ, S_WRITE };

static void s_close (int *fd)
{
    if (*fd >= 0) {
        close (*fd);
    }
    *fd = -1;
}

static short s_poll (int fd, short events, int wait_ms)
{
    struct pollfd polled = {fd, events, 0};
    return poll (&polled, 1, wait_ms) > 0 ? polled.revents : 0;
}

int dtctl_job_errors_open (dtctl_job_errors_t *self)
{
    return pipe2 (self->ends, O_CLOEXEC) == 0 ? 0 : errno;
}

void dtctl_job_errors_attach (const dtctl_job_errors_t *self, dtctl_supervisor_files_t *files)
{
    files->errors = self->ends[S_WRITE];
    files->extra = self->ends[S_READ];
}

// Move one piece, which a pipe that is ready takes without blocking. Returns what read has returned.
static ssize_t s_move (dtctl_job_errors_t *self)
{
    char piece[PIPE_BUF];
    const ssize_t bytes = read (self->ends[S_READ], piece, sizeof piece);
    for (ssize_t done = 0; done < bytes;) {
        const ssize_t written = write (STDERR_FILENO, piece + done, (size_t) (bytes - done));
        if (written < 0 && errno != EINTR && errno != EAGAIN) {
            break; // dtctl has no error output. The reason still gets it.
        }
        done += written < 0 ? (s_poll (STDERR_FILENO, POLLOUT, -1), 0) : written;
    }
    const size_t all = bytes > 0 ? (size_t) bytes : 0;
    const size_t added = all < sizeof self->tail ? all : sizeof self->tail;
    const size_t kept =
        self->bytes + added > sizeof self->tail ? sizeof self->tail - added : self->bytes;
    memmove (self->tail, self->tail + self->bytes - kept, kept);
    memcpy (self->tail + kept, piece + all - added, added);
    self->bytes = kept + added;
    return bytes;
}

struct pollfd dtctl_job_errors_pass (dtctl_job_errors_t *self)
{
    if (s_poll (self->ends[S_READ], POLLIN, 0)) {
        if (!s_poll (STDERR_FILENO, POLLOUT, 0)) {
            return (struct pollfd){STDERR_FILENO, POLLOUT, 0};
        }
        (void) s_move (self);
    }
    return (struct pollfd){self->ends[S_READ], POLLIN, 0};
}

// In a process of its own, which has no descriptor of dtctl's but its error output.
static void s_serve_daemons (dtctl_job_errors_t *self)
{
    setsid ();
    self->ends[S_READ] = dup2 (self->ends[S_READ], STDIN_FILENO);
    close (STDOUT_FILENO);
    closefrom (STDERR_FILENO + 1);
    while (s_move (self) > 0) {
    }
    _exit (0);
}

void dtctl_job_errors_close (dtctl_job_errors_t *self)
{
    s_close (&self->ends[S_WRITE]);
    int left = 0;
    if (self->ends[S_READ] < 0 || ioctl (self->ends[S_READ], FIONREAD, &left) != 0) {
        return;
    }
    for (ssize_t bytes = 1; left > 0 && bytes > 0; left -= (int) bytes) {
        bytes = s_move (self);
    }
    if (s_poll (self->ends[S_READ], POLLIN, 0) != POLLHUP && fork () == 0) {
        s_serve_daemons (self);
    }
    s_close (&self->ends[S_READ]);
}

dt_bytes_t dtctl_job_errors_explain (const dtctl_job_errors_t *self, const char *what,
                                     char reason[static DT_REASON_BYTES_MAX + 1])
{
    const size_t used = strlen (what) + strlen (": ...");
    const size_t space = used < DT_REASON_BYTES_MAX ? DT_REASON_BYTES_MAX - used : 0;
    size_t end = self->bytes;
    while (end > 0 && isspace ((unsigned char) self->tail[end - 1])) {
        end--;
    }
    size_t start = end > space ? end - space : 0;
    const bool is_cut = start > 0 || self->bytes == sizeof self->tail;
    while (start < end && (self->tail[start] & 0xC0) == 0x80) { // The rest of a UTF-8 character.
        start++;
    }
    if (start == end) {
        return dt_text (what);
    }
    const int bytes = snprintf (reason, DT_REASON_BYTES_MAX, "%s: %s", what, is_cut ? "..." : "");
    memcpy (reason + bytes, self->tail + start, end - start);
    return dt_bytes (reason, (size_t) bytes + end - start);
}
