// One long request is carried out in slices, or refused, so that it does not hold up a bystander.

#include <check.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/sim/turns_world.h"

// The conditions compare each key with a value so long that they take LONG_MS together.
enum { KEYS = 2000, CONDITIONS = 50, VALUE_BYTES = 8000, LONG_MS = 200 };

static void s_begin_with_keys (int seed, unsigned bug)
{
    turns_begin (seed, bug);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, KEYS);
    for (int i = 0; i < KEYS; i++) {
        char path[16];
        snprintf (path, sizeof path, "big.%d", i);
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, path);
        msgpack_write_text (&body, "v");
    }
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    turns_send_body (HEAVY_TOO, PROTOCOL_BATCH_PUT, &body, 1);
    turns_await (HEAVY_TOO, 1);
    ck_assert_uint_eq (turns_world.clients[HEAVY_TOO].codes[DTKV_SUCCESS], 1);
    turns_world.work_ns = 0;
    turns_world.timeout_ms = 60000;
}

static void s_send_conditions (uint32_t client, const char *directory, uint32_t conditions,
                               bool writes, int count)
{
    static const uint8_t value[VALUE_BYTES];
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, conditions);
    for (uint32_t i = 0; i < conditions; i++) {
        msgpack_write_array (&body, 3);
        msgpack_write_uint (&body, DTKV_IF_ALL_COMPARE);
        msgpack_write_text (&body, directory);
        msgpack_write_array (&body, 5);
        msgpack_write_uint (&body, DTKV_WHAT_VALUE);
        msgpack_write_uint (&body, DTKV_RELATION_NOT_EQUAL);
        msgpack_write_bin (&body, value, sizeof value);
        msgpack_write_nil (&body);
        msgpack_write_nil (&body);
    }
    msgpack_write_array (&body, writes);
    if (writes) {
        msgpack_write_array (&body, 2);
        msgpack_write_uint (&body, PROTOCOL_PUT);
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, "done");
        msgpack_write_text (&body, "v");
    }
    turns_send_body (client, PROTOCOL_TRANSACTION, &body, count);
}

static void s_send_long_transaction (uint32_t client, bool writes)
{
    s_send_conditions (client, "big", CONDITIONS, writes, 1);
}

// The transactions have succeeded, and none of their work was done twice.
static void s_assert_work (int transactions)
{
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[DTKV_SUCCESS], 1);
    ck_assert_int_ge (turns_world.work_ns, transactions * LONG_MS * MS);
    ck_assert_int_le (turns_world.work_ns, transactions * (LONG_MS + 10) * MS);
}

START_TEST (one_long_read_holds_up_nobody)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY, false);
    turns_stand_by ();
    s_assert_work (1);
    ck_assert_uint_gt (turns_world.clients[BYSTANDER].answered, 20);
    ck_assert_uint_gt (turns_world.clients[HEAVY].last_index,
                       turns_world.clients[HEAVY_TOO].last_index);
    turns_end ();
}
END_TEST

START_TEST (request_unsliced_is_found)
{
    s_begin_with_keys (1, DT_PLANTED_REQUEST_UNSLICED);
    s_send_long_transaction (HEAVY, false);
    ck_assert_int_gt (turns_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_gt (turns_world.longest_step_ns, STEP_MS_MAX * MS);
    turns_end ();
}
END_TEST

START_TEST (a_long_read_finishes_although_what_it_reads_keeps_changing)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY, false);
    while (turns_world.clients[HEAVY].answered == 0) {
        ck_assert_int_lt (turns_world.work_ns, 2 * LONG_MS * MS);
        turns_send_at (HEAVY_TOO, PROTOCOL_PUT, "big.7", 1);
        turns_await (HEAVY_TOO, turns_world.clients[HEAVY_TOO].sent);
    }
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[DTKV_SUCCESS], 1);
    ck_assert_uint_ge (turns_world.clients[HEAVY_TOO].answered, 4);
    turns_end ();
}
END_TEST

START_TEST (more_long_reads_than_can_be_suspended_all_finish)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    for (uint32_t client = CROWD; client < CLIENTS; client++) {
        s_send_long_transaction (client, false);
    }
    s_send_long_transaction (HEAVY, false);
    turns_stand_by ();
    for (uint32_t client = CROWD; client < CLIENTS; client++) {
        turns_await (client, 1);
        ck_assert_uint_eq (turns_world.clients[client].codes[DTKV_SUCCESS], 1);
    }
    s_assert_work (CLIENTS - CROWD + 1);
    turns_end ();
}
END_TEST

START_TEST (a_suspended_read_ends_at_its_timeout_or_when_the_node_stops)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY_TOO, false);
    turns_step ();
    turns_world.timeout_ms = LONG_MS / 4;
    s_send_long_transaction (HEAVY, false);
    turns_await (HEAVY, 1);
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[-DT_ERR_TIMEOUT], 1);
    turns_end ();
    ck_assert_uint_eq (turns_world.clients[HEAVY_TOO].answered, 2);
}
END_TEST

// Later entries have to wait for it, but the other actors of the thread do not.
START_TEST (one_long_write_shares_the_thread)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY, true);
    while (turns_world.work_ns < 10 * MS) {
        ck_assert_uint_eq (turns_world.clients[HEAVY].answered, 0);
        turns_step ();
    }
    dt_buffer_t nothing = {0};
    msgpack_write_nil (&nothing);
    turns_send_body (BYSTANDER, PROTOCOL_PING, &nothing, 1);
    turns_world.longest_wait_ns = turns_await (BYSTANDER, 1);
    ck_assert_uint_eq (turns_world.clients[BYSTANDER].codes[0], 1);
    turns_await (HEAVY, 1);
    s_assert_work (1);
    turns_end ();
}
END_TEST

// The first writes are fast, so without the limit many of the slow ones would enter the log together.
static void s_exceed_the_work_limit (int seed, unsigned bug)
{
    turns_work_ms_max = 20;
    s_begin_with_keys (seed, bug);
    s_send_conditions (HEAVY, "none", 1, true, 100);
    s_send_conditions (HEAVY, "big", 4, true, 30);
    s_send_long_transaction (HEAVY, true);
    turns_stand_by ();
}

START_TEST (with_a_work_limit_no_transaction_holds_up_anybody)
{
    s_exceed_the_work_limit (_i, DT_PLANTED_NONE);
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[DTKV_SUCCESS], 130);
    ck_assert_uint_eq (turns_world.clients[HEAVY].codes[DTKV_BATCH_TOO_LARGE], 1);
    turns_end ();
}
END_TEST

START_TEST (work_not_summed_is_found)
{
    s_exceed_the_work_limit (1, DT_PLANTED_WORK_NOT_SUMMED);
    ck_assert_int_gt (turns_world.longest_wait_ns, WAIT_MS_MAX * MS);
    turns_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_slices");
    TCase *tests = tcase_create ("sim_slices");
    tcase_add_loop_test (tests, one_long_read_holds_up_nobody, 0, SEEDS);
    tcase_add_test (tests, request_unsliced_is_found);
    tcase_add_loop_test (tests, a_long_read_finishes_although_what_it_reads_keeps_changing, 0, 3);
    tcase_add_loop_test (tests, more_long_reads_than_can_be_suspended_all_finish, 0, 3);
    tcase_add_loop_test (tests, a_suspended_read_ends_at_its_timeout_or_when_the_node_stops, 0, 3);
    tcase_add_loop_test (tests, one_long_write_shares_the_thread, 0, 3);
    tcase_add_loop_test (tests, with_a_work_limit_no_transaction_holds_up_anybody, 0, 3);
    tcase_add_test (tests, work_not_summed_is_found);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
