// One etcd user cannot take all leases or watches that a node allows the gateway.

#include <string.h>

#include "dtkv/etcd/api/etcd_feed.h"
#include "dtkv/etcd/api/etcd_lease.h"
#include "dtkv/etcd/rpc/etcd_shares.h"
#include "tests/client/node_fixture.h"
#include "tests/etcd/fake_service.h"
#include "tests/run_suite.h"
#include "transport/tcp/tcp_loop_run.h"

enum { PENDING = -1, WATCH_BYTES = PROTOCOL_POOL_GATEWAY_WATCH_BYTES - ETCD_POOL_FIRST };

static dt_server_t *s_node;
static tcp_loop_t *s_loop;
static etcd_store_t *s_store;
static etcd_account_t *s_alice, *s_bob, *s_root;
static int s_code;
static bool s_names_share; // Of the last answer.

static int s_wait (void)
{
    while (s_code == PENDING) {
        tcp_loop_turn (s_loop, 10);
    }
    return s_code;
}

static void s_on_answer (void *user, const dt_result_t *result)
{
    (void) user;
    s_code = result->code;
    s_names_share = result->message.bytes &&
                    memmem (result->message.data, result->message.bytes, "gateway-", 8);
}

static void s_on_opened (void *user, const dt_result_t *result, int64_t id)
{
    (void) id;
    s_on_answer (user, result);
}

static int s_grant (etcd_account_t *owner, int64_t id)
{
    s_code = PENDING;
    etcd_lease_open (s_store, owner, id, 3600, s_on_opened, NULL);
    return s_wait ();
}

static void s_revoke (int64_t id)
{
    s_code = PENDING;
    ETCD_STORE_ASK (s_store, s_on_answer, NULL, dt_client_session_close_async,
                    etcd_store_session (id), NULL);
    ck_assert_int_eq (s_wait (), 0);
}

static void s_setup (void)
{
    s_node = node_fixture_start ("sessions-max", "16");
    const etcd_store_options_t options = {.endpoints = dt_server_endpoint (s_node),
                                          .root = "etcd",
                                          .client_url = "",
                                          .is_small = true,
                                          .env = fake_env ()};
    char error[200] = "";
    s_loop = tcp_loop_new (options.env);
    ck_assert_int_eq (etcd_store_open (&s_store, s_loop, &options, error, sizeof error), 0);
    etcd_shares_t *shares = etcd_store_shares (s_store);
    shares->has_teams = true;
    s_alice = etcd_shares_open (shares, ETCD_ACCOUNT_USER "alice");
    s_bob = etcd_shares_open (shares, ETCD_ACCOUNT_USER "bob");
    s_root = etcd_shares_open (shares, ETCD_ACCOUNT_USER "root");
    ck_assert_int_eq (s_grant (s_root, 100), 0); // Now the gateway knows the node's limits.
}

static void s_teardown (void)
{
    etcd_account_assign (&s_alice, NULL);
    etcd_account_assign (&s_bob, NULL);
    etcd_account_assign (&s_root, NULL);
    etcd_store_close (&s_store);
    tcp_loop_destroy (&s_loop);
    node_fixture_end (&s_node);
}

START_TEST (a_user_gets_its_share_of_leases_and_pays_only_for_those_that_exist)
{
    ck_assert_int_eq (s_grant (s_alice, 100), DT_SESSION_EXISTS);
    for (int id = 1; id <= 12; id++) {
        ck_assert_int_eq (s_grant (s_alice, id), 0);
    }
    ck_assert_int_eq (s_grant (s_alice, 13), DT_TOO_MANY_SESSIONS);
    ck_assert (s_names_share);
    s_revoke (1);
    ck_assert_int_eq (s_grant (s_alice, 13), 0);
    s_revoke (2);
    ck_assert_int_eq (s_grant (s_bob, 2), 0);
    ck_assert_int_eq (s_grant (s_alice, 14), 0);
    ck_assert_int_eq (s_grant (s_alice, 15), DT_TOO_MANY_SESSIONS);
}
END_TEST

static void s_on_lost (etcd_reader_t *reader, int64_t compacted, int code, const char *limit)
{
    (void) compacted;
    ck_assert_ptr_eq (reader->owner, s_alice);
    s_code = code;
    s_names_share = strstr (limit, "gateway-");
}

static void s_join (etcd_reader_t *reader, etcd_account_t *owner, const char *key)
{
    static const etcd_reader_calls_t calls = {.lost = s_on_lost};
    *reader = (etcd_reader_t){.calls = &calls, .owner = owner};
    etcd_feed_join (s_store, reader, &(etcd_feed_range_t){.key = {1, (uint8_t *) key}}, 1000);
}

START_TEST (a_user_at_its_share_of_watches_opens_none_and_hinders_nobody)
{
    etcd_store_shares (s_store)->size[WATCH_BYTES] = 12000; // A share has space for one.
    etcd_reader_t readers[5];
    s_code = PENDING;
    s_join (&readers[0], s_alice, "a");
    s_join (&readers[1], s_alice, "b");
    s_join (&readers[2], s_bob, "b");
    s_join (&readers[3], s_root, "c");
    s_join (&readers[4], s_alice, "c"); // Joining costs nothing.
    ck_assert_int_eq (s_wait (), DT_TOO_MANY_WATCHES);
    ck_assert (s_names_share);
    for (int i = 0; i < 5; i++) {
        ck_assert_int_eq (readers[i].feed == NULL, i == 1);
        etcd_feed_leave (&readers[i]);
    }
    ck_assert_uint_eq (etcd_store_shares (s_store)->used[WATCH_BYTES], 0);
}
END_TEST

START_TEST (root_is_not_limited_to_a_share_of_leases)
{
    for (int id = 1; id <= 13; id++) {
        ck_assert_int_eq (s_grant (s_root, id), 0);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_teams");
    TCase *tcase = tcase_create ("shares");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_user_gets_its_share_of_leases_and_pays_only_for_those_that_exist);
    tcase_add_test (tcase, a_user_at_its_share_of_watches_opens_none_and_hinders_nobody);
    tcase_add_test (tcase, root_is_not_limited_to_a_share_of_leases);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
