// The shares of leases, with a store whose look-ups the test answers one by one.

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/etcd/store/etcd_lease_shares.h"
#include "dtkv/etcd/store/etcd_store_internal.h"
#include "tests/run_suite.h"

enum { LEASES = PROTOCOL_POOL_GATEWAY_LEASES - ETCD_POOL_FIRST };
enum { SESSIONS_MAX = 200, SHARE = 150, AT_ONCE = 128, LOOKUPS_MAX = 3 * SESSIONS_MAX };

typedef struct {
    etcd_lease_claim_t claim; // first
    enum { WAITING, ALLOWED, REFUSED } state;
} s_request_t;

static struct {
    etcd_store_done_t *done;
    void *user;
    uint64_t id;
} s_lookups[LOOKUPS_MAX];

static size_t s_asked, s_answered;
static int s_limits_code;
static etcd_store_t s_store;
static etcd_account_t *s_alice, *s_bob;

// --- in place of the store and its client --------------------------------------------------------

etcd_shares_t *etcd_store_shares (const etcd_store_t *self)
{
    return &self->home->shares;
}

dt_client_t *etcd_store_client (etcd_store_t *self)
{
    return self->client;
}

uint64_t etcd_store_session (int64_t lease)
{
    return (uint64_t) lease;
}

etcd_store_ask_t *etcd_store_ask (etcd_store_t *self, etcd_store_done_t *done, void *user)
{
    (void) self;
    ck_assert_uint_lt (s_asked, LOOKUPS_MAX);
    s_lookups[s_asked].done = done;
    s_lookups[s_asked].user = user;
    return NULL;
}

void etcd_store_asked (etcd_store_ask_t *ask, int rc)
{
    (void) ask, (void) rc;
    s_asked++;
}

void etcd_store_answered (void *ask, const dt_result_t *result)
{
    (void) ask, (void) result;
}

int dt_client_session_get_async (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                 uint32_t items_max, const dt_call_options_t *options,
                                 dt_callback_t *callback, void *user)
{
    (void) self, (void) after, (void) items_max, (void) options, (void) callback, (void) user;
    s_lookups[s_asked].id = session_id;
    return 0;
}

int dt_client_limits (dt_client_t *self, dt_limits_t *limits)
{
    ck_assert_ptr_nonnull (self);
    limits->sessions_max = SESSIONS_MAX;
    return s_limits_code;
}

// --- the tests -----------------------------------------------------------------------------------

// Answer the look-ups until there have been `total`. Only that of the lease `id` gets `code`.
static void s_answer (size_t total, uint64_t id, int code)
{
    for (; s_answered < total; s_answered++) {
        ck_assert_uint_lt (s_answered, s_asked);
        const dt_result_t result = {.code = s_lookups[s_answered].id == id ? code : 0};
        s_lookups[s_answered].done (s_lookups[s_answered].user, &result);
    }
}

static void s_on_decided (etcd_lease_claim_t *claim, bool is_allowed)
{
    s_request_t *request = (s_request_t *) claim;
    ck_assert_int_eq (request->state, WAITING);
    request->state = is_allowed ? ALLOWED : REFUSED;
}

static void s_claim (s_request_t *request, etcd_account_t *owner)
{
    *request = (s_request_t){.claim.decided = s_on_decided};
    etcd_lease_claim (&s_store, &request->claim, owner);
}

static void s_settle (s_request_t *request, int64_t id, dt_result_t result)
{
    ck_assert_int_eq (request->state, ALLOWED);
    etcd_lease_settle (&s_store, &request->claim, id, &result);
}

static void s_grant (etcd_account_t *owner, int64_t id, dt_result_t result)
{
    s_request_t request;
    s_claim (&request, owner);
    s_settle (&request, id, result);
}

// Alice has her whole share.
static void s_setup (void)
{
    s_asked = s_answered = 0;
    s_limits_code = 0;
    s_store = (etcd_store_t){.home = &s_store, .client = (dt_client_t *) &s_store};
    etcd_shares_init (&s_store.shares, 0);
    s_store.shares.has_teams = true;
    s_alice = etcd_shares_open (&s_store.shares, ETCD_ACCOUNT_USER "alice");
    s_bob = etcd_shares_open (&s_store.shares, ETCD_ACCOUNT_USER "bob");
    for (int id = 1; id <= SHARE; id++) {
        s_grant (s_alice, id, (dt_result_t){.index = 10});
    }
    ck_assert_uint_eq (s_asked, 0);
}

static void s_teardown (void)
{
    ck_assert_uint_eq (s_asked, s_answered);
    etcd_lease_shares_forget (&s_store);
    etcd_lease_shares_forget (&s_store); // As for a store that has counted nothing.
    ck_assert_uint_eq (s_store.shares.used[LEASES], 0);
    etcd_account_assign (&s_alice, NULL);
    etcd_account_assign (&s_bob, NULL);
    ck_assert_ptr_null (s_store.shares.named);
}

START_TEST (a_refusal_waits_for_all_look_ups_and_other_users_do_not)
{
    s_request_t request;
    s_claim (&request, s_alice);
    ck_assert_uint_eq (s_asked, AT_ONCE);
    s_grant (s_bob, 1, (dt_result_t){.code = DT_SESSION_EXISTS});
    ck_assert_uint_eq (s_bob->used[LEASES], 0);
    s_answer (SHARE - 1, 0, 0);
    ck_assert_int_eq (request.state, WAITING);
    s_answer (SHARE, 0, 0);
    ck_assert_int_eq (request.state, REFUSED);
    ck_assert_uint_eq (request.claim.share, SHARE);
}
END_TEST

START_TEST (a_claim_that_comes_during_a_round_is_refused_only_after_another)
{
    s_request_t first, second;
    s_claim (&first, s_alice);
    s_claim (&second, s_alice);
    s_answer (SHARE, 1, DT_SESSION_UNKNOWN);
    s_settle (&first, 1000, (dt_result_t){0});
    ck_assert_int_eq (second.state, WAITING);
    s_answer (SHARE + SHARE - 1, 0, 0);
    ck_assert_int_eq (second.state, REFUSED);
}
END_TEST

START_TEST (one_round_allows_all_claims_that_it_makes_space_for)
{
    s_request_t first, second;
    s_claim (&first, s_alice);
    s_claim (&second, s_alice);
    s_answer (1, s_lookups[0].id, DT_SESSION_UNKNOWN);
    s_answer (SHARE, 1, DT_SESSION_UNKNOWN);
    s_settle (&first, 1, (dt_result_t){.index = 11});
    s_settle (&second, 1000, (dt_result_t){0});
}
END_TEST

START_TEST (dropping_an_ended_lease_keeps_the_last_one_in_later_rounds)
{
    s_request_t first, later;
    s_claim (&first, s_alice);
    s_answer (SHARE, 1, DT_SESSION_UNKNOWN);
    for (int round = 0; round < 2; round++) {
        s_claim (&later, s_alice);
        s_answer (s_answered + SHARE - 1, 0, 0);
        ck_assert_int_eq (later.state, REFUSED);
    }
    s_settle (&first, 1000, (dt_result_t){0});
}
END_TEST

START_TEST (a_failed_look_up_ends_the_round_and_frees_nothing)
{
    s_request_t request;
    s_claim (&request, s_alice);
    s_answer (AT_ONCE, s_lookups[0].id, DT_CLOSED);
    ck_assert_int_eq (request.state, REFUSED);
}
END_TEST

START_TEST (an_id_that_was_granted_twice_counts_for_the_higher_index)
{
    s_request_t request;
    s_grant (s_bob, 1, (dt_result_t){.index = _i ? 11 : 9});
    s_claim (&request, s_alice);
    s_answer (SHARE, 0, 0);
    ck_assert_int_eq (s_bob->used[LEASES], _i);
    ck_assert_int_eq (request.state, _i ? ALLOWED : REFUSED);
    etcd_lease_settle (&s_store, &request.claim, 2, &(dt_result_t){.code = DT_CLOSED});
}
END_TEST

START_TEST (claims_that_are_not_settled_count_and_need_no_look_up)
{
    s_request_t requests[SHARE + 1];
    etcd_lease_shares_forget (&s_store);
    for (int i = 0; i <= SHARE; i++) {
        s_claim (&requests[i], s_alice);
    }
    ck_assert_int_eq (requests[SHARE].state, REFUSED);
    for (int i = 0; i < SHARE; i++) {
        s_settle (&requests[i], i, (dt_result_t){0});
    }
}
END_TEST

START_TEST (nothing_is_counted_without_teams_or_a_client_or_known_limits)
{
    etcd_lease_shares_forget (&s_store);
    s_store.shares.has_teams = _i != 0;
    s_store.client = _i == 1 ? NULL : s_store.client;
    s_limits_code = _i == 2 ? DT_CLOSED : 0;
    s_grant (s_alice, 1, (dt_result_t){0});
    s_grant (s_alice, 1, (dt_result_t){.code = DT_SESSION_EXISTS});
    ck_assert_uint_eq (s_alice->used[LEASES], 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_lease_shares");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_refusal_waits_for_all_look_ups_and_other_users_do_not);
    tcase_add_test (tcase, a_claim_that_comes_during_a_round_is_refused_only_after_another);
    tcase_add_test (tcase, one_round_allows_all_claims_that_it_makes_space_for);
    tcase_add_test (tcase, dropping_an_ended_lease_keeps_the_last_one_in_later_rounds);
    tcase_add_test (tcase, a_failed_look_up_ends_the_round_and_frees_nothing);
    tcase_add_loop_test (tcase, an_id_that_was_granted_twice_counts_for_the_higher_index, 0, 2);
    tcase_add_test (tcase, claims_that_are_not_settled_count_and_need_no_look_up);
    tcase_add_loop_test (tcase, nothing_is_counted_without_teams_or_a_client_or_known_limits, 0, 3);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
