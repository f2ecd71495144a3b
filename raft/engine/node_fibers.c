#include "raft/engine/node_fibers.h"

#include <semaphore.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <time.h>

#include "actors/fiber/fiber_dispatcher.h"
#include "actors/fiber/fiber_stack.h"
#include "actors/fiber/fiber_switch.h"
#include "base/dt_assert.h"
#include "base/dt_env_posix.h"
#include "base/dt_memory.h"
#include "raft/engine/node_guest.h"

enum { STACK_BYTES_MAX = 16 * 1024 * 1024, STACKS_KEPT = 64, SIZED_FIBERS_MAX = 250000 };

#define MS_NS     INT64_C (1000000)
#define SECOND_NS INT64_C (1000000000)

struct node_fiber {
    LIST_ENTRY (node_fiber) link; // In the scope in which it was started.
    node_fibers_t *fibers;        // Of its thread.
    node_scope_t *scope;          // The innermost one that it is in; may be NULL.
    fiber_condition_t *changed;   // Owned. It waits for nothing else.
    bool is_woken;                // A wake-up has arrived and was not taken.
    dt_fiber_fn *fn;              // What it runs.
    void *argument;               // Of fn.
    size_t stack_bytes;           // 0 unless the application has chosen it.
    dt_fiber_t *handle;           // Owned. May be NULL.
};

struct node_fibers {
    fiber_backend_t backend;        // First. Unlike the node's, it needs no file, so cannot fail.
    sem_t wakes;                    // The backend sleeps on it.
    dt_env_t env;                   // It logs nowhere.
    fiber_dispatcher_t *dispatcher; // Owned.
    fiber_group_t *group;           // The dispatcher's.
    size_t counts[2];               // Of fibers with the usual stack, and with a chosen one.
};

static __thread node_fiber_t *s_running;

// The C++ ABI keeps a thread's exceptions in this. The function is NULL in a program without C++.
typedef struct {
    void *caught;
    unsigned uncaught;
} s_exceptions_t;

extern s_exceptions_t *cxx_exceptions (void) __asm__ ("__cxa_get_globals")
    __attribute__ ((weak, visibility ("default")));

// Each fiber needs its own, or one that waits in a catch block would free the exception of another.
static s_exceptions_t s_swap_exceptions (s_exceptions_t next)
{
    s_exceptions_t *place = cxx_exceptions ? cxx_exceptions () : &next;
    const s_exceptions_t before = *place;
    *place = next;
    return before;
}

static int64_t s_backend_now_ns (fiber_backend_t *backend)
{
    (void) backend;
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void s_backend_wait (fiber_backend_t *backend, int64_t deadline_ns)
{
    sem_t *wakes = &((node_fibers_t *) backend)->wakes;
    if (deadline_ns == FIBER_FOREVER) {
        (void) sem_wait (wakes);
    } else if (deadline_ns > s_backend_now_ns (backend)) {
        const struct timespec until = {deadline_ns / SECOND_NS, deadline_ns % SECOND_NS};
        (void) sem_clockwait (wakes, CLOCK_MONOTONIC, &until);
    }
}

static void s_backend_wake (fiber_backend_t *backend)
{
    sem_post (&((node_fibers_t *) backend)->wakes);
}

node_fibers_t *node_fibers_new (void)
{
    static const fiber_backend_ops_t ops = {
        .now_ns = s_backend_now_ns, .wait = s_backend_wait, .wake = s_backend_wake};
    const size_t stack_bytes = node_guest_thread_stack_bytes ();
    node_fibers_t *self = dt_zalloc (1, sizeof *self);
    self->backend.ops = &ops;
    sem_init (&self->wakes, 0, 0);
    dt_env_posix_init (&self->env, -1, DT_LOG_ERROR);
    self->dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "application",
        .backend = &self->backend,
        .env = &self->env,
        .stack_bytes = stack_bytes < STACK_BYTES_MAX ? stack_bytes : STACK_BYTES_MAX,
        .stacks_pooled_max = STACKS_KEPT,
    });
    fiber_stacks_set_application (fiber_stacks_of (self->dispatcher));
    self->group = fiber_group_new (self->dispatcher, "application");
    return self;
}

void node_fibers_destroy (node_fibers_t **self_p)
{
    fiber_dispatcher_destroy (&(*self_p)->dispatcher);
    sem_destroy (&(*self_p)->wakes);
    free (*self_p);
    *self_p = NULL;
}

void node_fibers_run (node_fibers_t *self)
{
    const s_exceptions_t own = s_swap_exceptions ((s_exceptions_t){0});
    const int rc = fiber_dispatcher_run (self->dispatcher);
    (void) s_swap_exceptions (own);
    dt_assert (rc == 0); // The group is not essential.
}

void node_fibers_finish (node_fibers_t *self)
{
    fiber_dispatcher_request_stop (self->dispatcher);
}

void node_fibers_post (node_fibers_t *self, dt_fiber_fn *fn, void *argument)
{
    const int rc = fiber_group_post (self->group, fn, argument);
    dt_assert (rc == 0);
}

static void s_main (void *argument)
{
    node_fiber_t *self = s_running = argument;
    self->fn (self->argument);
    s_running = NULL;
    if (self->scope) {
        LIST_REMOVE (self, link);
        if (LIST_EMPTY (&self->scope->others)) {
            fiber_condition_signal (self->scope->owner->changed);
        }
    }
    self->fibers->counts[self->stack_bytes > 0]--;
    node_fiber_handle_free (&self->handle);
    fiber_condition_destroy (&self->changed);
    free (self);
}

static int s_start (const node_fiber_t *wanted)
{
    node_fibers_t *self = wanted->fibers;
    node_fiber_t *fiber = dt_memdup (wanted, sizeof *fiber);
    const bool is_sized = fiber->stack_bytes > 0;
    const fiber_options_t options = {.stack_bytes = fiber->stack_bytes};
    if (self->counts[is_sized] >= (is_sized ? SIZED_FIBERS_MAX : DT_FIBERS_MAX) ||
        !fiber_start (self->group, "application", s_main, fiber, &options)) {
        free (fiber);
        return DT_FIBER_BUSY;
    }
    fiber->changed = fiber_condition_new ("application");
    self->counts[is_sized]++;
    if (fiber->scope) {
        LIST_INSERT_HEAD (&fiber->scope->others, fiber, link);
    }
    return 0;
}

int node_fibers_start (node_fibers_t *self, node_scope_t *scope, dt_fiber_fn *fn, void *argument)
{
    return s_start (
        &(node_fiber_t){.fibers = self, .scope = scope, .fn = fn, .argument = argument});
}

// False: the deadline has passed.
static bool s_suspend (node_fiber_t *self, int64_t deadline_ns)
{
    if (self->stack_bytes > 0) {
        fiber_stack_check_depth ();
    }
    s_running = NULL;
    const s_exceptions_t own = s_swap_exceptions ((s_exceptions_t){0});
    const int rc = fiber_condition_wait (self->changed, deadline_ns);
    (void) s_swap_exceptions (own);
    s_running = self;
    return rc == 0;
}

static bool s_is_cancelled (const node_scope_t *scope)
{
    return scope && scope->is_cancelled;
}

int node_scope_run (node_scope_t *self, dt_fiber_fn *fn, void *argument)
{
    self->owner = s_running;
    self->outer = self->owner->scope;
    self->owner->scope = self;
    if (self->outer) {
        self->is_cancelled = self->outer->is_cancelled;
        LIST_INSERT_HEAD (&self->outer->inner, self, link);
    }
    fn (argument);
    while (!LIST_EMPTY (&self->others)) {
        s_suspend (self->owner, FIBER_FOREVER);
    }
    if (self->outer) {
        LIST_REMOVE (self, link);
    }
    self->owner->scope = self->outer;
    return s_is_cancelled (self) ? DT_FIBER_CANCELLED : 0;
}

static node_scope_t *s_innermost (node_scope_t *scope)
{
    while (!LIST_EMPTY (&scope->inner)) {
        scope = LIST_FIRST (&scope->inner);
    }
    return scope;
}

// It visits only its own fibers, because each of many thousands may cancel a scope.
void node_scope_cancel (node_scope_t *self)
{
    node_scope_t *scope = s_innermost (self);
    while (!self->is_cancelled) {
        scope->is_cancelled = true;
        node_fiber_t *fiber = LIST_FIRST (&scope->others);
        for (; fiber; fiber = LIST_NEXT (fiber, link)) {
            fiber_condition_signal (fiber->changed);
        }
        fiber_condition_signal (scope->owner->changed);
        node_scope_t *sibling = LIST_NEXT (scope, link);
        scope = sibling ? s_innermost (sibling) : scope->outer;
    }
}

dt_fiber_t *node_fiber_handle (const node_fiber_t *self)
{
    return self->handle;
}

node_fiber_t *node_fiber_self (void)
{
    return s_running;
}

int node_fiber_wait (node_fiber_t *self, uint32_t timeout_ms)
{
    // A cancelled fiber still lets the others run, in case it polls for what they do.
    timeout_ms = s_is_cancelled (self->scope) ? 0 : timeout_ms;
    const int64_t deadline_ns =
        timeout_ms == DT_FIBER_FOREVER ? FIBER_FOREVER : fiber_now_ns () + timeout_ms * MS_NS;
    bool has_time = true;
    while (has_time && !self->is_woken) {
        has_time = s_suspend (self, deadline_ns);
        if (s_is_cancelled (self->scope)) {
            return DT_FIBER_CANCELLED;
        }
    }
    return self->is_woken ? 0 : DT_FIBER_TIMEOUT;
}

static void s_on_wake (void *argument)
{
    node_fiber_t *self = argument;
    self->is_woken = true;
    fiber_condition_signal_later (self->changed);
}

void node_fiber_wake (node_fiber_t *self)
{
    node_fibers_post (self->fibers, s_on_wake, self);
}

void node_fiber_take_wake (node_fiber_t *self)
{
    while (!self->is_woken) {
        s_suspend (self, FIBER_FOREVER);
    }
    self->is_woken = false;
}

// The outermost group of a thread.
typedef struct {
    dt_fiber_fn *fn;
    void *argument;
    int rc;
} s_first_t;

static void s_run_first (void *argument)
{
    s_first_t *first = argument;
    first->rc = node_scope_run (&(node_scope_t){0}, first->fn, first->argument);
}

int dt_fiber_group_run (dt_fiber_fn *fn, void *argument)
{
    if (fn && s_running) {
        return node_scope_run (&(node_scope_t){0}, fn, argument);
    }
    if (!fn || fiber_self () || fiber_switch_shadow_stack ()) {
        return DT_FIBER_USAGE;
    }
    node_fibers_t *fibers = node_fibers_new ();
    s_first_t first = {fn, argument, 0};
    first.rc = node_fibers_start (fibers, NULL, s_run_first, &first);
    node_fibers_finish (fibers);
    node_fibers_run (fibers);
    node_fibers_destroy (&fibers);
    return first.rc;
}

int dt_fiber_group_cancel (void)
{
    if (!s_running) {
        return DT_FIBER_USAGE;
    }
    node_scope_cancel (s_running->scope);
    return 0;
}

int dt_fiber_spawn (dt_fiber_t **fiber_p, dt_fiber_fn *fn, void *argument, size_t stack_bytes)
{
    if (fiber_p) {
        *fiber_p = NULL;
    }
    if (!fn || !s_running || stack_bytes > STACK_BYTES_MAX ||
        (stack_bytes > 0 && stack_bytes < FIBER_STACK_BYTES_MIN)) {
        return DT_FIBER_USAGE;
    }
    node_fiber_t wanted = {.fibers = s_running->fibers,
                           .scope = s_running->scope,
                           .fn = fn,
                           .argument = argument,
                           .stack_bytes = stack_bytes,
                           .handle = fiber_p ? node_fiber_handle_new () : NULL};
    const int rc = fiber_p && !wanted.handle ? DT_FIBER_BUSY : s_start (&wanted);
    if (rc != 0) {
        node_fiber_handle_free (&wanted.handle);
    } else if (fiber_p) {
        *fiber_p = wanted.handle;
    }
    return rc;
}

int dt_fiber_start (dt_fiber_fn *fn, void *argument)
{
    return dt_fiber_spawn (NULL, fn, argument, 0);
}
