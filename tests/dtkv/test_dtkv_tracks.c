// Tracked paths: the index is that of the last change, on every replica, and it can always be read.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 10, STEPS = 1500 };

static const char *const s_paths[] = {"a", "b", "a.b", "ab.a", "b.a.a"};
enum { PATHS = sizeof s_paths / sizeof *s_paths };

static kv_fixture_t s_kv;
static kv_fixture_t s_twin; // It gets the same entries, and often restarts from a snapshot.

static void s_setup (void)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    kv_fixture_init (&s_twin, &limits);
}

static void s_teardown (void)
{
    kv_fixture_deinit (&s_kv);
    kv_fixture_deinit (&s_twin);
}

static int s_track (kv_fixture_t *kv, const char *path, int stop)
{
    char body[64];
    snprintf (body, sizeof body, "['%s' %d]", path, stop);
    return kv_apply_text (kv, PROTOCOL_TRACK, body);
}

static protocol_changed_t s_changed (const kv_fixture_t *kv, const char *path)
{
    return dtkv_store_changed (kv->store, protocol_changed_id (path, strlen (path)));
}

static void s_restart (kv_fixture_t *kv)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    dt_buffer_t stream = {0};
    kv_snapshot (kv->store, 4096, &stream);
    dtkv_store_destroy (&kv->store);
    ck_assert_int_eq (kv_restore (&stream, 100, &limits, &kv->store), 0);
    dt_buffer_deinit (&stream);
}

// The history records changes independently of the tracks.
static bool s_has_event (const dtkv_history_t *history, uint64_t index, const char *path)
{
    for (uint64_t at = dtkv_history_find (history, index - 1); at < history->next; at++) {
        const dtkv_event_t *event = dtkv_history_at (history, at);
        if (dtkv_path_is_below (event->path, event->path_bytes, (const uint8_t *) path,
                                strlen (path))) {
            return true;
        }
    }
    return false;
}

static void s_apply (kv_fixture_t *kv, const dt_entry_t *entry)
{
    dt_buffer_clear (&kv->reply);
    (void) dtkv_store_apply (kv->store, entry, &kv->reply, &kv->outcome);
}

START_TEST (the_index_is_that_of_the_last_change_on_every_replica)
{
    kv_program_t program;
    uint64_t expected[PATHS];
    kv_program_init (&program, (uint64_t) _i, NULL);
    program.names = 3;
    program.with_sessions = true;
    for (size_t i = 0; i < PATHS; i++) {
        ck_assert_int_eq (s_track (&s_kv, s_paths[i], 0), DTKV_SUCCESS);
        ck_assert_int_eq (s_track (&s_twin, s_paths[i], 0), DTKV_SUCCESS);
        expected[i] = i + 1;
    }
    for (uint64_t index = PATHS + 1; index < STEPS; index++) {
        dt_entry_t entry;
        program.index = index - 1;
        kv_program_entry (&program, &entry);
        entry.index = index;
        s_apply (&s_kv, &entry);
        s_apply (&s_twin, &entry);
        if (index % 13 == 0) {
            s_restart (&s_twin);
        }
        for (size_t i = 0; i < PATHS; i++) {
            if (s_has_event (dtkv_store_history (s_kv.store), index, s_paths[i])) {
                expected[i] = index;
            }
            ck_assert_uint_eq (s_changed (&s_kv, s_paths[i]).index, expected[i]);
            ck_assert_uint_eq (s_changed (&s_twin, s_paths[i]).index, expected[i]);
        }
        ck_assert_uint_eq (dtkv_store_digest (s_kv.store), dtkv_store_digest (s_twin.store));
    }
    ck_assert_uint_gt (expected[0], STEPS / 2);
    kv_program_deinit (&program);
}
END_TEST

static int s_read_at (uint16_t operation, uint64_t index)
{
    char body[64];
    if (operation == PROTOCOL_GET_AT) {
        snprintf (body, sizeof body, "['a.k' %" PRIu64 "]", index);
    } else {
        snprintf (body, sizeof body, "['a' nil nil 0 0 0 %" PRIu64 "]", index);
    }
    return kv_read_text (&s_kv, operation, body);
}

START_TEST (a_quiet_subtree_can_be_read_before_the_history_begins)
{
    const uint16_t operation = _i == 0 ? PROTOCOL_GET_AT : PROTOCOL_RANGE_LIST;
    s_track (&s_kv, "a", 0);
    kv_put (&s_kv, "a.k", "first", PROTOCOL_FLAG_PARENTS);
    kv_put (&s_kv, "a.k", "second", 0);
    kv_put (&s_kv, "b", "elsewhere", 0);
    kv_put (&s_kv, "b", "again", 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_FORGET, "[5]"), DTKV_SUCCESS);
    for (int round = 0; round < 2; round++) {
        ck_assert_int_eq (s_read_at (operation, 2), DTKV_COMPACTED);
        ck_assert_int_eq (s_read_at (operation, 3), DTKV_SUCCESS);
        ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), "second"));
        kv_put (&s_kv, "a.k", "later", 0);
    }
    ck_assert_uint_eq (s_changed (&s_kv, "a").quiet_after, 3);
    ck_assert_uint_eq (s_changed (&s_kv, "a").quiet_until, 6);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_FORGET, "[7]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_read_at (operation, 3), DTKV_COMPACTED);
    ck_assert_uint_eq (s_changed (&s_kv, "a").quiet_until, 0);
}
END_TEST

START_TEST (a_jump_of_the_index_counts_as_a_change)
{
    s_track (&s_kv, "a", 0);
    kv_clock (&s_kv, 2000);
    ck_assert_uint_eq (s_changed (&s_kv, "a").index, 1);
    s_kv.context.index = 999;
    kv_clock (&s_kv, 3000);
    kv_clock (&s_kv, 4000);
    ck_assert_uint_eq (s_changed (&s_kv, "a").index, 1000);
}
END_TEST

START_TEST (tracking_is_idempotent_limited_and_can_be_stopped)
{
    char path[16];
    for (int i = 0; i <= DTKV_TRACKS_MAX; i++) {
        snprintf (path, sizeof path, "p%d", i);
        ck_assert_int_eq (s_track (&s_kv, path, 0),
                          i < DTKV_TRACKS_MAX ? DTKV_SUCCESS : DTKV_CLIENT_REQ_ERROR);
    }
    ck_assert_int_eq (s_track (&s_kv, "p0", 0), DTKV_SUCCESS);
    ck_assert_uint_eq (s_changed (&s_kv, "p0").index, 1);
    ck_assert_int_eq (s_track (&s_kv, "p0", 1), DTKV_SUCCESS);
    s_restart (&s_kv);
    ck_assert_uint_eq (s_changed (&s_kv, "p0").index, 0);
    ck_assert_uint_eq (s_changed (&s_kv, "p1").index, 2);
    ck_assert_int_eq (s_track (&s_kv, path, 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_group_below_the_level_tells_nothing)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_TRACKS - 1);
    ck_assert (!s_changed (&s_kv, "a").is_told);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_TRACKS);
    ck_assert (s_changed (&s_kv, "a").is_told);
}
END_TEST

START_TEST (no_mount_point_comes_at_above_or_below_a_tracked_path)
{
    static const char *const bodies[] = {"['a.b' 2 1]", "['a' 2]", "['a.b.c' 2 1]"};
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_SAFE_DEFAULTS);
    dtkv_store_tell_level (s_twin.store, DT_LEVEL_SAFE_DEFAULTS - 1);
    ck_assert_int_eq (s_track (&s_kv, "a.b", 0), DTKV_SUCCESS);
    ck_assert_int_eq (s_track (&s_twin, "a.b", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOUNT, bodies[_i]), DTKV_BAD_CHANGE);
    ck_assert_int_eq (kv_apply_text (&s_twin, PROTOCOL_MOUNT, bodies[_i]), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOUNT, "['ab' 2]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_track (&s_kv, "a.b", 1), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOUNT, bodies[_i]), DTKV_SUCCESS);
}
END_TEST

START_TEST (no_move_begins_at_above_or_below_a_tracked_path)
{
    static const char *const bodies[] = {"['a.b' 2 3 77]", "['a' 2 3 77]", "['a.b.c' 2 3 77]"};
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_SAFE_DEFAULTS);
    dtkv_store_tell_level (s_twin.store, DT_LEVEL_SAFE_DEFAULTS - 1);
    for (kv_fixture_t *kv = &s_kv; kv; kv = kv == &s_kv ? &s_twin : NULL) {
        ck_assert_int_eq (kv_apply_text (kv, PROTOCOL_MKDIR, "['a.b.c' 1]"), DTKV_SUCCESS);
        ck_assert_int_eq (s_track (kv, "a.b", 0), DTKV_SUCCESS);
    }
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_SUBTREE_MOVE, bodies[_i]), DTKV_BAD_CHANGE);
    ck_assert_int_eq (kv_apply_text (&s_twin, PROTOCOL_SUBTREE_MOVE, bodies[_i]), DTKV_SUCCESS);
    ck_assert_int_eq (s_track (&s_kv, "a.b", 1), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_SUBTREE_MOVE, bodies[_i]), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_malformed_encoding_is_refused)
{
    static const char *const wrong[] = {
        "\x81\xa1x",             // The index is missing.
        "\x81\xa1x\x0a",         // It is above the snapshot's.
        "\x81\xa0\x01",          // The path is empty.
        "\x82\xa1x\x01\xa1x\x02" // A path comes twice.
    };
    dtkv_tree_t tree = {0};
    msgpack_slice_t encoded = {(const uint8_t *) wrong[_i], strlen (wrong[_i])};
    ck_assert (!dtkv_tracks_read (&tree, &encoded, 9));
    dtkv_tracks_destroy (&tree);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("tracks");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, the_index_is_that_of_the_last_change_on_every_replica, 0, SEEDS);
    tcase_add_loop_test (tcase, a_quiet_subtree_can_be_read_before_the_history_begins, 0, 2);
    tcase_add_test (tcase, a_jump_of_the_index_counts_as_a_change);
    tcase_add_test (tcase, tracking_is_idempotent_limited_and_can_be_stopped);
    tcase_add_test (tcase, a_group_below_the_level_tells_nothing);
    tcase_add_loop_test (tcase, no_mount_point_comes_at_above_or_below_a_tracked_path, 0, 3);
    tcase_add_loop_test (tcase, no_move_begins_at_above_or_below_a_tracked_path, 0, 3);
    tcase_add_loop_test (tcase, a_malformed_encoding_is_refused, 0, 4);
    Suite *suite = suite_create ("dtkv_tracks");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
