// dt_log_queue - log lines on their way to somebody who may be slow, or stand still.
//
// Who logs never waits: a line is copied into memory, and a thread of the queue's own hands it on,
// one after the other. If whoever takes them hangs (a full pipe, a terminal after Ctrl-S, a disk),
// lines pile up to a bound of some thousand; further ones are dropped and counted, and a line says
// how many are missing, in their place, once it goes on.

#ifndef DT_LOG_QUEUE_POSIX_H
#define DT_LOG_QUEUE_POSIX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "base/dt_log_line_posix.h"

enum { DT_LOG_QUEUE_BYTES_MAX = 1024 * 1024 }; // that wait; as many may be about to be handed on

typedef struct dt_log_queue dt_log_queue_t;

// Takes one line. May hang. Runs on the queue's thread, in which all signals are blocked.
typedef void (dt_log_take_fn) (void *argument, const dt_log_line_t *line);

// One that writes the line to standard error, as text. It needs no argument.
dt_log_take_fn dt_log_take_to_stderr;

// `env` tells the time; it is borrowed, as is what `argument` points to, until the queue has ended.
dt_log_queue_t *dt_log_queue_new (const dt_env_t *env, dt_log_take_fn *take, void *argument);

// Add a line, copied. Never waits. Any thread.
void dt_log_queue_put (dt_log_queue_t *self, const dt_log_line_t *line);

// How many lines were dropped so far. Any thread.
uint64_t dt_log_queue_dropped (const dt_log_queue_t *self);

// Hand on what is there and end the thread; nulls the pointer. Accepts a NULL queue. False: that
// took longer than timeout_ms, the queue is still there, and this can be called again.
bool dt_log_queue_stop (dt_log_queue_t **self_p, uint32_t timeout_ms);

// Wait until all queues of the process are empty, at most timeout_ms. Async-signal-safe: so that
// what was logged before a crash gets out.
bool dt_log_queues_settle (uint32_t timeout_ms);

// Write a text to a descriptor unless it takes nothing for a second: the last words of a process
// that must end. Async-signal-safe.
void dt_log_last_words (int fd, const char *text);

#endif // DT_LOG_QUEUE_POSIX_H
