// The log writer on a disk that has damaged or lost something [DISK-12, DISK-13].

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/storage/log_writer_world.h"

// Stop the writer and flip a bit of an entry of the first half.
static void s_damage_log (void)
{
    writer_run_for (SECOND);
    writer_stop ();
    ck_assert_int_eq (
        vfs_sim_rot (writer_world.disk, "g/log/00000000000000000001.log", 4096 + 10 * 1100, 1), 0);
}

// Entries 1 .. 40, one of them damaged.
static void s_damage (void)
{
    writer_append_durably (1, 20, 1);
    writer_append_durably (21, 20, 1);
    s_damage_log ();
}

START_TEST (damaged_log_is_refused_where_nobody_else_has_it)
{
    s_damage ();
    writer_world.open_rc = DT_ERR_CORRUPT;
    writer_start_behind (false, 0, 0);
    writer_world.open_rc = 0;
}
END_TEST

START_TEST (repair_is_remembered_until_it_is_done)
{
    s_damage ();
    writer_world.may_repair = true;
    writer_start_behind (false, 0, 0);
    uint64_t kept = writer_world.opened.last;
    ck_assert_uint_lt (kept, 20);
    ck_assert_uint_gt (kept, 0);
    ck_assert_uint_eq (writer_world.opened.hard_state.repair_until, 40);
    writer_persist_durably (2);
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (writer_world.opened.last, kept);
    ck_assert_uint_eq (writer_world.opened.hard_state.repair_until, 40);
    ck_assert_uint_eq (writer_world.opened.hard_state.term, 2);
    writer_append_durably (kept + 1, 40 - (uint32_t) kept, 2);
    writer_tell (log_writer_message_new (LOG_WRITER_REPAIRED));
    writer_persist_durably (3);
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (writer_world.opened.last, 40);
    ck_assert_uint_eq (writer_world.opened.hard_state.repair_until, 0);
    ck_assert_uint_eq (writer_world.opened.hard_state.term, 3);
}
END_TEST

START_TEST (what_was_committed_is_known_no_more_of_a_damaged_log)
{
    writer_append_durably (1, 40, 1);
    writer_index (LOG_WRITER_NOTE, 40);
    s_damage_log ();
    writer_world.may_repair = true;
    writer_start_behind (false, 0, 0);
    ck_assert_uint_eq (writer_world.opened.hard_state.commit, 0);
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (writer_world.opened.hard_state.commit, 0);
    ck_assert_uint_eq (writer_world.opened.hard_state.repair_until, 40);
}
END_TEST

enum { COVERED = 2 * SEGMENT_ENTRIES + 10, WRITTEN = 4 * SEGMENT_ENTRIES };

// Four segments with one term each, of which the first is damaged and a snapshot covers two.
static void s_damage_below_the_snapshot (void)
{
    for (uint32_t i = 0; i < 4; i++) {
        writer_append_durably (1 + i * SEGMENT_ENTRIES, SEGMENT_ENTRIES, 1 + i);
    }
    s_damage_log ();
    writer_start_behind (false, COVERED, 3);
}

START_TEST (damage_below_the_snapshot_costs_only_what_nobody_needs)
{
    s_damage_below_the_snapshot ();
    ck_assert_uint_eq (writer_world.opened.first, 1);
    ck_assert_uint_eq (writer_world.opened.last, WRITTEN);
    writer_check_terms ((log_writer_run_t[]){{1, 1},
                                             {1 + SEGMENT_ENTRIES, 2},
                                             {1 + 2 * SEGMENT_ENTRIES, 3},
                                             {1 + 3 * SEGMENT_ENTRIES, 4}},
                        4);
    // A reader gets what precedes the damage, and is then told of the damage.
    writer_read (1, WRITTEN, 0);
    writer_await (LOG_WRITER_READ_DONE, 1);
    uint64_t damaged = log_batch_last (writer_last (LOG_WRITER_READ_DONE)->batch) + 1;
    ck_assert_uint_le (damaged, 11);
    writer_read (damaged, WRITTEN, 0);
    writer_await (LOG_WRITER_READ_DONE, 2);
    ck_assert_int_eq (writer_last (LOG_WRITER_READ_DONE)->rc, DT_ERR_CORRUPT);
    writer_index (LOG_WRITER_COMPACT, COVERED);
    writer_append_durably (WRITTEN + 1, 1, 4);
    ck_assert_uint_eq (writer_count (LOG_WRITER_FAILED), 0);
    writer_run_for (SECOND);
    writer_restart_behind (COVERED, 3);
    ck_assert_uint_gt (writer_world.opened.first, damaged);
    ck_assert_uint_le (writer_world.opened.first, COVERED + 1);
    ck_assert_uint_eq (writer_world.opened.last, WRITTEN + 1);
}
END_TEST

START_TEST (damage_above_the_snapshot_that_a_read_finds_is_final)
{
    s_damage_below_the_snapshot ();
    ck_assert_int_eq (vfs_sim_rot (writer_world.disk, "g/log/00000000000000000004.log", 4200, 1),
                      0);
    uint64_t next = COVERED + 1;
    for (unsigned reads = 1; next > 0; reads++) {
        writer_read (next, WRITTEN, 0);
        writer_await (LOG_WRITER_READ_DONE, reads);
        const log_batch_t *batch = writer_last (LOG_WRITER_READ_DONE)->batch;
        next = batch ? log_batch_last (batch) + 1 : 0;
    }
    ck_assert_int_eq (writer_last (LOG_WRITER_FAILED)->rc, DT_ERR_CORRUPT);
}
END_TEST

START_TEST (a_start_does_not_read_what_the_snapshot_covers)
{
    enum { SEGMENTS = 30, LAST = SEGMENTS * SEGMENT_ENTRIES };
    for (uint32_t i = 0; i < SEGMENTS; i++) {
        writer_append_durably (1 + i * SEGMENT_ENTRIES, SEGMENT_ENTRIES, 1);
    }
    writer_run_for (SECOND); // Index files are written.
    const vfs_sim_counters_t *counters = vfs_sim_counters (writer_world.disk);
    uint64_t before = counters->bytes_read;
    writer_restart_behind (LAST - 1, 1);
    ck_assert_uint_eq (writer_world.opened.first, 1);
    ck_assert_uint_lt (counters->bytes_read - before, (uint64_t) LAST * PAYLOAD_BYTES / 3);
}
END_TEST

START_TEST (repair_is_noted_before_the_log_is_cut)
{
    s_damage ();
    vfs_sim_disk_t *damaged = writer_world.disk;
    writer_world.may_repair = true;
    bool all = false;
    for (uint64_t at = 3; !all; at++) { // two changes are made before the actor is asked
        ck_assert_uint_lt (at, 200);
        writer_world.disk = vfs_sim_disk_clone (damaged, at);
        vfs_sim_crash_at (writer_world.disk, at);
        writer_world.open_rc = ANY_RC;
        writer_start_behind (false, 0, 0);
        all = !vfs_sim_stopped (writer_world.disk);
        vfs_sim_crash (writer_world.disk);
        writer_world.open_rc = 0;
        writer_restart_behind (0, 0);
        ck_assert_uint_lt (writer_world.opened.last, 20);
        ck_assert_uint_eq (writer_world.opened.hard_state.repair_until, 40);
        writer_stop ();
        writer_forget_notes ();
        vfs_sim_disk_destroy (&writer_world.disk);
    }
    writer_world.disk = damaged;
    writer_start_behind (false, 0, 0);
}
END_TEST

// --- a log that does not continue from the snapshot ----------------------------------------------

typedef struct {
    const char *part;
    unsigned count;
} s_count_t;

static void s_count_file (void *argument, const char *name, bool is_directory)
{
    (void) is_directory;
    s_count_t *count = argument;
    count->count += strstr (name, count->part) != NULL;
}

// The number of the log's files that have `part` in their names.
static unsigned s_count (const char *part)
{
    s_count_t count = {.part = part};
    vfs_sim_t *mount = vfs_sim_mount (writer_world.disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    ck_assert_int_eq (vfs->ops->list (vfs, "g/log", s_count_file, &count), 0);
    vfs_sim_unmount (&mount);
    return count.count;
}

// Leave a log that needs a snapshot, and return the number of its segments.
static unsigned s_compact_and_stop (void)
{
    writer_append_durably (1, 40, 1);
    writer_reset (100, 1);
    writer_await (LOG_WRITER_RESET_DONE, 1);
    for (uint32_t i = 0; i < 3; i++) {
        writer_append_durably (101 + i * SEGMENT_ENTRIES, SEGMENT_ENTRIES, 1);
    }
    writer_run_for (SECOND);
    writer_stop ();
    writer_world.may_repair = true;
    unsigned segments = s_count (".log");
    ck_assert_uint_gt (segments, 1);
    return segments;
}

START_TEST (log_without_its_snapshot_is_kept_until_the_repair_is_done)
{
    unsigned segments = s_compact_and_stop ();
    writer_start_behind (false, 0, 0);
    ck_assert_uint_eq (writer_world.opened.last, 0);
    ck_assert_uint_eq (s_count (".aside-"), segments);
    // The leader's snapshot is lost too, before the repair is done.
    writer_forget_notes ();
    writer_reset (200, 1);
    writer_await (LOG_WRITER_RESET_DONE, 1);
    writer_append_durably (201, FEW, 1);
    writer_run_for (SECOND);
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (s_count (".aside-"), segments + 1);
    writer_tell (log_writer_message_new (LOG_WRITER_REPAIRED));
    writer_run_for (SECOND);
    ck_assert_uint_eq (s_count (".aside-"), 0);
}
END_TEST

START_TEST (power_cut_neither_loses_nor_leaks_what_is_set_aside)
{
    unsigned segments = s_compact_and_stop ();
    vfs_sim_disk_t *before = writer_world.disk;
    bool all = false;
    for (uint64_t at = 3; !all; at++) { // two changes are made before the actor is asked
        ck_assert_uint_lt (at, 200);
        writer_world.disk = vfs_sim_disk_clone (before, at);
        vfs_sim_crash_at (writer_world.disk, at);
        writer_world.open_rc = ANY_RC;
        writer_start_behind (false, 0, 0);
        all = !vfs_sim_stopped (writer_world.disk);
        vfs_sim_crash (writer_world.disk);
        writer_world.open_rc = 0;
        writer_restart_behind (0, 0);
        ck_assert_uint_eq (s_count (".aside-"), segments);
        writer_tell (log_writer_message_new (LOG_WRITER_REPAIRED));
        writer_run_for (SECOND);
        vfs_sim_crash (writer_world.disk);
        writer_restart_behind (0, 0);
        ck_assert_uint_eq (s_count (".aside-"), 0);
        writer_stop ();
        writer_forget_notes ();
        vfs_sim_disk_destroy (&writer_world.disk);
    }
    writer_world.disk = before;
    writer_start_behind (false, 0, 0);
}
END_TEST

START_TEST (full_disk_loses_nothing_that_is_to_be_set_aside)
{
    unsigned segments = s_compact_and_stop ();
    vfs_sim_fail_at (writer_world.disk, VFS_SIM_RENAME, 1 + (uint64_t) _i, DT_ERR_NO_SPACE);
    writer_world.open_rc = ANY_RC;
    writer_start_behind (false, 0, 0);
    ck_assert_int_ne (writer_world.opened.rc, 0);
    writer_world.open_rc = 0;
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (s_count (".aside-"), segments);
}
END_TEST

// --- what is missing [DISK-13] -------------------------------------------------------------------

static void s_note_file (void *argument, const char *name, bool is_directory)
{
    (void) is_directory;
    char (*names)[64] = argument;
    while (**names) {
        names++;
    }
    snprintf (*names, sizeof *names, "%s", name);
}

// Take a file, or a directory with all it has, off the disk of a log writer that does not run.
static void s_take_away (const char *path)
{
    char names[17][64] = {{0}}; // the last stays empty
    vfs_sim_t *mount = vfs_sim_mount (writer_world.disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    int rc = vfs->ops->list (vfs, path, s_note_file, names);
    for (int i = 0; rc == 0 && names[i][0]; i++) {
        char file[1200];
        snprintf (file, sizeof file, "%s/%.63s", path, names[i]);
        ck_assert_int_eq (vfs->ops->unlink (vfs, file), 0);
    }
    ck_assert_int_eq (rc == 0 ? vfs->ops->rmdir (vfs, path) : vfs->ops->unlink (vfs, path), 0);
    vfs_sim_unmount (&mount);
}

// That the others have what is lost makes no difference.
static void s_lose (const char *path)
{
    writer_stop ();
    s_take_away (path);
    writer_world.open_rc = DT_ERR_CORRUPT;
    writer_world.may_repair = true;
    writer_start_behind (true, 0, 0);
}

START_TEST (lost_hard_state_is_never_made_anew)
{
    writer_append (1, 3, 1);
    writer_await (LOG_WRITER_APPENDED, 1);
    s_lose ("g/hard_state");
    s_lose ("g/log"); // the mark is enough
}
END_TEST

START_TEST (lost_hard_state_without_a_mark_is_told_by_the_log)
{
    writer_append (1, 3, 1);
    writer_await (LOG_WRITER_APPENDED, 1);
    writer_stop ();
    s_take_away ("g.known"); // a directory of an earlier version has none
    writer_start_behind (true, 0, 0);
    writer_stop ();
    s_take_away ("g.known");
    s_take_away ("g/hard_state");
    writer_world.open_rc = DT_ERR_CORRUPT;
    writer_start_behind (true, 0, 0);
}
END_TEST

START_TEST (lost_log_is_never_made_anew)
{
    writer_append (1, 3, 1);
    writer_await (LOG_WRITER_APPENDED, 1);
    s_lose ("g/log");
}
END_TEST

START_TEST (start_that_was_cut_off_before_anything_was_promised_goes_on)
{
    writer_stop ();
    s_take_away ("g.known");
    s_take_away ("g/log");
    writer_start_behind (true, 0, 0);
    writer_append (1, 3, 1);
    writer_await (LOG_WRITER_APPENDED, 1);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_writer_repair");
    TCase *one = tcase_create ("one");
    tcase_add_checked_fixture (one, writer_setup, writer_teardown);
    tcase_add_test (one, damaged_log_is_refused_where_nobody_else_has_it);
    tcase_add_test (one, repair_is_remembered_until_it_is_done);
    tcase_add_test (one, repair_is_noted_before_the_log_is_cut);
    tcase_add_test (one, what_was_committed_is_known_no_more_of_a_damaged_log);
    tcase_add_test (one, damage_below_the_snapshot_costs_only_what_nobody_needs);
    tcase_add_test (one, damage_above_the_snapshot_that_a_read_finds_is_final);
    tcase_add_test (one, a_start_does_not_read_what_the_snapshot_covers);
    tcase_add_test (one, log_without_its_snapshot_is_kept_until_the_repair_is_done);
    tcase_add_test (one, power_cut_neither_loses_nor_leaks_what_is_set_aside);
    tcase_add_loop_test (one, full_disk_loses_nothing_that_is_to_be_set_aside, 0, 3);
    tcase_add_test (one, lost_hard_state_is_never_made_anew);
    tcase_add_test (one, lost_hard_state_without_a_mark_is_told_by_the_log);
    tcase_add_test (one, lost_log_is_never_made_anew);
    tcase_add_test (one, start_that_was_cut_off_before_anything_was_promised_goes_on);
    suite_add_tcase (suite, one);
    return run_suite (suite);
}
