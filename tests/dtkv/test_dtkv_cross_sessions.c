// Sessions that own keys, hold locks and take jobs in other groups (docs/design/sharding.md).

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define CLIENT    UINT64_C (0x1234567890)
#define STRANGER  UINT64_C (0x9876543210)
#define LEASE     (UINT64_C (1) << 63 | 4711)
#define OWNED_KEY "[[] [[PUT ['a.k' '1']] [PUT_TEMP ['b.k' '1' 0 128]]]]"
#define CHANGE    "[[] [[PUT ['a.k' '2']] [PUT ['b.k' '2' 256]]]]"

static cross_world_t *s_world;
static kv_fixture_t *s_one, *s_two, *s_three;

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_one = &s_world->groups[1];
    s_two = &s_world->groups[2];
    s_three = &s_world->groups[3];
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

__attribute__ ((format (printf, 1, 2))) static const char *s_text (const char *format, ...)
{
    static char text[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    return text;
}

// A request of the client, under its library's session or under one that it names.
static cross_call_t *s_call (uint64_t named, uint16_t operation, const char *body)
{
    cross_call_t *call = cross_world_call (s_world, operation, body);
    call->client_id = CLIENT;
    call->named = named;
    call->sessions_here = operation == PROTOCOL_PUT_ATTACHED;
    return call;
}

static int s_finish (const cross_call_t *call)
{
    cross_world_run (s_world, 0);
    ck_assert (!call->is_pending);
    dtkv_buffer_set (&s_one->reply, call->reply.data, call->reply.bytes);
    return call->code;
}

static int s_send (cross_call_t *call)
{
    cross_world_send (s_world, 1, call);
    return s_finish (call);
}

static int s_do (uint64_t named, uint16_t operation, const char *body)
{
    return s_send (s_call (named, operation, body));
}

// The same as the library's plain write in group 2.
static int s_do_in_two (uint64_t client_id, uint16_t operation, const char *body)
{
    cross_call_t *call = s_call (0, operation, body);
    call->client_id = client_id;
    call->home = 2;
    return s_send (call);
}

static cross_call_t *s_stop_at (dtkv_cross_kind_t kind, cross_call_t *call)
{
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, kind);
    return call;
}

static uint64_t s_open (kv_fixture_t *group)
{
    ck_assert_int_eq (kv_session (group, PROTOCOL_SESSION_OPEN, 60000), 0);
    return group->outcome.index;
}

static void s_open_lease (kv_fixture_t *group, uint64_t id)
{
    ck_assert_int_eq (
        kv_apply_text (group, PROTOCOL_SESSION_OPEN_AS, s_text ("[%" PRIu64 " 60000]", id)), 0);
}

static int s_attach (const char *path, uint64_t id)
{
    return s_do (0, PROTOCOL_PUT_ATTACHED, s_text ("['%s' 'v' %" PRIu64 "]", path, id));
}

static int s_close (uint64_t id)
{
    return s_do (0, PROTOCOL_SESSION_CLOSE, s_text ("[%" PRIu64 "]", id));
}

static uint32_t s_guests (const kv_fixture_t *group)
{
    return dtkv_store_session_table (group->store)->guests;
}

// What the leader of a group does when a write waits for a client id.
static void s_identify (kv_fixture_t *group)
{
    dt_buffer_t sessions = {0};
    dtkv_guests_take_unidentified (dtkv_store_mover (group->store), &sessions);
    dt_buffer_clear (&group->body);
    dtkv_step_write (
        &(dtkv_step_t){.kind = DTKV_STEP_IDENTIFY, .guests = {sessions.data, sessions.bytes}},
        &group->body);
    ck_assert_int_eq (kv_apply (group, DTKV_STEP), 0);
    dt_buffer_deinit (&sessions);
}

START_TEST (a_key_that_a_transaction_owns_elsewhere_ends_with_the_session)
{
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, OWNED_KEY), 0);
    cross_world_reload (s_world, 1);
    cross_world_reload (s_world, 2);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, CHANGE), 0);
    ck_assert_int_eq (s_do_in_two (STRANGER, PROTOCOL_REMOVE, "['b.k']"), DTKV_BUSY);
    s_identify (s_two);
    ck_assert_int_eq (s_do_in_two (STRANGER, PROTOCOL_REMOVE, "['b.k']"), DTKV_NOT_OWNER);
    ck_assert_int_eq (s_close (s_world->sessions[1]), 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), DTKV_NOT_FOUND);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

START_TEST (a_plain_write_takes_the_key_over_and_a_transaction_can_still_change_it)
{
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, OWNED_KEY), 0);
    ck_assert_int_eq (s_do_in_two (CLIENT, PROTOCOL_PUT, "['b.k' '3' 256]"), DTKV_BUSY);
    s_identify (s_two);
    ck_assert_int_eq (s_do_in_two (CLIENT, PROTOCOL_PUT, "['b.k' '3' 256]"),
                      DTKV_SUCCESS_OVERWRITE);
    ck_assert_uint_eq (s_guests (s_two), 0);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, CHANGE), 0);
}
END_TEST

START_TEST (a_range_removal_takes_over_the_keys_of_its_own_client)
{
    const uint16_t operation = _i ? PROTOCOL_TRANSACTION : PROTOCOL_RANGE_REMOVE;
    const char *body = _i ? "[[] [[RANGE_REMOVE ['b' nil nil]]]]" : "['b' nil nil]";
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, OWNED_KEY), 0);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, "[[[0 'a']] [[PUT_TEMP ['b.l' '1' 0 128]]]]"),
                      0);
    ck_assert_int_eq (s_do_in_two (CLIENT, operation, body), DTKV_BUSY);
    s_identify (s_two);
    const uint64_t own = s_world->sessions[2];
    s_world->sessions[2] = s_open (s_two);
    ck_assert_int_eq (s_do_in_two (STRANGER, operation, body), DTKV_BUSY);
    s_identify (s_two);
    ck_assert_int_eq (s_do_in_two (STRANGER, operation, body), DTKV_NOT_OWNER);
    s_world->sessions[2] = own;
    ck_assert_int_eq (s_do_in_two (CLIENT, operation, body), 0);
    ck_assert_int_eq (kv_get (s_two, "b.l", 0), DTKV_NOT_FOUND);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

// The home has to try its part out before the decision, because the other group needs the moved key.
START_TEST (a_rename_between_groups_may_follow_a_write_to_an_owned_key)
{
    static const char *const writes[] = {
        "[[] [[REMOVE ['a.mine']] [MOVE ['a.k' 'b.k']]]]",
        "[[] [[PUT_TEMP ['a.new' '1' 0 128]] [MOVE ['a.k' 'b.k']]]]",
    };
    ck_assert_int_eq (s_do (0, PROTOCOL_PUT_TEMP, "['a.mine' '1' 0 128]"), 0);
    ck_assert_int_eq (s_do (0, PROTOCOL_PUT, "['a.k' '1']"), 0);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, writes[_i]), 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), 0);
}
END_TEST

START_TEST (a_transaction_changes_only_the_keys_of_its_own_client)
{
    ck_assert_int_eq (s_do_in_two (_i ? CLIENT : STRANGER, PROTOCOL_PUT_TEMP, "['b.k' '1' 0 128]"),
                      0);
    ck_assert_int_eq (s_do (s_open (s_one), PROTOCOL_REMOVE, "['b.k']"), DTKV_NOT_OWNER);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, CHANGE), _i ? 0 : DTKV_NOT_OWNER);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

START_TEST (a_session_that_has_ended_at_the_decision_leaves_nothing)
{
    s_open_lease (s_one, LEASE);
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_GET, "[['a' 'b']]"), 0);
    cross_call_t *call =
        s_stop_at (DTKV_CROSS_DECIDE,
                   _i ? s_call (0, PROTOCOL_PUT_ATTACHED, s_text ("['b.k' 'v' %" PRIu64 "]", LEASE))
                      : s_call (0, PROTOCOL_TRANSACTION, OWNED_KEY));
    ck_assert_uint_eq (s_guests (s_two), 1);
    ck_assert_int_eq (kv_session (s_one, PROTOCOL_SESSION_CLOSE, _i ? LEASE : s_world->sessions[1]),
                      0);
    ck_assert_int_eq (s_finish (call), _i ? DTKV_MOVED : DTKV_SESSION_UNKNOWN);
    if (_i) { // Group 2 might have a lease with that id.
        ck_assert_int_eq (s_send (call), DTKV_NOT_FOUND);
    }
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), DTKV_NOT_FOUND);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

START_TEST (a_commit_keeps_its_promise_although_the_guest_has_gone_since_the_vote)
{
    const uint64_t session = s_world->sessions[1];
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_GET, "[['a' 'b']]"), 0);
    const cross_call_t *call =
        s_stop_at (DTKV_CROSS_COMMIT, s_call (0, PROTOCOL_TRANSACTION, OWNED_KEY));
    ck_assert_int_eq (kv_session (s_two, PROTOCOL_SESSION_CLOSE, dtkv_guest_id (1, session)), 0);
    cross_world_reload (s_world, 2);
    ck_assert_int_eq (s_finish (call), 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), 0);
    ck_assert_int_eq (s_close (session), 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (an_id_is_never_taken_for_a_session_of_the_other_group)
{
    const uint64_t mine = s_open (s_one);
    while (s_open (s_two) < mine) {
    }
    ck_assert_uint_eq (s_two->outcome.index, mine);
    ck_assert_int_eq (s_attach ("b.attached", mine), DTKV_SPANS_GROUPS);
    ck_assert_int_eq (s_do (mine, PROTOCOL_PUT_TEMP, "['b.owned' 'v' 0 128]"), DTKV_SPANS_GROUPS);
    ck_assert_int_eq (kv_get (s_two, "b.attached", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_two, "b.owned", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (s_close (mine), 0);
    ck_assert_int_eq (s_attach ("b.attached", mine), DTKV_NOT_FOUND);
    ck_assert_int_eq (s_do (mine, PROTOCOL_PUT, "['b.k' 'v']"), DTKV_SPANS_GROUPS);
    ck_assert_int_eq (kv_session (s_two, PROTOCOL_SESSION_KEEPALIVE, mine), 0);
}
END_TEST

START_TEST (a_released_program_still_attaches_to_a_lease_of_the_paths_group)
{
    s_open_lease (s_two, LEASE);
    for (int i = 0; i < 2; i++) { // The second time, the route is known.
        ck_assert_int_eq (s_attach ("b.k", LEASE), DTKV_MOVED);
        ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_GET, "[['a' 'b']]"), 0);
    }
    s_open_lease (s_one, LEASE);
    cross_call_t *call =
        s_call (0, PROTOCOL_PUT_ATTACHED, s_text ("['b.k' 'v' %" PRIu64 "]", LEASE));
    call->sessions_here = false;
    ck_assert_int_eq (s_send (call), DTKV_MOVED);
    ck_assert_int_eq (s_send (call), 0);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

START_TEST (a_lease_that_is_opened_again_does_not_inherit_keys)
{
    s_open_lease (s_one, LEASE);
    ck_assert_int_eq (s_attach ("b.old", LEASE), 0);
    ck_assert_int_eq (kv_session (s_one, PROTOCOL_SESSION_CLOSE, LEASE), 0); // Group 2 is not told.
    s_open_lease (s_one, LEASE);
    ck_assert_int_eq (s_attach ("b.new", LEASE), 0);
    ck_assert_int_eq (s_do (0, PROTOCOL_SESSION_NODES, s_text ("[%" PRIu64 "]", LEASE)), 0);
    ck_assert_str_eq (kv_reply (s_one), "[[\"b.new\"] nil]");
    ck_assert_int_eq (s_close (LEASE), 0);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

START_TEST (one_transaction_attaches_keys_to_several_leases)
{
    s_open_lease (s_one, LEASE);
    s_open_lease (s_one, LEASE + 1);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION,
                            s_text ("[[] [[PUT_ATTACHED ['b.y' 'v' %" PRIu64
                                    "]] [PUT_ATTACHED ['b.x' 'v' %" PRIu64
                                    "]] [PUT_TEMP ['b.z' '1' 0 128]] [PUT ['a.k' '1']]]]",
                                    LEASE + 1, LEASE)),
                      0);
    cross_world_reload (s_world, 2);
    ck_assert_int_eq (s_close (LEASE), 0);
    ck_assert_int_eq (kv_get (s_two, "b.x", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_two, "b.y", 0), 0);
    ck_assert_uint_eq (s_guests (s_two), 2);
}
END_TEST

START_TEST (the_pages_of_a_session_cover_all_groups_in_order)
{
    static const char *const paths[] = {"c.1", "b.n.1", "b.z", "a.1", "b.a", "d"};
    s_open_lease (s_one, LEASE);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        ck_assert_int_eq (s_attach (paths[i], LEASE), 0);
    }
    ck_assert_int_eq (s_do (0, PROTOCOL_SESSION_GET, s_text ("[%" PRIu64 " nil 4]", LEASE)), 0);
    ck_assert_str_eq (kv_reply (s_one),
                      s_text ("[[%" PRIu64
                              " 60000 60000 6] [\"a.1\" \"b.a\" \"b.n.1\" \"b.z\"] \"b.z\"]",
                              LEASE));
    ck_assert_int_eq (s_do (0, PROTOCOL_SESSION_NODES, s_text ("[%" PRIu64 " 'b.z' 2]", LEASE)), 0);
    ck_assert_str_eq (kv_reply (s_one), "[[\"c.1\" \"d\"] nil]");
}
END_TEST

START_TEST (a_silent_group_fails_a_read_but_only_delays_a_close)
{
    s_open_lease (s_one, LEASE);
    ck_assert_int_eq (s_attach ("b.k", LEASE), 0);
    cross_call_t *call = s_call (0, _i ? PROTOCOL_SESSION_CLOSE : PROTOCOL_SESSION_GET,
                                 s_text ("[%" PRIu64 "]", LEASE));
    cross_world_send (s_world, 1, call);
    cross_world_deliver (s_world, 0);
    cross_world_deliver (s_world, 0);
    ck_assert (call->is_pending);
    for (int tick = 0; tick < (_i ? 20 : 100); tick++) {
        cross_world_tick (s_world);
    }
    ck_assert (!call->is_pending);
    ck_assert_int_eq (call->code, _i ? 0 : DTKV_BUSY);
}
END_TEST

START_TEST (a_named_session_holds_a_lock_and_may_repeat_its_request)
{
    const uint64_t first = s_open (s_one), second = s_open (s_one);
    ck_assert_int_eq (s_do (first, PROTOCOL_LOCK, "['b.n.l' 0 0]"), 0);
    const uint64_t token = s_three->outcome.index;
    ck_assert_int_eq (s_do (first, PROTOCOL_LOCK, "['b.n.l' 0 0]"), DTKV_LOCK_BY_SELF);
    ck_assert_int_eq (s_do (second, PROTOCOL_LOCK, "['b.n.l' 0 0]"), DTKV_LOCK_BY_OTHER);
    ck_assert_uint_eq (s_guests (s_three), 1);
    const char *grant = s_text ("['b.n.l' %" PRIu64 "]", token);
    ck_assert_int_eq (s_do (second, PROTOCOL_UNLOCK, grant), DTKV_FENCED);
    ck_assert_int_eq (s_do (first, PROTOCOL_LOCK_RENEW, grant), 0);
    ck_assert_int_eq (s_do (first, PROTOCOL_UNLOCK, grant), 0);
    ck_assert_uint_eq (s_guests (s_three), 0);
}
END_TEST

// A second move gives a guest another id too.
START_TEST (a_lock_is_found_under_a_guest_that_has_another_id)
{
    s_open_lease (s_two, dtkv_guest_id (1, LEASE));
    s_open_lease (s_one, LEASE);
    ck_assert_int_eq (s_do (LEASE, PROTOCOL_LOCK, "['b.l' 0 0]"), 0);
    const char *grant = s_text ("['b.l' %" PRIu64 "]", s_two->outcome.index);
    ck_assert_int_eq (kv_session (s_two, PROTOCOL_SESSION_CLOSE, dtkv_guest_id (1, LEASE)), 0);
    ck_assert_int_eq (s_do (LEASE, PROTOCOL_LOCK, "['b.l' 0 0]"), DTKV_LOCK_BY_SELF);
    ck_assert_int_eq (s_do (LEASE, PROTOCOL_UNLOCK, grant), 0);
    ck_assert_uint_eq (s_guests (s_two), 0);
}
END_TEST

START_TEST (a_job_comes_back_when_the_named_session_that_took_it_is_closed)
{
    const uint64_t session = s_open (s_one);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_TOPIC_SET, "['b.t' 0 []]"), 0);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_PUBLISH, "['b.t' [['m']]]"), 0);
    ck_assert_int_eq (s_do (session, PROTOCOL_TAKE, "['b.t.q' 1]"), 0);
    const uint64_t token = s_two->outcome.index;
    ck_assert_int_eq (s_do (session, PROTOCOL_PUT, "['b.k' 'v']"), 0);
    ck_assert_int_eq (s_do (session, PROTOCOL_TAKE_EXTEND, s_text ("['b.t.q' %" PRIu64 "]", token)),
                      0);
    ck_assert_int_eq (s_close (session), 0);
    ck_assert_int_eq (
        kv_apply_text (s_two, PROTOCOL_TAKE_EXTEND, s_text ("['b.t.q' %" PRIu64 "]", token)),
        DTKV_NOT_HELD);
}
END_TEST

START_TEST (a_key_that_exceeds_only_the_limits_of_the_home_gets_its_guest)
{
    const uint64_t id = s_open (s_one);
    dtkv_agreed_t agreed = *dtkv_store_mover (s_one->store)->agreed;
    agreed.value_bytes_max = 8;
    dtkv_store_agree (s_one->store, &agreed);
    ck_assert_int_eq (
        s_do (id, PROTOCOL_TRANSACTION,
              "[[] [[PUT ['a.k' '1']] [PUT ['b.j' '1']] [PUT_TEMP ['b.k' '123456789' 0 128]]]]"),
        0);
    cross_world_reload (s_world, 2);
    ck_assert_int_eq (s_close (id), 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (guests_count_towards_the_sessions_of_their_group)
{
    dtkv_limits_t *limits = (dtkv_limits_t *) dtkv_store_limits (s_two->store);
    limits->sessions_max = 2;
    ck_assert_int_eq (s_attach ("b.1", s_open (s_one)), 0);
    ck_assert_int_eq (s_attach ("b.2", s_open (s_one)), DTKV_TOO_MANY_SESSIONS);
    ck_assert_int_eq (s_do (0, PROTOCOL_TRANSACTION, OWNED_KEY), DTKV_TOO_MANY_SESSIONS);
    ck_assert_int_eq (kv_get (s_one, "a.k", 0), DTKV_NOT_FOUND);
    limits->sessions_max = DTKV_LIMITS_DEFAULT.sessions_max;
}
END_TEST

START_TEST (a_later_round_that_gives_up_a_hold_leaves_no_guest)
{
    ck_assert_int_eq (s_do (0, PROTOCOL_BATCH_PUT, "[[['a.x' ''] ['b.x' '']]]"), 0);
    (void) s_stop_at (DTKV_CROSS_PREPARE, s_call (0, PROTOCOL_TRANSACTION, OWNED_KEY));
    dtkv_cross_step_t step =
        s_world->messages[cross_world_find (s_world, DTKV_CROSS_PREPARE)]->step;
    for (int round = 0; round < 2; round++) {
        dt_buffer_clear (&s_two->body);
        dtkv_cross_step_write (&step, &s_two->body);
        (void) kv_apply (s_two, DTKV_CROSS);
        ck_assert_uint_eq (s_guests (s_two), round == 0);
        step.round++;
        step.body.bytes--;
    }
}
END_TEST

// With a proven key, the writer of a key does not say which client owns it.
START_TEST (a_trial_waits_until_the_owner_of_its_key_is_identified)
{
    ck_assert_int_eq (s_do_in_two (CLIENT, PROTOCOL_PUT_TEMP, "['b.k' '1' 0 128]"), 0);
    dt_buffer_t body = {0};
    kv_pack (&body, "[[] [[PUT ['b.k' '2' 256]]]]");
    const dtkv_cross_step_t step = {.kind = DTKV_CROSS_PREPARE,
                                    .flags = DTKV_CROSS_PROVEN,
                                    .id = 7,
                                    .home = 1,
                                    .node = 1,
                                    .client_id = CLIENT,
                                    .session_id = s_world->sessions[1],
                                    .session_seq = 9,
                                    .operation = PROTOCOL_TRANSACTION,
                                    .body = dtkv_slice_of (&body)};
    for (int is_identified = 0; is_identified < 2; is_identified++) {
        dt_buffer_clear (&s_two->body);
        dtkv_cross_step_write (&step, &s_two->body);
        ck_assert_int_eq (kv_apply (s_two, DTKV_CROSS), is_identified ? 0 : DTKV_BUSY);
        s_identify (s_two);
    }
    dt_buffer_deinit (&body);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_sessions");
    TCase *tcase = tcase_create ("sessions");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_key_that_a_transaction_owns_elsewhere_ends_with_the_session);
    tcase_add_test (tcase, a_plain_write_takes_the_key_over_and_a_transaction_can_still_change_it);
    tcase_add_loop_test (tcase, a_range_removal_takes_over_the_keys_of_its_own_client, 0, 2);
    tcase_add_loop_test (tcase, a_rename_between_groups_may_follow_a_write_to_an_owned_key, 0, 2);
    tcase_add_loop_test (tcase, a_transaction_changes_only_the_keys_of_its_own_client, 0, 2);
    tcase_add_loop_test (tcase, a_session_that_has_ended_at_the_decision_leaves_nothing, 0, 2);
    tcase_add_test (tcase, a_commit_keeps_its_promise_although_the_guest_has_gone_since_the_vote);
    tcase_add_test (tcase, an_id_is_never_taken_for_a_session_of_the_other_group);
    tcase_add_test (tcase, a_released_program_still_attaches_to_a_lease_of_the_paths_group);
    tcase_add_test (tcase, a_lease_that_is_opened_again_does_not_inherit_keys);
    tcase_add_test (tcase, one_transaction_attaches_keys_to_several_leases);
    tcase_add_test (tcase, the_pages_of_a_session_cover_all_groups_in_order);
    tcase_add_loop_test (tcase, a_silent_group_fails_a_read_but_only_delays_a_close, 0, 2);
    tcase_add_test (tcase, a_named_session_holds_a_lock_and_may_repeat_its_request);
    tcase_add_test (tcase, a_lock_is_found_under_a_guest_that_has_another_id);
    tcase_add_test (tcase, a_job_comes_back_when_the_named_session_that_took_it_is_closed);
    tcase_add_test (tcase, guests_count_towards_the_sessions_of_their_group);
    tcase_add_test (tcase, a_key_that_exceeds_only_the_limits_of_the_home_gets_its_guest);
    tcase_add_test (tcase, a_later_round_that_gives_up_a_hold_leaves_no_guest);
    tcase_add_test (tcase, a_trial_waits_until_the_owner_of_its_key_is_identified);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
