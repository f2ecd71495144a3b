// Large writes go to files that are cleared instead of filled with zeros (log_bulk.h).

#include <check.h>

#include "base/dt_error.h"
#include "storage/log/log_store_internal.h"
#include "tests/run_suite.h"
#include "tests/storage/log_harness.h"

enum {
    SECTOR = LOG_FLUSH_ALIGN,
    SEGMENT = 2 * 1024 * 1024,
    LONG = 60000, // The longest payload of a large flush.
};

static log_harness_t h;

static void s_setup (void)
{
    log_harness_init (&h, 7);
    vfs_sim_set_buffered (h.disk, false);
    h.options.segment_bytes = SEGMENT;
}

static void s_teardown (void)
{
    log_harness_deinit (&h);
}

static const log_segment_t *s_current (void)
{
    return log_store_current (h.store);
}

static bool s_is_cleared (void)
{
    return (s_current ()->header.flags & LOG_SEGMENT_CLEARED) != 0;
}

static uint64_t s_written (void)
{
    return vfs_sim_counters (h.disk)->bytes_written;
}

// Flush some entries and drop them, so that files are recycled. Returns the bytes of payload.
static uint64_t s_write (uint32_t count, uint32_t payload_max)
{
    uint64_t bytes = 0;
    log_harness_append (&h, count, 1, payload_max);
    for (uint64_t index = h.last - count + 1; index <= h.last; index++) {
        bytes += h.twin[index].payload_bytes;
    }
    log_harness_flush (&h);
    h.options.snapshot_index = h.base = h.last;
    h.options.snapshot_term = h.base_term = 1;
    ck_assert_int_eq (log_store_truncate_prefix (h.store, h.last), 0);
    ck_assert_int_eq (log_store_prepare (h.store), 0);
    return bytes;
}

// Write until so many more segments have been started.
static uint64_t s_write_segments (uint64_t segments, uint32_t count, uint32_t payload_max)
{
    uint64_t bytes = 0;
    for (uint64_t until = s_current ()->header.seq + segments; s_current ()->header.seq < until;) {
        bytes += s_write (count, payload_max);
    }
    return bytes;
}

// Open the log and write large flushes until it has just entered a recycled file of full length.
static void s_begin_bulk (void)
{
    log_harness_open (&h);
    s_write_segments (12, 10, LONG);
}

// The bytes that the disk writes for 100 bytes of long payloads.
static uint64_t s_amplification (void)
{
    uint64_t before = s_written ();
    uint64_t payload = s_write_segments (8, 10, LONG);
    return (s_written () - before) * 100 / payload;
}

START_TEST (large_values_are_written_once)
{
    s_begin_bulk ();
    ck_assert_uint_le (s_amplification (), 105);
    log_harness_check_sectors (&h);
}
END_TEST

START_TEST (a_disk_that_cannot_clear_is_filled_and_asked_only_once)
{
    vfs_sim_set_buffered (h.disk, true);
    s_begin_bulk ();
    ck_assert_uint_ge (s_amplification (), 190);
    ck_assert (!s_is_cleared ());
    ck_assert_uint_eq (h.fault.calls[VFS_FAULT_CLEAR], 1);
    log_harness_check_sectors (&h);
}
END_TEST

START_TEST (a_disk_that_is_short_of_space_is_filled)
{
    s_begin_bulk ();
    log_store_set_short (h.store, true);
    s_write_segments (3, 10, LONG);
    ck_assert (!s_is_cleared ());
}
END_TEST

START_TEST (large_flushes_of_short_records_clear_new_files_and_keep_used_ones)
{
    log_harness_open (&h);
    s_write_segments (6, 1000, 300);
    ck_assert (s_is_cleared ());
    s_write_segments (2, 1000, 300);
    log_harness_check_sectors (&h);
    ck_assert_uint_eq (s_current ()->mute, 0);
}
END_TEST

START_TEST (short_records_cause_no_clearing_on_a_slow_disk)
{
    log_bulk_t bulk = {.large_bytes = LOG_BULK_LARGE_BYTES};
    for (int64_t ms = 1; ms <= 2; ms++) {
        for (int i = 0; i < 300; i++) {
            log_bulk_note (&bulk, 200000, 0);
            log_bulk_note_time (&bulk, ms * 1000000);
        }
        ck_assert_int_eq (log_bulk_is_on (&bulk), ms == 1);
    }
}
END_TEST

START_TEST (small_flushes_never_cause_clearing)
{
    log_harness_open (&h);
    s_write_segments (7, 1, 20000);
    ck_assert_uint_eq (h.fault.calls[VFS_FAULT_CLEAR], 0);
}
END_TEST

// _i: whether the node restarts between the large flushes and the small ones.
START_TEST (small_flushes_after_large_ones_go_to_filled_space)
{
    s_begin_bulk ();
    if (_i) {
        log_harness_close (&h);
        log_harness_open (&h);
    }
    ck_assert (s_is_cleared ());
    uint64_t seq = s_current ()->header.seq;
    uint64_t writes = h.fault.calls[VFS_FAULT_WRITE_SYNC];
    uint32_t unfilled = 0;
    for (int i = 0; i < 1000; i++) {
        s_write (1, 300);
        unfilled += s_current ()->end_offset > h.store->filled_to;
    }
    ck_assert_uint_eq (s_current ()->header.seq, seq);
    ck_assert_uint_le (unfilled, 3);
    ck_assert_uint_le (h.fault.calls[VFS_FAULT_WRITE_SYNC] - writes, 1010);
    s_write_segments (2, 10, 300);
    ck_assert (!s_is_cleared ());
}
END_TEST

START_TEST (a_few_small_flushes_between_large_ones_cost_no_zeros)
{
    s_begin_bulk ();
    uint64_t before = s_written ();
    uint64_t payload = 0;
    for (int i = 0; i < 40; i++) {
        payload += s_write (10, LONG) + s_write (1, 300) + s_write (1, 300);
    }
    ck_assert_uint_le ((s_written () - before) * 100 / payload, 105);
}
END_TEST

// As another fiber would, flush whenever the store allows it while the disk is writing.
static void s_flush_meanwhile (void *context, vfs_fault_call_t call)
{
    uint32_t *flushes = context;
    uint64_t durable;
    if (call == VFS_FAULT_WRITE_SYNC) {
        log_harness_append (&h, 1, 1, 300);
        if (log_store_can_flush (h.store)) {
            ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
            (*flushes)++;
        }
    }
}

START_TEST (zeros_ahead_never_overwrite_a_later_flush)
{
    uint32_t flushes = 0;
    uint64_t durable;
    s_begin_bulk ();
    h.fault.hook = s_flush_meanwhile;
    h.fault.hook_context = &flushes;
    for (int i = 0; i < 300; i++) {
        log_harness_append (&h, 1 + i % 5, 1, 300);
        ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    }
    h.fault.hook = NULL;
    ck_assert_uint_gt (flushes, 100);
    ck_assert_uint_gt (h.store->filled_to, 0);
    log_harness_flush (&h);
    log_harness_crash (&h);
    log_harness_open (&h);
    log_harness_verify (&h);
}
END_TEST

// Write one long record into a cleared file, and close the log. *offset: a sector within it.
static const char *s_write_last (uint64_t *offset)
{
    s_begin_bulk ();
    do {
        *offset = log_align (s_current ()->end_offset, SECTOR) + 2 * (uint64_t) SECTOR;
        log_harness_append (&h, 1, 1, LONG);
        log_harness_flush (&h);
        // The harness ends every fourth payload with zeros, which would pass for a torn write.
    } while (h.twin[h.last].payload_bytes < 4 * SECTOR || h.twin[h.last].word % 4 == 0);
    ck_assert (s_is_cleared ());
    ck_assert_uint_lt (*offset, s_current ()->end_offset);
    const char *path = log_harness_segment (s_current ()->header.seq);
    log_harness_close (&h);
    return path;
}

START_TEST (rot_in_the_last_write_to_a_cleared_file_is_refused)
{
    uint64_t offset;
    const char *path = s_write_last (&offset);
    ck_assert_int_eq (vfs_sim_rot (h.disk, path, offset, 1), 0);
    log_harness_refuse (&h, DT_ERR_CORRUPT);
    ck_assert (h.report.suspect);
}
END_TEST

// The power fails at each change in turn while recycled files are cleared and written to.
START_TEST (a_torn_write_to_a_cleared_file_is_cut)
{
    s_begin_bulk ();
    uint64_t acked = h.last;
    int rc = 0;
    vfs_sim_crash_at (h.disk, 1 + (uint64_t) _i);
    while (rc == 0) {
        log_harness_append (&h, 20, 1, LONG);
        rc = log_store_flush (h.store, &acked);
        rc = rc ? rc : log_store_prepare (h.store);
    }
    log_harness_crash (&h);
    log_harness_open (&h);
    ck_assert (s_is_cleared ());
    ck_assert_uint_ge (log_store_last (h.store), acked);
    h.last = log_store_last (h.store);
    log_harness_verify (&h);
}
END_TEST

START_TEST (a_full_disk_refuses_the_next_segment_and_keeps_the_log)
{
    s_begin_bulk ();
    vfs_sim_faults_t full = {.capacity_bytes = vfs_sim_used_bytes (h.disk)};
    vfs_sim_set_faults (h.disk, &full);
    uint64_t durable;
    int rc = 0;
    while (rc == 0) {
        log_harness_append (&h, 10, 1, LONG);
        rc = log_store_flush (h.store, &durable);
    }
    ck_assert_int_eq (rc, DT_ERR_NO_SPACE);
    ck_assert_int_eq (log_store_failed (h.store), 0);
    vfs_sim_set_faults (h.disk, NULL);
    log_harness_flush (&h);
    log_harness_verify (&h);
}
END_TEST

START_TEST (a_failure_to_clear_is_final)
{
    s_begin_bulk ();
    vfs_sim_fail_at (h.disk, VFS_SIM_ALLOCATE, 2, DT_ERR_IO); // The first one is the allocation.
    uint64_t clears = h.fault.calls[VFS_FAULT_CLEAR];
    int rc = 0;
    while (rc == 0) {
        log_harness_append (&h, 10, 1, LONG);
        log_harness_flush (&h);
        rc = log_store_prepare (h.store);
    }
    ck_assert_int_eq (rc, DT_ERR_DISK_FAILED);
    ck_assert_uint_eq (h.fault.calls[VFS_FAULT_CLEAR], clears + 1);
    log_harness_crash (&h);
    log_harness_open (&h);
    log_harness_verify (&h);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_bulk");
    TCase *tcase = tcase_create ("log_bulk");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, large_values_are_written_once);
    tcase_add_test (tcase, a_disk_that_cannot_clear_is_filled_and_asked_only_once);
    tcase_add_test (tcase, a_disk_that_is_short_of_space_is_filled);
    tcase_add_test (tcase, large_flushes_of_short_records_clear_new_files_and_keep_used_ones);
    tcase_add_test (tcase, short_records_cause_no_clearing_on_a_slow_disk);
    tcase_add_test (tcase, small_flushes_never_cause_clearing);
    tcase_add_loop_test (tcase, small_flushes_after_large_ones_go_to_filled_space, 0, 2);
    tcase_add_test (tcase, a_few_small_flushes_between_large_ones_cost_no_zeros);
    tcase_add_test (tcase, zeros_ahead_never_overwrite_a_later_flush);
    tcase_add_test (tcase, rot_in_the_last_write_to_a_cleared_file_is_refused);
    tcase_add_loop_test (tcase, a_torn_write_to_a_cleared_file_is_cut, 0, 16);
    tcase_add_test (tcase, a_full_disk_refuses_the_next_segment_and_keeps_the_log);
    tcase_add_test (tcase, a_failure_to_clear_is_final);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
