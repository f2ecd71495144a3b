// One user of a gateway cannot use up a pool.

#include "dtkv/etcd/auth/etcd_password.h"
#include "tests/etcd/fake_service.h"
#include "tests/run_suite.h"

#define BYTES PROTOCOL_POOL_GATEWAY_BYTES
#define MIB   (INT64_C (1) << 20)

START_TEST (a_greedy_account_leaves_a_share_and_can_still_finish)
{
    etcd_shares_t shares;
    etcd_shares_init (&shares, 0);
    etcd_payer_t greedy = {etcd_shares_open (&shares, "greedy"), false};
    etcd_payer_t modest = {etcd_shares_open (&shares, "modest"), false};
    etcd_payer_t renews = {etcd_shares_open (&shares, "greedy"), true};
    etcd_shares_charge (&shares, greedy, BYTES, 767 * MIB);
    ck_assert (!etcd_shares_is_over (&shares, greedy, BYTES, 0));
    etcd_shares_charge (&shares, greedy, BYTES, 1233 * MIB); // One huge answer.
    etcd_shares_charge (&shares, modest, BYTES, 191 * MIB);
    ck_assert (etcd_shares_is_over (&shares, greedy, BYTES, 0));
    ck_assert (!etcd_shares_is_over (&shares, modest, BYTES, 0));
    ck_assert (!etcd_shares_is_over (&shares, renews, BYTES, 0));
    etcd_shares_charge (&shares, renews, BYTES, ETCD_FINISHING_BYTES);
    ck_assert (etcd_shares_is_over (&shares, renews, BYTES, 0));
    etcd_shares_charge (&shares, renews, BYTES, -ETCD_FINISHING_BYTES);
    etcd_shares_charge (&shares, greedy, BYTES, -2000 * MIB);
    etcd_shares_charge (&shares, modest, BYTES, -191 * MIB);
    etcd_account_assign (&greedy.account, NULL);
    etcd_account_assign (&modest.account, NULL);
    etcd_account_assign (&renews.account, NULL);
    ck_assert_ptr_null (shares.named);
    ck_assert_uint_eq (shares.counted[BYTES - ETCD_POOL_FIRST], 0);
}
END_TEST

// The token is the name.
static bool s_identify (etcd_gate_t *gate, const etcd_call_t *call, dt_buffer_t *name)
{
    (void) gate;
    dt_buffer_append (name, call->token, strlen (call->token) + 1);
    return true;
}

static void s_on_message (etcd_gate_t *gate, etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) gate;
    etcd_call_deliver (call, message, NULL);
}

static bool s_is_served (fake_service_t *service, const char *user)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "POST /v3/kv/range HTTP/1.1\r\nAuthorization: %s\r\n", user);
    dt_buffer_printf (&text, "Content-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}");
    fake_service_take (service, text.data, text.bytes);
    dt_buffer_clear (&text);
    fake_service_give (service, &text, MIB);
    const bool is_served = memmem (text.data, text.bytes, "200 OK", 6) != NULL;
    ck_assert (is_served || memmem (text.data, text.bytes, "too many requests", 17));
    dt_buffer_deinit (&text);
    return is_served;
}

START_TEST (only_the_user_that_is_over_a_share_is_refused)
{
    const protocol_pool_t pool = (protocol_pool_t) _i;
    etcd_gate_t gate = {.on_message = s_on_message, .identify = s_identify};
    fake_service_t service;
    fake_service_init (&service, etcd_http1_new);
    service.service.gate = &gate;
    etcd_payer_t greedy = {etcd_shares_open (&service.shares, "greedy"), false};
    const int64_t size = (int64_t) service.shares.size[pool - ETCD_POOL_FIRST];
    etcd_shares_charge (&service.shares, greedy, pool, size);
    ck_assert (!s_is_served (&service, "greedy"));
    ck_assert (s_is_served (&service, "modest"));
    etcd_shares_charge (&service.shares, greedy, pool, -size);
    ck_assert (s_is_served (&service, "greedy"));
    etcd_account_assign (&greedy.account, NULL);
    fake_service_deinit (&service);
    ck_assert_ptr_null (service.shares.named);
}
END_TEST

static void s_on_checked (void *count, const char *hash)
{
    (void) hash;
    ++*(size_t *) count;
}

START_TEST (a_flood_of_logins_under_one_name_does_not_delay_another)
{
    static const char hash[] = "$2a$08$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";
    tcp_loop_t *loop = tcp_loop_new (fake_env ());
    etcd_passwords_t *passwords = etcd_passwords_new (loop);
    size_t greedy = 0, modest = 0;
    while (etcd_password_hash (passwords, "greedy", "x", hash, s_on_checked, &greedy)) {
    }
    ck_assert_ptr_nonnull (
        etcd_password_hash (passwords, "modest", "x", hash, s_on_checked, &modest));
    while (modest == 0) {
        tcp_loop_turn (loop, 1000);
    }
    ck_assert_uint_lt (greedy, ETCD_PASSWORD_JOBS_MAX / 2); // It had three quarters waiting.
    etcd_passwords_destroy (&passwords);
    tcp_loop_destroy (&loop);
}
END_TEST

START_TEST (users_other_than_root_are_teams_and_all_their_leases_count)
{
    const protocol_pool_t leases = PROTOCOL_POOL_GATEWAY_LEASES;
    etcd_shares_t shares;
    etcd_shares_init (&shares, 0);
    etcd_account_t user = {.name = (char[]){"user a"}}, root = {.name = (char[]){"user root"}};
    ck_assert (!etcd_shares_is_team (&shares, &user));
    shares.has_teams = true;
    ck_assert (etcd_shares_is_team (&shares, &user));
    ck_assert (!etcd_shares_is_team (&shares, &root));
    ck_assert (!etcd_shares_is_team (&shares, &(etcd_account_t){.name = (char[]){"principal a"}}));
    ck_assert (!etcd_shares_is_team (&shares, &shares.strangers));
    ck_assert (!etcd_shares_is_team (&shares, NULL));
    ck_assert (!etcd_shares_is_over (&shares, (etcd_payer_t){0}, BYTES, 0));
    shares.size[leases - ETCD_POOL_FIRST] = 100;
    etcd_shares_charge (&shares, (etcd_payer_t){&root, false}, leases, 100);
    ck_assert_uint_eq (etcd_shares_of (&shares, &user, leases), 0);
    etcd_shares_charge (&shares, (etcd_payer_t){&root, false}, BYTES, 24 * MIB);
    ck_assert_uint_eq (etcd_shares_of (&shares, &user, BYTES), 750 * MIB);
}
END_TEST

START_TEST (unread_responses_of_others_count_against_the_memory_for_ranges)
{
    etcd_shares_t shares;
    etcd_shares_init (&shares, 1024 * MIB);
    etcd_account_t deaf = {0}, reader = {0};
    shares.payer.account = &reader;
    ck_assert_uint_eq (etcd_shares_response_bytes_max (&shares), 192 * MIB);
    etcd_shares_charge (&shares, (etcd_payer_t){&deaf, false}, BYTES, 500 * MIB);
    ck_assert (etcd_shares_may_read_on (&shares));
    etcd_shares_charge (&shares, shares.payer, PROTOCOL_POOL_GATEWAY_RANGE_BYTES, 12 * MIB);
    ck_assert (!etcd_shares_may_read_on (&shares));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_shares");
    TCase *tests = tcase_create ("shares");
    tcase_add_test (tests, a_greedy_account_leaves_a_share_and_can_still_finish);
    tcase_add_loop_test (tests, only_the_user_that_is_over_a_share_is_refused,
                         PROTOCOL_POOL_GATEWAY_CONNECTIONS, PROTOCOL_POOL_GATEWAY_RANGE_BYTES);
    tcase_add_test (tests, a_flood_of_logins_under_one_name_does_not_delay_another);
    tcase_add_test (tests, users_other_than_root_are_teams_and_all_their_leases_count);
    tcase_add_test (tests, unread_responses_of_others_count_against_the_memory_for_ranges);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
