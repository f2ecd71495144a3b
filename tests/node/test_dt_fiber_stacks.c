#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors/fiber/fiber_stack.h"
#include "raft/engine/dt_fiber.h"
#include "tests/run_suite.h"

#define OK(call) ck_assert_int_eq (call, 0)

enum { FIBERS = 50000, BEYOND_GUARDS = 8300, STACK_BYTES = 64 * 1024, GUARD_INSTALL = 102 };

static enum { THIS_KERNEL, OLD_KERNEL, EMULATOR, KERNELS } s_kernel;
static long s_waiting;

// Takes the place of the C library's.
int madvise (void *address, size_t bytes, int advice)
{
    if (advice == GUARD_INSTALL && s_kernel != THIS_KERNEL) {
        errno = EINVAL;
        return s_kernel == OLD_KERNEL ? -1 : 0;
    }
    return (int) syscall (SYS_madvise, address, bytes, advice);
}

// Resident memory and page tables.
static long s_memory_bytes (void)
{
    FILE *file = fopen ("/proc/self/status", "re");
    ck_assert_ptr_nonnull (file);
    long bytes = 0;
    for (char line[256]; fgets (line, sizeof line, file);) {
        if (!strncmp (line, "VmRSS:", 6) || !strncmp (line, "VmPTE:", 6)) {
            bytes += strtol (line + 6, NULL, 10) * 1024;
        }
    }
    fclose (file);
    return bytes;
}

static void s_sleep (void *unused)
{
    (void) unused;
    s_waiting++;
    s_waiting -= dt_fiber_sleep (DT_FIBER_FOREVER) == DT_FIBER_CANCELLED;
    (void) dt_fiber_group_cancel ();
}

static void s_sleep_in_group (void *unused)
{
    (void) dt_fiber_group_run (s_sleep, unused);
}

static void s_fill (long count)
{
    int rc = 0;
    for (long i = 0; i < count && rc == 0; i++) {
        rc = dt_fiber_spawn (NULL, s_sleep_in_group, NULL, STACK_BYTES);
    }
    OK (rc);
    while (s_waiting < count) {
        OK (dt_fiber_sleep (0));
    }
}

static void s_measure (void *unused)
{
    const long before = s_memory_bytes ();
    s_fill (FIBERS);
    const long bytes = (s_memory_bytes () - before) / FIBERS;
    fprintf (stderr, "%d fibers on %s kernel: %ld bytes each\n", FIBERS,
             s_kernel == THIS_KERNEL ? "this" : "an old", bytes);
    ck_assert_int_lt (bytes, 3 * sysconf (_SC_PAGESIZE));
    OK (dt_fiber_start (s_sleep, unused));

    fiber_stacks_t *of_node = fiber_stacks_new (0, false);
    fiber_stack_t *stack = fiber_stacks_acquire (of_node, STACK_BYTES);
    ck_assert (stack->guarded);
    fiber_stacks_release (of_node, stack);
    fiber_stacks_destroy (&of_node);
    OK (dt_fiber_group_cancel ());
}

START_TEST (many_fibers_take_little_memory_and_no_guard_of_the_node)
{
    s_kernel = _i;
    ck_assert_int_eq (dt_fiber_group_run (s_measure, NULL), DT_FIBER_CANCELLED);
    ck_assert_int_eq (s_waiting, 0);
}
END_TEST

static __attribute__ ((noinline)) void s_fill_array (void)
{
    char array[STACK_BYTES];
    memset (array, 1, sizeof array);
    __asm__ volatile ("" : : "r"(array) : "memory");
}

static void s_wait_after_overflow (void *unused)
{
    (void) unused;
    s_fill_array ();
    (void) dt_fiber_sleep (0);
    _exit (0);
}

static void s_wait_beyond_canary (void *unused)
{
    (void) unused;
    char array[STACK_BYTES + 2048];
    __asm__ volatile ("" : : "r"(array) : "memory");
    (void) dt_fiber_sleep (0);
    _exit (0);
}

static void s_overflow (void *fn_p)
{
    s_fill (BEYOND_GUARDS);
    OK (dt_fiber_spawn (NULL, *(dt_fiber_fn **) fn_p, NULL, STACK_BYTES));
}

START_TEST (an_overflow_of_a_chosen_stack_ends_the_process)
{
    s_kernel = _i / 2;
    dt_fiber_fn *fn = _i % 2 ? s_wait_beyond_canary : s_wait_after_overflow;
    const pid_t child = fork ();
    if (child == 0) {
        setrlimit (RLIMIT_CORE, &(struct rlimit){0, 0});
        _exit (dt_fiber_group_run (s_overflow, &fn));
    }
    int status;
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert (WIFSIGNALED (status));
    ck_assert (WTERMSIG (status) == SIGSEGV || WTERMSIG (status) == SIGABRT);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dt_fiber_stacks");
    TCase *tcase = tcase_create ("stacks");
    tcase_add_loop_test (tcase, many_fibers_take_little_memory_and_no_guard_of_the_node, 0,
                         EMULATOR);
    tcase_add_loop_test (tcase, an_overflow_of_a_chosen_stack_ends_the_process, 0, 2 * KERNELS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
