#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/core/tree/dtkv_history.h"
#include "raft/machine/raft_pacer.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// --- facts ---------------------------------------------------------------------------------------

static kv_fixture_t s_kv;

static void s_setup (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

// All events kept as "+path -path ...".
static const char *s_events (void)
{
    static char text[4096];
    size_t used = 0;
    const dtkv_history_t *history = dtkv_store_history (s_kv.store);
    text[0] = 0;
    for (uint64_t i = history->first; i < history->next; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        used += (size_t) snprintf (text + used, sizeof text - used, "%s%c%.*s", used ? " " : "",
                                   event->kind == DTKV_EVENT_PUT ? '+' : '-',
                                   (int) event->path_bytes, (const char *) event->path);
    }
    return text;
}

static int s_get_at (const char *path, uint64_t index, unsigned flags)
{
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 3);
    msgpack_write_text (&s_kv.body, path);
    msgpack_write_uint (&s_kv.body, index);
    msgpack_write_uint (&s_kv.body, flags);
    dt_buffer_clear (&s_kv.reply);
    return dtkv_store_read (s_kv.store, PROTOCOL_GET_AT, s_kv.body.data, s_kv.body.bytes,
                            &s_kv.reply);
}

static int s_diff (const char *path, uint64_t from, uint64_t to, unsigned items_max,
                   const char *after)
{
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 6);
    msgpack_write_text (&s_kv.body, path);
    msgpack_write_uint (&s_kv.body, from);
    msgpack_write_uint (&s_kv.body, to);
    msgpack_write_nil (&s_kv.body);
    msgpack_write_uint (&s_kv.body, items_max);
    if (after) {
        msgpack_write_text (&s_kv.body, after);
    } else {
        msgpack_write_nil (&s_kv.body);
    }
    dt_buffer_clear (&s_kv.reply);
    return dtkv_store_read (s_kv.store, PROTOCOL_DIFF, s_kv.body.data, s_kv.body.bytes,
                            &s_kv.reply);
}

START_TEST (a_creation_with_parents_is_one_event_for_each_node)
{
    kv_put (&s_kv, "a.b.c", "1", PROTOCOL_FLAG_PARENTS);
    ck_assert_str_eq (s_events (), "+a +a.b +a.b.c");
}
END_TEST

START_TEST (a_recursive_remove_goes_deepest_first)
{
    kv_put (&s_kv, "a.b.c", "1", PROTOCOL_FLAG_PARENTS);
    kv_put (&s_kv, "a.d", "2", 0);
    kv_remove (&s_kv, "a", PROTOCOL_FLAG_RECURSIVE);
    ck_assert_str_eq (s_events (), "+a +a.b +a.b.c +a.d -a.d -a.b.c -a.b -a");
}
END_TEST

START_TEST (what_is_taken_back_is_no_event)
{
    kv_put (&s_kv, "a", "1", 0);
    kv_batch_put (&s_kv, "a=2 b=3 x.y=4", PROTOCOL_FLAG_ATOMIC);
    ck_assert_str_eq (s_events (), "+a");
    kv_batch_put (&s_kv, "a=2 b=3", PROTOCOL_FLAG_ATOMIC);
    ck_assert_str_eq (s_events (), "+a +a +b");
}
END_TEST

START_TEST (a_refused_write_is_no_event)
{
    kv_put (&s_kv, "x.y", "1", 0);
    kv_remove (&s_kv, "x", 0);
    ck_assert_str_eq (s_events (), "");
}
END_TEST

START_TEST (the_past_can_be_read)
{
    kv_put (&s_kv, "a", "1", 0);
    kv_put (&s_kv, "a", "2", 0);
    kv_remove (&s_kv, "a", 0);
    ck_assert_int_eq (s_get_at ("a", 0, 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (s_get_at ("a", 1, PROTOCOL_FLAG_META), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 \"1\" [1 1 1 0 5000 5000 7 0 0]]");
    ck_assert_int_eq (s_get_at ("a", 2, 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 \"2\"]");
    ck_assert_int_eq (s_get_at ("a", 3, 0), DTKV_NOT_FOUND);
    ck_assert_str_eq (kv_reply (&s_kv), "nil");
}
END_TEST

START_TEST (a_value_replaced_in_place_is_told_with_its_new_ttl)
{
    kv_put_temp (&s_kv, "a", "1", 500, 0);
    kv_put_temp (&s_kv, "a", "2", 800, 0);
    const dtkv_history_t *history = dtkv_store_history (s_kv.store);
    const dtkv_event_t *event = dtkv_history_at (history, history->next - 1);
    dt_buffer_clear (&s_kv.reply);
    dtkv_image_write (&s_kv.reply, dtkv_event_after (event), event->after_bytes, true, true);
    ck_assert_str_eq (kv_reply (&s_kv), "[4 \"2\" [1 2 2 0 5000 5000 7 0 800]]");
}
END_TEST

START_TEST (what_is_still_to_come_cannot_be_read)
{
    kv_put (&s_kv, "a", "1", 0);
    ck_assert_int_eq (s_get_at ("a", 1, 0), DTKV_SUCCESS);
    ck_assert_int_eq (s_get_at ("a", 2, 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (s_diff ("", 0, 1, 0, NULL), DTKV_SUCCESS);
    ck_assert_int_eq (s_diff ("", 0, 2, 0, NULL), DTKV_CLIENT_REQ_ERROR);
}
END_TEST

START_TEST (diff_tells_what_became_of_each_node_in_pages)
{
    kv_put (&s_kv, "d.a", "1", PROTOCOL_FLAG_PARENTS);
    kv_put (&s_kv, "d.a", "2", 0);
    kv_put (&s_kv, "d.b", "3", 0);
    kv_put (&s_kv, "e", "4", 0);
    kv_put (&s_kv, "d.c", "5", 0);
    kv_remove (&s_kv, "d.b", 0);
    ck_assert_int_eq (s_diff ("d", 1, 0, 0, NULL), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv),
                      "[[[3 \"d.a\" [0 \"1\"] [0 \"2\"]] [1 \"d.c\" nil [0 \"5\"]]] nil]");
    ck_assert_int_eq (s_diff ("", 2, 3, 1, NULL), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[[[1 \"d.b\" nil [0 \"3\"]]] nil]");
    ck_assert_int_eq (s_diff ("", 0, 0, 1, "d"), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[[[1 \"d.a\" nil [0 \"2\"]]] \"d.a\"]");
    ck_assert_int_eq (s_diff ("", 0, 0, 9, "d.a"), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv),
                      "[[[1 \"d.c\" nil [0 \"5\"]] [1 \"e\" nil [0 \"4\"]]] nil]");
}
END_TEST

static uint64_t s_work_ns;

static void s_add_work (raft_pacer_t *pacer, uint64_t work_ns)
{
    (void) pacer;
    s_work_ns += work_ns;
}

// Page through the changes of so many keys while others are written, and read each key's past.
// Returns the work.
static uint64_t s_read_past (char top, unsigned keys)
{
    static raft_pacer_t pacer = {.report = s_add_work};
    const char directory[] = {top, 0};
    char path[32], after[32] = "", expected[160];
    uint64_t indexes[2];
    for (int round = 0; round < 2; round++) {
        for (unsigned i = 0; i < keys; i++) {
            snprintf (path, sizeof path, "%c.%05u", top, i * 7919 % keys);
            kv_put (&s_kv, path, round ? "new" : "old", PROTOCOL_FLAG_PARENTS);
        }
        indexes[round] = s_kv.outcome.index;
    }
    s_work_ns = 0;
    dtkv_store_set_pacer (s_kv.store, &pacer);
    for (unsigned i = 0; i < keys; i++) {
        snprintf (path, sizeof path, "%c.%05u", top, i);
        kv_put (&s_kv, path, "later", 0);
        ck_assert_int_eq (s_get_at (path, indexes[0], 0), DTKV_SUCCESS);
        ck_assert_str_eq (kv_reply (&s_kv), "[0 \"old\"]");
        ck_assert_int_eq (s_diff (directory, indexes[0], indexes[1], 1, i ? after : NULL), 0);
        snprintf (after, sizeof after, i + 1 < keys ? "\"%s\"" : "nil", path);
        snprintf (expected, sizeof expected, "[[[3 \"%s\" [0 \"old\"] [0 \"new\"]]] %s]", path,
                  after);
        ck_assert_str_eq (kv_reply (&s_kv), expected);
        strcpy (after, path);
    }
    return s_work_ns;
}

START_TEST (reading_the_past_takes_linear_work)
{
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = dtkv_store_new (
        &(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 64 << 20});
    const uint64_t few_ns = s_read_past ('a', 1500);
    ck_assert_uint_lt (s_read_past ('b', 6000), 6 * few_ns);
}
END_TEST

START_TEST (diff_between_indexes_the_wrong_way_round_is_empty)
{
    kv_put (&s_kv, "a", "1", 0);
    kv_put (&s_kv, "b", "2", 0);
    kv_put (&s_kv, "c", "3", 0);
    ck_assert_int_eq (s_diff ("", 3, 1, 0, NULL), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[[] nil]");
    ck_assert_int_eq (s_diff ("", UINT64_MAX, 0, 0, NULL), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[[] nil]");
}
END_TEST

// --- against the model ---------------------------------------------------------------------------

enum { KEPT = 40 };

typedef struct {
    dtkv_store_t *store;
    kv_model_t *model;
    kv_model_t *past[KEPT];    // after each of the last entries
    uint64_t past_index[KEPT]; // of each
    kv_program_t program;
    uint64_t compacted; // reads that found nothing kept
    uint64_t ranges;    // lists of the past that were not empty
} s_run_t;

// A path that is or was somewhere in the history, or none.
static bool s_pick_path (s_run_t *self, const uint8_t **path, size_t *bytes)
{
    const dtkv_history_t *history = dtkv_store_history (self->store);
    if (history->first == history->next) {
        return false;
    }
    const dtkv_event_t *event = dtkv_history_at (
        history,
        history->first + dt_random_below (&self->program.random, history->next - history->first));
    *path = event->path;
    *bytes = event->path_bytes;
    return true;
}

static void s_compare_past (s_run_t *self)
{
    const dtkv_history_t *history = dtkv_store_history (self->store);
    const uint8_t *path;
    size_t path_bytes;
    if (!s_pick_path (self, &path, &path_bytes)) {
        return;
    }
    uint64_t slot = dt_random_below (&self->program.random, KEPT);
    uint64_t index = self->past_index[slot];
    if (!self->past[slot]) {
        return;
    }
    dt_buffer_t body = {0};
    dt_buffer_t expected = {0};
    dt_buffer_t got = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_bin (&body, path, (uint32_t) path_bytes);
    int wanted = kv_model_read (self->past[slot], PROTOCOL_GET, body.data, body.bytes, &expected);
    dt_buffer_clear (&body);
    msgpack_write_array (&body, 2);
    msgpack_write_bin (&body, path, (uint32_t) path_bytes);
    msgpack_write_uint (&body, index);
    int code = dtkv_store_read (self->store, PROTOCOL_GET_AT, body.data, body.bytes, &got);
    if (index < dtkv_history_oldest (history)) {
        ck_assert_int_eq (code, DTKV_COMPACTED);
        self->compacted++;
    } else {
        ck_assert_int_eq (code, wanted);
        ck_assert_uint_eq (got.bytes, expected.bytes);
        ck_assert_mem_eq (got.data, expected.data, expected.bytes);
    }
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&expected);
    dt_buffer_deinit (&got);
}

// A name, or none: the last part of a path from the history.
static void s_write_end (s_run_t *self, dt_buffer_t *body)
{
    const uint8_t *path;
    size_t bytes;
    if (dt_random_chance (&self->program.random, 1, 2) || !s_pick_path (self, &path, &bytes)) {
        msgpack_write_nil (body);
        return;
    }
    const uint8_t *dot = memrchr (path, '.', bytes);
    const uint8_t *name = dot ? dot + 1 : path;
    msgpack_write_bin (body, name, (uint32_t) (path + bytes - name));
}

// A range as it was: the same request, to the model of that time without the index.
static void s_compare_past_range (s_run_t *self)
{
    static const uint32_t flags[] = {0, PROTOCOL_FLAG_KEYS_ONLY, PROTOCOL_FLAG_COUNT_ONLY,
                                     PROTOCOL_FLAG_ABSENT_OK};
    dt_random_t *random = &self->program.random;
    uint64_t slot = dt_random_below (random, KEPT);
    const uint8_t *path;
    size_t bytes;
    if (!self->past[slot] || !s_pick_path (self, &path, &bytes)) {
        return;
    }
    const uint8_t *dot = memrchr (path, '.', bytes);
    bool whole = dt_random_chance (random, 1, 4);
    dt_buffer_t body = {0};
    dt_buffer_t expected = {0};
    dt_buffer_t got = {0};
    msgpack_write_array (&body, 7);
    msgpack_write_bin (&body, path, (uint32_t) (whole ? bytes : dot ? (size_t) (dot - path) : 0));
    s_write_end (self, &body);
    s_write_end (self, &body);
    msgpack_write_uint (&body, flags[dt_random_below (random, 4)] |
                                   (dt_random_next (random) & PROTOCOL_FLAG_REVERSE));
    msgpack_write_uint (&body, dt_random_below (random, 5));
    msgpack_write_uint (&body, dt_random_chance (random, 1, 3) ? 40 : 0);
    size_t present = body.bytes;
    msgpack_write_uint (&body, self->past_index[slot]);
    int code = dtkv_store_read (self->store, PROTOCOL_RANGE_LIST, body.data, body.bytes, &got);
    body.data[0]--; // one element less
    int wanted =
        kv_model_read (self->past[slot], PROTOCOL_RANGE_LIST, body.data, present, &expected);
    if (self->past_index[slot] < dtkv_history_oldest (dtkv_store_history (self->store))) {
        ck_assert_int_eq (code, DTKV_COMPACTED);
    } else {
        ck_assert_int_eq (code, wanted);
        ck_assert_uint_eq (got.bytes, expected.bytes);
        ck_assert_mem_eq (got.data, expected.data, expected.bytes);
        self->ranges += expected.bytes > 6;
    }
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&expected);
    dt_buffer_deinit (&got);
}

static void s_run (uint64_t seed, uint64_t history_bytes_max, unsigned steps)
{
    dtkv_store_options_t options = {
        .limits = kv_program_limits (),
        .hash_seed = seed,
        .history_bytes_max = history_bytes_max,
    };
    printf ("seed %llu\n", (unsigned long long) seed);
    fflush (stdout);
    s_run_t self = {.store = dtkv_store_new (&options), .model = kv_model_new (&options.limits)};
    kv_program_init (&self.program, seed, self.model);
    self.program.names = 5;
    for (unsigned i = 0; i < steps; i++) {
        dt_entry_t entry;
        kv_program_entry (&self.program, &entry);
        kv_program_apply_both (self.store, self.model, &entry);
        kv_model_destroy (&self.past[i % KEPT]);
        self.past[i % KEPT] = kv_model_copy (self.model);
        self.past_index[i % KEPT] = entry.index;
        dtkv_history_check (dtkv_store_history (self.store));
        ck_assert_uint_le (dtkv_history_bytes (dtkv_store_history (self.store)),
                           history_bytes_max + 64 * 1024);
        for (int read = 0; read < 4; read++) {
            s_compare_past (&self);
            s_compare_past_range (&self);
        }
    }
    dtkv_store_check (self.store);
    ck_assert_uint_gt (self.ranges, steps / 10);
    ck_assert (history_bytes_max > 100000 || self.compacted > 0);
    const dtkv_history_t *history = dtkv_store_history (self.store);
    ck_assert_uint_lt (history->first, history->next); // the smallest keeps what fits
    for (int i = 0; i < KEPT; i++) {
        kv_model_destroy (&self.past[i]);
    }
    kv_program_deinit (&self.program);
    dtkv_store_destroy (&self.store);
    kv_model_destroy (&self.model);
}

START_TEST (any_past_state_is_what_it_was)
{
    for (uint64_t seed = 1; seed <= 5; seed++) {
        s_run (seed, 1 << 20, 1500);
    }
}
END_TEST

START_TEST (a_small_window_answers_rightly_or_not_at_all)
{
    for (uint64_t seed = 1; seed <= 5; seed++) {
        s_run (seed, 4000, 3000); // less than the states that are asked for
    }
}
END_TEST

static void s_begin (kv_fixture_t *kv, const dtkv_store_options_t *options)
{
    kv_fixture_init (kv, &options->limits);
    dtkv_store_destroy (&kv->store);
    kv->store = dtkv_store_new (options);
}

START_TEST (history_keeps_a_new_bound_from_then_on)
{
    dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 1 << 20};
    kv_fixture_t kv;
    s_begin (&kv, &options);
    const dtkv_history_t *history = dtkv_store_history (kv.store);
    for (int i = 0; i < 3000; i++) {
        kv_put (&kv, "a", "b", 0);
    }
    ck_assert_uint_gt (dtkv_history_bytes (history), 1 << 18);
    dtkv_store_keep_history (kv.store, 1 << 16);
    ck_assert_uint_le (dtkv_history_bytes (history), 1 << 16);
    ck_assert_uint_lt (history->first, history->next);
    kv_put (&kv, "a", "b", 0);
    dtkv_history_check (history);
    ck_assert_uint_le (dtkv_history_bytes (history), 1 << 16);
    kv_fixture_deinit (&kv);
}
END_TEST

START_TEST (what_began_before_the_history_is_never_told_in_part)
{
    dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 4000};
    kv_fixture_deinit (&s_kv);
    s_begin (&s_kv, &options);
    const dtkv_history_t *history = dtkv_store_history (s_kv.store);
    while (history->floor < 2) {
        kv_put (&s_kv, "a", "b", 0);
    }
    const uint64_t floor = history->floor;
    ck_assert_int_eq (s_get_at ("a", floor - 1, 0), DTKV_COMPACTED);
    ck_assert_int_eq (s_diff ("", floor - 1, 0, 0, NULL), DTKV_COMPACTED);
    ck_assert_int_eq (s_diff ("", floor - 1, floor + 1, 0, NULL), DTKV_COMPACTED);
    ck_assert_int_eq (s_diff ("", floor, floor - 1, 0, NULL), DTKV_COMPACTED);
    ck_assert_int_eq (s_get_at ("a", floor, 0), DTKV_SUCCESS);
    ck_assert_int_eq (s_diff ("", floor, floor + 1, 0, NULL), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[[] nil]"); // It has got the same value again.
    kv_put (&s_kv, "a", "c", 0);
    ck_assert_int_eq (s_diff ("", history->floor, 0, 0, NULL), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[[[3 \"a\" [0 \"b\"] [0 \"c\"]]] nil]");
}
END_TEST

START_TEST (histories_that_are_not_small_share_the_memory_of_their_node)
{
    dtkv_history_share_t share = {.bytes_max = 400000};
    dtkv_store_options_t options = {
        .limits = DTKV_LIMITS_DEFAULT,
        .history_bytes_max = 300000,
        .history_share = &share,
    };
    kv_fixture_t kvs[10];
    for (int i = 0; i < 10; i++) {
        s_begin (&kvs[i], &options);
        kv_put (&kvs[i], "a", "b", 0);
    }
    const uint64_t bounds[] = {300000, 200000, 133333, 100000, 80000, 66666, 65536, 65536};
    for (int busy = 1; busy <= 8; busy++) {
        for (int i = 0; i < 3000 * busy; i++) {
            kv_put (&kvs[i % busy], "a", "b", 0);
        }
        for (int i = 0; i < busy; i++) {
            const dtkv_history_t *history = dtkv_store_history (kvs[i].store);
            ck_assert_uint_eq (dtkv_history_bound (history), bounds[busy - 1]);
            ck_assert_uint_le (dtkv_history_bytes (history), bounds[busy - 1]);
            ck_assert_uint_gt (dtkv_history_bytes (history), bounds[busy - 1] / 2);
            dtkv_history_check (history);
        }
    }
    for (int i = 1; i < 10; i++) {
        kv_fixture_deinit (&kvs[i]);
    }
    ck_assert_uint_eq (dtkv_history_bound (dtkv_store_history (kvs[0].store)), 300000);
    dtkv_store_keep_history (kvs[0].store, 1 << 20); // more than all were to have
    ck_assert_uint_eq (dtkv_history_bound (dtkv_store_history (kvs[0].store)), 1 << 20);
    kv_fixture_deinit (&kvs[0]);
}
END_TEST

START_TEST (history_rests_while_it_would_not_reach_back_a_second)
{
    dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 100000};
    kv_fixture_t kv;
    s_begin (&kv, &options);
    const dtkv_history_t *history = dtkv_store_history (kv.store);
    for (int i = 0; i < 3000; i++) { // a thousand a second
        dtkv_store_let_history_rest (kv.store, i >= 1000);
        kv.context.cluster_time_ms = (uint64_t) i;
        kv_put (&kv, "a", "1", 0);
        bool nothing = history->floor == dtkv_store_applied_index (kv.store);
        ck_assert_int_eq (nothing, i >= 1000);
    }
    ck_assert_uint_eq (dtkv_history_bytes (history), 0);
    dtkv_store_let_history_rest (kv.store, false); // somebody comes to watch
    kv_put (&kv, "a", "1", 0);
    ck_assert_uint_eq (history->next - history->first, 1);
    dtkv_store_let_history_rest (kv.store, true);
    kv.context.cluster_time_ms = 10000; // and now there is little to do
    kv_put (&kv, "a", "1", 0);
    ck_assert_uint_eq (history->next - history->first, 2);
    dtkv_store_check (kv.store);
    kv_fixture_deinit (&kv);
}
END_TEST

START_TEST (a_long_page_keeps_the_history_recording_for_the_next_one)
{
    static char large[70000];
    memset (large, 'v', sizeof large - 1);
    kv_fixture_t kv;
    s_begin (&kv, &(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 200000});
    kv_put (&kv, "d.k", large, PROTOCOL_FLAG_PARENTS);
    const dtkv_history_t *history = dtkv_store_history (kv.store);
    for (uint64_t ms = 1000; ms < 11000; ms++) {
        dtkv_store_let_history_rest (kv.store, true);
        kv.context.cluster_time_ms = ms;
        kv_put (&kv, "a", "1", 0);
        if (ms == 3500 || ms == 3501 || ms == 8000 || ms == 10000) {
            ck_assert_int_eq (history->rests, ms == 3500 || ms == 10000);
        }
        if (ms == 3500) {
            const char *list = "[[] [[108 ['d' nil nil]]]]";
            ck_assert_int_eq (_i == 0   ? kv_read_text (&kv, PROTOCOL_RANGE_LIST, "['d' nil nil]")
                              : _i == 1 ? kv_read_text (&kv, PROTOCOL_TRANSACTION, list)
                                        : kv_apply_text (&kv, PROTOCOL_TRANSACTION, list),
                              0);
            ck_assert_uint_eq (history->floor, dtkv_store_applied_index (kv.store));
        }
    }
    kv_fixture_deinit (&kv);
}
END_TEST

START_TEST (the_first_change_after_a_busy_time_is_kept)
{
    dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 100000};
    kv_fixture_t kv;
    s_begin (&kv, &options);
    const dtkv_history_t *history = dtkv_store_history (kv.store);
    dtkv_store_let_history_rest (kv.store, true);
    for (int i = 0; i < 2000; i++) { // a thousand a second
        kv.context.cluster_time_ms = (uint64_t) i;
        kv_put (&kv, "a", "1", 0);
    }
    uint64_t last = dtkv_store_applied_index (kv.store);
    ck_assert_uint_eq (history->floor, last);
    kv.context.cluster_time_ms = 10000;
    kv_put (&kv, "a", "2", 0);
    ck_assert_uint_eq (history->floor, last);
    ck_assert_uint_eq (history->next - history->first, 1);
    kv_fixture_deinit (&kv);
}
END_TEST

START_TEST (histories_that_rest_make_no_room_for_each_other)
{
    dtkv_history_share_t share = {.bytes_max = 400000};
    dtkv_store_options_t options = {
        .limits = DTKV_LIMITS_DEFAULT,
        .history_bytes_max = 300000,
        .history_share = &share,
    };
    kv_fixture_t kvs[8];
    for (int i = 0; i < 8; i++) {
        s_begin (&kvs[i], &options);
        dtkv_store_let_history_rest (kvs[i].store, true);
    }
    for (int ms = 0; ms < 6000; ms += 2) { // 500 a second: room for all of them if one were alone
        for (int i = 0; i < 8; i++) {
            kvs[i].context.cluster_time_ms = (uint64_t) ms;
            kv_put (&kvs[i], "a", "b", 0);
            const dtkv_history_t *history = dtkv_store_history (kvs[i].store);
            bool nothing = history->floor == dtkv_store_applied_index (kvs[i].store);
            ck_assert (nothing || ms < 2000);
        }
    }
    for (int i = 0; i < 8; i++) {
        kv_fixture_deinit (&kvs[i]);
    }
    ck_assert_uint_eq (share.sharers, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_history");
    TCase *facts = tcase_create ("facts");
    tcase_add_checked_fixture (facts, s_setup, s_teardown);
    tcase_add_test (facts, a_creation_with_parents_is_one_event_for_each_node);
    tcase_add_test (facts, a_recursive_remove_goes_deepest_first);
    tcase_add_test (facts, what_is_taken_back_is_no_event);
    tcase_add_test (facts, history_keeps_a_new_bound_from_then_on);
    tcase_add_test (facts, histories_that_are_not_small_share_the_memory_of_their_node);
    tcase_add_loop_test (facts, a_long_page_keeps_the_history_recording_for_the_next_one, 0, 3);
    tcase_add_test (facts, history_rests_while_it_would_not_reach_back_a_second);
    tcase_add_test (facts, the_first_change_after_a_busy_time_is_kept);
    tcase_add_test (facts, histories_that_rest_make_no_room_for_each_other);
    tcase_add_test (facts, a_refused_write_is_no_event);
    tcase_add_test (facts, the_past_can_be_read);
    tcase_add_test (facts, a_value_replaced_in_place_is_told_with_its_new_ttl);
    tcase_add_test (facts, what_is_still_to_come_cannot_be_read);
    tcase_add_test (facts, diff_tells_what_became_of_each_node_in_pages);
    tcase_add_test (facts, reading_the_past_takes_linear_work);
    tcase_add_test (facts, diff_between_indexes_the_wrong_way_round_is_empty);
    tcase_add_test (facts, what_began_before_the_history_is_never_told_in_part);
    suite_add_tcase (suite, facts);
    TCase *random = tcase_create ("random");
    tcase_add_test (random, any_past_state_is_what_it_was);
    tcase_add_test (random, a_small_window_answers_rightly_or_not_at_all);
    suite_add_tcase (suite, random);
    return run_suite (suite);
}
