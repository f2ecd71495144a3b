// What one client may take of a node: against a naive twin, and at its bounds.

#include <check.h>
#include <stdlib.h>

#include "base/dt_random.h"
#include "tests/run_suite.h"
#include "transport/net/net_common.h"
#include "transport/protocol/protocol_operation.h"

#define SECOND INT64_C (1000000000)

static int64_t s_time_ns;
static net_common_t s_common;

static int64_t s_now_ns (const dt_env_t *env)
{
    (void) env;
    return s_time_ns;
}

static void s_begin (net_share_limits_t limits)
{
    static const dt_env_t env = {.now_ns = s_now_ns};
    net_common_init (&s_common, &env, &(net_limits_t){.shares = limits});
}

static bool s_take_as (net_applicant_t who, net_class_t of_class)
{
    dt_buffer_t why = {0};
    who.why = &why;
    const bool is_admitted = net_common_take (&s_common, &who, of_class);
    dt_buffer_deinit (&why);
    return is_admitted;
}

static bool s_take (uint64_t client, bool write, int64_t now_ns)
{
    s_time_ns = now_ns;
    return s_take_as ((net_applicant_t){.owner = client, .is_write = write}, NET_CLASS_WORK);
}

static void s_give_back (uint64_t client, uint64_t requests)
{
    net_common_give_back (&s_common, &(net_use_t){client, NET_CLASS_WORK, .amount = requests});
}

// How many requests are admitted, if each is answered at once or if none is.
static uint64_t s_flood (net_applicant_t who, net_class_t of_class, bool is_answered)
{
    uint64_t count = 0;
    for (; s_take_as (who, of_class); count++) {
        net_common_give_back (&s_common,
                              &(net_use_t){who.owner, of_class, is_answered, .key = who.key});
    }
    return count;
}

START_TEST (waits_and_upkeep_have_shares_of_their_own)
{
    s_begin ((net_share_limits_t){.in_flight_max = 1});
    const net_applicant_t alice = {.owner = 1}, bob = {.owner = 2};
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_WAIT, false), 49152);
    ck_assert_uint_eq (s_flood (bob, NET_CLASS_WAIT, false), 12288);
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_WORK, false), 1);
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_RELEASE, false), 1536);
    ck_assert_uint_eq (
        s_flood ((net_applicant_t){.owner = 2, .body_bytes = 8192}, NET_CLASS_RELEASE, false), 42);
    for (uint64_t owner = 1; owner < 20; owner++) {
        ck_assert_uint_gt (s_flood ((net_applicant_t){.owner = owner}, NET_CLASS_RENEWAL, false),
                           0);
    }
    net_common_deinit (&s_common);
}
END_TEST

START_TEST (upkeep_passes_a_rate_limit_but_not_without_bound)
{
    s_begin ((net_share_limits_t){.writes_max = 10});
    const net_applicant_t alice = {.owner = 1, .is_write = true};
    const net_applicant_t on_credit = {.owner = 1, .is_write = true, .is_on_credit = true};
    s_time_ns = SECOND;
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_WORK, true), 10);
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_RELEASE, true), 2010);
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_RENEWAL, true), 20010);
    ck_assert_uint_eq (s_flood (on_credit, NET_CLASS_RELEASE, true), 100);
    s_time_ns += 10 * SECOND;
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_WORK, true), 0);
    s_time_ns += SECOND;
    ck_assert_uint_eq (s_flood (alice, NET_CLASS_WORK, true), 10);
    net_common_deinit (&s_common);
}
END_TEST

// In each millisecond a put comes first, and so gets all that the rate allows.
START_TEST (takes_get_a_third_of_a_rate_and_one_place_beside_a_flood)
{
    s_begin ((net_share_limits_t){.in_flight_max = 2, .writes_max = 30});
    const net_applicant_t put = {.owner = 1, .is_write = true};
    const net_applicant_t take = {.owner = 1, .is_write = true, .has_turn = true};
    s_time_ns = SECOND;
    ck_assert_uint_eq (s_flood (put, NET_CLASS_WORK, false), 2);
    ck_assert_uint_eq (s_flood (take, NET_CLASS_WORK, false), 1);
    s_give_back (1, 3);
    uint64_t puts = 0, takes = 0;
    for (int ms = -5000; ms < 10000; ms++, s_time_ns += SECOND / 1000) {
        puts += s_flood (put, NET_CLASS_WORK, true) * (ms >= 0);
        takes += s_flood (take, NET_CLASS_WORK, true) * (ms >= 0);
    }
    ck_assert_uint_eq (takes, 100);
    ck_assert_uint_eq (puts, 200);
    net_common_deinit (&s_common);
}
END_TEST

// HTTP renews a key in this way.
START_TEST (a_transaction_that_renews_a_key_is_on_credit)
{
    const uint8_t body[] = {0x92, 0x90, 0x91, 0x92, PROTOCOL_UPDATE_TTL, 0x92, 0xa1, 'k', 100};
    const protocol_request_t request = {.operation = PROTOCOL_TRANSACTION,
                                        .body = {body, sizeof body}};
    ck_assert (net_class_claim (&request).is_on_credit);
}
END_TEST

// Releases decided log entries by the formula on the right.
START_TEST (the_share_of_kept_replies_is_the_released_one)
{
    for (uint64_t all = 0; all <= 64; all++) {
        for (uint64_t total = 0; total <= 80; total++) {
            for (uint64_t used = 0; used <= total; used++) {
                const uint64_t share =
                    protocol_ledger_share (PROTOCOL_POOL_KEPT_BYTES, all - all / 4, total, used);
                if ((used < share) != (total + used < all - all / 4)) {
                    ck_abort_msg ("%d of %d, and %d in all", (int) used, (int) total, (int) all);
                }
            }
        }
    }
}
END_TEST

START_TEST (a_client_has_so_many_in_flight_and_no_more)
{
    enum { CLIENTS = 300 };
    uint64_t twin[CLIENTS] = {0};
    dt_random_t random;
    dt_random_init (&random, 77);
    s_begin ((net_share_limits_t){.in_flight_max = 5});
    for (int64_t step = 0; step < 100000; step++) {
        uint64_t client = dt_random_below (&random, CLIENTS);
        if (dt_random_chance (&random, 1, 2)) {
            const bool wanted = twin[client] < 5;
            ck_assert_int_eq (s_take (client + 1, step % 2, step), wanted);
            twin[client] += wanted;
        } else {
            uint64_t answered = dt_random_below (&random, twin[client] + 1);
            s_give_back (client + 1, answered);
            twin[client] -= answered;
        }
    }
    net_common_deinit (&s_common);
}
END_TEST

// Of steady attempts, how many writes go through in some seconds.
static uint64_t s_writes (uint64_t client, int64_t from_ns, int seconds)
{
    uint64_t granted = 0;
    for (int64_t at = 0; at < seconds * SECOND; at += SECOND / 1000) {
        if (s_take (client, true, from_ns + at)) {
            granted++;
            s_give_back (client, 1);
        }
    }
    return granted;
}

START_TEST (writes_flow_at_their_rate_behind_a_second_s_worth)
{
    s_begin ((net_share_limits_t){.writes_max = 50});
    ck_assert_uint_eq (s_writes (1, 7 * SECOND, 10), 50 + 10 * 50 - 1);
    ck_assert_uint_eq (s_writes (2, 7 * SECOND, 1), 50 + 50 - 1); // somebody else
    ck_assert_int_eq (s_take (1, false, 17 * SECOND), true);
    ck_assert_uint_eq (s_writes (1, 30 * SECOND, 1), 50 + 50 - 1); // after a rest
    net_common_deinit (&s_common);
}
END_TEST

START_TEST (clients_that_rest_take_no_memory)
{
    s_begin ((net_share_limits_t){.in_flight_max = 1, .writes_max = 1000});
    for (uint64_t client = 1; client <= 1000000; client++) {
        int64_t now_ns = (int64_t) client * (SECOND / 1000);
        ck_assert_int_eq (s_take (client, true, now_ns), true);
        s_give_back (client, 1);
    }
    ck_assert_uint_le (s_common.shares.capacity, 64);
    net_common_deinit (&s_common);
}
END_TEST

START_TEST (what_nobody_answers_is_not_held_against_a_client)
{
    s_begin ((net_share_limits_t){.in_flight_max = 1});
    ck_assert_int_eq (s_take (1, true, 0), true);
    ck_assert_int_eq (s_take (1, true, 0), false);
    net_common_forget_shares (&s_common);
    ck_assert_int_eq (s_take (1, true, 0), true);
    s_give_back (1, 2); // the first was answered all the same
    ck_assert_int_eq (s_take (1, true, 0), true);
    net_common_deinit (&s_common);
}
END_TEST

START_TEST (a_used_up_credit_stops_takes_but_no_read)
{
    s_begin ((net_share_limits_t){.writes_max = 10});
    (void) s_flood ((net_applicant_t){.owner = 1, .is_write = true, .is_on_credit = true},
                    NET_CLASS_RELEASE, true);
    ck_assert (!s_take_as ((net_applicant_t){.owner = 1, .is_write = true, .has_turn = true},
                           NET_CLASS_WORK));
    ck_assert (s_take_as ((net_applicant_t){.owner = 1, .is_on_credit = true}, NET_CLASS_RELEASE));
    net_common_deinit (&s_common);
}
END_TEST

START_TEST (each_key_of_a_principal_has_the_rate_of_the_setting)
{
    s_begin ((net_share_limits_t){.writes_max = 10});
    for (uint64_t key = 2; key < 5; key++) {
        const net_applicant_t host = {.owner = 1, .is_write = true, .key = key};
        ck_assert_uint_eq (s_flood (host, NET_CLASS_WORK, true), 10);
    }
    net_common_deinit (&s_common);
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
    tcase_add_test (tcase, waits_and_upkeep_have_shares_of_their_own);
    tcase_add_test (tcase, upkeep_passes_a_rate_limit_but_not_without_bound);
    tcase_add_test (tcase, a_transaction_that_renews_a_key_is_on_credit);
    tcase_add_test (tcase, takes_get_a_third_of_a_rate_and_one_place_beside_a_flood);
    tcase_add_test (tcase, the_share_of_kept_replies_is_the_released_one);
    tcase_add_test (tcase, a_used_up_credit_stops_takes_but_no_read);
    tcase_add_test (tcase, each_key_of_a_principal_has_the_rate_of_the_setting);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
