// A limit on work refuses the same transactions on every replica, by the figures in ACCOUNTING.md.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_work.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { KEYS = 6400, LIMIT_MS = 2 };

// A condition or some operations, with their estimate. The directory `d` has KEYS keys, `dirs` has 100
// directories, and the key `large` has 40 000 bytes.
static const struct {
    const char *text;
    unsigned ns;
    bool is_condition;
} s_cases[] = {
    {"[9 'd' [0 3 0 nil nil]]", 2000 + KEYS * 20, true},
    {"[9 'd' [3 1 'eight by' nil '01000']]", 2000 + 1000 * (20 + 2), true},
    {"[PUT ['k' 'v']]", 2000, false},
    {"[BATCH_GET [['a' 'b' 'c']]]", 4 * 2000, false},
    {"[LIST ['d' 8 100]]", 2000 + 100 * 50, false},
    {"[LIST ['d' 64]]", 2000, false},
    {"[LIST ['d' 4096 1]]", 2000 + KEYS * 50, false},
    {"[RANGE_LIST ['d' nil nil 64]]", 2000 + KEYS / 64, false},
    {"[RANGE_LIST ['d' nil nil 8 10]]", 2000 + KEYS / 64 + 10 * 50, false},
    {"[RANGE_REMOVE ['dirs' nil nil]]", 2000 + 100 + 32 * 2000 + 100 * 50, false},
    {"[MOVE ['large' 'x']] [MOVE ['x' 'large']]", 2 * (2000 + 40000 / 4), false},
    {"[MOVE ['dirs' 'x']] [MOVE ['x' 'dirs']]", 2 * 101 * 2000, false},
    {"[TRANSACTION <[[[9 'd' [0 3 0 nil nil]]] [[PUT ['k' 'v']]]]>]", 4000 + KEYS * 20, false},
};

static kv_fixture_t s_kv;
static dt_buffer_t s_text;

static void s_limit (uint32_t ms)
{
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.quotas = true, .transaction_ms_max = ms});
}

static void s_setup (void)
{
    static char large[40001];
    memset (large, 'v', sizeof large - 1);
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    ck_assert_int_eq (kv_put (&s_kv, "large", large, 0), 0);
    for (unsigned i = 0; i < KEYS; i++) {
        char path[32];
        snprintf (path, sizeof path, "d.%05u", i * 2003 % KEYS);
        ck_assert_int_eq (kv_put (&s_kv, path, "v", PROTOCOL_FLAG_PARENTS), 0);
        snprintf (path, sizeof path, "dirs.%u", i % 100);
        (void) kv_mkdir (&s_kv, path, PROTOCOL_FLAG_PARENTS);
    }
    s_limit (LIMIT_MS);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
    dt_buffer_deinit (&s_text);
}

// A transaction that repeats a case as often as the limit allows, and `more` times beyond that.
static const char *s_transaction (int number, unsigned more)
{
    dt_buffer_clear (&s_text);
    dt_buffer_printf (&s_text, "%s", s_cases[number].is_condition ? "[[" : "[[] [");
    for (unsigned i = LIMIT_MS * 1000000 / s_cases[number].ns + more; i > 0; i--) {
        dt_buffer_printf (&s_text, "%s", s_cases[number].text);
    }
    dt_buffer_printf (&s_text, "%s%c", s_cases[number].is_condition ? "] []]" : "]]", 0);
    return (const char *) s_text.data;
}

static void s_check_boundary (int number)
{
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (number, 0)), 0);
    const uint64_t digest = dtkv_store_content_digest (s_kv.store);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (number, 1)),
                      DTKV_BATCH_TOO_LARGE);
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_kv.store), "transaction-work-max of 2 ms"));
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), digest);
}

// A restored store has other leaves, because its keys arrive in order.
START_TEST (the_limit_is_exact_and_the_same_after_a_restore)
{
    s_check_boundary (_i);
    dt_buffer_t stream = {0};
    kv_snapshot (s_kv.store, 65536, &stream);
    dtkv_store_destroy (&s_kv.store);
    ck_assert_int_eq (kv_restore (&stream, 65536, &DTKV_LIMITS_DEFAULT, &s_kv.store), 0);
    dt_buffer_deinit (&stream);
    s_check_boundary (_i);
    const uint64_t digest = dtkv_store_content_digest (s_kv.store);
    s_limit (0);
    ck_assert_uint_ne (dtkv_store_content_digest (s_kv.store), digest);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (_i, 1)), 0);
}
END_TEST

START_TEST (a_transaction_that_only_reads_has_the_limit_too)
{
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (0, 0)), 0);
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (0, 1)),
                      DTKV_BATCH_TOO_LARGE);
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_kv.store), "transaction-work-max"));
}
END_TEST

static int s_set_own_limits (const char *text)
{
    s_kv.context.principal = DTKV_ACCESS_LOCAL;
    s_kv.context.proven = true;
    (void) kv_put (&s_kv, "@access.who.anyone", "all .", PROTOCOL_FLAG_PARENTS);
    const int code = kv_put (&s_kv, "@access.limits.anyone", text, PROTOCOL_FLAG_PARENTS);
    s_kv.context.principal = DTKV_ACCESS_NOBODY;
    s_kv.context.proven = false;
    return code == DTKV_SUCCESS_OVERWRITE ? 0 : code;
}

// `limit` is what must refuse a transaction of a little more than LIMIT_MS, or NULL if nothing must.
static void s_check_refused_by (const char *limit)
{
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (2, 0)), 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, s_transaction (2, 1)),
                      limit ? DTKV_BATCH_TOO_LARGE : 0);
    ck_assert (!limit || strstr (dtkv_store_why (s_kv.store), limit));
}

START_TEST (the_lower_limit_applies_and_that_of_a_principal_needs_level_11)
{
    s_limit (0);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS - 1);
    ck_assert_int_eq (s_set_own_limits ("writes 5"), 0);
    ck_assert_int_eq (s_set_own_limits ("work-ms 2"), DTKV_CLIENT_REQ_ERROR);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    ck_assert_int_eq (s_set_own_limits ("work-ms 2\nwrites 5"), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (s_set_own_limits ("writes 5\nwork-ms 2\n"), 0);
    s_check_refused_by ("`work-ms` of 2 ms");
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS - 1); // As with a copy of the rules.
    s_check_refused_by (NULL);

    s_limit (LIMIT_MS + 1);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    s_check_refused_by ("`work-ms` of 2 ms");
    s_limit (LIMIT_MS);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    ck_assert_int_eq (s_set_own_limits ("work-ms 3"), 0);
    s_check_refused_by ("transaction-work-max of 2 ms");
}
END_TEST

// The estimate of the net actor, which sees only the request. A `~` stands for a zero byte.
static dtkv_work_t s_work (uint16_t operation, const char *body)
{
    (void) kv_apply_text (&s_kv, operation, body);
    uint8_t *zero = memchr (s_kv.body.data, '~', s_kv.body.bytes);
    if (zero) {
        *zero = 0;
    }
    return dtkv_work_of (operation, s_kv.body.data, s_kv.body.bytes);
}

START_TEST (deep_paths_and_wide_ranges_count_before_the_log)
{
    ck_assert_uint_eq (s_work (PROTOCOL_PUT, "['a.b.c.k' 'v' 1]").items, 0);
    ck_assert_uint_eq (s_work (PROTOCOL_PUT, "['a.b.c.d.e.k' 'v' 1]").items, 2);
    ck_assert_uint_eq (s_work (PROTOCOL_PUT, "['a.b.c.d.e.k' 'v' 2]").items, 0);
    ck_assert_uint_eq (s_work (PROTOCOL_BATCH_PUT, "[[['' 'v'] ['a.b.c.d.e.k' 'v']] 1]").items, 4);
    ck_assert (!s_work (PROTOCOL_RANGE_REMOVE, "['d' 'k' 'k~']").is_open_ended);
    ck_assert (s_work (PROTOCOL_RANGE_REMOVE, "['d' 'k' 'l~']").is_open_ended);
    ck_assert (s_work (PROTOCOL_RANGE_REMOVE, "['d' 'k' 'kk']").is_open_ended);
    ck_assert (s_work (PROTOCOL_RANGE_REMOVE, "['d' 'k' nil]").is_open_ended);
    ck_assert (s_work (PROTOCOL_MOVE, "['a' 'b']").scans);
    ck_assert (s_work (PROTOCOL_TRANSACTION, "[[[9 'd' [0 3 0 nil nil]]] []]").scans);
    ck_assert (s_work (PROTOCOL_TRANSACTION, "[[] [[RANGE_LIST ['d' nil nil]]]]").scans);
    ck_assert (!s_work (PROTOCOL_RANGE_REMOVE, "['d' 'k' nil]").scans);
    ck_assert (!s_work (PROTOCOL_TAKE, "['t.q' 1]").scans);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("estimate");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, the_limit_is_exact_and_the_same_after_a_restore, 0,
                         sizeof s_cases / sizeof *s_cases);
    tcase_add_test (tcase, a_transaction_that_only_reads_has_the_limit_too);
    tcase_add_test (tcase, the_lower_limit_applies_and_that_of_a_principal_needs_level_11);
    tcase_add_test (tcase, deep_paths_and_wide_ranges_count_before_the_log);
    Suite *suite = suite_create ("dtkv_estimate");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
