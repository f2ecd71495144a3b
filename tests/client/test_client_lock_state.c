// What a lock object believes, against a cluster that is slow, forgets answers and has others in
// the queue: it never counts a lock as held that the cluster may have given away.

#include <check.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/client/coordination/client_lock_state.h"
#include "dtkv/client/dt_client_types.h"
#include "tests/client/client_fixture.h"

#define S_MS INT64_C (1000000)

enum { LEASE_MS = 1000 };

// The lock at the cluster, whose clock may be 1 % faster.
typedef struct {
    uint64_t index;
    uint64_t token;  // of our grant; 0: none
    int64_t ends_ns; // of that
    bool queued;
    int64_t told_ns;  // when the watcher of the contender hears that it has changed; 0: it has not
    int64_t other_ns; // somebody else holds it until then
} s_cluster_t;

static int64_t now_ns;
static s_cluster_t cluster;
static client_lock_state_t state;
static uint64_t last_token, grants, losses, looks, told, failing_seed;

// On its way: carried out at apply_ns, answered at answer_ns.
static struct {
    bool is;
    bool applied;
    bool lost; // nobody will hear its answer
    client_lock_send_t send;
    uint64_t serial, token;
    bool waits;
    int64_t apply_ns, answer_ns;
    client_lock_answer_t answer;
} requests[4];

static void s_cluster_time (void)
{
    if (cluster.token && now_ns >= cluster.ends_ns) {
        cluster.token = 0;
        cluster.other_ns = now_ns + 300 * S_MS; // it is given to others at once
        cluster.index++;
    }
    if (!cluster.token && cluster.queued && now_ns >= cluster.other_ns) {
        cluster.queued = false;
        cluster.told_ns = now_ns + 5 * S_MS;
        cluster.token = ++cluster.index;
        cluster.ends_ns = now_ns + LEASE_MS * S_MS / 101 * 100;
    }
}

static client_lock_answer_t s_carry_out (client_lock_send_t send, uint64_t token, bool waits)
{
    int64_t lease_ns = LEASE_MS * S_MS / 101 * 100;
    s_cluster_time ();
    cluster.index++;
    switch (send) {
    case CLIENT_LOCK_SEND_LOCK:
        if (!cluster.token && !cluster.queued && now_ns >= cluster.other_ns) {
            cluster.token = cluster.index;
        }
        if (cluster.token) {
            cluster.ends_ns = now_ns + lease_ns;
            return (client_lock_answer_t){.code = DT_SUCCESS, .token = cluster.token};
        }
        cluster.told_ns = cluster.queued ? cluster.told_ns : 0;
        cluster.queued |= waits;
        return (client_lock_answer_t){.code = DT_LOCK_BY_OTHER};
    case CLIENT_LOCK_SEND_LOOK:
        return (client_lock_answer_t){.code = cluster.token || cluster.queued ? DT_SUCCESS
                                                                              : DT_NOT_FOUND,
                                      .holding = cluster.token != 0};
    case CLIENT_LOCK_SEND_RENEW:
        if (token != cluster.token) {
            return (client_lock_answer_t){.code = DT_FENCED};
        }
        cluster.ends_ns = now_ns + lease_ns;
        return (client_lock_answer_t){.code = DT_SUCCESS};
    default:
        if (token == 0 && cluster.queued) {
            cluster.queued = false;
            return (client_lock_answer_t){.code = DT_LOCK_BY_OTHER};
        }
        if (token && token == cluster.token) {
            cluster.token = 0;
            return (client_lock_answer_t){.code = DT_SUCCESS};
        }
        return (client_lock_answer_t){.code = DT_FENCED};
    }
}

static void s_check (void)
{
    s_cluster_time ();
    if (client_lock_state_is_held (&state, now_ns)) {
        ck_assert_msg (state.token == cluster.token, "seed %llu",
                       (unsigned long long) failing_seed);
    }
}

static void s_heard (client_lock_tell_t tell)
{
    if (tell == CLIENT_LOCK_TELL_GRANTED) {
        ck_assert_uint_gt (state.token, last_token);
        last_token = state.token;
        grants++;
    }
    losses += tell == CLIENT_LOCK_TELL_LOST;
}

static void s_send (dt_random_t *random, client_lock_send_t send)
{
    ck_assert (send != CLIENT_LOCK_SEND_LOOK || !state.followed);
    looks += send == CLIENT_LOCK_SEND_LOOK;
    for (size_t i = 0; i < 4; i++) {
        if (!requests[i].is) {
            uint64_t longest_ms = dt_random_below (random, 8) ? 20 : 1500;
            int64_t apply_ns = now_ns + (int64_t) dt_random_below (random, longest_ms) * S_MS;
            requests[i].is = true;
            requests[i].applied = false;
            requests[i].lost = dt_random_below (random, 6) == 0;
            requests[i].send = send;
            requests[i].serial = state.serial;
            requests[i].token = state.token;
            requests[i].waits = state.phase == CLIENT_LOCK_ASKING && !state.try_only;
            requests[i].apply_ns = apply_ns;
            requests[i].answer_ns =
                apply_ns + (int64_t) dt_random_below (random, longest_ms) * S_MS;
            return;
        }
    }
    ck_abort_msg ("too many requests under way");
}

static void s_move_requests (dt_random_t *random)
{
    for (size_t i = 0; i < 4; i++) {
        if (requests[i].is && !requests[i].applied && now_ns >= requests[i].apply_ns) {
            requests[i].applied = true;
            if (requests[i].lost && dt_random_below (random, 2)) {
                requests[i].answer = (client_lock_answer_t){.code = DT_TIMEOUT};
                continue; // never carried out
            }
            requests[i].answer =
                s_carry_out (requests[i].send, requests[i].token, requests[i].waits);
            if (requests[i].lost) {
                requests[i].answer =
                    (client_lock_answer_t){.code = DT_OUTCOME_UNKNOWN, .uncertain = true};
            }
        }
        if (requests[i].is && requests[i].applied && now_ns >= requests[i].answer_ns) {
            requests[i].is = false;
            s_heard (
                client_lock_state_answer (&state, now_ns, requests[i].serial, &requests[i].answer));
        }
    }
}

// The watch of the contender's node: comes and goes, and leaves no change out.
static void s_watch (dt_random_t *random)
{
    if (state.phase != CLIENT_LOCK_QUEUED) {
        return;
    }
    if (dt_random_below (random, 20) == 0) {
        client_lock_state_follow (&state, now_ns, !state.followed);
    }
    if (state.followed && cluster.told_ns && now_ns >= cluster.told_ns) {
        cluster.told_ns = 0;
        client_lock_state_changed (&state, now_ns);
        told++;
    }
}

static void s_user (dt_random_t *random)
{
    if (dt_random_below (random, 200) == 0) {
        s_heard (client_lock_state_release (&state, now_ns));
    } else if (!state.wanted && state.phase != CLIENT_LOCK_HELD &&
               dt_random_below (random, 20) == 0) {
        client_lock_state_acquire (&state, LEASE_MS * S_MS, dt_random_below (random, 4) == 0,
                                   now_ns + (int64_t) dt_random_below (random, 3000) * S_MS);
    }
}

static void s_program (uint64_t seed)
{
    dt_random_t random;
    dt_random_init (&random, seed);
    now_ns = 1;
    last_token = 0;
    cluster = (s_cluster_t){.index = 1};
    memset (requests, 0, sizeof requests);
    client_lock_state_init (&state, true);
    for (int step = 0; step < 3000; step++) {
        // Sometimes the program does not run for long.
        now_ns +=
            (int64_t) dt_random_below (&random, dt_random_below (&random, 100) ? 20 : 1500) * S_MS;
        s_check ();
        s_move_requests (&random);
        s_user (&random);
        s_watch (&random);
        client_lock_send_t send;
        s_heard (client_lock_state_next (&state, now_ns, &send));
        if (send) {
            s_send (&random, send);
        }
        s_check ();
        if (!state.in_flight && state.phase == CLIENT_LOCK_IDLE && !state.wanted) {
            ck_assert_msg (!cluster.token && !cluster.queued, "idle, but left something");
        }
    }
}

START_TEST (it_is_never_held_past_its_lease_and_tokens_rise)
{
    grants = losses = looks = told = 0;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        failing_seed = seed;
        s_program (seed);
    }
    ck_assert_uint_gt (grants, 1000);
    ck_assert_uint_gt (losses, 100);
    ck_assert_uint_gt (looks, 100);
    ck_assert_uint_gt (told, 100);
}
END_TEST

static void s_hold (int64_t at_ns)
{
    client_lock_send_t send;
    client_lock_state_init (&state, true);
    client_lock_state_acquire (&state, 3000 * S_MS, false, INT64_MAX);
    client_lock_state_next (&state, at_ns, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_LOCK);
    client_lock_answer_t granted = {.code = DT_SUCCESS, .token = 7};
    ck_assert_int_eq (client_lock_state_answer (&state, at_ns + 500 * S_MS, state.serial, &granted),
                      CLIENT_LOCK_TELL_GRANTED);
}

START_TEST (lease_counts_from_before_the_request_less_one_percent)
{
    s_hold (0);
    ck_assert (client_lock_state_is_held (&state, 2969 * S_MS));
    ck_assert (!client_lock_state_is_held (&state, 2970 * S_MS));
    client_lock_send_t send;
    ck_assert_int_eq (client_lock_state_next (&state, 2970 * S_MS, &send), CLIENT_LOCK_TELL_LOST);
    client_lock_state_next (&state, 2970 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_UNLOCK);
}
END_TEST

START_TEST (it_is_renewed_at_a_third_of_the_lease)
{
    client_lock_send_t send;
    s_hold (0);
    ck_assert_int_eq (client_lock_state_due (&state), 1000 * S_MS);
    client_lock_state_next (&state, 999 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_NONE);
    client_lock_state_next (&state, 1000 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_RENEW);
    client_lock_answer_t failed = {.code = DT_NOT_LEADER};
    ck_assert_int_eq (client_lock_state_answer (&state, 1100 * S_MS, state.serial, &failed),
                      CLIENT_LOCK_TELL_RENEWAL_FAILING);
    client_lock_state_next (&state, 1200 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_RENEW);
    client_lock_answer_t done = {.code = DT_SUCCESS};
    client_lock_state_answer (&state, 1300 * S_MS, state.serial, &done);
    ck_assert (client_lock_state_is_held (&state, (1200 + 2969) * S_MS));
    ck_assert (!client_lock_state_is_held (&state, (1200 + 2970) * S_MS));
}
END_TEST

// A renewal that is answered with a code.
static client_lock_tell_t s_renew (int code)
{
    client_lock_send_t send;
    const client_lock_answer_t answer = {.code = code};
    s_hold (0);
    client_lock_state_next (&state, 1000 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_RENEW);
    return client_lock_state_answer (&state, 1001 * S_MS, state.serial, &answer);
}

START_TEST (it_is_lost_as_soon_as_the_cluster_says_that_it_is_gone)
{
    static const int gone[] = {DT_FENCED, DT_NOT_FOUND, DT_NOT_LOCK_NODE, DT_SESSION_UNKNOWN};
    for (size_t i = 0; i < sizeof gone / sizeof gone[0]; i++) {
        ck_assert_int_eq (s_renew (gone[i]), CLIENT_LOCK_TELL_LOST);
        ck_assert_int_eq (state.code, gone[i]);
        ck_assert (!client_lock_state_is_held (&state, 1001 * S_MS));
    }
    s_hold (0);
    ck_assert_int_eq (client_lock_state_session_lost (&state, 600 * S_MS), CLIENT_LOCK_TELL_LOST);
    ck_assert (!client_lock_state_is_held (&state, 600 * S_MS));
}
END_TEST

START_TEST (it_is_held_to_the_end_of_its_lease_while_renewals_fail_and_not_longer)
{
    static const int failures[] = {DT_BUSY,     DT_NOT_READY, DT_NOT_LEADER,  DT_TIMEOUT,
                                   DT_STOPPING, DT_NO_SPACE,  DT_DISK_FAILED, DT_OUTCOME_UNKNOWN};
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        client_lock_send_t send;
        ck_assert_int_eq (s_renew (failures[i]), CLIENT_LOCK_TELL_RENEWAL_FAILING);
        int64_t end_ns = state.lease_end_ns;
        ck_assert (client_lock_state_is_held (&state, end_ns - 1));
        ck_assert (!client_lock_state_is_held (&state, end_ns));
        ck_assert_int_eq (client_lock_state_next (&state, end_ns, &send), CLIENT_LOCK_TELL_LOST);
    }
}
END_TEST

START_TEST (who_may_not_look_asks_for_the_lock_each_second_until_he_has_it)
{
    const client_lock_answer_t by_other = {.code = DT_LOCK_BY_OTHER}, denied = {.code = DT_DENIED};
    const client_lock_answer_t granted = {.code = DT_LOCK_BY_SELF, .token = 7};
    client_lock_send_t send;
    client_lock_state_init (&state, true);
    client_lock_state_acquire (&state, 3000 * S_MS, false, INT64_MAX);
    client_lock_state_next (&state, 0, &send);
    client_lock_state_answer (&state, 0, state.serial, &by_other);
    client_lock_state_next (&state, 100 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_LOOK);
    client_lock_state_answer (&state, 100 * S_MS, state.serial, &denied);
    for (int64_t at_ms = 100; at_ms <= 5100; at_ms += 1000) {
        ck_assert_int_eq (client_lock_state_due (&state), at_ms * S_MS);
        client_lock_state_next (&state, at_ms * S_MS, &send);
        ck_assert_int_eq (send, CLIENT_LOCK_SEND_LOCK);
        client_lock_state_answer (&state, at_ms * S_MS, state.serial, &by_other);
    }
    client_lock_state_next (&state, 6100 * S_MS, &send);
    ck_assert_int_eq (client_lock_state_answer (&state, 6100 * S_MS, state.serial, &granted),
                      CLIENT_LOCK_TELL_GRANTED);
}
END_TEST

START_TEST (who_may_not_look_leaves_the_queue_when_he_gives_up)
{
    const client_lock_answer_t by_other = {.code = DT_LOCK_BY_OTHER}, denied = {.code = DT_DENIED};
    client_lock_send_t send;
    client_lock_state_init (&state, true);
    client_lock_state_acquire (&state, 3000 * S_MS, false, 2000 * S_MS);
    client_lock_state_next (&state, 0, &send);
    client_lock_state_answer (&state, 0, state.serial, &by_other);
    client_lock_state_next (&state, 100 * S_MS, &send);
    client_lock_state_answer (&state, 100 * S_MS, state.serial, &denied);
    client_lock_state_next (&state, 100 * S_MS, &send);
    client_lock_state_answer (&state, 100 * S_MS, state.serial, &by_other);
    ck_assert_int_eq (client_lock_state_next (&state, 2000 * S_MS, &send),
                      CLIENT_LOCK_TELL_REFUSED);
    client_lock_state_next (&state, 2000 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_UNLOCK);
}
END_TEST

START_TEST (a_lock_that_moved_is_unlocked_when_its_former_session_ends)
{
    client_lock_send_t send;
    s_hold (0);
    ck_assert_int_eq (client_lock_state_former_session_lost (&state, 600 * S_MS),
                      CLIENT_LOCK_TELL_LOST);
    client_lock_state_next (&state, 600 * S_MS, &send);
    ck_assert_int_eq (send, CLIENT_LOCK_SEND_UNLOCK);
    ck_assert_uint_eq (state.token, 7);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        it_is_never_held_past_its_lease_and_tokens_rise,
        lease_counts_from_before_the_request_less_one_percent,
        it_is_renewed_at_a_third_of_the_lease,
        it_is_lost_as_soon_as_the_cluster_says_that_it_is_gone,
        it_is_held_to_the_end_of_its_lease_while_renewals_fail_and_not_longer,
        who_may_not_look_asks_for_the_lock_each_second_until_he_has_it,
        who_may_not_look_leaves_the_queue_when_he_gives_up,
        a_lock_that_moved_is_unlocked_when_its_former_session_ends,
    };
    return fixture_run ("client_lock_state", tests, sizeof tests / sizeof tests[0]);
}
