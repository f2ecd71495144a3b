// Permissions for shared sessions whose keys are in several groups (docs/design/sharding.md).

#include <check.h>
#include <stdio.h>

#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/cross_world.h"
#include "tests/dtkv/kv_move.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"

#define LEASE      "9223372036854775809"
#define LEASE_ID   (UINT64_C (1) << 63 | 1)
#define BOB_MAY(s) KEY ("bb") "\nall bob\n" s

static cross_world_t *s_world;
static kv_fixture_t *s_groups;

static int s_apply_as (uint32_t id, uint64_t key, uint16_t operation, const char *body)
{
    kv_fixture_t *group = &s_groups[id];
    group->context.principal = key;
    group->context.proven = true;
    const int code = kv_apply_text (group, operation, body);
    group->context.principal = 0;
    group->context.proven = false;
    return code;
}

static void s_administer (uint32_t group, uint16_t operation, const char *body)
{
    const int code = s_apply_as (group, DTKV_ACCESS_LOCAL, operation, body);
    ck_assert_msg (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE, "%s: %d", body, code);
}

static void s_set_rule (const char *name, const char *lines)
{
    char body[256];
    snprintf (body, sizeof body, "['@access.who.%s' '%s' 1]", name, lines);
    for (uint32_t group = 1; group <= CROSS_GROUPS; group++) {
        s_administer (group, PROTOCOL_PUT, body);
    }
}

static void s_open (uint32_t group)
{
    ck_assert_int_eq (s_apply_as (group, ALICE, PROTOCOL_SESSION_OPEN_AS, "[" LEASE " 60000 true]"),
                      0);
}

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_groups = s_world->groups;
    s_set_rule ("alice", KEY ("aa") "\nall a\nall b\nall c");
    s_set_rule ("bob", BOB_MAY (""));
    s_open (1);
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

static cross_call_t *s_send (uint32_t home, uint64_t key, uint16_t operation, const char *body)
{
    cross_call_t *call = cross_world_call (s_world, operation, body);
    call->home = home;
    call->key = key;
    call->sessions_here = operation == PROTOCOL_PUT_ATTACHED;
    cross_world_send (s_world, 1, call);
    return call;
}

static int s_finish (const cross_call_t *call)
{
    cross_world_run (s_world, 0);
    ck_assert (!call->is_pending);
    dtkv_buffer_set (&s_groups[1].reply, call->reply.data, call->reply.bytes);
    return call->code;
}

static cross_call_t *s_begin_attaching (uint32_t home, const char *path)
{
    char body[64];
    snprintf (body, sizeof body, "['%s' 'v' " LEASE " 1]", path);
    return s_send (home, ALICE, PROTOCOL_PUT_ATTACHED, body);
}

static void s_attach (const char *path)
{
    ck_assert_int_eq (s_finish (s_begin_attaching (1, path)), 0);
}

static cross_call_t *s_begin_closing (void)
{
    return s_send (1, BOB, PROTOCOL_SESSION_CLOSE, "[" LEASE "]");
}

static int s_close (void)
{
    return s_finish (s_begin_closing ());
}

static bool s_has (uint32_t group, const char *path)
{
    return dtkv_tree_find (dtkv_store_tree (s_groups[group].store), (const uint8_t *) path,
                           strlen (path));
}

static bool s_is_open (uint32_t group)
{
    return dtkv_sessions_find (dtkv_store_session_table (s_groups[group].store), LEASE_ID, 0);
}

// Deliver all messages, except the surveys for a group that have these flags. Returns the first one left.
static const cross_message_t *s_run_without (uint32_t group, uint64_t flags)
{
    for (size_t at = 0; at < s_world->count;) {
        const cross_message_t *message = s_world->messages[at];
        if (message->step.kind == DTKV_CROSS_SURVEY && message->group == group &&
            (message->step.flags & flags) == flags) {
            at++;
        } else {
            cross_world_deliver (s_world, at);
        }
    }
    return s_world->count > 0 ? s_world->messages[0] : NULL;
}

START_TEST (closing_needs_write_on_the_keys_in_every_group)
{
    static const struct {
        const char *path;
        uint32_t group;
        const char *too_little, *enough;
    } cases[] = {
        {"a.k", 1, BOB_MAY ("write b\nwrite c"), BOB_MAY ("write a.k")},
        {"b.k", 2, BOB_MAY ("write a\nwrite c\nwrite b.n"), BOB_MAY ("write b.k")},
        {"b.n.k", 3, BOB_MAY ("write a\nwrite c\nread b"), BOB_MAY ("write b.n.k")},
        {"c.k", 3, BOB_MAY ("write a\nwrite b"), BOB_MAY ("write c.k")},
    };
    s_attach (cases[_i].path);
    s_attach ("b.bob");
    s_set_rule ("bob", cases[_i].too_little);
    ck_assert_int_eq (s_close (), DTKV_DENIED);
    ck_assert (s_is_open (1) && s_has (cases[_i].group, cases[_i].path) && s_has (2, "b.bob"));

    char lines[160];
    snprintf (lines, sizeof lines, "%s\nwrite b.bob", cases[_i].enough);
    s_set_rule ("bob", lines);
    ck_assert_int_eq (s_close (), 0);
    ck_assert (!s_is_open (1) && !s_has (cases[_i].group, cases[_i].path) && !s_has (2, "b.bob"));
}
END_TEST

START_TEST (a_group_that_cannot_be_asked_stops_a_close_unless_all_of_it_may_be_written)
{
    s_attach ("b.k");
    s_set_rule ("bob", BOB_MAY ("write b"));
    const cross_call_t *call = s_begin_closing ();
    ck_assert_ptr_nonnull (s_run_without (3, 0));
    if (_i) {
        cross_world_lose (s_world, 0, false);
    }
    for (int tick = 0; tick < 100 && !_i; tick++) {
        cross_world_tick (s_world);
    }
    ck_assert_int_eq (s_finish (call), DTKV_BUSY); // Nor does a late answer close it.
    ck_assert (s_is_open (1) && s_has (2, "b.k"));

    s_set_rule ("bob", BOB_MAY ("write b.k\nwrite b.n\nwrite c"));
    call = s_begin_closing ();
    ck_assert_ptr_null (s_run_without (3, DTKV_CROSS_CHECKS));
    ck_assert_int_eq (s_finish (call), 0);
}
END_TEST

START_TEST (a_key_that_is_attached_after_the_checks_stops_the_close)
{
    s_attach ("b.bob");
    s_set_rule ("bob", BOB_MAY ("write b.bob"));
    const cross_call_t *call = s_begin_closing ();
    ck_assert_ptr_nonnull (s_run_without (1, DTKV_CROSS_CLOSES));
    const cross_call_t *attaching = s_begin_attaching (1, "c.k");
    (void) s_run_without (1, DTKV_CROSS_CLOSES);
    ck_assert_int_eq (attaching->code, 0);
    cross_world_reload (s_world, 1);
    ck_assert_int_eq (s_finish (call), DTKV_BUSY);
    ck_assert_int_eq (s_close (), DTKV_DENIED);
}
END_TEST

START_TEST (a_key_that_is_decided_but_not_written_yet_stops_the_close)
{
    (void) s_begin_attaching (1, "b.k");
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    const cross_call_t *call = s_begin_closing ();
    for (size_t at; (at = cross_world_find (s_world, DTKV_CROSS_SURVEY)) < s_world->count;) {
        cross_world_deliver (s_world, at);
    }
    ck_assert_int_eq (s_finish (call), DTKV_BUSY);
    ck_assert_int_eq (s_close (), DTKV_DENIED);
}
END_TEST

START_TEST (a_late_close_leaves_a_new_session_with_the_same_id_open)
{
    s_attach ("b.bob");
    s_set_rule ("bob", BOB_MAY ("write b.bob"));
    const cross_call_t *call = s_begin_closing ();
    ck_assert_ptr_nonnull (s_run_without (1, DTKV_CROSS_CLOSES));
    cross_world_lose (s_world, 0, true);
    ck_assert_int_eq (call->code, DTKV_OUTCOME_UNKNOWN);
    s_administer (1, PROTOCOL_SESSION_CLOSE, "[" LEASE "]");
    s_open (1);
    cross_world_run (s_world, 0);
    ck_assert (s_is_open (1));
}
END_TEST

START_TEST (an_owned_key_whose_permission_is_revoked_after_the_vote_expires)
{
    ck_assert_int_eq (s_apply_as (1, ALICE, PROTOCOL_SESSION_OPEN, "[3600000]"), 0);
    cross_call_t *call = cross_world_call (
        s_world, PROTOCOL_TRANSACTION, "[[] [[PUT ['a.k' 'v' 1]] [PUT_TEMP ['b.k' 'v' 0 129]]]]");
    call->key = ALICE;
    call->named = s_groups[1].outcome.index;
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    if (_i == 1) {
        s_set_rule ("alice", KEY ("aa") "\nall a");
    } else if (_i == 2) { // Her client key now belongs to another principal.
        s_set_rule ("alice", KEY ("dd") "\nall a");
        s_set_rule ("carol", KEY ("aa") "\nall b");
    }
    ck_assert_int_eq (s_finish (call), 0);
    ck_assert (s_has (2, "b.k"));
    kv_clock (&s_groups[2], s_groups[2].context.cluster_time_ms + 1000);
    ck_assert_int_eq (s_has (2, "b.k"), !_i);
}
END_TEST

START_TEST (a_key_that_has_moved_is_protected_and_hidden)
{
    s_attach ("a.k");
    kv_move_t move = {s_groups[1], s_groups[2], {0}};
    move.source.context.principal = DTKV_ACCESS_LOCAL;
    move.source.context.proven = true;
    kv_move_all (&move);
    s_groups[1] = move.source;
    s_groups[2] = move.target;
    ck_assert_int_eq (s_finish (s_send (1, BOB, PROTOCOL_SESSION_GET, "[" LEASE "]")), 0);
    ck_assert_ptr_null (strstr (kv_reply (&s_groups[1]), "a.k"));
    kv_clock (&s_groups[1], dtkv_store_due_ms (s_groups[1].store));
    ck_assert (!s_has (1, "a.k"));
    ck_assert_int_eq (s_close (), DTKV_DENIED);
    s_set_rule ("bob", BOB_MAY ("write a.k"));
    ck_assert_int_eq (s_close (), 0);
    ck_assert (!s_has (2, "a.k"));
}
END_TEST

// The mark is what a move leaves in a group that another one mounts.
START_TEST (the_first_group_is_asked_for_a_subtree_that_has_left_the_home)
{
    char own_rules[32];
    snprintf (own_rules, sizeof own_rules, "['@access' %d]", PROTOCOL_FLAG_RECURSIVE);
    s_administer (2, PROTOCOL_REMOVE, own_rules);
    const dtkv_rules_writing_t rules = {
        .access = dtkv_store_own_access (s_groups[1].store), .group = 1, .index = 1};
    dt_buffer_clear (&s_groups[2].body);
    dtkv_rules_write (&rules, &s_groups[2].body);
    ck_assert_int_eq (kv_apply (&s_groups[2], DTKV_RULES_COPY), 0);
    s_open (2);
    ck_assert_int_eq (s_finish (s_begin_attaching (2, "b.n.k")), 0);
    s_administer (2, PROTOCOL_UNMOUNT, "['b.n']");
    s_administer (2, PROTOCOL_MOUNT, "['b.n' 0]");
    ck_assert_int_eq (s_finish (s_send (2, BOB, PROTOCOL_SESSION_CLOSE, "[" LEASE "]")),
                      DTKV_DENIED);
    s_administer (3, PROTOCOL_REMOVE, "['b.n.k']");
    ck_assert_int_eq (s_finish (s_send (2, BOB, PROTOCOL_SESSION_CLOSE, "[" LEASE "]")), 0);
}
END_TEST

START_TEST (the_checks_are_repeated_if_a_mount_point_changes_meanwhile)
{
    s_attach ("b.n.k");
    s_set_rule ("bob", BOB_MAY ("write c"));
    s_administer (2, PROTOCOL_UNMOUNT, "['b.n']");
    s_administer (2, PROTOCOL_MOUNT, "['b.n' 0]");
    const cross_call_t *call = s_begin_closing ();
    for (int i = 0; i < 3; i++) { // Group 2 has answered, and has not named group 3.
        cross_world_deliver (s_world, 0);
    }
    s_administer (2, PROTOCOL_UNMOUNT, "['b.n']");
    s_administer (2, PROTOCOL_MOUNT, "['b.n' 3]");
    ck_assert_int_eq (s_finish (call), DTKV_DENIED);
}
END_TEST

START_TEST (a_principal_sees_only_the_keys_that_it_may_list_in_every_group)
{
    static const char *const paths[] = {"a.1", "b.1", "b.2", "b.n.1", "b.n.2", "c.1"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        s_attach (paths[i]);
    }
    s_set_rule ("bob", BOB_MAY ("list b.2\nlist b.n.1"));
    ck_assert_int_eq (s_finish (s_send (1, BOB, PROTOCOL_SESSION_GET, "[" LEASE " nil 1]")), 0);
    ck_assert_str_eq (kv_reply (&s_groups[1]), "[[" LEASE " 60000 60000 6] [\"b.2\"] \"b.2\"]");
    ck_assert_int_eq (s_finish (s_send (1, BOB, PROTOCOL_SESSION_GET, "[" LEASE " 'b.2']")), 0);
    ck_assert_str_eq (kv_reply (&s_groups[1]), "[[" LEASE " 60000 60000 6] [\"b.n.1\"] nil]");
    ck_assert_int_eq (s_finish (s_send (1, BOB, PROTOCOL_SESSION_NODES, "[" LEASE "]")),
                      DTKV_DENIED);
}
END_TEST

START_TEST (removing_the_holder_leaves_the_keys_in_other_groups)
{
    if (_i) {
        s_attach ("b.k");
    }
    s_administer (1, PROTOCOL_REMOVE, "['@access.who.alice']");
    uint64_t orphan;
    ck_assert_uint_eq (dtkv_store_orphans (s_groups[1].store, &orphan, 1), _i ? 0 : 1);
}
END_TEST

START_TEST (a_close_is_answered_with_its_index_in_the_home)
{
    s_attach ("b.k");
    s_set_rule ("bob", _i ? BOB_MAY ("write b.k") : BOB_MAY ("write b\nwrite c"));
    const cross_call_t *call = s_begin_closing ();
    while (s_is_open (1)) {
        cross_world_deliver (s_world, 0);
    }
    const uint64_t index = dtkv_store_applied_index (s_groups[1].store);
    if (_i) {
        cross_world_deliver (s_world, 0);
    }
    cross_world_lose (s_world, 0, false); // The home's survey.
    ck_assert_int_eq (s_finish (call), 0);
    ck_assert_uint_eq (call->index, index);
}
END_TEST

START_TEST (each_group_checks_the_permission_for_a_transaction_by_its_own_rules)
{
    const char *both = "[[] [[INCREMENT ['a.n' 1 1]] [INCREMENT ['b.count' 1]]]]";
    ck_assert_int_eq (s_finish (s_send (1, ALICE, PROTOCOL_TRANSACTION, both)), 0);
    s_administer (_i ? 2 : 1, PROTOCOL_PUT, "['@access.who.alice' '" KEY ("aa") "\nall a']");
    ck_assert_int_eq (s_finish (s_send (1, ALICE, PROTOCOL_TRANSACTION, both)), DTKV_DENIED);
    s_administer (2, PROTOCOL_INCREMENT, "['b.count' 0]");
    ck_assert_str_eq (kv_reply (&s_groups[2]), "[1]");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_shared");
    TCase *tcase = tcase_create ("shared");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, closing_needs_write_on_the_keys_in_every_group, 0, 4);
    tcase_add_loop_test (
        tcase, a_group_that_cannot_be_asked_stops_a_close_unless_all_of_it_may_be_written, 0, 2);
    tcase_add_test (tcase, a_key_that_is_attached_after_the_checks_stops_the_close);
    tcase_add_test (tcase, a_key_that_is_decided_but_not_written_yet_stops_the_close);
    tcase_add_test (tcase, a_late_close_leaves_a_new_session_with_the_same_id_open);
    tcase_add_test (tcase, a_key_that_has_moved_is_protected_and_hidden);
    tcase_add_loop_test (tcase, an_owned_key_whose_permission_is_revoked_after_the_vote_expires, 0,
                         3);
    tcase_add_test (tcase, the_first_group_is_asked_for_a_subtree_that_has_left_the_home);
    tcase_add_test (tcase, the_checks_are_repeated_if_a_mount_point_changes_meanwhile);
    tcase_add_test (tcase, a_principal_sees_only_the_keys_that_it_may_list_in_every_group);
    tcase_add_loop_test (tcase, removing_the_holder_leaves_the_keys_in_other_groups, 0, 2);
    tcase_add_loop_test (tcase, a_close_is_answered_with_its_index_in_the_home, 0, 2);
    tcase_add_loop_test (tcase, each_group_checks_the_permission_for_a_transaction_by_its_own_rules,
                         0, 2);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
