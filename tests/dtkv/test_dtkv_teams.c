// A team's own past, compared with that of a store which forgets nothing.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "dtkv/core/dtkv_store_past.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_readers.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_past.h"

enum { KIB = 1024, MIB = 1024 * KIB, AGE_MS = 3600000, STEP_MS = 10 };

static const dtkv_agreed_t AGREED = {.quotas = true,
                                     .large_removals = true,
                                     .has_level_11 = true,
                                     .has_level_13 = true,
                                     .has_level_14 = true};

static dtkv_teams_budget_t s_budget;
static raft_memory_t s_memory;
static dtkv_store_options_t s_options;
static kv_fixture_t s_kv;    // Its group's history is too short to matter.
static kv_fixture_t s_whole; // It has no teams, and a history without a limit.

static void s_open (kv_fixture_t *kv, const dtkv_store_options_t *options)
{
    kv_fixture_init (kv, &options->limits);
    dtkv_store_destroy (&kv->store);
    kv->store = dtkv_store_new (options);
    dtkv_store_agree (kv->store, &AGREED);
    kv->context.principal = DTKV_ACCESS_LOCAL;
    kv->context.proven = true;
}

static void s_begin (dtkv_limits_t limits)
{
    s_budget = (dtkv_teams_budget_t){.age_ms = AGE_MS};
    s_memory = (raft_memory_t){};
    s_options = (dtkv_store_options_t){.limits = limits,
                                       .history_bytes_max = 4 * KIB,
                                       .teams_budget = &s_budget,
                                       .memory = &s_memory};
    s_open (&s_kv, &s_options);
    s_open (&s_whole, &(dtkv_store_options_t){.limits = limits, .history_bytes_max = 256 * MIB});
}

static uint64_t s_put (const char *path, const char *value)
{
    s_whole.context.wall_ms = s_kv.context.wall_ms += STEP_MS;
    ck_assert_int_le (kv_put (&s_kv, path, value, PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS_OVERWRITE);
    (void) kv_put (&s_whole, path, value, PROTOCOL_FLAG_PARENTS);
    return s_kv.context.index;
}

static void s_setup (void)
{
    s_begin (DTKV_LIMITS_DEFAULT);
    s_put ("@access.who.shop", "all shop\ncreate shop");
    s_put ("@access.who.logs", "all logs\ncreate logs");
    s_put ("@access.who.guest", "all tmp");
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
    kv_fixture_deinit (&s_whole);
    ck_assert_uint_eq (s_budget.bytes, 0);
    ck_assert_uint_eq (s_budget.count, 0);
}

static void s_load (const dt_buffer_t *snapshot)
{
    dtkv_store_destroy (&s_kv.store);
    dtkv_restore_t *restore = dtkv_restore_new (&s_options);
    for (size_t at = 0; at < snapshot->bytes; at += 61) {
        const size_t bytes = snapshot->bytes - at < 61 ? snapshot->bytes - at : 61;
        ck_assert_int_eq (dtkv_restore_feed (restore, snapshot->data + at, bytes), 0);
    }
    ck_assert_int_eq (dtkv_restore_finish (restore, &s_kv.store), 0);
    dtkv_restore_destroy (&restore);
    dtkv_store_agree (s_kv.store, &AGREED);
}

static void s_restart (void)
{
    dt_buffer_t snapshot = {};
    kv_snapshot (s_kv.store, 4096, &snapshot);
    s_load (&snapshot);
    dt_buffer_deinit (&snapshot);
}

static bool s_snapshot_has (const char *text)
{
    dt_buffer_t snapshot = {};
    kv_snapshot (s_kv.store, 4096, &snapshot);
    const bool has = memmem (snapshot.data, snapshot.bytes, text, strlen (text));
    dt_buffer_deinit (&snapshot);
    return has;
}

// The value at an index, or "gone".
static const char *s_get_at (const char *path, uint64_t index)
{
    char body[100];
    (void) snprintf (body, sizeof body, "['%s' %" PRIu64 "]", path, PROTOCOL_PAST_INDEX | index);
    dtkv_store_tell_wall_time (s_kv.store, s_kv.context.wall_ms);
    const int code = kv_read_text (&s_kv, PROTOCOL_GET_AT, body);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_COMPACTED);
    return code == DTKV_SUCCESS ? kv_reply (&s_kv) : "gone";
}

// Returns the index of the first write.
static uint64_t s_flood (const char *path, int kib)
{
    static char value[16 * KIB];
    const uint64_t first = s_kv.context.index + 1;
    for (int i = 0; i < kib / 16; i++) {
        memset (value, 'a' + i % 26, sizeof value - 1);
        s_put (path, value);
    }
    return first;
}

START_TEST (other_teams_and_a_restart_take_nothing_from_a_team)
{
    const uint64_t shop = s_put ("shop.price", "5"), guest = s_put ("tmp.x", "1");
    s_put ("shop.price", "6");
    s_put ("tmp.x", "2");
    s_put ("@quota.logs", "bytes 4194304");
    const uint64_t logs = s_flood ("logs.line", 4 * KIB);
    for (int round = 0; round < 2; round++, s_restart ()) {
        ck_assert_str_eq (s_get_at ("shop.price", shop), "[0 \"5\"]");
        ck_assert_str_eq (s_get_at ("tmp.x", guest), "gone");
        ck_assert_str_eq (s_get_at ("logs.line", logs), "gone");
        ck_assert_str_ne (s_get_at ("logs.line", s_kv.context.index - 32), "gone");
        ck_assert_uint_le (s_budget.bytes, MIB + 64 * KIB);
    }
}
END_TEST

START_TEST (a_team_keeps_its_share_of_a_small_node)
{
    s_memory.bytes_max = 8 * MIB;
    const uint64_t shop = s_flood ("shop.price", 768);
    const uint64_t logs = s_flood ("logs.line", 8 * KIB);
    s_put ("shop.price", "6");
    ck_assert_str_ne (s_get_at ("shop.price", shop), "gone");
    ck_assert_str_eq (s_get_at ("logs.line", logs), "gone");
    ck_assert_uint_le (s_budget.bytes, 2 * MIB + 64 * KIB);
}
END_TEST

START_TEST (a_value_that_is_too_old_is_neither_served_nor_saved)
{
    const uint64_t index = s_put ("shop.password", "the old one");
    s_put ("shop.password", "the new one");
    const uint64_t due_ms = s_kv.context.wall_ms + AGE_MS;
    s_flood ("tmp.x", 64);
    ck_assert_uint_eq (dtkv_store_expire_past (s_kv.store, due_ms - 1), due_ms);
    ck_assert (s_snapshot_has ("the old one"));
    s_kv.context.wall_ms = due_ms - 1;
    ck_assert_str_eq (s_get_at ("shop.password", index), "[0 \"the old one\"]");
    if (_i == 0) {
        s_kv.context.wall_ms = due_ms;
        ck_assert_str_eq (s_get_at ("shop.password", index), "gone");
    } else {
        ck_assert_uint_eq (dtkv_store_expire_past (s_kv.store, due_ms), 0);
    }
    ck_assert (!s_snapshot_has ("the old one"));
    ck_assert_uint_eq (s_budget.bytes, 0);
}
END_TEST

START_TEST (an_erasure_reaches_the_past_of_a_team)
{
    const uint64_t index = s_put ("shop.password", "the old one");
    s_put ("shop.password", "the new one");
    s_flood ("tmp.x", 64);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_FORGET, _i ? "[0 '']" : "[0 'shop']"), 0);
    for (int round = 0; round < 2; round++, s_restart ()) {
        ck_assert_str_eq (s_get_at ("shop.password", index), "gone");
    }
    ck_assert_int_eq (s_snapshot_has ("the old one"), _i == 0);
}
END_TEST

START_TEST (values_that_go_while_a_snapshot_is_written_are_not_claimed)
{
    s_put ("@quota.shop", "bytes 4194304");
    const uint64_t first = s_flood ("shop.price", 768), last = s_kv.context.index;
    dt_buffer_t stream = {};
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (s_kv.store);
    bool is_done = false;
    while (stream.bytes < 100 * KIB) {
        dtkv_snapshot_next (snapshot, KIB, &stream, &is_done);
    }
    s_flood ("shop.price", 512);
    while (!is_done) {
        dtkv_snapshot_next (snapshot, KIB, &stream, &is_done);
    }
    dtkv_snapshot_destroy (&snapshot);
    s_load (&stream);
    dt_buffer_deinit (&stream);
    int served = 0;
    for (uint64_t index = first; index <= last; index++) {
        const char *value = s_get_at ("shop.price", index);
        ck_assert (strcmp (value, "gone") == 0 || value[4] == (char) ('a' + (index - first) % 26));
        served += strcmp (value, "gone") != 0;
    }
    ck_assert (served > 8 && served < 40);
}
END_TEST

// --- random programs -----------------------------------------------------------------------------

static const char *const TEAMS[] = {"a", "a.b", "b.a"};

static void s_compare (uint16_t operation, const char *body)
{
    const int code = kv_read_text (&s_kv, operation, body);
    ck_assert_msg (code == kv_read_text (&s_whole, operation, body), "%d for %s", code, body);
    ck_assert_msg (s_kv.reply.bytes == s_whole.reply.bytes &&
                       memcmp (s_kv.reply.data, s_whole.reply.data, s_kv.reply.bytes) == 0,
                   "another reply to %s: %s", body, kv_reply (&s_kv));
}

static void s_compare_at (const char *team, uint64_t mark)
{
    char body[100];
    (void) snprintf (body, sizeof body, "['%s' %" PRIu64 "]", team, mark);
    s_compare (PROTOCOL_DIFF, body);
    (void) snprintf (body, sizeof body, "['%s' %" PRIu64 " 0 %d]", team, mark,
                     PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_NO_VALUES); // The renames.
    s_compare (PROTOCOL_DIFF, body);
    (void) snprintf (body, sizeof body, "['%s.a' %" PRIu64 "]", team, mark);
    s_compare (PROTOCOL_GET_AT, body);
    (void) snprintf (body, sizeof body, "['%s' nil nil 0 0 0 %" PRIu64 "]", team, mark);
    s_compare (PROTOCOL_RANGE_LIST, body);
}

static void s_apply (kv_program_t *program)
{
    dt_entry_t entry;
    kv_program_entry (program, &entry);
    entry.wall_ms = s_kv.context.wall_ms + entry.index * STEP_MS;
    entry.principal = DTKV_ACCESS_LOCAL;
    entry.proven = true;
    dtkv_store_apply (s_kv.store, &entry, &s_kv.reply, &s_kv.outcome);
    dtkv_store_apply (s_whole.store, &entry, &s_whole.reply, &s_whole.outcome);
}

// Transactions that fail, removals of ranges and of parents, and expiries all have to show.
START_TEST (random_programs_give_each_team_the_exact_past)
{
    s_begin (kv_program_limits ());
    s_put ("@access.who.one", "all a\ncreate a");
    s_put ("@access.who.two", "all a.b\ncreate a.b");
    const uint64_t first = s_put ("@access.who.three", "all b.a\ncreate b.a");
    kv_program_t program;
    kv_program_init (&program, (uint64_t) _i + 1, nullptr);
    program.names = 3;
    program.index = first;
    for (int i = 1; i <= 3000; i++) {
        s_apply (&program);
        if (i % 10 == 0) {
            const uint64_t index = first + dt_random_below (&program.random, program.index - first);
            s_compare_at (TEAMS[i % 3], PROTOCOL_PAST_INDEX | index);
        }
        if (i % 700 == 0) {
            s_restart ();
            dtkv_store_check (s_kv.store);
        }
    }
    ck_assert_uint_gt (dtkv_history_oldest (dtkv_store_history (s_kv.store)), program.index / 2);
    dt_buffer_t snapshot = {};
    kv_snapshot (s_kv.store, 4096, &snapshot);
    (void) kv_readers_compare_damaged (&snapshot, (uint64_t) _i, 100);
    dt_buffer_deinit (&snapshot);
    kv_program_deinit (&program);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_teams");
    TCase *tcase = tcase_create ("limits");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, other_teams_and_a_restart_take_nothing_from_a_team);
    tcase_add_test (tcase, a_team_keeps_its_share_of_a_small_node);
    tcase_add_loop_test (tcase, a_value_that_is_too_old_is_neither_served_nor_saved, 0, 2);
    tcase_add_loop_test (tcase, an_erasure_reaches_the_past_of_a_team, 0, 2);
    tcase_add_test (tcase, values_that_go_while_a_snapshot_is_written_are_not_claimed);
    suite_add_tcase (suite, tcase);
    tcase = tcase_create ("programs");
    tcase_add_checked_fixture (tcase, nullptr, s_teardown);
    tcase_add_loop_test (tcase, random_programs_give_each_team_the_exact_past, 0, 12);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
