// Short requests that touch large values or long paths: the history, the undo log and the digest.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// The fixture's history holds 1 MiB, which is about ten of these values.
enum { LARGE_BYTES = 100000, LARGE_KEYS = 30 };

static kv_fixture_t s_kv;
static dt_buffer_t s_text;

static const char *s_value (size_t bytes, char letter)
{
    static char value[LARGE_BYTES + 1];
    memset (value, letter, bytes);
    value[bytes] = 0;
    return value;
}

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
    dt_buffer_deinit (&s_text);
}

static const dtkv_history_t *s_fill (void)
{
    for (int i = 0; i < LARGE_KEYS; i++) {
        char path[32];
        snprintf (path, sizeof path, "app.k%02d", i);
        ck_assert_int_eq (kv_put (&s_kv, path, s_value (LARGE_BYTES, 'v'), PROTOCOL_FLAG_PARENTS),
                          0);
    }
    return dtkv_store_history (s_kv.store);
}

// Apply the operations in `s_text` as a transaction.
static int s_transact (bool fails)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "[[] [%.*s [%u ['none']]]]%c", (int) s_text.bytes, s_text.data,
                      fails ? PROTOCOL_REMOVE : PROTOCOL_GET, 0);
    const int code = kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, (const char *) text.data);
    dt_buffer_deinit (&text);
    dt_buffer_clear (&s_text);
    return code;
}

static int s_overwrite (int keys, bool fails)
{
    for (int i = 0; i < keys; i++) {
        dt_buffer_printf (&s_text, "[%u ['app.k%02d' '']]", PROTOCOL_PUT, i);
    }
    return s_transact (fails);
}

static bool s_gap_has (const dtkv_history_t *history, const char *path)
{
    return dtkv_gap_concerns (&history->gap,
                              (msgpack_slice_t){(const uint8_t *) path, strlen (path)}, 2, NULL);
}

START_TEST (an_entry_that_exceeds_the_history_leaves_a_gap_and_keeps_earlier_events)
{
    const dtkv_history_t *history = s_fill ();
    const uint64_t first = history->first, next = history->next;
    if (_i == 0) {
        ck_assert_int_eq (s_overwrite (20, false), 0);
    } else {
        for (int i = 0; i < 20; i++) {
            dt_buffer_printf (&s_text, "app.k%02d%c", i, i < 19 ? ' ' : 0);
        }
        ck_assert_int_eq (kv_batch_remove (&s_kv, (const char *) s_text.data, 0), 0);
    }
    ck_assert_uint_eq (history->first, first);
    ck_assert_uint_eq (history->next, next);
    ck_assert_uint_eq (dtkv_history_oldest (history), dtkv_store_applied_index (s_kv.store));
    ck_assert (s_gap_has (history, "app.k00") && s_gap_has (history, "app.k19"));
    ck_assert (!s_gap_has (history, "app.k20") && !s_gap_has (history, "other"));
    ck_assert_int_eq (kv_put (&s_kv, "other", "v", 0), 0);
    ck_assert_uint_eq (history->next, next + 1);
}
END_TEST

START_TEST (failed_transactions_leave_the_history_as_it_was)
{
    const dtkv_history_t *history = s_fill ();
    const uint64_t first = history->first, bytes = dtkv_history_bytes (history);
    for (int keys = 1; keys <= LARGE_KEYS; keys++) {
        ck_assert_int_eq (s_overwrite (keys, true), DTKV_NOT_FOUND);
        ck_assert_uint_eq (history->first, first);
        ck_assert_uint_eq (history->gaps, 0);
        ck_assert_uint_eq (dtkv_history_bytes (history), bytes);
    }
}
END_TEST

// No event fits into the chunk that the one before it has left empty.
START_TEST (failed_transactions_do_not_grow_an_empty_history)
{
    for (size_t bytes = 70000; bytes < LARGE_BYTES; bytes += 500) {
        dt_buffer_printf (&s_text, "[%u ['k' '%s']]", PROTOCOL_PUT, s_value (bytes, 'v'));
        ck_assert_int_eq (s_transact (true), DTKV_NOT_FOUND);
        const dtkv_history_t *history = dtkv_store_history (s_kv.store);
        ck_assert_uint_le (dtkv_history_bytes (history), history->bytes_max);
    }
}
END_TEST

// Paths of very different lengths that share long prefixes.
static void s_add_path (dt_random_t *random)
{
    dt_buffer_printf (&s_text, "'%s.%u' ", s_value (1 + 31 * dt_random_below (random, 4), 'd'),
                      (unsigned) dt_random_below (random, 2));
}

static void s_add_operation (dt_random_t *random)
{
    static const unsigned operations[] = {PROTOCOL_PUT,        PROTOCOL_PUT,  PROTOCOL_PUT_TEMP,
                                          PROTOCOL_UPDATE_TTL, PROTOCOL_MOVE, PROTOCOL_REMOVE};
    const unsigned operation = operations[dt_random_below (random, 6)];
    dt_buffer_printf (&s_text, "[%u [", operation);
    s_add_path (random);
    if (operation == PROTOCOL_MOVE) {
        s_add_path (random);
    } else if (operation == PROTOCOL_UPDATE_TTL) {
        dt_buffer_printf (&s_text, "%u", 1 + (unsigned) dt_random_below (random, 9999));
    } else if (operation != PROTOCOL_REMOVE) {
        const size_t bytes = dt_random_below (random, 8)
                                 ? DTKV_NODE_LARGE_BYTES - 12 + dt_random_below (random, 24)
                                 : 0;
        dt_buffer_printf (
            &s_text, "'%s' %s %u", s_value (bytes, (char) ('a' + dt_random_below (random, 26))),
            operation == PROTOCOL_PUT ? "" : "5000", PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_CONVERT);
    }
    dt_buffer_printf (&s_text, "]]");
}

// A snapshot that is read in steps while the store changes, and what it must come to.
typedef struct {
    dtkv_snapshot_t *snapshot;
    dt_buffer_t read, expected;
} s_reader_t;

static void s_reader_end (s_reader_t *self)
{
    dtkv_snapshot_destroy (&self->snapshot);
    dt_buffer_deinit (&self->read);
    dt_buffer_deinit (&self->expected);
}

// Begin a snapshot, or read one record of it.
static void s_reader_step (s_reader_t *self)
{
    if (!self->snapshot) {
        kv_snapshot (s_kv.store, 65536, &self->expected);
        self->snapshot = dtkv_snapshot_new (s_kv.store);
        return;
    }
    bool done;
    dtkv_snapshot_next (self->snapshot, 1, &self->read, &done);
    if (done) {
        ck_assert_uint_eq (self->read.bytes, self->expected.bytes);
        ck_assert (memcmp (self->read.data, self->expected.data, self->read.bytes) == 0);
        s_reader_end (self);
    }
}

START_TEST (a_snapshot_shares_the_large_values_of_a_directory_that_moves)
{
    s_reader_t reader = {0};
    s_fill ();
    s_reader_step (&reader);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['app' 'b']"), 0);
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (s_kv.store), (const uint8_t *) "b.k07", 5);
    ck_assert (dtkv_node_is_shared (node));
    ck_assert_int_eq (kv_put (&s_kv, "b.k08", s_value (LARGE_BYTES, 'w'), 0),
                      DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_remove (&s_kv, "b.k09", 0), 0);
    while (_i == 0 && reader.snapshot) {
        s_reader_step (&reader);
    }
    s_reader_end (&reader);
    ck_assert (!dtkv_node_is_shared (node));
}
END_TEST

// The store's check computes the digest from the values themselves, so it finds a stale hash.
START_TEST (values_around_the_large_size_are_changed_and_taken_back_exactly)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    unsigned succeeded = 0;
    s_reader_t reader = {0};
    for (int step = 0; step < 1000; step++) {
        const uint64_t digest = dtkv_store_content_digest (s_kv.store);
        for (uint64_t i = 1 + dt_random_below (&random, 6); i > 0; i--) {
            s_add_operation (&random);
        }
        if (s_transact (step % 3 == 0) == DTKV_SUCCESS) {
            succeeded++;
        } else {
            ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), digest);
        }
        const size_t bytes = DTKV_NODE_LARGE_BYTES - 4 + dt_random_below (&random, 8);
        (void) kv_put (&s_kv, "plain", s_value (bytes, (char) ('a' + step % 26)), 0);
        s_reader_step (&reader);
        dtkv_store_check (s_kv.store);
    }
    s_reader_end (&reader);
    ck_assert_uint_gt (succeeded, 100);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("large_values");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (
        tcase, an_entry_that_exceeds_the_history_leaves_a_gap_and_keeps_earlier_events, 0, 2);
    tcase_add_test (tcase, failed_transactions_leave_the_history_as_it_was);
    tcase_add_test (tcase, failed_transactions_do_not_grow_an_empty_history);
    tcase_add_loop_test (tcase, values_around_the_large_size_are_changed_and_taken_back_exactly, 0,
                         4);
    tcase_add_loop_test (tcase, a_snapshot_shares_the_large_values_of_a_directory_that_moves, 0, 2);
    Suite *suite = suite_create ("dtkv_large_values");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
