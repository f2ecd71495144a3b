// A node removes a key whose time to live has ended, although no request arrives.

#include <check.h>

#include "tests/run_suite.h"
#include "tests/sim/turns_world.h"

// Returns how many keys are left a second after a key with a long time to live, and then one with a
// short one, were written. No request arrives meanwhile.
static uint64_t s_keys_after_a_second (void)
{
    for (uint64_t ttl_ms = 60000; ttl_ms >= 100; ttl_ms /= 600) {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 3);
        msgpack_write_text (&body, ttl_ms > 100 ? "long" : "short");
        msgpack_write_text (&body, "");
        msgpack_write_uint (&body, ttl_ms);
        turns_send_body (BYSTANDER, PROTOCOL_PUT_TEMP, &body, 1);
        turns_await (BYSTANDER, turns_world.clients[BYSTANDER].sent);
    }
    const dtkv_store_t *store = sim_node_store (turns_world.node, 1);
    ck_assert_uint_eq (dtkv_store_nodes (store), 2);
    for (const int64_t end_ns = turns_now_ns () + 1000 * MS; turns_now_ns () < end_ns;) {
        turns_step ();
    }
    return dtkv_store_nodes (store);
}

START_TEST (a_short_time_to_live_does_not_wait_for_a_longer_one)
{
    turns_begin (_i, DT_PLANTED_NONE);
    ck_assert_uint_eq (s_keys_after_a_second (), 1);
    turns_end ();
}
END_TEST

START_TEST (ttl_keeps_later_is_found)
{
    turns_begin (1, DT_PLANTED_TTL_KEEPS_LATER);
    ck_assert_uint_eq (s_keys_after_a_second (), 2);
    turns_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_ttl");
    TCase *tests = tcase_create ("sim_ttl");
    tcase_add_loop_test (tests, a_short_time_to_live_does_not_wait_for_a_longer_one, 0, 3);
    tcase_add_test (tests, ttl_keeps_later_is_found);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
