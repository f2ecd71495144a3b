// What must not count: votes, acknowledgements, leases, answers. Each rule alone, at one core of
// three whose two peers are played by the test.

#include <check.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "raft/core/raft_core.h"
#include "tests/raft/one_core.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

enum { TIMEOUT_MS = 1000, LAST = 5, LATER_MS = 5000, DIRECTORY = 10 }; // of node n: 10 + n

static int64_t now_ms;
static bool observed;       // node 3 has no vote
static bool keyed;          // nodes have keys of their own
static raft_index_t saved;  // A snapshot has replaced the entries up to this one.
static uint64_t last_round; // of the last append it sent

// Node 1 of three, which has entries 1 .. LAST of term 1 on its disk and starts at 0.
static void s_open (raft_hard_state_t hard_state, raft_index_t repair_until)
{
    raft_config_at_t config = {.index = 1};
    raft_term_run_t terms = {.first = saved + 1, .term = 1};
    for (raft_node_id_t id = 1; id <= 3; id++) {
        raft_node_info_t node = {.id = id, .directory_id = DIRECTORY + id, .peer = "tcp://n:1"};
        raft_node_list_add (observed && id == 3 ? &config.config.observers : &config.config.voters,
                            id);
        raft_config_describe (&config.config, &node);
    }
    core = raft_core_new (
        &(raft_core_options_t){.node_id = 1,
                               .directory_id = DIRECTORY + 1,
                               .node_key = {{keyed}},
                               .election_timeout_ms = TIMEOUT_MS,
                               .recovered = {.hard_state = hard_state,
                                             .snapshot_index = saved,
                                             .snapshot_term = saved != 0,
                                             .snapshot_config_index = saved != 0,
                                             .snapshot_config = saved ? &config.config : NULL,
                                             .log_first = saved + 1,
                                             .log_last = LAST,
                                             .log_last_term = 1,
                                             .configs = &config,
                                             .configs_count = saved == 0,
                                             .terms = &terms,
                                             .terms_count = 1,
                                             .repair_until = repair_until}});
    raft_effects_init (&effects);
    now_ms = 0;
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_START});
}

static raft_status_t s_status (void)
{
    raft_status_t status;
    raft_core_status (core, &status);
    return status;
}

// The last message of a kind among the effects; NULL: none.
static const raft_message_t *s_sent (raft_message_kind_t kind)
{
    const raft_message_t *found = NULL;
    for (size_t i = 0; i < effects.count; i++) {
        bool sends = effects.items[i].kind == RAFT_EFFECT_SEND;
        found = sends && effects.items[i].message->kind == kind ? effects.items[i].message : found;
    }
    return found;
}

static void s_step (raft_event_t event)
{
    one_core_step_at (now_ms, event);
    const raft_message_t *append = s_sent (RAFT_MESSAGE_APPEND);
    last_round = append ? append->append.round : last_round;
}

static void s_tick_at (int64_t ms)
{
    now_ms = ms;
    s_step ((raft_event_t){.kind = RAFT_EVENT_TICK});
}

static void s_hear (raft_message_t *message)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

static raft_message_t *s_new_message (raft_node_id_t from, raft_message_kind_t kind,
                                      raft_term_t term)
{
    raft_message_t *message = raft_message_new (kind);
    message->from = from;
    message->to = 1;
    message->term = term;
    return message;
}

static void s_persisted (raft_hard_state_t hard_state)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = hard_state});
}

static void s_appended (raft_index_t index, raft_term_t term)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {index, term, 0}});
}

// --- votes ---------------------------------------------------------------------------------------

// Whether a candidate gets this node's vote in term 2, once that is durable.
static bool s_votes (raft_node_id_t from, raft_vote_t vote)
{
    vote.campaign_term = 2;
    raft_message_t *message = s_new_message (from, RAFT_MESSAGE_VOTE, vote.pre ? 1 : 2);
    message->vote = vote;
    s_hear (message);
    raft_hard_state_t hard_state = s_status ().hard_state;
    if (one_core_find (RAFT_EFFECT_PERSIST)) {
        s_persisted (hard_state);
    }
    const raft_message_t *reply = s_sent (RAFT_MESSAGE_VOTE_REPLY);
    return reply && reply->vote_reply.granted;
}

static const raft_vote_t equal = {.last_index = LAST, .last_term = 1};

START_TEST (node_under_repair_neither_votes_nor_campaigns) // [DISK-12]
{
    s_open ((raft_hard_state_t){1, 0}, LAST + 2);
    raft_vote_t vote = {
        .last_index = LAST + 9, .last_term = 1, .pre = _i == 0, .transfer = _i == 1};
    for (now_ms = 0; now_ms < 20 * TIMEOUT_MS; now_ms += TIMEOUT_MS / 2) {
        s_tick_at (now_ms);
        ck_assert_ptr_null (s_sent (RAFT_MESSAGE_VOTE));
    }
    ck_assert (!s_votes (2, vote));
    one_core_end ();
}
END_TEST

START_TEST (vote_is_given_once_in_a_term)
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    ck_assert (s_votes (2, equal));
    ck_assert (!s_votes (3, equal));
    ck_assert (s_votes (2, equal));
    one_core_end ();
    s_open ((raft_hard_state_t){2, 2}, 0); // over a restart, too
    now_ms = LATER_MS;
    ck_assert (!s_votes (3, equal));
    ck_assert (s_votes (2, equal));
    one_core_end ();
}
END_TEST

START_TEST (pre_vote_is_for_a_term_that_is_new_here) // [RAFT-7]
{
    static const raft_vote_t pre = {.last_index = LAST, .last_term = 1, .pre = true};
    s_open ((raft_hard_state_t){2, 0}, 0);
    now_ms = LATER_MS;
    ck_assert (!s_votes (2, pre));
    one_core_end ();
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    ck_assert (s_votes (2, pre));
    one_core_end ();
}
END_TEST

START_TEST (vote_goes_to_no_log_that_lacks_something) // [RAFT-4]
{
    static const raft_vote_t behind[] = {{.last_index = LAST - 1, .last_term = 1},
                                         {.last_index = LAST - 1, .last_term = 1, .pre = true}};
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    ck_assert (!s_votes (2, behind[_i]));
    ck_assert (s_votes (3, equal));
    one_core_end ();
}
END_TEST

START_TEST (voter_that_starts_is_bound_for_a_promise_by_a_slow_clock) // [LEASE-3]
{
    bool pre = _i == 1;
    int64_t bound_ms = TIMEOUT_MS * 1010 / 1000 + 5;
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = bound_ms - 1;
    ck_assert (!s_votes (2, (raft_vote_t){.last_index = LAST, .last_term = 1, .pre = pre}));
    now_ms = bound_ms;
    ck_assert (s_votes (2, (raft_vote_t){.last_index = LAST, .last_term = 1, .pre = pre}));
    one_core_end ();
}
END_TEST

// An append of the leader of a term, perhaps with one command behind the log.
static void s_follow_with (raft_node_id_t leader, raft_term_t term, raft_term_t entry_term)
{
    raft_message_t *message = s_new_message (leader, RAFT_MESSAGE_APPEND, term);
    raft_append_t *append = &message->append;
    *append = (raft_append_t){.prev_index = LAST, .prev_term = 1, .round = 1, .commit = LAST};
    if (entry_term > 0) {
        append->batch = raft_print_batch (1, 10);
        append->batch->entries[0].index = LAST + 1;
        append->batch->entries[0].term = entry_term;
        append->first = append->last = LAST + 1;
    }
    s_hear (message);
}

static void s_follow (raft_node_id_t leader, raft_term_t term, bool entry)
{
    s_follow_with (leader, term, entry ? term : 0);
}

START_TEST (voter_that_hears_a_leader_is_bound_for_a_whole_promise) // [RAFT-8]
{
    bool pre = _i == 1;
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 1, false);
    now_ms = LATER_MS + TIMEOUT_MS - 1;
    ck_assert (!s_votes (3, (raft_vote_t){.last_index = LAST, .last_term = 1, .pre = pre}));
    now_ms = LATER_MS + TIMEOUT_MS;
    ck_assert (s_votes (3, (raft_vote_t){.last_index = LAST, .last_term = 1, .pre = pre}));
    one_core_end ();
}
END_TEST

START_TEST (node_takes_over_only_with_a_log_that_is_durable) // [RAFT-3]
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 1, true);
    s_hear (s_new_message (2, RAFT_MESSAGE_TRANSFER, 1));
    ck_assert_int_eq (s_status ().role, RAFT_FOLLOWER);
    s_appended (LAST + 1, 1);
    s_hear (s_new_message (3, RAFT_MESSAGE_TRANSFER, 1)); // does not lead
    ck_assert_int_eq (s_status ().role, RAFT_FOLLOWER);
    s_hear (s_new_message (2, RAFT_MESSAGE_TRANSFER, 1));
    ck_assert_int_eq (s_status ().role, RAFT_CANDIDATE);
    one_core_end ();
}
END_TEST

START_TEST (entries_are_acknowledged_once_they_are_durable) // [RAFT-15]
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 1, true);
    const raft_message_t *reply = s_sent (RAFT_MESSAGE_APPEND_REPLY);
    ck_assert (!reply || reply->append_reply.match <= LAST);
    s_appended (LAST + 1, 1);
    reply = s_sent (RAFT_MESSAGE_APPEND_REPLY);
    ck_assert_ptr_nonnull (reply);
    ck_assert_uint_eq (reply->append_reply.match, LAST + 1);
    one_core_end ();
}
END_TEST

START_TEST (report_of_a_write_from_before_a_cut_says_nothing)
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 2, true);
    s_follow (3, 3, true);   // another entry in its place
    s_follow_with (2, 4, 2); // and the first one again
    s_persisted (s_status ().hard_state);
    s_appended (LAST + 1, 2); // as it was written before both cuts
    ck_assert_uint_eq (s_status ().durable, LAST);
    one_core_end ();
}
END_TEST

START_TEST (leader_of_another_group_fails_the_replica_and_not_the_process)
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 2, true);
    s_persisted (s_status ().hard_state);
    s_appended (LAST + 1, 2);
    raft_message_t *message = s_new_message (2, RAFT_MESSAGE_APPEND, 2);
    message->append = (raft_append_t){.prev_index = LAST + 1, .prev_term = 2, .commit = LAST + 1};
    s_hear (message);
    ck_assert_uint_eq (s_status ().commit, LAST + 1);

    log_batch_t *batch = raft_print_batch (1, 10);
    batch->entries[0].index = LAST + 2;
    batch->entries[0].term = 1;
    message = s_new_message (3, RAFT_MESSAGE_APPEND, 3);
    message->append = (raft_append_t){.prev_index = LAST + 1,
                                      .prev_term = 1,
                                      .batch = batch,
                                      .first = LAST + 2,
                                      .last = LAST + 2};
    s_hear (message);
    ck_assert_int_eq (s_status ().role, RAFT_FAILED);
    one_core_end ();
}
END_TEST

START_TEST (committed_entry_is_never_replaced)
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    raft_message_t *message = s_new_message (2, RAFT_MESSAGE_APPEND, 1);
    message->append = (raft_append_t){.prev_index = LAST, .prev_term = 1, .commit = LAST};
    s_hear (message);
    ck_assert_uint_eq (s_status ().commit, LAST);

    log_batch_t *batch = raft_print_batch (1, 10);
    batch->entries[0].index = LAST;
    batch->entries[0].term = 3;
    message = s_new_message (3, RAFT_MESSAGE_APPEND, 3);
    message->append = (raft_append_t){
        .prev_index = LAST - 1, .prev_term = 1, .batch = batch, .first = LAST, .last = LAST};
    s_hear (message);
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_TRUNCATE));
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_APPEND));
    one_core_end ();
}
END_TEST

static void s_receive_snapshot (raft_index_t index)
{
    raft_config_t config = {0};
    raft_node_list_add (&config.voters, 1);
    raft_node_list_add (&config.voters, 2);
    s_step ((raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_RECEIVED,
                           .snapshot_received = {.from = 2,
                                                 .index = index,
                                                 .term = 1,
                                                 .cluster_time_ms = 7000,
                                                 .config_index = index,
                                                 .config = &config}});
}

START_TEST (snapshot_replaces_only_what_lacks_something_and_brings_its_members) // [RAFT-22]
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 1, false);
    s_receive_snapshot (LAST - 1);
    ck_assert_uint_eq (s_status ().commit, LAST);
    s_receive_snapshot (LAST + 9);
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_INSTALL)); // the machine is busy
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_INSTALL));
    ck_assert_uint_eq (raft_core_config (core)->config.voters.count, 2);
    ck_assert_uint_eq (s_status ().cluster_time_ms, 7000);
    one_core_end ();
}
END_TEST

START_TEST (log_under_repair_is_whole_once_a_leader_agrees_with_it) // [DISK-12]
{
    s_open ((raft_hard_state_t){1, 0}, LAST);
    now_ms = LATER_MS;
    s_tick_at (now_ms);
    ck_assert_uint_eq (s_status ().repair_until, LAST);
    s_follow (2, 1, false);
    ck_assert_uint_eq (s_status ().repair_until, 0);
    one_core_end ();
}
END_TEST

START_TEST (repair_ends_when_the_leaders_log_is_here_and_durable) // [DISK-12]
{
    s_open ((raft_hard_state_t){1, 0}, UINT64_MAX);
    now_ms = LATER_MS;
    s_follow (2, 1, false);
    const raft_message_t *question = s_sent (RAFT_MESSAGE_READ);
    ck_assert_ptr_nonnull (question);
    uint64_t sequence = question->read.sequence;
    ck_assert_uint_eq (s_status ().repair_until, UINT64_MAX);
    raft_message_t *answer = s_new_message (2, RAFT_MESSAGE_READ_REPLY, 1);
    answer->read_reply =
        (raft_read_reply_t){.sequence = sequence, .last = LAST + 1, .rc = DT_ERR_NOT_READY};
    s_hear (answer);
    ck_assert_uint_eq (s_status ().repair_until, LAST + 1);
    s_follow (2, 1, true);
    ck_assert_uint_eq (s_status ().repair_until, LAST + 1);
    s_appended (LAST + 1, 1);
    ck_assert_uint_eq (s_status ().repair_until, 0);
    one_core_end ();
}
END_TEST

// --- leading -------------------------------------------------------------------------------------

static void s_get_vote (raft_node_id_t from, bool pre, uint64_t directory_id)
{
    raft_message_t *message = s_new_message (from, RAFT_MESSAGE_VOTE_REPLY, pre ? 1 : 2);
    message->vote_reply = (raft_vote_reply_t){
        .campaign_term = 2, .pre = pre, .granted = true, .directory_id = directory_id};
    s_hear (message);
}

// Ask for votes in term 2.
static void s_campaign (void)
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    for (now_ms = LATER_MS; !s_sent (RAFT_MESSAGE_VOTE); now_ms += TIMEOUT_MS / 10) {
        s_tick_at (now_ms);
    }
    s_get_vote (2, true, DIRECTORY + 2);
    s_persisted ((raft_hard_state_t){2, 1});
}

// Lead term 2, in which entry LAST + 1 is the first, and on this node's disk.
static void s_lead (void)
{
    s_campaign ();
    s_get_vote (2, false, DIRECTORY + 2);
    ck_assert_int_eq (s_status ().role, RAFT_LEADER);
    s_appended (LAST + 1, 2);
}

static void s_ack (raft_node_id_t from, raft_append_reply_t reply)
{
    raft_message_t *message = s_new_message (from, RAFT_MESSAGE_APPEND_REPLY, 2);
    reply.round = reply.round ? reply.round : last_round;
    reply.directory_id = reply.directory_id ? reply.directory_id : (uint64_t) DIRECTORY + from;
    reply.last = reply.match;
    reply.promise_ms = TIMEOUT_MS;
    message->append_reply = reply;
    s_hear (message);
}

START_TEST (vote_of_a_node_that_came_with_another_directory_does_not_count) // [RAFT-29]
{
    s_campaign ();
    s_get_vote (2, false, DIRECTORY + 9);
    ck_assert_int_eq (s_status ().role, RAFT_CANDIDATE);
    s_get_vote (3, false, DIRECTORY + 3);
    ck_assert_int_eq (s_status ().role, RAFT_LEADER);
    one_core_end ();
}
END_TEST

// The first byte of the key that the configuration in force has for a node; 0: none.
static uint8_t s_noted_key (raft_node_id_t id)
{
    return raft_config_node (&raft_core_config (core)->config, id)->key.bytes[0];
}

START_TEST (keys_that_members_show_are_noted_when_all_can_read_them)
{
    keyed = true;
    s_lead ();
    s_ack (2, (raft_append_reply_t){.match = LAST + 1, .level = DT_LEVEL, .key = {{2}}});
    s_ack (3, (raft_append_reply_t){.match = LAST + 1, .level = DT_LEVEL_NODE_KEYS - 1});
    ck_assert_uint_eq (s_noted_key (2), 0);
    s_ack (3, (raft_append_reply_t){.match = LAST + 1, .level = DT_LEVEL, .key = {{3}}});
    for (raft_node_id_t id = 1; id <= 3; id++) {
        ck_assert_uint_eq (s_noted_key (id), id);
    }
    s_ack (2, (raft_append_reply_t){.match = LAST + 2, .level = DT_LEVEL, .key = {{9}}});
    ck_assert_uint_eq (s_noted_key (2), 2); // the first one counts
    one_core_end ();
    keyed = false;
}
END_TEST

static void s_renew (raft_node_id_t id, uint8_t key)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_PEER_RENEWS,
                           .peer_renews = {.node = id, .key = {{key}}}});
}

START_TEST (key_that_a_node_changes_is_noted_once_the_last_configuration_is_committed)
{
    keyed = true;
    s_lead ();
    for (raft_node_id_t id = 2; id <= 3; id++) {
        s_ack (id, (raft_append_reply_t){
                       .match = LAST + 1, .level = DT_LEVEL, .key = {{(uint8_t) id}}});
    }
    s_renew (2, 9);
    s_renew (1, 8);
    ck_assert_uint_eq (s_noted_key (2), 2); // the entry with the first keys is on its way
    s_ack (2, (raft_append_reply_t){.match = LAST + 2, .level = DT_LEVEL});
    s_ack (3, (raft_append_reply_t){.match = LAST + 2, .level = DT_LEVEL});
    ck_assert_uint_eq (s_noted_key (2), 9);
    ck_assert_uint_eq (s_noted_key (1), 8);
    ck_assert_uint_eq (s_noted_key (3), 3);
    raft_index_t index = raft_core_config (core)->index;
    s_ack (3, (raft_append_reply_t){.match = index, .level = DT_LEVEL});
    s_renew (2, 9); // said again
    s_renew (7, 7); // no member
    ck_assert_uint_eq (raft_core_config (core)->index, index);
    one_core_end ();
    keyed = false;
}
END_TEST

START_TEST (commit_rests_on_no_disk_that_lost_something) // [DISK-12, RAFT-29]
{
    s_lead ();
    s_ack (2, (raft_append_reply_t){.match = LAST + 1, .repairing = true});
    ck_assert_uint_lt (s_status ().commit, LAST + 1);
    s_ack (3, (raft_append_reply_t){.match = LAST + 1, .directory_id = DIRECTORY + 9});
    ck_assert_uint_lt (s_status ().commit, LAST + 1);
    s_ack (2, (raft_append_reply_t){.match = LAST + 1}); // perhaps of its earlier incarnation
    ck_assert_uint_lt (s_status ().commit, LAST + 1);
    s_tick_at (now_ms + TIMEOUT_MS / 10);
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_uint_eq (s_status ().commit, LAST + 1);
    one_core_end ();
}
END_TEST

START_TEST (disk_that_lost_something_is_sent_it_again)
{
    s_lead ();
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    s_ack (2, (raft_append_reply_t){.match = LAST - 2, .repairing = true});
    raft_peer_status_t peers[2];
    ck_assert_uint_eq (raft_core_peers (core, peers, 2), 2);
    ck_assert_uint_eq (peers[0].match, LAST - 2);
    one_core_end ();
}
END_TEST

START_TEST (leaders_own_entries_count_once_they_are_durable) // [RAFT-2]
{
    s_campaign ();
    s_get_vote (2, false, DIRECTORY + 2);
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_uint_lt (s_status ().commit, LAST + 1);
    s_ack (3, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_uint_eq (s_status ().commit, LAST + 1); // by the others' disks
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_APPLY));
    s_appended (LAST + 1, 2);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_APPLY));
    one_core_end ();
}
END_TEST

// --- leases --------------------------------------------------------------------------------------

// Begin a round at a time, and have node 2 confirm it.
static void s_confirm_at (int64_t ms, bool stalled)
{
    uint64_t before = last_round;
    s_tick_at (ms);
    ck_assert_uint_gt (last_round, before);
    now_ms++;
    s_ack (2, (raft_append_reply_t){.match = LAST + 1, .stalled = stalled});
}

START_TEST (lease_ends_a_guard_before_the_promise_by_a_fast_clock) // [LEASE-1]
{
    s_lead ();
    int64_t begun_ms = now_ms + 200;
    s_confirm_at (begun_ms, false);
    int64_t until_ms = begun_ms + TIMEOUT_MS * 990 / 1000 - 5;
    ck_assert_int_eq (s_status ().lease_until_ns, until_ms * 1000000);
    one_core_end ();
}
END_TEST

START_TEST (answer_without_a_disk_behind_it_prolongs_no_lease) // [LEASE-6]
{
    s_lead ();
    s_confirm_at (now_ms + 200, false);
    int64_t until_ns = s_status ().lease_until_ns;
    s_confirm_at (now_ms + 200, true);
    ck_assert_int_eq (s_status ().lease_until_ns, until_ns);
    one_core_end ();
}
END_TEST

START_TEST (no_lease_is_left_once_leadership_is_handed_over) // [LEASE-2]
{
    s_lead ();
    s_confirm_at (now_ms + 200, false);
    s_step ((raft_event_t){.kind = RAFT_EVENT_TRANSFER,
                           .transfer = {.target = 2, .deadline_ns = RAFT_NEVER_NS}});
    ck_assert_ptr_nonnull (s_sent (RAFT_MESSAGE_TRANSFER));
    ck_assert_int_eq (s_status ().lease_until_ns, INT64_MIN);
    s_confirm_at (now_ms + 200, false);
    ck_assert_int_eq (s_status ().lease_until_ns, INT64_MIN);
    one_core_end ();
}
END_TEST

START_TEST (suspended_machine_has_no_lease_until_a_new_round_is_confirmed) // [LEASE-5]
{
    s_lead ();
    s_confirm_at (now_ms + 200, false);
    uint64_t old = last_round;
    s_step ((raft_event_t){.kind = RAFT_EVENT_TICK, .suspended_ns = 5000000});
    ck_assert_int_eq (s_status ().lease_until_ns, INT64_MIN);
    raft_message_t *late = s_new_message (3, RAFT_MESSAGE_APPEND_REPLY, 2);
    late->append_reply = (raft_append_reply_t){
        .round = old, .match = LAST + 1, .last = LAST + 1, .directory_id = DIRECTORY + 3};
    s_step ((raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = late, .suspended_ns = 5000000});
    ck_assert_int_eq (s_status ().lease_until_ns, INT64_MIN);
    one_core_end ();
}
END_TEST

// --- reads ---------------------------------------------------------------------------------------

static void s_read (raft_read_mode_t mode)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_READ,
                           .read = {.mode = mode, .deadline_ns = RAFT_NEVER_NS}});
}

START_TEST (read_waits_for_a_round_begun_after_it_came) // [RAFT-12]
{
    s_lead ();
    s_confirm_at (now_ms + 200, false);
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    uint64_t old = last_round;
    s_read (RAFT_READ_INDEX);
    ck_assert_uint_gt (last_round, old);
    s_ack (3, (raft_append_reply_t){.match = LAST + 1, .round = old});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_READ));
    s_ack (3, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_READ));
    one_core_end ();
}
END_TEST

// The leader's answer to a question.
static void s_answer (uint64_t sequence, raft_index_t index)
{
    raft_message_t *answer = s_new_message (2, RAFT_MESSAGE_READ_REPLY, 1);
    answer->read_reply = (raft_read_reply_t){.sequence = sequence, .index = index, .last = index};
    s_hear (answer);
}

START_TEST (followers_read_waits_for_an_answer_to_a_later_question_and_its_index)
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 1, false);
    s_read (RAFT_READ_LINEARIZABLE);
    uint64_t first = s_sent (RAFT_MESSAGE_READ)->read.sequence;
    s_read (RAFT_READ_LINEARIZABLE); // it came after the first question
    s_answer (first, LAST);
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    ck_assert_uint_eq (s_status ().reads_waiting, 1);
    s_answer (first + 1, LAST + 1); // which is not here yet
    ck_assert_uint_eq (s_status ().reads_waiting, 1);
    s_follow (2, 1, true);
    s_appended (LAST + 1, 1);
    s_follow (2, 1, false);
    ck_assert_uint_eq (s_status ().reads_waiting, 1); // not known to be committed by this log
    one_core_end ();
}
END_TEST

START_TEST (nobody_knows_how_old_a_state_is_after_a_suspension) // [LEASE-5]
{
    s_open ((raft_hard_state_t){1, 0}, 0);
    now_ms = LATER_MS;
    s_follow (2, 1, false);
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    s_read (RAFT_READ_LINEARIZABLE);
    s_answer (s_sent (RAFT_MESSAGE_READ)->read.sequence, LAST);
    raft_event_t young = {
        .kind = RAFT_EVENT_READ,
        .read = {.mode = RAFT_READ_STALE, .deadline_ns = RAFT_NEVER_NS, .age_ms_max = 60000}};
    s_step (young);
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_READ));
    young.suspended_ns = 5000000;
    s_step (young);
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_READ)); // the leader is asked
    one_core_end ();
}
END_TEST

// --- members -------------------------------------------------------------------------------------

// The answer to a request for other voters: this node, and perhaps one or two more.
static int s_change (raft_node_id_t second, raft_node_id_t third)
{
    raft_config_t target = {0};
    raft_node_list_add (&target.voters, 1);
    for (raft_node_id_t id = 2; id <= 3; id++) {
        bool votes = id == second || id == third;
        raft_node_list_add (votes ? &target.voters : &target.observers, id);
    }
    raft_change_t change = {.kind = RAFT_CHANGE_PREPARE, .target = &target};
    s_step ((raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE, .config_change = {NULL, change}});
    const raft_effect_t *answer = one_core_find (RAFT_EFFECT_CONFIG_ANSWER);
    return answer ? answer->config_answer.rc : 0;
}

START_TEST (voters_are_taken_only_where_they_live_and_have_the_log)
{
    s_lead ();
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    s_tick_at (now_ms + TIMEOUT_MS - 1);
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_int_eq (s_change (3, 0), DT_ERR_NOT_READY); // its first answer may be on its way
    s_tick_at (now_ms + 1);
    ck_assert_int_eq (s_change (3, 0), DT_ERR_NO_QUORUM); // node 3 was never heard
    ck_assert_int_eq (s_change (2, 0), 0);
    one_core_end ();
    observed = true;
    s_lead ();
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_int_eq (s_change (2, 3), DT_ERR_NOT_CAUGHT_UP);
    s_ack (3, (raft_append_reply_t){.match = LAST + 1});
    ck_assert_int_eq (s_change (2, 3), 0);
    one_core_end ();
    observed = false;
}
END_TEST

START_TEST (an_observer_that_needs_a_snapshot_has_not_caught_up)
{
    observed = true;
    saved = 3;
    s_lead ();
    s_ack (2, (raft_append_reply_t){.match = LAST + 1});
    s_ack (3, (raft_append_reply_t){.match = saved - 1});
    ck_assert_int_eq (s_change (2, 3), DT_ERR_NOT_CAUGHT_UP);
    s_ack (3, (raft_append_reply_t){.match = saved});
    ck_assert_int_eq (s_change (2, 3), 0);
    one_core_end ();
    observed = false;
    saved = 0;
}
END_TEST

START_TEST (reads_of_another_term_are_not_answered)
{
    s_lead ();
    s_confirm_at (now_ms + 200, false);
    raft_message_t *question = s_new_message (3, RAFT_MESSAGE_READ, 1);
    question->read.sequence = 7;
    s_hear (question);
    ck_assert_int_eq (s_sent (RAFT_MESSAGE_READ_REPLY)->read_reply.rc, DT_ERR_NOT_LEADER);
    one_core_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_rules");
    TCase *tests = tcase_create ("rules");
    tcase_add_loop_test (tests, node_under_repair_neither_votes_nor_campaigns, 0, 3);
    tcase_add_test (tests, vote_is_given_once_in_a_term);
    tcase_add_test (tests, pre_vote_is_for_a_term_that_is_new_here);
    tcase_add_loop_test (tests, vote_goes_to_no_log_that_lacks_something, 0, 2);
    tcase_add_loop_test (tests, voter_that_starts_is_bound_for_a_promise_by_a_slow_clock, 0, 2);
    tcase_add_loop_test (tests, voter_that_hears_a_leader_is_bound_for_a_whole_promise, 0, 2);
    tcase_add_test (tests, node_takes_over_only_with_a_log_that_is_durable);
    tcase_add_test (tests, entries_are_acknowledged_once_they_are_durable);
    tcase_add_test (tests, log_under_repair_is_whole_once_a_leader_agrees_with_it);
    tcase_add_test (tests, repair_ends_when_the_leaders_log_is_here_and_durable);
    tcase_add_test (tests, vote_of_a_node_that_came_with_another_directory_does_not_count);
    tcase_add_test (tests, keys_that_members_show_are_noted_when_all_can_read_them);
    tcase_add_test (tests,
                    key_that_a_node_changes_is_noted_once_the_last_configuration_is_committed);
    tcase_add_test (tests, commit_rests_on_no_disk_that_lost_something);
    tcase_add_test (tests, disk_that_lost_something_is_sent_it_again);
    tcase_add_test (tests, leaders_own_entries_count_once_they_are_durable);
    tcase_add_test (tests, lease_ends_a_guard_before_the_promise_by_a_fast_clock);
    tcase_add_test (tests, answer_without_a_disk_behind_it_prolongs_no_lease);
    tcase_add_test (tests, no_lease_is_left_once_leadership_is_handed_over);
    tcase_add_test (tests, suspended_machine_has_no_lease_until_a_new_round_is_confirmed);
    tcase_add_test (tests, read_waits_for_a_round_begun_after_it_came);
    tcase_add_test (tests, followers_read_waits_for_an_answer_to_a_later_question_and_its_index);
    tcase_add_test (tests, an_observer_that_needs_a_snapshot_has_not_caught_up);
    tcase_add_test (tests, reads_of_another_term_are_not_answered);
    tcase_add_test (tests, report_of_a_write_from_before_a_cut_says_nothing);
    tcase_add_test (tests, leader_of_another_group_fails_the_replica_and_not_the_process);
    tcase_add_test (tests, committed_entry_is_never_replaced);
    tcase_add_test (tests, snapshot_replaces_only_what_lacks_something_and_brings_its_members);
    tcase_add_test (tests, nobody_knows_how_old_a_state_is_after_a_suspension);
    tcase_add_test (tests, voters_are_taken_only_where_they_live_and_have_the_log);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
