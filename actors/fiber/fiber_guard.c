// Reports stack overflows: the fault in a guard, or a canary that died.
//
// The signal handler runs on a stack of its own. Only the running fiber can have run into its
// guard, and the thread knows that one, so the handler needs no search and no lock.

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "actors/fiber/fiber_internal.h"
#include "base/dt_assert.h"
#include "base/dt_log_queue_posix.h"

enum {
    SIGNAL_STACK_BYTES = 65536,
    LOG_WAIT_MS = 1000,
};

static struct sigaction s_previous;
static pthread_once_t s_handler_once = PTHREAD_ONCE_INIT;
static pthread_once_t s_stack_once = PTHREAD_ONCE_INIT;
static pthread_key_t s_stack_key;

static void s_report (const fiber_t *fiber, const char *how)
{
    const char *const parts[] = {"fiber stack overflow: fiber \"", fiber->name, "\" of group \"",
                                 fiber->group->name, how};
    char text[512];
    size_t used = 0;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        size_t bytes = strnlen (parts[i], sizeof text - 1 - used);
        memcpy (text + used, parts[i], bytes);
        used += bytes;
    }
    text[used] = 0;
    dt_log_last_words (STDERR_FILENO, text);
}

// Async-signal-safe.
static void s_handle (int number, siginfo_t *info, void *context)
{
    (void) context;
    fiber_dispatcher_t *dispatcher = fiber_dispatcher_current;
    const fiber_t *fiber = dispatcher ? dispatcher->current : NULL;
    if (fiber && fiber->stack && fiber_stack_guards (fiber->stack, info->si_addr)) {
        s_report (fiber, "\" ran into the guard below its stack\n");
    }
    (void) dt_log_queues_settle (LOG_WAIT_MS); // what was logged before gets out
    // Going back runs into the same fault, with the disposition there was before.
    sigaction (number, &s_previous, NULL);
}

static void s_stack_free (void *memory)
{
    stack_t off = {.ss_flags = SS_DISABLE};
    sigaltstack (&off, NULL);
    munmap (memory, SIGNAL_STACK_BYTES);
}

static void s_set_handler (void)
{
    struct sigaction action = {.sa_sigaction = s_handle, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigemptyset (&action.sa_mask);
    int rc = sigaction (SIGSEGV, &action, &s_previous);
    dt_assert (rc == 0);
}

void fiber_stacks_report_overflows (void)
{
    pthread_once (&s_handler_once, s_set_handler);
}

static void s_make_stack_key (void)
{
    int rc = pthread_key_create (&s_stack_key, s_stack_free);
    dt_assert (rc == 0);
}

void fiber_guard_install (void)
{
    pthread_once (&s_stack_once, s_make_stack_key);
    // Blocked, a fault would kill the process without a word.
    sigset_t set;
    sigemptyset (&set);
    sigaddset (&set, SIGSEGV);
    pthread_sigmask (SIG_UNBLOCK, &set, NULL);

    stack_t present;
    if (sigaltstack (NULL, &present) == 0 && !(present.ss_flags & SS_DISABLE)) {
        return;
    }
    void *memory =
        mmap (NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    dt_assert (memory != MAP_FAILED);
    stack_t stack = {.ss_sp = memory, .ss_size = SIGNAL_STACK_BYTES};
    int rc = sigaltstack (&stack, NULL);
    dt_assert (rc == 0);
    rc = pthread_setspecific (s_stack_key, memory);
    dt_assert (rc == 0);
}

void fiber_stack_check_depth (void)
{
    const fiber_t *self = fiber_running ();
    if ((uintptr_t) __builtin_frame_address (0) < (uintptr_t) self->stack->low) {
        s_report (self, "\" has a frame beyond the end of its stack\n");
        abort ();
    }
}

void fiber_guard_canary_died (const fiber_t *self)
{
    s_report (self, "\" ran over the end of its unguarded stack\n");
    abort ();
}
