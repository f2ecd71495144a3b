// What one client may take of a node: against a naive twin, and at its bounds.

#include <check.h>
#include <stdlib.h>

#include "base/dt_random.h"
#include "tests/run_suite.h"
#include "transport/net/net_shares.h"

#define SECOND INT64_C (1000000000)

static net_share_answer_t s_take (net_shares_t *shares, uint64_t client, bool write, int64_t now_ns)
{
    return net_shares_take_within (shares, client, write, now_ns, &shares->limits);
}

START_TEST (a_client_has_so_many_in_flight_and_no_more)
{
    enum { CLIENTS = 300 };
    uint64_t twin[CLIENTS] = {0};
    net_shares_t shares;
    dt_random_t random;
    dt_random_init (&random, 77);
    net_shares_init (&shares, &(net_share_limits_t){.in_flight_max = 5});
    for (int64_t step = 0; step < 100000; step++) {
        uint64_t client = dt_random_below (&random, CLIENTS);
        if (dt_random_chance (&random, 1, 2)) {
            net_share_answer_t wanted = twin[client] < 5 ? NET_SHARE_GRANTED : NET_SHARE_IN_FLIGHT;
            ck_assert_int_eq (s_take (&shares, client + 1, step % 2, step), wanted);
            twin[client] += wanted == NET_SHARE_GRANTED;
        } else {
            uint64_t answered = dt_random_below (&random, twin[client] + 1);
            net_shares_give_back (&shares, client + 1, answered);
            twin[client] -= answered;
        }
    }
    net_shares_deinit (&shares);
}
END_TEST

// Of steady attempts, how many writes go through in some seconds.
static uint64_t s_writes (net_shares_t *shares, uint64_t client, int64_t from_ns, int seconds)
{
    uint64_t granted = 0;
    for (int64_t at = 0; at < seconds * SECOND; at += SECOND / 1000) {
        if (s_take (shares, client, true, from_ns + at) == NET_SHARE_GRANTED) {
            granted++;
            net_shares_give_back (shares, client, 1);
        }
    }
    return granted;
}

START_TEST (writes_flow_at_their_rate_behind_a_second_s_worth)
{
    net_shares_t shares;
    net_shares_init (&shares, &(net_share_limits_t){.writes_max = 50});
    ck_assert_uint_eq (s_writes (&shares, 1, 7 * SECOND, 10), 50 + 10 * 50 - 1);
    ck_assert_uint_eq (s_writes (&shares, 2, 7 * SECOND, 1), 50 + 50 - 1); // somebody else
    ck_assert_int_eq (s_take (&shares, 1, false, 17 * SECOND), NET_SHARE_GRANTED);
    ck_assert_uint_eq (s_writes (&shares, 1, 30 * SECOND, 1), 50 + 50 - 1); // after a rest
    net_shares_deinit (&shares);
}
END_TEST

START_TEST (clients_that_rest_take_no_memory)
{
    net_shares_t shares;
    net_shares_init (&shares, &(net_share_limits_t){.in_flight_max = 1, .writes_max = 1000});
    for (uint64_t client = 1; client <= 1000000; client++) {
        int64_t now_ns = (int64_t) client * (SECOND / 1000);
        ck_assert_int_eq (s_take (&shares, client, true, now_ns), NET_SHARE_GRANTED);
        net_shares_give_back (&shares, client, 1);
    }
    ck_assert_uint_le (shares.capacity, 64);
    net_shares_deinit (&shares);
}
END_TEST

START_TEST (what_nobody_answers_is_not_held_against_a_client)
{
    net_shares_t shares;
    net_shares_init (&shares, &(net_share_limits_t){.in_flight_max = 1});
    ck_assert_int_eq (s_take (&shares, 1, true, 0), NET_SHARE_GRANTED);
    ck_assert_int_eq (s_take (&shares, 1, true, 0), NET_SHARE_IN_FLIGHT);
    net_shares_forget (&shares);
    ck_assert_int_eq (s_take (&shares, 1, true, 0), NET_SHARE_GRANTED);
    net_shares_give_back (&shares, 1, 2); // the first was answered all the same
    ck_assert_int_eq (s_take (&shares, 1, true, 0), NET_SHARE_GRANTED);
    net_shares_deinit (&shares);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("net_shares");
    TCase *tcase = tcase_create ("shares");
    tcase_add_test (tcase, a_client_has_so_many_in_flight_and_no_more);
    tcase_add_test (tcase, writes_flow_at_their_rate_behind_a_second_s_worth);
    tcase_add_test (tcase, clients_that_rest_take_no_memory);
    tcase_add_test (tcase, what_nobody_answers_is_not_held_against_a_client);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
