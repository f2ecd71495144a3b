// A log writer that uses the journal: crashes at every step, failures, and damage.

#include <check.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/dt_error.h"
#include "base/dt_random.h"
#include "storage/log/log_segment.h"
#include "storage/vfs/vfs_tree.h"
#include "tests/run_suite.h"
#include "tests/storage/log_writer_world.h"

enum { ENTRIES_MAX = 2000, STEPS = 40, SEEDS = 8 };

static vfs_t *s_vfs (void)
{
    return vfs_sim_vfs (writer_world.mount);
}

static uint32_t s_version (void)
{
    data_dir_identity_t identity;
    const char *why;
    ck_assert_int_eq (data_dir_read_identity (s_vfs (), &identity, &why), 0);
    return identity.version;
}

static void s_crash (void)
{
    vfs_sim_crash (writer_world.disk);
    writer_stop ();
}

// Entry 1 is in the log's segment, and the journal is on.
static void s_begin (uint64_t seed)
{
    writer_init_with_journal (seed);
    writer_world.delay_ns[VFS_SIM_SYNC] = 2 * MS;
    writer_world.byte_ns = 500;
    writer_append_durably (1, 1, 1);
    writer_run_for (200 * MS);
    ck_assert_uint_eq (s_version (), DATA_DIR_VERSION_JOURNAL);
}

static void s_setup (void)
{
    s_begin (1);
    writer_append_durably (2, 2, 1);
    writer_append_durably (4, 2, 1);
}

// --- crashes -------------------------------------------------------------------------------------

// What the owner has asked for, and has been told.
typedef struct {
    dt_random_t random;
    uint64_t terms[ENTRIES_MAX];
    uint64_t last, term, cuts;
    uint64_t durable;
    uint64_t snapshot_index;
    bool is_cutting; // The last cut may not have reached the disk.
} s_owner_t;

static void s_listen (s_owner_t *self, int64_t time_ns)
{
    writer_run_for (time_ns);
    for (unsigned i = 0; i < writer_count (LOG_WRITER_APPENDED); i++) {
        const writer_note_t *note = writer_nth (LOG_WRITER_APPENDED, i);
        if (note->cuts == self->cuts) {
            ck_assert_uint_eq (note->term, self->terms[note->index]);
            self->durable = MAX (self->durable, note->index);
            self->is_cutting = false;
        }
    }
    writer_forget_notes ();
}

static void s_append (s_owner_t *self, uint32_t count)
{
    writer_append (self->last + 1, count, self->term);
    while (count-- > 0) {
        self->terms[++self->last] = self->term;
    }
}

static void s_step (s_owner_t *self)
{
    const uint64_t choice = dt_random_below (&self->random, 20);
    const uint64_t kept = MAX (self->snapshot_index, self->last - MIN (self->last - 1, 3));
    if (choice == 0 && kept < self->last && !self->is_cutting) {
        writer_index (LOG_WRITER_TRUNCATE, kept + 1);
        writer_persist (++self->term);
        self->last = kept;
        self->durable = MIN (self->durable, kept);
        self->cuts++;
        self->is_cutting = true;
        s_listen (self, 200 * MS);
    } else if (choice == 1) { // What is committed may be ahead of the segments.
        self->snapshot_index = self->durable;
        writer_index (LOG_WRITER_NOTE, self->durable);
        writer_index (LOG_WRITER_COMPACT, self->durable);
    } else if (choice == 2) {
        s_listen (self, dt_random_below (&self->random, 4) ? SECOND : 11 * SECOND);
    } else {
        s_append (self, choice < 6 ? 20 : 1 + (uint32_t) choice % 4);
    }
    s_listen (self, (int64_t) dt_random_below (&self->random, 4) * MS);
}

static void s_check_log (const s_owner_t *self)
{
    const log_writer_opened_t *opened = &writer_world.opened;
    ck_assert_uint_eq (opened->hard_state.repair_until, 0);
    ck_assert_uint_ge (MAX (opened->last, self->snapshot_index), self->durable);
    ck_assert (self->is_cutting || opened->last <= self->last);
    const uint64_t last = self->is_cutting ? self->durable : opened->last;
    for (uint64_t next = self->snapshot_index + 1; next <= last;) {
        writer_forget_notes ();
        writer_read (next, last, 0);
        writer_await (LOG_WRITER_READ_DONE, 1);
        const log_batch_t *batch = writer_last (LOG_WRITER_READ_DONE)->batch;
        ck_assert_ptr_nonnull (batch);
        for (; next <= log_batch_last (batch); next++) {
            const log_entry_t *entry = log_batch_entry (batch, next);
            ck_assert_uint_eq (entry->term, self->terms[next]);
            ck_assert_uint_eq (entry->payload[PAYLOAD_BYTES - 1], entry->term);
        }
    }
}

// Returns whether the script has reached that change of the disk.
static bool s_crash_at (uint64_t seed, uint64_t change)
{
    s_owner_t *self = &(s_owner_t){.terms[1] = 1, .last = 1, .term = 1, .durable = 1};
    dt_random_init_stream (&self->random, seed, "journal");
    s_begin (seed * 1000 + change);
    vfs_sim_crash_at (writer_world.disk, change);
    for (int i = 0; i < STEPS && !vfs_sim_stopped (writer_world.disk); i++) {
        s_step (self);
    }
    const bool is_reached = vfs_sim_stopped (writer_world.disk);
    s_crash ();

    const uint64_t index = self->snapshot_index;
    writer_world.open_rc = ANY_RC; // The replay is interrupted too.
    vfs_sim_crash_at (writer_world.disk, 3 + change % 12);
    writer_start_behind (false, index, self->terms[index]);
    s_crash ();

    writer_world.open_rc = 0;
    writer_start_behind (false, index, self->terms[index]);
    s_check_log (self);
    writer_run_for (SECOND);
    ck_assert_uint_eq (s_version (), DATA_DIR_VERSION);
    ck_assert (!log_journal_exists (s_vfs ()));
    writer_teardown ();
    return is_reached;
}

START_TEST (a_crash_at_any_step_keeps_what_was_acknowledged_and_nothing_that_was_cut)
{
    uint64_t change = 1;
    while (s_crash_at ((uint64_t) _i, change)) {
        change++;
    }
    ck_assert_uint_gt (change, STEPS);
}
END_TEST

// --- what the owner sees -------------------------------------------------------------------------

START_TEST (an_entry_can_be_read_before_its_checkpoint_is_due)
{
    const int64_t began_ns = writer_now_ns (NULL);
    writer_read (4, 5, 0);
    writer_await (LOG_WRITER_READ_DONE, 1);
    ck_assert_uint_eq (log_batch_last (writer_last (LOG_WRITER_READ_DONE)->batch), 5);
    ck_assert_int_lt (writer_now_ns (NULL) - began_ns, 50 * MS);
}
END_TEST

START_TEST (a_journal_that_stands_still_is_a_stall)
{
    writer_world.delay_ns[VFS_SIM_SYNC] = 5 * SECOND;
    writer_append (6, 1, 1);
    writer_await (LOG_WRITER_STALLED, 1);
    ck_assert (writer_last (LOG_WRITER_STALLED)->on);
    writer_world.delay_ns[VFS_SIM_SYNC] = 0;
    writer_run_for (10 * SECOND);
    ck_assert (!writer_last (LOG_WRITER_STALLED)->on);
}
END_TEST

START_TEST (a_failed_write_of_the_journal_fails_no_group)
{
    vfs_sim_fail_at (writer_world.disk, VFS_SIM_SYNC, 1, DT_ERR_IO);
    writer_append_durably (6, 1, 1);
    writer_run_for (SECOND);
    ck_assert_uint_eq (writer_count (LOG_WRITER_FAILED), 0);
    ck_assert_uint_eq (s_version (), DATA_DIR_VERSION);
    s_crash ();
    writer_start_behind (false, 0, 0);
    ck_assert_uint_eq (writer_world.opened.last, 6);
}
END_TEST

START_TEST (a_failed_checkpoint_keeps_the_journal_for_the_next_start)
{
    writer_run_for (500 * MS);
    vfs_sim_fail_at (writer_world.disk, VFS_SIM_WRITE, 1, DT_ERR_IO);
    writer_await (LOG_WRITER_FAILED, 1);
    writer_run_for (20 * SECOND);
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (writer_world.opened.last, 5);
}
END_TEST

START_TEST (a_stop_leaves_a_directory_that_older_versions_open)
{
    writer_stop ();
    writer_start_behind (false, 0, 0);
    ck_assert_uint_eq (writer_world.opened.last, 5);
    ck_assert_uint_eq (s_version (), DATA_DIR_VERSION);
    ck_assert (!log_journal_exists (s_vfs ()));
}
END_TEST

START_TEST (an_erasure_ends_only_when_the_journal_is_gone)
{
    writer_index (LOG_WRITER_ERASE, 7);
    writer_await (LOG_WRITER_SEALED, 1);
    writer_index (LOG_WRITER_COMPACT, 5);
    vfs_t *vfs = s_vfs ();
    vfs_file_t *file = NULL;
    bool was_gone = false;
    for (int i = 0; vfs->ops->open (vfs, "groups/3/log/erased", VFS_READ, &file) != 0; i++) {
        ck_assert_int_lt (i, 5000);
        if (i % 50 == 0) { // The journal is never idle.
            writer_append (6 + (uint64_t) i / 50, 1, 1);
        }
        writer_run_for (MS);
        was_gone |= !log_journal_exists (vfs);
    }
    ck_assert_int_eq (file->ops->close (file), 0);
    ck_assert (was_gone);
}
END_TEST

// --- damage --------------------------------------------------------------------------------------

START_TEST (a_damaged_or_emptied_journal_means_a_repair_or_a_refusal)
{
    char path[LOG_PATH_BYTES];
    log_segment_path (path, LOG_JOURNAL_DIRECTORY, 1);
    if (_i == 0) {
        ck_assert_int_eq (vfs_sim_rot (writer_world.disk, path, LOG_SEGMENT_HEADER_BYTES + 500, 1),
                          0);
    } else {
        ck_assert_int_eq (vfs_tree_remove (s_vfs (), LOG_JOURNAL_DIRECTORY), 0);
        ck_assert_int_eq (s_vfs ()->ops->mkdir (s_vfs (), LOG_JOURNAL_DIRECTORY), 0);
        ck_assert_int_eq (s_vfs ()->ops->sync_directory (s_vfs (), ""), 0);
    }
    s_crash ();
    writer_world.open_rc = DT_ERR_CORRUPT;
    writer_start_behind (false, 0, 0);
    writer_run_for (SECOND);
    writer_world.open_rc = 0;
    writer_world.may_repair = true;
    writer_restart_behind (0, 0);
    ck_assert_uint_eq (writer_world.opened.hard_state.repair_until, UINT64_MAX);
}
END_TEST

START_TEST (the_repair_of_a_log_waits_for_the_entries_in_the_journal_too)
{
    char path[LOG_PATH_BYTES];
    log_segment_path (path, "groups/3/log", 1);
    ck_assert_int_eq (vfs_sim_rot (writer_world.disk, path, LOG_SEGMENT_HEADER_BYTES + 500, 1), 0);
    s_crash ();
    writer_world.may_repair = true;
    writer_start_behind (false, 0, 0);
    ck_assert_uint_ge (writer_world.opened.hard_state.repair_until, 5);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_journal");
    TCase *crashes = tcase_create ("crashes");
    tcase_add_loop_test (crashes,
                         a_crash_at_any_step_keeps_what_was_acknowledged_and_nothing_that_was_cut,
                         0, SEEDS);
    suite_add_tcase (suite, crashes);
    TCase *tcase = tcase_create ("writer");
    tcase_add_checked_fixture (tcase, s_setup, writer_teardown);
    tcase_add_test (tcase, an_entry_can_be_read_before_its_checkpoint_is_due);
    tcase_add_test (tcase, a_journal_that_stands_still_is_a_stall);
    tcase_add_test (tcase, a_failed_write_of_the_journal_fails_no_group);
    tcase_add_test (tcase, a_failed_checkpoint_keeps_the_journal_for_the_next_start);
    tcase_add_test (tcase, a_stop_leaves_a_directory_that_older_versions_open);
    tcase_add_test (tcase, an_erasure_ends_only_when_the_journal_is_gone);
    tcase_add_loop_test (tcase, a_damaged_or_emptied_journal_means_a_repair_or_a_refusal, 0, 2);
    tcase_add_test (tcase, the_repair_of_a_log_waits_for_the_entries_in_the_journal_too);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
