#include "dtkv/server/dtd/dtd_log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_file_watch_posix.h"
#include "base/dt_memory.h"
#include "base/dt_path_posix.h"

enum {
    OPEN_MS = 2000, // how long a start waits for the log file
    CLOSE_MS = 2000,
    TAIL_BYTES = 64 * 1024,
};

struct dtd_log {
    const node_config_t *config;
    const dt_env_t *env;
    dt_log_queue_t *queue;
    atomic_bool reopens;             // the file is to be opened, for the first time or again
    atomic_bool is_awaited;          // the start waits for the first time
    atomic_bool lacks_file;          // the log has said that the file cannot be made
    atomic_uint_least64_t unwritten; // lines
    pthread_mutex_t lock;            // of the tail
    dt_buffer_t tail;                // the last lines
    // The queue's thread alone uses these.
    int fd;                // -1: not open yet
    bool torn;             // the last line was written in part
    uint64_t gap;          // lines that could not be written since the last that was
    int gap_error;         // why: an errno
    dt_file_watch_t watch; // whether the open file is still the one at log-file
    char *resolved;        // Owned: where log-file was last found.
};

// --- writing, on the queue's thread --------------------------------------------------------------

// All of a text. 0 or an errno.
static int s_write (dtd_log_t *self, const char *text, size_t bytes)
{
    while (bytes > 0) {
        ssize_t written = write (self->fd, text, bytes);
        if (written >= 0) {
            text += written;
            bytes -= (size_t) written;
            self->torn = bytes > 0;
        } else if (errno == EAGAIN) { // whoever shares the pipe has made it so
            (void) poll (&(struct pollfd){.fd = self->fd, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            return errno;
        }
    }
    return 0;
}

// Keep a line in memory. Whole ones go when there are twice as many as wanted.
static void s_keep (dtd_log_t *self, const char *text, size_t bytes)
{
    dt_buffer_t *tail = &self->tail;
    pthread_mutex_lock (&self->lock);
    dt_buffer_append (tail, text, bytes);
    if (tail->bytes > 2 * TAIL_BYTES) {
        const uint8_t *from = tail->data + tail->bytes - TAIL_BYTES;
        const uint8_t *end = memchr (from, '\n', TAIL_BYTES);
        from = end ? end + 1 : from;
        tail->bytes = (size_t) (tail->data + tail->bytes - from);
        memmove (tail->data, from, tail->bytes);
    }
    pthread_mutex_unlock (&self->lock);
}

void dtd_log_tail (dtd_log_t *self, dt_buffer_t *text)
{
    pthread_mutex_lock (&self->lock);
    size_t bytes = self->tail.bytes < TAIL_BYTES ? self->tail.bytes : TAIL_BYTES;
    dt_buffer_append (text, self->tail.data + self->tail.bytes - bytes, bytes);
    pthread_mutex_unlock (&self->lock);
}

static int s_write_line (dtd_log_t *self, const dt_log_line_t *line)
{
    char text[DT_LOG_LINE_BYTES];
    size_t bytes = dt_log_line_write (line, self->config->log_json, text);
    s_keep (self, text, bytes);
    int error = self->torn ? s_write (self, "\n", 1) : 0;
    return error ? error : s_write (self, text, bytes);
}

static int s_say (dtd_log_t *self, dt_log_level_t level, const char *text)
{
    return level < dt_env_log_level (self->env)
               ? 0
               : s_write_line (self,
                               &(dt_log_line_t){self->env->wall_ms (self->env), 0, level, text});
}

static int s_say_gap (dtd_log_t *self)
{
    char text[160];
    snprintf (text, sizeof text, "log: %llu lines could not be written: %s",
              (unsigned long long) self->gap, strerror (self->gap_error));
    int error = s_say (self, DT_LOG_WARN, text);
    self->gap = error ? self->gap : 0;
    return error;
}

// The standard stream that a name stands for, or -1.
static int s_stream_of (const char *name)
{
    return strcmp (name, "/dev/stdout") == 0   ? STDOUT_FILENO
           : strcmp (name, "/dev/stderr") == 0 ? STDERR_FILENO
                                               : -1;
}

// A process may not open what its standard streams are connected to: a socket, another user's pipe.
static int s_open_file (const char *name)
{
    int stream = s_stream_of (name);
    return stream >= 0 ? fcntl (stream, F_DUPFD_CLOEXEC, 3)
                       : open (name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOCTTY, 0644);
}

static void s_continue_in (dtd_log_t *self, int fd)
{
    if (self->fd > STDERR_FILENO) {
        close (self->fd);
    }
    self->fd = fd;
    self->torn = false;
    self->lacks_file = false;
    self->watch = (dt_file_watch_t){0};
}

static void s_open (dtd_log_t *self)
{
    int fd = s_open_file (dt_path_follow (self->config->log_file, &self->resolved));
    int error = fd < 0 ? errno : 0;
    bool first = self->fd < 0;
    bool has_file = self->fd > STDERR_FILENO;
    if (fd >= 0) {
        s_continue_in (self, fd);
    } else if (first || has_file) {
        self->fd = first ? STDERR_FILENO : self->fd;
        char text[1000];
        snprintf (text, sizeof text, "dtd: cannot open log file %.800s%s: %s",
                  self->config->log_file, first ? "" : " again", strerror (error));
        (void) s_say (self, DT_LOG_ERROR, text);
        self->lacks_file = self->lacks_file || first;
    }
    if (!atomic_exchange (&self->is_awaited, false) && fd >= 0) {
        (void) s_say (self, DT_LOG_INFO, "dtd: the log continues here");
    }
}

// Create the file again if somebody deleted, replaced or moved it and sent no signal. False: the
// file is deleted and there is no new one, so nobody could read what is written.
static bool s_follow_file (dtd_log_t *self)
{
    const char *name = self->config->log_file;
    if (self->fd <= STDERR_FILENO || s_stream_of (name) >= 0) {
        return true;
    }
    name = dt_path_follow (name, &self->resolved);
    dt_file_fate_t fate =
        dt_file_watch (&self->watch, self->fd, name, self->env->now_ns (self->env));
    if (fate == DT_FILE_IN_PLACE) {
        self->lacks_file = false;
        return true;
    }
    char text[1000];
    int fd = s_open_file (name);
    if (fd >= 0) {
        s_continue_in (self, fd);
        snprintf (text, sizeof text,
                  "dtd: log file %.800s was %s; the log continues here, in a new file", name,
                  dt_file_fate_text (fate));
        (void) s_say (self, DT_LOG_WARN, text);
    } else if (!self->lacks_file) {
        self->lacks_file = true;
        snprintf (text, sizeof text, "dtd: log file %.800s was %s and cannot be created again: %s",
                  name, dt_file_fate_text (fate), strerror (errno));
        (void) s_say (self, DT_LOG_ERROR, text);
        fprintf (stderr, "%s\n", text); // nobody may be able to read the old file
    }
    return fd >= 0 || fate != DT_FILE_DELETED;
}

// An empty text only wakes the thread up.
static void s_take (void *argument, const dt_log_line_t *line)
{
    dtd_log_t *self = argument;
    const bool retries = !*line->text && self->lacks_file && self->fd == STDERR_FILENO;
    if (atomic_exchange (&self->reopens, false) || retries) {
        s_open (self);
    }
    bool has_file = s_follow_file (self);
    if (!*line->text || self->fd < 0) {
        return;
    }
    int error = !has_file ? ENOENT : self->gap ? s_say_gap (self) : 0;
    error = error ? error : s_write_line (self, line);
    if (error) {
        self->gap++;
        self->gap_error = error;
        atomic_fetch_add (&self->unwritten, 1);
    }
}

// --- from outside --------------------------------------------------------------------------------

static void s_wake (dtd_log_t *self)
{
    atomic_store (&self->reopens, true);
    dt_log_queue_put (self->queue, &(dt_log_line_t){.text = ""});
}

static void s_wait_open (dtd_log_t *self)
{
    for (int i = 0; i < OPEN_MS && atomic_load (&self->is_awaited); i++) {
        (void) nanosleep (&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    atomic_store (&self->is_awaited, false);
}

dtd_log_t *dtd_log_open (const node_config_t *config, dt_env_t *env)
{
    dtd_log_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    self->fd = STDERR_FILENO;
    pthread_mutex_init (&self->lock, NULL);
    self->queue = dt_log_queue_new (env, s_take, self);
    dt_env_posix_log_through (env, self->queue);
    if (*config->log_file) {
        self->fd = -1;
        atomic_store (&self->is_awaited, true);
        s_wake (self);
        s_wait_open (self);
    }
    return self;
}

bool dtd_log_lacks_file (const dtd_log_t *self)
{
    return self->lacks_file;
}

void dtd_log_reopen (dtd_log_t *self)
{
    if (*self->config->log_file) {
        s_wake (self);
    }
}

void dtd_log_watch (dtd_log_t *self)
{
    if (*self->config->log_file) {
        dt_log_queue_put (self->queue, &(dt_log_line_t){.text = ""});
    }
}

uint64_t dtd_log_lost (const dtd_log_t *self)
{
    return dt_log_queue_dropped (self->queue) + atomic_load (&self->unwritten);
}

void dtd_log_close (dtd_log_t **self_p)
{
    dtd_log_t *self = *self_p;
    *self_p = NULL;
    if (self &&
        dt_log_queue_stop (&self->queue, CLOSE_MS)) { // else its thread goes with the process
        if (self->fd > STDERR_FILENO) {
            close (self->fd);
        }
        pthread_mutex_destroy (&self->lock);
        dt_buffer_deinit (&self->tail);
        free (self->resolved);
        free (self);
    }
}
