// A group of a node in this process runs a machine of this program, reached by the client library.

#include <check.h>
#include <ftw.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/client/dt_client_command.h"
#include "dtkv/client/dt_client_group.h"
#include "raft/engine/dt_server.h"
#include "tests/machine/tally.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 30000, GROUP = 7 };

// libzmq is not built with the sanitizer, which does not see how it hands messages over.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

static char s_place[64];
static dt_server_t *s_node;
static dt_client_t *s_client;

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

static int s_start_with (const dt_server_machine_t *machines, size_t count, char *error,
                         size_t error_bytes)
{
    char service[96];
    snprintf (service, sizeof service, "ipc://@%s", s_place);
    const dt_server_setting_t settings[] = {
        {"data-dir", s_place},
        {"service", service},
        {"groups", "1,7"},
        {"placement", "spread"}, // requests are checked on another thread than they are applied on
    };
    return dt_server_start (&s_node,
                            &(dt_server_options_t){.settings = settings,
                                                   .settings_count = 4,
                                                   .machines = machines,
                                                   .machines_count = count},
                            error, error_bytes);
}

static void s_open (uint32_t group)
{
    char error[300] = "";
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = dt_server_endpoint (s_node);
    options.timeout_ms = options.connect_timeout_ms = WAIT_MS;
    options.group = group;
    options.session = true;
    int code = dt_client_open (&s_client, &options, error, sizeof error);
    ck_assert_msg (code == DT_SUCCESS, "%d: %s", code, error);
}

static void s_start (void)
{
    static const dt_server_machine_t machine = {GROUP, "tally", tally_new, NULL, 0};
    char error[300] = "";
    ck_assert_msg (s_start_with (&machine, 1, error, sizeof error) == 0, "%s", error);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (GROUP);
}

static void s_stop (void)
{
    dt_client_close (&s_client);
    ck_assert_int_eq (dt_server_stop (&s_node, WAIT_MS), 0);
}

static void s_set_up (void)
{
    temporary_directory (s_place, sizeof s_place);
}

static void s_tear_down (void)
{
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

static uint64_t s_number (dt_result_t **result_p)
{
    int32_t number;
    dt_bytes_t bytes;
    ck_assert (dt_result_answer (*result_p, &number, &bytes));
    ck_assert_int_eq (number, 0);
    ck_assert_uint_eq (bytes.bytes, 8);
    uint64_t value = 0;
    for (int i = 0; i < 8; i++) {
        value |= (uint64_t) ((const uint8_t *) bytes.data)[i] << 8 * i;
    }
    dt_result_free (result_p);
    return value;
}

static uint64_t s_command (uint32_t operation, uint8_t counter, uint8_t amount)
{
    const uint8_t payload[] = {counter, amount};
    dt_result_t *result;
    int code = dt_client_command (s_client, operation, dt_bytes (payload, 2), NULL, &result);
    ck_assert_msg (code == DT_SUCCESS, "%s", dt_code_text (code));
    return s_number (&result);
}

static uint64_t s_get (uint8_t counter, uint32_t read_mode)
{
    dt_result_t *result;
    int code = dt_client_query (s_client, TALLY_GET, dt_bytes (&counter, 1),
                                &(dt_call_options_t){.read_mode = read_mode}, &result);
    ck_assert_msg (code == DT_SUCCESS, "%s", dt_code_text (code));
    return s_number (&result);
}

START_TEST (machine_keeps_its_state_over_restarts_with_and_without_snapshot)
{
    for (uint64_t life = 1; life <= 4; life++) {
        s_start ();
        ck_assert_uint_eq (s_get (2, DT_READ_LINEARIZABLE), (life - 1) * 10);
        ck_assert_uint_eq (s_command (TALLY_ADD, 2, 10), life * 10);
        ck_assert_uint_eq (s_get (2, DT_READ_INDEX), life * 10);
        if (life % 2 == 0) {
            ck_assert_int_eq (dt_client_snapshot_take (s_client, NULL, NULL), DT_SUCCESS);
        }
        s_stop ();
    }
}
END_TEST

START_TEST (time_of_the_group_reaches_the_machine)
{
    s_start ();
    s_command (TALLY_ADD, 1, 10);
    s_command (TALLY_LEASE, 1, 20);
    while (s_get (1, DT_READ_LINEARIZABLE) != 0) {
    }
    s_stop ();
}
END_TEST

// A query that is answered on the client's thread.
typedef struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool answered;
    int code;
    int32_t number;
    uint64_t value;
} s_waiting_t;

static void s_on_answer (void *user, const dt_result_t *result)
{
    s_waiting_t *self = user;
    dt_bytes_t bytes = {0};
    pthread_mutex_lock (&self->lock);
    self->code = result->code;
    if (dt_result_answer (result, &self->number, &bytes) && bytes.bytes == 8) {
        memcpy (&self->value, bytes.data, 8);
    }
    self->answered = true;
    pthread_cond_signal (&self->changed);
    pthread_mutex_unlock (&self->lock);
}

static void s_wait_for (s_waiting_t *self, uint8_t counter, uint8_t value)
{
    *self = (s_waiting_t){.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    const uint8_t payload[] = {counter, value};
    ck_assert_int_eq (dt_client_query_async (s_client, TALLY_WAIT, dt_bytes (payload, 2), NULL,
                                             s_on_answer, self),
                      0);
}

static void s_join (s_waiting_t *self)
{
    pthread_mutex_lock (&self->lock);
    while (!self->answered) {
        pthread_cond_wait (&self->changed, &self->lock);
    }
    pthread_mutex_unlock (&self->lock);
}

START_TEST (query_waits_until_the_machine_has_an_answer)
{
    s_waiting_t waiting[3];
    s_start ();
    for (uint8_t i = 0; i < 3; i++) {
        s_wait_for (&waiting[i], 1, (uint8_t) (i + 1));
    }
    for (uint8_t i = 0; i < 3; i++) {
        s_command (TALLY_ADD, 0, 1); // not what they wait for
        s_command (TALLY_ADD, 1, 1);
        s_join (&waiting[i]);
        ck_assert_int_eq (waiting[i].number, 0);
        ck_assert_uint_eq (waiting[i].value, i + 1u);
    }
    s_stop ();
}
END_TEST

START_TEST (node_that_stops_answers_those_who_wait)
{
    s_waiting_t waiting;
    s_start ();
    s_command (TALLY_ADD, 1, 1);
    s_wait_for (&waiting, 1, 200);
    s_get (1, DT_READ_LINEARIZABLE); // behind it: it waits by now
    ck_assert_int_eq (dt_server_stop (&s_node, WAIT_MS), 0);
    s_join (&waiting);
    ck_assert_int_eq (waiting.code, DT_SUCCESS);
    ck_assert_int_eq (waiting.number, DT_ANSWER_LATER);
    dt_client_close (&s_client);
}
END_TEST

START_TEST (each_group_takes_its_own_requests_only)
{
    s_start ();
    const dt_call_options_t tree = {.group = 1};
    dt_bytes_t payload = dt_bytes ("\1\1", 2);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), &tree, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), NULL, NULL),
                      DT_UNKNOWN_OPERATION);
    ck_assert_int_eq (dt_client_command (s_client, TALLY_ADD, payload, &tree, NULL),
                      DT_UNKNOWN_OPERATION);
    s_stop ();
}
END_TEST

START_TEST (refusal_of_the_machine_comes_with_its_reason)
{
    s_start ();
    dt_result_t *result;
    ck_assert_int_eq (dt_client_query (s_client, TALLY_ADD, dt_text (""), NULL, &result),
                      DT_CLIENT_REQ_ERROR);
    ck_assert_int_eq (result->outcome, DT_OUTCOME_NOT_DONE);
    ck_assert_uint_gt (result->message.bytes, 20);
    ck_assert_mem_eq (result->message.data, "operations 1 and 2 ", 19);
    dt_result_free (&result);
    s_stop ();
}
END_TEST

static const dt_server_machine_t s_everywhere = {0, "tally", tally_new, NULL, 0};

START_TEST (group_that_comes_later_has_a_machine_too_and_keeps_its_state)
{
    ck_assert_int_eq (s_start_with (&s_everywhere, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_group_add (s_node, 9, NULL, NULL, 0), 0);
    s_open (9);
    ck_assert_uint_eq (s_command (TALLY_ADD, 2, 10), 10);
    ck_assert_int_eq (dt_server_group_restart (s_node, 9, NULL, 0), 0);
    ck_assert_uint_eq (s_get (2, DT_READ_LINEARIZABLE), 10);
    s_stop ();
}
END_TEST

// A tree is given the log of a machine, and the other way round; then snapshots, too.
START_TEST (group_given_another_machine_stops_alone_and_loses_nothing)
{
    const dt_call_options_t tree = {.group = 1};
    s_start ();
    s_command (TALLY_ADD, 2, 10);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), &tree, NULL),
                      DT_SUCCESS);
    if (_i == 1) {
        ck_assert_int_eq (dt_client_snapshot_take (s_client, NULL, NULL), DT_SUCCESS);
        ck_assert_int_eq (dt_client_snapshot_take (s_client, &tree, NULL), DT_SUCCESS);
    }
    s_stop ();
    for (int all = 0; all < 2; all++) {
        ck_assert_int_eq (s_start_with (&s_everywhere, (size_t) all, NULL, 0), 0);
        ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
        s_open (all ? GROUP : 1);
        const dt_call_options_t failed = {.group = all ? 1 : GROUP};
        ck_assert_int_eq (dt_client_status (s_client, &failed, NULL), -DT_SERVER_FOREIGN);
        s_stop ();
    }
    s_start ();
    ck_assert_uint_eq (s_get (2, DT_READ_LINEARIZABLE), 10);
    ck_assert_int_eq (dt_client_get (s_client, dt_text ("a"), &tree, NULL), DT_SUCCESS);
    s_stop ();
}
END_TEST

// A machine that cannot carry out entries for a while.
static atomic_bool s_refuses;
static dt_machine_ops_t s_ops;
static int (*s_apply) (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply);

static int s_apply_or_refuse (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
{
    return atomic_load (&s_refuses) ? DT_MACHINE_STOP : s_apply (self, entry, reply);
}

static dt_machine_t *s_new_moody (void *argument)
{
    dt_machine_t *machine = tally_new (argument);
    s_ops = *machine->ops;
    s_apply = s_ops.apply;
    s_ops.apply = s_apply_or_refuse;
    machine->ops = &s_ops;
    return machine;
}

START_TEST (group_whose_machine_refused_an_entry_starts_again_alone_and_carries_it_out)
{
    static const dt_server_machine_t moody = {GROUP, "tally", s_new_moody, NULL, 0};
    const dt_call_options_t tree = {.group = 1};
    const dt_call_options_t once = {.no_session = true};
    ck_assert_int_eq (s_start_with (&moody, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (GROUP);
    s_command (TALLY_ADD, 2, 10);
    atomic_store (&s_refuses, true);
    ck_assert_int_eq (dt_client_command (s_client, TALLY_ADD, dt_bytes ("\2\5", 2), &once, NULL),
                      DT_OUTCOME_UNKNOWN);
    int code = DT_SUCCESS; // the client may hear of it before the group does
    while (code == DT_SUCCESS) {
        code = dt_client_status (s_client, NULL, NULL);
    }
    ck_assert_int_eq (code, -DT_SERVER_FOREIGN);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), &tree, NULL),
                      DT_SUCCESS);
    atomic_store (&s_refuses, false);
    ck_assert_int_eq (dt_server_group_restart (s_node, GROUP, NULL, 0), 0);
    ck_assert_uint_eq (s_get (2, DT_READ_LINEARIZABLE), 15);
    s_stop ();
}
END_TEST

START_TEST (groups_of_a_range_have_its_machine_when_they_come_and_others_a_tree)
{
    static const dt_server_machine_t range = {GROUP, "tally", tally_new, NULL, GROUP + 2};
    const dt_call_options_t tree = {.group = GROUP + 3};
    ck_assert_int_eq (s_start_with (&range, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_add (s_node, GROUP + 2, NULL, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_add (s_node, GROUP + 3, NULL, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (GROUP + 2);
    ck_assert_uint_eq (s_command (TALLY_ADD, 2, 10), 10);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), &tree, NULL),
                      DT_SUCCESS);
    s_stop ();
}
END_TEST

START_TEST (group_has_the_machine_it_was_added_with_by_name_over_restarts)
{
    static const dt_server_machine_t named = {DT_SERVER_BY_NAME, "tally", tally_new, NULL, 0};
    char error[300] = "";
    dt_server_group_t plan = {.settings = "machine=tall"};
    ck_assert_int_eq (s_start_with (&named, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_group_add (s_node, 9, &plan, error, sizeof error),
                      DT_SERVER_BAD_CHANGE);
    ck_assert_ptr_nonnull (strstr (error, "no state machine with this name"));
    plan.settings = "sleep-after=1s machine=tally";
    ck_assert_int_eq (dt_server_group_add (s_node, 9, &plan, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (9);
    ck_assert_uint_eq (s_command (TALLY_ADD, 2, 10), 10);
    const dt_group_setting_t other = {"machine", dt_group_machine ("tree"), true};
    ck_assert_int_eq (dt_client_group_set (s_client, &other, 1, NULL, NULL), DT_BAD_CHANGE);
    const dt_call_options_t tree = {.group = GROUP}; // by its id
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), &tree, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_server_group_restart (s_node, 9, NULL, 0), 0);
    ck_assert_uint_eq (s_get (2, DT_READ_LINEARIZABLE), 10);
    s_stop ();
    ck_assert_int_eq (s_start_with (&named, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (9);
    ck_assert_uint_eq (s_command (TALLY_ADD, 2, 1), 11);
    s_stop ();
}
END_TEST

START_TEST (restored_group_keeps_the_machine_it_was_added_with)
{
    static const dt_server_machine_t named = {DT_SERVER_BY_NAME, "tally", tally_new, NULL, 0};
    char error[300] = "";
    char old[96], backup[96], restored[96];
    snprintf (old, sizeof old, "%s.old", s_place);
    snprintf (backup, sizeof backup, "%s/old", s_place);
    snprintf (restored, sizeof restored, "%s/new", s_place);
    ck_assert_int_eq (s_start_with (&named, 1, NULL, 0), 0);
    const dt_server_group_t plan = {.settings = "machine=tally"};
    ck_assert_int_eq (dt_server_group_add (s_node, 9, &plan, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (9);
    ck_assert_uint_eq (s_command (TALLY_ADD, 2, 10), 10);
    s_stop ();
    ck_assert_int_eq (rename (s_place, old), 0);
    ck_assert_int_eq (mkdir (s_place, 0700), 0);
    ck_assert_int_eq (rename (old, backup), 0);
    const dt_server_setting_t settings[] = {{"data-dir", restored},
                                            {"service", "tcp://127.0.0.1:*"}};
    const dt_server_options_t options = {
        .settings = settings, .settings_count = 2, .machines = &named, .machines_count = 1};
    ck_assert_msg (dt_server_restore (&options, backup, error, sizeof error) == 0, "%s", error);
    ck_assert_msg (dt_server_start (&s_node, &options, error, sizeof error) == 0, "%s", error);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (9);
    ck_assert_uint_eq (s_command (TALLY_ADD, 2, 1), 11);
    s_stop ();
}
END_TEST

START_TEST (groups_may_ask_for_a_tree_where_all_others_have_a_machine)
{
    static const dt_server_machine_t all = {0, "tally", tally_new, NULL, 0};
    const dt_server_group_t plan = {.settings = "machine=tree"};
    ck_assert_int_eq (s_start_with (&all, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_add (s_node, 9, &plan, NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (s_node, WAIT_MS), 0);
    s_open (9);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("b"), NULL, NULL),
                      DT_SUCCESS);
    s_stop ();
}
END_TEST

START_TEST (wrong_machines_are_named)
{
    const dt_server_machine_t machines[] = {{GROUP, "one", tally_new, NULL, 0},
                                            {GROUP, "two", tally_new, NULL, 0},
                                            {1, "", tally_new, NULL, 0}};
    char error[300] = "";
    ck_assert_int_eq (s_start_with (machines, 2, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_str_eq (error, "machines: one and two are both assigned to group 7");
    ck_assert_int_eq (s_start_with (machines + 1, 2, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, "entry 2 in the list of state machines needs a name"));
    const dt_server_machine_t ranges[] = {{5, "one", tally_new, NULL, 8},
                                          {8, "two", tally_new, NULL, 9},
                                          {9, "three", tally_new, NULL, 8}};
    ck_assert_int_eq (s_start_with (ranges, 2, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_str_eq (error, "machines: one and two are both assigned to group 8");
    ck_assert_int_eq (s_start_with (ranges + 2, 1, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_str_eq (error,
                      "machines: three is assigned to groups 9 to 8, which is not a valid range");
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("machine");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, machine_keeps_its_state_over_restarts_with_and_without_snapshot);
    tcase_add_test (tcase, time_of_the_group_reaches_the_machine);
    tcase_add_test (tcase, query_waits_until_the_machine_has_an_answer);
    tcase_add_test (tcase, node_that_stops_answers_those_who_wait);
    tcase_add_test (tcase, each_group_takes_its_own_requests_only);
    tcase_add_test (tcase, refusal_of_the_machine_comes_with_its_reason);
    tcase_add_test (tcase, groups_of_a_range_have_its_machine_when_they_come_and_others_a_tree);
    tcase_add_test (tcase, group_that_comes_later_has_a_machine_too_and_keeps_its_state);
    tcase_add_loop_test (tcase, group_given_another_machine_stops_alone_and_loses_nothing, 0, 2);
    tcase_add_test (tcase,
                    group_whose_machine_refused_an_entry_starts_again_alone_and_carries_it_out);
    tcase_add_test (tcase, group_has_the_machine_it_was_added_with_by_name_over_restarts);
    tcase_add_test (tcase, restored_group_keeps_the_machine_it_was_added_with);
    tcase_add_test (tcase, groups_may_ask_for_a_tree_where_all_others_have_a_machine);
    tcase_add_test (tcase, wrong_machines_are_named);
    Suite *suite = suite_create ("dt_machine");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
