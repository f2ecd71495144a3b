// Clients take turns on a node's thread: a bystander does not wait long beside a client that sends
// many requests, or changes the access rules.

#include <check.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/sim/turns_world.h"

// --- reads ---------------------------------------------------------------------------------------

START_TEST (long_reads_of_one_client_hold_up_nobody)
{
    turns_begin (_i, DT_PLANTED_NONE);
    turns_send (HEAVY, PROTOCOL_LIST, MANY);
    ck_assert_int_le (turns_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_le (turns_world.longest_step_ns, STEP_MS_MAX * MS);
    ck_assert_uint_eq (turns_world.clients[HEAVY].last_id, MANY);
    turns_end ();
}
END_TEST

START_TEST (reads_unsliced_is_found)
{
    turns_begin (1, DT_PLANTED_READS_UNSLICED);
    turns_send (HEAVY, PROTOCOL_LIST, MANY);
    ck_assert_int_gt (turns_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_gt (turns_world.longest_step_ns, STEP_MS_MAX * MS);
    turns_end ();
}
END_TEST

START_TEST (a_deferred_read_names_the_index_at_which_it_ran)
{
    turns_begin (_i, DT_PLANTED_NONE);
    turns_send (HEAVY, PROTOCOL_LIST, MANY);
    turns_await (HEAVY, 1);
    turns_send (BYSTANDER, PROTOCOL_PUT, 1);
    turns_await (BYSTANDER, 1);
    ck_assert_uint_gt (turns_world.clients[HEAVY].codes[DTKV_NOT_FOUND], 0);
    turns_await (HEAVY, MANY);
    ck_assert_uint_lt (turns_world.clients[HEAVY].codes[DTKV_NOT_FOUND], MANY / 2);
    ck_assert_uint_eq (turns_world.clients[HEAVY].last_index,
                       turns_world.clients[BYSTANDER].last_index);
    turns_end ();
}
END_TEST

// The requests of HEAVY take ten times as long.
START_TEST (clients_get_equal_time_and_not_equal_numbers_of_reads)
{
    turns_begin (_i, DT_PLANTED_NONE);
    turns_send (HEAVY, PROTOCOL_LIST, MANY);
    turns_send (BYSTANDER, PROTOCOL_RANGE_LIST, 2000);
    turns_await (BYSTANDER, 1000);
    ck_assert_uint_ge (turns_world.clients[HEAVY].answered, 95);
    ck_assert_uint_le (turns_world.clients[HEAVY].answered, 105);
    turns_end ();
}
END_TEST

START_TEST (the_connections_of_a_principal_have_one_share)
{
    turns_begin (_i, DT_PLANTED_NONE);
    turns_world.has_one_principal = true;
    turns_send (HEAVY, PROTOCOL_LIST, MANY / 2);
    turns_send (HEAVY_TOO, PROTOCOL_LIST, MANY / 2);
    turns_send (BYSTANDER, PROTOCOL_LIST, MANY / 2);
    turns_await (BYSTANDER, 100);
    ck_assert_uint_le (
        turns_world.clients[HEAVY].answered + turns_world.clients[HEAVY_TOO].answered, 105);
    turns_end ();
}
END_TEST

START_TEST (a_read_times_out_behind_reads_that_may_wait_longer)
{
    turns_begin (_i, DT_PLANTED_NONE);
    turns_send (HEAVY, PROTOCOL_LIST, MANY);
    turns_await (HEAVY, 1);
    turns_world.timeout_ms = 100;
    turns_send (HEAVY, PROTOCOL_GET, 3);
    const int64_t begun_ns = turns_now_ns ();
    while (turns_world.clients[HEAVY].codes[-DT_ERR_TIMEOUT] < 3) {
        ck_assert_int_lt (turns_now_ns () - begun_ns, (100 + WAIT_MS_MAX) * MS);
        turns_step ();
    }
    ck_assert_int_ge (turns_now_ns () - begun_ns, 100 * MS);
    turns_await (HEAVY, MANY + 3);
    ck_assert_uint_eq (turns_world.clients[HEAVY].last_id, MANY);
    turns_end ();
}
END_TEST

// --- entries -------------------------------------------------------------------------------------

// The node takes a mkdir for light, so all of them enter the log as one batch.
static void s_apply_a_long_batch (void)
{
    turns_send (HEAVY_TOO, PROTOCOL_LIST, MANY);
    turns_await (HEAVY_TOO, 1);
    turns_send (HEAVY, PROTOCOL_MKDIR, MANY / 2);
    turns_await (HEAVY, MANY / 2);
}

START_TEST (a_long_log_batch_shares_the_thread_and_lets_waiting_reads_run)
{
    turns_begin (_i, DT_PLANTED_NONE);
    s_apply_a_long_batch ();
    ck_assert_int_le (turns_world.longest_step_ns, STEP_MS_MAX * MS);
    ck_assert_uint_ge (turns_world.clients[HEAVY_TOO].answered, MANY / 2 - 10);
    ck_assert_uint_le (turns_world.clients[HEAVY_TOO].answered, MANY / 2 + 20);
    turns_end ();
}
END_TEST

START_TEST (apply_unsliced_is_found)
{
    turns_begin (1, DT_PLANTED_APPLY_UNSLICED);
    s_apply_a_long_batch ();
    ck_assert_int_gt (turns_world.longest_step_ns, STEP_MS_MAX * MS);
    turns_end ();
}
END_TEST

// The puts in between must not overtake the writes that are held back.
static void s_send_long_writes (void)
{
    for (int i = 0; i < 4; i++) {
        turns_send (HEAVY, PROTOCOL_RANGE_REMOVE, MANY / 4);
        turns_send (HEAVY, PROTOCOL_PUT, 50);
    }
}

START_TEST (long_writes_of_one_client_hold_up_nobody)
{
    turns_begin (_i, DT_PLANTED_NONE);
    s_send_long_writes ();
    ck_assert_int_le (turns_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_le (turns_world.longest_step_ns, STEP_MS_MAX * MS);
    ck_assert_uint_eq (turns_world.clients[HEAVY].last_id, turns_world.clients[HEAVY].sent);
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[-DT_ERR_BUSY], 0);
    turns_end ();
}
END_TEST

START_TEST (window_unbounded_is_found)
{
    turns_begin (1, DT_PLANTED_WINDOW_UNBOUNDED);
    s_send_long_writes ();
    ck_assert_int_gt (turns_stand_by (), WAIT_MS_MAX * MS);
    turns_end ();
}
END_TEST

START_TEST (writes_that_are_held_back_do_not_delay_a_stop)
{
    turns_begin (_i, DT_PLANTED_NONE);
    s_send_long_writes ();
    turns_await (HEAVY, 1);
    turns_end ();
    ck_assert_uint_gt (turns_world.clients[HEAVY].codes[-DT_ERR_STOPPING], MANY);
}
END_TEST

// All of them together would take 90 ms, and would leave nothing of in-flight-max.
START_TEST (a_flood_of_short_writes_holds_up_nobody)
{
    turns_begin (_i, DT_PLANTED_NONE);
    turns_send_at (HEAVY, PROTOCOL_REMOVE, "none", IN_FLIGHT_MAX);
    turns_stand_by ();
    ck_assert_uint_eq (turns_world.clients[BYSTANDER].codes[-DT_ERR_BUSY], 0);
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[-DT_ERR_BUSY], IN_FLIGHT_MAX / 16);
    turns_end ();
}
END_TEST

START_TEST (puts_that_create_many_parents_hold_up_nobody)
{
    enum { PUTS = 1200 };
    turns_begin (_i, DT_PLANTED_NONE);
    for (int i = 0; i < PUTS; i++) {
        dt_buffer_t path = {0}, body = {0};
        dt_buffer_printf (&path, "%d", i);
        for (int depth = 1; depth < 128; depth++) {
            dt_buffer_printf (&path, ".a");
        }
        msgpack_write_array (&body, 3);
        msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
        msgpack_write_text (&body, "v");
        msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
        turns_send_body (HEAVY, PROTOCOL_PUT, &body, 1);
        dt_buffer_deinit (&path);
    }
    turns_stand_by ();
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[DTKV_SUCCESS], PUTS);
    ck_assert_int_gt (turns_world.work_ns, WAIT_MS_MAX * MS);
    turns_end ();
}
END_TEST

// --- access rules --------------------------------------------------------------------------------
// These tests count what a step has done, because work that is not charged takes no simulated time.

enum { ROLES = 1000, GRANT_BYTES = 500 };

// Append a path and a value with so many grants.
static void s_write_role (dt_buffer_t *body, int number, int grants)
{
    char path[40];
    dt_buffer_t value = {0};
    snprintf (path, sizeof path, DTKV_ACCESS_PATH_ROLES ".r%d", number);
    for (int i = 0; i < grants; i++) {
        dt_buffer_printf (&value, "read %0*d\n", GRANT_BYTES, i);
    }
    msgpack_write_text (body, path);
    msgpack_write_bin (body, value.data, (uint32_t) value.bytes);
    dt_buffer_deinit (&value);
}

static void s_send_role (int number, int grants)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    s_write_role (&body, number, grants);
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    turns_send_body (HEAVY, PROTOCOL_PUT, &body, 1);
}

static void s_send_batch_of_roles (void)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, ROLES);
    for (int i = 1; i <= ROLES; i++) {
        msgpack_write_array (&body, 2);
        s_write_role (&body, i, 1);
    }
    turns_send_body (HEAVY, PROTOCOL_BATCH_PUT, &body, 1);
}

static void s_begin_with_rules (int seed)
{
    turns_begin (seed, DT_PLANTED_NONE);
    turns_world.has_administrator = true;
    s_send_role (0, 1);
    turns_await (HEAVY, 1);
}

// Wait until all requests have succeeded. Returns the most by which one step has raised a counter.
static uint64_t s_most_in_a_step (const uint64_t *counter)
{
    const turns_client_t *client = &turns_world.clients[HEAVY];
    uint64_t most = 0;
    while (client->answered < client->sent) {
        const uint64_t before = *counter;
        turns_step ();
        most = *counter - before > most ? *counter - before : most;
    }
    ck_assert_uint_eq (client->codes[DTKV_SUCCESS], client->sent);
    return most;
}

// The node logs every grant. A step may log 100 KB, which takes about 4 ms.
START_TEST (a_large_change_of_the_rules_is_logged_in_slices)
{
    s_begin_with_rules (_i / 2);
    if (_i % 2) {
        s_send_role (1, ROLES);
    } else {
        s_send_batch_of_roles ();
    }
    ck_assert_uint_le (s_most_in_a_step (&turns_world.logged_bytes), 100 * 1000);
    ck_assert_uint_gt (turns_world.logged_bytes, (uint64_t) ROLES * GRANT_BYTES);
    turns_end ();
}
END_TEST

// A change costs no more for the rules that are there, so many fit into one slice.
START_TEST (small_changes_of_large_rules_are_cheap)
{
    s_begin_with_rules (_i);
    s_send_batch_of_roles ();
    turns_await (HEAVY, 2);
    for (int i = 1; i <= 30; i++) {
        s_send_role (ROLES + i, 0);
    }
    ck_assert_uint_eq (s_most_in_a_step (&turns_world.applied), 30);
    turns_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_turns");
    TCase *tests = tcase_create ("sim_turns");
    tcase_add_loop_test (tests, long_reads_of_one_client_hold_up_nobody, 0, SEEDS);
    tcase_add_test (tests, reads_unsliced_is_found);
    tcase_add_loop_test (tests, a_deferred_read_names_the_index_at_which_it_ran, 0, 3);
    tcase_add_loop_test (tests, clients_get_equal_time_and_not_equal_numbers_of_reads, 0, 3);
    tcase_add_loop_test (tests, the_connections_of_a_principal_have_one_share, 0, 3);
    tcase_add_loop_test (tests, a_read_times_out_behind_reads_that_may_wait_longer, 0, 3);
    tcase_add_loop_test (tests, a_long_log_batch_shares_the_thread_and_lets_waiting_reads_run, 0,
                         3);
    tcase_add_test (tests, apply_unsliced_is_found);
    tcase_add_loop_test (tests, long_writes_of_one_client_hold_up_nobody, 0, SEEDS);
    tcase_add_test (tests, window_unbounded_is_found);
    tcase_add_loop_test (tests, writes_that_are_held_back_do_not_delay_a_stop, 0, 3);
    tcase_add_loop_test (tests, a_flood_of_short_writes_holds_up_nobody, 0, 3);
    tcase_add_loop_test (tests, puts_that_create_many_parents_hold_up_nobody, 0, 3);
    tcase_add_loop_test (tests, a_large_change_of_the_rules_is_logged_in_slices, 0, 6);
    tcase_add_loop_test (tests, small_changes_of_large_rules_are_cheap, 0, 3);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
