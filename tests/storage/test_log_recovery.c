// A log with damage: bits, records and files in the wrong place, what others give back, indexes.

#include <check.h>
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "storage/log/log_segment.h"
#include "tests/run_suite.h"
#include "tests/storage/log_image.h"

START_TEST (bit_flip_anywhere_never_loses_a_proven_entry)
{
    uint64_t proven = log_image_build ();
    uint64_t all = h.last;
    uint32_t segments = h.report.segments;
    ck_assert_uint_ge (segments, 3);
    ck_assert_uint_lt (proven, all);
    uint32_t refused = 0;
    uint32_t cases = 0;
    for (uint64_t seq = 1; seq <= segments; seq++) {
        bool last = seq == segments;
        for (uint64_t at = _i; at < LOG_SEGMENT_BYTES_MIN; at += at < 88 || last ? 149 : 467) {
            log_image_restore ();
            log_image_flip (log_harness_segment (seq), at, (uint8_t) (1 << at % 8));
            int rc = log_image_never_lost (last ? proven : all, all);
            // What is not refused is a flip in a gap, in a sealed segment's unused end, or past the
            // tail.
            refused += rc == DT_ERR_CORRUPT;
            cases++;
        }
    }
    ck_assert_uint_gt (refused, cases / 2);
}
END_TEST

START_TEST (unreadable_page_anywhere_never_loses_an_entry)
{
    log_image_build ();
    uint64_t all = h.last;
    uint32_t segments = h.report.segments;
    uint32_t refused = 0;
    for (uint64_t seq = 1; seq <= segments; seq++) {
        for (uint64_t at = 0; at < LOG_SEGMENT_BYTES_MIN; at += 4096) {
            log_image_restore ();
            ck_assert_int_eq (vfs_sim_spoil (h.disk, log_harness_segment (seq), at), 0);
            if (log_image_never_lost (all, all) == DT_ERR_CORRUPT) {
                ck_assert_str_eq (h.report.file, log_harness_segment (seq));
                ck_assert_uint_eq (h.report.offset, at);
                ck_assert (strstr (h.report.why, "disk error occurred while reading the segment") ||
                           strstr (h.report.why, "the disk cannot read this place"));
                refused++;
            }
        }
    }
    // The rest was never written to, or is behind the last record of its segment.
    ck_assert_uint_gt (refused, segments * LOG_SEGMENT_BYTES_MIN / 4096 * 2 / 3);
}
END_TEST

static uint64_t s_changes (void)
{
    const uint64_t *calls = h.fault.calls;
    return calls[VFS_FAULT_WRITE] + calls[VFS_FAULT_WRITE_SYNC] + calls[VFS_FAULT_RENAME] +
           calls[VFS_FAULT_UNLINK] + calls[VFS_FAULT_MKDIR] + calls[VFS_FAULT_TRUNCATE];
}

// Read what a salvage shows of the log, and check it. Returns its last entry.
static uint64_t s_salvage (log_report_t *report)
{
    log_store_t *store = NULL;
    log_store_options_t options = h.options;
    options.salvage = true;
    uint64_t changes = s_changes ();
    uint64_t last = 0;
    int rc = log_store_open_readonly (&options, &store, report);
    ck_assert (rc == 0 || rc == DT_ERR_NOT_FOUND);
    while (rc == 0 && last < log_store_last (store)) {
        log_batch_t *batch = NULL;
        ck_assert_int_eq (log_store_read (store, last + 1, UINT64_MAX, 65536, &batch), 0);
        for (uint32_t i = 0; i < batch->count; i++) {
            log_harness_check_entry (&h, &batch->entries[i]);
        }
        last = log_batch_last (batch);
        log_batch_unref (&batch);
    }
    log_store_close (&store);
    ck_assert_uint_eq (s_changes (), changes);
    return last;
}

START_TEST (salvage_shows_what_stands_before_the_damage_and_changes_nothing)
{
    uint64_t proven = log_image_build ();
    uint64_t all = h.last;
    uint32_t segments = h.report.segments;
    uint32_t parts = 0;
    for (uint64_t seq = 1; seq <= segments; seq++) {
        uint64_t before = 0;
        for (uint64_t at = 50; at < LOG_SEGMENT_BYTES_MIN; at += 4096) {
            log_report_t report;
            log_image_restore ();
            log_image_flip (log_harness_segment (seq), at, 1);
            uint64_t last = s_salvage (&report);
            ck_assert_uint_ge (last, before); // the further behind the damage, the more comes back
            before = last;
            parts += last > 0 && last < all;
            if (report.lost_from > 0) {
                ck_assert_uint_eq (report.lost_from, last + 1);
                ck_assert_uint_ge (report.lost_until, all);
            } else {
                ck_assert_uint_ge (last, proven);
            }
        }
    }
    ck_assert_uint_gt (parts, segments * 8);
}
END_TEST

START_TEST (every_bit_of_a_segment_header_counts)
{
    log_image_build ();
    for (uint64_t at = 0; at < 8 * 88; at++) {
        log_image_restore ();
        log_image_flip (log_harness_segment (1 + at % 3), at / 8, (uint8_t) (1 << at % 8));
        log_harness_refuse (&h, DT_ERR_CORRUPT);
    }
}
END_TEST

START_TEST (every_bit_of_a_record_header_counts)
{
    log_image_build ();
    for (uint64_t at = 0; at < 8 * 96; at++) {
        log_image_restore ();
        log_image_flip (log_harness_segment (2), 4096 + at / 8, (uint8_t) (1 << at % 8));
        log_harness_refuse (&h, DT_ERR_CORRUPT);
    }
}
END_TEST

// --- records and files in the wrong place --------------------------------------------------------

START_TEST (swapped_records_are_corrupt)
{
    log_harness_open (&h);
    uint8_t payload[100] = {1};
    log_batch_t *batch = log_batch_new (20);
    for (uint32_t i = 0; i < 20; i++) {
        batch->entries[i] =
            (log_entry_t){.index = i + 1, .term = 1, .payload = payload, .payload_bytes = 100};
        batch->count++;
    }
    uint64_t durable;
    ck_assert_int_eq (log_store_append (h.store, batch, 1, 20), 0);
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    ck_assert_int_eq (log_store_mark (h.store), 0);
    log_batch_unref (&batch);
    log_harness_close (&h);
    uint64_t bytes = log_record_bytes (100);
    log_harness_read_file (&h, log_harness_segment (1), &log_image_file);
    uint64_t a = 4096 + 5 * bytes;
    uint64_t b = 4096 + 9 * bytes;
    log_harness_write_file (&h, log_harness_segment (1), a, log_image_file.data + b, bytes);
    log_harness_write_file (&h, log_harness_segment (1), b, log_image_file.data + a, bytes);
    log_harness_refuse (&h, DT_ERR_CORRUPT);
}
END_TEST

START_TEST (old_records_behind_a_new_tail_are_never_taken)
{
    log_harness_open (&h);
    log_harness_append (&h, 60, 1, 300);
    log_harness_flush (&h);
    log_harness_close (&h);
    log_harness_read_file (&h, log_harness_segment (1), &log_image_file);
    uint64_t entry_end = 4096;
    for (int i = 1; i <= 40; i++) {
        entry_end += log_record_bytes (h.twin[i].payload_bytes);
    }
    log_harness_open (&h);
    log_harness_truncate (&h, 21);
    log_harness_append (&h, 20, 2, 300);
    log_harness_flush (&h);
    log_harness_close (&h);
    // As in a recycled file, where nothing is cleared.
    dt_buffer_t now = {0};
    log_harness_read_file (&h, log_harness_segment (2), &now);
    uint64_t end = now.bytes;
    while (now.data[end - 1] == 0) {
        end--;
    }
    dt_buffer_deinit (&now);
    log_harness_write_file (&h, log_harness_segment (2), log_align (end, SECTOR),
                            log_image_file.data + entry_end, 4 * SECTOR);
    log_harness_open (&h);
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_CLEAN);
    ck_assert_uint_eq (log_store_last (h.store), 40);
    log_harness_verify (&h);
}
END_TEST

static void s_swap_files (const char *a, const char *b)
{
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    vfs->ops->rename (vfs, a, "log/swap");
    vfs->ops->rename (vfs, b, a);
    vfs->ops->rename (vfs, "log/swap", b);
}

START_TEST (swapped_segments_are_corrupt)
{
    log_image_build ();
    char a[64];
    strcpy (a, log_harness_segment (1));
    s_swap_files (a, log_harness_segment (2));
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    log_image_restore ();
    s_swap_files (a, log_harness_segment (3));
    log_harness_refuse (&h, DT_ERR_CORRUPT);
}
END_TEST

START_TEST (copy_of_a_segment_under_a_new_name_is_corrupt)
{
    log_image_build ();
    log_harness_read_file (&h, log_harness_segment (2), &log_image_file);
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    vfs_file_t *file;
    ck_assert_int_eq (vfs->ops->open (vfs, log_harness_segment (99), VFS_WRITE | VFS_CREATE, &file),
                      0);
    file->ops->write_sync (file, log_image_file.data, log_image_file.bytes, 0);
    file->ops->close (file);
    log_harness_refuse (&h, DT_ERR_CORRUPT);
}
END_TEST

START_TEST (segment_of_another_group_is_foreign)
{
    log_image_build ();
    storage_identity_t own = h.options.identity;
    h.options.identity.group_id = 8;
    h.options.directory = "other";
    log_harness_open (&h);
    log_harness_close (&h);
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    vfs->ops->rename (vfs, "other/00000000000000000001.log", log_harness_segment (50));
    h.options.identity = own;
    h.options.directory = "log";
    log_harness_refuse (&h, DT_ERR_FOREIGN);
}
END_TEST

START_TEST (records_of_another_group_are_corrupt)
{
    log_image_build ();
    h.options.identity.group_id = 8;
    h.options.directory = "other";
    log_harness_open (&h);
    uint64_t before = h.last;
    h.last = 0;
    log_batch_t *batch = log_harness_batch (&h, 0, 30, 1, 300);
    uint64_t durable;
    ck_assert_int_eq (log_store_append (h.store, batch, 1, 30), 0);
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    log_batch_unref (&batch);
    log_harness_close (&h);
    log_harness_read_file (&h, "other/00000000000000000001.log", &log_image_file);
    log_harness_write_file (&h, log_harness_segment (1), 4096, log_image_file.data + 4096, 4096);
    h.options.identity.group_id = 7;
    h.options.directory = "log";
    h.last = before;
    log_harness_refuse (&h, DT_ERR_CORRUPT);
}
END_TEST

START_TEST (missing_newest_segment_is_corrupt)
{
    log_image_build ();
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    vfs->ops->unlink (vfs, log_harness_segment (h.report.segments));
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    ck_assert_ptr_nonnull (strstr (h.report.why, "missing"));
}
END_TEST

START_TEST (missing_older_segment_is_a_gap)
{
    log_image_build ();
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    vfs->ops->unlink (vfs, log_harness_segment (2));
    log_harness_refuse (&h, DT_ERR_GAP);
}
END_TEST

START_TEST (missing_log_below_the_known_commit_is_corrupt)
{
    h.options.durable_hint = 5;
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    h.options.snapshot_index = 5;
    h.options.snapshot_term = 1;
    log_harness_open (&h);
}
END_TEST

START_TEST (file_cut_short_is_corrupt)
{
    log_image_build ();
    uint32_t segments = h.report.segments;
    for (uint64_t seq = 1; seq <= segments; seq++) {
        for (uint64_t bytes = 0; bytes < 60000; bytes += 13331) {
            log_image_restore ();
            vfs_t *vfs = vfs_sim_vfs (h.mount);
            vfs_file_t *file;
            ck_assert_int_eq (vfs->ops->open (vfs, log_harness_segment (seq), VFS_WRITE, &file), 0);
            file->ops->truncate (file, bytes);
            file->ops->close (file);
            log_harness_refuse (&h, DT_ERR_CORRUPT);
        }
    }
}
END_TEST

START_TEST (newer_format_is_told_from_damage)
{
    log_image_build ();
    const char *path = log_harness_segment (h.report.segments);
    log_harness_read_file (&h, path, &log_image_file);
    uint32_t version = htole32 (LOG_SEGMENT_VERSION + 1);
    memcpy (log_image_file.data + 8, &version, 4);
    memset (log_image_file.data + 12, 0, 4);
    uint32_t crc = htole32 (dt_crc32c (0, log_image_file.data, 4096));
    memcpy (log_image_file.data + 12, &crc, 4);
    log_harness_write_file (&h, path, 0, log_image_file.data, 4096);
    log_harness_refuse (&h, DT_ERR_NEWER_FORMAT);
    ck_assert_ptr_nonnull (strstr (h.last_log, "newer version"));
}
END_TEST

// --- repair from others --------------------------------------------------------------------------

// Open a damaged log for repair: what is kept is right, what may be lost is not understated.
static void s_expect_repaired (uint64_t all)
{
    h.options.repair = true;
    log_harness_open (&h);
    h.last = log_store_last (h.store);
    ck_assert_uint_le (h.last, all);
    if (h.report.verdict == LOG_VERDICT_CORRUPT) {
        ck_assert_uint_eq (h.report.lost_from, h.last + 1);
        ck_assert_uint_ge (h.report.lost_until, all);
    }
    log_harness_verify (&h);
    // It is a log like any other from then on.
    h.options.repair = false;
    log_harness_crash (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (log_store_last (h.store), h.last);
    ck_assert_uint_eq (h.report.verdict, LOG_VERDICT_CLEAN);
    log_twin_entry_t saved[8];
    memcpy (saved, &h.twin[h.last + 1], sizeof saved);
    uint64_t kept = h.last;
    log_harness_append (&h, 8, 20, 100);
    log_harness_flush (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    log_harness_verify (&h);
    memcpy (&h.twin[kept + 1], saved, sizeof saved);
    h.last = all;
}

START_TEST (repair_keeps_what_stands_before_the_damage)
{
    log_image_build ();
    uint64_t all = h.last;
    uint32_t segments = h.report.segments;
    uint32_t cut = 0;
    for (uint64_t seq = 1; seq <= segments; seq++) {
        for (uint64_t at = LOG_SEGMENT_HEADER_BYTES + (uint64_t) _i; at < LOG_SEGMENT_BYTES_MIN;
             at += 5003) {
            log_image_restore ();
            log_image_flip (log_harness_segment (seq), at, (uint8_t) (1 << at % 8));
            s_expect_repaired (all);
            cut += h.report.segments < segments + 1;
        }
    }
    ck_assert_uint_gt (cut, segments);
}
END_TEST

START_TEST (repair_keeps_what_stands_before_an_unreadable_page)
{
    log_image_build ();
    uint64_t all = h.last;
    uint32_t segments = h.report.segments;
    for (uint64_t seq = 1; seq <= segments; seq++) {
        for (uint64_t at = 0; at < LOG_SEGMENT_BYTES_MIN; at += 4096) {
            log_image_restore ();
            vfs_sim_spoil (h.disk, log_harness_segment (seq), at);
            s_expect_repaired (all);
        }
    }
}
END_TEST

START_TEST (entry_on_an_unreadable_page_is_damage_to_readers_and_no_other_is)
{
    log_harness_open (&h);
    log_harness_append (&h, 40, 1, 500);
    log_harness_flush (&h);
    ck_assert_int_eq (vfs_sim_spoil (h.disk, log_harness_segment (1), 3 * 4096), 0);
    uint32_t read = 0;
    uint32_t damaged = 0;
    for (uint64_t index = 1; index <= 40; index++) {
        log_batch_t *batch = NULL;
        int rc = log_store_read (h.store, index, index, 1, &batch);
        ck_assert (rc == 0 || rc == DT_ERR_CORRUPT);
        read += rc == 0;
        damaged += rc != 0;
        log_batch_unref (&batch);
    }
    ck_assert_uint_gt (read, 5);
    ck_assert_uint_gt (damaged, 5);
    ck_assert_ptr_nonnull (strstr (h.last_log, "disk error occurred while reading the record"));
}
END_TEST

START_TEST (repair_knows_exactly_what_may_be_lost_when_the_end_is_sound)
{
    log_image_build ();
    uint64_t all = h.last;
    log_image_restore ();
    log_image_flip (log_harness_segment (2), LOG_SEGMENT_HEADER_BYTES + 200, 1);
    ck_assert_int_eq (log_store_inspect (&h.options, &h.report), DT_ERR_CORRUPT);
    ck_assert_uint_eq (h.report.lost_until, all);
}
END_TEST

START_TEST (repair_of_a_log_whose_newest_header_is_damaged_begins_anew)
{
    log_image_build ();
    log_image_restore ();
    log_image_flip (log_harness_segment (h.report.segments), 20, 1);
    h.options.repair = true;
    log_harness_open (&h);
    ck_assert (h.report.restarted);
    ck_assert_uint_eq (h.report.lost_until, UINT64_MAX);
    ck_assert_uint_eq (log_store_last (h.store), 0);
}
END_TEST

START_TEST (repair_of_a_log_with_a_gap_begins_behind_the_snapshot)
{
    log_image_build ();
    uint64_t all = h.last;
    log_image_restore ();
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    vfs->ops->unlink (vfs, log_harness_segment (2));
    h.options.repair = true;
    h.options.snapshot_index = 3;
    h.options.snapshot_term = 1;
    log_harness_open (&h);
    ck_assert (h.report.restarted);
    ck_assert_uint_eq (h.report.lost_until, all);
    ck_assert_uint_eq (log_store_last (h.store), 3);
}
END_TEST

START_TEST (repair_of_a_log_that_is_not_there_begins_anew)
{
    h.options.durable_hint = 5;
    h.options.repair = true;
    log_harness_open (&h);
    ck_assert (h.report.created);
    ck_assert_uint_eq (h.report.lost_until, UINT64_MAX);
}
END_TEST

START_TEST (repair_interrupted_anywhere_is_done_again)
{
    log_image_build ();
    uint64_t all = h.last;
    for (uint64_t at = 1; at < 40; at++) {
        log_image_restore ();
        log_image_flip (log_harness_segment (2), LOG_SEGMENT_HEADER_BYTES + 20000, 1);
        h.options.repair = true;
        vfs_sim_crash_at (h.disk, at);
        if (log_image_open () == 0) {
            log_store_close (&h.store);
        }
        log_harness_crash (&h);
        s_expect_repaired (all);
    }
}
END_TEST

// --- index files ---------------------------------------------------------------------------------

static void s_build_indexes (void)
{
    log_harness_open (&h);
    for (int i = 0; i < 6; i++) {
        log_harness_append (&h, 300, 1 + i, 300);
        log_harness_flush (&h);
    }
    ck_assert_int_eq (log_store_prepare (h.store), 0);
    ck_assert_uint_eq (log_harness_count_files (&h, ".idx"),
                       log_harness_count_files (&h, ".log") - 1);
    log_image_keep_image ();
    h.options.snapshot_index = 1500;
    h.options.snapshot_term = 5;
    h.base = 1500;
    log_image_restore ();
}

START_TEST (index_files_save_the_scan_of_what_the_snapshot_covers)
{
    s_build_indexes ();
    log_harness_open (&h);
    ck_assert_uint_gt (h.report.index_used, 2);
    ck_assert_uint_lt (h.report.index_used, h.report.segments - 1);
    log_harness_verify (&h);
    log_harness_close (&h);
    h.options.snapshot_index = 0;
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.index_used, 0);
    log_harness_verify (&h);
}
END_TEST

START_TEST (damaged_index_file_is_ignored)
{
    s_build_indexes ();
    log_harness_open (&h);
    uint32_t used = h.report.index_used;
    log_harness_close (&h);
    const char *path = "log/00000000000000000002.idx";
    log_harness_read_file (&h, path, &log_image_file);
    for (uint64_t at = 0; at < log_image_file.bytes; at++) {
        log_image_restore ();
        log_image_flip (path, at, (uint8_t) (1 << at % 8));
        log_harness_open (&h);
        ck_assert_uint_eq (h.report.index_used, used - 1);
        if (at % 16 == 0) {
            log_harness_verify (&h);
        }
    }
}
END_TEST

START_TEST (short_missing_and_swapped_index_files_are_ignored)
{
    s_build_indexes ();
    log_harness_open (&h);
    uint32_t used = h.report.index_used;
    vfs_t *vfs = vfs_sim_vfs (h.mount);
    const char *path = "log/00000000000000000002.idx";
    vfs_file_t *file;
    log_image_restore ();
    vfs = vfs_sim_vfs (h.mount);
    ck_assert_int_eq (vfs->ops->open (vfs, path, VFS_WRITE, &file), 0);
    file->ops->truncate (file, 60);
    file->ops->close (file);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.index_used, used - 1);
    log_harness_verify (&h);
    log_image_restore ();
    vfs = vfs_sim_vfs (h.mount);
    vfs->ops->unlink (vfs, path);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.index_used, used - 1);
    log_harness_verify (&h);
    log_image_restore ();
    s_swap_files (path, "log/00000000000000000001.idx");
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.index_used, used - 2);
    log_harness_verify (&h);
}
END_TEST

START_TEST (index_of_a_truncated_segment_is_not_used_again)
{
    s_build_indexes ();
    log_harness_open (&h);
    h.options.snapshot_index = 0;
    log_harness_truncate (&h, 100);
    log_harness_append (&h, 1700, 9, 300);
    log_harness_flush (&h);
    log_harness_close (&h);
    h.options.snapshot_index = 1500;
    h.options.snapshot_term = 9;
    log_harness_open (&h);
    ck_assert (!h.report.restarted);
    log_harness_verify (&h);
}
END_TEST

START_TEST (inspection_modifies_nothing)
{
    log_image_build_tail ();
    log_image_restore ();
    static const uint8_t zeros[SECTOR];
    log_harness_write_file (&h, log_harness_segment (1), log_image_tail, zeros, SECTOR);
    uint64_t digest = vfs_sim_digest (h.disk);
    ck_assert_int_eq (log_store_inspect (&h.options, &h.report), 0);
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_TORN);
    ck_assert_uint_eq (vfs_sim_digest (h.disk), digest);
    h.options.directory = "none";
    ck_assert_int_eq (log_store_inspect (&h.options, &h.report), DT_ERR_NOT_FOUND);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_recovery");
    TCase *tcase = tcase_create ("log_recovery");
    tcase_add_checked_fixture (tcase, log_image_setup, log_image_teardown);
    tcase_add_loop_test (tcase, bit_flip_anywhere_never_loses_a_proven_entry, 0, 2);
    tcase_add_test (tcase, unreadable_page_anywhere_never_loses_an_entry);
    tcase_add_test (tcase, salvage_shows_what_stands_before_the_damage_and_changes_nothing);
    tcase_add_test (tcase, every_bit_of_a_segment_header_counts);
    tcase_add_test (tcase, every_bit_of_a_record_header_counts);
    tcase_add_test (tcase, swapped_records_are_corrupt);
    tcase_add_test (tcase, old_records_behind_a_new_tail_are_never_taken);
    tcase_add_test (tcase, swapped_segments_are_corrupt);
    tcase_add_test (tcase, copy_of_a_segment_under_a_new_name_is_corrupt);
    tcase_add_test (tcase, segment_of_another_group_is_foreign);
    tcase_add_test (tcase, records_of_another_group_are_corrupt);
    tcase_add_test (tcase, missing_newest_segment_is_corrupt);
    tcase_add_test (tcase, missing_older_segment_is_a_gap);
    tcase_add_test (tcase, missing_log_below_the_known_commit_is_corrupt);
    tcase_add_test (tcase, file_cut_short_is_corrupt);
    tcase_add_test (tcase, newer_format_is_told_from_damage);
    tcase_add_loop_test (tcase, repair_keeps_what_stands_before_the_damage, 0, 2);
    tcase_add_test (tcase, repair_keeps_what_stands_before_an_unreadable_page);
    tcase_add_test (tcase, entry_on_an_unreadable_page_is_damage_to_readers_and_no_other_is);
    tcase_add_test (tcase, repair_knows_exactly_what_may_be_lost_when_the_end_is_sound);
    tcase_add_test (tcase, repair_of_a_log_whose_newest_header_is_damaged_begins_anew);
    tcase_add_test (tcase, repair_of_a_log_with_a_gap_begins_behind_the_snapshot);
    tcase_add_test (tcase, repair_of_a_log_that_is_not_there_begins_anew);
    tcase_add_test (tcase, repair_interrupted_anywhere_is_done_again);
    tcase_add_test (tcase, index_files_save_the_scan_of_what_the_snapshot_covers);
    tcase_add_test (tcase, damaged_index_file_is_ignored);
    tcase_add_test (tcase, short_missing_and_swapped_index_files_are_ignored);
    tcase_add_test (tcase, index_of_a_truncated_segment_is_not_used_again);
    tcase_add_test (tcase, inspection_modifies_nothing);
    suite_add_tcase (suite, tcase);
    int code = run_suite (suite);
    dt_buffer_deinit (&log_image_file);
    return code;
}
