// Keys and locks that move with their owners, fact by fact.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static kv_move_t s_move;
static kv_fixture_t *const s_source = &s_move.source;
static kv_fixture_t *const s_target = &s_move.target;

static void s_setup (void)
{
    kv_move_init (&s_move, &DTKV_LIMITS_DEFAULT);
    s_source->context.index = 1000;
    kv_put (s_source, "a.k", "v", PROTOCOL_FLAG_PARENTS);
}

static void s_teardown (void)
{
    kv_move_deinit (&s_move);
}

#define ALICE (DTKV_CLIENT_ID_MIN + 1)
#define BOB   (DTKV_CLIENT_ID_MIN + 2)

// Open a session for a client, and send the next writes under it.
static uint64_t s_become (kv_fixture_t *group, uint64_t client_id)
{
    dtkv_store_tell_sender (group->store, client_id);
    kv_session (group, PROTOCOL_SESSION_OPEN, 60000);
    return group->context.session_id = group->outcome.index;
}

// Write to the target as a client does, with the leader's help if that is asked for.
static int s_write (uint16_t operation, const char *body)
{
    const int code = kv_apply_text (s_target, operation, body);
    dt_buffer_t sessions = {0};
    dtkv_guests_take_unidentified (dtkv_store_mover (s_target->store), &sessions);
    ck_assert_int_eq (code == DTKV_BUSY, sessions.bytes > 0);
    if (code != DTKV_BUSY) {
        return code;
    }
    const dtkv_step_t step = {.kind = DTKV_STEP_IDENTIFY,
                              .guests = {sessions.data, sessions.bytes}};
    ck_assert_int_eq (kv_move_step (s_target, step), DTKV_SUCCESS);
    dt_buffer_deinit (&sessions);
    return kv_apply_text (s_target, operation, body);
}

static const dtkv_session_t *s_owner (const char *path)
{
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (s_target->store), (const uint8_t *) path, strlen (path));
    return dtkv_sessions_find (dtkv_store_session_table (s_target->store),
                               dtkv_node_lifetime (node).owner, 0);
}

static void s_release (uint32_t kind, const dtkv_session_t *guest, uint64_t heir)
{
    dt_buffer_t named = {0};
    dtkv_guest_write (&(dtkv_guest_t){.id = guest->id, .heir = heir, .identity = *guest->identity},
                      &named);
    const dtkv_step_t step = {.kind = kind, .guests = {named.data, named.bytes}};
    ck_assert_int_eq (kv_move_step (s_target, step), DTKV_SUCCESS);
    dt_buffer_deinit (&named);
}

static void s_own (uint64_t client_id)
{
    s_become (s_source, client_id);
    kv_put_temp (s_source, "a.own", "v", 0, PROTOCOL_FLAG_OWNED);
}

// Returns the body that renews or releases the lock.
static const char *s_hold (uint64_t client_id)
{
    static char body[64];
    s_become (s_source, client_id);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_LOCK, "['a.lock' 0 0]"), DTKV_SUCCESS);
    snprintf (body, sizeof body, "['a.lock' %d]", (int) s_source->outcome.index);
    return body;
}

START_TEST (only_its_own_client_takes_a_key_over)
{
    s_own (ALICE);
    kv_move_all (&s_move);
    s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_REMOVE, "['a.own']"), DTKV_NOT_OWNER);
    const uint64_t alice = s_become (s_target, ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_PUT_TEMP, "['a.own' 'w' 0 128]"), DTKV_SUCCESS_OVERWRITE);
    ck_assert_uint_eq (s_owner ("a.own")->id, alice);
    ck_assert_uint_eq (dtkv_store_session_table (s_target->store)->guests, 0);
}
END_TEST

START_TEST (a_page_without_the_client_id_does_not_erase_it)
{
    s_own (ALICE);
    kv_move_begin (&s_move);
    kv_move_page (&s_move, 4096);
    dtkv_guest_t guest = {.ttl_ms = 60000, .identity = *s_owner ("a.own")->identity};
    guest.id = guest.identity.home_id;
    guest.identity.client_id = 0;
    dt_buffer_t guests = {0};
    dtkv_guest_write (&guest, &guests);
    const dtkv_step_t page = {
        .kind = DTKV_STEP_PAGE, .page = 2, .guests = {guests.data, guests.bytes}};
    ck_assert_int_eq (kv_move_step (s_target, page), DTKV_SUCCESS);
    ck_assert_uint_eq (s_owner ("a.own")->identity->client_id, ALICE);
    dt_buffer_deinit (&guests);
}
END_TEST

START_TEST (a_restarted_client_takes_a_key_from_a_guest_for_good)
{
    s_own (ALICE);
    kv_move_all (&s_move);
    const uint64_t bob = s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_PUT_TEMP, "['a.own' 'w' 0 65536]"), DTKV_SUCCESS_OVERWRITE);
    s_become (s_target, ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_REMOVE, "['a.own']"), DTKV_NOT_OWNER);
    ck_assert_uint_eq (s_owner ("a.own")->id, bob);
}
END_TEST

static void s_expect_nodes (kv_fixture_t *group, int code, bool has_key)
{
    const dtkv_session_t *session =
        dtkv_sessions_behind (dtkv_store_session_table (group->store), 0);
    char body[32];
    snprintf (body, sizeof body, "[%" PRIu64 "]", session->id);
    ck_assert_int_eq (kv_read_text (group, PROTOCOL_SESSION_GET, body), code);
    ck_assert (code || strstr (kv_reply (group), has_key ? " 1] [\"a.own\"]" : " 0] []"));
}

START_TEST (only_one_group_lists_an_owned_key_during_a_move)
{
    s_own (ALICE);
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    s_expect_nodes (&s_move.source, 0, true);
    s_expect_nodes (s_target, 0, false);
    kv_move_switch (&s_move);
    s_expect_nodes (&s_move.source, DTKV_BUSY, false);
    kv_move_attach (&s_move);
    ck_assert_int_eq (kv_move_step (&s_move.source, (dtkv_step_t){.kind = DTKV_STEP_FINISH}), 0);
    s_expect_nodes (&s_move.source, 0, false);
    s_expect_nodes (s_target, 0, true);
}
END_TEST

START_TEST (a_small_client_id_is_not_recognized)
{
    s_own (7);
    kv_move_all (&s_move);
    s_become (s_target, 7);
    ck_assert_int_eq (s_write (PROTOCOL_REMOVE, "['a.own']"), DTKV_NOT_OWNER);
}
END_TEST

START_TEST (a_guest_lives_until_its_leader_ends_it)
{
    s_own (ALICE);
    kv_move_all (&s_move);
    kv_clock (s_target, 10000000);
    const dtkv_session_t *guest = s_owner ("a.own");
    ck_assert_int_eq (kv_session (s_target, PROTOCOL_SESSION_KEEPALIVE, guest->id),
                      DTKV_SESSION_UNKNOWN);
    s_release (DTKV_STEP_END, guest, 0);
    kv_clock (s_target, dtkv_store_due_ms (s_target->store));
    ck_assert_int_eq (kv_get (s_target, "a.own", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (a_guest_does_not_end_during_the_copy)
{
    s_own (ALICE);
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    const dtkv_session_t *guest = s_owner ("a.own");
    ck_assert_int_eq (kv_session (s_target, PROTOCOL_SESSION_CLOSE, guest->id), DTKV_BUSY);
    s_release (DTKV_STEP_END, guest, 0);
    ck_assert_uint_eq (dtkv_store_due_ms (s_target->store), UINT64_MAX);
}
END_TEST

START_TEST (a_session_that_closes_during_the_freeze_ends_after_it)
{
    s_own (ALICE);
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    ck_assert_int_eq (kv_session (s_source, PROTOCOL_SESSION_CLOSE, s_source->context.session_id),
                      0);
    kv_clock (s_source, 1500);
    ck_assert_int_eq (kv_get (s_source, "a.own", 0), DTKV_SUCCESS);
    kv_move_switch (&s_move);
    kv_clock (s_source, 1500);
    ck_assert_uint_eq (dtkv_store_sessions (s_source->store), 0);
}
END_TEST

START_TEST (the_last_page_waits_until_the_leader_has_seen_each_owner)
{
    s_own (0);
    kv_move_begin (&s_move);
    kv_move_step (s_source, (dtkv_step_t){.kind = DTKV_STEP_FREEZE});
    kv_move_page (&s_move, 4096);
    ck_assert_uint_eq (s_move.progress.unknown, 1);
    ck_assert_uint_eq (s_move.progress.frozen_index, 0);
    dtkv_store_tell_sender (s_source->store, ALICE);
    kv_session (s_source, PROTOCOL_SESSION_KEEPALIVE, s_source->context.session_id);
    kv_move_page (&s_move, 4096);
    ck_assert_uint_ne (s_move.progress.frozen_index, 0);
    ck_assert_uint_eq (s_owner ("a.own")->identity->client_id, ALICE);
}
END_TEST

// Move the subtree although the leader has not seen the client ids of its owners.
static void s_move_quietly (void)
{
    const dtkv_agreed_t agreed = {.quotas = true, .has_level_11 = true};
    dtkv_store_agree (s_source->store, &agreed);
    dtkv_store_agree (s_target->store, &agreed);
    kv_move_begin (&s_move);
    dtkv_export_skip_unknown (dtkv_store_mover (s_source->store), KV_ATTEMPT);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    kv_move_attach (&s_move);
}

START_TEST (a_quiet_owner_gets_its_key_once_it_has_renewed_its_session)
{
    s_own (0);
    s_move_quietly ();
    s_become (s_target, ALICE);
    s_target->context.proven = true;
    ck_assert_int_eq (kv_apply_text (s_target, PROTOCOL_REMOVE, "['a.own']"), DTKV_BUSY);

    dt_buffer_t named = {0};
    dtkv_store_tell_sender (s_source->store, ALICE);
    kv_session (s_source, PROTOCOL_SESSION_KEEPALIVE, s_source->context.session_id);
    dtkv_guests_take_unidentified (dtkv_store_mover (s_source->store), &named);
    ck_assert_uint_gt (named.bytes, 0);
    dt_buffer_deinit (&named);

    dtkv_guest_t guest = {.id = s_owner ("a.own")->id, .identity = *s_owner ("a.own")->identity};
    guest.identity.client_id = ALICE;
    dtkv_guest_write (&guest, &named);
    kv_move_step (s_target,
                  (dtkv_step_t){.kind = DTKV_STEP_RECOGNIZE, .guests = {named.data, named.bytes}});
    dt_buffer_deinit (&named);
    ck_assert_int_eq (s_write (PROTOCOL_REMOVE, "['a.own']"), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_quiet_owner_without_a_client_key_is_known_as_the_writer)
{
    s_source->context.principal = ALICE;
    s_own (0);
    s_move_quietly ();
    s_become (s_target, s_target->context.principal = BOB);
    ck_assert_int_eq (s_write (PROTOCOL_REMOVE, "['a.own']"), DTKV_NOT_OWNER);
    s_become (s_target, s_target->context.principal = ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_REMOVE, "['a.own']"), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_quiet_holder_is_known_by_its_token)
{
    const char *held = s_hold (0);
    s_move_quietly ();
    s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 0 0 0 '' 0 512]"), DTKV_LOCK_BY_OTHER);
    ck_assert_int_eq (s_write (PROTOCOL_UNLOCK, "['a.lock' 5]"), DTKV_FENCED);
    s_become (s_target, ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK_RENEW, held), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_lock_keeps_its_holder_and_its_queue)
{
    const char *held = s_hold (ALICE);
    s_become (s_source, BOB);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_LOCK, "['a.lock' 0 90000]"),
                      DTKV_LOCK_BY_OTHER);
    kv_move_all (&s_move);
    s_become (s_target, BOB + 1);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 0 90000]"), DTKV_LOCK_BY_OTHER);
    ck_assert_int_eq (s_write (PROTOCOL_UNLOCK, held), DTKV_FENCED);
    s_become (s_target, ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK_RENEW, held), DTKV_SUCCESS);
    ck_assert_int_eq (s_write (PROTOCOL_UNLOCK, held), DTKV_SUCCESS);
    s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 0 90000]"), DTKV_LOCK_BY_SELF);
}
END_TEST

START_TEST (another_session_of_the_holders_client_needs_its_token)
{
    const char *held = s_hold (ALICE);
    kv_move_all (&s_move);
    s_become (s_target, ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 0 0]"), DTKV_LOCK_BY_OTHER);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK_RENEW, held), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_client_with_one_contender_gets_the_grant_whose_reply_it_has_lost)
{
    const char *claim = "['a.lock' 0 0 0 '' 0 512]";
    const char *held = s_hold (ALICE);
    kv_move_all (&s_move);
    s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, claim), DTKV_LOCK_BY_OTHER);
    s_become (s_target, ALICE);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, claim), DTKV_LOCK_BY_SELF);
    ck_assert_int_eq (s_write (PROTOCOL_UNLOCK, held), DTKV_SUCCESS);
}
END_TEST

// With `_i` 1, the waiter has learned of its grant before the move.
START_TEST (a_grant_goes_to_a_session_that_asks_only_if_nobody_was_told)
{
    const char *held = s_hold (ALICE);
    const uint64_t alice = s_source->context.session_id;
    const uint64_t bob = s_become (s_source, BOB);
    kv_apply_text (s_source, PROTOCOL_LOCK, "['a.lock' 0 90000]");
    dtkv_store_tell_sender (s_source->store, 0);
    s_source->context.session_id = alice;
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_UNLOCK, held), DTKV_SUCCESS);
    s_source->context.session_id = bob;
    if (_i == 1) {
        ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_LOCK, "['a.lock' 0 0]"),
                          DTKV_LOCK_BY_SELF);
    }
    kv_move_all (&s_move);
    s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 1 0]"), DTKV_LOCK_BY_OTHER);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 0 0]"),
                      _i == 1 ? DTKV_LOCK_BY_OTHER : DTKV_LOCK_BY_SELF);
    s_become (s_target, BOB);
    ck_assert_int_eq (s_write (PROTOCOL_LOCK, "['a.lock' 0 0]"), DTKV_LOCK_BY_OTHER);
}
END_TEST

START_TEST (keys_outlive_their_home_group_if_their_client_is_here)
{
    s_own (ALICE);
    s_become (s_source, BOB);
    kv_put_temp (s_source, "a.other", "v", 0, PROTOCOL_FLAG_OWNED);
    kv_move_all (&s_move);
    s_target->context.cluster_time_ms = 30000;
    const uint64_t alice = s_become (s_target, ALICE);
    s_release (DTKV_STEP_STRAND, s_owner ("a.own"), alice);
    s_release (DTKV_STEP_STRAND, s_owner ("a.other"), 0);
    kv_clock (s_target, 89999);
    kv_session (s_target, PROTOCOL_SESSION_KEEPALIVE, alice);
    ck_assert_int_eq (kv_get (s_target, "a.other", 0), DTKV_SUCCESS);
    kv_clock (s_target, 90000);
    ck_assert_int_eq (kv_get (s_target, "a.other", 0), DTKV_NOT_FOUND);
    ck_assert_uint_eq (s_owner ("a.own")->id, alice);
}
END_TEST

// Its original does not end when `anyone` is removed, so the guest must not end either.
START_TEST (the_guest_of_a_session_from_before_the_rules_is_no_orphan)
{
    s_own (ALICE);
    s_target->context.index = 1; // The administrator's number must not be that of a principal.
    s_target->context.principal = DTKV_ACCESS_LOCAL;
    s_target->context.proven = true;
    ck_assert_int_eq (kv_put (s_target, "@access.who.bob", "all .", PROTOCOL_FLAG_PARENTS),
                      DTKV_SUCCESS);
    kv_move_all (&s_move);
    ck_assert (dtkv_session_is_guest (s_owner ("a.own")));
    uint64_t orphan;
    ck_assert_uint_eq (dtkv_store_orphans (s_target->store, &orphan, 1), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_guests");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, only_its_own_client_takes_a_key_over);
    tcase_add_test (tcase, a_page_without_the_client_id_does_not_erase_it);
    tcase_add_test (tcase, a_restarted_client_takes_a_key_from_a_guest_for_good);
    tcase_add_test (tcase, only_one_group_lists_an_owned_key_during_a_move);
    tcase_add_test (tcase, a_small_client_id_is_not_recognized);
    tcase_add_test (tcase, a_guest_lives_until_its_leader_ends_it);
    tcase_add_test (tcase, a_guest_does_not_end_during_the_copy);
    tcase_add_test (tcase, a_session_that_closes_during_the_freeze_ends_after_it);
    tcase_add_test (tcase, the_last_page_waits_until_the_leader_has_seen_each_owner);
    tcase_add_test (tcase, a_quiet_owner_gets_its_key_once_it_has_renewed_its_session);
    tcase_add_test (tcase, a_quiet_owner_without_a_client_key_is_known_as_the_writer);
    tcase_add_test (tcase, a_quiet_holder_is_known_by_its_token);
    tcase_add_test (tcase, a_lock_keeps_its_holder_and_its_queue);
    tcase_add_test (tcase, another_session_of_the_holders_client_needs_its_token);
    tcase_add_test (tcase, a_client_with_one_contender_gets_the_grant_whose_reply_it_has_lost);
    tcase_add_loop_test (tcase, a_grant_goes_to_a_session_that_asks_only_if_nobody_was_told, 0, 2);
    tcase_add_test (tcase, keys_outlive_their_home_group_if_their_client_is_here);
    tcase_add_test (tcase, the_guest_of_a_session_from_before_the_rules_is_no_orphan);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
