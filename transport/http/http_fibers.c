#include "transport/http/http_fibers.h"

#include <pthread.h>
#include <stdlib.h>

#include "actors/fiber/fiber_frame.h"
#include "actors/fiber/fiber_stack.h"
#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_pause_posix.h"

enum { WARM_STACKS = 128 };

struct http_fibers {
    http_loop_t *loop;
    fiber_stacks_t *stacks;
    fiber_frame_t frame; // The loop's own stack.
    bool has_frame;
    http_backlog_t ready;
};

typedef struct {
    dt_pausable_t pausable; // It comes first, so that its functions find the fiber.
    http_fibers_t *pool;
    fiber_frame_t frame;
    fiber_stack_t *stack;
    tcp_loop_function_t run;
    http_fiber_end_fn *on_end;
    void *argument;
    size_t result_bytes;
    bool has_ended;
    http_task_t task;
    tcp_timer_t timer;
} s_fiber_t;

static void s_main (void *argument)
{
    s_fiber_t *self = argument;
    fiber_sanitizer_arrive (&self->frame.sanitizer, 1);
    self->run (self->argument);
    self->has_ended = true;
    fiber_frame_switch (&self->frame, &self->pool->frame, 1);
    dt_unreachable ();
}

static void s_continue (void *argument)
{
    s_fiber_t *self = argument;
    dt_pausable = &self->pausable;
    fiber_frame_switch (&self->pool->frame, &self->frame, 0);
    dt_pausable = NULL;
    dt_assert (self->stack->guarded || fiber_stack_canary_intact (self->stack));
    if (self->has_ended) {
        fiber_sanitizer_end (&self->frame.sanitizer);
        fiber_stacks_release (self->pool->stacks, self->stack);
        self->on_end (self->argument, self->result_bytes);
        free (self);
    }
}

static void s_resume (dt_pausable_t *pausable, size_t result_bytes)
{
    s_fiber_t *self = (s_fiber_t *) pausable;
    self->result_bytes += result_bytes;
    http_loop_defer (self->pool->loop, &self->pool->ready, &self->task, s_continue, self);
}

static void s_wake (void *argument)
{
    s_resume (argument, 0);
}

static void s_pause (dt_pausable_t *pausable, int64_t duration_ms)
{
    s_fiber_t *self = (s_fiber_t *) pausable;
    if (duration_ms >= 0) {
        tcp_timer_start (http_loop_events (self->pool->loop), &self->timer, duration_ms, s_wake,
                         self);
    }
    fiber_frame_switch (&self->frame, &self->pool->frame, 0);
}

http_fibers_t *http_fibers_new (http_loop_t *loop)
{
    http_fibers_t *self = dt_zalloc (1, sizeof *self);
    self->loop = loop;
    self->stacks = fiber_stacks_new (WARM_STACKS, false);
    fiber_switch_thread_init (&self->frame.context);
    return self;
}

void http_fibers_destroy (http_fibers_t **self_p)
{
    http_fibers_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        fiber_switch_thread_deinit (&self->frame.context);
        fiber_stacks_destroy (&self->stacks);
        free (self);
    }
}

bool http_fibers_start (http_fibers_t *self, tcp_loop_function_t run, http_fiber_end_fn *on_end,
                        void *argument)
{
    fiber_stack_t *stack = fiber_stacks_acquire (self->stacks, HTTP_HANDLER_STACK_BYTES);
    if (!stack) {
        return false;
    }
    if (!self->has_frame) {
        fiber_sanitizer_thread (&self->frame.sanitizer);
        self->has_frame = true;
    }
    s_fiber_t *fiber = dt_malloc (sizeof *fiber);
    *fiber = (s_fiber_t){.pausable = {s_pause, s_resume},
                         .pool = self,
                         .stack = stack,
                         .run = run,
                         .on_end = on_end,
                         .argument = argument};
    fiber_sanitizer_begin (&fiber->frame.sanitizer, stack->low, stack->bytes);
    fiber_switch_prepare (&fiber->frame.context, stack->low, stack->bytes, s_main, fiber);
    s_wake (fiber);
    return true;
}

typedef struct {
    s_fiber_t *fiber;
    tcp_loop_function_t run;
    void *argument;
    http_task_t done;
} s_blocking_t;

static void *s_block (void *argument)
{
    s_blocking_t *blocking = argument;
    blocking->run (blocking->argument);
    http_loop_post (blocking->fiber->pool->loop, &blocking->done, s_wake, blocking->fiber);
    return NULL;
}

bool http_fibers_block (tcp_loop_function_t run, void *argument)
{
    s_blocking_t blocking = {.fiber = (s_fiber_t *) dt_pausable, .run = run, .argument = argument};
    pthread_t thread;
    if (!blocking.fiber) {
        run (argument);
    } else if (pthread_create (&thread, NULL, s_block, &blocking) == 0) {
        s_pause (&blocking.fiber->pausable, -1);
        pthread_join (thread, NULL);
    } else {
        return false;
    }
    return true;
}
