// Watches, fact by fact: streams, limits, acknowledgements, ends.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/dtkv/dtkv_watch_local.h"
#include "dtkv/core/watch/dtkv_watch_registry.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;
static char s_log[4096]; // pushes, as "request:code:kind/items"

static void s_note (void *context, const dtkv_watch_client_t *client, uint64_t request_id, int code,
                    uint64_t index, const uint8_t *body, size_t bytes)
{
    (void) context;
    (void) client;
    (void) index;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    msgpack_cursor_array (&cursor);
    uint64_t kind = code ? 0 : msgpack_cursor_uint (&cursor);
    if (!code) {
        msgpack_cursor_uint (&cursor);
    }
    uint32_t items = code ? 0 : msgpack_cursor_array (&cursor);
    size_t used = strlen (s_log);
    snprintf (s_log + used, sizeof s_log - used, "%s%llu:%d:%llu/%u", used ? " " : "",
              (unsigned long long) request_id, code, (unsigned long long) kind, items);
}

static dtkv_watch_local_t *s_watches;
static uint64_t s_who; // what the clients' connections proved

static void s_setup (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    s_who = 0;
    kv_fixture_init (&s_kv, &limits);
    s_watches = dtkv_watch_local_new (&(dtkv_watches_options_t){.watches_max = 3, .streams_max = 2},
                                  s_kv.store);
    s_log[0] = 0;
}

static void s_teardown (void)
{
    dtkv_watches_check (s_watches->watches);
    dtkv_watch_local_destroy (&s_watches);
    kv_fixture_deinit (&s_kv);
}

static const char *s_pushes (uint64_t now_ms)
{
    uint64_t deadline_ms;
    s_log[0] = 0;
    while (dtkv_watch_local_push (s_watches, now_ms, s_note, NULL, &deadline_ms)) {
    }
    return s_log;
}

// Ask with a body made of numbers and, behind them, one watch or number in an array.
static int s_raw (const char *client, uint64_t request_id, uint32_t operation, const char *body,
                  size_t bytes)
{
    dt_buffer_clear (&s_kv.reply);
    return dtkv_watch_local_request (
        s_watches, &(dtkv_watch_client_t){(const uint8_t *) client, strlen (client), s_who},
        request_id, operation, body, bytes, 1000, &s_kv.reply);
}

#define ask(client, id, operation, body) s_raw (client, id, operation, body, sizeof (body) - 1)

START_TEST (an_open_stream_has_an_id_and_a_keepalive)
{
    ck_assert_int_eq (ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0"), 0);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 1 10000]");
}
END_TEST

START_TEST (streams_and_watches_are_limited)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 8, PROTOCOL_WATCH_OPEN, "\xc0");
    ck_assert_int_eq (ask ("c", 9, PROTOCOL_WATCH_OPEN, "\xc0"), DTKV_TOO_MANY_WATCHES);
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_ADD,
                           "\x92\x01\x94\x92\x01\xa1"
                           "a\x92\x02\xa1"
                           "a\x92\x02\xa1"
                           "b\x92\x03\xa2.b"),
                      0);
    ck_assert_str_eq (kv_reply (&s_kv), "[[1 0] [2 0] [2 15] [3 7]]");
    ask ("c", 1, PROTOCOL_WATCH_ADD,
         "\x92\x02\x92\x92\x01\xa1"
         "a\x92\x02\xa0");
    ck_assert_str_eq (kv_reply (&s_kv), "[[1 0] [2 41]]");
}
END_TEST

START_TEST (a_stream_belongs_to_its_connection)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ck_assert_int_eq (ask ("d", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x00"), DTKV_WATCH_UNKNOWN);
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x02\x00"), DTKV_WATCH_UNKNOWN);
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x00"), DTKV_SUCCESS);
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x05"), DTKV_CLIENT_REQ_ERROR);
}
END_TEST

START_TEST (a_stream_ends_when_its_client_says_so)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_REMOVE, "\x92\x01\xc0"), DTKV_SUCCESS);
    ck_assert_uint_eq (dtkv_watches_streams (s_watches->watches), 0);
    ck_assert_uint_eq (dtkv_watches_count (s_watches->watches), 0);
    kv_put (&s_kv, "a", "1", 0);
    ck_assert_str_eq (s_pushes (5000), "");
}
END_TEST

START_TEST (who_asks_for_what_is_gone_is_told_where_the_history_begins)
{
    kv_put (&s_kv, "a", "1", 0);
    dt_buffer_t stream = {0};
    dtkv_store_t *restored;
    kv_snapshot (s_kv.store, 100, &stream);
    ck_assert_int_eq (kv_restore (&stream, 100, dtkv_store_limits (s_kv.store), &restored), 0);
    dt_buffer_deinit (&stream);
    dtkv_watch_local_rebase (s_watches, restored);
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x93\x01\xa0\x81\x03\x00");
    ck_assert_str_eq (kv_reply (&s_kv), "[[1 39 1]]");
    dtkv_watch_local_rebase (s_watches, s_kv.store);
    dtkv_store_destroy (&restored);
}
END_TEST

START_TEST (what_is_forgotten_reaches_who_watches_already_and_nobody_else)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    kv_put (&s_kv, "a", "1", 0);
    kv_put (&s_kv, "a", "2", 0);
    kv_put (&s_kv, "a", "3", 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_FORGET, "[3]"), DTKV_SUCCESS);
    ck_assert_str_eq (s_pushes (1000), "7:0:1/3");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x93\x02\xa0\x81\x03\x01");
    ck_assert_str_eq (kv_reply (&s_kv), "[[2 39 2]]");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x93\x02\xa0\x81\x03\x02");
    ck_assert_str_eq (kv_reply (&s_kv), "[[2 0]]");
}
END_TEST

START_TEST (an_entry_comes_in_one_push)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    kv_batch_put (&s_kv, "a=1 b=2 c=3", 0);
    ck_assert_str_eq (s_pushes (1000), "7:0:1/3");
}
END_TEST

START_TEST (only_a_watch_that_asks_for_pieces_pauses_within_an_entry)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\x91\x01");
    ask ("c", 8, PROTOCOL_WATCH_OPEN, "\x91\x01");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x93\x01\xa0\x81\x09\xc3");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x02\x91\x92\x01\xa0");
    kv_batch_put (&s_kv, "a=1 b=2 c=3", 0);
    ck_assert_str_eq (s_pushes (1000), "8:0:1/3 7:0:2/1");
    ck_assert_str_eq (s_pushes (3000), "");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x01");
    ck_assert_str_eq (s_pushes (3000), "7:0:2/1");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x02");
    ck_assert_str_eq (s_pushes (3000), "7:0:1/1");
}
END_TEST

START_TEST (a_watch_that_asks_for_pieces_is_alone_in_its_stream)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 8, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x92\x93\x01\xa0\x81\x09\xc3\x92\x02\xa0");
    ck_assert_str_eq (kv_reply (&s_kv), "[[1 0] [2 15]]");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x02\x92\x92\x01\xa0\x93\x02\xa0\x81\x09\xc3");
    ck_assert_str_eq (kv_reply (&s_kv), "[[1 0] [2 15]]");
}
END_TEST

START_TEST (an_idle_stream_is_told_every_second_and_ends_when_not_heard)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    ck_assert_str_eq (s_pushes (1900), "");
    ck_assert_str_eq (s_pushes (2000), "7:0:5/0");
    ck_assert_str_eq (s_pushes (2500), "");
    ck_assert_str_eq (s_pushes (30999), "7:0:5/0");
    ck_assert_str_eq (s_pushes (32000), "7:-71:0/0");
    ck_assert_uint_eq (dtkv_watches_streams (s_watches->watches), 0);
}
END_TEST

START_TEST (a_stream_is_told_no_index_before_its_first_watch)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ck_assert_str_eq (s_pushes (2000), "");
    dtkv_watches_set_led (s_watches->watches, false);
    ck_assert_str_eq (s_pushes (3000), "");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    ck_assert_str_eq (s_pushes (4000), "7:0:7/0");
}
END_TEST

START_TEST (who_asks_how_far_a_stream_is_hears_so_after_all_there_is)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\x91\x01");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    ck_assert_str_eq (s_pushes (1000), "");
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x90"), 0);
    ck_assert_str_eq (kv_reply (&s_kv), "[]");
    ck_assert_str_eq (s_pushes (1000), "7:0:5/0");
    ck_assert_str_eq (s_pushes (1000), "");
    // Not before the client has taken what came earlier.
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x01");
    kv_put (&s_kv, "a", "1", 0);
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x90");
    ck_assert_str_eq (s_pushes (1000), "7:0:1/1");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x02");
    ck_assert_str_eq (s_pushes (1000), "7:0:5/0");
}
END_TEST

START_TEST (an_idle_stream_is_told_that_the_node_hears_no_leader)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    dtkv_watches_set_led (s_watches->watches, false);
    ck_assert_str_eq (s_pushes (2000), "7:0:7/0");
    dtkv_watches_set_led (s_watches->watches, true);
    ck_assert_str_eq (s_pushes (3000), "7:0:5/0");
}
END_TEST

START_TEST (a_client_that_does_not_acknowledge_gets_its_window_only)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\x91\x01");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x01\xa0");
    kv_put (&s_kv, "a", "1", 0);
    kv_put (&s_kv, "b", "1", 0);
    kv_put (&s_kv, "c", "1", 0);
    ck_assert_str_eq (s_pushes (1000), "7:0:1/1");
    ck_assert_uint_gt (dtkv_watches_lag (s_watches->watches), 0);
    ck_assert_str_eq (s_pushes (1000), "");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x01");
    ck_assert_str_eq (s_pushes (1000), "7:0:1/1");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x02");
    ck_assert_str_eq (s_pushes (1000), "7:0:1/1");
    ck_assert_uint_eq (dtkv_watches_lag (s_watches->watches), 0);
}
END_TEST

START_TEST (a_restored_store_ends_watches)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x92\x92\x01\xa0\x93\x02\xa0\x81\x06\x01");
    dtkv_watch_local_rebase (s_watches, s_kv.store);
    ck_assert_str_eq (s_pushes (1000), "7:0:8/1 7:0:6/1 7:0:3/1 7:0:4/1");
    ck_assert_uint_eq (dtkv_watches_count (s_watches->watches), 1);
}
END_TEST

START_TEST (a_watch_on_what_goes_to_another_group_is_told_where)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    // Watch 1 on m.x, 2 on n: only the first lives behind the mount point that comes.
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x92\x92\x01\xa3m.x\x92\x02\xa1n");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOUNT, "['m' 102]"), DTKV_SUCCESS);
    ck_assert_str_eq (s_pushes (1000), "7:0:6/1");
    ck_assert_uint_eq (dtkv_watches_count (s_watches->watches), 1);
    // [ watch, 43, 0, mount-point, group ]
    ask ("c", 1, PROTOCOL_WATCH_ADD, "\x92\x01\x91\x92\x03\xa3m.x");
    ck_assert_str_eq (kv_reply (&s_kv), "[[3 43 0 \"m\" 102]]");
}
END_TEST

// --- who may watch -------------------------------------------------------------------------------

// A rule, put by the local administrator; NULL takes it away.
static void s_rule (const char *path, const char *value)
{
    s_kv.context.principal = DTKV_ACCESS_LOCAL;
    s_kv.context.proven = 1;
    int code =
        value ? kv_put (&s_kv, path, value, PROTOCOL_FLAG_PARENTS) : kv_remove (&s_kv, path, 0);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

START_TEST (a_watch_takes_the_right_to_watch_all_it_covers)
{
    s_rule ("@access.who.anyone", "watch a\nlist b");
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    // Of everything, of a.x, of b, and of b without values.
    ask ("c", 1, PROTOCOL_WATCH_ADD,
         "\x92\x01\x94\x92\x01\xa0\x92\x02\xa3"
         "a.x\x92\x03\xa1"
         "b\x93\x04\xa1"
         "b\x81\x05\x04");
    ck_assert_str_eq (kv_reply (&s_kv), "[[1 76] [2 0] [3 76] [4 0]]");
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_LIST, "\xc0"), 76);
    s_rule ("@access.who.anyone", "all ."); // Listing all watches needs `operate`.
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_LIST, "\xc0"), 76);
    s_rule ("@access.who.anyone", NULL);
    s_who = 0xabc; // a key that nobody has
    ck_assert_int_eq (ask ("c", 1, PROTOCOL_WATCH_OPEN, "\xc0"), 76);
    s_who = 0;
}
END_TEST

START_TEST (a_watch_ends_when_its_right_does_and_hears_nothing_of_later)
{
    s_rule ("@access.who.anyone", "watch a\nwatch b");
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\x91\x01");
    ask ("c", 1, PROTOCOL_WATCH_ADD,
         "\x92\x01\x92\x92\x01\xa1"
         "a\x92\x02\xa1"
         "b");
    kv_put (&s_kv, "a", "1", 0);
    ck_assert_str_eq (s_pushes (1000), "7:0:1/1");
    // It lags: what follows waits until it acknowledges.
    kv_put (&s_kv, "a", "2", 0);
    s_rule ("@access.who.anyone", "watch b");
    kv_put (&s_kv, "a", "secret", 0);
    kv_put (&s_kv, "b", "1", 0);
    ck_assert_str_eq (s_pushes (1000), "");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x01");
    ck_assert_str_eq (s_pushes (1000), "7:0:6/1");
    ask ("c", 1, PROTOCOL_WATCH_ACK, "\x92\x01\x02");
    ck_assert_str_eq (s_pushes (1000), "7:0:1/1");
    ck_assert_uint_eq (dtkv_watches_count (s_watches->watches), 1);
}
END_TEST

START_TEST (a_node_that_stops_ends_its_streams)
{
    ask ("c", 7, PROTOCOL_WATCH_OPEN, "\xc0");
    ask ("d", 8, PROTOCOL_WATCH_OPEN, "\xc0");
    dtkv_watches_end (s_watches->watches, 73, s_note, NULL);
    ck_assert_str_eq (s_log, "7:73:0/0 8:73:0/0");
    ck_assert_uint_eq (dtkv_watches_streams (s_watches->watches), 0);
}
END_TEST

START_TEST (a_million_watches_would_fit)
{
    ck_assert_uint_le (sizeof (watch_t), 144);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_watch");
    TCase *facts = tcase_create ("facts");
    tcase_add_checked_fixture (facts, s_setup, s_teardown);
    tcase_add_test (facts, an_open_stream_has_an_id_and_a_keepalive);
    tcase_add_test (facts, streams_and_watches_are_limited);
    tcase_add_test (facts, a_stream_belongs_to_its_connection);
    tcase_add_test (facts, a_stream_ends_when_its_client_says_so);
    tcase_add_test (facts, a_stream_is_told_no_index_before_its_first_watch);
    tcase_add_test (facts, who_asks_for_what_is_gone_is_told_where_the_history_begins);
    tcase_add_test (facts, what_is_forgotten_reaches_who_watches_already_and_nobody_else);
    tcase_add_test (facts, an_entry_comes_in_one_push);
    tcase_add_test (facts, only_a_watch_that_asks_for_pieces_pauses_within_an_entry);
    tcase_add_test (facts, a_watch_that_asks_for_pieces_is_alone_in_its_stream);
    tcase_add_test (facts, an_idle_stream_is_told_every_second_and_ends_when_not_heard);
    tcase_add_test (facts, an_idle_stream_is_told_that_the_node_hears_no_leader);
    tcase_add_test (facts, who_asks_how_far_a_stream_is_hears_so_after_all_there_is);
    tcase_add_test (facts, a_client_that_does_not_acknowledge_gets_its_window_only);
    tcase_add_test (facts, a_restored_store_ends_watches);
    tcase_add_test (facts, a_watch_on_what_goes_to_another_group_is_told_where);
    tcase_add_test (facts, a_watch_takes_the_right_to_watch_all_it_covers);
    tcase_add_test (facts, a_watch_ends_when_its_right_does_and_hears_nothing_of_later);
    tcase_add_test (facts, a_node_that_stops_ends_its_streams);
    tcase_add_test (facts, a_million_watches_would_fit);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
