// Whatever one client does with watches, each call does a bounded amount of work, and a bystander's
// event is sent within a few calls. Work is counted in what can be seen: bytes, pushes, freed watches and
// calls. The tests drive the watches as the watch actor does.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/watch/dtkv_watch_table.h"
#include "tests/dtkv/dtkv_watch_local.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { HEAVY = 1, BYSTANDER = 2 }; // Connections, and the ids of their requests.

enum {
    MANY = 10 * DTKV_WATCH_ADD_MAX,
    LARGE_BYTES = 500 * 1000,
    CALL_BYTES_MAX = 2 * 1024 * 1024,
    CALL_PUSHES_MAX = 2048,
    CALL_FREED_MAX = 4096,
    WAIT_CALLS_MAX = 12,
    KINDS = DTKV_PUSH_RESYNC + 1,
};

typedef struct {
    uint64_t items[KINDS]; // By the kind of their push.
    uint64_t last_kind;    // Of the last push.
    uint64_t last_seq;     // Of that push.
    int end;               // The code with which a stream has ended.
} s_got_t;

static kv_fixture_t s_kv;
static dtkv_watch_local_t *s_local;
static s_got_t s_got[BYSTANDER + 1];
static uint64_t s_call_bytes, s_call_pushes, s_call_connections; // Of the current call.
static uint64_t s_now_ms;
static uint32_t s_connection; // Of the heavy client's next request.

static void s_on_send (void *context, const dtkv_watch_client_t *client, uint64_t request_id,
                       int code, uint64_t index, const uint8_t *body, size_t bytes)
{
    (void) context;
    (void) index;
    s_got_t *got = &s_got[request_id];
    s_call_bytes += bytes;
    s_call_pushes++;
    s_call_connections += memcmp (client->data, &(uint32_t){HEAVY}, sizeof (uint32_t)) != 0;
    if (code) {
        got->end = code;
        return;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    msgpack_cursor_array (&cursor);
    got->last_kind = msgpack_cursor_uint (&cursor);
    got->last_seq = msgpack_cursor_uint (&cursor);
    got->items[got->last_kind] += msgpack_cursor_array (&cursor);
}

// One turn of the watch actor, whose work must be bounded. True: there is more to do.
static bool s_call (void)
{
    dtkv_watches_t *watches = s_local->watches;
    const uint64_t count = dtkv_watches_count (watches);
    uint64_t deadline_ms;
    s_call_bytes = s_call_pushes = s_call_connections = 0;
    dtkv_watch_block_t *block =
        dtkv_watches_is_busy (watches)
            ? NULL
            : dtkv_watch_feed_next (&s_local->feed, s_kv.store, dtkv_watches_query (watches));
    const bool has_block = block != NULL;
    if (block) {
        dtkv_watches_take (watches, &block);
    }
    const bool has_more = dtkv_watches_push (watches, s_now_ms, s_on_send, NULL, &deadline_ms);
    ck_assert_uint_le (s_call_bytes, CALL_BYTES_MAX);
    ck_assert_uint_le (s_call_pushes, CALL_PUSHES_MAX);
    ck_assert_uint_le (s_call_connections, 200);
    ck_assert_uint_le (count - dtkv_watches_count (watches), CALL_FREED_MAX);
    return has_more || has_block;
}

// Returns the number of calls.
static uint64_t s_finish (void)
{
    uint64_t calls = 1;
    while (s_call ()) {
        calls++;
    }
    return calls;
}

// Send s_kv.body.
static int s_ask (uint32_t who, uint32_t operation)
{
    const uint32_t connection = who == HEAVY ? s_connection : who;
    const dtkv_watch_client_t client = {(const uint8_t *) &connection, sizeof connection, 0};
    while (dtkv_watches_is_busy (s_local->watches)) {
        s_call ();
    }
    dt_buffer_clear (&s_kv.reply);
    return dtkv_watch_local_request (s_local, &client, who, operation, s_kv.body.data,
                                     s_kv.body.bytes, s_now_ms, &s_kv.reply);
}

static uint64_t s_open (uint32_t who)
{
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 1);
    msgpack_write_uint (&s_kv.body, DTKV_WATCH_WINDOW_BYTES_MAX);
    ck_assert_int_eq (s_ask (who, PROTOCOL_WATCH_OPEN), 0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, s_kv.reply.data, s_kv.reply.bytes);
    msgpack_cursor_array (&cursor);
    msgpack_cursor_uint (&cursor);
    return msgpack_cursor_uint (&cursor);
}

static void s_begin_request (uint64_t stream)
{
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 2);
    msgpack_write_uint (&s_kv.body, stream);
}

typedef struct {
    const char *path;
    bool is_numbered; // Each watch is on its own key below the path.
    bool is_ranged;   // Each watch is on its own range of the path's children, from "aN" on.
    bool initial;     // It begins with the state.
    uint64_t after;   // 0: it has no after-index.
    uint32_t first;   // The id of the first watch.
} s_wanted_t;

static void s_write_watch (const s_wanted_t *wanted, uint32_t id)
{
    dt_buffer_t *body = &s_kv.body;
    char text[64];
    msgpack_write_array (body, wanted->is_ranged ? 4 : 3);
    msgpack_write_uint (body, id);
    snprintf (text, sizeof text, "%s.k%u", wanted->path, id);
    msgpack_write_text (body, wanted->is_numbered ? text : wanted->path);
    msgpack_write_map (body, wanted->after ? 2 : 1);
    msgpack_write_uint (body, 4);
    msgpack_write_bool (body, wanted->initial);
    if (wanted->after) {
        msgpack_write_uint (body, 3);
        msgpack_write_uint (body, wanted->after);
    }
    if (wanted->is_ranged) {
        snprintf (text, sizeof text, "a%u", id);
        msgpack_write_text (body, text);
    }
}

static int s_add (uint32_t who, uint64_t stream, uint32_t count, s_wanted_t wanted)
{
    int code = 0;
    for (uint32_t at = 0; at < count && code == 0; at += DTKV_WATCH_ADD_MAX) {
        const uint32_t part = count - at < DTKV_WATCH_ADD_MAX ? count - at : DTKV_WATCH_ADD_MAX;
        s_begin_request (stream);
        msgpack_write_array (&s_kv.body, part);
        for (uint32_t i = 0; i < part; i++) {
            s_write_watch (&wanted, wanted.first + at + i);
        }
        code = s_ask (who, PROTOCOL_WATCH_ADD);
    }
    return code;
}

// Open a stream of the heavy client with these watches.
static uint64_t s_watch (uint32_t count, s_wanted_t wanted)
{
    const uint64_t stream = s_open (HEAVY);
    ck_assert_int_eq (s_add (HEAVY, stream, count, wanted), 0);
    return stream;
}

static void s_put_keys (uint32_t count)
{
    dt_buffer_t pairs = {0};
    for (uint32_t i = 0; i < count; i++) {
        dt_buffer_printf (&pairs, "%sd.k%u=v", i ? " " : "", i);
    }
    dt_buffer_append (&pairs, "", 1);
    ck_assert_int_eq (kv_batch_put (&s_kv, (const char *) pairs.data, 0), 0);
    dt_buffer_deinit (&pairs);
}

static void s_put_large (const char *path)
{
    char *value = dt_zalloc (LARGE_BYTES + 1, 1);
    memset (value, 'v', LARGE_BYTES);
    kv_put (&s_kv, path, value, 0);
    free (value);
}

static void s_lose_history (void)
{
    for (int i = 0; i < 40; i++) {
        s_put_large ("large");
    }
}

static void s_set_rules (const char *rights)
{
    s_kv.context.principal = DTKV_ACCESS_LOCAL;
    s_kv.context.proven = 1;
    ck_assert_int_eq (kv_put (&s_kv, "@access.who.anyone", rights, PROTOCOL_FLAG_PARENTS), 0);
}

static uint64_t s_events (uint32_t who)
{
    return s_got[who].items[DTKV_PUSH_EVENTS] + s_got[who].items[DTKV_PUSH_EVENTS_MORE];
}

static void s_call_until_events (void)
{
    while (s_events (HEAVY) == 0) {
        ck_assert (s_call ());
    }
}

// The heavy client's work has just arrived, and is still under way when the bystander is served.
static void s_check_bystander (void)
{
    const uint64_t events = s_events (BYSTANDER);
    s_call ();
    kv_put (&s_kv, "mine", "x", 0);
    for (int calls = 0; s_events (BYSTANDER) == events; calls++) {
        ck_assert_int_lt (calls, WAIT_CALLS_MAX);
        s_call ();
    }
    ck_assert (s_call ());
}

static void s_setup (void)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    s_local = dtkv_watch_local_new (
        &(dtkv_watches_options_t){.watches_max = 1000000, .streams_max = 10000}, s_kv.store);
    memset (s_got, 0, sizeof s_got);
    s_now_ms = 1000;
    s_connection = HEAVY;
    kv_put (&s_kv, "d.first", "v", PROTOCOL_FLAG_PARENTS);
    s_add (BYSTANDER, s_open (BYSTANDER), 1, (s_wanted_t){.path = "mine"});
}

static void s_teardown (void)
{
    dtkv_watches_check (s_local->watches);
    dtkv_watch_local_destroy (&s_local);
    kv_fixture_deinit (&s_kv);
}

// --- events --------------------------------------------------------------------------------------

START_TEST (a_client_with_many_streams_gets_no_more_turns)
{
    for (int i = 0; i < 200; i++) {
        s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = ""}); // It covers the bystander's key.
    }
    s_put_keys (20);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), 200 * DTKV_WATCH_SAME_MAX * 21);
}
END_TEST

START_TEST (a_new_event_goes_before_the_backlog_of_many_connections)
{
    for (s_connection = 100; s_connection < 3100; s_connection++) {
        s_watch (1, (s_wanted_t){.path = "d"});
    }
    s_put_keys (1);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), 3000);
}
END_TEST

START_TEST (hearing_does_not_take_events_times_watches)
{
    for (int i = 0; i < 900; i++) {
        s_watch (1, (s_wanted_t){.path = "d"});
    }
    s_put_keys (2000);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), 900 * 2000);
}
END_TEST

START_TEST (an_entry_is_interrupted_and_finished_beyond_the_window)
{
    s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    s_put_keys (5000);
    s_put_keys (1);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), DTKV_WATCH_SAME_MAX * 5000);
    ck_assert_uint_eq (s_got[HEAVY].last_kind, DTKV_PUSH_EVENTS);
}
END_TEST

START_TEST (a_large_value_for_many_watches_of_a_stream_takes_many_calls)
{
    s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "large"});
    s_put_large ("large");
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), DTKV_WATCH_SAME_MAX);
}
END_TEST

START_TEST (an_event_in_many_ranges_takes_many_calls)
{
    s_watch (4 * MANY, (s_wanted_t){.path = "d", .is_ranged = true});
    s_put_keys (1);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), 4 * MANY);
}
END_TEST

START_TEST (an_interrupted_entry_is_not_rewound)
{
    const uint64_t stream = s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    const s_wanted_t replaying = {.path = "", .after = 1, .first = 1000};
    s_put_keys (500);
    s_call_until_events ();
    ck_assert_int_eq (s_add (HEAVY, stream, 1, replaying), DT_ERR_BUSY);
    s_finish ();
    ck_assert_int_eq (s_add (HEAVY, stream, 1, replaying), 0);
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), (DTKV_WATCH_SAME_MAX + 1) * 500);
}
END_TEST

START_TEST (an_interrupted_entry_of_which_nothing_was_sent_is_rewound)
{
    s_put_keys (5000);
    const uint64_t stream = s_watch (2, (s_wanted_t){.path = "e", .after = 1});
    ck_assert_str_eq (kv_reply (&s_kv), "[[0 0] [1 0]]");
    ck_assert (s_call ());
    const s_wanted_t replaying = {.path = "d", .after = 1, .first = 2};
    ck_assert_int_eq (s_add (HEAVY, stream, 1, replaying), 0);
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), 5000);
}
END_TEST

START_TEST (new_rules_apply_right_after_an_interrupted_entry)
{
    s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    s_put_keys (500);
    s_call_until_events ();
    s_set_rules ("watch mine");
    s_put_keys (1);
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), DTKV_WATCH_SAME_MAX * 500);
    ck_assert_uint_eq (s_got[HEAVY].items[DTKV_PUSH_ENDED], DTKV_WATCH_SAME_MAX);
}
END_TEST

START_TEST (a_stream_ends_if_the_rest_of_an_interrupted_entry_is_lost)
{
    s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    s_put_keys (500);
    s_call_until_events ();
    s_lose_history ();
    s_finish ();
    ck_assert_uint_eq (s_got[HEAVY].last_kind, DTKV_PUSH_EVENTS_MORE);
    ck_assert_int_eq (s_got[HEAVY].end, DT_ERR_TIMEOUT);
}
END_TEST

START_TEST (a_backlog_does_not_keep_progress_from_an_idle_stream)
{
    s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    s_put_keys (5000);
    s_call_until_events ();
    s_now_ms += DTKV_WATCH_PROGRESS_MS;
    ck_assert (s_call ());
    ck_assert_uint_eq (s_got[BYSTANDER].last_kind, DTKV_PUSH_PROGRESS);
}
END_TEST

// --- sweeps --------------------------------------------------------------------------------------

START_TEST (the_watches_of_a_closed_stream_are_freed_in_slices)
{
    s_begin_request (s_watch (MANY, (s_wanted_t){.path = "d", .is_numbered = true}));
    msgpack_write_nil (&s_kv.body);
    ck_assert_int_eq (s_ask (HEAVY, PROTOCOL_WATCH_REMOVE), 0);
    ck_assert_uint_ge (dtkv_watches_count (s_local->watches), MANY - CALL_FREED_MAX);
    ck_assert_uint_eq (dtkv_watches_streams (s_local->watches), 1);
    s_put_keys (10);
    s_check_bystander ();
    dtkv_watches_check (s_local->watches);
    s_finish ();
    ck_assert_uint_eq (dtkv_watches_count (s_local->watches), 1);
    ck_assert_uint_eq (s_got[HEAVY].last_seq, 0);
}
END_TEST

START_TEST (streams_that_time_out_are_freed_in_slices)
{
    s_watch (MANY, (s_wanted_t){.path = "d", .is_numbered = true});
    for (int i = 0; i < 200; i++) {
        s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    }
    s_now_ms += 3 * DTKV_WATCH_KEEPALIVE_MS;
    s_finish ();
    ck_assert_uint_eq (dtkv_watches_count (s_local->watches), 0);
    ck_assert (dtkv_watches_is_idle (s_local->watches));
}
END_TEST

START_TEST (new_rules_end_many_watches_in_slices)
{
    s_watch (MANY, (s_wanted_t){.path = "d", .is_numbered = true});
    s_set_rules ("watch mine");
    s_put_keys (100);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_got[HEAVY].items[DTKV_PUSH_ENDED], MANY);
    ck_assert_uint_eq (s_events (HEAVY), 0);
}
END_TEST

START_TEST (lost_changes_end_many_watches_in_slices)
{
    const uint64_t stream = s_watch (MANY, (s_wanted_t){.path = "d", .is_numbered = true});
    s_lose_history ();
    s_call ();
    s_add (HEAVY, stream, 1, (s_wanted_t){.path = "d", .first = MANY}); // It has missed nothing.
    s_put_keys (100);
    s_finish ();
    ck_assert_uint_eq (s_got[HEAVY].items[DTKV_PUSH_ENDED], MANY);
    ck_assert_uint_eq (s_events (HEAVY), 100);
}
END_TEST

START_TEST (a_new_mount_point_ends_many_watches_in_slices)
{
    s_watch (MANY, (s_wanted_t){.path = "m", .is_numbered = true});
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOUNT, "['m' 102]"), DTKV_SUCCESS);
    s_check_bystander ();
    s_finish ();
    ck_assert_uint_eq (s_got[HEAVY].items[DTKV_PUSH_ENDED], MANY);
}
END_TEST

START_TEST (a_watch_from_further_back_leaves_those_that_replay_where_they_are)
{
    s_put_keys (1000);
    const uint64_t after = dtkv_store_applied_index (s_kv.store);
    for (int i = 0; i < 100; i++) {
        s_put_keys (10);
    }
    const uint64_t stream = s_watch (100, (s_wanted_t){.path = "d", .after = after});
    s_call_until_events ();
    ck_assert_uint_lt (s_events (HEAVY), 100 * 1000);
    ck_assert_int_eq (s_add (HEAVY, stream, 1, (s_wanted_t){.path = "d", .after = 1, .first = 100}),
                      0);
    s_finish ();
    ck_assert_uint_eq (s_events (HEAVY), 100 * 1000 + 2000);
}
END_TEST

// --- initial state -------------------------------------------------------------------------------

START_TEST (clients_take_turns_in_getting_initial_state)
{
    s_put_keys (10000);
    for (int i = 0; i < 300; i++) {
        s_watch (1, (s_wanted_t){.path = "d", .initial = true});
    }
    s_call ();
    s_add (BYSTANDER, s_open (BYSTANDER), 1, (s_wanted_t){.path = "d.first", .initial = true});
    for (int calls = 0; s_got[BYSTANDER].items[DTKV_PUSH_INITIAL_END] == 0; calls++) {
        ck_assert_int_lt (calls, WAIT_CALLS_MAX);
        s_call ();
    }
    s_finish ();
    ck_assert_uint_eq (s_got[HEAVY].items[DTKV_PUSH_INITIAL], 300 * 10002);
}
END_TEST

START_TEST (a_page_does_not_wait_long_for_the_backlog_of_its_stream)
{
    const uint64_t stream = s_watch (DTKV_WATCH_SAME_MAX, (s_wanted_t){.path = "d"});
    s_add (HEAVY, stream, 1, (s_wanted_t){.path = "d.first", .initial = true, .first = 1000});
    s_call ();
    s_put_keys (5000); // It comes in the same block as the page.
    s_check_bystander ();
    s_finish ();
    s_begin_request (stream);
    msgpack_write_uint (&s_kv.body, s_got[HEAVY].last_seq);
    ck_assert_int_eq (s_ask (HEAVY, PROTOCOL_WATCH_ACK), 0);
    s_call ();
    s_finish ();
    ck_assert_uint_eq (s_got[HEAVY].items[DTKV_PUSH_INITIAL_END], 1);
}
END_TEST

// --- requests ------------------------------------------------------------------------------------

static uint64_t s_count_at_pause;
static uint64_t s_pauses;

static void s_on_pause (void)
{
    const uint64_t count = dtkv_watches_count (s_local->watches);
    ck_assert_int_le (llabs ((long long) (count - s_count_at_pause)), 1024);
    s_count_at_pause = count;
    s_pauses++;
}

START_TEST (long_requests_pause_and_short_ones_do_not)
{
    dtkv_watches_set_pause (s_local->watches, s_on_pause);
    s_count_at_pause = s_pauses = 0;
    for (int i = 0; i < 2000; i++) {
        s_open (HEAVY);
    }
    const uint64_t stream = s_watch (10, (s_wanted_t){.path = "d", .first = MANY});
    ck_assert_uint_eq (s_pauses, 0);
    s_add (HEAVY, stream, DTKV_WATCH_ADD_MAX, (s_wanted_t){.path = "d", .is_numbered = true});
    s_on_pause ();
    s_begin_request (stream);
    msgpack_write_array (&s_kv.body, DTKV_WATCH_ADD_MAX);
    for (uint32_t id = 0; id < DTKV_WATCH_ADD_MAX; id++) {
        msgpack_write_uint (&s_kv.body, id);
    }
    ck_assert_int_eq (s_ask (HEAVY, PROTOCOL_WATCH_REMOVE), 0);
    s_on_pause ();
    s_pauses = 0;
    dt_buffer_clear (&s_kv.body);
    msgpack_write_nil (&s_kv.body);
    ck_assert_int_eq (s_ask (HEAVY, PROTOCOL_WATCH_LIST), 0);
    ck_assert_uint_ge (s_pauses, 2);
}
END_TEST

// --- tables --------------------------------------------------------------------------------------

START_TEST (a_table_changes_by_a_bucket_or_two_at_a_time)
{
    static watch_link_t links[3000];
    const uint64_t count = sizeof links / sizeof *links;
    watch_table_t table = {0};
    watch_table_insert (&table, &links[0], dt_hash_mix (0));
    for (uint64_t i = 1; i < count; i++) {
        const uint64_t used = table.used;
        watch_table_insert (&table, &links[i], dt_hash_mix (i));
        ck_assert_uint_le (table.used - used, 1);
        ck_assert_uint_ge (table.used, table.count);
        ck_assert_ptr_eq (watch_table_first (&table, dt_hash_mix (i / 2)), &links[i / 2]);
    }
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t used = table.used;
        ck_assert_ptr_eq (watch_table_first (&table, dt_hash_mix (i)), &links[i]);
        watch_table_remove (&table, &links[i]);
        ck_assert_ptr_null (watch_table_first (&table, dt_hash_mix (i)));
        ck_assert_uint_le (used - table.used, 2);
    }
    ck_assert_uint_eq (table.capacity, 16);
    free (table.buckets);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_watch_turns");
    TCase *turns = tcase_create ("turns");
    tcase_add_checked_fixture (turns, s_setup, s_teardown);
    tcase_add_test (turns, a_client_with_many_streams_gets_no_more_turns);
    tcase_add_test (turns, a_new_event_goes_before_the_backlog_of_many_connections);
    tcase_add_test (turns, hearing_does_not_take_events_times_watches);
    tcase_add_test (turns, an_entry_is_interrupted_and_finished_beyond_the_window);
    tcase_add_test (turns, a_large_value_for_many_watches_of_a_stream_takes_many_calls);
    tcase_add_test (turns, an_event_in_many_ranges_takes_many_calls);
    tcase_add_test (turns, an_interrupted_entry_is_not_rewound);
    tcase_add_test (turns, an_interrupted_entry_of_which_nothing_was_sent_is_rewound);
    tcase_add_test (turns, new_rules_apply_right_after_an_interrupted_entry);
    tcase_add_test (turns, a_stream_ends_if_the_rest_of_an_interrupted_entry_is_lost);
    tcase_add_test (turns, a_backlog_does_not_keep_progress_from_an_idle_stream);
    tcase_add_test (turns, the_watches_of_a_closed_stream_are_freed_in_slices);
    tcase_add_test (turns, streams_that_time_out_are_freed_in_slices);
    tcase_add_test (turns, new_rules_end_many_watches_in_slices);
    tcase_add_test (turns, lost_changes_end_many_watches_in_slices);
    tcase_add_test (turns, a_new_mount_point_ends_many_watches_in_slices);
    tcase_add_test (turns, a_watch_from_further_back_leaves_those_that_replay_where_they_are);
    tcase_add_test (turns, clients_take_turns_in_getting_initial_state);
    tcase_add_test (turns, a_page_does_not_wait_long_for_the_backlog_of_its_stream);
    tcase_add_test (turns, long_requests_pause_and_short_ones_do_not);
    tcase_add_test (turns, a_table_changes_by_a_bucket_or_two_at_a_time);
    suite_add_tcase (suite, turns);
    return run_suite (suite);
}
