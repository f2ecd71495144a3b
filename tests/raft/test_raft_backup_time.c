// The read before a backup brings the present time of a quiet group into its log.

#include <check.h>

#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"

enum { DUE_MS = 3600 * 1000, QUIET_MS = 1500 };

// Returns the last index of a group that has been quiet. A deadline of 0 is none.
static raft_index_t s_open_quiet (uint64_t due_ms)
{
    leader_open ((leader_setup_t){.voters = 123});
    const raft_index_t last = leader_status ().last;
    leader_step ((raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {last, due_ms}});
    leader_pass (QUIET_MS, 23);
    return last;
}

static void s_read (void)
{
    leader_step ((raft_event_t){.kind = RAFT_EVENT_READ,
                                .read = {.deadline_ns = RAFT_NEVER_NS, .wants_time = true}});
}

START_TEST (a_backup_waits_for_one_entry_with_the_present_time)
{
    const raft_index_t last = s_open_quiet (DUE_MS);
    s_read ();
    s_read ();
    ck_assert_uint_eq (leader_status ().last, last + 1);
    ck_assert_uint_eq (leader.reads_served, 0);
    leader_ack (23);
    ck_assert_uint_eq (leader.reads_served, 2);
    one_core_end ();
}
END_TEST

START_TEST (a_follower_is_told_to_wait_for_that_entry)
{
    const raft_index_t last = s_open_quiet (DUE_MS);
    raft_message_t *message = leader_message (2, RAFT_MESSAGE_READ);
    message->read = (raft_read_message_t){.sequence = 1, .wants_time = true};
    leader_hear (message);
    leader_ack (23);
    ck_assert_uint_eq (leader.read_reply.index, last + 1);
    one_core_end ();
}
END_TEST

START_TEST (nothing_is_written_without_a_deadline_or_to_a_full_disk)
{
    const bool is_full = _i;
    const raft_index_t last = s_open_quiet (is_full ? DUE_MS : 0);
    leader_step ((raft_event_t){.kind = RAFT_EVENT_DISK_FULL, .disk_full.on = is_full});
    s_read ();
    leader_ack (23);
    ck_assert_uint_eq (leader_status ().last, last);
    ck_assert_uint_eq (leader.reads_served, 1);
    one_core_end ();
}
END_TEST

START_TEST (an_entry_that_no_follower_stores_does_not_prevent_the_backup)
{
    const raft_index_t last = s_open_quiet (DUE_MS);
    s_read ();
    for (int ms = 0; ms < LEADER_TIMEOUT_MS; ms += LEADER_HEARTBEAT_MS) {
        ck_assert_uint_eq (leader.reads_served, 0);
        leader_pass (LEADER_HEARTBEAT_MS, 0);
        leader_reply (2, (raft_append_reply_t){.match = last, .disk_room = RAFT_ROOM_NONE});
    }
    ck_assert_uint_eq (leader_status ().commit, last);
    ck_assert_uint_eq (leader.reads_served, 1);
    one_core_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_backup_time");
    TCase *tests = tcase_create ("backup_time");
    tcase_add_test (tests, a_backup_waits_for_one_entry_with_the_present_time);
    tcase_add_test (tests, a_follower_is_told_to_wait_for_that_entry);
    tcase_add_loop_test (tests, nothing_is_written_without_a_deadline_or_to_a_full_disk, 0, 2);
    tcase_add_test (tests, an_entry_that_no_follower_stores_does_not_prevent_the_backup);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
