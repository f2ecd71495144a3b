// The log writer on a disk that takes its time: when its owner is told.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/storage/log_writer_world.h"

START_TEST (stalled_write_is_told_while_it_lasts)
{
    writer_append_durably (1, 1, 1);
    writer_world.delay_ns[VFS_SIM_SYNC] = 3 * SECOND;
    int64_t began_ns = writer_now_ns (NULL);
    writer_append (2, 1, 1);
    writer_await (LOG_WRITER_APPENDED, 2);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 2);
    const writer_note_t *on = writer_nth (LOG_WRITER_STALLED, 0);
    ck_assert (on->on);
    ck_assert_int_eq (on->at_ns, began_ns + LOG_WRITER_STALL_MS * MS);
    const writer_note_t *off = writer_nth (LOG_WRITER_STALLED, 1);
    ck_assert (!off->on);
    ck_assert (off < writer_last (LOG_WRITER_APPENDED));
}
END_TEST

START_TEST (stall_ms_is_when)
{
    writer_world.stall_ms = 200;
    writer_restart_behind (0, 0);
    writer_world.delay_ns[VFS_SIM_SYNC] = 250 * MS;
    int64_t began_ns = writer_now_ns (NULL);
    writer_append_durably (1, 1, 1);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 2);
    ck_assert_int_eq (writer_nth (LOG_WRITER_STALLED, 0)->at_ns, began_ns + 200 * MS);
}
END_TEST

START_TEST (stall_of_the_hard_state_is_told)
{
    writer_world.delay_ns[VFS_SIM_SYNC] = 3 * SECOND;
    writer_persist (5);
    writer_await (LOG_WRITER_PERSISTED, 1);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 2);
}
END_TEST

START_TEST (stall_of_a_cut_is_told)
{
    writer_append_durably (1, 10, 1);
    writer_world.delay_ns[VFS_SIM_SYNC] = 3 * SECOND;
    writer_reset (100, 7);
    writer_await (LOG_WRITER_RESET_DONE, 1);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 2);
}
END_TEST

START_TEST (every_stall_is_told)
{
    writer_world.delay_ns[VFS_SIM_SYNC] = 2 * SECOND;
    for (uint64_t i = 1; i <= 5; i++) {
        writer_append_durably (i, 1, 1);
    }
    // The marker of an idle log is a write too: only pairs are sure.
    ck_assert_uint_ge (writer_count (LOG_WRITER_STALLED), 10);
    for (unsigned i = 0; i < writer_count (LOG_WRITER_STALLED); i++) {
        ck_assert (writer_nth (LOG_WRITER_STALLED, i)->on == (i % 2 == 0));
    }
}
END_TEST

START_TEST (writes_just_quick_enough_are_no_stall)
{
    writer_world.delay_ns[VFS_SIM_SYNC] = 900 * MS;
    for (uint64_t i = 1; i <= 20; i++) {
        writer_append_durably (i, 1, 1);
    }
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 0);
}
END_TEST

START_TEST (idle_log_is_no_stall)
{
    writer_append_durably (1, 1, 1);
    writer_run_for (3600 * SECOND);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 0);
    writer_append_durably (2, 1, 1);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 0);
}
END_TEST

START_TEST (slow_read_is_no_stall)
{
    writer_append_durably (1, 1, 1);
    writer_run_for (SECOND);
    writer_world.delay_ns[VFS_SIM_READ] = 5 * SECOND;
    writer_read (1, 1, 1);
    writer_await (LOG_WRITER_READ_DONE, 1);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 0);
}
END_TEST

START_TEST (stall_that_ends_in_a_failure_ends_with_it)
{
    writer_append_durably (1, 1, 1);
    writer_run_for (SECOND);
    writer_world.delay_ns[VFS_SIM_SYNC] = 3 * SECOND;
    vfs_sim_fail_at (writer_world.disk, VFS_SIM_SYNC, 1, DT_ERR_IO);
    writer_append (2, 1, 1);
    writer_await (LOG_WRITER_FAILED, 1);
    writer_run_for (5 * SECOND);
    ck_assert_uint_eq (writer_count (LOG_WRITER_STALLED), 1);
    ck_assert_uint_eq (writer_count (LOG_WRITER_APPENDED), 1);
}
END_TEST

static void s_share_progress (void)
{
    writer_world.shares_progress = true;
    writer_restart_behind (0, 0);
    writer_append_durably (1, 1, 1);
}

// Begins a write that takes write_ns, while other writes make progress for others_ns. Returns when.
static int64_t s_queue_behind_others (int64_t write_ns, int64_t others_ns)
{
    s_share_progress ();
    writer_run_for (SECOND);
    writer_world.delay_ns[VFS_SIM_SYNC] = write_ns;
    const int64_t began_ns = writer_now_ns (NULL);
    writer_append (2, 1, 1);
    while (writer_now_ns (NULL) < began_ns + others_ns) {
        writer_run_for (200 * MS);
        writer_world.progress_ns = writer_now_ns (NULL);
    }
    writer_await (LOG_WRITER_APPENDED, 2);
    return began_ns;
}

// When the first stall was reported; 0: never.
static int64_t s_stalled_ns (void)
{
    for (unsigned i = 0; i < writer_count (LOG_WRITER_STALLED); i++) {
        if (writer_nth (LOG_WRITER_STALLED, i)->on) {
            return writer_nth (LOG_WRITER_STALLED, i)->at_ns;
        }
    }
    return 0;
}

START_TEST (write_that_queues_behind_other_writes_is_no_stall)
{
    int64_t told_ns = s_queue_behind_others (3 * SECOND, 3 * SECOND);
    ck_assert_int_eq (s_stalled_ns (), 0);
    // The owner has a timeout of its own, so it must hear of the progress in time.
    ck_assert_uint_ge (writer_count (LOG_WRITER_STALLED), 4);
    for (unsigned i = 0; i < writer_count (LOG_WRITER_STALLED); i++) {
        ck_assert_int_le (writer_nth (LOG_WRITER_STALLED, i)->at_ns, told_ns + 500 * MS);
        told_ns = writer_nth (LOG_WRITER_STALLED, i)->at_ns;
    }
}
END_TEST

START_TEST (stall_counts_from_the_last_progress_of_other_writes)
{
    const int64_t began_ns = s_queue_behind_others (5 * SECOND, 2 * SECOND);
    ck_assert_int_eq (s_stalled_ns (), began_ns + 3 * SECOND);
}
END_TEST

START_TEST (writes_to_another_disk_cannot_hide_a_stall)
{
    const int64_t began_ns = s_queue_behind_others (20 * SECOND, 20 * SECOND);
    ck_assert_int_eq (s_stalled_ns (), began_ns + (LOG_WRITER_QUEUED_STALLS + 1) * SECOND);
}
END_TEST

START_TEST (only_slow_writes_share_their_progress)
{
    s_share_progress ();
    writer_world.delay_ns[VFS_SIM_SYNC] = 90 * MS;
    writer_append_durably (2, 1, 1);
    writer_run_for (5 * SECOND);
    ck_assert_int_eq (writer_world.progress_ns, 0);
    writer_world.delay_ns[VFS_SIM_SYNC] = 200 * MS;
    writer_append_durably (3, 1, 1);
    ck_assert_int_eq (writer_world.progress_ns, writer_last (LOG_WRITER_APPENDED)->at_ns);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_writer_stall");
    TCase *one = tcase_create ("one");
    tcase_add_checked_fixture (one, writer_setup, writer_teardown);
    tcase_add_test (one, stalled_write_is_told_while_it_lasts);
    tcase_add_test (one, stall_ms_is_when);
    tcase_add_test (one, stall_of_the_hard_state_is_told);
    tcase_add_test (one, stall_of_a_cut_is_told);
    tcase_add_test (one, every_stall_is_told);
    tcase_add_test (one, writes_just_quick_enough_are_no_stall);
    tcase_add_test (one, idle_log_is_no_stall);
    tcase_add_test (one, slow_read_is_no_stall);
    tcase_add_test (one, stall_that_ends_in_a_failure_ends_with_it);
    tcase_add_test (one, write_that_queues_behind_other_writes_is_no_stall);
    tcase_add_test (one, stall_counts_from_the_last_progress_of_other_writes);
    tcase_add_test (one, writes_to_another_disk_cannot_hide_a_stall);
    tcase_add_test (one, only_slow_writes_share_their_progress);
    suite_add_tcase (suite, one);
    return run_suite (suite);
}
