// Segments in files that were segments before, and still hold what stood there (log_sector.h).

#include <check.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "storage/log/log_store_internal.h"
#include "tests/run_suite.h"
#include "tests/storage/log_harness.h"

enum {
    SECTOR = LOG_FLUSH_ALIGN,
    SHORT =
        LOG_TELLING_BYTES - LOG_RECORD_HEADER_BYTES, // longest payload that leaves no mute sector
};

static log_harness_t h;

static void s_setup (void)
{
    log_harness_init (&h, 5);
}

static void s_teardown (void)
{
    log_harness_deinit (&h);
}

// Write and drop entries until the log has gone through so many segments more.
static void s_go_round (uint64_t segments, uint32_t payload_max)
{
    uint64_t until = log_store_current (h.store)->header.seq + segments;
    while (log_store_current (h.store)->header.seq < until) {
        log_harness_append (&h, 20, 1, payload_max);
        log_harness_flush (&h);
        h.base = h.last;
        h.base_term = 1;
        ck_assert_int_eq (log_store_truncate_prefix (h.store, h.last), 0);
        ck_assert_int_eq (log_store_prepare (h.store), 0);
    }
}

static const char *s_path (void)
{
    return log_harness_segment (log_store_current (h.store)->header.seq);
}

static void s_reopen (void)
{
    h.options.snapshot_index = h.base;
    h.options.snapshot_term = h.base_term;
    log_harness_open (&h);
}

START_TEST (a_recycled_segment_is_not_filled_with_zeros)
{
    log_harness_open (&h);
    s_go_round (12, SHORT);
    ck_assert_uint_gt (log_harness_check_sectors (&h), 0);
    dt_buffer_t content = {0};
    log_harness_read_file (&h, s_path (), &content);
    size_t at = log_align (log_store_current (h.store)->end_offset, SECTOR);
    ck_assert (!log_bytes_zero (content.data + at, SECTOR));
    dt_buffer_deinit (&content);
}
END_TEST

START_TEST (it_ends_where_its_own_records_end)
{
    log_harness_open (&h);
    s_go_round (12, SHORT);
    log_harness_append (&h, 7, 1, SHORT);
    log_harness_flush (&h);
    log_harness_close (&h);
    s_reopen ();
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_CLEAN);
    log_harness_verify (&h);
}
END_TEST

START_TEST (long_records_have_their_part_of_the_file_filled_with_zeros)
{
    log_harness_open (&h);
    s_go_round (12, 5000);
    log_harness_check_sectors (&h);
    s_go_round (12, SHORT);
    log_harness_append (&h, 1, 1, 5000);
    log_harness_flush (&h);
    log_parts_t mute = log_store_current (h.store)->mute;
    ck_assert_uint_ne (mute, 0);
    ck_assert_uint_ne (mute, LOG_PARTS_ALL);
    s_go_round (1, SHORT);
    ck_assert_uint_gt (log_harness_check_sectors (&h), 0);
}
END_TEST

START_TEST (what_was_written_before_a_restart_is_filled_with_zeros)
{
    log_harness_open (&h);
    s_go_round (12, SHORT);
    log_harness_close (&h);
    s_reopen ();
    ck_assert_uint_eq (log_store_current (h.store)->mute, LOG_PARTS_ALL);
    s_go_round (1, SHORT);
    ck_assert_uint_eq (log_harness_check_sectors (&h), 0);
}
END_TEST

// --- a last write that the disk did not finish ---------------------------------------------------

typedef struct {
    dt_buffer_t before; // the segment's file before the last write
    dt_buffer_t after;
    char path[64];
    uint64_t from; // where the write begins
    uint64_t to;
    uint64_t sound; // last entry before it
} last_write_t;

static void s_write_last (last_write_t *self, uint64_t rounds, uint32_t count, uint32_t payload_max)
{
    memset (self, 0, sizeof *self);
    log_harness_open (&h);
    s_go_round (rounds, SHORT);
    self->sound = h.last;
    self->from = log_align (log_store_current (h.store)->end_offset, SECTOR);
    strcpy (self->path, s_path ());
    log_harness_read_file (&h, self->path, &self->before);
    log_harness_append (&h, count, 1, payload_max);
    log_harness_flush (&h);
    ck_assert_str_eq (self->path, s_path ());
    self->to = log_align (log_store_current (h.store)->end_offset, SECTOR);
    log_harness_read_file (&h, self->path, &self->after);
    log_harness_close (&h);
}

static void s_free_last (last_write_t *self)
{
    dt_buffer_deinit (&self->before);
    dt_buffer_deinit (&self->after);
}

// Only those sectors of the write are on the disk whose bit is set; open.
static int s_open_torn (const last_write_t *self, const uint8_t *written)
{
    for (uint64_t at = self->from; at < self->to; at += SECTOR) {
        const dt_buffer_t *image =
            written[(at - self->from) / SECTOR] ? &self->after : &self->before;
        log_harness_write_file (&h, self->path, at, image->data + at, SECTOR);
    }
    h.options.snapshot_index = h.base;
    h.options.snapshot_term = h.base_term;
    return log_store_open (&h.options, &h.store, &h.report);
}

static void s_check_cut (const last_write_t *self, uint32_t *cut)
{
    uint64_t all = h.last;
    h.last = log_store_last (h.store);
    ck_assert_uint_ge (h.last, self->sound);
    ck_assert_uint_le (h.last, all);
    *cut += h.last < all;
    log_harness_verify (&h);
    // It goes on, and the next start finds nothing wrong.
    log_harness_close (&h);
    s_reopen ();
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_CLEAN);
    log_harness_close (&h);
    h.last = all;
}

static void s_tear (uint64_t rounds, uint32_t payload_max)
{
    enum { SECTORS_MAX = 200 };
    last_write_t write;
    s_write_last (&write, rounds, 12, payload_max);
    uint64_t sectors = (write.to - write.from) / SECTOR;
    ck_assert_uint_gt (sectors, 4);
    ck_assert_uint_le (sectors, SECTORS_MAX);
    uint32_t cut = 0;
    vfs_sim_disk_t *original = vfs_sim_disk_clone (h.disk, 1);
    for (uint64_t i = 0; i < 3 * sectors; i++) {
        uint8_t written[SECTORS_MAX];
        for (uint64_t k = 0; k < sectors; k++) {
            written[k] = i < sectors       ? k != i          // one is missing
                         : i < 2 * sectors ? k < i - sectors // cut short
                                           : (uint8_t) dt_random_below (&h.random, 2);
        }
        written[dt_random_below (&h.random, sectors)] &= i < 2 * sectors;
        ck_assert_msg (s_open_torn (&write, written) == 0, "%s at %llu of %llu..%llu", h.report.why,
                       (unsigned long long) h.report.offset, (unsigned long long) write.from,
                       (unsigned long long) write.to);
        s_check_cut (&write, &cut);
        vfs_sim_unmount (&h.mount);
        vfs_sim_disk_destroy (&h.disk);
        h.disk = vfs_sim_disk_clone (original, 2);
        h.mount = vfs_sim_mount (h.disk, "", NULL, NULL);
        vfs_fault_init (&h.fault, vfs_sim_vfs (h.mount));
    }
    // Only a record that ends with zeros may be whole though a part of it is missing.
    ck_assert_uint_ge (cut, 2 * sectors);
    vfs_sim_disk_destroy (&original);
    s_free_last (&write);
}

START_TEST (write_of_short_records_torn_over_old_ones_is_cut)
{
    s_tear (12, SHORT);
}
END_TEST

START_TEST (write_of_long_records_torn_over_old_ones_is_cut)
{
    s_tear (12, 3000);
}
END_TEST

// Over zeros a record may be whole by chance: when those of its bytes that are missing are zeros.
START_TEST (write_of_records_that_end_with_zeros_torn_over_zeros_is_cut)
{
    log_harness_deinit (&h);
    log_harness_init (&h, 100 + (uint64_t) _i);
    s_tear (0, _i % 2 ? SHORT : 3000);
}
END_TEST

START_TEST (rot_in_a_whole_last_write_over_old_records_is_refused)
{
    last_write_t write;
    s_write_last (&write, 12, 12, SHORT);
    h.options.snapshot_index = h.base;
    h.options.snapshot_term = h.base_term;
    uint32_t refused = 0;
    uint32_t cases = 0;
    for (uint64_t at = write.from; at < write.to; at += 37, cases++) {
        ck_assert_int_eq (vfs_sim_rot (h.disk, write.path, at, 1), 0);
        int rc = log_store_open (&h.options, &h.store, &h.report);
        if (rc == 0) {
            log_harness_verify (&h); // it was in the zeros behind a record
            log_harness_close (&h);
        } else {
            ck_assert_int_eq (rc, DT_ERR_CORRUPT);
            ck_assert (h.report.suspect);
            refused++;
        }
        log_harness_write_file (&h, write.path, write.from, write.after.data + write.from,
                                write.to - write.from);
    }
    ck_assert_uint_gt (refused, cases * 3 / 4);
    s_reopen ();
    log_harness_verify (&h);
    s_free_last (&write);
}
END_TEST

// --- the format before ---------------------------------------------------------------------------

// Make all segments of the closed log what version 1 wrote.
static void s_make_version_1 (uint64_t seq)
{
    dt_buffer_t image = {0};
    log_harness_read_file (&h, log_harness_segment (seq), &image);
    uint32_t version = htole32 (1);
    memcpy (image.data + 8, &version, 4);
    memset (image.data + 12, 0, 4);
    uint32_t crc = htole32 (dt_crc32c (0, image.data, LOG_SEGMENT_HEADER_BYTES));
    memcpy (image.data + 12, &crc, 4);
    log_harness_write_file (&h, log_harness_segment (seq), 0, image.data, LOG_SEGMENT_HEADER_BYTES);
    dt_buffer_deinit (&image);
}

START_TEST (segments_of_version_1_are_read_and_continued)
{
    log_harness_open (&h);
    for (int i = 0; i < 30; i++) {
        log_harness_append (&h, 20, 1, SHORT);
        log_harness_flush (&h);
    }
    uint64_t segments = log_store_current (h.store)->header.seq;
    ck_assert_uint_ge (segments, 2);
    log_harness_close (&h);
    for (uint64_t seq = 1; seq <= segments; seq++) {
        s_make_version_1 (seq);
    }
    log_harness_open (&h);
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_CLEAN);
    log_harness_verify (&h);
    log_harness_append (&h, 20, 1, SHORT);
    log_harness_flush (&h);
    log_harness_verify (&h);
    s_go_round (12, SHORT);
    log_harness_check_sectors (&h);
    log_harness_close (&h);
    s_reopen ();
    log_harness_verify (&h);
}
END_TEST

// --- what a sector tells -------------------------------------------------------------------------

static const log_record_scope_t s_scope = {.salt = 77, .group_id = 3, .segment_seq = 9};

static void s_put_record (uint8_t *to, uint32_t salt, uint32_t group_id, uint32_t segment_seq)
{
    log_record_scope_t scope = {.salt = salt, .group_id = group_id, .segment_seq = segment_seq};
    log_entry_t entry = {.index = 5, .term = 1};
    log_record_encode (to, &scope, &entry, 4, 0);
}

START_TEST (sector_of_an_older_segment_of_the_log_is_unwritten)
{
    uint8_t sector[SECTOR] = {0};
    ck_assert (log_sector_unwritten (sector, SECTOR, &s_scope));
    sector[SECTOR - 1] = 1;
    ck_assert (!log_sector_unwritten (sector, SECTOR, &s_scope));
    memset (sector, 'x', sizeof sector);
    s_put_record (sector + SECTOR - LOG_RECORD_HEADER_BYTES, 77, 3, 8);
    ck_assert (log_sector_unwritten (sector, SECTOR, &s_scope));
    s_put_record (sector + 8, 77, 3, 9); // its own, too: it cannot be old
    ck_assert (!log_sector_unwritten (sector, SECTOR, &s_scope));
}
END_TEST

START_TEST (sector_of_another_log_or_a_later_segment_is_written)
{
    static const uint32_t others[][3] = {{78, 3, 8}, {77, 4, 8}, {77, 3, 10}, {77, 3, 9}};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        uint8_t sector[SECTOR] = {0};
        s_put_record (sector, others[i][0], others[i][1], others[i][2]);
        ck_assert (!log_sector_unwritten (sector, SECTOR, &s_scope));
    }
}
END_TEST

START_TEST (segment_numbers_are_compared_past_their_low_half)
{
    log_record_scope_t scope = {.salt = 77, .group_id = 3, .segment_seq = 1};
    uint8_t sector[SECTOR] = {0};
    s_put_record (sector, 77, 3, UINT32_MAX);
    ck_assert (log_sector_unwritten (sector, SECTOR, &scope));
}
END_TEST

START_TEST (parts_cover_a_file_of_any_length)
{
    for (uint32_t bytes = LOG_SEGMENT_BYTES_MIN; bytes < 3000000; bytes += 4096 * 37) {
        ck_assert_uint_eq (log_parts_of (bytes, 0, 1), 1);
        uint64_t end;
        ck_assert (log_parts_run (log_parts_of (bytes, 0, bytes), bytes, 0, &end));
        ck_assert_uint_eq (end, bytes);
        uint64_t at = bytes / 3;
        log_parts_t parts = log_parts_of (bytes, at, at + 5000);
        ck_assert (log_parts_run (parts, bytes, at, &end));
        ck_assert_uint_ge (end, at + 5000);
        ck_assert (!log_parts_run (parts, bytes, end, &end));
        ck_assert_uint_eq (end, bytes);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_recycled");
    TCase *tcase = tcase_create ("log_recycled");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_recycled_segment_is_not_filled_with_zeros);
    tcase_add_test (tcase, it_ends_where_its_own_records_end);
    tcase_add_test (tcase, long_records_have_their_part_of_the_file_filled_with_zeros);
    tcase_add_test (tcase, what_was_written_before_a_restart_is_filled_with_zeros);
    tcase_add_test (tcase, write_of_short_records_torn_over_old_ones_is_cut);
    tcase_add_test (tcase, write_of_long_records_torn_over_old_ones_is_cut);
    tcase_add_loop_test (tcase, write_of_records_that_end_with_zeros_torn_over_zeros_is_cut, 0, 20);
    tcase_add_test (tcase, rot_in_a_whole_last_write_over_old_records_is_refused);
    tcase_add_test (tcase, segments_of_version_1_are_read_and_continued);
    tcase_add_test (tcase, sector_of_an_older_segment_of_the_log_is_unwritten);
    tcase_add_test (tcase, sector_of_another_log_or_a_later_segment_is_written);
    tcase_add_test (tcase, segment_numbers_are_compared_past_their_low_half);
    tcase_add_test (tcase, parts_cover_a_file_of_any_length);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
