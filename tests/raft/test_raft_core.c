#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "tests/raft/one_core.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

START_TEST (first_entry_of_a_group_is_its_configuration)
{
    one_core_new ((raft_core_options_t){0});
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_APPEND));
    one_core_step_at (0,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 1}});
    const raft_effect_t *append = one_core_find (RAFT_EFFECT_APPEND);
    ck_assert_ptr_nonnull (append);
    const log_entry_t *entry = log_batch_entry (append->append.batch, 1);
    ck_assert_int_eq (entry->type, LOG_ENTRY_CONFIG);
    raft_config_t config;
    ck_assert_int_eq (raft_config_decode (entry->payload, entry->payload_bytes, &config), 0);
    ck_assert (raft_config_is_sole_voter (&config, 1));
    ck_assert_int_eq (log_batch_entry (append->append.batch, 2)->type, LOG_ENTRY_NOOP);
    ck_assert_uint_eq (raft_core_config (core)->index, 1);
    one_core_end ();
}
END_TEST

START_TEST (entries_are_stamped_with_index_term_and_both_times)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (
        1234, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (3, 8)});
    const raft_effect_t *append = one_core_find (RAFT_EFFECT_APPEND);
    ck_assert_ptr_nonnull (append);
    const log_entry_t *entry = log_batch_entry (append->append.batch, 5);
    ck_assert_uint_eq (entry->index, 5);
    ck_assert_uint_eq (entry->term, 1);
    ck_assert_uint_eq (entry->cluster_time_ms, 1234);
    ck_assert_uint_eq (entry->wall_ms, 5000);
    one_core_end ();
}
END_TEST

START_TEST (cluster_time_goes_on_from_the_log_not_from_the_clock)
{
    raft_config_t config = raft_config_sole (1);
    one_core_new ((raft_core_options_t){.recovered = {.hard_state = {4, 1},
                                                      .snapshot_index = 9,
                                                      .snapshot_term = 4,
                                                      .snapshot_cluster_time_ms = 777000,
                                                      .snapshot_config_index = 1,
                                                      .snapshot_config = &config}});
    one_core_step_at (5000, (raft_event_t){.kind = RAFT_EVENT_START});
    one_core_step_at (6000,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {5, 1}});
    one_core_step_at (
        6050, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (1, 0)});
    ck_assert_uint_eq (one_core_find (RAFT_EFFECT_APPEND)->append.batch->entries[0].cluster_time_ms,
                       777050);
    one_core_end ();
}
END_TEST

// The position is that of entry 2 in term 1, at the time 0. Only the first run has this entry.
START_TEST (a_saved_time_counts_only_with_the_entry_that_it_was_saved_with)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (9000, (raft_event_t){.kind = RAFT_EVENT_APPLIED,
                                           .applied = {.index = 2, .due_ms = 60000}});
    const raft_time_state_t saved = raft_core_time_state (core);
    ck_assert (saved.is_running);
    one_core_end ();
    raft_config_t config = raft_config_sole (1);
    one_core_new ((raft_core_options_t){.recovered = {.hard_state = {4, 1},
                                                      .snapshot_index = 2 + (_i == 1),
                                                      .snapshot_term = 1 + (_i == 2),
                                                      .snapshot_cluster_time_ms = _i == 3,
                                                      .snapshot_config_index = 1,
                                                      .snapshot_config = &config,
                                                      .time_position = saved.position,
                                                      .time_ms = saved.time_ms}});
    one_core_step_at (50000, (raft_event_t){.kind = RAFT_EVENT_START});
    one_core_step_at (60000,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {5, 1}});
    ck_assert_uint_eq (raft_core_time_ms (core), _i == 0 ? 9000 : _i == 3);
    one_core_end ();
}
END_TEST

START_TEST (a_sole_voter_that_steps_down_keeps_its_time)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_VOTE_REPLY);
    message->from = 2;
    message->to = 1;
    message->term = 2;
    one_core_step_at (700, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_PERSIST));
    ck_assert_uint_eq (raft_core_time_ms (core), 700);
    one_core_end ();
}
END_TEST

START_TEST (clock_that_runs_backwards_does_not_turn_cluster_time_back)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (
        500, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (1, 0)});
    one_core_step_at (
        100, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (1, 0)});
    ck_assert_uint_eq (one_core_find (RAFT_EFFECT_APPEND)->append.batch->entries[0].cluster_time_ms,
                       500);
    one_core_end ();
}
END_TEST

static void s_count (void *origin)
{
    ++*(int *) origin;
}

START_TEST (batch_lives_until_core_and_host_have_let_go)
{
    int freed = 0;
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    log_batch_t *batch = raft_print_batch (1, 0);
    batch->origin = &freed;
    batch->origin_free = s_count;
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = batch});
    one_core_step_at (
        0, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = 3, .term = 1}});
    log_batch_t *mine = log_batch_ref (one_core_find (RAFT_EFFECT_APPLY)->apply.batch);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 3}});
    ck_assert_int_eq (freed, 0);
    log_batch_unref (&mine);
    ck_assert_int_eq (freed, 1);
    one_core_end ();
}
END_TEST

START_TEST (several_steps_may_share_one_list_of_effects)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    raft_effects_clear (&effects);
    for (int i = 0; i < 100; i++) {
        raft_event_t event = {.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (2, 0)};
        raft_core_step (core, &event, &effects);
    }
    ck_assert_uint_eq (effects.count, 100);
    for (size_t i = 0; i < effects.count; i++) {
        ck_assert_int_eq (effects.items[i].kind, RAFT_EFFECT_APPEND);
        ck_assert_uint_eq (effects.items[i].append.first, 3 + 2 * i);
    }
    one_core_end ();
}
END_TEST

START_TEST (retained_entries_stay_in_memory_after_they_were_applied)
{
    one_core_new ((raft_core_options_t){.log_retain_bytes = 1000});
    one_core_lead ();
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_uint_gt (status.memory_bytes, 0);
    ck_assert_uint_eq (status.unapplied_bytes, 0);
    one_core_end ();
}
END_TEST

// A follower of node 2 that was told of a commit its own disk never reached.
static void s_follow_beyond_the_disk (void)
{
    raft_core_options_t options = {.node_id = 1, .bootstrap = &bootstrap};
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    options.is_new = true;
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND);
    *message = (raft_message_t){.kind = RAFT_MESSAGE_APPEND, .from = 2, .to = 1, .term = 1};
    log_batch_t *batch = raft_print_batch (3, 8);
    for (uint32_t i = 0; i < batch->count; i++) {
        batch->entries[i].index = i + 1;
        batch->entries[i].term = 1;
    }
    message->append =
        (raft_append_t){.commit = 3, .round = 1, .batch = batch, .first = 1, .last = 3};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    one_core_step_at (1,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 0}});
    one_core_step_at (
        1, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = 1, .term = 1}});
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 1}});
}

START_TEST (failed_disk_drains_without_what_only_others_have)
{
    s_follow_beyond_the_disk ();
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_uint_eq (status.commit, 3);
    ck_assert_uint_eq (status.durable, 1);
    one_core_step_at (
        2, (raft_event_t){.kind = RAFT_EVENT_DISK_FAILED, .failed.rc = DT_ERR_DISK_FAILED});
    one_core_step_at (3, (raft_event_t){.kind = RAFT_EVENT_STOP});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_DRAINED));
    one_core_end ();
}
END_TEST

static void s_describe (raft_config_t *config, uint32_t id, const char *peer)
{
    raft_node_info_t info = {.id = id};
    strcpy (info.peer, peer);
    raft_config_describe (config, &info);
}

// A voter beside node 2, whose election time-out passes; returns the time then.
static int64_t s_new_of_two (void)
{
    raft_core_options_t options = {.node_id = 1, .bootstrap = &bootstrap, .is_new = true};
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    s_describe (&bootstrap, 1, "tcp://one:1");
    s_describe (&bootstrap, 2, "tcp://two:1");
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    return effects.next_deadline_ns / 1000000 + 1;
}

static void s_grant (int64_t now_ms, bool pre)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_VOTE_REPLY);
    message->from = 2;
    message->to = 1;
    message->term = pre ? 0 : 1;
    message->vote_reply = (raft_vote_reply_t){.campaign_term = 1, .pre = pre, .granted = true};
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

START_TEST (candidates_and_leaders_not_heard_of_say_where_they_are)
{
    int64_t now_ms = s_new_of_two ();
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_TICK});
    const raft_effect_t *send = one_core_find (RAFT_EFFECT_SEND);
    ck_assert_ptr_nonnull (send);
    ck_assert_int_eq (send->message->kind, RAFT_MESSAGE_VOTE);
    ck_assert_str_eq (send->message->from_peer, "tcp://one:1");
    s_grant (now_ms, true);
    one_core_step_at (now_ms,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 1}});
    s_grant (now_ms, false);
    send = one_core_find (RAFT_EFFECT_SEND);
    ck_assert_ptr_nonnull (send);
    ck_assert_int_eq (send->message->kind, RAFT_MESSAGE_APPEND);
    ck_assert_str_eq (send->message->from_peer, "tcp://one:1");
    one_core_end ();
}
END_TEST

static int s_read_rc (int64_t now_ms)
{
    one_core_step_at (now_ms,
                      (raft_event_t){.kind = RAFT_EVENT_READ,
                                     .read = {.request = &effects, .deadline_ns = INT64_MAX}});
    const raft_effect_t *read = one_core_find (RAFT_EFFECT_READ);
    return read ? read->read.rc : 0;
}

START_TEST (node_left_over_from_a_group_sends_readers_on)
{
    int64_t now_ms = s_new_of_two () - 10;
    ck_assert_int_eq (s_read_rc (now_ms), DT_ERR_NOT_READY);
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_GONE);
    message->from = 2;
    message->to = 1;
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    ck_assert_int_eq (s_read_rc (now_ms), DT_ERR_NOT_LEADER);
    one_core_end ();
}
END_TEST

START_TEST (node_left_over_from_a_group_ends_the_reads_that_wait_for_entries)
{
    s_follow_beyond_the_disk ();
    one_core_step_at (
        2, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = 3, .term = 1}});
    one_core_step_at (2, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 3}});
    one_core_step_at (2, (raft_event_t){.kind = RAFT_EVENT_READ,
                                        .read = {.request = &effects,
                                                 .mode = RAFT_READ_STALE,
                                                 .min_index = 9,
                                                 .deadline_ns = INT64_MAX}});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_READ));
    one_core_step_at (3000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_READ));
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_GONE);
    message->from = 2;
    message->to = 1;
    message->gone.config_index = 8;
    one_core_step_at (3001, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    const raft_effect_t *read = one_core_find (RAFT_EFFECT_READ);
    ck_assert_ptr_nonnull (read);
    ck_assert_int_eq (read->read.rc, DT_ERR_NOT_LEADER);
    one_core_end ();
}
END_TEST

START_TEST (node_that_is_taken_out_says_where_it_is_until_that_is_decided) // [RAFT-27]
{
    raft_config_at_t configs[2] = {{.index = 1}, {.index = 2}};
    raft_term_run_t terms = {.first = 1, .term = 1};
    for (uint32_t id = 1; id <= 3; id++) {
        raft_node_list_add (&configs[0].config.voters, id);
    }
    s_describe (&configs[0].config, 1, "tcp://one:1");
    raft_node_list_add (&configs[1].config.voters, 2);
    raft_node_list_add (&configs[1].config.voters, 3);
    core = raft_core_new (&(raft_core_options_t){.node_id = 1,
                                                 .recovered = {.hard_state = {1, 0},
                                                               .log_first = 1,
                                                               .log_last = 2,
                                                               .log_last_term = 1,
                                                               .configs = configs,
                                                               .configs_count = 2,
                                                               .terms = &terms,
                                                               .terms_count = 1}});
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    while (!one_core_find (RAFT_EFFECT_SEND)) {
        one_core_step_at (effects.next_deadline_ns / 1000000 + 1,
                          (raft_event_t){.kind = RAFT_EVENT_TICK});
    }
    ck_assert_str_eq (one_core_find (RAFT_EFFECT_SEND)->message->from_peer, "tcp://one:1");
    one_core_end ();
}
END_TEST

START_TEST (report_of_an_older_hard_state_is_passed_over)
{
    one_core_new ((raft_core_options_t){.recovered = {.hard_state = {4, 0}}});
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    one_core_step_at (0,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {4, 0}});
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_int_eq (status.role, RAFT_CANDIDATE);
    one_core_end ();
}
END_TEST

// A new group of this node and node 2.
static void s_new_pair (void)
{
    raft_core_options_t options = {.node_id = 1, .bootstrap = &bootstrap, .is_new = true};
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
}

static void s_stall_at (int64_t now_ms, bool on)
{
    one_core_step_at (now_ms,
                      (raft_event_t){.kind = RAFT_EVENT_DISK_STALLED, .disk_stalled.on = on});
}

static void s_get_vote_at (int64_t now_ms, bool pre, raft_term_t term)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_VOTE_REPLY);
    message->from = 2;
    message->to = 1;
    message->vote_reply =
        (raft_vote_reply_t){.campaign_term = term, .pre = pre, .granted = true, .directory_id = 2};
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

static raft_role_t s_role (void)
{
    raft_status_t status;
    raft_core_status (core, &status);
    return status.role;
}

START_TEST (stalled_leader_stays_if_no_quorum_can_do_without_it)
{
    s_new_pair ();
    one_core_step_at (1000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    s_get_vote_at (1001, true, 1);
    one_core_step_at (1001,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 1}});
    s_get_vote_at (1002, false, 1);
    ck_assert_int_eq (s_role (), RAFT_LEADER);
    s_stall_at (1003, true);
    ck_assert_int_eq (s_role (), RAFT_LEADER);
    one_core_end ();
}
END_TEST

START_TEST (stalled_disk_keeps_a_voter_from_campaigning_until_it_goes_on)
{
    s_new_pair ();
    s_stall_at (10, true);
    one_core_step_at (60000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_SEND));
    s_stall_at (60001, false);
    ck_assert_int_eq (one_core_find (RAFT_EFFECT_SEND)->message->kind, RAFT_MESSAGE_VOTE);
    one_core_end ();
}
END_TEST

START_TEST (sole_voter_leads_on_with_a_stalled_disk)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    s_stall_at (5, true);
    one_core_step_at (60000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_int_eq (s_role (), RAFT_LEADER);
    one_core_end ();
}
END_TEST

START_TEST (every_kind_has_a_name)
{
    for (int i = 0; i < RAFT_EVENT_KINDS; i++) {
        ck_assert_ptr_nonnull (raft_event_name ((raft_event_kind_t) i));
    }
    for (int i = 0; i < RAFT_EFFECT_KINDS; i++) {
        ck_assert_ptr_nonnull (raft_effect_name ((raft_effect_kind_t) i));
    }
    ck_assert_str_eq (raft_role_name (RAFT_FAILED), "failed");
}
END_TEST

static raft_event_t s_applied (raft_index_t index, uint64_t due_ms)
{
    return (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = index, .due_ms = due_ms}};
}

static bool s_appends_clock (void)
{
    const raft_effect_t *append = one_core_find (RAFT_EFFECT_APPEND);
    return append && append->append.batch->entries[0].type == LOG_ENTRY_CLOCK;
}

// Whether the core appends a CLOCK entry when the ttl actor asks for one.
static bool s_clock_comes_at (int64_t ms)
{
    one_core_step_at (ms, (raft_event_t){.kind = RAFT_EVENT_CLOCK});
    return s_appends_clock ();
}

START_TEST (clock_entry_comes_when_the_machine_is_due_and_not_before)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (10, s_applied (2, 500));
    ck_assert_int_eq (raft_core_clock_due_ns (core), 500 * 1000000);
    ck_assert (!s_clock_comes_at (499));
    ck_assert (s_clock_comes_at (500));
    ck_assert_uint_eq (one_core_find (RAFT_EFFECT_APPEND)->append.batch->entries[0].cluster_time_ms,
                       500);
    one_core_end ();
}
END_TEST

START_TEST (next_clock_entry_waits_until_the_last_is_applied)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (500, s_applied (2, 500));
    ck_assert (s_clock_comes_at (500));
    one_core_step_at (
        600, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = 3, .term = 1}});
    ck_assert (!s_clock_comes_at (600));
    one_core_step_at (700, s_applied (2, 500)); // a report from before
    ck_assert_int_eq (raft_core_clock_due_ns (core), RAFT_NEVER_NS);
    ck_assert (!s_clock_comes_at (700));
    one_core_step_at (800, s_applied (3, 600)); // and there is more to do
    ck_assert (s_clock_comes_at (800));
    one_core_step_at (
        800, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = 4, .term = 1}});
    one_core_step_at (900, s_applied (4, 0));
    ck_assert (!s_clock_comes_at (900));
    one_core_end ();
}
END_TEST

START_TEST (no_clock_entry_comes_while_stopping_or_on_a_full_disk)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_DISK_FULL, .disk_full.on = true});
    one_core_step_at (500, s_applied (2, 500));
    ck_assert (!s_clock_comes_at (500));
    one_core_step_at (600, (raft_event_t){.kind = RAFT_EVENT_DISK_FULL, .disk_full.on = false});
    ck_assert (s_clock_comes_at (600));
    one_core_end ();
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_STOP});
    one_core_step_at (500, s_applied (2, 500));
    ck_assert (!s_clock_comes_at (500));
    one_core_end ();
}
END_TEST

static raft_term_t s_term (void)
{
    raft_status_t status;
    raft_core_status (core, &status);
    return status.hard_state.term;
}

// Node 2 says that it is in `term`, by each kind of message that is believed.
static void s_hear_of_term (raft_term_t term)
{
    const raft_message_kind_t kinds[] = {RAFT_MESSAGE_VOTE, RAFT_MESSAGE_VOTE_REPLY,
                                         RAFT_MESSAGE_APPEND, RAFT_MESSAGE_APPEND_REPLY};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        raft_message_t *message = raft_message_new (kinds[i]);
        message->from = 2;
        message->to = 1;
        message->term = term;
        if (kinds[i] == RAFT_MESSAGE_VOTE) {
            message->vote = (raft_vote_t){.campaign_term = term, .last_index = 9, .last_term = 9};
        }
        one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    }
}

START_TEST (term_that_no_election_led_to_is_not_followed)
{
    s_new_pair ();
    s_hear_of_term (UINT64_MAX);
    ck_assert_uint_eq (s_term (), 0);
    s_hear_of_term (RAFT_TERM_LEAP_MAX + 1);
    ck_assert_uint_eq (s_term (), 0);
    s_hear_of_term (RAFT_TERM_LEAP_MAX);
    ck_assert_uint_eq (s_term (), RAFT_TERM_LEAP_MAX);
    one_core_end ();
}
END_TEST

// Node 2 leads term 1 and has sent a snapshot up to entry 10, which is being installed.
static void s_install (void)
{
    s_new_pair ();
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND);
    *message = (raft_message_t){.kind = RAFT_MESSAGE_APPEND, .from = 2, .to = 1, .term = 1};
    message->append = (raft_append_t){.round = 1};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    one_core_step_at (1,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 0}});
    one_core_step_at (
        2, (raft_event_t){
               .kind = RAFT_EVENT_SNAPSHOT_RECEIVED,
               .snapshot_received = {
                   .from = 2, .index = 10, .term = 1, .config_index = 1, .config = &bootstrap}});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_INSTALL));
}

START_TEST (disk_that_fails_during_an_install_keeps_no_stop_waiting)
{
    s_install ();
    one_core_step_at (
        3, (raft_event_t){.kind = RAFT_EVENT_DISK_FAILED, .failed.rc = DT_ERR_DISK_FAILED});
    one_core_step_at (
        4, (raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_INSTALLED, .snapshot_installed.index = 10});
    one_core_step_at (5, (raft_event_t){.kind = RAFT_EVENT_STOP});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_DRAINED));
    one_core_end ();
}
END_TEST

// The only voter leads; observer 2 has everything.
static void s_lead_with_observer (void)
{
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.observers, 2);
    core = raft_core_new (&(raft_core_options_t){.node_id = 1, .bootstrap = &bootstrap});
    raft_effects_init (&effects);
    one_core_lead ();
}

// Entries up to an index are on both disks.
static void s_replicate (raft_index_t index)
{
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = index, .term = 1}});
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND_REPLY);
    message->from = 2;
    message->to = 1;
    message->term = 1;
    message->append_reply.match = index;
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

START_TEST (stop_waits_for_both_halves_of_a_change_and_for_no_more)
{
    s_lead_with_observer ();
    s_replicate (2);
    raft_config_t target = raft_config_sole (1);
    raft_node_list_add (&target.voters, 2);
    raft_change_t change = {.kind = RAFT_CHANGE_PREPARE, .auto_commit = true, .target = &target};
    one_core_step_at (
        10, (raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE, .config_change = {NULL, change}});
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_STOP});
    s_replicate (3);
    s_replicate (4);
    const raft_effect_t *answer = one_core_find (RAFT_EFFECT_CONFIG_ANSWER);
    ck_assert_ptr_nonnull (answer);
    ck_assert_int_eq (answer->config_answer.rc, 0);
    ck_assert (!raft_config_is_joint (&raft_core_config (core)->config));
    one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 4}});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_DRAINED));
    one_core_end ();
}
END_TEST

// Changes to a sound disk, which has a snapshot at entry 10 of term 2 and a log from entry 8 to
// entry 20 of term 3. Each row sets one field, and names the reason for the refusal.
#define FIELD(name) offsetof (raft_recovered_t, name)
static const struct {
    size_t field;
    uint64_t value;
    int rc;
    const char *reason;
} s_contradictions[] = {
    {FIELD (log_first), 0, DT_ERR_CORRUPT, "reported as empty"},
    {FIELD (log_first), 12, DT_ERR_GAP, "entries are missing"},
    {FIELD (log_last), 7, DT_ERR_CORRUPT, "lower than its first"},
    {FIELD (log_last), 9, DT_ERR_GAP, "ends before the snapshot"},
    {FIELD (log_last), 10, DT_ERR_CORRUPT, "different terms"},
    {FIELD (log_last), 14, DT_ERR_CORRUPT, "configuration entry in the log is not valid"},
    {FIELD (log_last), 15, DT_ERR_CORRUPT, "out of order"},
    {FIELD (log_last_term), 1, DT_ERR_CORRUPT, "lower than the snapshot's"},
    {FIELD (log_last_term), 2, DT_ERR_CORRUPT, "does not end with the term"},
    {FIELD (hard_state.term), 2, DT_ERR_CORRUPT, "last term is higher"},
    {FIELD (hard_state.term), 1, DT_ERR_CORRUPT, "snapshot's term"},
    {FIELD (snapshot_config_index), 11, DT_ERR_CORRUPT, "snapshot's configuration is not valid"},
    {FIELD (snapshot_index), 15, DT_ERR_CORRUPT, "does not match the one in the log"},
};

START_TEST (disk_whose_parts_contradict_each_other_is_refused)
{
    const raft_config_at_t config = {15, raft_config_sole (1)};
    const raft_term_run_t terms[] = {{.first = 8, .term = 2}, {.first = 16, .term = 3}};
    raft_core_options_t options = {.node_id = 1,
                                   .recovered = {.hard_state = {3, 0},
                                                 .snapshot_index = 10,
                                                 .snapshot_term = 2,
                                                 .snapshot_config_index = 1,
                                                 .snapshot_config = &config.config,
                                                 .log_first = 8,
                                                 .log_last = 20,
                                                 .log_last_term = 3,
                                                 .configs = &config,
                                                 .configs_count = 1,
                                                 .terms = terms,
                                                 .terms_count = 2}};
    const char *reason = "";
    ck_assert_int_eq (raft_core_options_check (&options, &reason), 0);
    memcpy ((char *) &options.recovered + s_contradictions[_i].field, &s_contradictions[_i].value,
            sizeof (uint64_t));
    ck_assert_int_eq (raft_core_options_check (&options, &reason), s_contradictions[_i].rc);
    ck_assert_msg (strstr (reason, s_contradictions[_i].reason), "%s", reason);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("core");
    tcase_add_test (tcase, first_entry_of_a_group_is_its_configuration);
    tcase_add_test (tcase, entries_are_stamped_with_index_term_and_both_times);
    tcase_add_test (tcase, cluster_time_goes_on_from_the_log_not_from_the_clock);
    tcase_add_loop_test (tcase, a_saved_time_counts_only_with_the_entry_that_it_was_saved_with, 0, 4);
    tcase_add_test (tcase, a_sole_voter_that_steps_down_keeps_its_time);
    tcase_add_test (tcase, clock_that_runs_backwards_does_not_turn_cluster_time_back);
    tcase_add_test (tcase, batch_lives_until_core_and_host_have_let_go);
    tcase_add_test (tcase, several_steps_may_share_one_list_of_effects);
    tcase_add_test (tcase, retained_entries_stay_in_memory_after_they_were_applied);
    tcase_add_test (tcase, node_left_over_from_a_group_sends_readers_on);
    tcase_add_test (tcase, node_left_over_from_a_group_ends_the_reads_that_wait_for_entries);
    tcase_add_test (tcase, node_that_is_taken_out_says_where_it_is_until_that_is_decided);
    tcase_add_test (tcase, failed_disk_drains_without_what_only_others_have);
    tcase_add_test (tcase, candidates_and_leaders_not_heard_of_say_where_they_are);
    tcase_add_test (tcase, report_of_an_older_hard_state_is_passed_over);
    tcase_add_test (tcase, stalled_leader_stays_if_no_quorum_can_do_without_it);
    tcase_add_test (tcase, stalled_disk_keeps_a_voter_from_campaigning_until_it_goes_on);
    tcase_add_test (tcase, sole_voter_leads_on_with_a_stalled_disk);
    tcase_add_test (tcase, clock_entry_comes_when_the_machine_is_due_and_not_before);
    tcase_add_test (tcase, next_clock_entry_waits_until_the_last_is_applied);
    tcase_add_test (tcase, no_clock_entry_comes_while_stopping_or_on_a_full_disk);
    tcase_add_test (tcase, disk_that_fails_during_an_install_keeps_no_stop_waiting);
    tcase_add_test (tcase, stop_waits_for_both_halves_of_a_change_and_for_no_more);
    tcase_add_test (tcase, every_kind_has_a_name);
    tcase_add_test (tcase, term_that_no_election_led_to_is_not_followed);
    tcase_add_loop_test (tcase, disk_whose_parts_contradict_each_other_is_refused, 0,
                         sizeof s_contradictions / sizeof *s_contradictions);
    Suite *suite = suite_create ("raft_core");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
