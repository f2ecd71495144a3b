// A patch does what the equivalent transaction does, and its precondition notices every change.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_planted.h"
#include "base/dt_random.h"
#include "dtkv/core/ops/dtkv_patch.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "raft/machine/raft_pacer.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_patch.h"

static kv_fixture_t s_kv;

#define APPLY(OPERATION, CODE, body)                                                               \
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_##OPERATION, body), DTKV_##CODE)

static void s_open (kv_fixture_t *kv)
{
    kv_fixture_init (kv, &DTKV_LIMITS_DEFAULT);
    dtkv_store_agree (kv->store, &(dtkv_agreed_t){.quotas = true, .large_removals = true});
    ck_assert_int_eq (kv_put (kv, "@quota.s", "keys 12", PROTOCOL_FLAG_PARENTS), 0);
    ck_assert_int_eq (kv_mkdir (kv, "s", 0), 0);
}

static void s_setup (void)
{
    s_open (&s_kv);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

static void s_random_items (dt_random_t *random, dt_buffer_t *patch, dt_buffer_t *transaction)
{
    for (uint64_t left = 1 + dt_random_below (random, 3); left > 0; left--) {
        char name[] = "a.a.a";
        for (size_t i = 0; i < sizeof name; i += 2) {
            name[i] = "abc"[dt_random_below (random, 3)];
        }
        name[1 + 2 * dt_random_below (random, 3)] = 0;
        static const unsigned operations[] = {PROTOCOL_PUT, PROTOCOL_MKDIR, PROTOCOL_REMOVE,
                                              PROTOCOL_REMOVE};
        static const unsigned flags[] = {PROTOCOL_FLAG_PARENTS, PROTOCOL_FLAG_PARENTS, 0,
                                         PROTOCOL_FLAG_RECURSIVE};
        const unsigned action = (unsigned) dt_random_below (random, 4);
        const char *value = action != PROTOCOL_PATCH_PUT ? "" : left == 1 ? " 'value'" : " ''";
        dt_buffer_printf (patch, "[%u '%s'%s]", action, name, value);
        dt_buffer_printf (transaction, "[%u ['s.%s'%s %u]]", operations[action], name, value,
                          flags[action]);
    }
}

// What a client has read.
typedef struct {
    uint64_t index;
    uint64_t count;
    dt_buffer_t entries;
} s_read_t;

// Everything about the subtree that a precondition covers, as text.
static uint64_t s_describe (kv_fixture_t *kv, dt_buffer_t *out)
{
    ck_assert_int_eq (kv_list (kv, "s", PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_META, 0, 0, NULL),
                      0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, kv->reply.data, kv->reply.bytes);
    (void) msgpack_cursor_array (&cursor);
    const uint32_t count = msgpack_cursor_array (&cursor);
    dt_buffer_clear (out);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_cursor_t item = cursor;
        msgpack_cursor_skip (&cursor, 4);
        (void) msgpack_cursor_array (&item);
        const msgpack_slice_t name = msgpack_cursor_bytes (&item);
        (void) msgpack_cursor_array (&item);
        msgpack_cursor_skip (&item, 1); // The flags.
        msgpack_cursor_skip (&item, 1); // The value.
        (void) msgpack_cursor_array (&item);
        msgpack_cursor_skip (&item, 1); // The create index.
        dt_buffer_append (out, name.data, name.bytes);
        dt_buffer_printf (out, "@%" PRIu64 " ", msgpack_cursor_uint (&item));
        ck_assert_int_eq (item.rc, 0);
    }
    dt_buffer_append (out, "", 1);
    return 1 + count;
}

// Whether random patches agree with a twin that gets transactions.
static bool s_agrees_with_twin (uint64_t seed)
{
    kv_fixture_t twin;
    s_open (&twin);
    dt_random_t random;
    dt_random_init (&random, seed);
    s_read_t read = {0};
    dt_buffer_t now = {0}, patch = {0}, transaction = {0};
    unsigned seen[DTKV_RESULT_COUNT] = {0};
    bool agrees = true;
    for (unsigned step = 0; agrees && step < 2000; step++) {
        if (step % 3 == 0) {
            read.count = s_describe (&twin, &read.entries);
            read.index = dtkv_store_applied_index (twin.store);
        }
        (void) s_describe (&twin, &now);
        const bool holds = strcmp ((char *) now.data, (char *) read.entries.data) == 0;
        patch.bytes = transaction.bytes = 0;
        dt_buffer_printf (&patch, "['s' nil [%" PRIu64 " %" PRIu64 "] [", read.index, read.count);
        dt_buffer_printf (&transaction, "[[[%d 's']] [", holds ? DTKV_IF_EXISTS : DTKV_IF_ABSENT);
        s_random_items (&random, &patch, &transaction);
        dt_buffer_append (&patch, "]]", 3);
        dt_buffer_append (&transaction, "]]", 3);
        const int expected = kv_apply_text (&twin, PROTOCOL_TRANSACTION, (char *) transaction.data);
        const int code = kv_apply_text (&s_kv, PROTOCOL_PATCH, (char *) patch.data);
        agrees = code == (holds ? expected : DTKV_CAS_MISMATCH) &&
                 dtkv_store_digest (s_kv.store) == dtkv_store_digest (twin.store);
        seen[code]++;
    }
    ck_assert (!agrees || (seen[DTKV_SUCCESS] && seen[DTKV_CAS_MISMATCH] && seen[DTKV_OVER_QUOTA]));
    dt_buffer_deinit (&read.entries);
    dt_buffer_deinit (&now);
    dt_buffer_deinit (&patch);
    dt_buffer_deinit (&transaction);
    kv_fixture_deinit (&twin);
    return agrees;
}

START_TEST (a_patch_equals_its_transaction)
{
    ck_assert_msg (s_agrees_with_twin ((uint64_t) _i), "seed %d", _i);
}
END_TEST

START_TEST (the_twin_finds_a_planted_bug)
{
    dt_planted_bug = DT_PLANTED_PATCH_MISSES_REMOVAL;
    const bool agrees = s_agrees_with_twin (1);
    dt_planted_bug = DT_PLANTED_NONE;
    ck_assert (!agrees);
}
END_TEST

static const struct {
    const char *body;
    int code;
    const char *reply;
} s_refusals[] = {
    {"['' nil nil [[0 'k' 'v'] [0 '@access.who.x' '']]]", DTKV_INVALID_KEY, "1"},
    {"['@quota' nil nil [[2 's']]]", DTKV_INVALID_KEY, "0"},
    {"['s' nil nil [[2 '']]]", DTKV_INVALID_KEY, "0"},
    {"['s' nil nil [[1 'a..b']]]", DTKV_INVALID_KEY, "0"},
    {"['s' nil nil [[1 'a'] [0 'm' '3']]]", DTKV_MOUNT_POINT, "1"},
    {"['s' nil nil [[0 'm.k' 'v']]]", DTKV_MOUNT_POINT, "0"},
    {"['s' nil [99 2] []]", DTKV_MOUNT_POINT, "nil"},
    {"['s.m' nil nil []]", DTKV_MOVED, "[\"s.m\" 2]"},
    {"['s' nil nil [[2 'd.brief']]]", DTKV_IS_TEMP_NODE, "0"},
    {"['s' nil nil [[0 'd.brief.k' 'v']]]", DTKV_IS_TEMP_NODE, "0"},
    {"['s' nil nil [[3 'd']]]", DTKV_IS_TEMP_NODE, "0"},
    {"['s' nil nil [[3 't']]]", DTKV_IS_TOPIC, "0"},
    {"['s' nil nil [[4 'a']]]", DTKV_CLIENT_REQ_ERROR, "nil"},
    {"['s' nil nil [[1 'a' 'v']]]", DTKV_CLIENT_REQ_ERROR, "nil"},
    {"['s' nil [1] []]", DTKV_CLIENT_REQ_ERROR, "nil"},
};

START_TEST (a_patch_changes_only_ordinary_keys)
{
    APPLY (MOUNT, SUCCESS, "['s.m' 2]");
    APPLY (MKDIR_TEMP, SUCCESS, "['s.d.brief' 1000 1]");
    APPLY (TOPIC_SET, SUCCESS, "['s.t' 0 []]");
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_PATCH, s_refusals[_i].body),
                      s_refusals[_i].code);
    ck_assert_str_eq (kv_reply (&s_kv), s_refusals[_i].reply);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
}
END_TEST

START_TEST (the_precondition_ignores_temporary_keys_and_sees_a_renamed_parent)
{
    APPLY (PATCH, SUCCESS, "['' nil [99 2] [[0 'a.d.k' '1'] [0 'b.d.k' '2']]]");
    s_kv.context.index = 100;
    APPLY (MKDIR_TEMP, SUCCESS, "['a.d.brief' 1000]");
    APPLY (PUT, SUCCESS, "['a.d.brief.k' 'v']");
    APPLY (PATCH, SUCCESS, "['a.d' nil [99 2] []]");
    APPLY (PATCH, CAS_MISMATCH, "['a.d' nil [99 0] []]");
    APPLY (REMOVE, SUCCESS, "['a' 4]");
    APPLY (PATCH, CAS_MISMATCH, "['a.d' nil [99 2] []]");
    APPLY (MOVE, SUCCESS, "['b' 'a']");
    APPLY (PATCH, CAS_MISMATCH, "['a.d' nil [99 2] []]");
}
END_TEST

START_TEST (a_patch_is_refused_above_a_moving_subtree)
{
    APPLY (MKDIR, SUCCESS, "['s.d']");
    APPLY (SUBTREE_MOVE, SUCCESS, "['s.d' 2 3 7]");
    APPLY (PATCH, MOUNT_POINT, "['s' nil nil [[3 'd']]]");
    APPLY (PATCH, SUCCESS, "['s.d' nil nil [[0 'k' 'v']]]");
}
END_TEST

START_TEST (a_precondition_and_new_parents_need_their_permissions)
{
    s_kv.context.principal = DTKV_ACCESS_LOCAL;
    s_kv.context.proven = true;
    APPLY (PUT, SUCCESS, "['@access.who.anyone' 'write s\nwrite x.y' 1]");
    s_kv.context.proven = false;
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_PATCH, "['s' nil [9 1] []]"), DTKV_DENIED);
    APPLY (PATCH, DENIED, "['x.y' nil nil [[1 '']]]");
    APPLY (PATCH, SUCCESS, "['s' nil nil [[0 'k' 'v']]]");
}
END_TEST

START_TEST (a_full_group_accepts_only_removals_and_guards_keep_the_message)
{
    APPLY (GUARDED, FENCED, "[[['l' 1]] PATCH ['s' 'why' nil [[2 'k']]]]");
    const dt_buffer_t *body = &s_kv.body;
    ck_assert_uint_eq (dtkv_patch_message (PROTOCOL_GUARDED, body->data, body->bytes).bytes, 3);
    ck_assert_int_eq (dtkv_room_needed (PROTOCOL_GUARDED, body->data, body->bytes),
                      RAFT_ROOM_REMOVALS);
    APPLY (PATCH, SUCCESS, "['s' nil nil [[0 'k' 'v'] [2 'k']]]");
    ck_assert_int_eq (dtkv_room_needed (PROTOCOL_PATCH, body->data, body->bytes), RAFT_ROOM_ANY);
}
END_TEST

static int s_many (size_t path_bytes, uint32_t count)
{
    static const char path[4096];
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 4);
    msgpack_write_bin (&s_kv.body, path, (uint32_t) path_bytes);
    msgpack_write_nil (&s_kv.body);
    msgpack_write_nil (&s_kv.body);
    msgpack_write_array (&s_kv.body, count);
    for (uint32_t i = 0; i < count; i++) {
        dt_buffer_append (&s_kv.body, "\x92\x01\xa1k", 4);
    }
    return kv_apply (&s_kv, PROTOCOL_PATCH);
}

static unsigned s_reports;

static void s_report (raft_pacer_t *pacer, uint64_t work_ns)
{
    (void) pacer;
    (void) work_ns;
    s_reports++;
}

START_TEST (a_large_patch_is_paced_and_limited)
{
    raft_pacer_t pacer = {.report = s_report};
    dtkv_store_set_pacer (s_kv.store, &pacer);
    ck_assert_int_eq (s_many (1, PROTOCOL_PATCH_ITEMS_MAX), DTKV_SUCCESS);
    dtkv_store_set_pacer (s_kv.store, NULL);
    ck_assert_uint_ge (s_reports, 1000);
    ck_assert_int_eq (s_many (1, PROTOCOL_PATCH_ITEMS_MAX + 1), DTKV_BATCH_TOO_LARGE);
    ck_assert_int_eq (s_many (4096, 8192), DTKV_BATCH_TOO_LARGE);
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.transaction_ms_max = 1});
    ck_assert_int_eq (s_many (1, 500), DTKV_SUCCESS);
    ck_assert_int_eq (s_many (1, 501), DTKV_BATCH_TOO_LARGE);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("patch");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, a_patch_equals_its_transaction, 1, 4);
    tcase_add_test (tcase, the_twin_finds_a_planted_bug);
    tcase_add_loop_test (tcase, a_patch_changes_only_ordinary_keys, 0,
                         sizeof s_refusals / sizeof *s_refusals);
    tcase_add_test (tcase, the_precondition_ignores_temporary_keys_and_sees_a_renamed_parent);
    tcase_add_test (tcase, a_patch_is_refused_above_a_moving_subtree);
    tcase_add_test (tcase, a_precondition_and_new_parents_need_their_permissions);
    tcase_add_test (tcase, a_full_group_accepts_only_removals_and_guards_keep_the_message);
    tcase_add_test (tcase, a_large_patch_is_paced_and_limited);
    Suite *suite = suite_create ("dtkv_patch");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
