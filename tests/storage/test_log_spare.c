// Files made ready ahead of use: how long they are, and how much is written for that.

#include <check.h>

#include "base/dt_error.h"
#include "storage/log/log_segment.h"
#include "storage/log/log_store_internal.h"
#include "tests/run_suite.h"
#include "tests/storage/log_harness.h"

enum {
    PIECE = 64 * 1024,
    LEAST = 4 * PIECE,
    LONG = 32 * PIECE,
};

static log_harness_t h; // for its disk, or a whole store on it
static log_spares_t spares;

static void s_setup (void)
{
    log_harness_init (&h, 3);
    ck_assert_int_eq (h.fault.vfs.ops->mkdir (&h.fault.vfs, "log"), 0);
    log_spares_init (&spares, &h.fault.vfs, &h.env, "log", LONG, PIECE, 8);
    ck_assert_int_eq (log_spares_resize (&spares, LEAST, LONG), 0);
}

static void s_teardown (void)
{
    log_spares_deinit (&spares);
    log_harness_deinit (&h);
}

static uint64_t s_pieces_written (void)
{
    return h.fault.calls[VFS_FAULT_WRITE_SYNC];
}

static void s_step (int times, bool soon)
{
    for (int i = 0; i < times; i++) {
        ck_assert_int_eq (log_spares_step (&spares, soon), 0);
    }
}

// The only ready spare is so long, as is its file.
static void s_check_ready (uint32_t bytes)
{
    ck_assert_uint_eq (log_spares_length (&spares, 0), bytes);
    ck_assert_uint_eq (log_spares_length (&spares, 1), 0);
    uint64_t size = 0;
    vfs_file_t *file = spares.ready[0].file;
    ck_assert_int_eq (file->ops->size (file, &size), 0);
    ck_assert_uint_eq (size, bytes);
}

START_TEST (a_spare_is_filled_piece_by_piece)
{
    s_step (LONG / PIECE - 1, false);
    ck_assert_uint_eq (log_spares_length (&spares, 0), 0);
    ck_assert_uint_eq (log_spares_filled (&spares), LONG - PIECE);
    s_step (1, false);
    s_check_ready (LONG);
    ck_assert_uint_eq (s_pieces_written (), LONG / PIECE);
}
END_TEST

START_TEST (one_that_is_needed_soon_ends_where_it_is_filled_to)
{
    s_step (6, false);
    s_step (1, true);
    s_check_ready (7 * PIECE);
}
END_TEST

START_TEST (one_that_is_needed_soon_is_not_too_short)
{
    s_step (LEAST / PIECE - 1, true);
    ck_assert_uint_eq (log_spares_length (&spares, 0), 0);
    s_step (1, true);
    s_check_ready (LEAST);
}
END_TEST

START_TEST (one_that_is_needed_now_is_the_begun_one)
{
    s_step (6, false);
    ck_assert_int_eq (log_spares_make (&spares, LEAST), 0);
    s_check_ready (6 * PIECE);
    ck_assert_uint_eq (s_pieces_written (), 6);
}
END_TEST

static void s_make_meanwhile (void *context, vfs_fault_call_t call)
{
    int *rc = context;
    if (call == VFS_FAULT_WRITE_SYNC && *rc == DT_ERR_BUSY) {
        *rc = log_spares_make (&spares, LEAST);
    }
}

START_TEST (one_that_is_needed_while_a_piece_is_written_is_short)
{
    int rc = DT_ERR_BUSY;
    h.fault.hook = s_make_meanwhile;
    h.fault.hook_context = &rc;
    s_step (1, false);
    h.fault.hook = NULL;
    ck_assert_int_eq (rc, 0);
    s_check_ready (LEAST);
    ck_assert_uint_eq (log_spares_filled (&spares), PIECE);
}
END_TEST

// Take the ready spare, and give its file back as one that records its incarnation in every sector.
static void s_recycle (void)
{
    log_spare_t spare;
    ck_assert (log_spares_take (&spares, LEAST, &spare));
    ck_assert_int_eq (spare.file->ops->close (spare.file), 0);
    ck_assert (log_spares_found (&spares, spare.number, 0));
}

START_TEST (a_recycled_file_is_used_at_the_length_it_has)
{
    ck_assert_int_eq (log_spares_make (&spares, LEAST), 0);
    s_recycle ();
    uint64_t written = s_pieces_written ();
    s_step (1, false);
    s_check_ready (LEAST);
    ck_assert_uint_eq (s_pieces_written (), written);
}
END_TEST

START_TEST (a_recycled_file_that_is_too_short_is_made_longer_and_filled)
{
    ck_assert_int_eq (log_spares_make (&spares, LEAST), 0);
    s_recycle ();
    ck_assert_int_eq (log_spares_resize (&spares, 2 * LEAST, LONG), 0);
    uint64_t written = s_pieces_written ();
    s_step (LONG / PIECE, false);
    s_check_ready (LONG);
    ck_assert_uint_eq (s_pieces_written () - written, LONG / PIECE);
}
END_TEST

START_TEST (a_begun_spare_gives_back_what_is_not_wanted_any_more)
{
    s_step (9, false);
    ck_assert_int_eq (log_spares_resize (&spares, LEAST, LEAST), 0); // the disk is short
    s_step (1, false);
    s_check_ready (LEAST);
}
END_TEST

START_TEST (ready_spares_stay_while_their_length_will_do)
{
    ck_assert_int_eq (log_spares_make (&spares, 2 * LEAST), 0);
    ck_assert_int_eq (log_spares_resize (&spares, 2 * LEAST, 2 * LONG), 0);
    s_check_ready (2 * LEAST);
    ck_assert_int_eq (log_spares_resize (&spares, 3 * LEAST, 2 * LONG), 0);
    ck_assert_uint_eq (log_spares_length (&spares, 0), 0);
    ck_assert_uint_eq (log_spares_count (&spares), 1);
}
END_TEST

// --- a log that is faster than its spares are made -----------------------------------------------

static void s_append_some (void)
{
    log_harness_append (&h, 10, 1, 3000);
    log_harness_flush (&h);
}

START_TEST (a_fast_log_goes_on_in_what_is_filled_of_the_next_segment)
{
    h.options.segment_bytes = LONG;
    h.options.piece_bytes = PIECE;
    log_harness_open (&h);
    while (log_store_current (h.store)->header.segment_bytes < LONG ||
           log_spares_filled (&h.store->spares) <= LEAST) {
        s_append_some ();
        ck_assert_int_eq (log_store_prepare (h.store), 0);
    }
    uint64_t filled = log_spares_filled (&h.store->spares);
    uint64_t seq = log_store_current (h.store)->header.seq;
    uint64_t written = s_pieces_written ();
    uint64_t flushes = 0;
    while (log_store_current (h.store)->header.seq == seq) {
        s_append_some ();
        flushes++;
    }
    ck_assert_uint_eq (log_store_current (h.store)->header.segment_bytes, filled);
    // No zeros: a header, an END record, and the flush that wrote to both segments.
    ck_assert_uint_le (s_pieces_written () - written, flushes + 3);
    log_harness_verify (&h);
    log_harness_close (&h);
    log_harness_open (&h);
    log_harness_verify (&h);
}
END_TEST

START_TEST (a_disk_gets_short_while_a_long_spare_is_made)
{
    h.options.segment_bytes = 64 * 1024 * 1024;
    h.options.large_bytes = UINT32_MAX; // A spare that is cleared is never half made.
    log_harness_open (&h);
    while (log_spares_filled (&h.store->spares) <= 2 * LOG_ZERO_CHUNK_BYTES) {
        log_harness_append (&h, 10, 1, 30000);
        log_harness_flush (&h);
        ck_assert_int_eq (log_store_prepare (h.store), 0);
    }
    log_store_set_short (h.store, true);
    uint64_t until = log_store_current (h.store)->header.seq + 3;
    while (log_store_current (h.store)->header.seq < until) {
        log_harness_append (&h, 10, 1, 30000);
        log_harness_flush (&h);
        ck_assert_int_eq (log_store_prepare (h.store), 0);
    }
    ck_assert_uint_eq (log_store_current (h.store)->header.segment_bytes, 1024 * 1024);
    log_harness_verify (&h);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("log_spare");
    TCase *tcase = tcase_create ("log_spare");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_spare_is_filled_piece_by_piece);
    tcase_add_test (tcase, one_that_is_needed_soon_ends_where_it_is_filled_to);
    tcase_add_test (tcase, one_that_is_needed_soon_is_not_too_short);
    tcase_add_test (tcase, one_that_is_needed_now_is_the_begun_one);
    tcase_add_test (tcase, one_that_is_needed_while_a_piece_is_written_is_short);
    tcase_add_test (tcase, a_recycled_file_is_used_at_the_length_it_has);
    tcase_add_test (tcase, a_recycled_file_that_is_too_short_is_made_longer_and_filled);
    tcase_add_test (tcase, a_begun_spare_gives_back_what_is_not_wanted_any_more);
    tcase_add_test (tcase, ready_spares_stay_while_their_length_will_do);
    tcase_add_test (tcase, a_fast_log_goes_on_in_what_is_filled_of_the_next_segment);
    tcase_add_test (tcase, a_disk_gets_short_while_a_long_spare_is_made);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
