// When a group takes a snapshot, and how much of its log goes after it.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "tests/raft/one_core.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

enum { ENTRY_BYTES = 100 + 64 }; // of s_fill: payload and what the core adds

// Commit and apply so many entries, up to `last`, in one batch.
static void s_fill (raft_index_t last)
{
    raft_status_t status;
    raft_core_status (core, &status);
    log_batch_t *batch = raft_print_batch ((uint32_t) (last - status.last), 100);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = batch});
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {last, 1}});
}

static void s_saved (raft_index_t index, uint64_t bytes)
{
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {index}});
    one_core_step_at (
        0, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_SAVED,
                          .snapshot_saved = {.index = index, .term = 1, .bytes = bytes}});
}

START_TEST (next_snapshot_waits_for_as_much_log_as_the_last_one_has_bytes)
{
    one_core_new ((raft_core_options_t){
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 10 * ENTRY_BYTES)});
    one_core_lead ();
    s_fill (20);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    s_saved (20, 100 * ENTRY_BYTES);
    s_fill (119);
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_SNAPSHOT));
    s_fill (120);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_end ();
}
END_TEST

// Commit and apply so many MiB more in as many entries. Whether a snapshot begins.
static bool s_grow (uint32_t mib)
{
    raft_status_t status;
    raft_core_status (core, &status);
    raft_index_t last = status.last + mib;
    log_batch_t *batch = raft_print_batch (mib, 1024 * 1024);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = batch});
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {last, 1}});
    bool begins = one_core_find (RAFT_EFFECT_SNAPSHOT) != NULL;
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {last}});
    return begins;
}

START_TEST (small_state_is_saved_after_less_log)
{
    one_core_new ((raft_core_options_t){
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 100 * 1024 * 1024)});
    one_core_lead ();
    ck_assert (!s_grow (7));
    ck_assert (s_grow (1)); // 10 entries: two came with the leader
    s_saved (10, 1024 * 1024);
    ck_assert (!s_grow (63));
    ck_assert (s_grow (1)); // 64 times the last one
    s_saved (74, 2 * 1024 * 1024);
    ck_assert (!s_grow (99));
    ck_assert (s_grow (1)); // but never more than the policy says
    one_core_end ();
}
END_TEST

START_TEST (small_state_that_changes_fast_is_saved_once_a_second_or_after_more_log)
{
    one_core_new ((raft_core_options_t){
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 100 * 1024 * 1024)});
    one_core_lead ();
    ck_assert (s_grow (8));
    s_saved (10, 1000);
    ck_assert (!s_grow (31));
    ck_assert (s_grow (1));
    s_saved (42, 1000);
    ck_assert (!s_grow (8));
    one_core_step_at (1000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_end ();
}
END_TEST

// Whether a follower, one of three voters, begins its first snapshot at so many entries when the
// policy says 9.
static bool s_follower_begins (raft_node_id_t node_id, uint32_t entries)
{
    raft_node_id_t leader = node_id % 3 + 1;
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    raft_node_list_add (&bootstrap.voters, 3);
    raft_core_options_t options = {
        .node_id = node_id,
        .bootstrap = &bootstrap,
        .is_new = true,
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 9 * ENTRY_BYTES)};
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND);
    *message =
        (raft_message_t){.kind = RAFT_MESSAGE_APPEND, .from = leader, .to = node_id, .term = 1};
    log_batch_t *batch = raft_print_batch (entries, 100);
    for (uint32_t i = 0; i < entries; i++) {
        batch->entries[i].index = i + 1;
        batch->entries[i].term = 1;
    }
    message->append =
        (raft_append_t){.commit = entries, .round = 1, .batch = batch, .first = 1, .last = entries};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    one_core_step_at (1,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 0}});
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {entries, 1}});
    bool begins = one_core_find (RAFT_EFFECT_SNAPSHOT) != NULL;
    one_core_end ();
    return begins;
}

START_TEST (replicas_begin_their_snapshots_one_after_the_other)
{
    for (raft_node_id_t id = 1; id <= 3; id++) {
        uint32_t due = 9 - 3 * (id - 1);
        ck_assert (!s_follower_begins (id, due - 1));
        ck_assert (s_follower_begins (id, due));
    }
}
END_TEST

// Have a snapshot of so many entries' weight taken at 1000; returns the last entry that goes.
static raft_index_t s_compacted (uint64_t entries)
{
    one_core_new ((raft_core_options_t){
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 900 * ENTRY_BYTES),
        .log_keep_entries = 10,
        .log_keep_bytes = 500 * ENTRY_BYTES});
    one_core_lead ();
    s_fill (1000);
    s_saved (1000, entries * ENTRY_BYTES);
    const raft_effect_t *compact = one_core_find (RAFT_EFFECT_COMPACT);
    ck_assert_ptr_nonnull (compact);
    raft_index_t index = compact->compact.index;
    one_core_end ();
    return index;
}

START_TEST (log_that_weighs_less_than_the_snapshot_stays)
{
    ck_assert_uint_eq (s_compacted (1), 990); // at least log_keep_entries
    raft_index_t index = s_compacted (200);
    ck_assert_uint_ge (index, 795);
    ck_assert_uint_le (index, 805);
    index = s_compacted (5000); // at most log_keep_bytes
    ck_assert_uint_ge (index, 495);
    ck_assert_uint_le (index, 505);
}
END_TEST

// Lead as the only voter, with node 2 as observer.
static void s_lead_an_observer (raft_core_options_t options)
{
    options.node_id = 1;
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.observers, 2);
    options.bootstrap = &bootstrap;
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_lead ();
}

// The observer answers: it has entries up to match.
static void s_observer_has (raft_index_t match)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND_REPLY);
    *message = (raft_message_t){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                .from = 2,
                                .to = 1,
                                .term = 1,
                                .append_reply.match = match};
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

// Take a snapshot of 10 entries' weight at `last`; says up to where the log was cut off. 0: it
// was not.
static raft_index_t s_cut_at (raft_index_t last)
{
    s_fill (last);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    s_saved (last, 10 * ENTRY_BYTES);
    const raft_effect_t *compact = one_core_find (RAFT_EFFECT_COMPACT);
    return compact ? compact->compact.index : 0;
}

START_TEST (log_keeps_what_a_node_on_its_way_lacks_within_bounds)
{
    raft_core_options_t options = {
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 100 * ENTRY_BYTES),
        .log_hold_times = 3};
    s_lead_an_observer (options);
    ck_assert_uint_eq (s_cut_at (200), 200); // the observer has never answered
    s_observer_has (2);                      // and is sent that snapshot
    ck_assert_uint_eq (s_cut_at (300), 0);
    ck_assert_uint_eq (s_cut_at (400), 0);
    s_observer_has (250);
    ck_assert_uint_eq (s_cut_at (500), 250);
    s_observer_has (400);
    ck_assert_uint_eq (s_cut_at (600), 400);
    ck_assert_uint_eq (s_cut_at (710), 710); // it lacks more than three times a hundred
    one_core_end ();
}
END_TEST

START_TEST (full_disk_has_no_room_for_nodes_on_their_way)
{
    raft_core_options_t options = {
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, 100 * ENTRY_BYTES),
        .log_hold_times = 3};
    s_lead_an_observer (options);
    s_observer_has (2);
    ck_assert_uint_eq (s_cut_at (200), 2);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_DISK_FULL, .disk_full.on = true});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_COMPACT));
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_DISK_FULL, .disk_full.on = false});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_COMPACT));
    one_core_end ();
}
END_TEST

// The observer, which has nothing, is sent the newest snapshot, and that cannot be read.
static void s_fail_to_send (int64_t now_ms)
{
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT_SEND));
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_SENT,
                                             .snapshot_sent = {.node = 2, .rc = DT_ERR_NOT_FOUND}});
}

START_TEST (snapshot_that_cannot_be_read_any_more_is_replaced)
{
    s_lead_an_observer ((raft_core_options_t){.snapshot_after_entries = 100});
    ck_assert_uint_eq (s_cut_at (200), 200);
    s_fail_to_send (10);
    // Nothing came behind it, and nobody writes: something has to.
    const raft_effect_t *append = one_core_find (RAFT_EFFECT_APPEND);
    ck_assert_ptr_nonnull (append);
    ck_assert_int_eq (append->append.batch->entries[0].type, LOG_ENTRY_NOOP);
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {201, 1}});
    one_core_step_at (2000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    s_fail_to_send (2000);
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_APPEND));
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_end ();
}
END_TEST

START_TEST (only_a_client_gets_a_snapshot_soon_after_a_rejected_one)
{
    int client;
    s_lead_an_observer ((raft_core_options_t){.snapshot_after_entries = 100});
    ck_assert_uint_eq (s_cut_at (200), 200);
    s_fill (300);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_FAILED,
                                        .failed = {DT_ERR_CORRUPT, .is_rejected = true}});
    // A snapshot that cannot be sent asks for another one, and so do message files.
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_SENT,
                                         .snapshot_sent = {.node = 2, .rc = DT_ERR_NOT_FOUND}});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_TAKE});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_step_at (
        10, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_TAKE, .snapshot_take.request = &client});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    one_core_end ();
}
END_TEST

START_TEST (a_bad_snapshot_is_written_again_without_new_entries)
{
    int client;
    raft_event_t take = {.kind = RAFT_EVENT_SNAPSHOT_TAKE, .snapshot_take = {&client, 19}};
    one_core_new ((raft_core_options_t){.snapshot_after_entries = 20});
    one_core_lead ();
    s_fill (20);
    s_saved (20, 100);
    one_core_step_at (0, take); // An older snapshot does not matter.
    ck_assert (one_core_find (RAFT_EFFECT_SNAPSHOT_ANSWER)->snapshot_answer.is_reused);
    take.snapshot_take.bad_index = 20;
    one_core_step_at (0, take);
    ck_assert_uint_eq (one_core_find (RAFT_EFFECT_SNAPSHOT)->snapshot.index, 20);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_FAILED,
                                        .failed = {DT_ERR_CORRUPT, .is_rejected = true}});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_SNAPSHOT)); // It pauses first.
    take.snapshot_take.bad_index = 0;
    one_core_step_at (0, take);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_SNAPSHOT));
    s_saved (20, 100);
    ck_assert (!one_core_find (RAFT_EFFECT_SNAPSHOT_ANSWER)->snapshot_answer.is_reused);
    one_core_step_at (0, take);
    ck_assert (one_core_find (RAFT_EFFECT_SNAPSHOT_ANSWER)->snapshot_answer.is_reused);
    one_core_end ();
}
END_TEST

// Node 1, which came back with entries up to 100 of which nobody else has more than 50, gets two
// of node 2's instead.
static void s_truncate (void)
{
    raft_config_at_t config = {.index = 1, .config = raft_config_sole (1)};
    raft_node_list_add (&config.config.voters, 2);
    raft_term_run_t terms = {.first = 1, .term = 1};
    core = raft_core_new (&(raft_core_options_t){.node_id = 1,
                                                 .recovered = {.hard_state = {1, 1},
                                                               .log_first = 1,
                                                               .log_last = 100,
                                                               .log_last_term = 1,
                                                               .log_last_cluster_time_ms = 999,
                                                               .configs = &config,
                                                               .configs_count = 1,
                                                               .terms = &terms,
                                                               .terms_count = 1}});
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND);
    *message = (raft_message_t){.kind = RAFT_MESSAGE_APPEND, .from = 2, .to = 1, .term = 2};
    log_batch_t *batch = raft_print_batch (2, 8);
    for (uint32_t i = 0; i < 2; i++) {
        batch->entries[i].index = 51 + i;
        batch->entries[i].term = 2;
        batch->entries[i].cluster_time_ms = 500;
    }
    message->append = (raft_append_t){.prev_index = 50,
                                      .prev_term = 1,
                                      .commit = 52,
                                      .round = 1,
                                      .batch = batch,
                                      .first = 51,
                                      .last = 52};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_APPENDED,
                                        .appended = {.index = 52, .term = 2, .cuts = 1}});
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 50}});
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 52}});
}

START_TEST (log_that_was_cut_off_after_a_start_is_saved_when_asked)
{
    s_truncate ();
    one_core_step_at (2, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_TAKE});
    const raft_effect_t *snapshot = one_core_find (RAFT_EFFECT_SNAPSHOT);
    ck_assert_ptr_nonnull (snapshot);
    ck_assert_uint_eq (snapshot->snapshot.index, 52);
    ck_assert_uint_eq (snapshot->snapshot.cluster_time_ms, 500);
    one_core_end ();
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("snapshots");
    tcase_add_test (tcase, next_snapshot_waits_for_as_much_log_as_the_last_one_has_bytes);
    tcase_add_test (tcase, small_state_is_saved_after_less_log);
    tcase_add_test (tcase, small_state_that_changes_fast_is_saved_once_a_second_or_after_more_log);
    tcase_add_test (tcase, replicas_begin_their_snapshots_one_after_the_other);
    tcase_add_test (tcase, log_that_weighs_less_than_the_snapshot_stays);
    tcase_add_test (tcase, log_keeps_what_a_node_on_its_way_lacks_within_bounds);
    tcase_add_test (tcase, full_disk_has_no_room_for_nodes_on_their_way);
    tcase_add_test (tcase, snapshot_that_cannot_be_read_any_more_is_replaced);
    tcase_add_test (tcase, only_a_client_gets_a_snapshot_soon_after_a_rejected_one);
    tcase_add_test (tcase, a_bad_snapshot_is_written_again_without_new_entries);
    tcase_add_test (tcase, log_that_was_cut_off_after_a_start_is_saved_when_asked);
    Suite *suite = suite_create ("raft_snapshot_policy");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
