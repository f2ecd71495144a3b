// A range whose values are freed later leaves the same state as one that is removed value by value.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/core/tree/dtkv_result.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { NAMES = 3000, STEPS = 150, SEEDS = 40, TEXT_BYTES = 96 };

static const dtkv_limits_t s_limits = DTKV_LIMITS_DEFAULT;
static const char *const s_directories[] = {"", "a", "a.in", "b", "b.in"};

// Both stores get the same entries, except that `eager` gets each range in a transaction, which
// removes and frees one value after another.
static kv_fixture_t s_lazy, s_eager;
static dt_random_t s_random;
static dtkv_snapshot_t *s_snapshot; // Of `lazy`, read in steps.
static dt_buffer_t s_read, s_expected;

static void s_setup (void)
{
    kv_fixture_init (&s_lazy, &s_limits);
    kv_fixture_init (&s_eager, &s_limits);
}

static void s_teardown (void)
{
    dtkv_snapshot_destroy (&s_snapshot);
    dt_buffer_deinit (&s_read);
    dt_buffer_deinit (&s_expected);
    kv_fixture_deinit (&s_lazy);
    kv_fixture_deinit (&s_eager);
}

static unsigned s_below (unsigned limit)
{
    return (unsigned) dt_random_below (&s_random, limit);
}

static void s_put_many (const char *directory, unsigned first, unsigned count, const char *value)
{
    for (unsigned i = first; i < first + count; i++) {
        char path[TEXT_BYTES];
        snprintf (path, sizeof path, "%s%s%05u", directory, *directory ? "." : "", i);
        // Only the root gets temporary keys, because a directory with one cannot be renamed.
        const unsigned kind = i % 500 == 499 ? 0 : !*directory && i % 7 == 0 ? 1 : 2;
        for (kv_fixture_t *kv = &s_lazy; kv; kv = kv == &s_lazy ? &s_eager : NULL) {
            (void) (kind == 0   ? kv_mkdir (kv, path, PROTOCOL_FLAG_PARENTS)
                    : kind == 1 ? kv_put_temp (kv, path, value, 5000, PROTOCOL_FLAG_PARENTS)
                                : kv_put (kv, path, value, PROTOCOL_FLAG_PARENTS));
        }
    }
}

static void s_remove_range (const char *directory, unsigned from, unsigned to)
{
    char range[TEXT_BYTES], transaction[2 * TEXT_BYTES];
    snprintf (range, sizeof range, "['%s' '%05u' '%05u' %u]", directory, from, to,
              (unsigned) PROTOCOL_FLAG_ABSENT_OK);
    snprintf (transaction, sizeof transaction, "[[] [[%u %s]]]", (unsigned) PROTOCOL_RANGE_REMOVE,
              range);
    ck_assert_int_eq (kv_apply_text (&s_lazy, PROTOCOL_RANGE_REMOVE, range), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_eager, PROTOCOL_TRANSACTION, transaction), DTKV_SUCCESS);
}

static void s_apply_both (uint16_t operation, const char *body)
{
    ck_assert_int_eq (kv_apply_text (&s_lazy, operation, body),
                      kv_apply_text (&s_eager, operation, body));
}

static void s_step_snapshot (size_t bytes)
{
    if (!s_snapshot) {
        dt_buffer_clear (&s_read);
        dt_buffer_clear (&s_expected);
        kv_snapshot (s_eager.store, 65536, &s_expected);
        s_snapshot = dtkv_snapshot_new (s_lazy.store);
    }
    bool done;
    dtkv_snapshot_next (s_snapshot, bytes, &s_read, &done);
    if (done) {
        dtkv_snapshot_destroy (&s_snapshot);
        ck_assert_uint_eq (s_read.bytes, s_expected.bytes);
        ck_assert (memcmp (s_read.data, s_expected.data, s_read.bytes) == 0);
    }
}

static void s_compare (void)
{
    ck_assert_uint_eq (dtkv_store_digest (s_lazy.store), dtkv_store_digest (s_eager.store));
    ck_assert_uint_eq (dtkv_store_memory (s_lazy.store), dtkv_store_memory (s_eager.store));
    const dtkv_history_t *lazy = dtkv_store_history (s_lazy.store);
    const dtkv_history_t *eager = dtkv_store_history (s_eager.store);
    ck_assert_uint_eq (lazy->next, eager->next);
    for (uint64_t i = lazy->first > eager->first ? lazy->first : eager->first; i < lazy->next;
         i++) {
        const dtkv_event_t *one = dtkv_history_at (lazy, i), *other = dtkv_history_at (eager, i);
        if (one->path_bytes != other->path_bytes || one->before_bytes != other->before_bytes ||
            memcmp (one->path, other->path, one->path_bytes + one->before_bytes) != 0) {
            ck_abort_msg ("the events at position %u differ", (unsigned) i);
        }
    }
}

static void s_step (void)
{
    const char *directory = s_directories[s_below (sizeof s_directories / sizeof *s_directories)];
    const unsigned first = s_below (NAMES), count = s_below (s_below (2) ? NAMES / 2 : 10);
    switch (s_below (10)) {
    case 0:
    case 1:
    case 2:
        s_put_many (directory, first, count, s_below (2) ? "v" : "another value");
        break;
    case 3:
    case 4:
        s_remove_range (directory, first, first + 2 * count);
        break;
    case 5:
        s_apply_both (PROTOCOL_MOVE, s_below (2) ? "['a' 'b']" : "['b' 'a']");
        s_apply_both (PROTOCOL_REMOVE, s_below (2) ? "['none']" : "['b' 4]"); // 4: RECURSIVE
        break;
    case 6:
        kv_clock (&s_lazy, s_lazy.context.cluster_time_ms + 1000);
        kv_clock (&s_eager, s_eager.context.cluster_time_ms + 1000);
        break;
    case 7:
        dtkv_store_check (s_lazy.store);
        if (s_below (4) == 0) {
            dtkv_snapshot_destroy (&s_snapshot);
        } else if (s_below (4) == 0) {
            (void) dtkv_store_sweep (s_lazy.store);
        }
        break;
    default:
        s_step_snapshot (1 + s_below (s_below (2) ? 200000 : 2000));
    }
}

START_TEST (random_programs_give_the_same_state_history_and_snapshots)
{
    dt_random_init (&s_random, (uint64_t) _i + 1);
    for (unsigned i = 0; i < STEPS; i++) {
        s_step ();
        s_compare ();
    }
    while (s_snapshot) {
        s_step_snapshot (65536);
    }
    dtkv_store_check (s_lazy.store);
}
END_TEST

START_TEST (a_large_range_is_gone_at_once_and_freed_in_slices)
{
    const dtkv_tree_t *tree = dtkv_store_tree (s_lazy.store);
    s_put_many ("a", 0, 30000, "v");
    s_remove_range ("a", 0, 30000);
    ck_assert_uint_eq (tree->unswept, 30000 - 30000 / 500);
    ck_assert_int_eq (kv_get (&s_lazy, "a.00001", 0), DTKV_NOT_FOUND);
    s_put_many ("a", 1, 1, "new");

    // The events did not fit, so the history begins after the removal.
    const dtkv_history_t *history = dtkv_store_history (s_lazy.store);
    ck_assert_uint_eq (history->floor, dtkv_store_applied_index (s_lazy.store) - 1);
    ck_assert_uint_eq (history->floor, dtkv_store_history (s_eager.store)->floor);
    s_compare ();

    unsigned slices = 1;
    while (dtkv_store_sweep (s_lazy.store)) {
        slices++;
    }
    ck_assert_uint_gt (slices, 10);
    ck_assert_uint_eq (tree->table.nodes, tree->root->descendants);
    ck_assert_int_eq (kv_get (&s_lazy, "a.00001", 0), DTKV_SUCCESS);
    dtkv_store_check (s_lazy.store);
}
END_TEST

START_TEST (a_snapshot_has_removed_values_only_under_the_paths_that_they_had)
{
    s_put_many ("a.in", 0, 400, "v");
    s_step_snapshot (1);
    s_apply_both (PROTOCOL_MOVE, "['a' 'b']");
    s_remove_range ("b.in", 0, 400);
    while (s_snapshot) {
        s_step_snapshot (1000);
    }
}
END_TEST

START_TEST (new_keys_free_old_ones_if_nobody_sweeps)
{
    for (unsigned round = 0; round < 10; round++) {
        s_put_many ("a", 0, 400, "v");
        ck_assert_uint_eq (dtkv_store_tree (s_lazy.store)->unswept, 0);
        s_remove_range ("a", 0, 400);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sweep");
    tcase_set_timeout (tcase, 120);
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, random_programs_give_the_same_state_history_and_snapshots, 0,
                         SEEDS);
    tcase_add_test (tcase, a_large_range_is_gone_at_once_and_freed_in_slices);
    tcase_add_test (tcase, a_snapshot_has_removed_values_only_under_the_paths_that_they_had);
    tcase_add_test (tcase, new_keys_free_old_ones_if_nobody_sweeps);
    Suite *suite = suite_create ("dtkv_sweep");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
