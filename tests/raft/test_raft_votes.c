// One core: whom it votes for and follows, also after a restore from a backup.

#include <check.h>

#include "base/dt_error.h"
#include "raft/core/raft_origin.h"
#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"

// Node 1 of three new voters.
static void s_new_of_three (void)
{
    raft_core_options_t options = {.node_id = 1, .bootstrap = &bootstrap, .is_new = true};
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    raft_node_list_add (&bootstrap.voters, 3);
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
}

static void s_ask_vote (raft_node_id_t from, raft_term_t term)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_VOTE);
    message->from = from;
    message->to = 1;
    message->term = term;
    message->vote =
        (raft_vote_t){.campaign_term = term, .bootstrap_hash = raft_config_hash (&bootstrap)};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

// The first answer to a vote; NULL: there is none.
static const raft_message_t *s_vote_answer (void)
{
    const raft_effect_t *send = one_core_find (RAFT_EFFECT_SEND);
    return send && send->message->kind == RAFT_MESSAGE_VOTE_REPLY ? send->message : NULL;
}

START_TEST (vote_is_told_though_another_candidate_was_refused_meanwhile)
{
    s_new_of_three ();
    s_ask_vote (2, 1);
    s_ask_vote (3, 1); // the disk is busy with the vote for node 2
    one_core_step_at (2,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 2}});
    const raft_message_t *answer = s_vote_answer ();
    ck_assert_ptr_nonnull (answer);
    ck_assert_uint_eq (answer->to, 2);
    ck_assert (answer->vote_reply.granted);
    one_core_end ();
}
END_TEST

// Node 1 of two that were restored from something, with nothing written since.
static void s_new_restored (uint64_t origin)
{
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    core = raft_core_new (&(raft_core_options_t){.node_id = 1,
                                                 .recovered = {.hard_state = {3, 0},
                                                               .snapshot_index = 10,
                                                               .snapshot_term = 3,
                                                               .snapshot_origin = origin,
                                                               .snapshot_config_index = 10,
                                                               .snapshot_config = &bootstrap}});
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
}

static bool s_would_vote_for (uint64_t origin)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_VOTE);
    message->from = 2;
    message->to = 1;
    message->term = 3;
    message->vote = (raft_vote_t){.campaign_term = 4,
                                  .last_index = 10,
                                  .last_term = 3,
                                  .bootstrap_hash = origin,
                                  .pre = true};
    one_core_step_at (60000, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    for (size_t i = 0; i < effects.count; i++) {
        const raft_effect_t *effect = &effects.items[i];
        if (effect->kind == RAFT_EFFECT_SEND && effect->message->kind == RAFT_MESSAGE_VOTE_REPLY) {
            return effect->message->vote_reply.granted;
        }
    }
    ck_abort_msg ("no answer");
}

START_TEST (candidate_restored_from_another_backup_gets_no_vote)
{
    s_new_restored (5);
    ck_assert (!s_would_vote_for (6));
    ck_assert (s_would_vote_for (5));
    ck_assert (s_would_vote_for (0)); // the first release says nothing
    one_core_end ();
    s_new_restored (0);
    ck_assert (s_would_vote_for (6));
    one_core_end ();
}
END_TEST

static void s_hear_leader (uint64_t origin)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND);
    message->from = 2;
    message->to = 1;
    message->term = 4;
    message->append =
        (raft_append_t){.prev_index = 10, .prev_term = 3, .round = 1, .origin = origin};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

START_TEST (leader_restored_from_another_backup_is_not_followed)
{
    s_new_restored (5);
    s_hear_leader (5);
    s_hear_leader (0);
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_int_eq (status.role, RAFT_FOLLOWER);
    s_hear_leader (6);
    raft_core_status (core, &status);
    ck_assert_int_eq (status.role, RAFT_FAILED);
    ck_assert_int_eq (status.failed_rc, DT_ERR_FOREIGN);
    one_core_end ();
}
END_TEST

START_TEST (origin_is_learnt_from_the_leader)
{
    s_new_restored (0);
    s_hear_leader (6);
    ck_assert_uint_eq (raft_core_origin (core), 6);
    one_core_end ();
}
END_TEST

// Node 1 of two, whose log ends with a snapshot at this index and the term 3.
static void s_new_at (raft_index_t index)
{
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    core = raft_core_new (&(raft_core_options_t){.node_id = 1,
                                                 .recovered = {.hard_state = {3, 0},
                                                               .snapshot_index = index,
                                                               .snapshot_term = 3,
                                                               .snapshot_config_index = index,
                                                               .snapshot_config = &bootstrap}});
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
}

// A leader that tells no origin, like one of the first release, has committed `index` in `index_term`.
static const struct {
    raft_index_t own;
    raft_term_t term;
    raft_index_t index;
    raft_term_t index_term;
    raft_role_t role;
    uint32_t conflict;
} s_meetings[] = {
    {RAFT_RESTORE_STEP + 10, 4, 5, 4, RAFT_FAILED, 2},   // Only this node was restored.
    {RAFT_RESTORE_STEP + 10, 2, 5, 2, RAFT_FOLLOWER, 2}, // That leader may have been deposed.
    {10, 4, RAFT_RESTORE_STEP + 10, 3, RAFT_FAILED, 2},  // Only the leader was restored.
    {10, 4, 10, 4, RAFT_FAILED, 2},                      // The leader has lost committed entries.
    {RAFT_RESTORE_STEP - 5, 4, RAFT_RESTORE_STEP + 5, 4, RAFT_FOLLOWER, 0}, // One long log.
};

START_TEST (leader_whose_log_does_not_continue_this_one_is_not_followed)
{
    s_new_at (s_meetings[_i].own);
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND);
    message->from = 2;
    message->to = 1;
    message->term = s_meetings[_i].term;
    message->append = (raft_append_t){.prev_index = s_meetings[_i].index,
                                      .prev_term = s_meetings[_i].index_term,
                                      .commit = s_meetings[_i].index,
                                      .round = 1};
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_int_eq (status.role, s_meetings[_i].role);
    ck_assert_uint_eq (raft_origin_conflict (core, 1), s_meetings[_i].conflict);
    one_core_end ();
}
END_TEST

static const struct {
    raft_index_t own;
    raft_role_t role;
    uint32_t conflict;
} s_notices[] = {{10, RAFT_FAILED, 2}, {RAFT_RESTORE_STEP + 10, RAFT_FOLLOWER, 0}};

START_TEST (notice_of_a_restore_stops_only_a_founded_log)
{
    s_new_at (s_notices[_i].own);
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_GONE);
    message->from = 2;
    message->to = 1;
    message->gone.config_index = RAFT_RESTORE_STEP;
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_int_eq (status.role, s_notices[_i].role);
    ck_assert (!status.retired);
    ck_assert_uint_eq (raft_origin_conflict (core, 1), s_notices[_i].conflict);
    one_core_end ();
}
END_TEST

static void s_hear_of_log (raft_node_id_t from, raft_index_t applied)
{
    raft_message_t *message = leader_message (from, RAFT_MESSAGE_APPEND_REPLY);
    message->append_reply = (raft_append_reply_t){
        .round = leader.round,
        .match = applied < leader_status ().last ? applied : leader_status ().last,
        .last = applied,
        .applied = applied,
        .directory_id = raft_config_node (leader_config (), from)->directory_id,
    };
    leader_hear (message);
}

// Old copies of two data directories have reached the term in which node 3 has applied other entries.
START_TEST (follower_that_was_ahead_does_not_count_until_its_log_is_replaced)
{
    leader_open ((leader_setup_t){.voters = 123});
    const raft_index_t before = leader_status ().last;
    s_hear_of_log (3, before + 1);
    leader_propose (0);
    s_hear_of_log (3, before + 1);
    ck_assert_uint_eq (leader_status ().commit, before);

    s_hear_of_log (3, 0);
    leader_ack (3);
    ck_assert_uint_eq (leader_status ().commit, before + 1);
    one_core_end ();
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("votes");
    tcase_add_test (tcase, vote_is_told_though_another_candidate_was_refused_meanwhile);
    tcase_add_test (tcase, candidate_restored_from_another_backup_gets_no_vote);
    tcase_add_test (tcase, leader_restored_from_another_backup_is_not_followed);
    tcase_add_test (tcase, origin_is_learnt_from_the_leader);
    tcase_add_loop_test (tcase, leader_whose_log_does_not_continue_this_one_is_not_followed, 0,
                         sizeof s_meetings / sizeof *s_meetings);
    tcase_add_loop_test (tcase, notice_of_a_restore_stops_only_a_founded_log, 0, 2);
    tcase_add_test (tcase, follower_that_was_ahead_does_not_count_until_its_log_is_replaced);
    Suite *suite = suite_create ("raft_votes");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
