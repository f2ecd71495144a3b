// When a follower may answer linearizable reads by itself, and when no more: one core, whose leader
// is played by the test.

#include <check.h>
#include <string.h>

#include "base/dt_level.h"
#include "raft/core/raft_core.h"
#include "tests/raft/one_core.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

enum { LAST = 5, BEGIN_MS = 5000, LEASE_MS = 400, MANY = 10 };

static int64_t now_ms;
static int64_t suspended_ns;

static raft_status_t s_status (void)
{
    raft_status_t status;
    raft_core_status (core, &status);
    return status;
}

static void s_step (raft_event_t event)
{
    event.suspended_ns = suspended_ns;
    one_core_step_at (now_ms, event);
}

static raft_message_t *s_from_leader (raft_message_kind_t kind, raft_term_t term)
{
    raft_message_t *message = raft_message_new (kind);
    message->from = 2;
    message->to = 1;
    message->term = term;
    return message;
}

static void s_hear (raft_message_t *message)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

// A message without entries, which says that all up to an index is committed.
static void s_beat (raft_term_t term, uint64_t round, raft_index_t index, bool no_reads)
{
    raft_message_t *message = s_from_leader (RAFT_MESSAGE_APPEND, term);
    message->append = (raft_append_t){
        .prev_index = index, .prev_term = 1, .round = round, .commit = index, .no_reads = no_reads};
    s_hear (message);
}

// Node 1 of three, with entries 1 .. LAST of term 1 on its disk from an earlier incarnation in that term.
// Its leader has shown it that they agree up to an index.
static void s_open_with (raft_index_t agreed, raft_index_t repair_until, uint32_t level)
{
    raft_config_at_t config = {.index = 1};
    raft_term_run_t terms = {.first = 1, .term = 1};
    for (raft_node_id_t id = 1; id <= 3; id++) {
        raft_node_list_add (&config.config.voters, id);
    }
    core = raft_core_new (&(raft_core_options_t){.node_id = 1,
                                                 .level = level,
                                                 .recovered = {.hard_state = {1, 0},
                                                               .log_first = 1,
                                                               .log_last = LAST,
                                                               .log_last_term = 1,
                                                               .configs = &config,
                                                               .configs_count = 1,
                                                               .terms = &terms,
                                                               .terms_count = 1,
                                                               .repair_until = repair_until}});
    raft_effects_init (&effects);
    now_ms = 0;
    suspended_ns = 0;
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_START});
    now_ms = BEGIN_MS;
    s_beat (1, 1, agreed, false);
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = agreed}});
}

static void s_open (raft_index_t agreed)
{
    s_open_with (agreed, 0, DT_LEVEL);
}

// Whether a read is answered in the step it comes.
static bool s_reads (void)
{
    s_step ((raft_event_t){.kind = RAFT_EVENT_READ, .read = {.deadline_ns = RAFT_NEVER_NS}});
    const raft_effect_t *answer = one_core_find (RAFT_EFFECT_READ);
    return answer && answer->read.rc == 0;
}

// The question among the effects; its number goes to *sequence. False: there is none.
static bool s_asks (uint64_t *sequence, bool *wants)
{
    for (size_t i = 0; i < effects.count; i++) {
        const raft_effect_t *effect = &effects.items[i];
        if (effect->kind == RAFT_EFFECT_SEND && effect->message->kind == RAFT_MESSAGE_READ) {
            *sequence = effect->message->read.sequence;
            *wants = effect->message->read.wants_lease;
            return true;
        }
    }
    return false;
}

static void s_answer (uint64_t sequence, raft_index_t index, uint32_t lease_ms)
{
    raft_message_t *message = s_from_leader (RAFT_MESSAGE_READ_REPLY, 1);
    message->read_reply = (raft_read_reply_t){
        .sequence = sequence, .index = index, .last = LAST, .lease_ms = lease_ms};
    s_hear (message);
}

// Be read a lot, and get a lease for it some time after it was asked for. Returns when it was.
static int64_t s_get_lease (raft_index_t index, int64_t later_ms)
{
    uint64_t sequence;
    bool wants;
    ck_assert (!s_reads ());
    ck_assert (s_asks (&sequence, &wants));
    ck_assert (!wants); // one read is no reason
    for (int i = 1; i < MANY; i++) {
        ck_assert (!s_reads ());
    }
    s_answer (sequence, index, 0);
    ck_assert (s_asks (&sequence, &wants));
    ck_assert (wants);
    int64_t asked_ms = now_ms;
    now_ms += later_ms;
    s_answer (sequence, index, LEASE_MS);
    return asked_ms;
}

START_TEST (lease_counts_from_the_question_by_a_fast_clock) // [RL-1]
{
    s_open (LAST);
    int64_t asked_ms = s_get_lease (LAST, 30);
    int64_t until_ms = asked_ms + LEASE_MS * 990 / 1000 - 5;
    ck_assert_int_eq (s_status ().reads_until_ns, until_ms * 1000000);
    now_ms = until_ms - 1;
    ck_assert (s_reads ());
    now_ms = until_ms;
    ck_assert (!s_reads ());
    one_core_end ();
}
END_TEST

START_TEST (lease_begins_when_all_is_here_that_was_committed_without_it) // [RL-2]
{
    s_open (LAST);
    s_get_lease (LAST + 1, 1); // one more, which this node has not heard of
    ck_assert (!s_reads ());
    ck_assert_int_eq (s_status ().reads_until_ns, INT64_MIN);
    one_core_end ();
}
END_TEST

START_TEST (what_an_earlier_life_acknowledged_may_be_committed) // [RL-4]
{
    s_open (LAST - 2);
    s_get_lease (LAST - 2, 1);
    ck_assert_int_gt (s_status ().reads_until_ns, now_ms * 1000000);
    ck_assert_uint_eq (s_status ().reads_from, LAST);
    ck_assert (!s_reads ()); // the leader is asked
    s_beat (1, 2, LAST, false);
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    ck_assert (s_reads ());
    one_core_end ();
}
END_TEST

enum { REVOKED, SUSPENDED, NEXT_TERM, WAYS };

START_TEST (lease_ends_early) // [RL-6, RL-8]
{
    s_open (LAST);
    s_get_lease (LAST, 1);
    ck_assert (s_reads ());
    if (_i == SUSPENDED) {
        suspended_ns = 5000000;
    } else {
        s_beat (_i == NEXT_TERM ? 2 : 1, 2, LAST, _i == REVOKED);
    }
    ck_assert (!s_reads ());
    one_core_end ();
}
END_TEST

START_TEST (answer_that_comes_after_the_end_brings_nothing) // [RL-8]
{
    s_open (LAST);
    s_get_lease (LAST, 1);
    now_ms += LEASE_MS / 3 + 1;
    ck_assert (s_reads ());
    uint64_t sequence;
    bool wants;
    ck_assert (s_asks (&sequence, &wants)); // it is time to renew it
    s_beat (1, 2, LAST, true);
    s_answer (sequence, LAST, LEASE_MS);
    ck_assert (!s_reads ());
    one_core_end ();
}
END_TEST

// The leader sends entry LAST + 1, which is not committed: a configuration, or else a command.
static void s_append (const raft_config_t *config)
{
    dt_buffer_t bytes = {0};
    if (config) {
        raft_config_encode (config, &bytes);
    }
    log_batch_t *batch = raft_print_batch (1, config ? (uint32_t) bytes.bytes : 10);
    log_entry_t *entry = &batch->entries[0];
    entry->index = LAST + 1;
    entry->term = 1;
    if (config) {
        entry->type = LOG_ENTRY_CONFIG;
        memcpy (dt_blob_data (batch->blob), bytes.data, bytes.bytes);
    }
    dt_buffer_deinit (&bytes);
    raft_message_t *message = s_from_leader (RAFT_MESSAGE_APPEND, 1);
    message->append = (raft_append_t){.prev_index = LAST,
                                      .prev_term = 1,
                                      .round = 1,
                                      .commit = LAST,
                                      .batch = batch,
                                      .first = LAST + 1,
                                      .last = LAST + 1};
    s_hear (message);
}

static void s_receive_snapshot (uint32_t level)
{
    raft_config_t config = raft_core_config (core)->config;
    raft_config_raise (&config, level);
    s_step ((raft_event_t){
        .kind = RAFT_EVENT_SNAPSHOT_RECEIVED,
        .snapshot_received = {
            .from = 2, .index = LAST + 9, .term = 1, .config_index = LAST + 9, .config = &config}});
}

START_TEST (acknowledged_entry_may_be_committed_without_this_node_knowing) // [RL-4]
{
    s_open (LAST);
    s_get_lease (LAST, 1);
    s_append (NULL);
    ck_assert (s_reads ()); // the leader cannot commit it yet
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {LAST + 1, 1, 0}});
    ck_assert (!s_reads ());
    uint64_t sequence;
    bool wants;
    ck_assert (s_asks (&sequence, &wants));
    one_core_end ();
}
END_TEST

enum { REMOVED, LEADER_ALONE, SNAPSHOT, DIVERGED, LOSSES };

START_TEST (lease_ends_when_the_node_is_no_sound_replica_any_more)
{
    s_open (LAST);
    s_get_lease (LAST, 1);
    ck_assert (s_reads ());
    if (_i == SNAPSHOT) {
        s_receive_snapshot (DT_LEVEL_FIRST);
    } else if (_i == DIVERGED) {
        raft_message_t *message = s_from_leader (RAFT_MESSAGE_APPEND, 1);
        message->append = (raft_append_t){
            .prev_index = LAST, .prev_term = 1, .round = 2, .commit = LAST, .astray = LAST};
        s_hear (message);
    } else {
        raft_config_t config = raft_config_sole (2);
        raft_node_list_add (_i == REMOVED ? &config.voters : &config.observers,
                            _i == REMOVED ? 3 : 1);
        s_append (&config);
    }
    ck_assert_int_eq (s_status ().reads_until_ns, INT64_MIN);
    ck_assert (!s_reads ());
    one_core_end ();
}
END_TEST

START_TEST (lease_in_a_late_answer_does_not_count_from_a_later_question) // [RL-1]
{
    s_open (LAST);
    ck_assert (!s_reads ());
    uint64_t first;
    uint64_t second;
    bool wants;
    ck_assert (s_asks (&first, &wants));
    now_ms += LEASE_MS;
    s_step ((raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert (s_asks (&second, &wants));
    s_answer (first, LAST, LEASE_MS);
    ck_assert (!s_reads ());
    one_core_end ();
}
END_TEST

// Nobody knows what such a node acknowledged in this term before its disk lost entries.
START_TEST (node_whose_log_was_damaged_answers_no_reads_in_that_term) // [RL-4]
{
    s_open_with (LAST - 1, LAST + 2, DT_LEVEL);
    ck_assert (!s_reads ());
    now_ms += LEASE_MS;
    s_step ((raft_event_t){.kind = RAFT_EVENT_TICK});
    uint64_t sequence;
    bool wants;
    ck_assert (s_asks (&sequence, &wants));
    s_answer (sequence, LAST - 1, LEASE_MS);
    ck_assert_uint_gt (s_status ().repair_until, 0);
    ck_assert_int_eq (s_status ().reads_until_ns, INT64_MIN);
    s_beat (1, 2, LAST, false);
    s_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = LAST}});
    ck_assert_uint_eq (s_status ().repair_until, 0);
    ck_assert (!s_reads ());
    one_core_end ();
}
END_TEST

START_TEST (replica_takes_no_entry_and_no_snapshot_of_a_level_it_does_not_know)
{
    const bool knows = _i;
    s_open_with (LAST, 0, knows ? DT_LEVEL : DT_LEVEL - 1);
    raft_config_t config = raft_core_config (core)->config;
    raft_config_raise (&config, DT_LEVEL);
    s_append (&config);
    ck_assert_uint_eq (s_status ().last, LAST + knows);
    s_receive_snapshot (DT_LEVEL);
    ck_assert ((one_core_find (RAFT_EFFECT_INSTALL) != NULL) == knows);
    one_core_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_replica");
    TCase *tests = tcase_create ("replica");
    tcase_add_test (tests, lease_counts_from_the_question_by_a_fast_clock);
    tcase_add_test (tests, lease_begins_when_all_is_here_that_was_committed_without_it);
    tcase_add_test (tests, what_an_earlier_life_acknowledged_may_be_committed);
    tcase_add_loop_test (tests, lease_ends_early, 0, WAYS);
    tcase_add_test (tests, answer_that_comes_after_the_end_brings_nothing);
    tcase_add_test (tests, acknowledged_entry_may_be_committed_without_this_node_knowing);
    tcase_add_loop_test (tests, lease_ends_when_the_node_is_no_sound_replica_any_more, 0, LOSSES);
    tcase_add_test (tests, lease_in_a_late_answer_does_not_count_from_a_later_question);
    tcase_add_test (tests, node_whose_log_was_damaged_answers_no_reads_in_that_term);
    tcase_add_loop_test (tests, replica_takes_no_entry_and_no_snapshot_of_a_level_it_does_not_know,
                         0, 2);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
