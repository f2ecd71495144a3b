// After a revival, a store gives out no number that the lost replicas may have given out.

#include <check.h>

#include "base/dt_level.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/core/raft_types.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"

#define LEAP     UINT64_C (1000000000000)
#define EPOCH_MS UINT64_C (1577836800000)

static kv_fixture_t s_kv;

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
}

static void s_teardown (void)
{
    kv_fixture_deinit (&s_kv);
}

// Returns the index of the revival's entry.
static uint64_t s_revive (uint64_t revival, uint64_t wall_ms)
{
    const dt_entry_t entry = {.type = DT_ENTRY_CONFIG,
                              .operation = PROTOCOL_GROUP_REVIVE,
                              .index = ++s_kv.context.index,
                              .term = (revival << RAFT_REVIVAL_SHIFT) + 1,
                              .cluster_time_ms = s_kv.context.cluster_time_ms,
                              .wall_ms = wall_ms};
    (void) dtkv_store_apply (s_kv.store, &entry, &s_kv.reply, &s_kv.outcome);
    return dtkv_store_applied_index (s_kv.store);
}

START_TEST (the_index_leaps_for_each_missed_revival_and_past_a_plausible_time)
{
    ck_assert_uint_eq (s_revive (3, 5) / LEAP, 3);
    ck_assert_uint_eq (s_revive (4, 100 * EPOCH_MS) / LEAP, 4);
    ck_assert_uint_eq (s_revive (1, EPOCH_MS + 1) / LEAP, 5); // As after a restore.
    ck_assert_uint_eq (s_revive (6, EPOCH_MS + 20 * LEAP / 1000), 21 * LEAP);
    ck_assert_uint_eq (dtkv_store_rules (s_kv.store).offset, 6 * LEAP);
}
END_TEST

START_TEST (the_past_the_rules_and_the_ids_of_finished_topics_are_not_taken_for_the_lost_ones)
{
    dtkv_tree_t *tree = &s_kv.store->tree;
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TOPIC_SET, "['a' 0 []]"), 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TOPIC_BEGIN, "['b' 0 5 0]"), 0);
    const uint64_t access_changes = tree->access_changes;
    const uint64_t index = s_revive (1, 0);
    ck_assert_uint_eq (tree->forgotten, index);
    ck_assert_uint_eq (dtkv_history_oldest (tree->history), index);
    ck_assert_uint_gt (tree->access_changes, access_changes);
    ck_assert_uint_gt (dtkv_topics_at (tree->topics, 0)->id, LEAP);
    ck_assert (dtkv_topic_is_unfinished (dtkv_topics_at (tree->topics, 1)));
}
END_TEST

START_TEST (a_topic_that_is_hidden_by_a_move_keeps_its_id)
{
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TOPIC_SET, "['a' 0 []]"), 0);
    dtkv_topic_t *topic = (dtkv_topic_t *) dtkv_topics_at (s_kv.store->tree.topics, 0);
    topic->is_hidden = true;
    (void) s_revive (1, 0);
    ck_assert_uint_lt (dtkv_topics_at (s_kv.store->tree.topics, 0)->id, LEAP);
    topic->is_hidden = false;
}
END_TEST

// Runs 0 and 1 are at level 11, where nothing changes. Odd runs write, and even ones renew.
START_TEST (a_session_keeps_its_keys_until_its_client_is_told_and_a_lease_stays)
{
    const bool voids = _i >= 2;
    dtkv_store_tell_level (s_kv.store, voids ? DT_LEVEL : DT_LEVEL_REVIVAL);
    kv_clock (&s_kv, 1000);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_SESSION_OPEN_AS, "[9223372036854775809 9000]"),
                      0);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 9000), 0);
    const uint64_t id = s_kv.context.session_id = dtkv_store_applied_index (s_kv.store);
    ck_assert_int_eq (kv_put_temp (&s_kv, "owned", "1", 0, PROTOCOL_FLAG_OWNED), 0);
    (void) s_revive (1, 0);
    kv_clock (&s_kv, 1001);
    ck_assert_int_eq (kv_get (&s_kv, "owned", 0), 0);

    const int code =
        _i % 2 ? kv_put (&s_kv, "a", "1", 0) : kv_session (&s_kv, PROTOCOL_SESSION_KEEPALIVE, id);
    ck_assert_int_eq (code, voids ? DTKV_SESSION_UNKNOWN : 0);
    kv_clock (&s_kv, 1002);
    ck_assert_int_eq (kv_get (&s_kv, "owned", 0), voids ? DTKV_NOT_FOUND : 0);
    ck_assert_int_eq (
        kv_session (&s_kv, PROTOCOL_SESSION_KEEPALIVE, DTKV_SESSION_CLIENT_CHOSEN + 1), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_revival");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, the_index_leaps_for_each_missed_revival_and_past_a_plausible_time);
    tcase_add_test (
        tcase, the_past_the_rules_and_the_ids_of_finished_topics_are_not_taken_for_the_lost_ones);
    tcase_add_test (tcase, a_topic_that_is_hidden_by_a_move_keeps_its_id);
    tcase_add_loop_test (tcase, a_session_keeps_its_keys_until_its_client_is_told_and_a_lease_stays,
                         0, 4);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
