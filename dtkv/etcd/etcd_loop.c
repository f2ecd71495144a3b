#include "dtkv/etcd/etcd_loop_run.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/etcd_timers.h"

enum { EVENTS_MAX = 256 }; // of one turn; the rest comes in the next

typedef struct {
    etcd_loop_function_t function;
    void *argument;
} s_task_t;

struct etcd_loop {
    int epoll;
    int64_t now_ms;
    etcd_timers_t timers;
    dt_buffer_t deferred; // s_task_t, for the end of this turn
    dt_buffer_t last;     // s_task_t, for its very end
    dt_buffer_t running;  // those that have their turn
};

static int64_t s_now_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return now.tv_sec * INT64_C (1000) + now.tv_nsec / 1000000;
}

etcd_loop_t *etcd_loop_new (void)
{
    int epoll = epoll_create1 (EPOLL_CLOEXEC);
    if (epoll < 0) {
        return NULL;
    }
    etcd_loop_t *self = dt_zalloc (1, sizeof *self);
    self->epoll = epoll;
    self->now_ms = s_now_ms ();
    etcd_timers_init (&self->timers, self->now_ms);
    return self;
}

static void s_add (dt_buffer_t *tasks, etcd_loop_function_t function, void *argument)
{
    dt_buffer_append (tasks, &(s_task_t){function, argument}, sizeof (s_task_t));
}

void etcd_loop_defer (etcd_loop_t *self, etcd_loop_function_t function, void *argument)
{
    s_add (&self->deferred, function, argument);
}

void etcd_loop_finish (etcd_loop_t *self, etcd_loop_function_t function, void *argument)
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

static bool s_has_tasks (const etcd_loop_t *self)
{
    return self->deferred.bytes > 0 || self->last.bytes > 0;
}

// What is deferred meanwhile has its turn, too, unless it goes on and on.
static void s_end_turn (etcd_loop_t *self)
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

void etcd_loop_destroy (etcd_loop_t **self_p)
{
    etcd_loop_t *self = *self_p;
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

int64_t etcd_loop_now_ms (const etcd_loop_t *self)
{
    return self->now_ms;
}

// --- sockets and timers --------------------------------------------------------------------------

int etcd_loop_watch (etcd_loop_t *self, etcd_source_t *source, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};
    return epoll_ctl (self->epoll, EPOLL_CTL_ADD, source->fd, &event);
}

void etcd_loop_change (etcd_loop_t *self, etcd_source_t *source, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};
    int rc = epoll_ctl (self->epoll, EPOLL_CTL_MOD, source->fd, &event);
    dt_assert (rc == 0);
}

void etcd_loop_close (etcd_loop_t *self, etcd_source_t *source)
{
    (void) self; // the kernel forgets a closed descriptor: nobody else has it
    close (source->fd);
    source->fd = -1;
}

void etcd_timer_start (etcd_loop_t *loop, etcd_timer_t *self, int64_t delay_ms,
                       etcd_loop_function_t function, void *argument)
{
    etcd_timer_stop (self);
    self->function = function;
    self->argument = argument;
    etcd_timers_add (&loop->timers, self, loop->now_ms + delay_ms);
}

// --- turns ---------------------------------------------------------------------------------------

void etcd_loop_turn (etcd_loop_t *self, int wait_ms)
{
    struct epoll_event events[EVENTS_MAX];
    wait_ms = s_has_tasks (self) ? 0 : etcd_timers_wait_ms (&self->timers, s_now_ms (), wait_ms);
    int count = epoll_wait (self->epoll, events, EVENTS_MAX, wait_ms);
    self->now_ms = s_now_ms ();
    for (int i = 0; i < count; i++) {
        etcd_source_t *source = events[i].data.ptr;
        if (source->fd >= 0) { // not closed meanwhile
            source->on_ready (source, events[i].events);
        }
    }
    etcd_timers_run (&self->timers, self->now_ms);
    s_end_turn (self);
}
