// Who may do what, request by request: the acceptance of access control, fact by fact.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_rules.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/core/tree/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { ALICE = 0xaa, BOB = 0xbb, LOST = 0xcc };

#define KEY(digits) "key 00000000000000" digits "000000000000000000000000000000000000000000000000"

static kv_fixture_t s_kv;

static void s_ask_as (uint64_t who)
{
    s_kv.context.principal = who;
    s_kv.context.proven = who != DTKV_ACCESS_NOBODY;
    s_kv.context.session_id = 0;
    s_kv.context.session_seq = 0;
}

static void s_rules (const char *path, const char *value)
{
    dt_entry_t before = s_kv.context;
    s_ask_as (DTKV_ACCESS_LOCAL);
    int code =
        value ? kv_put (&s_kv, path, value, PROTOCOL_FLAG_PARENTS) : kv_remove (&s_kv, path, 0);
    ck_assert_msg (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE, "%s", path);
    before.index = s_kv.context.index;
    s_kv.context = before;
}

static void s_begin (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    limits.sessions_max = 30;
    kv_fixture_init (&s_kv, &limits);
    s_kv.context.cluster_time_ms = 1000;
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "1", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "app.b.c", "2", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "secret.x", "3", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    s_rules ("@access.who.alice", KEY ("aa") "\nall app");
    s_rules ("@access.who.bob", KEY ("bb") "\nwrite app.b\nlock app.l\nlist app");
}

static void s_end (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

static const char *s_why (void)
{
    const char *why = dtkv_store_why (s_kv.store);
    return why ? why : "";
}

// --- every operation -----------------------------------------------------------------------------

// An operation of the tree, with a body that is good and about `secret`.
typedef struct {
    uint16_t operation;
    const char *body;
} s_case_t;

static const s_case_t s_cases[] = {
    {PROTOCOL_GET, "['secret.x']"},
    {PROTOCOL_PUT, "['secret.x' 'v']"},
    {PROTOCOL_REMOVE, "['secret.x']"},
    {PROTOCOL_MKDIR, "['secret.d']"},
    {PROTOCOL_LIST, "['secret']"},
    {PROTOCOL_BATCH_GET, "[['secret.x']]"},
    {PROTOCOL_BATCH_PUT, "[[['secret.x' 'v']]]"},
    {PROTOCOL_BATCH_REMOVE, "[['secret.x']]"},
    {PROTOCOL_COMPARE_AND_SET, "['secret.x' 0 '3' 'v']"},
    {PROTOCOL_PUT_TEMP, "['secret.t' 'v' 1000]"},
    {PROTOCOL_MKDIR_TEMP, "['secret.t' 1000]"},
    {PROTOCOL_UPDATE_TTL, "['secret.x' 1000]"},
    {PROTOCOL_LOCK, "['secret.l' 0 0]"},
    {PROTOCOL_UNLOCK, "['secret.l' 1]"},
    {PROTOCOL_LOCK_RENEW, "['secret.l' 1]"},
    {PROTOCOL_MOVE, "['secret.x' 'app.x']"},
    {PROTOCOL_MOVE, "['app.a' 'secret.y']"},
    {PROTOCOL_INCREMENT, "['secret.x' 1]"},
    {PROTOCOL_TRANSACTION, "[[] [[6 ['secret.x' 'v']]]]"},
    {PROTOCOL_TRANSACTION, "[[] [[89 <[[] [[6 ['secret.x' 'v']]]]>]]]"},
    {PROTOCOL_TRANSACTION, "[[] [[89 <[[] [] [[89 <[[[8 'secret.x' [0 0 1]]] []]>]]]>]]]"},
    {PROTOCOL_TRANSACTION, "[[[9 'secret' [0 0 1 nil nil]]] []]"},
    {PROTOCOL_GUARDED, "[[['app.l' 1]] 6 ['secret.x' 'v']]"},
    {PROTOCOL_GUARDED, "[[['secret.l' 1]] 6 ['app.a' 'v']]"},
    {PROTOCOL_GET_AT, "['secret.x' 1]"},
    {PROTOCOL_DIFF, "['secret' 1]"},
    {PROTOCOL_MOUNT, "['secret.m' 2]"},
    {PROTOCOL_UNMOUNT, "['secret.m']"},
    {PROTOCOL_QUOTA_LIST, "['secret']"},
    {PROTOCOL_RANGE_LIST, "['secret' nil nil]"},
    {PROTOCOL_RANGE_REMOVE, "['secret' nil nil]"},
    {PROTOCOL_PATCH, "['secret' nil nil [[0 'x' 'v']]]"},
    {PROTOCOL_PUT_ATTACHED, "['secret.x' 'v' 0]"},
    {PROTOCOL_FORGET, "[1]"},
    {PROTOCOL_RAISE_INDEX, "[1]"},
    {PROTOCOL_VERSIONS_SET, "['secret' 0 0]"},
    {PROTOCOL_TRACK, "['secret']"},
    {PROTOCOL_VERSIONS_LIST, "['secret']"},
    {PROTOCOL_VERSIONS_LOG, "['secret']"},
    {PROTOCOL_VERSIONS_DIFF, "['secret' 1]"},
    {PROTOCOL_VERSIONS_FORGET, "['secret']"},
    {PROTOCOL_SESSION_LIST, "[]"},
    {PROTOCOL_SESSION_NODES, "[1]"},
    {PROTOCOL_TOPIC_SET, "['secret.q' 0 []]"},
    {PROTOCOL_PUBLISH, "['secret.q' [['v']]]"},
    {PROTOCOL_POSITION_SET, "['secret.q.c' 0]"},
    {PROTOCOL_TOPIC_GET, "['secret.q']"},
    {PROTOCOL_TOPIC_LIST, "['']"},
    {PROTOCOL_TOPIC_READ, "['secret.q' 0 0]"},
    {PROTOCOL_TRANSACTION, "[[[10 'secret.q' 1]] []]"},
    {PROTOCOL_TRANSACTION, "[[] [[137 ['secret.q' [['v']]]]]]"},
    {PROTOCOL_QUEUE_SET, "['secret.q.w' 0 []]"},
    {PROTOCOL_TAKE, "['secret.q.w' 1]"},
    {PROTOCOL_TAKE_READ, "['secret.q.w' 1]"},
    {PROTOCOL_TAKE_EXTEND, "['secret.q.w' 1]"},
    {PROTOCOL_TAKE_END, "['secret.q.w' 1]"},
    {PROTOCOL_SETTLE, "['secret.q.w' 1 0 0]"},
    {PROTOCOL_JOB_LIST, "['secret.q.w']"},
    {PROTOCOL_DEAD_SETTLE, "['secret.q.w' 0]"},
    {PROTOCOL_QUEUE_REMOVE, "['secret.q.w']"},
    {PROTOCOL_TIMER_SET, "['secret.q' 'a' [['v']] 9]"},
    {PROTOCOL_TIMER_GET, "['secret.q' 'a']"},
    {PROTOCOL_TIMER_LIST, "['secret.q']"},
    {PROTOCOL_TIMER_CANCEL, "['secret.q' 'a']"},
    {PROTOCOL_PRODUCER_OPEN, "['secret.q' 'p']"},
    {PROTOCOL_PRODUCER_LIST, "['secret.q']"},
    {PROTOCOL_PRODUCER_REMOVE, "['secret.q' 'p']"},
    {PROTOCOL_TOPIC_SOURCE, "['secret.q' nil]"},
    {PROTOCOL_PARTITIONS_SET, "['secret' nil]"},
    {PROTOCOL_TOPIC_TRIM, "['secret.q' 1]"},
    {PROTOCOL_TOPIC_REMOVE, "['secret.q']"},
    {PROTOCOL_SUBTREE_STATUS, "[]"},
    {PROTOCOL_SUBTREE_CHECK, "['secret' 1 2 0]"},
    {PROTOCOL_SUBTREE_MOVE, "['secret' 2 0 7]"},
    {PROTOCOL_SUBTREE_CANCEL, "[7]"},
};

static int s_do (uint16_t operation, const char *body)
{
    return dtkv_operation_writes (operation, NULL, 0) ? kv_apply_text (&s_kv, operation, body)
                                                      : kv_read_text (&s_kv, operation, body);
}

START_TEST (no_operation_gets_through_without_its_right)
{
    static const uint64_t who[] = {ALICE, BOB, LOST, DTKV_ACCESS_NOBODY};
    for (size_t i = 0; i < sizeof s_cases / sizeof *s_cases; i++) {
        for (size_t j = 0; j < sizeof who / sizeof *who; j++) {
            s_ask_as (who[j]);
            uint64_t before = dtkv_store_content_digest (s_kv.store);
            int code = s_do (s_cases[i].operation, s_cases[i].body);
            ck_assert_msg (code == DTKV_DENIED, "operation %u, case %zu, who %llx: %d",
                           s_cases[i].operation, i, (unsigned long long) who[j], code);
            ck_assert_str_eq (kv_reply (&s_kv), "nil");
            ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
        }
        s_ask_as (DTKV_ACCESS_LOCAL);
        ck_assert_int_ne (s_do (s_cases[i].operation, s_cases[i].body), DTKV_DENIED);
    }
}
END_TEST

// Alice gets these lines of rules, and sends a request. Returns whether it was denied.
static bool s_is_denied (const char *lines, uint16_t operation, const char *body)
{
    char rule[256];
    snprintf (rule, sizeof rule, KEY ("aa") "\n%s", lines);
    s_rules ("@access.who.alice", rule);
    s_ask_as (ALICE);
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    const bool is_denied = s_do (operation, body) == DTKV_DENIED;
    ck_assert (!is_denied || dtkv_store_content_digest (s_kv.store) == before);
    return is_denied;
}

// Each of these verbs allows the operation. This repeats the table of operations on purpose.
static const char *s_allowing_verbs (uint16_t operation)
{
    switch (operation) {
    case PROTOCOL_QUOTA_LIST:
    case PROTOCOL_VERSIONS_LIST:
        return "list read watch all admin";
    case PROTOCOL_LOCK:
    case PROTOCOL_UNLOCK:
    case PROTOCOL_LOCK_RENEW:
        return "lock all admin";
    case PROTOCOL_COMPARE_AND_SET:
    case PROTOCOL_INCREMENT:
    case PROTOCOL_MOVE:
    case PROTOCOL_TAKE:
    case PROTOCOL_GUARDED:
        return "all admin";
    case PROTOCOL_FORGET:
    case PROTOCOL_SESSION_LIST:
    case PROTOCOL_SESSION_NODES:
    case PROTOCOL_SUBTREE_STATUS:
    case PROTOCOL_SUBTREE_CHECK:
    case PROTOCOL_SUBTREE_MOVE:
    case PROTOCOL_SUBTREE_CANCEL:
        return "operate admin";
    case PROTOCOL_MOUNT:
    case PROTOCOL_UNMOUNT:
    case PROTOCOL_RAISE_INDEX:
    case PROTOCOL_VERSIONS_SET:
    case PROTOCOL_VERSIONS_FORGET:
    case PROTOCOL_TOPIC_SET:
    case PROTOCOL_TOPIC_REMOVE:
    case PROTOCOL_TOPIC_TRIM:
    case PROTOCOL_TOPIC_SOURCE:
    case PROTOCOL_PARTITIONS_SET:
    case PROTOCOL_QUEUE_SET:
    case PROTOCOL_QUEUE_REMOVE:
    case PROTOCOL_DEAD_SETTLE:
        return "admin";
    default:
        return protocol_is (operation, PROTOCOL_KIND_WRITE) ? "write all admin"
                                                            : "read watch all admin";
    }
}

START_TEST (only_the_right_verbs_allow_an_operation)
{
    static const char *const grants[] = {"list .", "read .",  "watch .", "write .",
                                         "lock .", "operate", "all .",   "admin ."};
    char verb[16];
    ck_assert_int_eq (sscanf (grants[_i], "%15s", verb), 1);
    for (size_t i = 0; i < sizeof s_cases / sizeof *s_cases; i++) {
        const s_case_t *it = &s_cases[i];
        const bool is_allowed = strstr (s_allowing_verbs (it->operation), verb);
        ck_assert_msg (it->operation == PROTOCOL_TRANSACTION ||
                           s_is_denied (grants[_i], it->operation, it->body) != is_allowed,
                       "%s: operation %u", verb, it->operation);
    }
}
END_TEST

START_TEST (no_operation_escapes_the_rules_inside_another)
{
    char body[256];
    for (size_t i = 0; i < sizeof s_cases / sizeof *s_cases; i++) {
        const s_case_t *it = &s_cases[i];
        const unsigned inside = it->operation == PROTOCOL_TRANSACTION
                                    ? PROTOCOL_INSIDE_GUARDED
                                    : protocol_row (it->operation)->inside;
        if (inside & PROTOCOL_INSIDE_TRANSACTION) {
            snprintf (body, sizeof body, "[[] [[6 ['app.a' 'v']]] [[6 ['app.a' 'v']] [%u %s]]]",
                      it->operation, it->body);
            ck_assert_msg (s_is_denied ("all app", PROTOCOL_TRANSACTION, body), "%s", body);
        }
        if (inside & PROTOCOL_INSIDE_GUARDED) {
            snprintf (body, sizeof body, "[[['app.l' 1]] %u %s]", it->operation, it->body);
            ck_assert_msg (s_is_denied ("all app", PROTOCOL_GUARDED, body), "%s", body);
        }
    }
}
END_TEST

// Requests that need two grants: rules that are enough, and rules that lack one of the two.
static const struct {
    uint16_t operation;
    const char *body;
    const char *enough;
    const char *too_little[2];
} s_pairs[] = {
    {PROTOCOL_MOVE, "['x' 'y']", "all x\nwrite y", {"write x\nall y", "all x\nwatch y\nlock y"}},
    {PROTOCOL_MOVE, "['x' 'y.z' 1]", "all x\nwrite y", {"watch x\nall y", "all x\nall y.z"}},
    {PROTOCOL_BATCH_GET, "[['x' 'y']]", "read x\nread y", {"all x\nlist y", "list x\nall y"}},
    {PROTOCOL_BATCH_PUT, "[[['x' ''] ['y' '']]]", "write x\nwrite y", {"all x", "all y"}},
    {PROTOCOL_BATCH_REMOVE, "[['x' 'y']]", "write x\nwrite y", {"all x", "all y"}},
    {PROTOCOL_GUARDED,
     "[[['x' 1] ['y' 1]] 70 ['x']]",
     "all x\nlock y",
     {"all x\nwatch y\nwrite y", "lock x\nall y"}},
    {PROTOCOL_TRANSACTION,
     "[[[0 'x'] [0 'y']] [[70 ['x']]]]",
     "all x\nread y",
     {"all x\nlist y\nwrite y\nlock y", "watch x\nall y"}},
    {PROTOCOL_TOPIC_SOURCE, "['x' 'y']", "admin x\nwatch y", {"admin x\nread y", "all x\nadmin y"}},
    {PROTOCOL_PATCH,
     "['x' nil [1 0] [[0 'k' 'v']]]",
     "read x\nwrite x",
     {"write x\nlist x", "read x"}},
    {PROTOCOL_TAKE, "['x.q' 1]", "read x\nwrite x.q", {"list x\nall x.q", "read x"}},
};

START_TEST (each_path_of_a_request_needs_its_own_permission)
{
    const uint16_t operation = s_pairs[_i].operation;
    ck_assert (s_is_denied (s_pairs[_i].too_little[0], operation, s_pairs[_i].body));
    ck_assert (s_is_denied (s_pairs[_i].too_little[1], operation, s_pairs[_i].body));
    ck_assert (!s_is_denied (s_pairs[_i].enough, operation, s_pairs[_i].body));
}
END_TEST

START_TEST (limits_of_principals_need_the_level_a_sound_text_and_an_administrator)
{
    static char long_text[DTKV_ACCESS_BYTES_MAX / 4];
    memset (long_text, '\n', sizeof long_text - 1);
    const char *path = "@access.limits.alice";
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_mkdir (&s_kv, "@access.limits", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, path, "writes 2", 0), DTKV_CLIENT_REQ_ERROR);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    ck_assert_int_eq (kv_put (&s_kv, path, "writes 0", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put (&s_kv, path, "writes 2\nwrites 3", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put (&s_kv, path, long_text, 0), DTKV_VALUE_TOO_LONG);
    ck_assert_int_eq (kv_get (&s_kv, path, 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_put (&s_kv, path, "writes 2", 0), DTKV_SUCCESS);
    ck_assert (s_is_denied ("all .", PROTOCOL_PUT, "['@access.limits.alice' 'writes 9']"));
    ck_assert (s_is_denied ("all .", PROTOCOL_REMOVE, "['@access.limits.alice']"));
}
END_TEST

START_TEST (permissions_on_a_queue_alone_do_not_open_its_topic)
{
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SET, "['t' 0 []]"), DTKV_SUCCESS);
    s_ask_as (BOB);
    s_rules ("@access.who.bob", KEY ("bb") "\nall t.q");
    ck_assert_int_eq (s_do (PROTOCOL_TAKE, "['t.q' 1]"), DTKV_DENIED);
    ck_assert_int_eq (s_do (PROTOCOL_TAKE_READ, "['t.q' 0]"), DTKV_DENIED);
    s_rules ("@access.who.bob", KEY ("bb") "\nwrite t.q\nread t");
    ck_assert_int_eq (s_do (PROTOCOL_TAKE, "['t.q' 1]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_TAKE, "['t.other' 1]"), DTKV_DENIED);
    ck_assert_int_eq (s_do (PROTOCOL_DEAD_SETTLE, "['t.q' 0]"), DTKV_DENIED);
}
END_TEST

START_TEST (a_change_feed_needs_the_permissions_to_read_and_to_watch_its_source)
{
    s_ask_as (BOB);
    s_rules ("@access.who.bob", KEY ("bb") "\nadmin t\nread r\nread both\nwatch both");
    ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SET, "['t' 0 []]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SOURCE, "['t' 'r']"), DTKV_DENIED);
    ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SOURCE, "['t' 'secret']"), DTKV_DENIED);
    ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SOURCE, "['t' 'both']"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SOURCE, "['t' nil]"), DTKV_SUCCESS);
}
END_TEST

START_TEST (no_client_can_name_what_nodes_write_of_the_rules)
{
    ck_assert (!dtkv_operation_known (DTKV_RULES_COPY));
    ck_assert (!dtkv_operation_known (UINT16_MAX + 1 + PROTOCOL_PUT));
}
END_TEST

START_TEST (every_operation_of_the_tree_is_among_the_cases)
{
#define MISSING(NAME, number, ...) (number),
    static const uint32_t all[] = {PROTOCOL_TREE_TABLE (MISSING)};
#undef MISSING
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        bool found = false;
        for (size_t j = 0; j < sizeof s_cases / sizeof *s_cases; j++) {
            found = found || s_cases[j].operation == all[i];
        }
        ck_assert_msg (found, "operation %u", all[i]);
    }
}
END_TEST

START_TEST (what_is_granted_is_done_at_once)
{
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "2", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_get (&s_kv, "app.a", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_DENIED);
    s_rules ("@access.who.alice", KEY ("aa") "\nread secret");
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "app.a", 0), DTKV_DENIED);
    s_rules ("@access.who.alice", NULL);
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_DENIED);
    ck_assert_str_eq (s_why (), "anyone has no permissions: the client has no key that is "
                                "registered to a principal (see dtctl access add)");
}
END_TEST

// --- what a refusal says -------------------------------------------------------------------------

START_TEST (a_refusal_names_verb_path_and_remedy)
{
    s_ask_as (BOB);
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "2", 0), DTKV_DENIED);
    ck_assert_str_eq (
        s_why (), "bob may not write app.a; needs write on it or above (dtctl access show bob)");
    ck_assert_int_eq (kv_list (&s_kv, "", PROTOCOL_FLAG_RECURSIVE, 10, 1000, NULL), DTKV_DENIED);
    ck_assert_str_eq (s_why (),
                      "bob may not read everything; needs read on . (dtctl access show bob)");
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_LIST, "[]"), DTKV_DENIED);
    ck_assert_str_eq (s_why (),
                      "bob may not operate this cluster; needs operate (dtctl access show bob)");
    ck_assert_int_eq (kv_put (&s_kv, "a\n\xff\xc3\xa4", "2", 0), DTKV_DENIED);
    ck_assert_str_eq (s_why (), "bob may not write a??\xc3\xa4; needs write on it or above (dtctl "
                                "access show bob)");
    ck_assert_int_eq (kv_put (&s_kv, "app.b.c", "2", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_str_eq (s_why (), "");
}
END_TEST

START_TEST (a_refusal_is_the_same_whether_the_path_exists_or_not)
{
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_DENIED);
    char first[200];
    snprintf (first, sizeof first, "%s", s_why ());
    s_rules ("secret.x", NULL);
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_DENIED);
    ck_assert_str_eq (s_why (), first);
    ck_assert_int_eq (kv_put (&s_kv, "secret.x", "1", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    snprintf (first, sizeof first, "%s", s_why ());
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_remove (&s_kv, "secret", 0), DTKV_SUCCESS);
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&s_kv, "secret.x", "1", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_str_eq (s_why (), first);
}
END_TEST

START_TEST (nobody_uses_or_sees_the_session_of_somebody_else)
{
    const char *attach = "['app.s' 'v' 9223372036854775808]";
    const char *get = "[9223372036854775808]";
    s_rules ("@access.who.bob", KEY ("bb") "\nwrite app");
    s_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, "[9223372036854775808 5000]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_GET, get), DTKV_SUCCESS);
    s_ask_as (BOB);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_GET, get), DTKV_SESSION_UNKNOWN);
    ck_assert_int_eq (s_do (PROTOCOL_PUT_ATTACHED, attach), DTKV_NOT_FOUND);
    s_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_PUT_ATTACHED, attach), DTKV_SUCCESS);
    s_ask_as (BOB);
    ck_assert_int_eq (kv_remove (&s_kv, "app.s", 0), DTKV_SUCCESS); // the node is everybody's
    s_rules ("@access.who.bob", KEY ("bb") "\noperate");
    s_ask_as (BOB);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_GET, get), DTKV_SUCCESS);
}
END_TEST

#define LEASE "9223372036854775808"

START_TEST (a_shared_session_is_everybodys_but_its_keys_are_protected)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    s_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, "[" LEASE " 5000 true]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_PUT_ATTACHED, "['app.hidden' 'v' " LEASE "]"), DTKV_SUCCESS);
    s_ask_as (LOST);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_KEEPALIVE, "[" LEASE "]"), DTKV_SESSION_UNKNOWN);
    s_rules ("@access.who.bob", KEY ("bb") "\nall app.b");
    s_ask_as (BOB);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_KEEPALIVE, "[" LEASE "]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_PUT_ATTACHED, "['app.b.s' 'v' " LEASE "]"), DTKV_SUCCESS);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_GET, "[" LEASE "]"), DTKV_SUCCESS);
    ck_assert_ptr_nonnull (memmem (s_kv.reply.data, s_kv.reply.bytes, "app.b.s", 7));
    ck_assert_ptr_null (memmem (s_kv.reply.data, s_kv.reply.bytes, "hidden", 6));
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_CLOSE, "[" LEASE "]"), DTKV_DENIED);
    s_kv.context.session_id = UINT64_C (1) << 63;
    ck_assert_int_eq (kv_put (&s_kv, "app.b.t", "v", 0), DTKV_SESSION_UNKNOWN);
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_remove (&s_kv, "app.hidden", 0), DTKV_SUCCESS);
    s_rules ("@access.who.alice", NULL);
    uint64_t orphan;
    ck_assert_uint_eq (dtkv_store_orphans (s_kv.store, &orphan, 1), 0);
    s_ask_as (BOB);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_CLOSE, "[" LEASE "]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "app.b.s", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (below_the_feature_level_no_session_is_shared)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_ATTACHED);
    s_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, "[" LEASE " 5000 true]"), DTKV_SUCCESS);
    s_ask_as (BOB);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_KEEPALIVE, "[" LEASE "]"), DTKV_SESSION_UNKNOWN);
}
END_TEST

START_TEST (who_may_do_nothing_learns_no_id_of_a_session)
{
    const char *taken = "[9223372036854775808 5000]";
    s_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_SUCCESS);
    s_ask_as (LOST);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_DENIED);
    s_kv.context.cluster_time_ms += 6000; // its time has come, and no clock entry yet
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_DENIED);
    ck_assert_uint_eq (dtkv_store_sessions (s_kv.store), 1);
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (s_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_SUCCESS);
}
END_TEST

// --- holes that others had -----------------------------------------------------------------------

START_TEST (a_transaction_is_judged_with_both_branches_and_its_conditions)
{
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                                     "[[[0 'app.a']] [[6 ['app.a' 'v']]] [[6 ['secret.x' 'v']]]]"),
                      DTKV_DENIED);
    ck_assert_int_eq (
        kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, "[[[0 'secret.x']] [[6 ['app.a' 'v']]]]"),
        DTKV_DENIED);
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TRANSACTION, "[[] [[5 ['secret.x']]]]"),
                      DTKV_DENIED);
    ck_assert_int_eq (kv_get (&s_kv, "app.a", 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 \"1\"]");
    ck_assert_int_eq (
        kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, "[[[0 'app.a']] [[6 ['app.a' 'v']]]]"),
        DTKV_SUCCESS);
}
END_TEST

START_TEST (answers_tell_a_writer_nothing_he_may_not_read)
{
    s_ask_as (BOB); // writes app.b, lists app
    ck_assert_int_eq (kv_put (&s_kv, "app.b.c", "4", PROTOCOL_FLAG_PREVIOUS), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&s_kv, "app.b.c", PROTOCOL_FLAG_PREVIOUS), DTKV_DENIED);
    ck_assert_int_eq (kv_cas_value (&s_kv, "app.b.c", "2", "3", 0), DTKV_DENIED);
    ck_assert_int_eq (s_do (PROTOCOL_INCREMENT, "['app.b.n' 1]"), DTKV_DENIED);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['app.b.c' 'app.b.d']"), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&s_kv, "app.b.q", "1", PROTOCOL_FLAG_SEQUENTIAL), DTKV_SUCCESS);
    s_rules ("@access.who.bob", KEY ("bb") "\nwrite app.b");
    ck_assert_int_eq (kv_put (&s_kv, "app.b.q", "1", PROTOCOL_FLAG_SEQUENTIAL), DTKV_DENIED);
    s_rules ("@access.who.bob", KEY ("bb") "\nwrite app.b.q\nlist app");
    ck_assert_int_eq (kv_put (&s_kv, "app.b.q", "1", PROTOCOL_FLAG_SEQUENTIAL), DTKV_DENIED);
}
END_TEST

START_TEST (nothing_is_made_above_a_grant)
{
    s_rules ("@access.who.bob", KEY ("bb") "\nwrite new.x.y");
    s_ask_as (BOB);
    ck_assert_int_eq (kv_put (&s_kv, "new.x.y.z", "1", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_str_eq (s_why (),
                      "bob may not write new; needs write on it or above (dtctl access show bob)");
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_mkdir (&s_kv, "new.x", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    s_ask_as (BOB);
    ck_assert_int_eq (kv_put (&s_kv, "new.x.y.z", "1", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
}
END_TEST

START_TEST (who_may_mount_makes_the_directories_above)
{
    s_rules ("@access.who.alice", KEY ("aa") "\nall new.x\nadmin team.red");
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_mkdir (&s_kv, "new.x.m", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&s_kv, "team.red.m", "1", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_int_eq (kv_mkdir (&s_kv, "team.blue", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_int_eq (kv_mkdir (&s_kv, "team.red.m", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "team.x", "1", 0), DTKV_DENIED);
}
END_TEST

START_TEST (names_alone_take_the_right_to_list)
{
    s_ask_as (BOB);
    ck_assert_int_eq (kv_list (&s_kv, "app", PROTOCOL_FLAG_KEYS_ONLY, 10, 1000, NULL),
                      DTKV_SUCCESS);
    ck_assert_int_eq (kv_list (&s_kv, "app", PROTOCOL_FLAG_COUNT_ONLY, 10, 1000, NULL),
                      DTKV_SUCCESS);
    ck_assert_int_eq (kv_list (&s_kv, "app", 0, 10, 1000, NULL), DTKV_DENIED);
}
END_TEST

START_TEST (a_lock_takes_the_right_to_lock_and_no_other)
{
    s_ask_as (BOB);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000), DTKV_SUCCESS);
    s_kv.context.session_id = s_kv.context.index;
    ck_assert_int_eq (s_do (PROTOCOL_LOCK, "['app.l' 0 0]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "app.l2", "1", 0), DTKV_DENIED);
    char body[64];
    uint64_t token = s_kv.context.index - 1;
    snprintf (body, sizeof body, "['app.l' %llu]", (unsigned long long) token);
    ck_assert_int_eq (s_do (PROTOCOL_LOCK_RENEW, body), DTKV_SUCCESS);
    snprintf (body, sizeof body, "['app.l' %llu 2048]", (unsigned long long) token);
    ck_assert_int_eq (s_do (PROTOCOL_UNLOCK, body), DTKV_DENIED);
    snprintf (body, sizeof body, "['app.l' %llu]", (unsigned long long) token);
    ck_assert_int_eq (s_do (PROTOCOL_UNLOCK, body), DTKV_SUCCESS);
}
END_TEST

// --- who wrote -----------------------------------------------------------------------------------

START_TEST (a_writer_is_known_by_the_number_of_his_principal)
{
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_get (&s_kv, "@access.who.alice", PROTOCOL_FLAG_META), DTKV_SUCCESS);
    unsigned long long alice;
    ck_assert_int_eq (sscanf (strrchr (kv_reply (&s_kv), '[') + 1, "%llu", &alice), 1);
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "2", 0), DTKV_SUCCESS_OVERWRITE);
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (s_kv.store), (const uint8_t *) "app.a", strlen ("app.a"));
    ck_assert_uint_eq (node->writer, alice);
}
END_TEST

START_TEST (a_number_that_is_only_claimed_means_nothing)
{
    s_ask_as (DTKV_ACCESS_LOCAL);
    s_kv.context.proven = 0;
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "2", 0), DTKV_DENIED);
    s_ask_as (ALICE);
    s_kv.context.proven = 0;
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "2", 0), DTKV_DENIED);
    s_rules ("@access.who.anyone", "write app");
    ck_assert_int_eq (kv_put (&s_kv, "app.a", "2", 0), DTKV_SUCCESS_OVERWRITE);
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (s_kv.store), (const uint8_t *) "app.a", strlen ("app.a"));
    ck_assert_uint_eq (node->writer, 0);
}
END_TEST

// --- the rules themselves ------------------------------------------------------------------------

START_TEST (only_administrators_change_rules)
{
    s_rules ("@access.who.alice", KEY ("aa") "\nall .");
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&s_kv, "@access.who.bob", "admin .", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&s_kv, "@access.who", PROTOCOL_FLAG_RECURSIVE), DTKV_DENIED);
    ck_assert_int_eq (kv_get (&s_kv, "@access.who.bob", 0), DTKV_SUCCESS);
    s_rules ("@access.who.alice", KEY ("aa") "\nadmin .");
    ck_assert_int_eq (kv_put (&s_kv, "@access.who.bob", "read .", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_remove (&s_kv, "@access", PROTOCOL_FLAG_RECURSIVE), DTKV_DENIED);
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_remove (&s_kv, "@access", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    s_ask_as (DTKV_ACCESS_NOBODY);
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (everybody_sees_his_own_rules_and_no_others)
{
    s_rules ("@access.roles.reader", "read app");
    s_rules ("@access.roles.other", "read secret");
    s_rules ("@access.who.alice", KEY ("aa") "\nrole reader\nrole missing");
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_get (&s_kv, "@access.self", 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 \"alice\"]");
    ck_assert_int_eq (kv_get (&s_kv, "@access.who.alice", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "@access.roles.reader", PROTOCOL_FLAG_META), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "@access.roles.missing", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (s_do (PROTOCOL_BATCH_GET, "[['@access.who.alice' '@access.roles.reader']]"),
                      DTKV_SUCCESS);
    static const char *const others[] = {
        "@access",
        "@access.who",
        "@access.who.bob",
        "@access.who.alic",
        "@access.roles",
        "@access.roles.other",
        "@access.roles.x",
        "@access.who.alice.x",
        "@access.who.alicea",
        "@access.self.x",
        "@access.roles.reader.x",
        "@access.copy",
    };
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        ck_assert_msg (kv_get (&s_kv, others[i], 0) == DTKV_DENIED, "%s", others[i]);
    }
    static const s_case_t cases[] = {
        {PROTOCOL_BATCH_GET, "[['@access.who.alice' '@access.who.bob']]"},
        {PROTOCOL_LIST, "['@access.who']"},
        {PROTOCOL_LIST, "['@access.who.alice']"},
        {PROTOCOL_GET_AT, "['@access.who.alice' 1]"},
        {PROTOCOL_DIFF, "['@access.who.alice' 1]"},
        {PROTOCOL_TRANSACTION, "[[] [[5 ['@access.who.alice']]]]"},
        {PROTOCOL_TRANSACTION, "[[[0 '@access.who.alice']] [[6 ['app.a' 'v']]]]"},
        {PROTOCOL_PUT, "['@access.who.alice' 'admin .']"},
        {PROTOCOL_PUT, "['@access.roles.reader' 'admin .']"},
        {PROTOCOL_PUT, "['@access.self' 'bob']"},
        {PROTOCOL_REMOVE, "['@access.who.alice']"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_msg (s_do (cases[i].operation, cases[i].body) == DTKV_DENIED, "%s",
                       cases[i].body);
    }
    s_ask_as (LOST);
    ck_assert_int_eq (kv_get (&s_kv, "@access.self", 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 \"anyone\"]");
    ck_assert_int_eq (kv_get (&s_kv, "@access.who.anyone", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (&s_kv, "@access.who.alice", 0), DTKV_DENIED);
    s_rules ("@access.who.anyone", "read app");
    ck_assert_int_eq (kv_get (&s_kv, "@access.who.anyone", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_quota_is_the_administrators_of_its_path)
{
    static const char *const writers[] = {"all .", "write .", "all app\nall @quota"};
    for (size_t i = 0; i < sizeof writers / sizeof *writers; i++) {
        char rule[200];
        snprintf (rule, sizeof rule, "%s\n%s", KEY ("aa"), writers[i]);
        s_rules ("@access.who.alice", rule);
        s_rules ("@quota.app", "keys 5");
        s_ask_as (ALICE);
        ck_assert_int_eq (kv_put (&s_kv, "@quota.app", "keys 9", 0), DTKV_DENIED);
        ck_assert_str_eq (s_why (),
                          "alice may not admin app; needs admin on it or above (dtctl access "
                          "show alice)");
        ck_assert_int_eq (kv_remove (&s_kv, "@quota.app", 0), DTKV_DENIED);
        ck_assert_int_eq (kv_remove (&s_kv, "@quota", PROTOCOL_FLAG_RECURSIVE), DTKV_DENIED);
        ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['@quota.app' 'app.q']"), DTKV_DENIED);
        ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['@quota' 'app.q']"), DTKV_DENIED);
        ck_assert_int_eq (s_do (PROTOCOL_TRANSACTION, "[[] [[6 ['@quota.app' 'keys 9']]]]"),
                          DTKV_DENIED);
        ck_assert_int_eq (kv_put (&s_kv, "app.a", "1", 0), DTKV_SUCCESS_OVERWRITE);
    }
}
END_TEST

START_TEST (who_administers_a_path_sets_its_quotas_and_no_others)
{
    s_rules ("@access.who.alice", KEY ("aa") "\nadmin app");
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.app", "keys 9", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.app/b", "keys 9", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "@quota./", "keys 9", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.secret", "keys 9", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.app//b", "keys 9", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_mkdir (&s_kv, "@quota.app.b", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.app", "keys 9", PROTOCOL_FLAG_SEQUENTIAL),
                      DTKV_DENIED);
    // Reading is as it is elsewhere.
    ck_assert_int_eq (kv_get (&s_kv, "@quota.app", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&s_kv, "@quota.app", PROTOCOL_FLAG_PREVIOUS), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&s_kv, "@quota.app", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_wrong_rule_is_refused_with_its_line)
{
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_put (&s_kv, "@access.who.bob", "read a\nreed b", 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (strncmp (s_why (), "line 2: ", 8), 0);
    ck_assert_int_eq (kv_put (&s_kv, "@access.who.cy", "read a\n" KEY ("aa"), 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_str_eq (s_why (), "line 2: alice already has this client key");
    ck_assert_int_eq (kv_put (&s_kv, "@access.x", "", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put (&s_kv, "@access.who.a b", "", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put_temp (&s_kv, "@access.who.cy", "", 1000, 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['app.a' '@access.who.cy']"), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (s_do (PROTOCOL_LOCK, "['@access.who.l' 0 0]"), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_batch_put (&s_kv, "@access.who.c=x @access.who.d=x", 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_batch_put (&s_kv, "@access.who.c= @access.who.d=", 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_str_eq (s_why (), "a request can create only one principal");
}
END_TEST

START_TEST (all_rules_together_have_a_limit)
{
    s_ask_as (DTKV_ACCESS_LOCAL);
    char *much = malloc (600 * 1024 + 1);
    memset (much, '\n', 600 * 1024);
    much[600 * 1024] = 0;
    ck_assert_int_eq (kv_put (&s_kv, "@access.roles.a", much, PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "@access.roles.b", much, 0), DTKV_VALUE_TOO_LONG);
    free (much);
}
END_TEST

// --- sessions ------------------------------------------------------------------------------------

static uint64_t s_open_session (uint64_t who)
{
    s_ask_as (who);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000), DTKV_SUCCESS);
    return s_kv.context.index;
}

START_TEST (a_session_is_its_principals_alone)
{
    uint64_t session = s_open_session (ALICE);
    s_kv.context.session_id = session;
    s_kv.context.session_seq = 1;
    ck_assert_int_eq (kv_put (&s_kv, "app.s", "alice's", PROTOCOL_FLAG_PREVIOUS), DTKV_SUCCESS);
    s_ask_as (BOB);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_KEEPALIVE, session),
                      DTKV_SESSION_UNKNOWN);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SESSION_UNKNOWN);
    s_kv.context.session_id = session;
    ck_assert_int_eq (kv_put (&s_kv, "app.b.c", "1", 0), DTKV_SESSION_UNKNOWN);
    s_kv.context.session_seq = 1;
    ck_assert_int_eq (kv_put (&s_kv, "app.b.c", "1", 0), DTKV_SESSION_UNKNOWN);
    ck_assert_str_eq (kv_reply (&s_kv), "nil");
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_refusal_is_kept_for_whoever_asks_again)
{
    uint64_t session = s_open_session (ALICE);
    s_kv.context.session_id = session;
    s_kv.context.session_seq = 1;
    ck_assert_int_eq (kv_put (&s_kv, "secret.x", "1", 0), DTKV_DENIED);
    s_rules ("@access.who.alice", KEY ("aa") "\nall .");
    ck_assert_int_eq (kv_put (&s_kv, "secret.x", "1", 0), DTKV_DENIED);
    ck_assert (s_kv.outcome.repeated);
}
END_TEST

START_TEST (one_principal_leaves_sessions_for_others)
{
    s_ask_as (ALICE);
    int code = 0;
    for (int i = 0; i < 30 && !code; i++) {
        code = kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000);
    }
    ck_assert_int_eq (code, DTKV_TOO_MANY_SESSIONS);
    s_open_session (BOB);
    s_ask_as (LOST);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000), DTKV_DENIED);
}
END_TEST

// --- snapshots -----------------------------------------------------------------------------------

START_TEST (a_snapshot_keeps_rules_and_owners)
{
    uint64_t session = s_open_session (ALICE);
    dt_buffer_t stream = {0};
    dtkv_store_t *store = NULL;
    kv_snapshot (s_kv.store, 100, &stream);
    ck_assert_int_eq (kv_restore (&stream, 77, dtkv_store_limits (s_kv.store), &store), 0);
    ck_assert_uint_eq (dtkv_store_digest (store), dtkv_store_digest (s_kv.store));
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = store;
    dt_buffer_deinit (&stream);
    s_ask_as (BOB);
    ck_assert_int_eq (kv_get (&s_kv, "secret.x", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SESSION_UNKNOWN);
    s_ask_as (ALICE);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SUCCESS);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_permit");
    TCase *tcase = tcase_create ("permit");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, no_operation_gets_through_without_its_right);
    tcase_add_test (tcase, permissions_on_a_queue_alone_do_not_open_its_topic);
    tcase_add_test (tcase, a_change_feed_needs_the_permissions_to_read_and_to_watch_its_source);
    tcase_add_test (tcase, no_client_can_name_what_nodes_write_of_the_rules);
    tcase_add_test (tcase, every_operation_of_the_tree_is_among_the_cases);
    tcase_add_test (tcase, what_is_granted_is_done_at_once);
    tcase_add_test (tcase, nobody_uses_or_sees_the_session_of_somebody_else);
    tcase_add_test (tcase, a_shared_session_is_everybodys_but_its_keys_are_protected);
    tcase_add_test (tcase, below_the_feature_level_no_session_is_shared);
    tcase_add_test (tcase, who_may_do_nothing_learns_no_id_of_a_session);
    tcase_add_test (tcase, a_refusal_names_verb_path_and_remedy);
    tcase_add_test (tcase, a_refusal_is_the_same_whether_the_path_exists_or_not);
    tcase_add_test (tcase, a_transaction_is_judged_with_both_branches_and_its_conditions);
    tcase_add_test (tcase, answers_tell_a_writer_nothing_he_may_not_read);
    tcase_add_test (tcase, nothing_is_made_above_a_grant);
    tcase_add_test (tcase, who_may_mount_makes_the_directories_above);
    tcase_add_test (tcase, names_alone_take_the_right_to_list);
    tcase_add_test (tcase, a_lock_takes_the_right_to_lock_and_no_other);
    tcase_add_test (tcase, a_writer_is_known_by_the_number_of_his_principal);
    tcase_add_test (tcase, a_number_that_is_only_claimed_means_nothing);
    tcase_add_test (tcase, only_administrators_change_rules);
    tcase_add_test (tcase, everybody_sees_his_own_rules_and_no_others);
    tcase_add_test (tcase, a_quota_is_the_administrators_of_its_path);
    tcase_add_test (tcase, who_administers_a_path_sets_its_quotas_and_no_others);
    tcase_add_test (tcase, a_wrong_rule_is_refused_with_its_line);
    tcase_add_test (tcase, all_rules_together_have_a_limit);
    tcase_add_test (tcase, a_session_is_its_principals_alone);
    tcase_add_test (tcase, a_refusal_is_kept_for_whoever_asks_again);
    tcase_add_test (tcase, one_principal_leaves_sessions_for_others);
    tcase_add_test (tcase, a_snapshot_keeps_rules_and_owners);
    tcase_add_loop_test (tcase, only_the_right_verbs_allow_an_operation, 0, 8);
    tcase_add_test (tcase, no_operation_escapes_the_rules_inside_another);
    tcase_add_loop_test (tcase, each_path_of_a_request_needs_its_own_permission, 0,
                         sizeof s_pairs / sizeof *s_pairs);
    tcase_add_test (tcase, limits_of_principals_need_the_level_a_sound_text_and_an_administrator);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
