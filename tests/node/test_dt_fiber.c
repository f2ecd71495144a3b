#include <check.h>
#include <pthread.h>
#include <string.h>

#include "actors/fiber/fiber_sanitizer.h"
#include "raft/engine/dt_fiber.h"
#include "tests/run_suite.h"

#define OK(call)      ck_assert_int_eq (call, 0)
#define REFUSED(call) ck_assert_int_eq (call, DT_FIBER_USAGE)

static dt_future_t *s_future;
static dt_fiber_condition_t *s_condition;
static char s_trace[16];
static size_t s_count;

static void s_set_up (void)
{
    s_future = dt_future_new ();
    s_condition = dt_fiber_condition_new ();
    memset (s_trace, 0, sizeof s_trace);
    s_count = 0;
}

static void s_tear_down (void)
{
    dt_future_free (&s_future);
    dt_fiber_condition_free (&s_condition);
}

// Notes its name, or ! if it is cancelled.
static void s_listen (void *name)
{
    const int rc = dt_fiber_condition_wait (s_condition, DT_FIBER_FOREVER);
    ck_assert (rc == 0 || rc == DT_FIBER_CANCELLED);
    s_trace[s_count++] = *(rc == 0 ? (const char *) name : "!");
}

static void s_let_others_run (void)
{
    OK (dt_fiber_sleep (0));
    OK (dt_fiber_sleep (0));
}

static void s_signal_in_turn (void *unused)
{
    (void) unused;
    OK (dt_fiber_condition_signal (s_condition));
    ck_assert_int_eq (dt_fiber_condition_wait (s_condition, 1), DT_FIBER_TIMEOUT);
    OK (dt_fiber_start (s_listen, "a"));
    OK (dt_fiber_start (s_listen, "b"));
    OK (dt_fiber_start (s_listen, "c"));
    s_let_others_run ();
    OK (dt_fiber_condition_signal (s_condition));
    s_let_others_run ();
    ck_assert_str_eq (s_trace, "a");
    OK (dt_fiber_condition_broadcast (s_condition));
}

START_TEST (signals_wake_the_oldest_fiber_and_a_group_waits_for_all)
{
    OK (dt_fiber_group_run (s_signal_in_turn, NULL));
    ck_assert_str_eq (s_trace, "abc");
}
END_TEST

static void s_listen_in_group (void *name)
{
    ck_assert_int_eq (dt_fiber_group_run (s_listen, name), DT_FIBER_CANCELLED);
}

static void s_cancel (void *name)
{
    OK (dt_fiber_start (s_listen_in_group, name));
    s_let_others_run ();
    OK (dt_fiber_group_cancel ());
    ck_assert_int_eq (dt_fiber_sleep (DT_FIBER_FOREVER), DT_FIBER_CANCELLED);
}

static void s_outlive_cancel (void *name)
{
    OK (dt_fiber_start (s_listen, name));
    ck_assert_int_eq (dt_fiber_group_run (s_cancel, "b"), DT_FIBER_CANCELLED);
    OK (dt_fiber_condition_broadcast (s_condition));
}

START_TEST (a_cancellation_reaches_inner_groups_and_no_outer_one)
{
    OK (dt_fiber_group_run (s_outlive_cancel, "a"));
    ck_assert_str_eq (s_trace, "!a");
}
END_TEST

static void *s_complete (void *future)
{
    (void) dt_future_complete (future, 7, (char[]){"yes"}, 4);
    return NULL;
}

// The completion meets a wait, timeouts, or a free.
static void s_race (void *unused)
{
    (void) unused;
    for (int i = 0; i < 300; i++) {
        dt_future_t *future = dt_future_new ();
        pthread_t thread;
        OK (pthread_create (&thread, NULL, s_complete, future));
        dt_future_value_t value;
        int rc;
        do {
            rc = dt_future_wait (future, i % 3 == 0 ? DT_FIBER_FOREVER : 0, &value);
        } while (rc == DT_FIBER_TIMEOUT && i % 3 == 1);
        ck_assert (rc == 0 ? value.result == 7 && strcmp (value.data, "yes") == 0 : i % 3 == 2);
        dt_future_free (&future);
        pthread_join (thread, NULL);
    }
}

START_TEST (any_thread_completes_a_future)
{
    OK (dt_fiber_group_run (s_race, NULL));
}
END_TEST

static void s_expect (void *rc)
{
    ck_assert_int_eq (dt_future_wait (s_future, 0, NULL), *(int *) rc);
}

START_TEST (a_future_outlives_groups_and_completes_once)
{
    OK (dt_fiber_group_run (s_expect, &(int){DT_FIBER_TIMEOUT}));
    OK (dt_future_complete (s_future, 1, NULL, 0));
    REFUSED (dt_future_complete (s_future, 2, NULL, 0));
    OK (dt_fiber_group_run (s_expect, &(int){0}));
}
END_TEST

static void s_free_both (void *unused)
{
    (void) unused;
    s_tear_down ();
}

static void s_await_freed (void *name)
{
    OK (dt_fiber_start (s_listen, name));
    OK (dt_fiber_start (s_free_both, NULL));
    ck_assert_int_eq (dt_future_wait (s_future, DT_FIBER_FOREVER, NULL), DT_FIBER_CANCELLED);
    REFUSED (dt_future_wait (NULL, 0, NULL));
    REFUSED (dt_fiber_condition_wait (NULL, 0));
    REFUSED (dt_fiber_start (NULL, NULL));
}

START_TEST (misuse_of_fibers_gets_an_error)
{
    REFUSED (dt_fiber_group_run (NULL, NULL));
    REFUSED (dt_fiber_group_cancel ());
    REFUSED (dt_fiber_start (s_listen, "a"));
    REFUSED (dt_fiber_sleep (0));
    REFUSED (dt_future_wait (s_future, 0, NULL));
    REFUSED (dt_future_complete (s_future, 0, NULL, 1));
    REFUSED (dt_future_complete (s_future, 0, "", SIZE_MAX));
    REFUSED (dt_fiber_condition_wait (s_condition, 0));
    REFUSED (dt_fiber_condition_signal ((dt_fiber_condition_t *) s_future));
    dt_future_free (NULL);
    dt_fiber_condition_free (NULL);

    dt_future_t *freed = s_future;
    OK (dt_fiber_group_run (s_await_freed, "a"));
    ck_assert_str_eq (s_trace, "!");
    s_condition = dt_fiber_condition_new ();
    s_future = dt_future_new (); // In the slot of the freed one.
    REFUSED (dt_future_complete (freed, 0, NULL, 0));
    dt_future_free (&freed);
    OK (dt_future_complete (s_future, 0, NULL, 0));
}
END_TEST

static void s_add_one (void *unused)
{
    (void) unused;
    s_count++;
}

static void s_crowd (void *unused)
{
    volatile char local[1 << 20];
    for (size_t i = sizeof local; i > 0; i -= 1024) {
        local[i - 1] = 1;
    }
    int rc;
    while ((rc = dt_fiber_start (s_add_one, unused)) == 0) {
    }
    ck_assert_int_eq (rc, DT_FIBER_BUSY);
}

START_TEST (fibers_have_large_stacks_and_are_bounded)
{
    OK (dt_fiber_group_run (s_crowd, NULL));
    ck_assert_uint_eq (s_count, DT_FIBERS_MAX - 1);
}
END_TEST

static void s_choose (void *unused)
{
    (void) unused;
    size_t which;
    OK (dt_fiber_wait_any ((void *[]){s_future, s_condition}, 2, DT_FIBER_FOREVER, &which));
    s_trace[s_count++] = (char) ('0' + which);
}

static void s_offer_choices (void *unused)
{
    size_t which;
    void *all[] = {s_condition, s_condition, s_condition, s_future, s_future, NULL};
    ck_assert_int_eq (dt_fiber_wait_any (all, 5, 1, &which), DT_FIBER_TIMEOUT);
    ck_assert_uint_eq (which, 5);
    OK (dt_fiber_start (s_choose, unused));
    OK (dt_fiber_start (s_choose, unused));
    OK (dt_fiber_start (s_listen, "a"));
    s_let_others_run ();
    OK (dt_fiber_condition_signal (s_condition));
    OK (dt_future_complete (s_future, 0, NULL, 0));
    OK (dt_fiber_condition_signal (s_condition));
    OK (dt_fiber_wait_any (all, 5, DT_FIBER_FOREVER, &which));
    ck_assert_uint_eq (which, 3);
    REFUSED (dt_fiber_wait_any (all, 6, 0, NULL));
    REFUSED (dt_fiber_wait_any (all, 0, 0, NULL));
    REFUSED (dt_fiber_wait_any (NULL, 1, 0, NULL));
    OK (dt_fiber_start (s_free_both, unused));
    ck_assert_int_eq (dt_fiber_wait_any (all, 3, DT_FIBER_FOREVER, &which), DT_FIBER_CANCELLED);
    ck_assert_uint_eq (which, 0);
}

START_TEST (a_wait_for_several_things_takes_only_one)
{
    OK (dt_fiber_group_run (s_offer_choices, NULL));
    ck_assert_str_eq (s_trace, "10a");
}
END_TEST

static void *s_interrupt (void *fiber)
{
    OK (dt_fiber_interrupt (fiber));
    return NULL;
}

static void s_be_interrupted (void *fiber_p)
{
    ck_assert_int_eq (dt_fiber_sleep (DT_FIBER_FOREVER), DT_FIBER_INTERRUPTED);
    OK (dt_fiber_condition_wait (s_condition, DT_FIBER_FOREVER));
    ck_assert_int_eq (dt_fiber_condition_wait (s_condition, 0), DT_FIBER_INTERRUPTED);
    for (int i = 0; i < 20; i++) {
        pthread_t thread;
        OK (pthread_create (&thread, NULL, s_interrupt, *(dt_fiber_t **) fiber_p));
        ck_assert_int_eq (dt_future_wait (s_future, DT_FIBER_FOREVER, NULL), DT_FIBER_INTERRUPTED);
        OK (pthread_join (thread, NULL));
    }
    OK (dt_fiber_sleep (1));
}

static void s_start_and_interrupt (void *argument)
{
    dt_fiber_t **fiber_p = argument;
    REFUSED (dt_fiber_spawn (fiber_p, s_be_interrupted, fiber_p, 16383));
    REFUSED (dt_fiber_spawn (fiber_p, s_be_interrupted, fiber_p, SIZE_MAX));
    OK (dt_fiber_spawn (fiber_p, s_be_interrupted, fiber_p, 0));
    s_interrupt (*fiber_p);
    s_interrupt (*fiber_p);
    s_let_others_run ();
    OK (dt_fiber_condition_signal (s_condition));
    s_interrupt (*fiber_p);
}

START_TEST (an_interruption_ends_one_wait_and_loses_no_signal)
{
    dt_fiber_t *fiber;
    OK (dt_fiber_group_run (s_start_and_interrupt, &fiber));
    REFUSED (dt_fiber_interrupt (fiber));
    REFUSED (dt_fiber_interrupt (NULL));
    REFUSED (dt_fiber_interrupt ((dt_fiber_t *) s_future));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dt_fiber");
    TCase *tcase = tcase_create ("fibers");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, signals_wake_the_oldest_fiber_and_a_group_waits_for_all);
    tcase_add_test (tcase, a_cancellation_reaches_inner_groups_and_no_outer_one);
    tcase_add_test (tcase, any_thread_completes_a_future);
    tcase_add_test (tcase, a_future_outlives_groups_and_completes_once);
    tcase_add_test (tcase, misuse_of_fibers_gets_an_error);
    tcase_add_test (tcase, a_wait_for_several_things_takes_only_one);
    tcase_add_test (tcase, an_interruption_ends_one_wait_and_loses_no_signal);
    if (!FIBER_TSAN && !FIBER_ASAN) { // Sanitizers need gigabytes for so many large stacks.
        tcase_add_test (tcase, fibers_have_large_stacks_and_are_bounded);
    }
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
