// The timer wheel, under random starts and stops.

#include <check.h>
#include <string.h>

#include "base/dt_random.h"
#include "tests/run_suite.h"
#include "transport/tcp/tcp_timers.h"

typedef struct {
    tcp_timer_t timer;
    int64_t due_ms; // 0: it does not run
    int64_t *now_ms;
} s_alarm_t;

static void s_on_alarm (void *argument)
{
    s_alarm_t *alarm = argument;
    ck_assert_int_gt (alarm->due_ms, 0);
    ck_assert_int_ge (*alarm->now_ms, alarm->due_ms);
    ck_assert_int_le (*alarm->now_ms, alarm->due_ms + 2 * TCP_TIMERS_TICK_MS);
    alarm->due_ms = 0;
}

START_TEST (timers_are_neither_early_nor_late)
{
    static tcp_timers_t timers;
    static s_alarm_t alarms[50];
    int64_t now_ms = 12345;
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    tcp_timers_init (&timers, now_ms);
    memset (alarms, 0, sizeof alarms);
    for (int step = 0; step < 20000; step++) {
        s_alarm_t *alarm = &alarms[dt_random_below (&random, 50)];
        if (dt_random_chance (&random, 1, 3)) {
            tcp_timer_stop (&alarm->timer);
            alarm->due_ms = 0;
        } else if (!tcp_timer_runs (&alarm->timer)) {
            alarm->due_ms = now_ms + 1 + (int64_t) dt_random_below (&random, 20000);
            alarm->now_ms = &now_ms;
            alarm->timer.function = s_on_alarm;
            alarm->timer.argument = alarm;
            tcp_timers_add (&timers, &alarm->timer, alarm->due_ms);
        }
        // As the loop does it: never past the moment that the wheel names.
        now_ms += tcp_timers_wait_ms (&timers, now_ms, (int) dt_random_below (&random, 60));
        tcp_timers_run (&timers, now_ms);
        for (size_t i = 0; i < 50; i++) {
            ck_assert (alarms[i].due_ms == 0 ||
                       alarms[i].due_ms + 2 * TCP_TIMERS_TICK_MS >= now_ms);
            ck_assert_int_eq (tcp_timer_runs (&alarms[i].timer), alarms[i].due_ms != 0);
        }
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("tcp_timers");
    TCase *tcase = tcase_create ("timers");
    tcase_add_loop_test (tcase, timers_are_neither_early_nor_late, 0, 5);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
