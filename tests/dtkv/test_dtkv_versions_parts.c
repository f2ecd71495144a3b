// The subtree "a" keeps versions while "a.s" moves to group 2 and back. A twin has the same history in one
// group. The test asks the groups as a client does, and compares their answers with the twin's.

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define ASK(group, operation, ...) s_ask (group, PROTOCOL_##operation, __VA_ARGS__)
#define EXPECT(group, operation, code, ...)                                                        \
    ck_assert_int_eq (ASK (group, operation, __VA_ARGS__), DTKV_##code)

enum { SEEDS = 24, WRITES_MAX = 400, CHANGES_MAX = 2000, LOST = 1 << 15 };

static cross_world_t *s_world;
static kv_fixture_t s_twin;
static kv_fixture_t *s_top, *s_other;
static uint32_t s_holder; // The group that has "a.s".
static uint64_t s_token;
static dt_random_t s_random;
static uint64_t s_index; // Of the latest write, as its client was told.
static struct {
    uint64_t twin, real;
} s_writes[WRITES_MAX];
static size_t s_count;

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

static unsigned s_below (unsigned bound)
{
    return (unsigned) dt_random_below (&s_random, bound);
}

static const dtkv_tree_t *s_tree (const kv_fixture_t *group)
{
    return dtkv_store_tree (group->store);
}

static void s_on_effect (cross_world_t *world, cross_call_t *call)
{
    s_index = world->groups[call->home].outcome.index;
}

static void s_tick (void)
{
    s_top->context.wall_ms = s_other->context.wall_ms = ++s_twin.context.wall_ms;
}

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_world->on_effect = s_on_effect;
    s_top = &s_world->groups[1];
    s_other = &s_world->groups[2];
    kv_fixture_init (&s_twin, &DTKV_LIMITS_DEFAULT);
    dtkv_store_tell_level (s_twin.store, DT_LEVEL_CORRECTIONS);
    EXPECT (&s_twin, MKDIR, SUCCESS, "['a']");
    s_twin.context.wall_ms = 5000;
    s_holder = 1;
    s_token = s_count = 0;
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
    kv_fixture_deinit (&s_twin);
}

static __attribute__ ((format (printf, 2, 3))) void s_write (uint16_t operation, const char *format,
                                                             ...)
{
    char body[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    s_tick ();
    ck_assert_int_eq (cross_world_do (s_world, operation, body),
                      kv_apply_text (&s_twin, operation, body));
    ck_assert_uint_lt (s_count, WRITES_MAX);
    s_writes[s_count].twin = s_twin.outcome.index;
    s_writes[s_count++].real = s_index;
}

static void s_keep (unsigned count)
{
    s_write (PROTOCOL_VERSIONS_SET, "['a' %u 0]", count);
    s_write (PROTOCOL_MKDIR, "['a.s']");
}

static void s_change (unsigned count)
{
    static const char *const directories[] = {"a", "a.s", "a.s.x", "a.t"};
    for (; count > 0; count--) {
        const char *directory = directories[s_below (4)];
        const unsigned choice = s_below (10), one = s_below (3), other = s_below (3),
                       value = s_below (1000);
        if (choice < 2) {
            s_write (PROTOCOL_BATCH_PUT, "[[['a.%u' '%u'] ['a.s.%u' '%u']] 1]", one, value, other,
                     value);
        } else if (choice < 3) {
            s_write (PROTOCOL_MOVE, "['a.s.%u' 'a.%u']", one, other);
        } else if (choice < 4) {
            s_write (PROTOCOL_REMOVE, "['%s' 4]", directories[2 + one % 2]);
        } else if (choice < 5) {
            s_write (PROTOCOL_REMOVE, "['%s.%u']", directory, one);
        } else {
            s_write (PROTOCOL_PUT, "['%s.%u' '%u' 1]", directory, one, value);
        }
    }
}

// --- moves -----------------------------------------------------------------------------------------

static kv_fixture_t *s_source (void)
{
    return &s_world->groups[s_holder];
}

static kv_fixture_t *s_target (void)
{
    return &s_world->groups[3 - s_holder];
}

static void s_step (kv_fixture_t *group, dtkv_step_t step)
{
    step.token = step.attempt = s_token;
    step.groups = (dtkv_subtree_groups_t){s_holder, 3 - s_holder,
                                          s_holder == 2 && step.kind != DTKV_STEP_FINISH};
    step.path = (msgpack_slice_t){(const uint8_t *) "a.s", 3};
    dt_buffer_clear (&group->body);
    dtkv_step_write (&step, &group->body);
    ck_assert_msg (kv_apply (group, DTKV_STEP) == 0, "step %u: %s", step.kind,
                   dtkv_store_why (group->store));
}

static dtkv_export_progress_t s_page (size_t bytes_max)
{
    dtkv_export_progress_t progress;
    dt_buffer_clear (&s_target ()->body);
    ck_assert (dtkv_export_next (dtkv_store_mover (s_source ()->store), s_token, 0, bytes_max,
                                 &s_target ()->body, &progress));
    ck_assert (progress.is_empty || kv_apply (s_target (), DTKV_STEP) == 0);
    return progress;
}

static void s_begin (void)
{
    EXPECT (s_source (), SUBTREE_MOVE, SUCCESS, "['a.s' %u %u %" PRIu64 "]", 3 - s_holder,
            s_holder == 2, ++s_token);
    s_step (s_source (), (dtkv_step_t){.kind = DTKV_STEP_RESTART});
    s_step (s_target (), (dtkv_step_t){.kind = DTKV_STEP_OPEN});
    dtkv_export_begin (dtkv_store_mover (s_source ()->store), s_token);
}

static uint64_t s_freeze (void)
{
    dtkv_export_progress_t progress = {0};
    while (progress.frozen_index == 0) {
        s_step (s_source (), (dtkv_step_t){.kind = DTKV_STEP_FREEZE});
        progress = s_page (4096);
    }
    return progress.frozen_index;
}

static void s_finish (void)
{
    const dtkv_departure_t *departure = &s_tree (s_source ())->migration->departure;
    s_step (s_source (), (dtkv_step_t){.kind = DTKV_STEP_SWITCH, .frozen_index = s_freeze ()});
    s_step (s_target (), (dtkv_step_t){.kind = DTKV_STEP_ATTACH,
                                       .source_index = departure->switch_index,
                                       .frozen_index = departure->frozen_index});
    s_step (s_source (), (dtkv_step_t){.kind = DTKV_STEP_FINISH});
    s_holder = 3 - s_holder;
}

static void s_purge (kv_fixture_t *group)
{
    while (s_tree (group)->hidden.top) {
        kv_clock (group, dtkv_store_cluster_time_ms (group->store) + 10);
    }
}

static void s_move (void)
{
    s_begin ();
    s_finish ();
    s_purge (s_target ());
}

// --- comparing -------------------------------------------------------------------------------------

typedef struct {
    uint64_t stamp, index, content;
} s_change_t;

typedef struct {
    s_change_t items[CHANGES_MAX];
    size_t count;
} s_log_t;

static msgpack_cursor_t s_reply (const kv_fixture_t *group)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (group->reply.data, group->reply.bytes);
    (void) msgpack_cursor_array (&cursor);
    return cursor;
}

// The hash of the next objects.
static uint64_t s_hash (msgpack_cursor_t *cursor, unsigned objects)
{
    const uint8_t *start = cursor->place;
    for (; objects > 0; objects--) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    }
    return dt_hash64 (start, (size_t) (cursor->place - start), 0);
}

static void s_read_log (kv_fixture_t *group, const char *path, bool has_parts, s_log_t *log)
{
    EXPECT (group, VERSIONS_LOG, SUCCESS, "['%s' 0 nil %d]", path, has_parts);
    msgpack_cursor_t cursor = s_reply (group);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        ck_assert_uint_lt (log->count, CHANGES_MAX);
        s_change_t *change = &log->items[log->count++];
        const bool has_stamp = msgpack_cursor_array (&cursor) > 10;
        change->index = msgpack_cursor_uint (&cursor);
        change->content = s_hash (&cursor, 1); // The time.
        (void) s_hash (&cursor, 4);
        change->content += s_hash (&cursor, 4);
        change->stamp = has_stamp ? msgpack_cursor_uint (&cursor) : change->index;
    }
    ck_assert_uint_eq (msgpack_cursor_uint (&cursor), 0);
}

static int s_order (const void *one, const void *other)
{
    const s_change_t *a = one, *b = other;
    return a->stamp != b->stamp ? (a->stamp < b->stamp) - (a->stamp > b->stamp)
                                : (a->content > b->content) - (a->content < b->content);
}

static void s_compare_logs (void)
{
    static s_log_t twin, real;
    twin.count = real.count = 0;
    s_read_log (&s_twin, "a", false, &twin);
    s_read_log (s_top, "a", s_holder == 2, &real);
    if (s_holder == 2) {
        s_read_log (s_other, "a.s", true, &real);
    }
    qsort (twin.items, twin.count, sizeof *twin.items, s_order);
    qsort (real.items, real.count, sizeof *real.items, s_order);
    ck_assert_uint_eq (real.count, twin.count);
    for (size_t i = 0, write = s_count - 1; i < twin.count; i++) {
        while (s_writes[write].twin != twin.items[i].index) {
            write--;
        }
        ck_assert (real.items[i].content == twin.items[i].content);
        ck_assert (real.items[i].index == s_writes[write].real);
        ck_assert (i == 0 || (real.items[i].stamp == real.items[i - 1].stamp) ==
                                 (twin.items[i].stamp == twin.items[i - 1].stamp));
    }
}

typedef struct {
    int code;
    uint64_t known; // The sum of the hashes of the paths that go back, with their earlier states.
    unsigned lost;
} s_diff_t;

static void s_add_diff (s_diff_t *diff, const kv_fixture_t *group, int code)
{
    diff->code = diff->code ? diff->code : code;
    msgpack_cursor_t cursor = s_reply (group);
    for (uint32_t left = code ? 0 : msgpack_cursor_array (&cursor); left > 0; left--) {
        (void) msgpack_cursor_array (&cursor);
        msgpack_cursor_t before = cursor;
        const uint64_t hash = s_hash (&cursor, 3);
        (void) s_hash (&cursor, 1);
        (void) s_hash (&before, 2);
        const bool is_lost = !msgpack_cursor_take_nil (&before) && msgpack_cursor_array (&before) &&
                             msgpack_cursor_uint (&before) == LOST;
        diff->lost += is_lost;
        diff->known += is_lost ? 0 : hash;
    }
}

static protocol_moment_t s_ask_moment (kv_fixture_t *group, const char *path, uint64_t index)
{
    EXPECT (group, VERSIONS_LOG, SUCCESS, "['%s' %" PRIu64 " nil 2]", path, index);
    msgpack_cursor_t cursor = s_reply (group);
    protocol_moment_t moment = {.kind = msgpack_cursor_uint (&cursor)};
    moment.least = msgpack_cursor_uint (&cursor);
    moment.most = msgpack_cursor_uint (&cursor);
    (void) msgpack_cursor_uint (&cursor);
    msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    moment.early_ms = msgpack_cursor_uint (&cursor);
    moment.late_ms = msgpack_cursor_uint (&cursor);
    return moment;
}

static s_diff_t s_real_diff (uint64_t index, int mode)
{
    s_diff_t diff = {0};
    if (s_holder == 1) {
        s_add_diff (&diff, s_top, ASK (s_top, VERSIONS_DIFF, "['a' %" PRIu64 " %d]", index, mode));
        return diff;
    }
    const protocol_moment_t first = s_ask_moment (s_top, "a", index);
    const protocol_moment_t moment =
        protocol_moment_join (first, s_ask_moment (s_other, "a.s", index));
    for (kv_fixture_t *group = s_top; group <= s_other; group++) {
        s_add_diff (&diff, group,
                    ASK (group, VERSIONS_DIFF,
                         "['%s' %" PRIu64 " %d nil 1 %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64
                         " %" PRIu64 "]",
                         group == s_top ? "a" : "a.s", index, mode, moment.kind, moment.least,
                         moment.most, moment.early_ms, moment.late_ms));
    }
    return diff;
}

// An undo reports every unknown key where the write may have lost a change. So it may report other keys
// than the twin, but never none if the twin reports some.
static void s_compare (bool trims)
{
    s_compare_logs ();
    const dtkv_versions_t *versions = s_tree (&s_twin)->versions;
    dtkv_scope_t scope;
    ck_assert (dtkv_scope_first (versions, NULL, 0, &scope));
    for (size_t i = 0; i < s_count; i++) {
        for (int mode = 4; mode <= 5 && dtkv_scope_write (versions, &scope, s_writes[i].twin);
             mode++) {
            s_diff_t twin = {0};
            s_add_diff (
                &twin, &s_twin,
                ASK (&s_twin, VERSIONS_DIFF, "['a' %" PRIu64 " %d]", s_writes[i].twin, mode));
            const s_diff_t real = s_real_diff (s_writes[i].real, mode);
            ck_assert_msg (real.code == twin.code &&
                               (twin.code || (real.known == twin.known &&
                                              (real.lost == twin.lost ||
                                               (trims && mode == 5 && real.lost > 0)))),
                           "write %zu, mode %d: code %d for %d, lost %u for %u", i, mode, real.code,
                           twin.code, real.lost, twin.lost);
        }
    }
}

static void s_copy_while_changing (bool trims)
{
    s_begin ();
    for (unsigned pages = s_below (12); pages > 0; pages--) {
        s_change (s_below (4));
        (void) s_page (1 + s_below (900));
    }
    kv_move_check_snapshot (s_target ()->store);
    s_compare (trims);
}

START_TEST (the_groups_answer_as_one_group_does)
{
    const bool trims = _i % 2;
    dt_random_init (&s_random, (uint64_t) _i);
    s_keep (trims ? 3 : 1000);
    const dtkv_versions_t *left = NULL;
    for (int round = 0; round < 4; round++) {
        s_change (15);
        s_copy_while_changing (trims);
        EXPECT (s_source (), SUBTREE_CANCEL, SUCCESS, "[%" PRIu64 "]", s_token);
        s_step (s_target (), (dtkv_step_t){.kind = DTKV_STEP_DISCARD,
                                           .page = s_tree (s_target ())->migration->arrival.pages});
        s_purge (s_target ());
        s_copy_while_changing (trims);
        s_finish ();
        s_change (4);
        if (s_below (2)) {
            cross_world_reload (s_world, 1);
            cross_world_reload (s_world, 2);
        }
        s_compare (trims);
        s_purge (s_target ());
        s_compare (trims);
        left = s_tree (s_other)->versions;
    }
    ck_assert_uint_eq (dtkv_versions_memory (left), 0);
    EXPECT (s_top, VERSIONS_SET, SUCCESS, "['a' 0 0]");
    ck_assert_uint_eq (dtkv_versions_memory (s_tree (s_top)->versions), 0);
}
END_TEST

// The home's record, or its answer to the other group, has to bring the stamp.
START_TEST (a_transaction_is_one_write_although_its_coordinator_dies)
{
    s_keep (10);
    s_move ();
    s_other->context.wall_ms += 900;
    cross_world_send (
        s_world, 1,
        cross_world_call (s_world, PROTOCOL_BATCH_PUT, "[[['a.k' 'v'] ['a.s.k' 'v']]]"));
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    const uint64_t index = s_index;
    cross_world_kill (s_world, 1);
    cross_world_lose (s_world, cross_world_find (s_world, DTKV_CROSS_COMMIT), false);
    cross_world_reload (s_world, 1);
    for (int i = 0; _i == 1 && i < 100; i++) { // The other group is quicker to look for orphans.
        dtkv_holds_at (dtkv_store_visit_holds (s_top->store), 0)->quiet_rounds = 0;
        cross_world_search (s_world);
        cross_world_run (s_world, 0);
    }
    cross_world_settle (s_world);
    const protocol_moment_t top = s_ask_moment (s_top, "a", index);
    const protocol_moment_t part = s_ask_moment (s_other, "a.s", index);
    ck_assert_uint_eq (top.kind, PROTOCOL_MOMENT_WRITE);
    ck_assert_uint_eq (part.kind, PROTOCOL_MOMENT_WRITE);
    ck_assert_uint_eq (top.least, part.least);
}
END_TEST

// The versions of `%types` must stay in the order of its changes, so the transaction gets two stamps.
START_TEST (a_transaction_that_is_overtaken_at_the_types_is_not_undone_in_half)
{
    s_keep (10);
    s_move ();
    s_write (PROTOCOL_BATCH_PUT, "[[['a.k' '1'] ['a.s.x' '1'] ['a.s.y' '1']]]");
    s_write (PROTOCOL_PUT, "['a.s.%%types' '{\"number\":[\"x\",\"y\"]}']");
    s_tick ();
    cross_world_send (s_world, 1,
                      cross_world_call (s_world, PROTOCOL_BATCH_REMOVE, "[['a.k' 'a.s.x']]"));
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    const uint64_t index = s_index;
    s_tick ();
    EXPECT (s_other, REMOVE, SUCCESS, "['a.s.y']");
    cross_world_settle (s_world);
    static s_log_t log;
    log.count = 0;
    s_read_log (s_other, "a.s.%types", false, &log);
    ck_assert_uint_eq (log.items[0].index, index);
    ck_assert_int_eq (s_real_diff (index, 1).code, DTKV_CAS_MISMATCH);
}
END_TEST

START_TEST (no_group_answers_alone_for_more_than_it_has)
{
    s_keep (10);
    s_move ();
    EXPECT (s_top, VERSIONS_LOG, MOUNT_POINT, "['a']");
    EXPECT (s_top, VERSIONS_DIFF, MOUNT_POINT, "['a' %" PRIu64 "]", s_writes[1].real);
    EXPECT (s_top, VERSIONS_FORGET, MOUNT_POINT, "['a']");
    EXPECT (s_top, VERSIONS_SET, MOUNT_POINT, "['a' 0 0]");
    EXPECT (s_other, VERSIONS_SET, CAS_MISMATCH, "['a.s' 0 0]");
    EXPECT (s_other, VERSIONS_SET, CLIENT_REQ_ERROR, "['a.s' 0 0 2]");
    EXPECT (s_other, VERSIONS_LOG, SUCCESS, "['a.s']");
    EXPECT (s_top, VERSIONS_LOG, SUCCESS, "['a' 0 nil 1]");
    ck_assert_ptr_nonnull (strstr (kv_reply (s_top), "[\"a.s\"] 0 "));
}
END_TEST

// Without the history, only the kept writes before and after it tell when an index was current.
START_TEST (an_index_that_cannot_be_placed_is_refused)
{
    s_keep (10);
    s_move ();
    s_write (PROTOCOL_PUT, "['a.k' '1']");
    s_write (PROTOCOL_PUT, "['elsewhere' '1']");
    const uint64_t index = s_index;
    s_write (PROTOCOL_PUT, "['a.s.k' '1']");
    s_write (PROTOCOL_PUT, "['a.k' '2']");
    s_diff_t twin = {0};
    s_add_diff (&twin, &s_twin,
                ASK (&s_twin, VERSIONS_DIFF, "['a' %" PRIu64 "]", s_writes[s_count - 3].twin));
    ck_assert_uint_eq (s_real_diff (index, 0).known, twin.known);
    cross_world_reload (s_world, 1);
    ck_assert_int_eq (s_real_diff (index, 0).code, DTKV_COMPACTED);
}
END_TEST

// Returns false if the versions refuse the index of a write.
static bool s_is_exact (size_t write)
{
    s_diff_t twin = {0};
    s_add_diff (&twin, &s_twin,
                ASK (&s_twin, VERSIONS_DIFF, "['a' %" PRIu64 "]", s_writes[write].twin));
    const s_diff_t real = s_real_diff (s_writes[write].real, 0);
    ck_assert_msg (real.code ? real.code == DTKV_COMPACTED : real.known == twin.known, "write %zu",
                   write);
    return real.code == 0;
}

// For one write in either group, the clock is a day ahead or behind, or it stands still.
START_TEST (kept_states_are_exact_or_refused_after_a_clock_error)
{
    const uint64_t day_ms = 86400000, errors_ms[] = {day_ms, -day_ms, UINT64_MAX};
    static const char *const directories[] = {"a", "a.s"};
    s_twin.context.wall_ms = 10 * day_ms;
    s_keep (10);
    s_move ();
    const size_t first = s_count;
    for (int i = 0; i < 16; i++) {
        const uint64_t error_ms = i == 4 + _i % 2 ? errors_ms[_i / 2] : 0;
        s_twin.context.wall_ms += error_ms + (i == 10 ? 2 * day_ms : 0);
        s_write (PROTOCOL_PUT, "['%s.%d' 'v']", directories[i % 2], i);
        s_twin.context.wall_ms -= error_ms;
    }
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < 16; i++) {
            const bool is_exact = s_is_exact (first + i);
            ck_assert_msg (is_exact || i < 12, "write %zu", i);
        }
        cross_world_reload (s_world, 1);
        cross_world_reload (s_world, 2);
    }
}
END_TEST

START_TEST (a_change_of_the_setting_or_an_erasure_needs_another_page)
{
    s_keep (10);
    s_write (PROTOCOL_PUT, "['a.s.k' 'secret']");
    s_write (PROTOCOL_PUT, "['a.s.k' 'new']");
    s_begin ();
    const uint64_t frozen_index = s_freeze ();
    s_write (PROTOCOL_PUT, "['a.k' 'beside']");
    ck_assert_uint_eq (s_tree (s_top)->migration->departure.frozen_index, frozen_index);
    s_write (_i ? PROTOCOL_VERSIONS_FORGET : PROTOCOL_VERSIONS_SET, _i ? "['a']" : "['a' 7 0]");
    ck_assert_uint_gt (s_tree (s_top)->migration->departure.frozen_index, frozen_index);
    s_finish ();
    s_compare (false);
    EXPECT (s_other, VERSIONS_LIST, SUCCESS, "['a.s']");
    ck_assert_ptr_nonnull (strstr (kv_reply (s_other), _i ? "\"a\" 10 0" : "\"a\" 7 0"));
}
END_TEST

START_TEST (versions_expire_in_a_part_and_after_it_has_come_back)
{
    s_write (PROTOCOL_VERSIONS_SET, "['a' 0 5000]");
    s_write (PROTOCOL_PUT, "['a.s.k' '1' 1]");
    s_move ();
    s_write (PROTOCOL_PUT, "['a.s.k' '2']");
    if (_i) {
        s_move ();
    }
    kv_fixture_t *group = s_source ();
    kv_clock (group, dtkv_store_due_ms (group->store) + 1000);
    dtkv_scope_t scope;
    ck_assert (dtkv_scope_first (s_tree (group)->versions, NULL, 0, &scope));
    ck_assert_uint_eq (scope.versions + scope.bytes, 0);
    ck_assert_int_eq (s_real_diff (s_writes[1].real, 0).code, DTKV_COMPACTED);
    ck_assert_int_eq (s_real_diff (s_writes[2].real, 0).code, 0);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("parts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, the_groups_answer_as_one_group_does, 0, SEEDS);
    tcase_add_loop_test (tcase, a_transaction_is_one_write_although_its_coordinator_dies, 0, 2);
    tcase_add_test (tcase, a_transaction_that_is_overtaken_at_the_types_is_not_undone_in_half);
    tcase_add_test (tcase, no_group_answers_alone_for_more_than_it_has);
    tcase_add_loop_test (tcase, kept_states_are_exact_or_refused_after_a_clock_error, 0, 6);
    tcase_add_test (tcase, an_index_that_cannot_be_placed_is_refused);
    tcase_add_loop_test (tcase, a_change_of_the_setting_or_an_erasure_needs_another_page, 0, 2);
    tcase_add_loop_test (tcase, versions_expire_in_a_part_and_after_it_has_come_back, 0, 2);
    Suite *suite = suite_create ("dtkv_versions_parts");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
