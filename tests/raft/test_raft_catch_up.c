// How fast a leader sends the log to a node that is far behind.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "tests/raft/one_core.h"
#include "tests/raft/one_leader.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

enum {
    ENTRY_BYTES = 1000, // payload and what the core adds
    OVERHEAD = 64,
    RATE = 100 * ENTRY_BYTES, // ten milliseconds an entry
    LATE_MS = 20,             // what may be made up for
};

static const raft_effect_t *s_fetch_of (raft_node_id_t node)
{
    for (size_t i = 0; i < effects.count; i++) {
        const raft_effect_t *effect = &effects.items[i];
        if (effect->kind == RAFT_EFFECT_FETCH && effect->fetch.node == node) {
            return effect;
        }
    }
    return NULL;
}

static raft_index_t s_last (void)
{
    raft_status_t status;
    raft_core_status (core, &status);
    return status.last;
}

static void s_vote_at (int64_t now_ms, raft_node_id_t from, bool pre)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_VOTE_REPLY);
    message->from = from;
    message->to = 1;
    message->vote_reply = (raft_vote_reply_t){.campaign_term = 1, .pre = pre, .granted = true};
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

// A node answers: it has entries up to match.
static void s_has_at (int64_t now_ms, raft_node_id_t node, raft_index_t match)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_APPEND_REPLY);
    message->from = node;
    message->to = 1;
    message->term = 1;
    message->append_reply = (raft_append_reply_t){.match = match, .last = match};
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

// Append so many entries here, and have node 2 answer that it has them.
static void s_write_at (int64_t now_ms, uint32_t count)
{
    log_batch_t *batch = raft_print_batch (count, ENTRY_BYTES - OVERHEAD);
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = batch});
    raft_index_t last = s_last ();
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {last, 1}});
    s_has_at (now_ms, 2, last);
    one_core_step_at (now_ms, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {last}});
}

// Lead nodes 1, 2 and 3 from second 1 on. Node 3 has two entries and lacks a thousand, which are on
// the disk only.
static void s_lead (uint64_t rate)
{
    bootstrap = raft_config_sole (1);
    raft_node_list_add (&bootstrap.voters, 2);
    raft_node_list_add (&bootstrap.voters, 3);
    raft_core_options_t options = {.node_id = 1,
                                   .bootstrap = &bootstrap,
                                   .is_new = true,
                                   .in_flight_appends_max = 1,
                                   .catch_up_rate = rate};
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    one_core_step_at (1000, (raft_event_t){.kind = RAFT_EVENT_TICK});
    s_vote_at (1000, 2, true);
    one_core_step_at (1000,
                      (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {1, 1}});
    s_vote_at (1000, 2, false);
    one_core_step_at (1000, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {2, 1}});
    s_has_at (1000, 2, 2);
    one_core_step_at (1000, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {2}});
    s_has_at (1000, 3, 2);
    s_write_at (1000, 1); // is on its way to node 3, and nothing else
    s_write_at (1000, 1000);
}

static void s_end (void)
{
    raft_core_destroy (&core);
    raft_effects_deinit (&effects);
}

// The disk gives the leader so many entries for node 3, which has them at once.
static void s_deliver_at (int64_t now_ms, raft_index_t first, uint32_t count)
{
    log_batch_t *batch = raft_print_batch (count, ENTRY_BYTES - OVERHEAD);
    for (uint32_t i = 0; i < count; i++) {
        batch->entries[i].index = first + i;
        batch->entries[i].term = 1;
    }
    one_core_step_at (now_ms,
                      (raft_event_t){.kind = RAFT_EVENT_FETCHED,
                                     .fetched = {.node = 3, .first = first, .batch = batch}});
    s_has_at (now_ms, 3, first + count - 1);
}

// Nothing is read for node 3 until then, and the core wants to be woken up for it.
static void s_waits_until (int64_t due_ms)
{
    ck_assert_ptr_null (s_fetch_of (3));
    one_core_step_at (due_ms - 1, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_ptr_null (s_fetch_of (3));
    ck_assert_int_le (effects.next_deadline_ns, due_ms * 1000000);
    one_core_step_at (due_ms, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_ptr_nonnull (s_fetch_of (3));
}

START_TEST (node_a_quorum_stands_without_gets_the_log_at_a_pace)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_deliver_at (1001, 4, 10);
    s_waits_until (1001 + 10 * 10 - LATE_MS);
    s_end ();
}
END_TEST

START_TEST (rate_changes_while_it_leads)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    raft_core_catch_up_at (core, 2 * RATE);
    s_deliver_at (1001, 4, 10);
    s_waits_until (1001 + 10 * 10 / 2 - LATE_MS);
    s_end ();
}
END_TEST

START_TEST (without_a_rate_nobody_waits)
{
    s_lead (0);
    s_has_at (1001, 3, 3);
    s_deliver_at (1001, 4, 10);
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_end ();
}
END_TEST

START_TEST (pace_is_half_again_as_fast_as_the_log_grows)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    s_write_at (1500, 1000); // with the thousand before: 2000 in a second, twenty times the rate
    s_has_at (2000, 2, s_last ());
    s_deliver_at (2000, 4, 300);
    s_waits_until (2000 + 100 - LATE_MS);
    s_end ();
}
END_TEST

START_TEST (node_the_quorum_needs_does_not_wait)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    s_deliver_at (1500, 4, 500); // five seconds' worth
    ck_assert_ptr_null (s_fetch_of (3));
    s_has_at (1999, 3, 503);
    ck_assert_ptr_null (s_fetch_of (3));
    s_has_at (2000, 3, 503); // node 2 has not answered for an election timeout
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_end ();
}
END_TEST

START_TEST (who_did_not_wait_owes_no_time_later)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    s_has_at (1999, 3, 3);
    s_deliver_at (2000, 4, 500); // node 2 is silent: at once
    s_has_at (2001, 2, s_last ());
    s_deliver_at (2002, 504, 300); // a fifth of a second, as a thousand were written in one
    ck_assert_ptr_null (s_fetch_of (3));
    one_core_step_at (2202, (raft_event_t){.kind = RAFT_EVENT_TICK});
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_end ();
}
END_TEST

START_TEST (nobody_waits_while_nobody_writes)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    s_has_at (1900, 2, s_last ());
    s_deliver_at (2001, 4, 300); // a thousand were written in the second before
    ck_assert_ptr_null (s_fetch_of (3));
    s_has_at (2800, 2, s_last ());
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_deliver_at (3100, 304, 500);
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_end ();
}
END_TEST

START_TEST (node_that_is_to_lead_next_does_not_wait)
{
    s_lead (RATE);
    s_has_at (1001, 3, 3);
    s_deliver_at (1001, 4, 500);
    ck_assert_ptr_null (s_fetch_of (3));
    one_core_step_at (
        1002, (raft_event_t){.kind = RAFT_EVENT_TRANSFER, .transfer = {NULL, 3, 5000000000}});
    ck_assert_ptr_nonnull (s_fetch_of (3));
    s_end ();
}
END_TEST

// Commit a thousand entries one by one, which these peers acknowledge.
static uint64_t s_memory_after_writes (leader_nodes_t peers)
{
    for (int i = 0; i < 1000; i++) {
        ck_assert_int_eq (leader_propose (0), 0);
        leader_ack (peers);
    }
    return leader_status ().memory_bytes;
}

START_TEST (applied_entries_stay_in_memory_only_for_a_peer_that_answers_and_lacks_them)
{
    leader_open ((leader_setup_t){.voters = 123, .options.log_retain_bytes = 32 << 20});
    ck_assert_uint_lt (s_memory_after_writes (23), 100 * OVERHEAD);
    ck_assert_uint_ge (s_memory_after_writes (2), 1000 * OVERHEAD);
    leader_pass (2 * LEADER_TIMEOUT_MS, 2);
    ck_assert_uint_lt (s_memory_after_writes (2), 100 * OVERHEAD);
    one_core_end ();
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("catch up");
    tcase_add_test (tcase, node_a_quorum_stands_without_gets_the_log_at_a_pace);
    tcase_add_test (tcase, rate_changes_while_it_leads);
    tcase_add_test (tcase, without_a_rate_nobody_waits);
    tcase_add_test (tcase, pace_is_half_again_as_fast_as_the_log_grows);
    tcase_add_test (tcase, node_the_quorum_needs_does_not_wait);
    tcase_add_test (tcase, who_did_not_wait_owes_no_time_later);
    tcase_add_test (tcase, nobody_waits_while_nobody_writes);
    tcase_add_test (tcase, node_that_is_to_lead_next_does_not_wait);
    tcase_add_test (tcase, applied_entries_stay_in_memory_only_for_a_peer_that_answers_and_lacks_them);
    Suite *suite = suite_create ("raft_catch_up");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
