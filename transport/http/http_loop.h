// http_loop - the thread of an HTTP server: an event loop to which other threads can pass work.

#ifndef HTTP_LOOP_H
#define HTTP_LOOP_H

#include "transport/tcp/tcp_loop_run.h"

typedef struct http_loop http_loop_t;

// It is embedded in its owner, which may reuse or free it once `run` has begun.
typedef struct http_task {
    struct http_task *next;
    tcp_loop_function_t run;
    void *argument;
} http_task_t;

// env is borrowed. NULL: the process is out of file descriptors.
http_loop_t *http_loop_new (const dt_env_t *env);

// The thread must have ended, or never have started. Accepts NULL.
void http_loop_destroy (http_loop_t **self_p);

// For sockets and timers. While the thread runs, only the thread may use it.
tcp_loop_t *http_loop_events (const http_loop_t *self);

void http_loop_start (http_loop_t *self);

// Run a task on the thread, after those that were posted before. Any thread.
void http_loop_post (http_loop_t *self, http_task_t *task, tcp_loop_function_t run, void *argument);

// Run a function on the thread, and wait for it. Any other thread.
void http_loop_call (http_loop_t *self, tcp_loop_function_t run, void *argument);

// Whether this turn has taken more than a millisecond or two, so that sockets are waiting. Only on the thread.
bool http_loop_is_late (const http_loop_t *self);

// Run a task at the end of this turn or a later one. Each turn spends only a few milliseconds on such
// tasks. Only on the thread.
void http_loop_postpone (http_loop_t *self, http_task_t *task, tcp_loop_function_t run,
                         void *argument);

// End the thread after this turn. Only on the thread.
void http_loop_quit (http_loop_t *self);

// Wait until the thread has quit, and run the tasks that are left.
void http_loop_join (http_loop_t *self);

// Tasks that come by the thousand, and that other tasks should not wait for. A zeroed backlog is empty.
typedef struct {
    http_loop_t *loop;
    http_task_t *first, *last; // `first` is NULL if it is empty.
    unsigned added;            // Since its last turn.
} http_backlog_t;

// Like http_loop_postpone, but the task waits in `backlog`, which gets a millisecond of each turn. While a
// burst arrives, it runs only one task a turn, so that the requests behind the burst are read soon.
void http_loop_defer (http_loop_t *self, http_backlog_t *backlog, http_task_t *task,
                      tcp_loop_function_t run, void *argument);

#endif // HTTP_LOOP_H
