// Kept versions move with the subtree "a", between the groups 1 and 2.

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_operation.h"

#define ASK(group, operation, ...) s_ask (group, PROTOCOL_##operation, __VA_ARGS__)
#define EXPECT(group, operation, code, ...)                                                        \
    ck_assert_int_eq (ASK (group, operation, __VA_ARGS__), DTKV_##code)

enum { SEEDS = 26 };

static kv_move_t s_groups;
static kv_fixture_t *s_from;
static kv_fixture_t *s_to;
static uint64_t s_token; // Of the latest move, and of its attempt.
static dtkv_export_progress_t s_progress;
static dt_random_t s_random;

static __attribute__ ((format (printf, 3, 4))) int s_ask (kv_fixture_t *group, uint16_t operation,
                                                          const char *format, ...)
{
    char body[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return protocol_is (operation, PROTOCOL_KIND_WRITE) ? kv_apply_text (group, operation, body)
                                                        : kv_read_text (group, operation, body);
}

static void s_setup (void)
{
    kv_move_init (&s_groups, &DTKV_LIMITS_DEFAULT);
    s_from = &s_groups.source;
    s_to = &s_groups.target;
    dtkv_store_tell_level (s_from->store, DT_LEVEL_CORRECTIONS);
    dtkv_store_tell_level (s_to->store, DT_LEVEL_CORRECTIONS);
    s_token = 0;
}

static void s_teardown (void)
{
    kv_move_deinit (&s_groups);
}

static unsigned s_below (unsigned bound)
{
    return (unsigned) dt_random_below (&s_random, bound);
}

static const dtkv_tree_t *s_tree (const kv_fixture_t *group)
{
    return dtkv_store_tree (group->store);
}

typedef struct {
    uint64_t count, digest;
} s_rows_t;

// Without the jumps of the group's index that the visible scopes have noted.
static s_rows_t s_sum_rows (const kv_fixture_t *group)
{
    const dtkv_versions_t *versions = s_tree (group)->versions;
    s_rows_t rows = {versions ? versions->rows.order.nodes : 0, dtkv_versions_digest (versions)};
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (versions, NULL, 0, &scope); has;
         has = dtkv_scope_next (versions, 0, &scope)) {
        for (const dtkv_row_t *skip = NULL;
             (skip = dtkv_scope_next_skip (versions, &scope, skip));) {
            rows.count--;
            rows.digest -= skip->digest;
        }
    }
    return rows;
}

static uint64_t s_rows (const kv_fixture_t *group)
{
    return s_sum_rows (group).count;
}

static uint64_t s_used (const kv_fixture_t *group)
{
    return dtkv_versions_bytes (s_tree (group)->versions, NULL, 0);
}

static void s_pass (kv_fixture_t *group, uint64_t ms)
{
    kv_clock (group, dtkv_store_cluster_time_ms (group->store) + ms);
}

static dtkv_subtree_groups_t s_route (void)
{
    return s_from == &s_groups.source ? (dtkv_subtree_groups_t){KV_SOURCE, KV_TARGET, 0}
                                      : (dtkv_subtree_groups_t){KV_TARGET, KV_SOURCE, KV_SOURCE};
}

static int s_step (kv_fixture_t *group, dtkv_step_t step)
{
    step.token = step.attempt = s_token;
    step.groups = s_route ();
    step.groups.holder = step.kind == DTKV_STEP_FINISH ? 0 : step.groups.holder;
    step.path = (msgpack_slice_t){(const uint8_t *) "a", 1};
    dt_buffer_clear (&group->body);
    dtkv_step_write (&step, &group->body);
    return kv_apply (group, DTKV_STEP);
}

#define STEP(group, ...) ck_assert_int_eq (s_step (group, (dtkv_step_t){__VA_ARGS__}), 0)

// Each slice is bounded, and the state between two can be restored.
static void s_purge (kv_fixture_t *group)
{
    while (s_tree (group)->hidden.top) {
        const uint64_t before = s_rows (group);
        s_pass (group, 10);
        ck_assert_uint_le (before - s_rows (group), 1100);
        kv_move_check_snapshot (group->store);
    }
}

static void s_open (void)
{
    STEP (s_from, .kind = DTKV_STEP_RESTART);
    STEP (s_to, .kind = DTKV_STEP_OPEN);
    dtkv_export_begin (dtkv_store_mover (s_from->store), s_token);
}

static void s_begin (void)
{
    EXPECT (s_from, SUBTREE_MOVE, SUCCESS, "['a' %u %u %" PRIu64 "]", s_route ().target,
            s_route ().holder, ++s_token);
    s_open ();
}

static void s_discard (void)
{
    STEP (s_to, .kind = DTKV_STEP_DISCARD, .page = s_tree (s_to)->migration->arrival.pages);
    s_purge (s_to);
}

// Make a page in the target's body. False if the copy has to begin again.
static bool s_make_page (size_t bytes_max)
{
    dt_buffer_clear (&s_to->body);
    return dtkv_export_next (dtkv_store_mover (s_from->store), s_token, 0, bytes_max, &s_to->body,
                             &s_progress);
}

static void s_page (size_t bytes_max)
{
    while (!s_make_page (bytes_max)) {
        s_discard ();
        s_open ();
    }
    // The last key may come with the directories above it.
    ck_assert_uint_le (s_to->body.bytes, bytes_max + 600);
    ck_assert (s_progress.is_empty || kv_apply (s_to, DTKV_STEP) == 0);
}

static void s_freeze (void)
{
    do {
        STEP (s_from, .kind = DTKV_STEP_FREEZE);
        s_page (4096);
    } while (s_progress.frozen_index == 0);
}

// Afterwards, the two groups have changed roles.
static void s_switch (void)
{
    const dtkv_departure_t *departure = &s_tree (s_from)->migration->departure;
    STEP (s_from, .kind = DTKV_STEP_SWITCH, .frozen_index = s_progress.frozen_index);
    kv_move_check_snapshot (s_from->store);
    kv_move_check_snapshot (s_to->store);
    STEP (s_to, .kind = DTKV_STEP_ATTACH, .source_index = departure->switch_index,
          .frozen_index = departure->frozen_index);
    STEP (s_from, .kind = DTKV_STEP_FINISH);
    kv_fixture_t *left = s_from;
    s_from = s_to;
    s_to = left;
}

static void s_move (void)
{
    s_begin ();
    s_freeze ();
    s_switch ();
    s_purge (s_to);
}

static void s_add_answer (kv_fixture_t *group, int code, dt_buffer_t *out)
{
    dt_buffer_printf (out, "%d %s\n", code, kv_reply (group));
}

// What a group says about the versions at and below a path, up to an index.
static void s_describe (kv_fixture_t *group, const char *top, uint64_t index, dt_buffer_t *out)
{
    static const char *const below[] = {"", ".s", ".s.x", ".t"};
    dt_buffer_clear (out);
    s_add_answer (group, ASK (group, VERSIONS_LIST, "['%s']", top), out);
    for (size_t i = 0; i < sizeof below / sizeof *below; i++) {
        s_add_answer (group, ASK (group, VERSIONS_LOG, "['%s%s']", top, below[i]), out);
        // A group starts its range at a multiple of this, and refuses the indexes that it has skipped.
        const uint64_t given_out = index % (PROTOCOL_INDEX_ROUND / 4);
        for (uint64_t back = 0; back < given_out && back < 300; back += 1 + back / 4) {
            s_add_answer (group,
                          ASK (group, VERSIONS_DIFF, "['%s%s' %" PRIu64 " %d]", top, below[i],
                               index - back, (int) back % 2 + 4),
                          out);
        }
    }
    dt_buffer_append (out, "", 1);
}

static void s_expect_same (kv_fixture_t *group, const char *top, uint64_t index,
                           const dt_buffer_t *before)
{
    dt_buffer_t after = {0};
    s_describe (group, top, index, &after);
    ck_assert (strcmp ((const char *) before->data, (const char *) after.data) == 0);
    dt_buffer_deinit (&after);
}

static void s_change (unsigned count)
{
    static const char *const scopes[] = {"a", "a.s", "a.t", "a.s.x"};
    for (; count > 0; count--) {
        const char *scope = scopes[s_below (4)];
        const unsigned choice = s_below (100);
        if (choice < 4) {
            (void) ASK (s_from, VERSIONS_SET, "['%s' %u %u]", scope, s_below (5),
                        s_below (2) * 2000);
        } else if (choice < 6) {
            (void) ASK (s_from, VERSIONS_FORGET, "['%s']", scope);
        } else if (choice < 10) {
            (void) ASK (s_from, MOVE, "['a.s.%u' 'a.t.%u']", s_below (4), s_below (4));
        } else if (choice < 14) {
            (void) ASK (s_from, REMOVE, "['%s' 4]", scopes[1 + s_below (3)]);
        } else if (choice < 20) {
            s_pass (s_from, 300);
        } else {
            (void) ASK (s_from, PUT, "['%s.%u' '%u' 1]", scope, s_below (4), s_below (1000));
        }
    }
}

static void s_copy_while_changing (void)
{
    const uint64_t used = s_used (s_to);
    s_begin ();
    for (unsigned pages = s_below (40); pages > 0; pages--) {
        s_change (s_below (8));
        s_page (1 + s_below (600));
        s_pass (s_to, s_below (3000));
        EXPECT (s_to, VERSIONS_LOG, MOVED, "['a.s']");
        ck_assert_uint_eq (s_used (s_to), used);
        kv_move_check_snapshot (s_to->store);
    }
}

START_TEST (the_target_gives_the_same_answers_there_and_back)
{
    dt_random_init (&s_random, (uint64_t) _i);
    // These scopes of the two groups have the same id.
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['%s' 3 0]", _i % 2 ? "a" : "a.s");
    EXPECT (s_to, VERSIONS_SET, SUCCESS, "['b' 9 0]");
    for (unsigned i = s_below (400); i > 0; i--) {
        EXPECT (s_to, PUT, SUCCESS, "['b.%u' 'own' 1]", i);
    }
    const uint64_t own_index = dtkv_store_applied_index (s_to->store);
    const uint64_t own_rows = s_rows (s_to);
    dt_buffer_t own = {0};
    dt_buffer_t moved = {0};
    s_describe (s_to, "b", own_index, &own);
    EXPECT (s_from, MKDIR, SUCCESS, "['a']");
    for (int round = 0; round < 2; round++) {
        s_change (100);
        const uint64_t rows = s_rows (s_to);
        ck_assert_uint_eq (rows, round == 0 ? own_rows : 0);
        s_copy_while_changing ();
        EXPECT (s_from, SUBTREE_CANCEL, SUCCESS, "[%" PRIu64 "]", s_token);
        s_discard ();
        ck_assert_uint_eq (s_rows (s_to), rows);

        s_copy_while_changing ();
        s_freeze ();
        s_pass (s_from, DTKV_FREEZE_MS - 1);
        const uint64_t index = dtkv_store_applied_index (s_from->store);
        const uint64_t used = s_used (s_from) + s_used (s_to);
        s_describe (s_from, "a", index, &moved);
        s_switch ();
        s_expect_same (s_from, "a", index, &moved);
        ck_assert_uint_eq (s_used (s_from) + s_used (s_to), used);
        s_purge (s_to);
        s_expect_same (&s_groups.target, "b", own_index, &own);
    }
    ck_assert_uint_eq (s_rows (s_to), own_rows);
    dt_buffer_deinit (&own);
    dt_buffer_deinit (&moved);
}
END_TEST

static uint64_t s_count_versions (const kv_fixture_t *group)
{
    dtkv_scope_t scope;
    ck_assert (dtkv_scope_first (s_tree (group)->versions, (const uint8_t *) "a", 1, &scope));
    return scope.versions;
}

// The target's clock is behind the age of the first write, or far ahead of the source's.
START_TEST (a_version_keeps_its_age)
{
    s_pass (s_to, _i % 2 ? 900000 : 1);
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 0 60000]");
    EXPECT (s_from, MKDIR, SUCCESS, "['a']");
    s_pass (s_from, 50000);
    EXPECT (s_from, PUT, SUCCESS, "['a.k' 'v']");
    s_move ();
    if (_i < 2) {
        const uint64_t now_ms = dtkv_store_cluster_time_ms (s_from->store);
        ck_assert_uint_eq (dtkv_store_due_ms (s_from->store), now_ms + 10000);
        s_pass (s_from, 9999);
        ck_assert_uint_eq (s_count_versions (s_from), 2);
        s_pass (s_from, 1);
    } else {
        EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 0 1000]");
    }
    ck_assert_uint_eq (s_count_versions (s_from), 1);
}
END_TEST

START_TEST (an_index_of_another_group_is_refused_after_a_snapshot)
{
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 5 0]");
    EXPECT (s_to, VERSIONS_SET, SUCCESS, "['b' 5 0]");
    uint64_t own[2], foreign[2];
    for (int i = 0; i < 2; i++) {
        (void) ASK (s_from, PUT, "['a.k' '%d' 1]", i);
        own[i] = s_from->outcome.index;
        s_move ();
        foreign[i] = dtkv_store_applied_index (s_to->store);
    }
    dt_buffer_t stream = {0};
    for (kv_fixture_t *group = &s_groups.source; group <= &s_groups.target; group++) {
        dt_buffer_clear (&stream);
        kv_snapshot (group->store, 4096, &stream);
        dtkv_store_destroy (&group->store);
        ck_assert_int_eq (kv_restore (&stream, 4096, &DTKV_LIMITS_DEFAULT, &group->store), 0);
    }
    dt_buffer_deinit (&stream);
    for (int i = 0; i < 2; i++) {
        EXPECT (s_from, VERSIONS_DIFF, SUCCESS, "['a' %" PRIu64 "]", own[i]);
        EXPECT (s_from, VERSIONS_DIFF, COMPACTED, "['a' %" PRIu64 "]", foreign[i]);
        EXPECT (s_from, GET_AT, COMPACTED, "['a.k' %" PRIu64 "]", foreign[i]);
    }
    EXPECT (s_to, VERSIONS_DIFF, COMPACTED, "['b' 1000]");
}
END_TEST

START_TEST (trimming_pauses_for_the_switch_and_goes_on_in_the_target)
{
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 5000 0]");
    for (int i = 0; i < 4000; i++) {
        (void) ASK (s_from, PUT, "['a.k' '%d' 1]", i);
    }
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 1 0]");
    s_begin ();
    s_freeze ();
    const uint64_t count = s_count_versions (s_from);
    ck_assert_uint_gt (count, 2000);
    s_pass (s_from, 1);
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['other' 1 0]");
    EXPECT (s_from, VERSIONS_SET, BUSY, "['a' 0 0]");
    EXPECT (s_from, VERSIONS_FORGET, BUSY, "['a.k']");
    ck_assert_uint_eq (s_count_versions (s_from), count);
    s_switch ();
    s_purge (s_to);
    ck_assert_uint_eq (s_rows (s_to), 1);
    while (dtkv_store_due_ms (s_from->store) != UINT64_MAX) {
        s_pass (s_from, 1);
    }
    ck_assert_uint_eq (s_count_versions (s_from), 2);
}
END_TEST

START_TEST (versions_can_be_turned_on_during_the_copy_but_not_above_it)
{
    EXPECT (s_from, PUT, SUCCESS, "['a.k' 'old' 1]");
    s_begin ();
    s_page (4096);
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 5 0]");
    (void) ASK (s_from, PUT, "['a.k' 'new']");
    s_freeze ();
    s_switch ();
    ck_assert_uint_eq (s_count_versions (s_from), 1);

    s_purge (s_to);
    EXPECT (s_from, MKDIR, SUCCESS, "['c.d' 1]");
    EXPECT (s_from, SUBTREE_MOVE, SUCCESS, "['c.d' 3 0 9]");
    EXPECT (s_from, VERSIONS_SET, MOUNT_POINT, "['c' 5 0]");
}
END_TEST

START_TEST (both_groups_need_the_level_and_the_target_needs_room)
{
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a' 5 0]");
    EXPECT (s_from, MKDIR, SUCCESS, "['a']");
    dtkv_store_tell_level (s_from->store, DT_LEVEL_CORRECTIONS - 1);
    EXPECT (s_from, SUBTREE_MOVE, BAD_CHANGE, "['a' 2 0 9]");
    dtkv_store_tell_level (s_from->store, DT_LEVEL_CORRECTIONS);
    dtkv_store_tell_level (s_to->store, DT_LEVEL_CORRECTIONS - 1);
    for (int i = 0; i < DTKV_SCOPES_MAX; i++) {
        EXPECT (s_to, VERSIONS_SET, SUCCESS, "['s%d' 1 0]", i);
    }
    s_begin ();
    ck_assert (s_make_page (4096));
    dt_buffer_t page = {0};
    dt_buffer_append (&page, s_to->body.data, s_to->body.bytes);
    ck_assert_int_eq (kv_apply (s_to, DTKV_STEP), DTKV_CLIENT_REQ_ERROR);
    dtkv_store_tell_level (s_to->store, DT_LEVEL_CORRECTIONS);
    dtkv_buffer_set (&s_to->body, page.data, page.bytes);
    ck_assert_int_eq (kv_apply (s_to, DTKV_STEP), DTKV_BAD_CHANGE);
    EXPECT (s_to, VERSIONS_SET, SUCCESS, "['s0' 0 0]");
    dtkv_buffer_set (&s_to->body, page.data, page.bytes);
    ck_assert_int_eq (kv_apply (s_to, DTKV_STEP), DTKV_SUCCESS);
    EXPECT (s_to, VERSIONS_SET, OVER_QUOTA, "['s0' 1 0]");
    dt_buffer_deinit (&page);
}
END_TEST

START_TEST (a_damaged_page_leaves_no_row_behind)
{
    EXPECT (s_to, VERSIONS_SET, SUCCESS, "['b' 5 0]");
    EXPECT (s_to, PUT, SUCCESS, "['b.k' 'v' 1]");
    const uint64_t digest = dtkv_versions_digest (s_tree (s_to)->versions);
    EXPECT (s_from, VERSIONS_SET, SUCCESS, "['a.s' 5 0]");
    EXPECT (s_from, PUT, SUCCESS, "['a.s' 'v' 1]");
    s_begin ();
    ck_assert (s_make_page (4096));
    dt_buffer_t page = {0};
    dt_buffer_append (&page, s_to->body.data, s_to->body.bytes);
    dtkv_step_t step;
    ck_assert (dtkv_step_read (&step, (msgpack_slice_t){page.data, page.bytes}));
    uint8_t *records = page.data + (step.data.data - page.data);
    for (size_t bit = 0; bit < 8 * step.data.bytes; bit++) {
        ck_assert_ptr_nonnull (records);
        records[bit / 8] ^= (uint8_t) (1 << bit % 8);
        (void) s_step (s_to, step);
        records[bit / 8] ^= (uint8_t) (1 << bit % 8);
        kv_move_check_snapshot (s_to->store);
        s_discard ();
        ck_assert_uint_eq (s_sum_rows (s_to).digest, digest);
        STEP (s_to, .kind = DTKV_STEP_OPEN);
    }
    dt_buffer_deinit (&page);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("move");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, the_target_gives_the_same_answers_there_and_back, 0, SEEDS);
    tcase_add_loop_test (tcase, a_version_keeps_its_age, 0, 4);
    tcase_add_test (tcase, an_index_of_another_group_is_refused_after_a_snapshot);
    tcase_add_test (tcase, trimming_pauses_for_the_switch_and_goes_on_in_the_target);
    tcase_add_test (tcase, versions_can_be_turned_on_during_the_copy_but_not_above_it);
    tcase_add_test (tcase, both_groups_need_the_level_and_the_target_needs_room);
    tcase_add_test (tcase, a_damaged_page_leaves_no_row_behind);
    Suite *suite = suite_create ("dtkv_versions_move");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
