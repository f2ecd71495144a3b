// raise_index: indexes only rise, the past before them is compacted, and replicas agree.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/dt_random.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 8, STEPS = 200 };

static kv_fixture_t s_kv;
static kv_fixture_t s_twin; // It gets the same entries, and often restarts from a snapshot.

static void s_setup (void)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    kv_fixture_init (&s_twin, &limits);
}

static void s_teardown (void)
{
    kv_fixture_deinit (&s_kv);
    kv_fixture_deinit (&s_twin);
}

static int s_raise (kv_fixture_t *kv, uint64_t index)
{
    char body[32];
    snprintf (body, sizeof body, "[%" PRIu64 "]", index);
    return kv_apply_text (kv, PROTOCOL_RAISE_INDEX, body);
}

static void s_restart (kv_fixture_t *kv)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    dt_buffer_t stream = {0};
    kv_snapshot (kv->store, 4096, &stream);
    dtkv_store_destroy (&kv->store);
    ck_assert_int_eq (kv_restore (&stream, 4096, &limits, &kv->store), 0);
    dt_buffer_deinit (&stream);
}

START_TEST (indexes_follow_a_counter_across_raises_and_restarts)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    uint64_t index = 0, forgotten = 0;
    for (uint64_t position = 1; position <= STEPS; position++) {
        index++;
        if (dt_random_below (&random, 4) == 0) {
            const uint64_t wanted = dt_random_below (&random, index + 20);
            ck_assert_int_eq (s_raise (&s_kv, wanted), DTKV_SUCCESS);
            ck_assert_int_eq (s_raise (&s_twin, wanted), DTKV_SUCCESS);
            forgotten = index = wanted > index ? wanted : index;
        } else {
            kv_put (&s_kv, "k", "v", 0);
            kv_put (&s_twin, "k", "v", 0);
            ck_assert_uint_eq (s_kv.outcome.index, index);
        }
        if (dt_random_below (&random, 3) == 0) {
            s_restart (&s_twin);
        }
        ck_assert_uint_eq (dtkv_store_applied_index (s_kv.store), index);
        ck_assert_uint_eq (dtkv_store_log_index (s_kv.store), position);
        ck_assert_uint_eq (dtkv_store_tree (s_twin.store)->forgotten, forgotten);
        ck_assert_uint_eq (dtkv_store_digest (s_kv.store), dtkv_store_digest (s_twin.store));
        dtkv_store_check (s_kv.store);
    }
}
END_TEST

START_TEST (an_index_above_the_limit_is_refused)
{
    const uint64_t limit = UINT64_C (1) << 52;
    ck_assert_int_eq (s_raise (&s_kv, limit + 1), DTKV_CLIENT_REQ_ERROR);
    ck_assert_uint_eq (dtkv_store_applied_index (s_kv.store), 1);
    ck_assert_int_eq (s_raise (&s_kv, limit), DTKV_SUCCESS);
    ck_assert_uint_eq (dtkv_store_applied_index (s_kv.store), limit);
}
END_TEST

START_TEST (both_groups_of_a_running_move_refuse_it)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_move_t move = {0};
    kv_move_init (&move, &limits);
    ck_assert_int_eq (kv_put (&move.source, "a.b", "v", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    kv_move_begin (&move);
    ck_assert_int_eq (s_raise (&move.source, 1000), DTKV_CHANGE_BUSY);
    ck_assert_int_eq (s_raise (&move.target, 1000), DTKV_CHANGE_BUSY);
    ck_assert_uint_lt (dtkv_store_applied_index (move.source.store), 1000);
    ck_assert_int_eq (kv_apply_text (&move.source, PROTOCOL_SUBTREE_CANCEL, "[77]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_raise (&move.source, 1000), DTKV_SUCCESS);
    ck_assert_int_eq (kv_read_text (&move.source, PROTOCOL_GET_AT, "['a.b' 999]"), DTKV_COMPACTED);
    ck_assert_int_eq (kv_read_text (&move.source, PROTOCOL_GET_AT, "['a.b' 1000]"), DTKV_SUCCESS);
    kv_move_deinit (&move);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("raise_index");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, indexes_follow_a_counter_across_raises_and_restarts, 0, SEEDS);
    tcase_add_test (tcase, an_index_above_the_limit_is_refused);
    tcase_add_test (tcase, both_groups_of_a_running_move_refuse_it);
    Suite *suite = suite_create ("dtkv_raise_index");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
