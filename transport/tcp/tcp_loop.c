#include "transport/tcp/tcp_loop_run.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "transport/tcp/tcp_timers.h"

enum { EVENTS_MAX = 256 }; // of one turn; the rest comes in the next

typedef struct {
    tcp_loop_function_t function;
    void *argument;
} s_task_t;

struct tcp_loop {
    const dt_env_t *env; // for its clock
    int epoll;
    int64_t now_ms;
    tcp_timers_t timers;
    dt_buffer_t deferred; // s_task_t, for the end of this turn
    dt_buffer_t last;     // s_task_t, for its very end
    dt_buffer_t running;  // those that have their turn
};

static int64_t s_now_ms (const tcp_loop_t *self)
{
    return self->env->now_ns (self->env) / 1000000;
}

tcp_loop_t *tcp_loop_new (const dt_env_t *env)
{
    int epoll = epoll_create1 (EPOLL_CLOEXEC);
    if (epoll < 0) {
        return NULL;
    }
    tcp_loop_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->epoll = epoll;
    self->now_ms = s_now_ms (self);
    tcp_timers_init (&self->timers, self->now_ms);
    return self;
}

static void s_add (dt_buffer_t *tasks, tcp_loop_function_t function, void *argument)
{
    dt_buffer_append (tasks, &(s_task_t){function, argument}, sizeof (s_task_t));
}

void tcp_loop_defer (tcp_loop_t *self, tcp_loop_function_t function, void *argument)
{
    s_add (&self->deferred, function, argument);
}

void tcp_loop_finish (tcp_loop_t *self, tcp_loop_function_t function, void *argument)
{
    s_add (&self->last, function, argument);
}

static void s_run_tasks (const dt_buffer_t *tasks)
{
    const s_task_t *task = (const s_task_t *) tasks->data;
    for (size_t i = 0; i < tasks->bytes / sizeof *task; i++) {
        task[i].function (task[i].argument);
    }
}

static void s_swap (dt_buffer_t *a, dt_buffer_t *b)
{
    dt_buffer_t kept = *a;
    *a = *b;
    *b = kept;
}

static bool s_has_tasks (const tcp_loop_t *self)
{
    return self->deferred.bytes > 0 || self->last.bytes > 0;
}

// What is deferred meanwhile has its turn, too, unless it goes on and on.
static void s_end_turn (tcp_loop_t *self)
{
    for (int round = 0; self->deferred.bytes > 0 && round < 8; round++) {
        dt_buffer_clear (&self->running);
        s_swap (&self->running, &self->deferred);
        s_run_tasks (&self->running);
    }
    dt_buffer_clear (&self->running);
    s_swap (&self->running, &self->last);
    s_run_tasks (&self->running);
}

void tcp_loop_destroy (tcp_loop_t **self_p)
{
    tcp_loop_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    while (s_has_tasks (self)) {
        s_end_turn (self);
    }
    close (self->epoll);
    dt_buffer_deinit (&self->deferred);
    dt_buffer_deinit (&self->last);
    dt_buffer_deinit (&self->running);
    free (self);
}

int64_t tcp_loop_now_ms (const tcp_loop_t *self)
{
    return self->now_ms;
}

// --- sockets and timers --------------------------------------------------------------------------

int tcp_loop_watch (tcp_loop_t *self, tcp_source_t *source, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};
    return epoll_ctl (self->epoll, EPOLL_CTL_ADD, source->fd, &event);
}

void tcp_loop_change (tcp_loop_t *self, tcp_source_t *source, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};
    int rc = epoll_ctl (self->epoll, EPOLL_CTL_MOD, source->fd, &event);
    dt_assert (rc == 0);
}

void tcp_loop_close (tcp_loop_t *self, tcp_source_t *source)
{
    (void) self; // the kernel forgets a closed descriptor: nobody else has it
    close (source->fd);
    source->fd = -1;
}

void tcp_timer_start (tcp_loop_t *loop, tcp_timer_t *self, int64_t delay_ms,
                      tcp_loop_function_t function, void *argument)
{
    tcp_timer_stop (self);
    self->function = function;
    self->argument = argument;
    tcp_timers_add (&loop->timers, self, loop->now_ms + delay_ms);
}

// --- turns ---------------------------------------------------------------------------------------

void tcp_loop_turn (tcp_loop_t *self, int wait_ms)
{
    struct epoll_event events[EVENTS_MAX];
    wait_ms = s_has_tasks (self) ? 0 : tcp_timers_wait_ms (&self->timers, s_now_ms (self), wait_ms);
    int count = epoll_wait (self->epoll, events, EVENTS_MAX, wait_ms);
    self->now_ms = s_now_ms (self);
    for (int i = 0; i < count; i++) {
        tcp_source_t *source = events[i].data.ptr;
        if (source->fd >= 0) { // not closed meanwhile
            source->on_ready (source, events[i].events);
        }
    }
    tcp_timers_run (&self->timers, self->now_ms);
    s_end_turn (self);
}
