// A history that is written in streams, and loaded into a store that was restored from a snapshot.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "dtkv/core/dtkv_history_stream.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { LIMIT = 1024 * 1024, SMALL_LIMIT = 64 * 1024 };

static kv_fixture_t s_kv;     // The store that is never restarted.
static kv_fixture_t s_loaded; // The store after a restart.
static dt_buffer_t s_streams; // All that were saved.
static uint64_t s_saved;      // The index at which the last of them ends.

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    kv_fixture_init (&s_loaded, &DTKV_LIMITS_DEFAULT);
    s_saved = 0;
}

static void s_teardown (void)
{
    dtkv_store_check (s_loaded.store);
    kv_fixture_deinit (&s_kv);
    kv_fixture_deinit (&s_loaded);
    dt_buffer_deinit (&s_streams);
}

static dtkv_history_writer_t *s_begin_saving (void)
{
    const uint64_t after = s_saved;
    s_saved = dtkv_store_applied_index (s_kv.store);
    return dtkv_history_writer_new (s_kv.store, after, s_saved);
}

static void s_finish_saving (dtkv_history_writer_t *writer)
{
    while (!dtkv_history_writer_next (writer, 1000, &s_streams)) {
    }
    dtkv_history_writer_destroy (&writer);
}

static void s_save (void)
{
    s_finish_saving (s_begin_saving ());
}

// The node's own limit is small, as it is before the group's settings are known.
static void s_restore (void)
{
    const dtkv_store_options_t options = {.limits = *dtkv_store_limits (s_kv.store),
                                          .history_bytes_max = SMALL_LIMIT};
    dt_buffer_t snapshot = {0};
    kv_snapshot (s_kv.store, 4096, &snapshot);
    dtkv_restore_t *restore = dtkv_restore_new (&options);
    dtkv_store_destroy (&s_loaded.store);
    ck_assert_int_eq (dtkv_restore_feed (restore, snapshot.data, snapshot.bytes), 0);
    ck_assert_int_eq (dtkv_restore_finish (restore, &s_loaded.store), 0);
    dtkv_restore_destroy (&restore);
    dt_buffer_deinit (&snapshot);
    s_loaded.context = s_kv.context;
}

static int s_load (size_t bytes, size_t step)
{
    dtkv_history_loader_t *loader = dtkv_history_loader_new (s_loaded.store);
    for (size_t at = 0; at < bytes; at += step) {
        (void) dtkv_history_loader_feed (loader, s_streams.data + at,
                                         bytes - at < step ? bytes - at : step);
    }
    const int rc = dtkv_history_loader_finish (loader);
    dtkv_history_loader_destroy (&loader);
    return rc;
}

static void s_restart (void)
{
    s_restore ();
    ck_assert_int_eq (s_load (s_streams.bytes, 777), 0);
}

static uint64_t s_oldest (const kv_fixture_t *kv)
{
    return dtkv_history_oldest (dtkv_store_history (kv->store));
}

// The value of "a" at an index after the restart, or the error's number.
static const char *s_get_at (uint64_t index)
{
    static char text[64];
    snprintf (text, sizeof text, "['a' %llu]", (unsigned long long) index);
    const int code = kv_read_text (&s_loaded, PROTOCOL_GET_AT, text);
    snprintf (text, sizeof text, "%d", code);
    return code == 0 ? kv_reply (&s_loaded) : text;
}

// Both stores have the same events after an index.
static void s_compare_after (uint64_t index)
{
    const dtkv_history_t *one = dtkv_store_history (s_kv.store);
    const dtkv_history_t *other = dtkv_store_history (s_loaded.store);
    uint64_t there = dtkv_history_find (other, index);
    uint64_t here = dtkv_history_find (one, index);
    ck_assert_uint_eq (other->next - there, one->next - here);
    for (; here < one->next; here++, there++) {
        const dtkv_event_t *a = dtkv_history_at (one, here);
        const dtkv_event_t *b = dtkv_history_at (other, there);
        ck_assert (a->index == b->index && a->kind == b->kind && a->path_bytes == b->path_bytes &&
                   a->before_bytes == b->before_bytes && a->after_bytes == b->after_bytes &&
                   memcmp (a->path, b->path, a->path_bytes) == 0 &&
                   memcmp (dtkv_event_before (a), dtkv_event_before (b), a->before_bytes) == 0 &&
                   memcmp (dtkv_event_after (a), dtkv_event_after (b), a->after_bytes) == 0);
    }
}

static void s_put_many (int count, size_t bytes)
{
    static char value[20000];
    for (int i = 0; i < count; i++) {
        memset (value, 'a' + i % 26, bytes);
        value[bytes] = 0;
        ck_assert_int_le (kv_put (&s_kv, "a", value, 0), DTKV_SUCCESS_OVERWRITE);
    }
}

START_TEST (a_loaded_history_answers_reads_from_all_its_streams)
{
    kv_put (&s_kv, "a", "one", 0);
    s_save ();
    s_save (); // Nothing has changed.
    kv_put (&s_kv, "a", "two", 0);
    kv_remove (&s_kv, "a", 0);
    s_save ();
    s_restore ();
    ck_assert_str_eq (s_get_at (1), "39");
    ck_assert_int_eq (s_load (s_streams.bytes, 1), 0);
    kv_put (&s_loaded, "a", "four", 0);
    ck_assert_str_eq (s_get_at (1), "[0 \"one\"]");
    ck_assert_str_eq (s_get_at (2), "[0 \"two\"]");
    ck_assert_int_eq (atoi (s_get_at (3)), DTKV_NOT_FOUND);
    ck_assert_str_eq (s_get_at (4), "[0 \"four\"]");
}
END_TEST

START_TEST (a_compaction_holds_although_older_streams_reach_further_back)
{
    s_put_many (5, 1);
    s_save ();
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_FORGET, "[3]"), 0);
    ck_assert_uint_eq (dtkv_history_stream_floor (s_kv.store), 2);
    s_save ();
    s_restart ();
    ck_assert_str_eq (s_get_at (2), "39");
    ck_assert_str_eq (s_get_at (3), "[0 \"c\"]");
    ck_assert_uint_eq (dtkv_history_oldest_watch (dtkv_store_history (s_loaded.store)), 2);
}
END_TEST

START_TEST (the_history_begins_after_a_missing_stream)
{
    s_put_many (2, 1);
    s_save ();
    s_put_many (2, 1);
    s_saved = 4;
    s_put_many (2, 1);
    s_save ();
    s_restart ();
    ck_assert_uint_eq (s_oldest (&s_loaded), 4);
    s_compare_after (4);
}
END_TEST

START_TEST (the_history_begins_after_the_last_move_of_a_subtree)
{
    s_put_many (2, 1);
    s_save ();
    s_put_many (3, 1);
    s_kv.store->tree.migration->switch_index = 4;
    s_save ();
    s_kv.store->tree.migration->switch_index = 0;
    s_restart ();
    ck_assert_uint_eq (s_oldest (&s_loaded), 4);
}
END_TEST

START_TEST (streams_that_are_cut_short_or_end_elsewhere_change_nothing)
{
    s_put_many (2, 1);
    s_save ();
    s_put_many (2, 1);
    s_save ();
    s_restore ();
    for (size_t bytes = 0; bytes < s_streams.bytes; bytes++) {
        ck_assert_int_eq (s_load (bytes, 7), DT_ERR_CORRUPT);
    }
    ck_assert_uint_eq (s_oldest (&s_loaded), 4);
    s_put_many (1, 1);
    s_restore ();
    ck_assert_int_eq (s_load (s_streams.bytes, 7), DT_ERR_CORRUPT);
    s_streams.data[7] = DTKV_HISTORY_STREAM_VERSION + 1;
    ck_assert_int_eq (s_load (s_streams.bytes, 7), DT_ERR_NEWER_FORMAT);
    ck_assert_uint_eq (s_oldest (&s_loaded), 5);
}
END_TEST

START_TEST (a_stream_has_each_value_once_and_brings_its_limit_along)
{
    s_put_many (40, 10000);
    s_save ();
    ck_assert_uint_lt (s_streams.bytes, 40 * 10100);
    s_restart ();
    ck_assert_uint_eq (dtkv_store_history (s_loaded.store)->bytes_max, LIMIT);
    ck_assert_uint_eq (s_oldest (&s_loaded), 0);
    s_compare_after (0);
}
END_TEST

START_TEST (a_loaded_history_shares_the_values_that_two_streams_have)
{
    for (int i = 0; i < 80; i++) { // The limit holds these values once, but not twice.
        s_put_many (1, 10000);
        s_save ();
    }
    s_restart ();
    ck_assert_uint_eq (s_oldest (&s_loaded), 0);
    s_compare_after (0);
}
END_TEST

START_TEST (a_raised_index_discards_the_saved_history)
{
    s_put_many (5, 1);
    s_save ();
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_RAISE_INDEX, "[1000]"), 0);
    s_put_many (2, 1);
    ck_assert_uint_eq (dtkv_history_stream_floor (s_kv.store), 999);
    s_save ();
    s_restart ();
    ck_assert_str_eq (s_get_at (5), "39");
    ck_assert_str_eq (s_get_at (999), "39");
    ck_assert_str_eq (s_get_at (1000), "[0 \"e\"]");
    ck_assert_str_eq (s_get_at (1001), "[0 \"a\"]");
    ck_assert (!dtkv_store_history_is_full (s_loaded.store));
}
END_TEST

START_TEST (changes_that_are_dropped_while_a_stream_is_written_are_not_claimed)
{
    s_put_many (400, 1000);
    s_restore ();
    dtkv_history_writer_t *writer = s_begin_saving ();
    ck_assert (!dtkv_history_writer_next (writer, 5000, &s_streams));
    s_put_many (_i == 0 ? 200 : 2000, 1000);
    const uint64_t oldest = s_oldest (&s_kv);
    ck_assert_uint_gt (oldest, 10);
    ck_assert_int_eq (oldest < 400, _i == 0);
    s_finish_saving (writer);
    ck_assert_int_eq (s_load (s_streams.bytes, 777), 0);
    ck_assert_uint_eq (s_oldest (&s_loaded), oldest < 400 ? oldest : 400);
    const dtkv_history_t *history = dtkv_store_history (s_loaded.store);
    ck_assert_uint_eq (history->next - history->first, 400 - s_oldest (&s_loaded));
}
END_TEST

START_TEST (a_history_is_full_only_while_its_limit_decides_where_it_begins)
{
    s_put_many (10, 1000);
    ck_assert (!dtkv_store_history_is_full (s_kv.store));
    s_put_many (2000, 1000);
    ck_assert (dtkv_store_history_is_full (s_kv.store));
    s_restore ();
    ck_assert (!dtkv_store_history_is_full (s_loaded.store));
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_FORGET, "[2000]"), 0);
    ck_assert (!dtkv_store_history_is_full (s_kv.store));
}
END_TEST

START_TEST (a_history_that_is_saved_never_rests)
{
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = dtkv_store_new (&(dtkv_store_options_t){
        .limits = DTKV_LIMITS_DEFAULT,
        .history_bytes_max = SMALL_LIMIT + (uint64_t) _i,
        .history_saved_above = SMALL_LIMIT,
    });
    dtkv_store_let_history_rest (s_kv.store, true);
    for (int i = 0; i < 3000; i++) {
        s_kv.context.cluster_time_ms++;
        s_put_many (1, 100);
    }
    ck_assert_int_eq (dtkv_store_saves_history (s_kv.store), _i);
    ck_assert_int_eq (s_oldest (&s_kv) < 3000, _i);
}
END_TEST

// Even seeds keep everything. Odd ones overflow their limit.
START_TEST (random_programs_have_the_same_history_after_a_restart)
{
    const dtkv_store_options_t options = {.limits = kv_program_limits (),
                                          .history_bytes_max = _i % 2 ? 20000 : 16 * LIMIT};
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = dtkv_store_new (&options);
    kv_program_t program;
    kv_program_init (&program, (uint64_t) _i + 1, NULL);
    program.names = 3;
    for (int i = 1; i <= 3000; i++) {
        dt_entry_t entry;
        kv_program_entry (&program, &entry);
        dt_buffer_clear (&s_kv.reply);
        dtkv_store_apply (s_kv.store, &entry, &s_kv.reply, &s_kv.outcome);
        if (i % 300 != 0 && !dt_random_chance (&program.random, 1, 100)) {
            continue;
        }
        s_save ();
        s_restart ();
        dtkv_store_check (s_loaded.store);
        const uint64_t oldest = s_oldest (&s_kv);
        ck_assert (_i % 2 || s_oldest (&s_loaded) == oldest);
        ck_assert_uint_le (dtkv_history_bytes (dtkv_store_history (s_loaded.store)),
                           options.history_bytes_max);
        s_compare_after (oldest > s_oldest (&s_loaded) ? oldest : s_oldest (&s_loaded));
    }
    ck_assert_uint_gt (dtkv_store_history (s_loaded.store)->next, 100);
    kv_program_deinit (&program);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_history_stream");
    TCase *tcase = tcase_create ("stream");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_loaded_history_answers_reads_from_all_its_streams);
    tcase_add_test (tcase, a_compaction_holds_although_older_streams_reach_further_back);
    tcase_add_test (tcase, the_history_begins_after_a_missing_stream);
    tcase_add_test (tcase, the_history_begins_after_the_last_move_of_a_subtree);
    tcase_add_test (tcase, streams_that_are_cut_short_or_end_elsewhere_change_nothing);
    tcase_add_test (tcase, a_stream_has_each_value_once_and_brings_its_limit_along);
    tcase_add_test (tcase, a_loaded_history_shares_the_values_that_two_streams_have);
    tcase_add_test (tcase, a_raised_index_discards_the_saved_history);
    tcase_add_loop_test (tcase, changes_that_are_dropped_while_a_stream_is_written_are_not_claimed,
                         0, 2);
    tcase_add_test (tcase, a_history_is_full_only_while_its_limit_decides_where_it_begins);
    tcase_add_loop_test (tcase, a_history_that_is_saved_never_rests, 0, 2);
    tcase_add_loop_test (tcase, random_programs_have_the_same_history_after_a_restart, 0, 6);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
