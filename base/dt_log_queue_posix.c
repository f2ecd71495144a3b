#include "base/dt_log_queue_posix.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_memory.h"

enum {
    KEPT_BYTES = 64 * 1024, // memory of a quiet log; what a flood needed more is given back
    LAST_WORDS_MS = 1000,
};

struct dt_log_queue {
    const dt_env_t *env;
    dt_log_take_fn *take;
    void *argument;
    pthread_t thread;
    pthread_mutex_t lock;   // of the rest; held for a copy of memory, never while lines go out
    pthread_cond_t changed; // the thread has something to do
    dt_buffer_t waiting;    // records, each a dt_log_line_t and its text
    uint64_t lost;          // lines dropped since the last that found room
    bool ends;              //
    atomic_uint_least64_t dropped; // in all
    atomic_bool ended;             // the thread is about to return
};

static atomic_long s_lines; // in all queues of the process, with those that are being handed on

// --- adding --------------------------------------------------------------------------------------

static void s_append (dt_log_queue_t *self, const dt_log_line_t *line)
{
    size_t text_bytes = strlen (line->text) + 1;
    dt_buffer_append (&self->waiting, line, sizeof *line);
    dt_buffer_append (&self->waiting, line->text, text_bytes);
    atomic_fetch_add (&s_lines, 1);
}

// Say in the place of dropped lines that they are missing.
static void s_append_gap (dt_log_queue_t *self)
{
    char text[80];
    snprintf (text, sizeof text, "log: %llu lines were dropped because the output was too slow",
              (unsigned long long) self->lost);
    self->lost = 0;
    s_append (self, &(dt_log_line_t){self->env->wall_ms (self->env), 0, DT_LOG_WARN, text});
}

void dt_log_queue_put (dt_log_queue_t *self, const dt_log_line_t *line)
{
    pthread_mutex_lock (&self->lock);
    if (self->waiting.bytes + strlen (line->text) > DT_LOG_QUEUE_BYTES_MAX) {
        self->lost++;
        atomic_fetch_add (&self->dropped, 1);
    } else {
        if (self->lost > 0) {
            s_append_gap (self);
        }
        s_append (self, line);
        pthread_cond_signal (&self->changed);
    }
    pthread_mutex_unlock (&self->lock);
}

uint64_t dt_log_queue_dropped (const dt_log_queue_t *self)
{
    return atomic_load (&self->dropped);
}

// --- the thread ----------------------------------------------------------------------------------

static void s_hand_on (dt_log_queue_t *self, dt_buffer_t *records)
{
    for (size_t at = 0; at < records->bytes;) {
        dt_log_line_t line;
        memcpy (&line, records->data + at, sizeof line);
        line.text = (const char *) records->data + at + sizeof line;
        at += sizeof line + strlen (line.text) + 1;
        self->take (self->argument, &line);
        atomic_fetch_sub (&s_lines, 1);
    }
    dt_buffer_clear (records);
    if (records->capacity > KEPT_BYTES) {
        dt_buffer_deinit (records);
    }
}

// Wait for lines and take all there are. False: there are none, and none will come.
static bool s_fetch (dt_log_queue_t *self, dt_buffer_t *records)
{
    pthread_mutex_lock (&self->lock);
    if (self->waiting.bytes == 0 && self->lost > 0) {
        s_append_gap (self);
    }
    while (self->waiting.bytes == 0 && !self->ends) {
        pthread_cond_wait (&self->changed, &self->lock);
    }
    dt_buffer_t taken = self->waiting;
    self->waiting = *records;
    *records = taken;
    pthread_mutex_unlock (&self->lock);
    return records->bytes > 0;
}

static void *s_run (void *argument)
{
    dt_log_queue_t *self = argument;
    dt_buffer_t records = {0};
    while (s_fetch (self, &records)) {
        s_hand_on (self, &records);
    }
    dt_buffer_deinit (&records);
    atomic_store (&self->ended, true);
    return NULL;
}

void dt_log_take_to_stderr (void *argument, const dt_log_line_t *line)
{
    (void) argument;
    char text[DT_LOG_LINE_BYTES];
    ssize_t written = write (STDERR_FILENO, text, dt_log_line_write (line, false, text));
    (void) written; // a log that cannot be written must not stop the program
}

// --- coming and going ----------------------------------------------------------------------------

// A failed assertion comes after the lines that led to it.
static void s_report_assertion (const char *text)
{
    (void) dt_log_queues_settle (LAST_WORDS_MS);
    dt_log_last_words (STDERR_FILENO, text);
}

dt_log_queue_t *dt_log_queue_new (const dt_env_t *env, dt_log_take_fn *take, void *argument)
{
    dt_log_queue_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->take = take;
    self->argument = argument;
    pthread_mutex_init (&self->lock, NULL);
    pthread_cond_init (&self->changed, NULL);
    dt_assert_report_by (s_report_assertion);
    // A write to a closed pipe, or to a file over its limit, is an error code, no signal.
    sigset_t all, before;
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    int rc = pthread_create (&self->thread, NULL, s_run, self);
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    dt_assert (rc == 0);
    return self;
}

// Wait in short steps, since neither locks nor conditions may be used in a signal handler.
static bool s_step (uint32_t *left_ms)
{
    if (*left_ms == 0) {
        return false;
    }
    --*left_ms;
    (void) nanosleep (&(struct timespec){.tv_nsec = 1000000}, NULL);
    return true;
}

bool dt_log_queue_stop (dt_log_queue_t **self_p, uint32_t timeout_ms)
{
    dt_log_queue_t *self = *self_p;
    if (!self) {
        return true;
    }
    pthread_mutex_lock (&self->lock);
    self->ends = true;
    pthread_cond_signal (&self->changed);
    pthread_mutex_unlock (&self->lock);
    while (!atomic_load (&self->ended)) {
        if (!s_step (&timeout_ms)) {
            return false;
        }
    }
    pthread_join (self->thread, NULL);
    pthread_mutex_destroy (&self->lock);
    pthread_cond_destroy (&self->changed);
    dt_buffer_deinit (&self->waiting);
    free (self);
    *self_p = NULL;
    return true;
}

bool dt_log_queues_settle (uint32_t timeout_ms)
{
    while (atomic_load (&s_lines) > 0) {
        if (!s_step (&timeout_ms)) {
            return false;
        }
    }
    return true;
}

void dt_log_last_words (int fd, const char *text)
{
    struct pollfd polled = {.fd = fd, .events = POLLOUT};
    if (poll (&polled, 1, LAST_WORDS_MS) > 0) {
        ssize_t written = write (fd, text, strlen (text));
        (void) written; // there is nowhere else to say it
    }
}
