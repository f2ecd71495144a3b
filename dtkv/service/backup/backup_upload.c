#include "dtkv/service/backup/backup_upload.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_pipeline.h"
#include "dtkv/service/backup/backup_tar.h"

#define S_BASH "/bin/bash" // Debian's /bin/sh has no pipefail.

enum { LOOK_MS = 50, SAID_BYTES = 300 };

typedef struct {
    const backup_upload_t *options;
    const dt_env_t *env;
    // The command's. We keep its ends open too, so that we can see what it has left unread.
    int input[2], output[2];
    pid_t pid;
    siginfo_t end; // Its si_pid is 0 while the command runs.
    int64_t deadline_ms;
    char said[2 * SAID_BYTES]; // The end of its output.
    size_t said_bytes;
} s_run_t;

static int64_t s_now_ms (const s_run_t *self)
{
    return self->env->now_ns (self->env) / 1000000;
}

// Returns 0 or an errno value. The command gets a process group, and none of the node's descriptors.
static int s_spawn (s_run_t *self, const char *name, bool has_bash)
{
    if (pipe2 (self->input, O_CLOEXEC) != 0 || pipe2 (self->output, O_CLOEXEC) != 0 ||
        fcntl (self->input[1], F_SETFL, O_NONBLOCK) != 0 ||
        fcntl (self->output[0], F_SETFL, O_NONBLOCK) != 0) {
        return errno;
    }
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init (&actions);
    posix_spawn_file_actions_adddup2 (&actions, self->input[0], STDIN_FILENO);
    posix_spawn_file_actions_adddup2 (&actions, self->output[1], STDOUT_FILENO);
    posix_spawn_file_actions_adddup2 (&actions, self->output[1], STDERR_FILENO);
    posix_spawn_file_actions_addclosefrom_np (&actions, STDERR_FILENO + 1);
    sigset_t none, all;
    sigemptyset (&none);
    sigfillset (&all);
    posix_spawnattr_t attributes;
    posix_spawnattr_init (&attributes);
    posix_spawnattr_setsigmask (&attributes, &none);
    posix_spawnattr_setsigdefault (&attributes, &all);
    posix_spawnattr_setflags (&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                               POSIX_SPAWN_SETPGROUP);
    const char *script = has_bash ? "set -eo pipefail; export DONGTING_BACKUP=\"$1\"; eval \"$2\""
                                  : "set -e; export DONGTING_BACKUP=\"$1\"; eval \"$2\"";
    const char *words[] = {"sh", "-c", script, "sh", name, self->options->command, NULL};
    const int error = posix_spawn (&self->pid, has_bash ? S_BASH : "/bin/sh", &actions, &attributes,
                                   (char **) words, environ);
    posix_spawnattr_destroy (&attributes);
    posix_spawn_file_actions_destroy (&actions);
    return error;
}

// It reads at most what a pipe holds.
static void s_listen (s_run_t *self)
{
    ssize_t got = 1;
    for (int i = 0; got > 0 && i < 256; i++) {
        got = read (self->output[0], self->said + self->said_bytes, SAID_BYTES);
        self->said_bytes += got > 0 ? (size_t) got : 0;
        if (self->said_bytes > SAID_BYTES) {
            memmove (self->said, self->said + self->said_bytes - SAID_BYTES, SAID_BYTES);
            self->said_bytes = SAID_BYTES;
        }
    }
}

// Wait a moment for the command. DT_ERR_CLOSED: it has ended, but keeps its process id.
static int s_wait (s_run_t *self)
{
    const int64_t before_ms = s_now_ms (self);
    self->options->meanwhile (self->options->context);
    self->deadline_ms += s_now_ms (self) - before_ms;
    (void) poll ((struct pollfd[]){{self->input[1], POLLOUT, 0}, {self->output[0], POLLIN, 0}}, 2,
                 LOOK_MS);
    const int rc = waitid (P_PID, (id_t) self->pid, &self->end, WEXITED | WNOHANG | WNOWAIT);
    s_listen (self);
    return rc != 0 || self->end.si_pid           ? DT_ERR_CLOSED
           : *self->options->is_stopping         ? DT_ERR_INTERRUPTED
           : s_now_ms (self) > self->deadline_ms ? DT_ERR_TIMEOUT
                                                 : 0;
}

static int s_send (void *context, const void *data, size_t bytes)
{
    s_run_t *self = context;
    int rc = 0;
    for (size_t done = 0; rc == 0 && done < bytes;) {
        const ssize_t sent = write (self->input[1], (const char *) data + done, bytes - done);
        if (sent > 0) {
            done += (size_t) sent;
            self->deadline_ms = s_now_ms (self) + self->options->patience_ms;
        }
        rc = done < bytes ? s_wait (self) : 0;
    }
    return rc;
}

static void s_close (int *fd)
{
    if (*fd >= 0) {
        (void) close (*fd);
    }
    *fd = -1;
}

// After a failure, the command is killed before it can take the end of its input for that of the backup.
static int s_feed (s_run_t *self, const backup_stream_t *stream, backup_why_t *why)
{
    int unread = 1;
    int rc = stream->first ? backup_tar_write_log (stream->path, stream->first, stream->last,
                                                   self->env, s_send, self)
                           : backup_tar_write (stream->path, self->env, s_send, self);
    if (rc == 0) {
        s_close (&self->input[1]);
        while ((rc = s_wait (self)) == 0) {
        }
        (void) ioctl (self->input[0], FIONREAD, &unread);
    }
    (void) kill (-self->pid, SIGKILL);
    (void) waitpid (self->pid, NULL, 0);
    if (rc == DT_ERR_TIMEOUT) {
        return backup_why (why, rc, "made no progress for %" PRId64 " s",
                           self->options->patience_ms / 1000);
    }
    if (rc != DT_ERR_CLOSED) {
        return backup_why (why, rc, "was stopped");
    }
    if (self->end.si_code != CLD_EXITED || self->end.si_status != 0) {
        return backup_why (why, DT_ERR_IO, "ended with %s %d",
                           self->end.si_code == CLD_EXITED ? "exit code" : "signal",
                           self->end.si_status);
    }
    return unread ? backup_why (why, DT_ERR_IO, "did not read all of its standard input") : 0;
}

static int s_start (s_run_t *self, const char *name, backup_why_t *why)
{
    const bool has_bash = access (S_BASH, X_OK) == 0;
    if (backup_pipeline_hides_failure (self->options->command, has_bash)) {
        return backup_why (why, DT_ERR_INVALID,
                           "is not run, because one of its stages could fail unnoticed; write it "
                           "as bash -o pipefail -c 'A | B', without <(...) or >(...)");
    }
    const int error = s_spawn (self, name, has_bash);
    return error ? backup_why (why, DT_ERR_IO, "cannot start: %s", strerror (error)) : 0;
}

int backup_upload (const backup_upload_t *options, const backup_stream_t *stream,
                   const dt_env_t *env)
{
    const char *name = stream->name;
    s_run_t self = {options, env, {-1, -1}, .output = {-1, -1}};
    backup_why_t why;
    const int rc = s_start (&self, name, &why) ? DT_ERR_IO : s_feed (&self, stream, &why);
    for (int i = 0; i < 2; i++) {
        s_close (&self.input[i]);
        s_close (&self.output[i]);
    }
    for (size_t i = 0; i < self.said_bytes; i++) {
        self.said[i] = (char) (self.said[i] >= ' ' && self.said[i] <= '~' ? self.said[i] : ' ');
    }
    if (rc != 0 && rc != DT_ERR_INTERRUPTED) {
        dt_log_error (env, BACKUP_LOG_PART,
                      "%s is not uploaded: the command of backup-upload %s%s%.*s", name, why.text,
                      self.said_bytes ? ": " : "", (int) self.said_bytes, self.said);
    }
    return rc;
}
