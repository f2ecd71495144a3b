// Kept versions in the store: random programs against a table of all past states, and the limits.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

#define ASK(operation, ...)          s_ask (PROTOCOL_##operation, __VA_ARGS__)
#define EXPECT(operation, code, ...) ck_assert_int_eq (ASK (operation, __VA_ARGS__), DTKV_##code)

enum { SEEDS = 16, STEPS = 400, KEPT = 8, ABSENT = 0, DIRECTORY = '/' };

// The first KEPT paths are all that can exist in the scope.
static const char *const s_paths[] = {"t.s",     "t.s.a",   "t.s.a.x", "t.s.a.y", "t.s.b",
                                      "t.s.b.x", "t.s.b.y", "t.s.a-",  "t.s-",    "t"};

static kv_fixture_t s_kv;
static kv_fixture_t s_twin; // It gets the same entries, and often restarts from a snapshot.

typedef struct {
    dt_random_t random;
    unsigned index;
    unsigned oldest;
    unsigned count;
    unsigned keep_ms;
    uint64_t time_ms[STEPS];
    uint8_t states[STEPS][KEPT]; // ABSENT, DIRECTORY, or the one byte of the value.
    bool is_kept[STEPS][KEPT];   // The entry changed the path, and that version is kept.
    bool is_lost[STEPS][KEPT];   // The state at this index was trimmed by count, or erased.
    dtkv_snapshot_t *snapshot;   // It runs while entries are applied.
    dt_buffer_t stream;
    dt_buffer_t expected_stream;
} s_model_t;

static __attribute__ ((format (printf, 2, 3))) int s_ask (uint16_t operation, const char *format,
                                                          ...)
{
    char body[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    if (!protocol_is (operation, PROTOCOL_KIND_WRITE)) {
        return kv_read_text (&s_kv, operation, body);
    }
    (void) kv_apply_text (&s_twin, operation, body);
    return kv_apply_text (&s_kv, operation, body);
}

static void s_pass (uint64_t ms)
{
    kv_clock (&s_kv, dtkv_store_cluster_time_ms (s_kv.store) + ms);
    kv_clock (&s_twin, dtkv_store_cluster_time_ms (s_kv.store));
}

static void s_restart_twin (void)
{
    dt_buffer_t stream = {0};
    kv_snapshot (s_twin.store, 4096, &stream);
    dtkv_store_destroy (&s_twin.store);
    ck_assert_int_eq (kv_restore (&stream, 1000, &DTKV_LIMITS_DEFAULT, &s_twin.store), 0);
    dt_buffer_deinit (&stream);
}

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    kv_fixture_init (&s_twin, &DTKV_LIMITS_DEFAULT);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    ck_assert_uint_eq (dtkv_store_digest (s_kv.store), dtkv_store_digest (s_twin.store));
    kv_fixture_deinit (&s_kv);
    kv_fixture_deinit (&s_twin);
}

static unsigned s_below (s_model_t *self, unsigned bound)
{
    return (unsigned) dt_random_below (&self->random, bound);
}

static uint8_t s_state (const char *path)
{
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (s_kv.store), (const uint8_t *) path, strlen (path));
    for (const dtkv_node_t *at = node; at && at->parent; at = &at->parent->node) {
        if (dtkv_node_is_temporary (at)) {
            return ABSENT;
        }
    }
    return !node ? ABSENT : dtkv_node_is_directory (node) ? DIRECTORY : *dtkv_node_value (node);
}

// The state that the entry at `index` replaced can no longer be had.
static void s_lose (s_model_t *self, unsigned index, unsigned path)
{
    for (unsigned i = index - 1; i > 0 && self->states[i][path] == self->states[index - 1][path];
         i--) {
        self->is_lost[i][path] = true;
    }
}

static void s_erase (s_model_t *self)
{
    const int code = ASK (VERSIONS_FORGET, "['t.s.a']");
    bool is_known = dtkv_tree_find (dtkv_store_tree (s_kv.store), (const uint8_t *) "t.s.a", 5);
    for (unsigned i = 1; i <= self->index; i++) {
        for (unsigned path = 1; path <= 3; path++) {
            is_known |= self->is_kept[i][path];
            if (self->is_kept[i][path] && self->states[i - 1][path] > DIRECTORY) {
                s_lose (self, i, path);
            }
        }
    }
    ck_assert_int_eq (code, is_known ? DTKV_SUCCESS : DTKV_NOT_FOUND);
}

static void s_write (s_model_t *self)
{
    static const char *const moves[] = {"'t.s.a' 't.s.b'", "'t.s.b' 't.s.a'", "'t' 'u'",
                                        "'u' 't'",         "'t.s.a' 'v'",     "'v' 't.s.b'"};
    const char *path = s_paths[s_below (self, sizeof s_paths / sizeof *s_paths)];
    const unsigned value = s_below (self, 4);
    switch (s_below (self, 16)) {
    case 0:
    case 1:
        (void) ASK (REMOVE, "['%s' 4]", path);
        break;
    case 2:
        (void) ASK (RANGE_REMOVE, "['%s' nil nil]", path);
        break;
    case 3:
        (void) ASK (MOVE, "[%s]", moves[s_below (self, 6)]);
        break;
    case 4:
        (void) ASK (PUT_TEMP, "['%s' 't' 1000 513]", path);
        break;
    case 5:
        (void) ASK (MKDIR_TEMP, "['%s' 1000 513]", path);
        break;
    case 6:
        (void) ASK (MKDIR, "['%s' 513]", path);
        break;
    case 7:
    case 8:
        (void) ASK (TRANSACTION, "[[] [[REMOVE ['%s' 4]] [PUT ['t.s.a.x' '%u' 1]] %s]]", path,
                    value, s_below (self, 2) ? "[REMOVE ['none']]" : "[PUT ['t.s.a.x' '1']]");
        break;
    default:
        (void) ASK (PUT, "['%s' '%u' 513]", s_paths[1 + s_below (self, KEPT)], value);
    }
}

static void s_step (s_model_t *self)
{
    const unsigned choice = self->index == 0 ? 0 : s_below (self, 60);
    if (choice == 0) {
        self->count = s_below (self, 6);
        self->keep_ms = self->count == 0 || s_below (self, 2) ? 1000 + s_below (self, 5000) : 0;
        EXPECT (VERSIONS_SET, SUCCESS, "['t.s' %u %u]", self->count, self->keep_ms);
    } else if (choice < 6) {
        s_pass (700);
    } else if (choice == 6) {
        s_erase (self);
    } else {
        s_write (self);
    }
    const unsigned now = ++self->index;
    ck_assert_uint_eq (dtkv_store_applied_index (s_kv.store), now);
    self->time_ms[now] = dtkv_store_cluster_time_ms (s_kv.store);
    for (unsigned path = 0; path < KEPT; path++) {
        self->states[now][path] = s_state (s_paths[path]);
        self->is_kept[now][path] = self->states[now][path] != self->states[now - 1][path];
        for (unsigned i = now, count = 0; i > 0; i--) {
            if (!self->is_kept[i][path]) {
                continue;
            }
            if (choice < 6 && self->keep_ms &&
                self->time_ms[i] + self->keep_ms <= self->time_ms[now]) {
                self->is_kept[i][path] = false;
                self->oldest = i > self->oldest ? i : self->oldest;
            } else if (self->count && ++count > self->count) {
                self->is_kept[i][path] = false;
                s_lose (self, i, path);
            }
        }
    }
}

static unsigned s_read_path (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    unsigned at = 0;
    while (at < KEPT - 1 &&
           dtkv_bytes_compare (path.data, path.bytes, (const uint8_t *) s_paths[at],
                               strlen (s_paths[at])) != 0) {
        at++;
    }
    return at;
}

static uint32_t s_open_page (msgpack_cursor_t *cursor)
{
    msgpack_cursor_init (cursor, s_kv.reply.data, s_kv.reply.bytes);
    (void) msgpack_cursor_array (cursor);
    return msgpack_cursor_array (cursor);
}

// The diff leads from the present to the old state, and is refused exactly if a part of that is lost.
static void s_check_diff (const s_model_t *self, unsigned index)
{
    const bool is_lost = index < self->oldest || memchr (self->is_lost[index], true, KEPT);
    ck_assert_int_eq (ASK (VERSIONS_DIFF, "['t.s' %u]", index), is_lost ? DTKV_COMPACTED : 0);
    uint8_t states[KEPT];
    memcpy (states, self->states[self->index], KEPT);
    msgpack_cursor_t cursor;
    for (uint32_t left = s_open_page (&cursor); left > 0; left--) {
        (void) msgpack_cursor_array (&cursor);
        (void) msgpack_cursor_uint (&cursor);
        uint8_t *state = &states[s_read_path (&cursor)];
        const msgpack_slice_t node = msgpack_cursor_object (&cursor, 2);
        ck_assert_int_eq (cursor.rc, 0);
        *state = node.bytes <= 1 ? ABSENT : node.data[1] ? DIRECTORY : node.data[node.bytes - 1];
        msgpack_cursor_skip (&cursor, 3);
    }
    const bool has_temporaries = dtkv_store_tree (s_kv.store)->temporaries.count > 0;
    for (unsigned path = 0; path < KEPT && !is_lost; path++) {
        const uint8_t old = self->states[index][path];
        ck_assert (states[path] == old ||
                   (has_temporaries && old == ABSENT && states[path] == DIRECTORY));
    }
}

static void s_check_log (const s_model_t *self)
{
    bool is_shown[STEPS][KEPT] = {{0}};
    EXPECT (VERSIONS_LOG, SUCCESS, "['t.s']");
    msgpack_cursor_t cursor;
    for (uint32_t left = s_open_page (&cursor); left > 0; left--) {
        (void) msgpack_cursor_array (&cursor);
        const uint64_t index = msgpack_cursor_uint_max (&cursor, self->index);
        for (int i = 0; i < 8; i++) {
            if (i == 5) {
                is_shown[index][s_read_path (&cursor)] = true;
            }
            msgpack_cursor_skip (&cursor, 0);
        }
    }
    ck_assert (memcmp (is_shown, self->is_kept, sizeof is_shown) == 0);
}

static void s_continue_snapshot (s_model_t *self)
{
    if (!self->snapshot) {
        s_restart_twin ();
        self->stream.bytes = self->expected_stream.bytes = 0;
        kv_snapshot (s_twin.store, 4096, &self->expected_stream);
        self->snapshot = dtkv_snapshot_new (s_kv.store);
    }
    bool done;
    dtkv_snapshot_next (self->snapshot, 1 + s_below (self, 800), &self->stream, &done);
    if (done) {
        dtkv_snapshot_destroy (&self->snapshot);
        ck_assert_int_eq (dtkv_bytes_compare (self->stream.data, self->stream.bytes,
                                              self->expected_stream.data,
                                              self->expected_stream.bytes),
                          0);
    }
}

START_TEST (every_kept_state_is_exact_and_every_lost_one_is_refused)
{
    s_model_t model = {.oldest = 1};
    dt_random_init (&model.random, (uint64_t) _i);
    while (model.index < STEPS - 1) {
        s_step (&model);
        s_check_log (&model);
        s_check_diff (&model, model.index - s_below (&model, model.index < 50 ? model.index : 50));
        s_continue_snapshot (&model);
    }
    dtkv_snapshot_destroy (&model.snapshot);
    dt_buffer_deinit (&model.stream);
    dt_buffer_deinit (&model.expected_stream);
    EXPECT (VERSIONS_SET, SUCCESS, "['t.s' 0 0]");
    ck_assert_uint_eq (dtkv_versions_memory (dtkv_store_tree (s_kv.store)->versions), 0);
}
END_TEST

static uint64_t s_versions (void)
{
    dtkv_scope_t scope;
    return dtkv_scope_first (dtkv_store_tree (s_kv.store)->versions, NULL, 0, &scope)
               ? scope.versions
               : 0;
}

static void s_finish_trimming (void)
{
    s_restart_twin ();
    while (dtkv_store_due_ms (s_twin.store) <= dtkv_store_cluster_time_ms (s_kv.store) + 1) {
        const uint64_t before = s_versions ();
        s_pass (1);
        ck_assert_uint_le (before - s_versions (), DTKV_VERSIONS_STEP);
    }
}

START_TEST (versions_take_memory_and_are_trimmed_in_steps)
{
    const uint64_t empty = dtkv_store_memory (s_kv.store);
    EXPECT (VERSIONS_SET, SUCCESS, "['s' 9 0]");
    for (int i = 0; i < 2999; i++) {
        (void) ASK (PUT, "['s.%d' 'v' 1]", i);
    }
    EXPECT (REMOVE, SUCCESS, "['s' 4]");
    ck_assert_uint_eq (s_versions (), 6000);
    ck_assert_uint_gt (dtkv_store_memory (s_kv.store), empty + 6000 * 250ull);
    EXPECT (VERSIONS_SET, SUCCESS, "['s' 1 0]");
    s_finish_trimming ();
    ck_assert_uint_eq (s_versions (), 3000);
    EXPECT (VERSIONS_SET, SUCCESS, "['s' 0 0]");
    EXPECT (VERSIONS_LOG, NOT_FOUND, "['s']");
    EXPECT (VERSIONS_SET, CAS_MISMATCH, "['s' 1 0]");
    s_finish_trimming ();
    ck_assert_uint_eq (dtkv_store_memory (s_kv.store), empty);
}
END_TEST

static void s_put_both (const char *key, int number)
{
    EXPECT (TRANSACTION, SUCCESS, "[[] [[PUT ['s.%s' '%d' 513]] [PUT ['s.%%types' '%d' 513]]]]",
            key, number, number);
}

START_TEST (old_types_stay_as_long_as_a_kept_change_needs_them)
{
    EXPECT (VERSIONS_SET, SUCCESS, "['s' 3 0]");
    for (int index = 2; index < 1000; index++) {
        s_put_both (index == 50 || index == 100 || index == 150 ? "quiet" : "busy", index);
        ck_assert_uint_le (s_versions (), DTKV_VERSIONS_TYPES_EXTRA + 25);
        if (index % 97 == 0) {
            s_restart_twin ();
        }
    }
    for (int index = 10; index < 800; index++) {
        const bool is_needed = index <= 150 && (index % 50 == 0 || index % 50 == 49);
        ck_assert_int_eq (ASK (VERSIONS_DIFF, "['s.%%types' %d]", index),
                          is_needed ? DTKV_SUCCESS : DTKV_COMPACTED);
    }
    EXPECT (VERSIONS_LOG, SUCCESS, "['s.%%types' 51]");
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), "[[[50 "));

    EXPECT (VERSIONS_SET, SUCCESS, "['s' 1 0]");
    s_finish_trimming ();
    EXPECT (VERSIONS_DIFF, COMPACTED, "['s.%%types' 100]");
    EXPECT (VERSIONS_DIFF, SUCCESS, "['s.%%types' 149]");
    // Each of the other three paths has one version, for which `%types` keeps two more, or none.
    ck_assert_uint_eq (s_versions (), 3 + 1 + DTKV_VERSIONS_TYPES_EXTRA + 2 + 2);
}
END_TEST

static void s_fill_too_much (uint32_t level)
{
    dtkv_store_tell_level (s_kv.store, level);
    dtkv_store_tell_level (s_twin.store, level);
    static char value[1024 * 1024];
    memset (value, 'v', sizeof value - 1);
    for (int i = 0; i < 66; i++) {
        char path[16];
        snprintf (path, sizeof path, "s.%d", i);
        ck_assert_int_eq (kv_put (&s_kv, path, value, 1) + kv_put (&s_twin, path, value, 1), 0);
    }
    EXPECT (VERSIONS_SET, SUCCESS, "['s' 1 1000]");
}

START_TEST (a_removal_whose_versions_are_too_large_is_refused)
{
    s_fill_too_much (DT_LEVEL_SAFE_DEFAULTS);
    EXPECT (REMOVE, BATCH_TOO_LARGE, "['s' 4]");
    EXPECT (RANGE_REMOVE, BATCH_TOO_LARGE, "['s' nil nil]");
    EXPECT (MOVE, BATCH_TOO_LARGE, "['s' 't']");
    EXPECT (TRANSACTION, BATCH_TOO_LARGE, "[[] [[RANGE_REMOVE ['s' nil '4']] [REMOVE ['s' 4]]]]");
    EXPECT (RANGE_REMOVE, SUCCESS, "['s' nil '4']");
    EXPECT (REMOVE, SUCCESS, "['s' 4]");
    EXPECT (VERSIONS_DIFF, SUCCESS, "['s.1' 67]");
}
END_TEST

START_TEST (below_level_13_a_write_that_is_too_large_leaves_a_gap_unless_it_fails)
{
    s_fill_too_much (DT_LEVEL_SAFE_DEFAULTS - 1);
    EXPECT (TRANSACTION, NOT_FOUND, "[[] [[REMOVE ['s' 4]] [REMOVE ['none']]]]");
    EXPECT (VERSIONS_DIFF, SUCCESS, "['s' 67]");
    EXPECT (REMOVE, SUCCESS, "['s' 4]");
    EXPECT (VERSIONS_DIFF, COMPACTED, "['s' 68]");
    EXPECT (VERSIONS_LOG, SUCCESS, "['s.1']");
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), "false \"s.1\" 4 4 \"\"]"));
    s_pass (1000);
    EXPECT (VERSIONS_LIST, SUCCESS, "['']");
    ck_assert_str_eq (kv_reply (&s_kv), "[[[\"s\" 1 1000 69 0 0]] false]");
}
END_TEST

START_TEST (scopes_do_not_overlap_and_cursors_stay_in_their_path)
{
    EXPECT (MOUNT, SUCCESS, "['m.two' 2 1]");
    EXPECT (VERSIONS_SET, MOUNT_POINT, "['m' 1 0]");
    EXPECT (VERSIONS_SET, INVALID_KEY, "['' 1 0]");
    EXPECT (VERSIONS_SET, INVALID_KEY, "['@access' 1 0]");
    for (int i = 0; i < DTKV_SCOPES_MAX; i++) {
        EXPECT (VERSIONS_SET, SUCCESS, "['s.%d' 2 0]", i);
        EXPECT (PUT, SUCCESS, "['s.%d' 'v' 1]", i);
    }
    EXPECT (VERSIONS_SET, OVER_QUOTA, "['more' 1 0]");
    EXPECT (VERSIONS_SET, CAS_MISMATCH, "['s' 1 0]");
    EXPECT (VERSIONS_SET, CAS_MISMATCH, "['s.1.a' 0 0]");
    EXPECT (VERSIONS_LOG, INVALID_CURSOR, "['s.1.a' 9 's.1.b']");
    EXPECT (VERSIONS_DIFF, INVALID_CURSOR, "['s.1.a' 9 0 's.1.b']");
    EXPECT (VERSIONS_FORGET, INVALID_CURSOR, "['s.1.a' 9 's.1.b']");
    EXPECT (RANGE_REMOVE, SUCCESS, "['s' '1' '10']");
    EXPECT (REMOVE, SUCCESS, "['s' 4]");
    for (int i = 0; i < DTKV_SCOPES_MAX; i++) {
        EXPECT (VERSIONS_LOG, SUCCESS, "['s.%d']", i);
        ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), "\"v\" 0 \"\"]"));
    }
    EXPECT (MOUNT, MOUNT_POINT, "['s.1.a' 2 1]");
}
END_TEST

START_TEST (a_snapshot_loads_after_renames_of_paths_of_any_length)
{
    char name[101] = "";
    EXPECT (VERSIONS_SET, SUCCESS, "['shop' 20 0]");
    EXPECT (MKDIR, SUCCESS, "['shop']");
    for (size_t bytes = 1; bytes < sizeof name; bytes++) {
        name[bytes - 1] = 'h';
        EXPECT (PUT, SUCCESS, "['shop.%s' 'db1']", name);
        EXPECT (MOVE, SUCCESS, "['shop.%s' 'shop.to%zu']", name, bytes);
        s_restart_twin ();
    }
}
END_TEST

START_TEST (a_snapshot_with_a_damaged_row_is_refused)
{
    EXPECT (VERSIONS_SET, SUCCESS, "['s' 2 0]");
    EXPECT (PUT, SUCCESS, "['s' 'v']");
    dt_buffer_t stream = {0};
    kv_snapshot (s_kv.store, 4096, &stream);
    for (size_t bit = 8 * (stream.bytes - 230); bit < 8 * stream.bytes; bit++) {
        dtkv_store_t *store = NULL;
        stream.data[bit / 8] ^= (uint8_t) (1 << bit % 8);
        ck_assert_int_ne (kv_restore (&stream, 50, &DTKV_LIMITS_DEFAULT, &store), 0);
        stream.data[bit / 8] ^= (uint8_t) (1 << bit % 8);
    }
    dt_buffer_deinit (&stream);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("versions");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, every_kept_state_is_exact_and_every_lost_one_is_refused, 0, SEEDS);
    tcase_add_test (tcase, versions_take_memory_and_are_trimmed_in_steps);
    tcase_add_test (tcase, old_types_stay_as_long_as_a_kept_change_needs_them);
    tcase_add_test (tcase, a_removal_whose_versions_are_too_large_is_refused);
    tcase_add_test (tcase, below_level_13_a_write_that_is_too_large_leaves_a_gap_unless_it_fails);
    tcase_add_test (tcase, scopes_do_not_overlap_and_cursors_stay_in_their_path);
    tcase_add_test (tcase, a_snapshot_loads_after_renames_of_paths_of_any_length);
    tcase_add_test (tcase, a_snapshot_with_a_damaged_row_is_refused);
    Suite *suite = suite_create ("dtkv_versions");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
