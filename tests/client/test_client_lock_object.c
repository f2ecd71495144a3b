// Locks as objects, on a node inside the test.

#include <check.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dtkv/client/dt_client_election.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

enum { WAIT_MS = 20000, LEASE_MS = 1000 };

static dt_server_t *node;
static dt_client_t *one, *two;

// Counts the sessions that ended at the cluster.
static atomic_int sessions_lost;

static void s_session_lost (void *user, uint64_t session_id)
{
    ck_assert (session_id != 0);
    ++*(atomic_int *) user;
}

static dt_client_t *s_open (bool session)
{
    dt_client_options_t options = node_fixture_options (node);
    options.session = session;
    options.session_lost = s_session_lost;
    options.session_user = &sessions_lost;
    return fixture_open (&options);
}

static void s_set_up (void)
{
    node = node_fixture_start (NULL, NULL);
    one = s_open (true);
    two = s_open (true);
}

static void s_tear_down (void)
{
    dt_client_close (&one);
    dt_client_close (&two);
    node_fixture_end (&node);
}

// What a callback heard.
typedef struct {
    atomic_int granted, lost, refused, released;
    atomic_int code; // of the last LOST or REFUSED
} s_heard_t;

static void s_hear (void *user, dt_lock_t *lock, const dt_lock_event_t *event)
{
    s_heard_t *self = user;
    (void) lock;
    switch (event->kind) {
    case DT_LOCK_EVENT_GRANTED:
        ck_assert (event->token && event->remaining_ns > 0);
        self->granted++;
        break;
    case DT_LOCK_EVENT_LOST:
        self->code = event->code;
        self->lost++;
        break;
    case DT_LOCK_EVENT_REFUSED:
        self->code = event->code;
        self->refused++;
        break;
    case DT_LOCK_EVENT_RELEASED:
        self->released++;
        break;
    default:
        break;
    }
}

static void s_pause_ms (long ms)
{
    nanosleep (&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
}

static void s_await (atomic_int *count, int reaches)
{
    for (int i = 0; *count < reaches; i++) {
        ck_assert_msg (i < 4000, "waited in vain");
        s_pause_ms (5);
    }
}

static dt_lock_t *s_lock (dt_client_t *client, s_heard_t *heard)
{
    dt_lock_options_t options = {.path = dt_text ("jobs.lock"),
                                 .lease_ms = LEASE_MS,
                                 .parents = true,
                                 .callback = heard ? s_hear : NULL,
                                 .user = heard};
    dt_lock_t *lock;
    ck_assert_int_eq (dt_lock_new (&lock, client, &options), DT_SUCCESS);
    return lock;
}

START_TEST (lock_is_held_beyond_its_lease_while_it_is_renewed)
{
    dt_lock_t *lock = s_lock (one, NULL), *other = s_lock (two, NULL);
    ck_assert (!dt_lock_held (lock));
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    uint64_t token = dt_lock_token (lock);
    ck_assert_uint_ne (token, 0);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_BUSY);
    ck_assert_int_eq (dt_lock_acquire (other, 0), DT_LOCK_BY_OTHER);
    for (int i = 0; i < 25; i++) {
        s_pause_ms (100);
        ck_assert (dt_lock_held (lock));
        ck_assert_int_le (dt_lock_remaining_ns (lock), LEASE_MS * INT64_C (990000));
    }
    ck_assert_uint_eq (dt_lock_token (lock), token);
    ck_assert_int_eq (dt_lock_acquire (other, 300), DT_TIMEOUT);
    ck_assert_int_eq (dt_lock_release (lock), DT_SUCCESS);
    ck_assert (!dt_lock_held (lock));
    ck_assert_int_eq (dt_lock_acquire (other, 0), DT_SUCCESS);
    ck_assert_uint_gt (dt_lock_token (other), token);
    dt_lock_destroy (&lock);
    dt_lock_destroy (&other);
    ck_assert_ptr_null (other);
}
END_TEST

START_TEST (released_lock_goes_to_the_waiter)
{
    s_heard_t heard = {0};
    dt_lock_t *lock = s_lock (one, NULL), *other = s_lock (two, &heard);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire_async (other, DT_WAIT_FOREVER), 0);
    ck_assert_int_eq (dt_lock_acquire_async (other, 1), DT_BUSY);
    s_pause_ms (1500);
    ck_assert_int_eq (heard.granted, 0);
    ck_assert_int_eq (dt_lock_release (lock), DT_SUCCESS);
    s_await (&heard.granted, 1);
    ck_assert (dt_lock_held (other));
    dt_lock_destroy (&lock);
    dt_lock_destroy (&other);
}
END_TEST

START_TEST (only_the_next_waiter_is_woken)
{
    s_heard_t second = {0}, third = {0};
    dt_client_t *three = s_open (true);
    dt_lock_t *lock = s_lock (one, NULL), *next = s_lock (two, &second),
              *last = s_lock (three, &third);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire_async (next, DT_WAIT_FOREVER), 0);
    s_pause_ms (200);
    ck_assert_int_eq (dt_lock_acquire_async (last, DT_WAIT_FOREVER), 0);
    s_pause_ms (500);
    dt_client_stats_t before, after;
    dt_client_stats (three, &before);
    ck_assert_int_eq (dt_lock_release (lock), DT_SUCCESS);
    s_await (&second.granted, 1);
    s_pause_ms (500);
    dt_client_stats (three, &after);
    ck_assert_uint_eq (after.submitted, before.submitted); // it asked nothing
    ck_assert_int_eq (dt_lock_release (next), DT_SUCCESS);
    s_await (&third.granted, 1);
    dt_lock_destroy (&lock);
    dt_lock_destroy (&next);
    dt_lock_destroy (&last);
    dt_client_close (&three);
}
END_TEST

START_TEST (lock_ended_by_an_operator_is_lost_and_its_guard_fences)
{
    s_heard_t heard = {0};
    dt_lock_t *lock = s_lock (one, &heard);
    dt_guard_t guard;
    ck_assert (!dt_lock_guard (lock, &guard));
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert (dt_lock_guard (lock, &guard));
    dt_call_options_t guarded = {.guards = &guard, .guard_count = 1};
    ck_assert_int_eq (dt_client_put (one, dt_text ("a"), dt_text ("1"), &guarded, NULL), 0);
    dt_call_options_t force = {.flags = DT_FORCE};
    ck_assert_int_eq (dt_client_unlock (two, guard.path, guard.token, &force, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (one, dt_text ("a"), dt_text ("2"), &guarded, NULL), DT_FENCED);
    s_await (&heard.lost, 1);
    ck_assert (!dt_lock_held (lock));
    ck_assert (!dt_lock_guard (lock, &guard));
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    dt_lock_destroy (&lock);
}
END_TEST

START_TEST (lock_ends_with_the_client_and_with_its_session)
{
    s_heard_t heard = {0};
    dt_lock_t *lock = s_lock (one, &heard), *other = s_lock (two, NULL);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert_int_eq (dt_client_session_close (two, dt_client_session_id (one), NULL, NULL), 0);
    s_await (&heard.lost, 1);
    s_await (&sessions_lost, 1);
    ck_assert_int_eq (dt_lock_acquire (other, 0), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_release (other), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (lock, 5000), DT_SUCCESS);
    dt_client_close (&one);
    ck_assert_int_eq (heard.lost, 2);
    ck_assert_int_eq (heard.code, DT_CLOSED);
    ck_assert (!dt_lock_held (lock));
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_CLOSED);
    ck_assert_int_eq (dt_lock_acquire (other, 5000), DT_SUCCESS);
    dt_lock_destroy (&lock);
    dt_lock_destroy (&other);
}
END_TEST

START_TEST (lock_without_renewal_runs_out)
{
    s_heard_t heard = {0};
    dt_lock_options_t options = {.path = dt_text ("a"),
                                 .lease_ms = 300,
                                 .no_renewal = true,
                                 .callback = s_hear,
                                 .user = &heard};
    dt_lock_t *lock;
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    s_await (&heard.lost, 1);
    ck_assert_int_eq (heard.code, DT_TIMEOUT);
    dt_lock_destroy (&lock);
}
END_TEST

// This holds up the client's thread, which therefore neither renews the lock nor notices its end.
static void s_outstay_lease (void *user, dt_lock_t *lock, const dt_lock_event_t *event)
{
    if (event->kind == DT_LOCK_EVENT_GRANTED) {
        s_pause_ms (LEASE_MS);
        ck_assert (!dt_lock_held (lock));
        ck_assert_int_eq (dt_lock_remaining_ns (lock), 0);
        ck_assert_uint_eq (dt_lock_token (lock), 0);
        ck_assert (!dt_lock_guard (lock, &(dt_guard_t){0}));
    }
    s_hear (user, lock, event);
}

START_TEST (lock_ends_with_its_lease_while_the_client_stands_still)
{
    s_heard_t heard = {0};
    dt_lock_options_t options = {
        .path = dt_text ("a"), .lease_ms = LEASE_MS, .callback = s_outstay_lease, .user = &heard};
    dt_lock_t *lock;
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire_async (lock, WAIT_MS), DT_SUCCESS);
    s_await (&heard.lost, 1);
    ck_assert_int_eq (heard.granted, 1);
    dt_lock_destroy (&lock);
}
END_TEST

START_TEST (lock_without_renewal_is_lost_with_its_session_long_before_it_runs_out)
{
    s_heard_t heard = {0};
    dt_lock_options_t options = {.path = dt_text ("a"),
                                 .lease_ms = 3600000,
                                 .no_renewal = true,
                                 .callback = s_hear,
                                 .user = &heard};
    dt_lock_t *lock;
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert_int_eq (dt_client_session_close (two, dt_client_session_id (one), NULL, NULL), 0);
    ck_assert_int_eq (dt_client_put (one, dt_text ("b"), dt_text ("c"), NULL, NULL), DT_SUCCESS);
    s_await (&heard.lost, 1);
    ck_assert_int_eq (heard.code, DT_SESSION_UNKNOWN);
    ck_assert (!dt_lock_held (lock));
    dt_lock_destroy (&lock);
}
END_TEST

START_TEST (lock_is_not_held_for_longer_than_its_session_is_sure_to_live)
{
    dt_client_options_t session = node_fixture_options (node);
    session.session = true;
    session.session_ttl_ms = 5000;
    dt_client_t *client = fixture_open (&session);
    dt_lock_options_t options = {.path = dt_text ("a"), .lease_ms = 3600000, .no_renewal = true};
    dt_lock_t *lock;
    ck_assert_int_eq (dt_lock_new (&lock, client, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert_int_le (dt_lock_remaining_ns (lock), 5000 * INT64_C (1000000));
    dt_lock_destroy (&lock);
    dt_client_close (&client);
}
END_TEST

START_TEST (given_up_waiters_leave_the_queue)
{
    s_heard_t heard = {0};
    dt_lock_t *lock = s_lock (one, NULL), *other = s_lock (two, &heard);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire_async (other, 10000), 0);
    s_pause_ms (50);
    ck_assert_int_eq (dt_lock_release (other), DT_SUCCESS);
    ck_assert_int_eq (heard.refused, 1);
    ck_assert_int_eq (heard.code, DT_CLOSED);
    ck_assert_int_eq (dt_lock_acquire_async (other, 10000), 0);
    dt_lock_destroy (&other);
    ck_assert_int_eq (dt_lock_release (lock), DT_SUCCESS);
    dt_lock_destroy (&lock);
    for (int i = 0; dt_client_get (one, dt_text ("jobs.lock"), NULL, NULL) != DT_NOT_FOUND; i++) {
        ck_assert_int_lt (i, 1000);
        s_pause_ms (5);
    }
}
END_TEST

static void s_hear_election (void *user, dt_election_t *election, const dt_election_event_t *event)
{
    s_heard_t *self = user;
    (void) election;
    self->granted += event->kind == DT_ELECTION_LEADS;
    self->lost += event->kind == DT_ELECTION_LOST;
    self->refused += event->kind == DT_ELECTION_FAILED;
    self->code = event->code;
}

static dt_election_t *s_candidate (dt_client_t *client, const char *path, const char *value,
                                   s_heard_t *heard)
{
    dt_election_options_t options = {.path = dt_text (path),
                                     .value = dt_text (value),
                                     .lease_ms = LEASE_MS,
                                     .callback = s_hear_election,
                                     .user = heard};
    dt_election_t *election;
    ck_assert_int_eq (dt_election_new (&election, client, &options), DT_SUCCESS);
    return election;
}

static void s_leader_is (const char *value, uint64_t token)
{
    dt_result_t *result;
    dt_contender_t leader;
    ck_assert_int_eq (dt_election_leader (one, dt_text ("lead"), NULL, &result), DT_SUCCESS);
    ck_assert (dt_result_leader (result, &leader));
    ck_assert_uint_eq (leader.token, token);
    ck_assert_uint_eq (leader.value.bytes, strlen (value));
    ck_assert_mem_eq (leader.value.data, value, strlen (value));
    dt_result_free (&result);
}

START_TEST (lead_passes_to_the_next_candidate_and_back)
{
    s_heard_t first = {0}, second = {0};
    dt_election_t *a = s_candidate (one, "lead", "first", &first);
    dt_election_t *b = s_candidate (two, "lead", "second", &second);
    ck_assert_int_eq (dt_election_leader (one, dt_text ("lead"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_int_eq (dt_election_campaign (a), 0);
    s_await (&first.granted, 1);
    ck_assert_int_eq (dt_election_campaign (b), 0);
    ck_assert_int_eq (dt_election_campaign (b), 0);
    uint64_t token = dt_election_token (a);
    s_leader_is ("first", token);
    ck_assert (!dt_election_leads (b));
    dt_election_resign (a);
    ck_assert (!dt_election_leads (a));
    s_await (&second.granted, 1);
    ck_assert_uint_gt (dt_election_token (b), token);
    s_leader_is ("second", dt_election_token (b));
    // Who resigned may stand again; who loses the lead does so by itself.
    ck_assert_int_eq (dt_election_campaign (a), 0);
    s_pause_ms (300);
    dt_guard_t guard;
    ck_assert (dt_election_guard (b, &guard));
    dt_call_options_t force = {.flags = DT_FORCE};
    ck_assert_int_eq (dt_client_unlock (one, guard.path, guard.token, &force, NULL), DT_SUCCESS);
    s_await (&first.granted, 2);
    s_await (&second.lost, 1);
    dt_election_destroy (&a);
    s_await (&second.granted, 2);
    dt_election_destroy (&b);
}
END_TEST

START_TEST (candidate_that_cannot_stand_is_told)
{
    s_heard_t heard = {0};
    dt_election_t *election = s_candidate (one, "no.such.directory", "me", &heard);
    ck_assert_int_eq (dt_election_campaign (election), 0);
    s_await (&heard.refused, 1);
    ck_assert_int_eq (heard.code, DT_PARENT_DIR_NOT_EXISTS);
    dt_election_destroy (&election);
}
END_TEST

START_TEST (options_that_make_no_sense_are_refused)
{
    dt_lock_t *lock;
    dt_client_t *plain = s_open (false);
    dt_lock_options_t options = {.path = dt_text ("a")};
    ck_assert_int_eq (dt_lock_new (&lock, plain, &options), DT_INVALID);
    dt_client_close (&plain);
    options.lease_ms = 99;
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_INVALID);
    options = (dt_lock_options_t){.path = dt_text ("")};
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_INVALID);
    options = (dt_lock_options_t){.path = dt_text ("a"), .mode = (dt_lock_mode_t) 3};
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_INVALID);
    ck_assert_ptr_null (lock);
    // What only the node can know comes with the acquire.
    options = (dt_lock_options_t){.path = dt_text ("no.such.directory")};
    ck_assert_int_eq (dt_lock_new (&lock, one, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (lock, 1000), DT_PARENT_DIR_NOT_EXISTS);
    dt_lock_destroy (&lock);
    dt_lock_destroy (&lock);
}
END_TEST

START_TEST (locks_are_asked_for_and_given_up_inside_a_batch)
{
    s_heard_t heard = {0}, leads = {0};
    dt_client_batch_begin (one);
    dt_lock_t *lock = s_lock (one, &heard), *unused = s_lock (one, NULL);
    dt_election_t *election = s_candidate (one, "lead", "me", &leads);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_INVALID);
    ck_assert_int_eq (dt_lock_acquire_async (lock, 0), 0);
    ck_assert_int_eq (dt_election_campaign (election), 0);
    dt_lock_destroy (&unused);
    dt_client_batch_flush (one);
    s_await (&heard.granted, 1);
    s_await (&leads.granted, 1);
    dt_client_batch_begin (one);
    dt_lock_release_async (lock);
    ck_assert (!dt_lock_held (lock));
    dt_election_destroy (&election);
    dt_client_batch_flush (one);
    s_await (&heard.released, 1);
    dt_lock_destroy (&lock);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        lock_is_held_beyond_its_lease_while_it_is_renewed,
        released_lock_goes_to_the_waiter,
        only_the_next_waiter_is_woken,
        lock_ended_by_an_operator_is_lost_and_its_guard_fences,
        lock_ends_with_the_client_and_with_its_session,
        lock_without_renewal_runs_out,
        lock_ends_with_its_lease_while_the_client_stands_still,
        lock_without_renewal_is_lost_with_its_session_long_before_it_runs_out,
        lock_is_not_held_for_longer_than_its_session_is_sure_to_live,
        given_up_waiters_leave_the_queue,
        lead_passes_to_the_next_candidate_and_back,
        candidate_that_cannot_stand_is_told,
        options_that_make_no_sense_are_refused,
        locks_are_asked_for_and_given_up_inside_a_batch,
    };
    Suite *suite = suite_create ("client_lock_object");
    TCase *tcase = tcase_create ("client_lock_object");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        tcase_add_test (tcase, tests[i]);
    }
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
