// The log's way to the disk: flushes, two at a time, what is appended meanwhile, marks.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/storage/log_harness.h"

static log_harness_t h;

static void s_setup (void)
{
    log_harness_init (&h, 1);
}

static void s_teardown (void)
{
    log_harness_deinit (&h);
}

START_TEST (flush_of_a_thousand_entries_is_one_write_sync)
{
    h.options.segment_bytes = 1024 * 1024;
    log_harness_open (&h);
    for (int i = 0; i < 30; i++) {
        log_harness_append (&h, 100, 1, 300);
        if (i < 20) {
            log_harness_flush (&h); // over the first segments, which are short
        }
    }
    uint64_t before = h.fault.total;
    uint64_t writes = h.fault.calls[VFS_FAULT_WRITE_SYNC];
    log_harness_flush (&h);
    ck_assert_uint_eq (h.fault.total - before, 1);
    ck_assert_uint_eq (h.fault.calls[VFS_FAULT_WRITE_SYNC] - writes, 1);
}
END_TEST

// --- two flushes at a time -----------------------------------------------------------------------

typedef struct {
    uint32_t count;   // entries to append while the first write is on its way
    bool can_flush;   // then: what the store said,
    uint64_t durable; // and what the flush of them did
    int rc;
} s_second_t;

// The first write has not reached the disk: the second one is faster.
static void s_flush_meanwhile (void *context, vfs_fault_call_t call)
{
    s_second_t *second = context;
    if (call != VFS_FAULT_WRITE_SYNC || second->count == 0) {
        return;
    }
    log_harness_append (&h, second->count, 1, 300);
    second->count = 0;
    second->can_flush = log_store_can_flush (h.store);
    if (second->can_flush) {
        second->rc = log_store_flush (h.store, &second->durable);
        log_store_check (h.store);
    }
}

static s_second_t s_flush_twice (uint32_t count)
{
    s_second_t second = {.count = count};
    h.fault.hook = s_flush_meanwhile;
    h.fault.hook_context = &second;
    uint64_t durable = 0;
    int rc = log_store_flush (h.store, &durable);
    h.fault.hook = NULL;
    if (rc == 0) {
        ck_assert_uint_eq (durable, second.can_flush ? h.last : h.last - count);
        log_store_check (h.store);
    }
    return second;
}

static void s_open_with_ten (bool buffered)
{
    vfs_sim_set_buffered (h.disk, buffered);
    log_harness_open (&h);
    log_harness_append (&h, 10, 1, 300);
    log_harness_flush (&h);
    log_harness_append (&h, 5, 1, 300);
}

START_TEST (second_write_counts_only_when_the_first_has_ended)
{
    s_open_with_ten (false);
    s_second_t second = s_flush_twice (7);
    ck_assert (second.can_flush);
    ck_assert_int_eq (second.rc, 0);
    ck_assert_uint_eq (second.durable, 10);
    ck_assert_uint_eq (log_store_durable (h.store), 22);
    log_harness_verify (&h);
    log_harness_crash (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (log_store_last (h.store), 22);
    log_harness_verify (&h);
}
END_TEST

START_TEST (second_write_never_counts_when_the_first_fails)
{
    s_open_with_ten (false);
    h.fault.fail_at = h.fault.total + 1;
    h.fault.fail_rc = DT_ERR_IO;
    s_second_t second = s_flush_twice (7);
    ck_assert_int_eq (second.rc, 0);
    ck_assert_uint_eq (second.durable, 10);
    ck_assert_int_eq (log_store_failed (h.store), DT_ERR_DISK_FAILED);
    ck_assert_uint_eq (log_store_durable (h.store), 10);
}
END_TEST

START_TEST (hole_before_a_whole_write_ends_the_log)
{
    s_open_with_ten (false);
    vfs_sim_fail_at (h.disk, VFS_SIM_WRITE, 2, DT_ERR_IO); // the second one comes first
    s_flush_twice (7);
    log_harness_crash (&h);
    log_harness_open (&h);
    ck_assert_int_eq (h.report.verdict, LOG_VERDICT_TORN);
    ck_assert_uint_ge (log_store_last (h.store), 10);
    ck_assert_uint_lt (log_store_last (h.store), 15);
    h.last = log_store_last (h.store);
    log_harness_verify (&h);
}
END_TEST

START_TEST (large_sectors_are_padded_so_that_writes_overlap)
{
    s_open_with_ten (false);
    vfs_sim_set_direct_bytes (h.disk, 4096);
    log_harness_append (&h, 80, 1, 300);
    ck_assert (!s_flush_twice (20).can_flush); // The first one begins within a sector.
    ck_assert (s_flush_twice (20).can_flush);
    log_harness_crash (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (log_store_last (h.store), 135);
    log_harness_verify (&h);
}
END_TEST

START_TEST (single_small_writes_take_no_more_space_on_large_sectors)
{
    s_open_with_ten (false);
    log_harness_flush (&h);
    vfs_sim_set_direct_bytes (h.disk, 4096);
    const uint64_t before = vfs_sim_counters (h.disk)->bytes_written;
    for (int i = 0; i < 50; i++) {
        log_harness_append (&h, 1, 1, 300);
        log_harness_flush (&h);
    }
    ck_assert_uint_eq ((vfs_sim_counters (h.disk)->bytes_written - before) / 50, 512);
}
END_TEST

START_TEST (writes_do_not_overlap_in_the_page_cache)
{
    s_open_with_ten (true);
    ck_assert (!s_flush_twice (7).can_flush);
}
END_TEST

START_TEST (writes_do_not_overlap_where_a_segment_begins)
{
    s_open_with_ten (false);
    // More than the rest of the segment takes, 64 KiB in all.
    ck_assert (!s_flush_twice (600).can_flush);
    ck_assert (log_store_can_flush (h.store));
    log_harness_flush (&h);
    log_harness_append (&h, 600, 1, 300);
    ck_assert (!s_flush_twice (1).can_flush);
}
END_TEST

// Drop every segment that is not written to, when a new one has its name already.
static void s_drop_all (void *context, vfs_fault_call_t call)
{
    uint32_t *files = context;
    if (call == VFS_FAULT_WRITE_SYNC && log_harness_count_files (&h, ".log") == 2) {
        ck_assert_int_eq (log_store_truncate_prefix (h.store, log_store_durable (h.store)), 0);
        ck_assert_int_eq (log_store_prepare (h.store), 0);
        *files = log_harness_count_files (&h, ".log");
        h.fault.hook = NULL;
    }
}

START_TEST (segment_that_is_dropped_while_it_is_sealed_goes_afterwards)
{
    s_open_with_ten (false);
    log_harness_flush (&h);
    log_harness_append (&h, 300, 1, 300); // more than the segment takes
    uint32_t files = 0;
    h.fault.hook = s_drop_all;
    h.fault.hook_context = &files;
    log_harness_flush (&h);
    ck_assert_uint_eq (files, 2);
    ck_assert_int_eq (log_store_prepare (h.store), 0);
    ck_assert_uint_eq (log_harness_count_files (&h, ".log"), 1);
    log_store_check (h.store);
}
END_TEST

// What the environment was told of large memory.
static unsigned s_advised;

static void s_advise_large (const dt_env_t *env, void *memory, size_t bytes)
{
    (void) env;
    ck_assert_uint_eq ((uintptr_t) memory % DT_ENV_LARGE_BYTES, 0);
    ck_assert_uint_eq (bytes % DT_ENV_LARGE_BYTES, 0);
    memset (memory, 0xa5, bytes); // it is all there, and nothing in it yet
    s_advised++;
}

START_TEST (large_write_buffer_is_told_to_the_environment)
{
    s_advised = 0;
    h.env.advise_large = s_advise_large;
    log_harness_open (&h);
    for (int i = 0; i < 10; i++) {
        log_harness_append (&h, 100, 1, 2000); // grows while it holds entries
    }
    log_harness_flush (&h);
    ck_assert_uint_eq (s_advised, 1);
    log_harness_verify (&h);
}
END_TEST

START_TEST (small_write_buffer_is_left_alone)
{
    s_advised = 0;
    h.env.advise_large = s_advise_large;
    log_harness_open (&h);
    for (int i = 0; i < 100; i++) {
        log_harness_append (&h, 10, 1, 1000);
        log_harness_flush (&h);
    }
    ck_assert_uint_eq (s_advised, 0);
    log_harness_verify (&h);
}
END_TEST

// Enough flushes to use each write buffer `rounds` times.
static void s_flush_rounds (int rounds, uint32_t payload_bytes)
{
    for (int i = 0; i < rounds * (LOG_FLIGHTS_MAX + 1); i++) {
        log_harness_append (&h, 100, 1, payload_bytes);
        log_harness_flush (&h);
    }
}

START_TEST (large_write_buffers_are_given_up_after_many_small_writes)
{
    s_advised = 0;
    h.env.advise_large = s_advise_large;
    log_harness_open (&h);
    s_flush_rounds (1, 3000);
    ck_assert_uint_eq (s_advised, LOG_FLIGHTS_MAX + 1);
    s_flush_rounds (2, 10);
    s_flush_rounds (1, 3000);
    ck_assert_msg (s_advised == LOG_FLIGHTS_MAX + 1, "a short lull frees no buffer");
    s_flush_rounds (20, 10);
    s_flush_rounds (1, 3000);
    ck_assert_uint_eq (s_advised, 2 * (LOG_FLIGHTS_MAX + 1));
    log_harness_verify (&h);
}
END_TEST

START_TEST (append_and_getters_do_no_io)
{
    log_harness_open (&h);
    uint64_t before = h.fault.total;
    log_harness_append (&h, 1000, 1, 300);
    ck_assert_uint_eq (log_store_last (h.store), 1000);
    ck_assert_uint_eq (log_store_durable (h.store), 0);
    ck_assert_uint_eq (h.fault.total, before);
}
END_TEST

START_TEST (entries_roll_over_many_segments)
{
    log_harness_open (&h);
    for (int i = 0; i < 40; i++) {
        log_harness_append (&h, 50, 1 + i / 7, 700);
        log_harness_flush (&h);
    }
    ck_assert_uint_gt (log_harness_count_files (&h, ".log"), 10);
    log_harness_verify (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.entries, 2000);
    log_harness_verify (&h);
}
END_TEST

START_TEST (one_flush_may_cross_several_segments)
{
    log_harness_open (&h);
    log_harness_append (&h, 1000, 1, 700);
    log_harness_flush (&h);
    ck_assert_uint_gt (log_harness_count_files (&h, ".log"), 5);
    log_harness_close (&h);
    log_harness_open (&h);
    log_harness_verify (&h);
}
END_TEST

START_TEST (too_big_entry_refuses_the_whole_batch)
{
    log_harness_open (&h);
    uint32_t max = LOG_ENTRY_PAYLOAD_BYTES_MAX;
    uint8_t *payload = calloc (1, max + 1);
    log_batch_t *batch = log_batch_new (2);
    batch->entries[0] = (log_entry_t){.index = 1, .term = 1};
    batch->entries[1] =
        (log_entry_t){.index = 2, .term = 1, .payload = payload, .payload_bytes = max + 1};
    batch->count = 2;
    ck_assert_int_eq (log_store_append (h.store, batch, 1, 2), DT_ERR_TOO_BIG);
    ck_assert_uint_eq (log_store_last (h.store), 0);
    batch->entries[1].payload_bytes = max;
    ck_assert_int_eq (log_store_append (h.store, batch, 1, 2), 0);
    uint64_t durable = 0;
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    ck_assert_uint_eq (durable, 2);
    log_batch_t *read = NULL;
    ck_assert_int_eq (log_store_read (h.store, 2, 2, 1, &read), 0);
    ck_assert_uint_eq (read->entries[0].payload_bytes, max);
    log_batch_unref (&read);
    log_batch_unref (&batch);
    free (payload);
}
END_TEST

static void s_append_in_between (void *context, vfs_fault_call_t call)
{
    log_harness_t *self = context;
    if (call == VFS_FAULT_WRITE_SYNC && self->last < 5000) {
        log_harness_append (self, 60, 2, 300);
    }
}

START_TEST (append_during_a_flush_belongs_to_the_next_flush)
{
    h.options.segment_bytes = 1024 * 1024;
    log_harness_open (&h);
    log_harness_append (&h, 10, 1, 300);
    h.fault.hook = s_append_in_between;
    h.fault.hook_context = &h;
    uint64_t durable = 0;
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    ck_assert_uint_eq (durable, 10);
    ck_assert_uint_eq (log_store_last (h.store), 70);
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    ck_assert_uint_eq (durable, 70);
    h.fault.hook = NULL;
    log_harness_flush (&h);
    log_harness_verify (&h);
}
END_TEST

START_TEST (appends_during_flushes_that_roll_keep_their_order)
{
    log_harness_open (&h);
    log_harness_append (&h, 300, 1, 300);
    h.fault.hook = s_append_in_between;
    h.fault.hook_context = &h;
    uint64_t durable = 0;
    for (int i = 0; i < 30; i++) {
        ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    }
    h.fault.hook = NULL;
    log_harness_flush (&h);
    log_harness_verify (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    log_harness_verify (&h);
}
END_TEST

START_TEST (append_while_a_left_over_is_written_belongs_to_the_next_flush)
{
    log_harness_open (&h);
    vfs_sim_faults_t full = {.capacity_bytes = vfs_sim_used_bytes (h.disk)};
    vfs_sim_set_faults (h.disk, &full);
    log_harness_append (&h, 500, 1, 300); // more than the segment takes
    uint64_t durable = 0;
    ck_assert_int_eq (log_store_flush (h.store, &durable), DT_ERR_NO_SPACE);
    vfs_sim_set_faults (h.disk, NULL);
    h.fault.hook = s_append_in_between;
    h.fault.hook_context = &h;
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    h.fault.hook = NULL;
    ck_assert_uint_gt (h.last, 500);
    ck_assert_uint_eq (durable, 500);
    log_harness_flush (&h);
    log_harness_verify (&h);
}
END_TEST

static void s_append_much_at_close (void *context, vfs_fault_call_t call)
{
    bool *due = context;
    if (*due && call == VFS_FAULT_CLOSE) {
        *due = false;
        log_harness_append (&h, 2000, 1, 6000);
    }
}

START_TEST (segment_is_as_long_as_it_says_though_longer_ones_are_wanted_meanwhile)
{
    h.options.segment_bytes = 64 * 1024 * 1024;
    log_harness_open (&h);
    while (!log_store_wants_prepare (h.store)) {
        log_harness_append (&h, 10, 1, 300);
        log_harness_flush (&h);
    }
    ck_assert_int_eq (log_store_prepare (h.store), 0); // a short one is ready
    do { // until there is an entry that it does not take
        log_harness_append (&h, 1, 1, 4 * 1024 * 1024);
    } while (h.twin[h.last].payload_bytes < 512 * 1024);
    uint64_t last = h.last;
    bool due = true;
    h.fault.hook = s_append_much_at_close;
    h.fault.hook_context = &due;
    uint64_t durable = 0;
    ck_assert_int_eq (log_store_flush (h.store, &durable), 0);
    h.fault.hook = NULL;
    ck_assert (!due);
    ck_assert_uint_eq (durable, last);
    h.last = last; // the rest is lost with the process
    log_harness_kill (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (log_store_last (h.store), last);
    log_harness_verify (&h);
}
END_TEST

START_TEST (mark_proves_the_last_batch_once)
{
    log_harness_open (&h);
    log_harness_append (&h, 10, 1, 300);
    log_harness_flush (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.proven_index, 0);
    ck_assert_int_eq (log_store_mark (h.store), 0);
    uint64_t before = h.fault.total;
    ck_assert_int_eq (log_store_mark (h.store), 0);
    ck_assert_uint_eq (h.fault.total, before);
    log_harness_close (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.proven_index, 10);
    before = h.fault.total;
    ck_assert_int_eq (log_store_mark (h.store), 0);
    ck_assert_uint_eq (h.fault.total, before);
    log_harness_append (&h, 10, 1, 300);
    log_harness_flush (&h);
    log_harness_verify (&h);
}
END_TEST

START_TEST (later_entries_prove_earlier_ones)
{
    log_harness_open (&h);
    log_harness_append (&h, 10, 1, 300);
    log_harness_flush (&h);
    log_harness_append (&h, 10, 1, 300);
    log_harness_flush (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.proven_index, 10);
}
END_TEST

START_TEST (marks_alone_may_fill_segments)
{
    log_harness_open (&h);
    for (int i = 0; i < 300; i++) {
        log_harness_append (&h, 1, 1, 10);
        log_harness_flush (&h);
        ck_assert_int_eq (log_store_mark (h.store), 0);
    }
    log_harness_verify (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    ck_assert_uint_eq (h.report.proven_index, 300);
    log_harness_verify (&h);
}
END_TEST

START_TEST (prepared_segment_makes_rolling_cheap)
{
    log_harness_open (&h);
    ck_assert (!log_store_wants_prepare (h.store));
    uint64_t room = log_store_room (h.store);
    ck_assert_uint_lt (room, LOG_SEGMENT_BYTES_MIN);
    while (log_store_room (h.store) >= room / 2) {
        log_harness_append (&h, 10, 1, 300);
    }
    log_harness_flush (&h);
    ck_assert (log_store_wants_prepare (h.store));
    ck_assert_int_eq (log_store_prepare (h.store), 0);
    ck_assert (!log_store_wants_prepare (h.store));
    ck_assert_uint_eq (log_store_room (h.store), LOG_SEGMENT_BYTES_MIN - 4096 - 1024);
    log_harness_append (&h, 200, 1, 300);
    uint64_t writes = h.fault.calls[VFS_FAULT_WRITE];
    log_harness_flush (&h);
    ck_assert_uint_eq (h.fault.calls[VFS_FAULT_WRITE], writes);
    log_harness_verify (&h);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_flush");
    TCase *tcase = tcase_create ("log_flush");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, flush_of_a_thousand_entries_is_one_write_sync);
    tcase_add_test (tcase, second_write_counts_only_when_the_first_has_ended);
    tcase_add_test (tcase, second_write_never_counts_when_the_first_fails);
    tcase_add_test (tcase, hole_before_a_whole_write_ends_the_log);
    tcase_add_test (tcase, large_sectors_are_padded_so_that_writes_overlap);
    tcase_add_test (tcase, single_small_writes_take_no_more_space_on_large_sectors);
    tcase_add_test (tcase, writes_do_not_overlap_in_the_page_cache);
    tcase_add_test (tcase, writes_do_not_overlap_where_a_segment_begins);
    tcase_add_test (tcase, segment_that_is_dropped_while_it_is_sealed_goes_afterwards);
    tcase_add_test (tcase, large_write_buffer_is_told_to_the_environment);
    tcase_add_test (tcase, small_write_buffer_is_left_alone);
    tcase_add_test (tcase, large_write_buffers_are_given_up_after_many_small_writes);
    tcase_add_test (tcase, append_and_getters_do_no_io);
    tcase_add_test (tcase, entries_roll_over_many_segments);
    tcase_add_test (tcase, one_flush_may_cross_several_segments);
    tcase_add_test (tcase, too_big_entry_refuses_the_whole_batch);
    tcase_add_test (tcase, append_during_a_flush_belongs_to_the_next_flush);
    tcase_add_test (tcase, appends_during_flushes_that_roll_keep_their_order);
    tcase_add_test (tcase, append_while_a_left_over_is_written_belongs_to_the_next_flush);
    tcase_add_test (tcase, segment_is_as_long_as_it_says_though_longer_ones_are_wanted_meanwhile);
    tcase_add_test (tcase, mark_proves_the_last_batch_once);
    tcase_add_test (tcase, later_entries_prove_earlier_ones);
    tcase_add_test (tcase, marks_alone_may_fill_segments);
    tcase_add_test (tcase, prepared_segment_makes_rolling_cheap);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
