// A range or subtree that is removed at once leaves the same state as one that is removed key by key.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/tree/dtkv_history_mirror.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { NAMES = 3000, STEPS = 150, SEEDS = 40, TEXT_BYTES = 96 };

static dtkv_limits_t s_limits = DTKV_LIMITS_DEFAULT;
static const char *const s_directories[] = {"", "a", "a.in", "b", "b.in"};

// Both stores get the same entries, but `eager` removes and frees one key after another.
static kv_fixture_t s_lazy, s_eager;
static dt_random_t s_random;
static dtkv_snapshot_t *s_snapshot; // Of `lazy`, read in steps.
static dt_buffer_t s_read, s_expected;

static dtkv_tree_t *s_tree (const kv_fixture_t *kv)
{
    return (dtkv_tree_t *) dtkv_store_tree (kv->store);
}

static void s_setup (void)
{
    kv_fixture_init (&s_lazy, &s_limits);
    kv_fixture_init (&s_eager, &s_limits);
    dtkv_store_tell_level (s_lazy.store, DT_LEVEL_LARGE_REMOVALS);
    dtkv_store_tell_level (s_eager.store, DT_LEVEL_LARGE_REMOVALS);
    s_tree (&s_eager)->large_removal = UINT64_MAX;
}

static void s_teardown (void)
{
    dtkv_snapshot_destroy (&s_snapshot);
    dt_buffer_deinit (&s_read);
    dt_buffer_deinit (&s_expected);
    kv_fixture_deinit (&s_lazy);
    kv_fixture_deinit (&s_eager);
}

static unsigned s_below (unsigned limit)
{
    return (unsigned) dt_random_below (&s_random, limit);
}

static void s_put_many (const char *directory, unsigned first, unsigned count, const char *value)
{
    for (unsigned i = first; i < first + count; i++) {
        char path[TEXT_BYTES];
        snprintf (path, sizeof path, "%s%s%05u", directory, *directory ? "." : "", i);
        // Only the root gets temporary keys, because a directory with one cannot be renamed.
        const unsigned kind = i % 500 == 499 ? 0 : !*directory && i % 7 == 0 ? 1 : 2;
        for (kv_fixture_t *kv = &s_lazy; kv; kv = kv == &s_lazy ? &s_eager : NULL) {
            (void) (kind == 0   ? kv_mkdir (kv, path, PROTOCOL_FLAG_PARENTS)
                    : kind == 1 ? kv_put_temp (kv, path, value, 5000, PROTOCOL_FLAG_PARENTS)
                                : kv_put (kv, path, value, PROTOCOL_FLAG_PARENTS));
        }
    }
}

static int s_apply_both (uint16_t operation, const char *body)
{
    const int code = kv_apply_text (&s_lazy, operation, body);
    ck_assert_int_eq (code, kv_apply_text (&s_eager, operation, body));
    ck_assert_uint_eq (s_lazy.reply.bytes, s_eager.reply.bytes);
    ck_assert (memcmp (s_lazy.reply.data, s_eager.reply.data, s_lazy.reply.bytes) == 0);
    return code;
}

static void s_remove_range (const char *directory, unsigned from, unsigned to)
{
    char range[TEXT_BYTES];
    snprintf (range, sizeof range, "['%s' '%05u' '%05u' %u]", directory, from, to,
              (unsigned) PROTOCOL_FLAG_ABSENT_OK);
    ck_assert_int_eq (s_apply_both (PROTOCOL_RANGE_REMOVE, range), DTKV_SUCCESS);
}

static const char *s_any_directory (void)
{
    return s_directories[s_below (sizeof s_directories / sizeof *s_directories)];
}

static void s_add_operation (dt_buffer_t *text)
{
    const char *directory = s_any_directory (), *dot = *directory ? "." : "";
    const unsigned first = s_below (NAMES), absent_ok = PROTOCOL_FLAG_ABSENT_OK;
    switch (s_below (8)) {
    case 0:
        dt_buffer_printf (text, "[%u ['%s' %u]]", PROTOCOL_REMOVE, *directory ? directory : "b",
                          PROTOCOL_FLAG_RECURSIVE | absent_ok);
        break;
    case 1:
        dt_buffer_printf (text, "[%u %s]", PROTOCOL_MOVE, s_below (2) ? "['a' 'b']" : "['b' 'a']");
        break;
    case 2:
    case 3: // Enough new keys to split leaves, with names that share no prefix with the others.
        for (unsigned i = s_below (400); i > 0; i--) {
            dt_buffer_printf (text, "[%u ['%s%s%0*ux' 'new' %u]]", PROTOCOL_PUT, directory, dot,
                              first % 2 ? 5 : 1, first + i, PROTOCOL_FLAG_PARENTS);
        }
        break;
    case 4:
        dt_buffer_printf (text, "[%u ['%s' nil nil %u]]", PROTOCOL_RANGE_REMOVE, directory,
                          absent_ok);
        break;
    default:
        dt_buffer_printf (text, "[%u ['%s' '%05u' '%05u' %u]]", PROTOCOL_RANGE_REMOVE, directory,
                          first, first + s_below (NAMES / 2),
                          absent_ok | (s_below (2) ? PROTOCOL_FLAG_PREVIOUS : 0));
    }
}

// Two of three transactions end with an operation that fails.
static void s_transact (void)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "[[] [");
    for (unsigned i = 1 + s_below (5); i > 0; i--) {
        s_add_operation (&text);
    }
    const bool fails = s_below (3) > 0;
    if (fails) {
        dt_buffer_printf (&text, "[%u ['none']]", PROTOCOL_REMOVE);
    }
    dt_buffer_printf (&text, "]]%c", 0);
    const uint64_t digest = dtkv_store_content_digest (s_lazy.store);
    const int code = s_apply_both (PROTOCOL_TRANSACTION, (const char *) text.data);
    ck_assert_int_ne (code, DTKV_CLIENT_REQ_ERROR);
    ck_assert (!fails || dtkv_store_content_digest (s_lazy.store) == digest);
    dt_buffer_deinit (&text);
}

static void s_step_snapshot (size_t bytes)
{
    if (!s_snapshot) {
        dt_buffer_clear (&s_read);
        dt_buffer_clear (&s_expected);
        kv_snapshot (s_eager.store, 65536, &s_expected);
        s_snapshot = dtkv_snapshot_new (s_lazy.store);
    }
    bool done;
    dtkv_snapshot_next (s_snapshot, bytes, &s_read, &done);
    if (done) {
        dtkv_snapshot_destroy (&s_snapshot);
        ck_assert_uint_eq (s_read.bytes, s_expected.bytes);
        ck_assert (memcmp (s_read.data, s_expected.data, s_read.bytes) == 0);
    }
}

static void s_compare (void)
{
    ck_assert_uint_eq (dtkv_store_digest (s_lazy.store), dtkv_store_digest (s_eager.store));
    ck_assert_uint_eq (dtkv_store_memory (s_lazy.store), dtkv_store_memory (s_eager.store));
    const dtkv_history_t *lazy = dtkv_store_history (s_lazy.store);
    const dtkv_history_t *eager = dtkv_store_history (s_eager.store);
    const uint64_t after = dtkv_history_oldest (lazy) > dtkv_history_oldest (eager)
                               ? dtkv_history_oldest (lazy)
                               : dtkv_history_oldest (eager);
    uint64_t at = dtkv_history_find (eager, after);
    ck_assert_uint_eq (lazy->next - dtkv_history_find (lazy, after), eager->next - at);
    // Only what cannot fit is left out. `eager` finds that out by recording it.
    ck_assert_uint_le (lazy->gap_index, eager->gap_index);
    for (uint64_t i = dtkv_history_find (lazy, after); i < lazy->next; i++) {
        const dtkv_event_t *one = dtkv_history_at (lazy, i), *other = dtkv_history_at (eager, at++);
        if (one->index != other->index || one->path_bytes != other->path_bytes ||
            one->before_bytes != other->before_bytes ||
            memcmp (one->path, other->path, one->path_bytes) != 0 ||
            memcmp (dtkv_event_before (one), dtkv_event_before (other), one->before_bytes) != 0) {
            ck_abort_msg ("the events at position %u differ", (unsigned) i);
        }
    }
}

static void s_step (void)
{
    const char *directory = s_any_directory ();
    const unsigned first = s_below (NAMES), count = s_below (s_below (2) ? NAMES / 2 : 10);
    switch (s_below (13)) {
    case 10:
    case 11:
    case 12:
        s_transact ();
        break;
    case 0:
    case 1:
    case 2:
        s_put_many (directory, first, count, s_below (2) ? "v" : "another value");
        break;
    case 3:
    case 4:
        s_remove_range (directory, first, first + 2 * count);
        break;
    case 5:
        s_apply_both (PROTOCOL_MOVE, s_below (2) ? "['a' 'b']" : "['b' 'a']");
        s_apply_both (PROTOCOL_REMOVE, s_below (2) ? "['none']" : "['b' 4]"); // 4: RECURSIVE
        break;
    case 6:
        kv_clock (&s_lazy, s_lazy.context.cluster_time_ms + 1000);
        kv_clock (&s_eager, s_eager.context.cluster_time_ms + 1000);
        break;
    case 7:
        dtkv_store_check (s_lazy.store);
        if (s_below (4) == 0) {
            dtkv_snapshot_destroy (&s_snapshot);
        } else if (s_below (4) == 0) {
            (void) dtkv_store_sweep (s_lazy.store);
        }
        break;
    default:
        s_step_snapshot (1 + s_below (s_below (2) ? 200000 : 2000));
    }
}

static void s_lower_thresholds (void)
{
    s_tree (&s_lazy)->large_removal = 1;
    s_tree (&s_lazy)->deferred_removal = 256;
}

START_TEST (random_programs_give_the_same_state_history_and_snapshots)
{
    dt_random_init (&s_random, (uint64_t) _i + 1);
    if (_i % 2) {
        s_lower_thresholds ();
    }
    for (unsigned i = 0; i < STEPS; i++) {
        s_step ();
        s_compare ();
    }
    while (s_snapshot) {
        s_step_snapshot (65536);
    }
    dtkv_store_check (s_lazy.store);
}
END_TEST

// --- the history's backlog -----------------------------------------------------------------------

// Reading the events ends a backlog, so here several steps pass between comparisons.
START_TEST (a_backlog_gives_the_same_events_whatever_follows_it)
{
    dt_random_init (&s_random, (uint64_t) _i + 1);
    s_lower_thresholds ();
    const dtkv_history_t *history = dtkv_store_history (s_lazy.store);
    dtkv_history_mirror_t mirror = {0};
    dtkv_history_mark_t mark = {0};
    char value[300] = "";
    memset (value, 'v', _i % 2 ? sizeof value - 1 : 1);
    for (unsigned round = 0; round < 8; round++) {
        s_tree (&s_lazy)->history->is_compact = s_tree (&s_eager)->history->is_compact = _i % 2;
        const char *directory = s_any_directory ();
        s_put_many (directory, 499, 1001, value); // It begins and ends with a directory.
        s_remove_range (directory, 499, 1500);
        ck_assert (history->backlog.count > 0 || round > 0);
        for (unsigned i = s_below (4); i > 0; i--) {
            s_step ();
            dtkv_history_check (history);
        }
        dtkv_history_part_t part;
        dtkv_history_cut (history, &mark, &part);
        dtkv_history_mirror_add (&mirror, &part);
        dtkv_history_part_deinit (&part);
        ck_assert_uint_eq (mirror.chunks_count, mark.next_chunk - mark.oldest_chunk);
        dtkv_history_check (history);
        s_compare ();
    }
    dtkv_history_mirror_deinit (&mirror);
}
END_TEST

static const dtkv_history_t *s_make_backlog (void)
{
    s_lower_thresholds ();
    s_put_many ("a", 0, 3000, "v");
    s_remove_range ("a", 0, 3000);
    return dtkv_store_history (s_lazy.store);
}

START_TEST (a_large_removal_is_recorded_in_slices_or_as_far_as_it_is_read)
{
    const dtkv_history_t *history = s_make_backlog ();
    char text[TEXT_BYTES];
    snprintf (text, sizeof text, "['a.00100' %u]", (unsigned) s_lazy.context.index - 1);
    s_put_many ("a", 100, 1, "new");
    ck_assert_int_eq (kv_read_text (&s_lazy, PROTOCOL_GET_AT, text), DTKV_SUCCESS);
    ck_assert_uint_gt (history->backlog.count, 2800);
    ck_assert (dtkv_store_sweep (s_lazy.store));
    ck_assert_uint_gt (history->backlog.count, 0);
    while (dtkv_store_sweep (s_lazy.store)) {
    }
    ck_assert_uint_eq (history->backlog.count, 0);
    s_compare ();
}
END_TEST

START_TEST (a_backlog_ends_before_later_events_push_it_out)
{
    const dtkv_history_t *history = s_make_backlog ();
    const uint64_t index = dtkv_store_applied_index (s_lazy.store);
    while (history->backlog.count > 0) {
        s_put_many ("b", 0, 1, "v");
    }
    ck_assert_uint_lt (dtkv_history_oldest (history), index);
    s_compare ();
}
END_TEST

START_TEST (a_backlog_goes_with_its_entry_if_the_history_shrinks)
{
    const dtkv_history_t *history = s_make_backlog ();
    const uint64_t index = dtkv_store_applied_index (s_lazy.store);
    s_put_many ("b", 0, 1, "v");
    dtkv_store_keep_history (s_lazy.store, 4096);
    ck_assert_uint_eq (history->backlog.count, 0);
    ck_assert_uint_eq (dtkv_history_oldest (history), index);
    dtkv_store_check (s_lazy.store);
    s_compare ();
}
END_TEST

// The upper bound of the first range leaves too little space for the second, but its real size does not.
START_TEST (a_transaction_with_a_backlog_leaves_a_gap_only_if_its_events_do_not_fit)
{
    s_lower_thresholds ();
    s_put_many ("a", 0, _i ? 9000 : 7000, "v");
    char text[TEXT_BYTES];
    snprintf (text, sizeof text, "[[] [[%u ['a' nil '04500']] [%u ['a' nil nil]]]]",
              PROTOCOL_RANGE_REMOVE, PROTOCOL_RANGE_REMOVE);
    ck_assert_int_eq (s_apply_both (PROTOCOL_TRANSACTION, text), DTKV_SUCCESS);
    ck_assert_uint_eq (dtkv_store_history (s_lazy.store)->gaps, (unsigned) _i);
    dtkv_store_check (s_lazy.store);
    s_compare ();
}
END_TEST

START_TEST (a_tie_does_not_end_a_backlog)
{
    const dtkv_history_t *history = s_make_backlog ();
    const uint64_t index = dtkv_store_applied_index (s_lazy.store);
    dtkv_history_tie (s_tree (&s_lazy)->history, index,
                      (msgpack_slice_t){(const uint8_t *) "tie", 3});
    ck_assert_uint_eq (dtkv_history_tie_of (history, index).bytes, 3);
    ck_assert_uint_gt (history->backlog.count, 0);
    s_compare ();
    dtkv_store_check (s_lazy.store);
}
END_TEST

// --- temporary keys ------------------------------------------------------------------------------

enum { SESSIONS = 3, SESSION_KEYS = 600, TEMPORARY_NAMES = 1000 };

static void s_use_session (uint64_t id)
{
    s_lazy.context.session_id = s_eager.context.session_id = id;
    s_lazy.context.session_seq = s_eager.context.session_seq = id ? s_lazy.context.index + 1 : 0;
    s_lazy.context.session_ack = s_eager.context.session_ack = s_lazy.context.session_seq;
}

static uint64_t s_open_session (void)
{
    char text[TEXT_BYTES];
    snprintf (text, sizeof text, "[%u]", 5000 + s_below (20000));
    ck_assert_int_eq (s_apply_both (PROTOCOL_SESSION_OPEN, text), DTKV_SUCCESS);
    return dtkv_store_applied_index (s_lazy.store);
}

// Keys of one kind. One entry creates them, so their paths decide which of them expires first.
static void s_add_temporaries (dt_buffer_t *text, uint64_t session, bool may_own)
{
    const unsigned kind = s_below (may_own ? 5 : 4), ttl_ms = 1000 * (1 + s_below (4));
    const unsigned flags = PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_CONVERT;
    const char *directories[] = {s_any_directory (), s_any_directory ()};
    const unsigned first = s_below (TEMPORARY_NAMES);
    for (unsigned i = s_below (kind < 2 ? 1200 : 400); i > 0; i--) {
        const char *directory = directories[i % 2];
        const bool attaches = kind == 2 || kind == 3;
        dt_buffer_printf (text, "[%u ['%s%s%05u' '%.*s' %u %u]]",
                          attaches ? PROTOCOL_PUT_ATTACHED : PROTOCOL_PUT_TEMP, directory,
                          *directory ? "." : "", first + i / 2, (int) s_below (3), "vvv",
                          attaches ? (unsigned) session : ttl_ms,
                          flags | (kind == 4 ? PROTOCOL_FLAG_OWNED : 0));
    }
}

static void s_read_both (uint16_t operation, const char *body)
{
    ck_assert_int_eq (kv_read_text (&s_lazy, operation, body),
                      kv_read_text (&s_eager, operation, body));
    ck_assert_uint_eq (s_lazy.reply.bytes, s_eager.reply.bytes);
    ck_assert (memcmp (s_lazy.reply.data, s_eager.reply.data, s_lazy.reply.bytes) == 0);
}

// Returns the transaction's code.
static int s_transact_with_temporaries (uint64_t session, uint64_t other)
{
    const bool in_session = s_below (2);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "[[] [");
    for (unsigned i = 1 + s_below (3); i > 0; i--) {
        if (s_below (2)) {
            s_add_temporaries (&text, other, in_session);
        } else {
            s_add_operation (&text);
        }
    }
    if (s_below (4) == 0) {
        dt_buffer_printf (&text, "[%u ['none']]", PROTOCOL_REMOVE);
    }
    dt_buffer_printf (&text, "]]%c", 0);
    s_use_session (in_session ? session : 0);
    const int code = s_apply_both (PROTOCOL_TRANSACTION, (const char *) text.data);
    s_use_session (0);
    dt_buffer_deinit (&text);
    return code;
}

START_TEST (removed_temporary_keys_do_not_expire_and_belong_to_no_session)
{
    unsigned stale_steps = 0, at_limit = 0, removed_while_due = 0;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        dt_random_init (&s_random, seed);
        s_teardown ();
        s_limits.session_nodes_max = SESSION_KEYS;
        s_setup ();
        const dtkv_temporaries_t *index = &s_tree (&s_lazy)->temporaries;
        uint64_t sessions[SESSIONS] = {0};
        for (unsigned step = 0; step < 2 * STEPS; step++) {
            uint64_t *session = &sessions[s_below (SESSIONS)];
            char body[TEXT_BYTES];
            snprintf (body, sizeof body, "[%u]", (unsigned) *session);
            if (kv_read_text (&s_eager, PROTOCOL_SESSION_GET, body) != DTKV_SUCCESS) {
                *session = s_open_session ();
            } else if (s_below (5) == 0) {
                kv_clock (&s_lazy, s_lazy.context.cluster_time_ms + 1000);
                kv_clock (&s_eager, s_eager.context.cluster_time_ms + 1000);
            } else if (s_below (6) == 0) {
                s_step_snapshot (1 + s_below (200000));
            } else {
                const uint64_t epoch = index->epoch;
                const bool has_backlog = index->deadlines[DTKV_EXPIRY_KEYS].due_count > 512;
                const int code = s_transact_with_temporaries (*session, sessions[step % SESSIONS]);
                at_limit += code == DTKV_TOO_MANY_OWNED;
                removed_while_due += has_backlog && index->epoch != epoch;
            }
            stale_steps +=
                dtkv_deadlines_count (&index->deadlines[DTKV_EXPIRY_KEYS]) > index->count;
            s_read_both (PROTOCOL_SESSION_GET, body);
            s_compare ();
            dtkv_store_check (s_lazy.store);
        }
    }
    s_limits = DTKV_LIMITS_DEFAULT;
    ck_assert_uint_gt (stale_steps, 100);
    ck_assert_uint_gt (at_limit, 0);
    ck_assert_uint_gt (removed_while_due, 0);
}
END_TEST

START_TEST (any_number_of_temporary_keys_is_removed_without_a_visit)
{
    const dtkv_tree_t *tree = s_tree (&s_lazy);
    for (unsigned i = 0; i < 30000; i++) {
        char path[TEXT_BYTES];
        snprintf (path, sizeof path, "a.%05u", i);
        ck_assert_int_eq (kv_put_temp (&s_lazy, path, "v", 5000, PROTOCOL_FLAG_PARENTS), 0);
    }
    ck_assert_int_eq (_i ? kv_remove (&s_lazy, "a", PROTOCOL_FLAG_RECURSIVE)
                         : kv_apply_text (&s_lazy, PROTOCOL_RANGE_REMOVE, "['a' nil nil]"),
                      DTKV_SUCCESS);
    ck_assert_uint_eq (tree->temporaries.count, 0);
    ck_assert_uint_eq (dtkv_deadlines_count (&tree->temporaries.deadlines[DTKV_EXPIRY_KEYS]),
                       30000);
    ck_assert_uint_eq (dtkv_store_due_ms (s_lazy.store), UINT64_MAX);
    while (dtkv_store_sweep (s_lazy.store)) {
    }
    ck_assert_uint_eq (dtkv_deadlines_count (&tree->temporaries.deadlines[DTKV_EXPIRY_KEYS]), 0);
    dtkv_store_check (s_lazy.store);
}
END_TEST

// --- single cases --------------------------------------------------------------------------------

START_TEST (a_large_range_is_gone_at_once_and_freed_in_slices)
{
    const dtkv_tree_t *tree = dtkv_store_tree (s_lazy.store);
    s_put_many ("a", 0, 30000, "v");
    s_remove_range ("a", 0, 30000);
    ck_assert_uint_eq (tree->unswept, 30000 - 30000 / 500);
    ck_assert_int_eq (kv_get (&s_lazy, "a.00001", 0), DTKV_NOT_FOUND);
    s_put_many ("a", 1, 1, "new");

    // The events did not fit, so the history begins after the removal.
    const dtkv_history_t *history = dtkv_store_history (s_lazy.store);
    ck_assert_uint_eq (dtkv_history_oldest (history), dtkv_store_applied_index (s_lazy.store) - 1);
    ck_assert_uint_eq (dtkv_history_oldest (history),
                       dtkv_store_history (s_eager.store)->gap_index);
    s_compare ();

    unsigned slices = 1;
    while (dtkv_store_sweep (s_lazy.store)) {
        slices++;
    }
    ck_assert_uint_gt (slices, 10);
    ck_assert_uint_eq (tree->table.nodes, tree->root->descendants);
    ck_assert_int_eq (kv_get (&s_lazy, "a.00001", 0), DTKV_SUCCESS);
    dtkv_store_check (s_lazy.store);
}
END_TEST

START_TEST (a_snapshot_has_removed_values_only_under_the_paths_that_they_had)
{
    s_put_many ("a.in", 0, 400, "v");
    s_step_snapshot (1);
    s_apply_both (PROTOCOL_MOVE, "['a' 'b']");
    s_remove_range ("b.in", 0, 400);
    while (s_snapshot) {
        s_step_snapshot (1000);
    }
}
END_TEST

START_TEST (new_keys_free_old_ones_if_nobody_sweeps)
{
    for (unsigned round = 0; round < 10; round++) {
        s_put_many ("a", 0, 400, "v");
        ck_assert_uint_eq (dtkv_store_tree (s_lazy.store)->unswept, 0);
        s_remove_range ("a", 0, 400);
    }
}
END_TEST

START_TEST (a_subtree_of_any_size_is_gone_at_once_from_level_10_on)
{
    const dtkv_tree_t *tree = s_tree (&s_lazy);
    s_put_many ("a.in", 0, 30000, "v");
    dtkv_store_tell_level (s_lazy.store, DT_LEVEL_LARGE_REMOVALS - 1);
    ck_assert_int_eq (kv_remove (&s_lazy, "a", PROTOCOL_FLAG_RECURSIVE), DTKV_BATCH_TOO_LARGE);
    dtkv_store_tell_level (s_lazy.store, DT_LEVEL_LARGE_REMOVALS);
    ck_assert_int_eq (kv_remove (&s_lazy, "a", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    ck_assert_uint_eq (tree->unswept, 30001);
    ck_assert_uint_eq (dtkv_store_nodes (s_lazy.store), 0);
    ck_assert_int_eq (kv_get (&s_lazy, "a.in.00001", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (&s_lazy, "in.00001", 0), DTKV_NOT_FOUND);
    dtkv_store_check (s_lazy.store);
}
END_TEST

START_TEST (a_failed_transaction_puts_a_large_removal_back_and_keeps_the_history)
{
    s_put_many ("a", 0, 30000, "v");
    const dtkv_history_t *history = dtkv_store_history (s_lazy.store);
    const uint64_t first = history->first, next = history->next;
    char text[TEXT_BYTES];
    snprintf (text, sizeof text, "[[] [[%u ['a' nil nil]] [%u ['a' %u]] [%u ['none']]]]",
              PROTOCOL_RANGE_REMOVE, PROTOCOL_REMOVE, PROTOCOL_FLAG_RECURSIVE, PROTOCOL_REMOVE);
    ck_assert_int_eq (s_apply_both (PROTOCOL_TRANSACTION, text), DTKV_NOT_FOUND);
    ck_assert_uint_eq (s_tree (&s_lazy)->unswept, 0);
    ck_assert_uint_eq (history->first, first);
    ck_assert_uint_eq (history->next, next);
    s_compare ();
    dtkv_store_check (s_lazy.store);
}
END_TEST

START_TEST (leaves_without_a_tally_are_added_up_one_by_one)
{
    s_put_many ("a", 0, 1000, "v");
    const dtkv_node_t *directory = dtkv_tree_find (s_tree (&s_lazy), (const uint8_t *) "a", 1);
    dtkv_node_directory (directory)->children.tallies->count = UINT16_MAX + 1; // All are in use.
    s_put_many ("a", 1000, 2000, "v");
    ck_assert_uint_eq (dtkv_tree_find (s_tree (&s_lazy), (const uint8_t *) "a.02000", 7)->tally, 0);
    s_put_many ("a", 500, 2000, "value");
    s_remove_range ("a", 300, 2700);
    s_compare ();
    dtkv_store_check (s_lazy.store);
}
END_TEST

START_TEST (events_with_long_paths_are_not_recorded_if_they_cannot_fit)
{
    enum { KEYS = 2000, NAME_BYTES = 8000 };
    static char path[NAME_BYTES + 16];
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf (path, sizeof path, "a.%0*u.%u", NAME_BYTES, 0u, i);
        ck_assert_int_eq (kv_put (&s_lazy, path, "v", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    }
    const dtkv_history_t *history = dtkv_store_history (s_lazy.store);
    const uint64_t chunks = history->chunks_made, next = history->next;
    ck_assert_int_eq (kv_apply_text (&s_lazy, PROTOCOL_MOVE, "['a' 'b']"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_remove (&s_lazy, "b", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    ck_assert_uint_eq (history->chunks_made, chunks);
    ck_assert_uint_eq (history->next, next);
    ck_assert_uint_eq (dtkv_history_oldest (history), dtkv_store_applied_index (s_lazy.store));
}
END_TEST

START_TEST (a_replaced_store_is_freed_in_slices)
{
    s_put_many ("", 0, 20000, "v");
    s_put_many ("a", 0, 1000, "v");
    s_remove_range ("a", 0, 500);
    dtkv_store_retire (s_eager.store, &s_lazy.store);
    ck_assert_ptr_null (s_lazy.store);
    unsigned slices = 1;
    while (dtkv_store_sweep (s_eager.store)) {
        slices++;
    }
    ck_assert_uint_ge (slices, 10);
    dtkv_store_check (s_eager.store);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sweep");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, random_programs_give_the_same_state_history_and_snapshots, 0,
                         SEEDS);
    tcase_add_loop_test (tcase, a_backlog_gives_the_same_events_whatever_follows_it, 0, 10);
    tcase_add_test (tcase, a_large_removal_is_recorded_in_slices_or_as_far_as_it_is_read);
    tcase_add_test (tcase, a_backlog_ends_before_later_events_push_it_out);
    tcase_add_test (tcase, a_backlog_goes_with_its_entry_if_the_history_shrinks);
    tcase_add_loop_test (
        tcase, a_transaction_with_a_backlog_leaves_a_gap_only_if_its_events_do_not_fit, 0, 2);
    tcase_add_test (tcase, a_tie_does_not_end_a_backlog);
    tcase_add_test (tcase, removed_temporary_keys_do_not_expire_and_belong_to_no_session);
    tcase_add_loop_test (tcase, any_number_of_temporary_keys_is_removed_without_a_visit, 0, 2);
    tcase_add_test (tcase, a_large_range_is_gone_at_once_and_freed_in_slices);
    tcase_add_test (tcase, a_snapshot_has_removed_values_only_under_the_paths_that_they_had);
    tcase_add_test (tcase, new_keys_free_old_ones_if_nobody_sweeps);
    tcase_add_test (tcase, a_subtree_of_any_size_is_gone_at_once_from_level_10_on);
    tcase_add_test (tcase, a_failed_transaction_puts_a_large_removal_back_and_keeps_the_history);
    tcase_add_test (tcase, a_replaced_store_is_freed_in_slices);
    tcase_add_test (tcase, leaves_without_a_tally_are_added_up_one_by_one);
    tcase_add_test (tcase, events_with_long_paths_are_not_recorded_if_they_cannot_fit);
    Suite *suite = suite_create ("dtkv_sweep");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
