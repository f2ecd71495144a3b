// A log whose last write was cut off: what is kept, and that a second power cut does no harm.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "storage/log/log_segment.h"
#include "tests/run_suite.h"
#include "tests/storage/log_image.h"

// --- the last write ------------------------------------------------------------------------------

// Put the segment back as it was before the last write, except for some of its sectors.
static void s_tear (const bool *written, uint64_t sectors)
{
    static const uint8_t zeros[SECTOR];
    log_image_restore ();
    for (uint64_t i = 0; i < sectors; i++) {
        if (!written[i]) {
            log_harness_write_file (&h, log_harness_segment (1), log_image_tail + i * SECTOR, zeros,
                                    SECTOR);
        }
    }
}

// How many entries of the last batch are whole?
static uint64_t s_whole (const bool *written)
{
    uint64_t begin = log_image_tail;
    for (int i = 0; i < 20; i++) {
        uint64_t end = log_image_tail + (log_image_record_end[i] - log_image_tail);
        for (uint64_t at = begin; at < end; at++) {
            if (!written[(at - log_image_tail) / SECTOR] && log_image_file.data[at]) {
                return (uint64_t) i;
            }
        }
        begin = end;
    }
    return 20;
}

static void s_expect_cut (const bool *written)
{
    uint64_t whole = s_whole (written);
    uint64_t all = h.last;
    ck_assert_int_eq (log_image_open (), 0);
    ck_assert_uint_eq (log_store_last (h.store), log_image_last_batch - 1 + whole);
    bool torn = h.report.verdict == LOG_VERDICT_TORN;
    ck_assert_uint_eq (log_harness_count_files (&h, ".torn"), torn);
    h.last = log_store_last (h.store);
    log_harness_verify (&h);
    log_harness_crash (&h);
    ck_assert_int_eq (log_image_open (), 0);
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_CLEAN);
    log_harness_verify (&h);
    log_twin_entry_t saved[64];
    memcpy (saved, &h.twin[h.last], sizeof saved);
    log_harness_append (&h, 15, 3, 100);
    log_harness_flush (&h);
    log_harness_close (&h);
    ck_assert_int_eq (log_image_open (), 0);
    log_harness_verify (&h);
    h.last = all;
    uint64_t from = log_image_last_batch - 1 + whole;
    memcpy (&h.twin[from], saved, sizeof saved);
}

START_TEST (write_torn_at_any_sector_is_cut_after_the_last_whole_entry)
{
    log_image_build_tail ();
    uint64_t sectors = (log_image_record_end[19] - log_image_tail + SECTOR - 1) / SECTOR;
    ck_assert_uint_gt (sectors, 10);
    bool written[512];
    for (uint64_t count = 0; count <= sectors; count++) {
        for (uint64_t i = 0; i < sectors; i++) {
            written[i] = i < count;
        }
        s_tear (written, sectors);
        s_expect_cut (written);
    }
}
END_TEST

START_TEST (write_with_any_sector_missing_is_cut_before_it)
{
    log_image_build_tail ();
    uint64_t sectors = (log_image_record_end[19] - log_image_tail + SECTOR - 1) / SECTOR;
    bool written[512];
    for (uint64_t missing = 0; missing < sectors; missing++) {
        for (uint64_t i = 0; i < sectors; i++) {
            written[i] = i != missing;
        }
        s_tear (written, sectors);
        s_expect_cut (written);
    }
}
END_TEST

START_TEST (write_with_random_sectors_missing_is_cut)
{
    log_image_build_tail ();
    uint64_t sectors = (log_image_record_end[19] - log_image_tail + SECTOR - 1) / SECTOR;
    bool written[512] = {false};
    for (int round = 0; round < 60; round++) {
        for (uint64_t i = 0; i < sectors; i++) {
            written[i] = dt_random_chance (&h.random, 3, 4);
        }
        s_tear (written, sectors);
        s_expect_cut (written);
    }
}
END_TEST

START_TEST (missing_sector_of_a_proven_batch_is_corrupt)
{
    log_image_build_tail ();
    static const uint8_t zeros[SECTOR];
    for (uint64_t at = 4096; at + SECTOR < log_image_tail; at += SECTOR) {
        log_image_restore ();
        log_harness_write_file (&h, log_harness_segment (1), at, zeros, SECTOR);
        log_harness_refuse (&h, DT_ERR_CORRUPT);
    }
}
END_TEST

START_TEST (damage_in_the_last_batch_without_a_missing_sector_is_suspect)
{
    log_image_build_tail ();
    log_image_restore ();
    log_image_flip (log_harness_segment (1), log_image_record_end[10] + 20, 1);
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    ck_assert (h.report.suspect);
    ck_assert_uint_eq (h.report.index, log_image_last_batch + 11);
    log_image_restore ();
    log_image_flip (log_harness_segment (1), log_image_record_end[10] + 20, 1);
    ck_assert_int_eq (log_store_inspect (&h.options, &h.report), DT_ERR_CORRUPT);
}
END_TEST

START_TEST (missing_sector_below_the_known_commit_is_corrupt)
{
    log_image_build_tail ();
    static const uint8_t zeros[SECTOR];
    log_image_restore ();
    log_harness_write_file (&h, log_harness_segment (1), log_image_tail, zeros, SECTOR);
    h.options.durable_hint = log_image_last_batch;
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    h.options.durable_hint = log_image_last_batch - 1;
    ck_assert_int_eq (log_image_open (), 0);
}
END_TEST

START_TEST (entries_missing_up_to_the_known_commit_are_corrupt)
{
    log_image_build_tail ();
    log_image_restore ();
    h.options.durable_hint = h.last + 1;
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    h.options.durable_hint = h.last;
    ck_assert_int_eq (log_image_open (), 0);
}
END_TEST

START_TEST (torn_copies_do_not_pile_up)
{
    log_image_build_tail ();
    log_image_restore ();
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq (log_image_open (), 0);
        ck_assert_uint_le (log_harness_count_files (&h, ".torn"), 9);
        log_harness_append (&h, 1, 2, 3000);
        log_harness_flush (&h);
        ck_assert_int_eq (log_store_mark (h.store), 0);
        log_harness_read_file (&h, log_harness_segment (1), &log_image_file);
        uint64_t end = log_image_file.bytes;
        while (log_image_file.data[end - 1] == 0) {
            end--;
        }
        log_harness_write_file (&h, log_harness_segment (1), log_align (end, SECTOR) + SECTOR, "x",
                                1);
        log_harness_close (&h);
    }
}
END_TEST

// --- a repair that did not reach the medium ------------------------------------------------------

// Go back to a copy of the log_image_file that draws from this seed, with the sectors `from` .. of
// the last write on the disk and those before it not.
static void s_tear_head (uint64_t seed, uint64_t from, uint64_t sectors)
{
    bool written[512];
    for (uint64_t i = 0; i < sectors; i++) {
        written[i] = i >= from;
    }
    s_tear (written, sectors);
    log_store_close (&h.store);
    vfs_sim_unmount (&h.mount);
    vfs_sim_disk_t *torn = h.disk;
    h.disk = vfs_sim_disk_clone (torn, seed);
    vfs_sim_disk_destroy (&torn);
    h.mount = vfs_sim_mount (h.disk, "", NULL, NULL);
    vfs_fault_init (&h.fault, vfs_sim_vfs (h.mount));
}

// Cut the power now, many times over: every time the log opens, with all that was acknowledged.
static void s_expect_power_cut_harmless (void)
{
    vfs_sim_disk_t *disk = h.disk;
    vfs_sim_t *mount = h.mount;
    log_store_t *store = h.store;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        h.disk = vfs_sim_disk_clone (disk, seed);
        vfs_sim_crash (h.disk);
        h.mount = vfs_sim_mount (h.disk, "", NULL, NULL);
        vfs_fault_init (&h.fault, vfs_sim_vfs (h.mount));
        h.store = NULL;
        ck_assert_msg (log_image_open () == 0, "%s", h.last_log);
        log_harness_verify (&h);
        log_harness_close (&h);
        vfs_sim_unmount (&h.mount);
        vfs_sim_disk_destroy (&h.disk);
    }
    h.disk = disk;
    h.mount = mount;
    h.store = store;
    vfs_fault_init (&h.fault, vfs_sim_vfs (h.mount));
}

// Fail the nth sync of a repair, and the mth of the next one. False: neither had so many.
static bool s_fail_repairs (uint64_t nth, uint64_t mth)
{
    const uint64_t syncs[] = {nth, mth};
    bool failed = false;
    for (size_t i = 0; i < 2 && syncs[i]; i++) {
        vfs_sim_fail_at (h.disk, VFS_SIM_SYNC, syncs[i], DT_ERR_IO);
        failed = log_image_open () != 0;
        vfs_sim_fail_at (h.disk, VFS_SIM_SYNC, 0, 0);
        log_harness_close (&h);
    }
    return failed;
}

START_TEST (failed_sync_in_a_repair_does_not_bring_the_torn_tail_back_later)
{
    log_image_build_tail ();
    uint64_t all = h.last;
    uint64_t sectors = (log_image_record_end[19] - log_image_tail + SECTOR - 1) / SECTOR;
    uint32_t cases = 0;
    for (uint64_t from = 1; from < sectors; from += sectors / 3) {
        for (uint64_t nth = 1; nth < 6; nth++) {
            for (uint64_t mth = 0; mth < 4; mth++) {
                s_tear_head (100 * nth + mth, from, sectors);
                cases += s_fail_repairs (nth, mth);
                log_harness_open (&h);
                h.last = log_store_last (h.store);
                ck_assert_uint_eq (h.last, log_image_last_batch - 1);
                s_expect_power_cut_harmless ();
                log_harness_append (&h, 2, 3, 100);
                log_harness_flush (&h);
                s_expect_power_cut_harmless ();
                log_harness_append (&h, 2, 3, 900);
                log_harness_flush (&h);
                ck_assert_int_eq (log_store_mark (h.store), 0);
                s_expect_power_cut_harmless ();
                h.last = all;
            }
        }
    }
    ck_assert_uint_gt (cases, 20);
}
END_TEST

START_TEST (reads_that_lie_during_an_open_leave_the_disk_as_it_was)
{
    log_image_build_tail ();
    uint32_t flips = 0;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        s_tear_head (seed, 0,
                     (log_image_record_end[19] - log_image_tail + SECTOR - 1) /
                         SECTOR); // all of it
        vfs_sim_set_faults (h.disk, &(vfs_sim_faults_t){.read_flip_ppm = 300000});
        if (log_image_open () == 0) {
            log_harness_close (&h);
        }
        vfs_sim_set_faults (h.disk, NULL);
        flips += vfs_sim_counters (h.disk)->read_flips > 0;
        log_harness_open (&h);
        ck_assert_uint_eq (log_store_last (h.store), h.last);
        log_harness_verify (&h);
    }
    ck_assert_uint_gt (flips, 20);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_torn");
    TCase *tcase = tcase_create ("log_torn");
    tcase_add_checked_fixture (tcase, log_image_setup, log_image_teardown);
    tcase_add_test (tcase, write_torn_at_any_sector_is_cut_after_the_last_whole_entry);
    tcase_add_test (tcase, write_with_any_sector_missing_is_cut_before_it);
    tcase_add_test (tcase, write_with_random_sectors_missing_is_cut);
    tcase_add_test (tcase, missing_sector_of_a_proven_batch_is_corrupt);
    tcase_add_test (tcase, damage_in_the_last_batch_without_a_missing_sector_is_suspect);
    tcase_add_test (tcase, missing_sector_below_the_known_commit_is_corrupt);
    tcase_add_test (tcase, entries_missing_up_to_the_known_commit_are_corrupt);
    tcase_add_test (tcase, torn_copies_do_not_pile_up);
    tcase_add_test (tcase, failed_sync_in_a_repair_does_not_bring_the_torn_tail_back_later);
    tcase_add_test (tcase, reads_that_lie_during_an_open_leave_the_disk_as_it_was);
    suite_add_tcase (suite, tcase);
    int code = run_suite (suite);
    dt_buffer_deinit (&log_image_file);
    return code;
}
