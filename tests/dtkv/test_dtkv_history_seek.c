// history_seek: only writes at the path count, each once, however many indexes lie between them.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;
static unsigned s_pages; // That the last search took.

static void s_setup (void)
{
    const dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT,
                                          .history_bytes_max = UINT64_C (64) << 20};
    kv_fixture_init (&s_kv, &options.limits);
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = dtkv_store_new (&options);
}

static void s_teardown (void)
{
    kv_fixture_deinit (&s_kv);
}

// Returns the index of the write.
static uint64_t s_write (uint64_t wall_ms, uint16_t operation, const char *body)
{
    s_kv.context.wall_ms = wall_ms;
    ck_assert_int_le (kv_apply_text (&s_kv, operation, body), DTKV_SUCCESS_OVERWRITE);
    return s_kv.outcome.index;
}

// The index that a search below "a" finds; 0 if it finds none.
static uint64_t s_seek (uint64_t writes, uint64_t time_ms)
{
    uint64_t index = 0;
    for (s_pages = 1;; s_pages++) {
        char body[96];
        snprintf (body, sizeof body, "['a' %" PRIu64 " %" PRIu64 " %" PRIu64 "]", writes, time_ms,
                  index);
        const int code = kv_read_text (&s_kv, PROTOCOL_HISTORY_SEEK, body);
        if (code == DTKV_COMPACTED) {
            return 0;
        }
        ck_assert_int_eq (code, DTKV_SUCCESS);
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, s_kv.reply.data, s_kv.reply.bytes);
        ck_assert_uint_eq (msgpack_cursor_array (&cursor), 2);
        index = msgpack_cursor_uint (&cursor);
        if (msgpack_cursor_take_nil (&cursor)) {
            return index;
        }
        writes = msgpack_cursor_uint (&cursor);
    }
}

START_TEST (writes_are_counted_across_gaps_and_pages)
{
    uint64_t indexes[4];
    for (int i = 0; i < 4; i++) {
        indexes[i] = s_write (1, PROTOCOL_BATCH_PUT, "[[['a.x' ''] ['a.y' '']] 1]");
        for (int other = 0; other < 9000; other++) {
            kv_put (&s_kv, "ab", "", 0);
        }
    }
    for (uint64_t later = 0; later < 4; later++) {
        ck_assert_uint_eq (s_seek (later, 0), indexes[3 - later]);
    }
    ck_assert_uint_eq (s_pages, 2);
    ck_assert_uint_eq (s_seek (4, 0), 0);
    s_write (1, PROTOCOL_FORGET, "[2]");
    ck_assert_uint_eq (s_seek (3, 0), 0);
}
END_TEST

START_TEST (a_write_is_never_taken_for_older_than_it_is)
{
    const uint64_t first = s_write (100, PROTOCOL_PUT, "['a.x' '' 1]");
    const uint64_t second = s_write (200, PROTOCOL_PUT, "['a.x' '']");
    const uint64_t move = s_write (300, PROTOCOL_MOVE, "['a.x' 'a.y']");
    const uint64_t removal = s_write (400, PROTOCOL_REMOVE, "['a.y']");
    s_write (500, PROTOCOL_BATCH_REMOVE, "[[]]");
    ck_assert_uint_eq (s_seek (0, 399), move);
    ck_assert_uint_eq (s_seek (0, 400), removal);
    ck_assert_uint_eq (s_seek (0, 99), 0);
    ck_assert_uint_eq (s_seek (0, 199), first);
    ck_assert_uint_eq (s_seek (0, 250), second);
}
END_TEST

START_TEST (removals_keep_their_times_while_the_history_moves_on)
{
    const dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT,
                                          .history_bytes_max = 64 << 10};
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = dtkv_store_new (&options);
    uint64_t earlier = 0;
    for (uint64_t time_ms = 100; time_ms < 20000; time_ms += 10) {
        const uint64_t put = s_write (time_ms, PROTOCOL_PUT, "['a.x' '' 1]");
        const uint64_t removal = s_write (time_ms + 2, PROTOCOL_REMOVE, "['a.x']");
        s_write (time_ms + 4, PROTOCOL_PUT, "['b' '']");
        ck_assert_uint_eq (s_seek (0, time_ms - 1), earlier);
        ck_assert_uint_eq (s_seek (0, time_ms + 1), put);
        ck_assert_uint_eq (s_seek (0, time_ms + 2), removal);
        earlier = removal;
    }
    ck_assert_uint_eq (s_seek (0, 200), 0);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("history_seek");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, writes_are_counted_across_gaps_and_pages);
    tcase_add_test (tcase, a_write_is_never_taken_for_older_than_it_is);
    tcase_add_test (tcase, removals_keep_their_times_while_the_history_moves_on);
    Suite *suite = suite_create ("dtkv_history_seek");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
