// What a node logs when deadlines may not be what clients asked for.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/core/machine/machine_warnings.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;
static machine_warnings_t s_warnings;
static int64_t s_time_ms; // The node's wall clock shows it.
static char s_line[1024];

static int64_t s_wall_ms (const dt_env_t *env)
{
    (void) env;
    return s_time_ms;
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    ck_assert_int_eq (level, DT_LOG_WARN);
    (void) snprintf (s_line, sizeof s_line, "%s", line);
}

static const dt_env_t s_env = {.wall_ms = s_wall_ms, .log = s_log};

// Returns what was logged.
static const char *s_apply (uint16_t operation, const char *body, int code)
{
    s_line[0] = 0;
    ck_assert_int_eq (kv_apply_text (&s_kv, operation, body), code);
    machine_warnings_see (&s_warnings, s_kv.store, &s_kv.context);
    return s_line;
}

#define QUIET(operation, body, code)                                                               \
    ck_assert_str_eq (s_apply (PROTOCOL_##operation, body, DTKV_##code), "")
#define WARNS(operation, body, code, text)                                                         \
    ck_assert_ptr_nonnull (strstr (s_apply (PROTOCOL_##operation, body, DTKV_##code), text))

static void s_set_up (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    s_time_ms = (int64_t) s_kv.context.wall_ms;
    machine_warnings_init (&s_warnings, &s_env, 7);
    dtkv_store_tell_level (s_kv.store, 10);
    QUIET (TOPIC_SET, "['t' 1 []]", SUCCESS);
}

static void s_tear_down (void)
{
    kv_fixture_deinit (&s_kv);
}

START_TEST (dead_letters_without_a_copy_are_logged_when_they_are_lost)
{
    char body[64];
    QUIET (PUBLISH, "['t' [['a'] ['b'] ['c'] ['not started']]]", SUCCESS);
    QUIET (TAKE, "['t.q' 3]", SUCCESS);
    (void) snprintf (body, sizeof body, "['t.q' %d 2 0 3]", (int) s_kv.outcome.index);
    QUIET (SETTLE, body, SUCCESS);
    WARNS (TOPIC_TRIM, "['t' 1]", SUCCESS, "group 7 has lost 1 dead letters");
    QUIET (TOPIC_TRIM, "['t' 4]", SUCCESS);
    s_kv.context.wall_ms += 60000;
    WARNS (PUT, "['b' '']", SUCCESS, "lost 2 dead letters or unfinished jobs, most recently in t,");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("machine_warnings");
    TCase *tests = tcase_create ("machine_warnings");
    tcase_add_checked_fixture (tests, s_set_up, s_tear_down);
    tcase_add_test (tests, dead_letters_without_a_copy_are_logged_when_they_are_lost);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
