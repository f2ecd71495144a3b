#include "transport/http/http_loop.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { TURN_MS_MAX = 60000, POSTPONED_MS = 3, DEFERRED_MS = 1, BURST_TASKS = 32 };

struct http_loop {
    tcp_source_t bell; // An eventfd. It comes first, so that its handler finds the loop.
    const dt_env_t *env;
    tcp_loop_t *events;
    pthread_t thread;
    bool quits;
    http_backlog_t postponed;
    pthread_mutex_t lock; // For the list of tasks.
    http_task_t *first, **end;
};

static void s_run_tasks (http_loop_t *self)
{
    pthread_mutex_lock (&self->lock);
    http_task_t *task = self->first;
    self->first = NULL;
    self->end = &self->first;
    pthread_mutex_unlock (&self->lock);
    while (task) {
        const http_task_t copy = *task;
        copy.run (copy.argument);
        task = copy.next;
    }
}

static void s_on_bell (tcp_source_t *bell, uint32_t events)
{
    (void) events;
    s_run_tasks ((http_loop_t *) bell);
}

http_loop_t *http_loop_new (const dt_env_t *env)
{
    http_loop_t *self = dt_zalloc (1, sizeof *self);
    pthread_mutex_init (&self->lock, NULL);
    self->env = env;
    self->end = &self->first;
    self->bell = (tcp_source_t){eventfd (0, EFD_NONBLOCK | EFD_CLOEXEC), s_on_bell};
    self->events = tcp_loop_new (env);
    // Edge triggered, so each write is an event and the counter need not be read.
    if (!self->events || tcp_loop_watch (self->events, &self->bell, EPOLLIN | EPOLLET) != 0) {
        http_loop_destroy (&self);
    }
    return self;
}

void http_loop_destroy (http_loop_t **self_p)
{
    http_loop_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        if (self->bell.fd >= 0) {
            tcp_loop_close (self->events, &self->bell);
        }
        tcp_loop_destroy (&self->events);
        pthread_mutex_destroy (&self->lock);
        free (self);
    }
}

tcp_loop_t *http_loop_events (const http_loop_t *self)
{
    return self->events;
}

static void *s_run (void *argument)
{
    http_loop_t *self = argument;
    while (!self->quits) {
        tcp_loop_turn (self->events, TURN_MS_MAX);
    }
    return NULL;
}

void http_loop_start (http_loop_t *self)
{
    const int rc = pthread_create (&self->thread, NULL, s_run, self);
    dt_assert (rc == 0); // The node cannot do without its other threads either.
}

void http_loop_post (http_loop_t *self, http_task_t *task, tcp_loop_function_t run, void *argument)
{
    *task = (http_task_t){.run = run, .argument = argument};
    pthread_mutex_lock (&self->lock);
    const bool is_first = !self->first;
    *self->end = task;
    self->end = &task->next;
    pthread_mutex_unlock (&self->lock);
    if (is_first) {
        const int rc = eventfd_write (self->bell.fd, 1);
        dt_assert (rc == 0);
    }
}

typedef struct {
    tcp_loop_function_t run;
    void *argument;
    sem_t done;
} s_call_t;

static void s_call (void *argument)
{
    s_call_t *call = argument;
    call->run (call->argument);
    sem_post (&call->done);
}

void http_loop_call (http_loop_t *self, tcp_loop_function_t run, void *argument)
{
    s_call_t call = {.run = run, .argument = argument};
    http_task_t task;
    sem_init (&call.done, 0, 0);
    http_loop_post (self, &task, s_call, &call);
    while (sem_wait (&call.done) != 0) {
    }
    sem_destroy (&call.done);
}

static int64_t s_now_ms (const http_loop_t *self)
{
    return self->env->now_ns (self->env) / 1000000;
}

bool http_loop_is_late (const http_loop_t *self)
{
    return s_now_ms (self) > tcp_loop_now_ms (self->events) + 1;
}

static void s_run_backlog (void *argument)
{
    http_backlog_t *backlog = argument;
    http_loop_t *self = backlog->loop;
    const int deferred_ms = backlog->added < BURST_TASKS ? DEFERRED_MS : 0;
    const int64_t end_ms =
        s_now_ms (self) + (backlog == &self->postponed ? POSTPONED_MS : deferred_ms);
    backlog->added = 0;
    for (bool has_more = true; has_more;) {
        const http_task_t task = *backlog->first;
        backlog->first = task.next;
        has_more = task.next != NULL;
        task.run (task.argument);
        if (has_more && s_now_ms (self) >= end_ms) {
            tcp_loop_finish (self->events, s_run_backlog, backlog);
            return;
        }
    }
}

void http_loop_defer (http_loop_t *self, http_backlog_t *backlog, http_task_t *task,
                      tcp_loop_function_t run, void *argument)
{
    *task = (http_task_t){.run = run, .argument = argument};
    if (backlog->first) {
        backlog->last->next = task;
    } else {
        backlog->loop = self;
        backlog->first = task;
        tcp_loop_finish (self->events, s_run_backlog, backlog);
    }
    backlog->last = task;
    backlog->added++;
}

void http_loop_postpone (http_loop_t *self, http_task_t *task, tcp_loop_function_t run,
                         void *argument)
{
    http_loop_defer (self, &self->postponed, task, run, argument);
}

void http_loop_quit (http_loop_t *self)
{
    self->quits = true;
}

void http_loop_join (http_loop_t *self)
{
    pthread_join (self->thread, NULL);
    s_run_tasks (self);
}
