// The turns of principals at the HTTP port's memory and threads.

#include <check.h>
#include <sched.h>
#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_memory.h"
#include "base/dt_pause_posix.h"
#include "tests/run_suite.h"
#include "transport/http/http_fibers.h"
#include "transport/http/http_share.h"
#include "transport/http/http_threads.h"

enum { TEAMS = 2, JOBS = 400 };

static dt_env_t s_env;
static http_loop_t *s_loop;
static client_accounts_t *s_accounts;
static client_account_t *s_teams[TEAMS];
static http_line_t s_line;

static void s_set_up (void)
{
    dt_env_posix_init (&s_env, STDERR_FILENO, DT_LOG_ERROR);
    s_loop = http_loop_new (&s_env);
    s_accounts = client_accounts_new ((const uint64_t[PROTOCOL_POOLS_OF_PORTS]){
        [PROTOCOL_POOL_HTTP_WORK_BYTES] = 160, [PROTOCOL_POOL_HTTP_ANSWER_BYTES] = 160});
    for (int i = 0; i < TEAMS; i++) {
        s_teams[i] = dt_zalloc (1, sizeof (client_account_t));
    }
    http_line_init (&s_line, http_loop_events (s_loop), PROTOCOL_POOL_HTTP_WORK_BYTES, 60000);
}

static void s_tear_down (void)
{
    for (int i = 0; i < TEAMS; i++) {
        free (s_teams[i]);
    }
    client_accounts_destroy (&s_accounts);
    http_loop_destroy (&s_loop);
}

static void s_on_end (void *argument, bool is_granted)
{
    (void) argument;
    ck_assert (is_granted);
}

static void s_ask (http_claim_t *claim, int team, uint64_t amount)
{
    claim->owner = (http_owner_t){s_accounts, s_teams[team]};
    claim->on_end = s_on_end;
    http_line_ask (&s_line, claim, amount);
}

START_TEST (a_large_claim_is_not_starved_by_another_principal)
{
    http_claim_t many[5] = {0}, small = {0}, large = {0};
    for (int i = 0; i < 5; i++) {
        s_ask (&many[i], 0, 50);
        ck_assert_uint_eq (many[i].held, i < 2 ? 50 : 0);
    }
    s_ask (&small, 1, 10);
    ck_assert_uint_eq (small.held, 10);
    http_line_keep (&s_line, &small, 0);
    s_ask (&large, 1, 150);
    http_line_keep (&s_line, &many[0], 0);
    ck_assert_uint_eq (many[2].held + large.held, 0);
    http_line_keep (&s_line, &many[1], 0);
    ck_assert_uint_eq (large.held, 150);
    http_line_keep (&s_line, &large, 0);
    ck_assert_uint_eq (many[2].held + many[3].held, 100);
    http_line_keep (&s_line, &many[4], 0);
}
END_TEST

START_TEST (claims_that_wait_for_each_other_proceed_one_at_a_time)
{
    http_claim_t one = {0}, other = {0};
    s_ask (&one, 0, 70);
    s_ask (&other, 1, 70);
    s_ask (&one, 0, 70);
    ck_assert_uint_eq (one.held, 70);
    s_ask (&other, 1, 70);
    ck_assert_uint_eq (one.held + other.held, 210);
    http_line_keep (&s_line, &one, 0);
    ck_assert_uint_eq (other.held, 140);
}
END_TEST

START_TEST (only_one_claim_grows_beyond_the_share_and_no_other_principal_waits_for_it)
{
    http_claim_t many[4] = {0}, modest = {0};
    for (int i = 0; i < 4; i++) {
        s_ask (&many[i], 0, 30);
    }
    for (int i = 0; i < 4; i++) {
        s_ask (&many[i], 0, 30);
    }
    s_ask (&many[0], 0, 60);
    ck_assert_uint_eq (many[0].held, 120);
    ck_assert_uint_eq (many[1].held + many[2].held + many[3].held, 90);
    s_ask (&modest, 1, 13);
    s_ask (&modest, 1, 13);
    ck_assert_uint_eq (modest.held, 26);
    http_line_keep (&s_line, &modest, 0);
    for (int i = 0; i < 4; i++) {
        ck_assert_ptr_null (many[i].line);
        http_line_keep (&s_line, &many[i], 0);
    }
    ck_assert_ptr_null (s_line.overdraft);
}
END_TEST

START_TEST (a_principal_with_few_answers_is_served_by_an_overdrawn_pool)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_ANSWER_BYTES;
    const http_owner_t greedy = {s_accounts, s_teams[0]}, modest = {s_accounts, s_teams[1]};
    http_share_add (greedy, pool, 170);
    ck_assert (!http_share_fits (greedy, pool, 1));
    ck_assert (http_share_fits (modest, pool, 5));
    ck_assert (!http_share_fits (modest, pool, 6));
}
END_TEST

START_TEST (similar_claims_take_one_place_in_the_line_and_keep_their_order)
{
    static http_claim_t many[JOBS], small;
    for (int i = 0; i < JOBS; i++) {
        s_ask (&many[i], 0, 100 + (uint64_t) i % 8);
    }
    ck_assert_ptr_eq (TAILQ_FIRST (&s_line.waiting), &many[1]);
    ck_assert_ptr_null (TAILQ_NEXT (&many[1], link));
    s_ask (&small, 0, 10);
    ck_assert_uint_eq (small.held, 10);
    for (int i = 1; i < JOBS; i += 2) {
        http_line_keep (&s_line, &many[i], 0);
    }
    for (int i = 0; i < JOBS; i += 2) {
        ck_assert_uint_gt (many[i].held, 0);
        http_line_keep (&s_line, &many[i], 0);
    }
    ck_assert (TAILQ_EMPTY (&s_line.waiting));
}
END_TEST

static sem_t s_quorum;
static int s_done;

static void s_block (void *argument)
{
    (void) argument;
    while (sem_wait (&s_quorum) != 0) {
    }
}

static void s_count (void *argument)
{
    (void) argument;
    s_done++;
}

// Returns whether the job has got a thread.
static bool s_add (http_threads_t *threads, http_job_t *job, const http_kind_t *kind,
                   uint32_t group, int team)
{
    *job = (http_job_t){kind, s_teams[team], s_block, s_count, .group = group};
    http_threads_add (threads, job);
    return job->queue == NULL;
}

START_TEST (stuck_groups_leave_threads_to_other_groups_principals_and_kinds)
{
    static const http_kind_t writing = {64, true}, stale = {4, false};
    static http_job_t jobs[JOBS + 3];
    http_threads_t *threads = http_threads_new (s_loop);
    sem_init (&s_quorum, 0, 0);
    int running = 0;
    for (int i = 0; i < JOBS; i++) {
        running += s_add (threads, &jobs[i], &writing, (uint32_t) i / 100, 0);
    }
    ck_assert_int_gt (running, 64);
    ck_assert_int_lt (running, HTTP_THREADS_MAX);
    ck_assert (s_add (threads, &jobs[JOBS], &writing, 0, 1));
    ck_assert (s_add (threads, &jobs[JOBS + 1], &writing, 9, 0));
    ck_assert (s_add (threads, &jobs[JOBS + 2], &stale, 0, 0));
    for (int i = 0; i < JOBS + 3; i++) {
        sem_post (&s_quorum);
    }
    while (s_done < JOBS + 3) {
        tcp_loop_turn (http_loop_events (s_loop), 1000);
    }
    http_threads_destroy (&threads);
}
END_TEST

static void s_pause_and_block (void *argument)
{
    ck_assert_ptr_nonnull (dt_pausable);
    dt_pause_ms (1);
    ck_assert (http_fibers_block (s_block, argument));
}

START_TEST (short_jobs_take_no_threads_and_never_block_the_loop)
{
    enum { WIDTH = HTTP_THREADS_MAX + 8 };
    static const http_kind_t brief = {WIDTH, true}, writing = {64, true};
    static http_job_t jobs[WIDTH + 3];
    http_threads_t *threads = http_threads_new (s_loop);
    sem_init (&s_quorum, 0, 0);
    s_done = 0;
    for (int i = 0; i <= WIDTH; i++) {
        jobs[i] = (http_job_t){&brief, s_teams[0], s_pause_and_block, s_count, .is_short = true};
        http_threads_add (threads, &jobs[i]);
        ck_assert_int_eq (jobs[i].queue != NULL, i == WIDTH);
    }
    for (int i = 0; i < 3; i++) {
        tcp_loop_turn (http_loop_events (s_loop), 10);
    }
    ck_assert (s_add (threads, &jobs[WIDTH + 1], &writing, 0, 0));
    ck_assert (s_add (threads, &jobs[WIDTH + 2], &writing, 0, 0));
    ck_assert_int_eq (s_done, 0);
    for (int i = 0; i < WIDTH + 3; i++) {
        sem_post (&s_quorum);
    }
    while (s_done < WIDTH + 3) {
        tcp_loop_turn (http_loop_events (s_loop), 1000);
    }
    http_threads_destroy (&threads);
}
END_TEST

START_TEST (long_computations_of_one_principal_leave_half_of_the_processors)
{
    static const http_kind_t parsing = {8, true};
    static http_job_t jobs[4];
    cpu_set_t all, one = {0};
    ck_assert_int_eq (sched_getaffinity (0, sizeof all, &all), 0);
    CPU_SET ((size_t) sched_getcpu (), &one);
    ck_assert_int_eq (sched_setaffinity (0, sizeof one, &one), 0);
    http_threads_t *threads = http_threads_new (s_loop);
    ck_assert_int_eq (sched_setaffinity (0, sizeof all, &all), 0);
    sem_init (&s_quorum, 0, 0);
    s_done = 0;
    for (uint32_t i = 0; i < 4;
         i++) { // The third has another principal, and the fourth another group.
        jobs[i] = (http_job_t){&parsing, s_teams[i == 2], s_block,
                               s_count,  .group = i == 3, .computes = true};
        http_threads_add (threads, &jobs[i]);
        ck_assert_int_eq (jobs[i].queue != NULL, i == 1);
    }
    for (int i = 0; i < 4; i++) {
        sem_post (&s_quorum);
    }
    while (s_done < 4) {
        tcp_loop_turn (http_loop_events (s_loop), 1000);
    }
    http_threads_destroy (&threads);
}
END_TEST

START_TEST (a_share_stretches_by_a_sixteenth_and_only_an_empty_pool_takes_anything)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_WORK_BYTES;
    const http_owner_t one = {s_accounts, s_teams[0]}, other = {s_accounts, s_teams[1]};
    ck_assert (http_share_fits (one, pool, 1000));
    http_share_add (one, pool, 100);
    ck_assert (http_share_fits (one, pool, 20) && !http_share_fits (one, pool, 21));
    ck_assert (http_share_stretches (one, pool, 30) && !http_share_stretches (one, pool, 31));
    http_share_add (one, pool, 60);
    ck_assert (!http_share_fits (other, pool, 1));
}
END_TEST

START_TEST (an_overdraft_begins_only_if_nothing_else_can_end_and_lasts_until_its_own_end)
{
    http_claim_t growing = {0}, running = {0}, late = {0}, other = {0};
    s_ask (&growing, 0, 50);
    s_ask (&running, 0, 50);
    s_ask (&growing, 0, 100);
    ck_assert_uint_eq (growing.held, 50);
    http_line_keep (&s_line, &running, 0);
    s_ask (&late, 0, 20);
    s_ask (&other, 1, 20);
    ck_assert (growing.held == 150 && late.held == 0 && other.held == 20);
    http_line_keep (&s_line, &other, 0);
    http_line_keep (&s_line, &growing, 140);
    ck_assert_ptr_eq (s_line.overdraft, &growing);
    http_line_keep (&s_line, &growing, 0);
    ck_assert_uint_eq (late.held, 20);
}
END_TEST

START_TEST (claims_that_have_begun_or_stretch_do_not_give_way)
{
    http_claim_t begun = {0}, needy = {0}, fresh = {0}, urgent = {.stretches = true};
    s_ask (&begun, 0, 50);
    s_ask (&needy, 1, 150);
    s_ask (&fresh, 0, 10);
    s_ask (&urgent, 0, 10);
    s_ask (&begun, 0, 10);
    ck_assert (fresh.held == 0 && urgent.held == 10 && begun.held == 60);
    http_line_keep (&s_line, &needy, 0);
    ck_assert_uint_eq (fresh.held, 10);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("http_share");
    TCase *tcase = tcase_create ("turns");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, a_large_claim_is_not_starved_by_another_principal);
    tcase_add_test (tcase, claims_that_wait_for_each_other_proceed_one_at_a_time);
    tcase_add_test (tcase,
                    only_one_claim_grows_beyond_the_share_and_no_other_principal_waits_for_it);
    tcase_add_test (tcase, a_principal_with_few_answers_is_served_by_an_overdrawn_pool);
    tcase_add_test (tcase, similar_claims_take_one_place_in_the_line_and_keep_their_order);
    tcase_add_test (tcase, stuck_groups_leave_threads_to_other_groups_principals_and_kinds);
    tcase_add_test (tcase, short_jobs_take_no_threads_and_never_block_the_loop);
    tcase_add_test (tcase, long_computations_of_one_principal_leave_half_of_the_processors);
    tcase_add_test (tcase, a_share_stretches_by_a_sixteenth_and_only_an_empty_pool_takes_anything);
    tcase_add_test (tcase,
                    an_overdraft_begins_only_if_nothing_else_can_end_and_lasts_until_its_own_end);
    tcase_add_test (tcase, claims_that_have_begun_or_stretch_do_not_give_way);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
