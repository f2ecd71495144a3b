// The pools of a node's client port: each limit refuses at its bound, and only the client that is there.

#include <check.h>
#include <string.h>

#include "tests/run_suite.h"
#include "transport/net/net_admit.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/zap_rules.h"

// Renewals and releases have 4 MiB of request-bytes to themselves.
enum { MIB = 1 << 20, REQUEST_BYTES = 32 * MIB, REPLY_BYTES = 80000, CONNECTIONS = 16 };
enum { ALICE = 10, BOB, CAROL, REFUSED = -1 };

#define WAITING_READ "\x94\xa1q\x01\x01\x64"

static client_accounts_t *s_accounts;
static net_common_t s_common;
static net_t s_net;
static net_client_t s_client; // As of the last request.
static protocol_request_t s_request;
static protocol_own_limits_t s_own; // Alice's, which count if they are set before she comes.

static int64_t s_now_ns (const dt_env_t *env)
{
    (void) env;
    return 1;
}

static client_principal_t s_principal (const void *names, uint64_t who)
{
    return (client_principal_t){{(const uint8_t *) names + who % 5, 1},
                                who == ALICE ? &s_own : NULL};
}

static void s_setup (void)
{
    static const dt_env_t env = {.now_ns = s_now_ns};
    static transport_port_t port;
    s_own = (protocol_own_limits_t){0};
    s_accounts = client_accounts_new (
        (const uint64_t[PROTOCOL_POOLS_OF_PORTS]){[PROTOCOL_POOL_CONNECTIONS] = CONNECTIONS,
                                                  [PROTOCOL_POOL_REQUEST_BYTES] = REQUEST_BYTES,
                                                  [PROTOCOL_POOL_REPLY_BYTES] = REPLY_BYTES});
    client_accounts_set (s_accounts, s_principal, "abcde");
    net_common_init (&s_common, &env, &(net_limits_t){.in_flight_max = 16000});
    s_common.pools.accounts = s_accounts;
    s_net = (net_t){.common = &s_common, .options.port = &port, .request = &s_request};
}

static void s_teardown (void)
{
    actor_message_t *replies = (actor_message_t *) s_net.replies;
    actor_message_free (&replies);
    dt_buffer_deinit (&s_net.why);
    net_common_deinit (&s_common);
    client_accounts_destroy (&s_accounts);
}

static client_account_t *s_account (uint64_t who)
{
    return client_accounts_find (s_accounts, who);
}

// Returns the class in which the request counts, or REFUSED. It is never answered.
static int s_admit (uint64_t who, uint32_t operation, const char *body)
{
    static net_served_t group;
    s_client = (net_client_t){.who = who};
    s_net.account = s_account (who);
    s_request = (protocol_request_t){.operation = operation,
                                     .body = {(const uint8_t *) body, strlen (body)}};
    const uint16_t kind = protocol_is (operation, PROTOCOL_KIND_WRITE) ? NET_WRITE : NET_READ;
    if (!net_admit (&s_net, &group, kind, &s_client)) {
        return REFUSED;
    }
    net_count_in_flight (&s_net, &group, 1);
    return s_client.terms.of_class;
}

static bool s_charge (uint64_t who, size_t bytes)
{
    ck_assert_int_ne (s_admit (who, PROTOCOL_GET, ""), REFUSED);
    return net_charge (&s_net, &s_client,
                       &(protocol_request_t){.body.bytes = bytes - NET_CHARGED_BYTES_MORE});
}

static int s_fill (uint64_t who)
{
    int mebibytes = 0;
    while (mebibytes < 100 && s_charge (who, MIB)) {
        mebibytes++;
    }
    return mebibytes;
}

static bool s_said (const char *text)
{
    return s_net.why.bytes > 0 && strstr ((const char *) s_net.why.data, text);
}

START_TEST (a_share_is_a_part_of_what_the_others_leave)
{
    ck_assert_uint_eq (protocol_ledger_share (PROTOCOL_POOL_CONNECTIONS, 100, 30, 30), 75);
    ck_assert_uint_eq (protocol_ledger_share (PROTOCOL_POOL_CONNECTIONS, 100, 50, 30), 60);
    ck_assert_uint_eq (protocol_ledger_share (PROTOCOL_POOL_CONNECTIONS, 100, 20, 30), 75);
    ck_assert_uint_eq (protocol_ledger_share (PROTOCOL_POOL_CONNECTIONS, 100, 200, 30), 0);
    ck_assert_uint_eq (protocol_ledger_share (PROTOCOL_POOL_HTTP_WATCHES, 100, 50, 30), 80);
    ck_assert_int_eq (protocol_pool_find ("waits", 5), PROTOCOL_POOL_WAITS);
    ck_assert_int_eq (protocol_pool_find ("waits", 4), PROTOCOL_POOLS);
}
END_TEST

START_TEST (request_bytes_end_at_a_share_and_leave_space_for_upkeep)
{
    s_own.values[PROTOCOL_POOL_REQUEST_BYTES] = REQUEST_BYTES; // A limit does not raise a share.
    ck_assert_int_eq (s_fill (ALICE), 24);
    ck_assert (s_said ("its share of request-bytes, which is 25165824 bytes"));
    ck_assert_int_eq (s_fill (BOB), 4);
    ck_assert (!s_charge (CAROL, 1000) && s_said ("memory-max"));
    ck_assert_int_ne (s_admit (CAROL, PROTOCOL_TAKE_READ, WAITING_READ), NET_CLASS_WAIT);
    ck_assert (s_client.terms.may_not_wait);
    (void) s_admit (ZAP_ADMINISTRATOR, PROTOCOL_TAKE_READ, WAITING_READ);
    ck_assert (!s_client.terms.may_not_wait);
    ck_assert_int_eq (s_admit (ALICE, PROTOCOL_LOCK_RENEW, ""), NET_CLASS_RENEWAL);
    ck_assert (s_client.terms.overtakes && !s_client.terms.may_not_wait);
    net_common_give_back (&s_common, &(net_use_t){.owner = BOB, .bytes = MIB});
    ck_assert_int_eq (s_fill (CAROL), 1);
}
END_TEST

START_TEST (an_own_limit_on_bytes_lets_one_large_request_pass_and_a_refusal_keeps_nothing)
{
    s_own.values[PROTOCOL_POOL_REQUEST_BYTES] = 3000;
    net_common_renew_accounts (&s_common, true);
    ck_assert (s_charge (ALICE, MIB));
    ck_assert (!s_charge (ALICE, 1000) && s_said ("its limit `request-bytes`, which is 3000"));
    ck_assert_uint_eq (s_common.shares.all.amounts[NET_CLASS_WORK], 1);
    ck_assert_uint_eq (s_common.shares.all.bytes, MIB);
}
END_TEST

START_TEST (waits_take_their_memory_from_request_bytes)
{
    int waits = 0;
    while (s_admit (ALICE, PROTOCOL_TAKE_READ, WAITING_READ) == NET_CLASS_WAIT) {
        waits++;
    }
    ck_assert_int_eq (waits, 12 * 1024);
    ck_assert_int_eq (s_fill (BOB), 15);
}
END_TEST

START_TEST (the_last_places_in_flight_are_for_modest_clients_and_upkeep_needs_none)
{
    ck_assert (s_charge (ALICE, MIB));
    s_net.others_in_flight = 15000;
    ck_assert (!s_charge (ALICE, 1000) && s_said ("in-flight-max"));
    ck_assert (s_charge (BOB, 1000));
    s_net.others_in_flight = 16000 - 3;
    ck_assert_int_eq (s_admit (CAROL, PROTOCOL_GET, ""), REFUSED);
    ck_assert_int_eq (s_admit (CAROL, PROTOCOL_SETTLE, ""), NET_CLASS_RELEASE);
    net_common_adjust (&s_common, &(net_limits_t){.in_flight_max = 1000});
    s_net.others_in_flight = 990;
    ck_assert (s_charge (ALICE, 1000)); // A small limit has no such places.
}
END_TEST

START_TEST (own_limits_replace_the_settings_and_the_administrator_has_none)
{
    const protocol_pool_t pool = _i ? PROTOCOL_POOL_WRITES : PROTOCOL_POOL_IN_FLIGHT;
    s_own.values[pool] = 2;
    ck_assert_int_eq (s_admit (CAROL, PROTOCOL_PUT, ""), NET_CLASS_UNCOUNTED);
    net_common_adjust (&s_common,
                       &(net_limits_t){.shares = {.in_flight_max = !_i, .writes_max = _i == 1},
                                       .in_flight_max = 100});
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq (s_admit (ZAP_ADMINISTRATOR, PROTOCOL_PUT, ""), NET_CLASS_UNCOUNTED);
        ck_assert_int_eq (s_admit (BOB, PROTOCOL_PUT, ""), i < 1 ? NET_CLASS_WORK : REFUSED);
        ck_assert_int_eq (s_said ("(client-"), i >= 1);
        ck_assert_int_eq (s_admit (ALICE, PROTOCOL_PUT, ""), i < 2 ? NET_CLASS_WORK : REFUSED);
    }
    ck_assert (s_said ("its limit") && s_said (protocol_ledger[pool].name));
    ck_assert_int_eq (s_admit (BOB, PROTOCOL_GET, ""), _i ? NET_CLASS_WORK : REFUSED);
    ck_assert_int_eq (s_admit (BOB, PROTOCOL_TAKE, ""), NET_CLASS_WORK);
    ck_assert_int_eq (s_admit (BOB, PROTOCOL_TAKE, ""), REFUSED);
}
END_TEST

START_TEST (upkeep_beyond_its_share_is_work_and_only_a_little_is_assured)
{
    for (uint64_t who = 100; who < 120; who++) {
        int count = 0;
        while (count < 2000 && s_admit (who, PROTOCOL_SETTLE, "") == NET_CLASS_RELEASE) {
            count++;
        }
        ck_assert (count > 0 && count < 2000);
    }
    ck_assert (!net_common_take (&s_common, &(net_applicant_t){.owner = BOB, .body_bytes = 4096},
                                 NET_CLASS_RELEASE));
}
END_TEST

static const struct {
    uint32_t operation;
    const char body[16];
    net_claim_t claim;
} s_claims[] = {
    {PROTOCOL_LOCK, "", {.upkeep = NET_CLASS_WORK, .has_turn = true}},
    {PROTOCOL_SESSION_OPEN, "", {.upkeep = NET_CLASS_WORK, .has_turn = true}},
    {PROTOCOL_UPDATE_TTL, "", {.upkeep = NET_CLASS_RELEASE, .is_on_credit = true}},
    {PROTOCOL_BATCH_REMOVE, "\x91\x90", {.upkeep = NET_CLASS_RELEASE}},
    {PROTOCOL_BATCH_REMOVE, "\x91\x91\xa1k", {.upkeep = NET_CLASS_WORK}},
    {PROTOCOL_GUARDED, "\x93\x90\xcc\x94\x90", {.upkeep = NET_CLASS_RELEASE}},
    {PROTOCOL_TRANSACTION, "\x92\x90\x91\x92\x06\x90", {.upkeep = NET_CLASS_WORK}},
    {PROTOCOL_TRANSACTION,
     "\x92\x90\x91\x92\xcc\x94\x90",
     {.upkeep = NET_CLASS_RELEASE, .is_on_credit = true}},
    {PROTOCOL_PUT, "\x92\x90\x91\x92\xcc\x94\x90", {.upkeep = NET_CLASS_WORK}},
    {PROTOCOL_TOPIC_READ,
     "\x96\xa1t\xc0\xc0\xc0\xc0\x64",
     {.may_wait = true, .upkeep = NET_CLASS_WORK}},
    {PROTOCOL_TOPIC_READ, "\x95\xa1t\x01\x01\x01\x01", {.upkeep = NET_CLASS_WORK}},
};
enum { CLAIMS = sizeof s_claims / sizeof *s_claims };

START_TEST (a_request_claims_only_the_pools_of_what_it_does)
{
    (void) s_admit (ALICE, s_claims[_i].operation, s_claims[_i].body);
    const net_claim_t claim = net_class_claim (&s_request), wanted = s_claims[_i].claim;
    ck_assert_int_eq (claim.upkeep, wanted.upkeep);
    ck_assert_int_eq (claim.may_wait, wanted.may_wait);
    ck_assert_int_eq (claim.is_on_credit, wanted.is_on_credit);
    ck_assert_int_eq (claim.has_turn, wanted.has_turn);
}
END_TEST

START_TEST (a_client_keeps_its_bytes_and_its_debt_while_the_table_grows)
{
    const net_rate_t rate = {NET_CLASS_WORK, 1, 0};
    ck_assert (s_charge (ALICE, MIB));
    ck_assert (net_shares_pay (&s_common.shares, BOB, &rate, 1));
    for (uint64_t who = 100; who < 200; who++) {
        ck_assert (s_charge (who, 1000));
    }
    ck_assert_uint_eq (net_shares_find (&s_common.shares, ALICE)->bytes, MIB);
    ck_assert (!net_shares_pay (&s_common.shares, BOB, &rate, 1));
}
END_TEST

// What becomes of a frame for Alice with one value. A push answers no request.
static const char *s_send (uint32_t bytes, net_reply_frame_t frame)
{
    static const uint8_t value[REPLY_BYTES];
    dt_buffer_t body = {0};
    msgpack_write_bin (&body, value, bytes);
    protocol_reply_write (&frame.frame,
                          &(protocol_reply_t){.id = 1, .body = {body.data, body.bytes}});
    const bool is_sent = net_admit_replies (&s_net, s_account (ALICE), &frame);
    const char *fate = !is_sent ? "dropped" : frame.frame.bytes < bytes ? "shortened" : "whole";
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&frame.frame);
    return fate;
}

START_TEST (only_jobs_and_pushes_exceed_a_share_of_reply_bytes_and_only_a_little)
{
    const net_reply_frame_t read = {.replies = 1}, jobs = {.replies = 1, .has_jobs = true},
                            push = {0};
    ck_assert_str_eq (s_send (75000, read), "whole");
    client_accounts_add (s_accounts, s_account (ALICE), PROTOCOL_POOL_REPLY_BYTES, 10000);
    ck_assert_str_eq (s_send (49000, read), "whole");
    ck_assert_str_eq (s_send (51000, read), "shortened");
    ck_assert_str_eq (s_send (59000, jobs), "whole");
    ck_assert_str_eq (s_send (61000, jobs), "shortened");
    ck_assert_str_eq (s_send (59000, push), "whole");
    ck_assert_str_eq (s_send (61000, push), "dropped");
    ck_assert_uint_eq (s_net.counters.replies_lost, 3);
}
END_TEST

static client_verdict_t s_connect (uint64_t who, int count)
{
    const client_verdict_t verdict = client_accounts_judge (
        s_accounts, s_account (who), PROTOCOL_POOL_CONNECTIONS, (uint64_t) count);
    client_accounts_add (s_accounts, s_account (who), PROTOCOL_POOL_CONNECTIONS,
                         verdict == CLIENT_FITS ? count : 0);
    return verdict;
}

START_TEST (an_account_is_refused_at_its_limit_at_its_share_and_when_the_pool_is_full)
{
    s_own.values[PROTOCOL_POOL_CONNECTIONS] = 3;
    ck_assert_int_eq (s_connect (ALICE, 4), CLIENT_FITS);
    ck_assert_int_eq (s_connect (ALICE, 1), CLIENT_OVER_OWN_LIMIT);
    ck_assert_int_eq (s_connect (BOB, 8), CLIENT_FITS);
    ck_assert_int_eq (s_connect (BOB, 1), CLIENT_FITS);
    ck_assert_int_eq (s_connect (BOB, 1), CLIENT_OVER_SHARE);
    client_accounts_update (s_accounts, &(client_principal_t){.name = {(const uint8_t *) "a", 1}},
                            true);
    ck_assert_int_eq (s_connect (ALICE, 1), CLIENT_FITS);
    ck_assert_int_eq (s_connect (CAROL, 3), CLIENT_OVER_POOL);
    ck_assert_ptr_null (s_account (ZAP_ADMINISTRATOR));
    ck_assert_int_eq (s_connect (ZAP_ADMINISTRATOR, 3), CLIENT_OVER_POOL);
    ck_assert_int_eq (s_connect (CAROL, 2), CLIENT_FITS);
    ck_assert_int_eq (client_accounts_judge (s_accounts, NULL, PROTOCOL_POOL_HTTP_KEYS, MIB),
                      CLIENT_FITS);
}
END_TEST

START_TEST (the_administrators_upkeep_has_no_rate)
{
    net_common_adjust (&s_common, &(net_limits_t){.shares.writes_max = 1});
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq (s_admit (ZAP_ADMINISTRATOR, PROTOCOL_UPDATE_TTL, ""), NET_CLASS_RELEASE);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("net_admit");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_share_is_a_part_of_what_the_others_leave);
    tcase_add_test (tcase, request_bytes_end_at_a_share_and_leave_space_for_upkeep);
    tcase_add_test (tcase,
                    an_own_limit_on_bytes_lets_one_large_request_pass_and_a_refusal_keeps_nothing);
    tcase_add_test (tcase, waits_take_their_memory_from_request_bytes);
    tcase_add_test (tcase, the_last_places_in_flight_are_for_modest_clients_and_upkeep_needs_none);
    tcase_add_loop_test (tcase, own_limits_replace_the_settings_and_the_administrator_has_none, 0,
                         2);
    tcase_add_test (tcase, upkeep_beyond_its_share_is_work_and_only_a_little_is_assured);
    tcase_add_loop_test (tcase, a_request_claims_only_the_pools_of_what_it_does, 0, CLAIMS);
    tcase_add_test (tcase, a_client_keeps_its_bytes_and_its_debt_while_the_table_grows);
    tcase_add_test (tcase, only_jobs_and_pushes_exceed_a_share_of_reply_bytes_and_only_a_little);
    tcase_add_test (tcase,
                    an_account_is_refused_at_its_limit_at_its_share_and_when_the_pool_is_full);
    tcase_add_test (tcase, the_administrators_upkeep_has_no_rate);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
