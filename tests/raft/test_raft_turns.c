// The scheduler of deferred reads.

#include <check.h>

#include "base/dt_random.h"
#include "raft/machine/raft_turns.h"
#include "tests/run_suite.h"

enum { QUANTUM = 1000, OWNERS = 2000, JOBS = 20000 };

typedef struct {
    raft_job_t job;
    uint32_t owner;
    int64_t work;
} s_job_t;

static s_job_t s_jobs[JOBS];
static size_t s_jobs_count;
static int64_t s_worked[OWNERS];
static raft_turns_t *s_turns;

static void s_setup (void)
{
    s_jobs_count = 0;
    for (size_t i = 0; i < OWNERS; i++) {
        s_worked[i] = 0;
    }
    s_turns = raft_turns_new (&(raft_turns_options_t){QUANTUM, 100, 150});
}

static void s_teardown (void)
{
    raft_turns_check (s_turns);
    (void) raft_turns_take_expired (s_turns, INT64_MAX);
    raft_turns_destroy (&s_turns);
}

// NULL if the job was refused.
static s_job_t *s_add_with (uint32_t owner, int64_t work, raft_job_t job)
{
    ck_assert_uint_lt (s_jobs_count, JOBS);
    s_job_t *added = &s_jobs[s_jobs_count++];
    *added = (s_job_t){job, owner, work};
    return raft_turns_add (s_turns, owner, &added->job) ? added : NULL;
}

static void s_add (uint32_t owner, int64_t work, int count)
{
    for (int i = 0; i < count; i++) {
        s_add_with (owner, work, (raft_job_t){.deadline_ns = INT64_MAX});
    }
}

static s_job_t *s_run (void)
{
    const raft_turn_t turn = raft_turns_next (s_turns);
    s_job_t *job = (s_job_t *) turn.job;
    ck_assert_int_gt (turn.allowance_ns, 0);
    raft_turns_charge (s_turns, job->work, true);
    s_worked[job->owner] += job->work;
    return job;
}

START_TEST (owners_get_equal_work_whatever_their_jobs_cost)
{
    s_add (1, 17 * QUANTUM, 100);
    s_add (2, QUANTUM / 10, 10000);
    while (s_worked[2] < 900 * QUANTUM) {
        s_run ();
        ck_assert_int_le (s_worked[1] - s_worked[2], 18 * QUANTUM);
        ck_assert_int_le (s_worked[2] - s_worked[1], 2 * QUANTUM);
    }
}
END_TEST

START_TEST (a_newcomer_goes_before_all_that_have_had_a_turn)
{
    for (uint32_t owner = 1; owner <= 50; owner++) {
        s_add (owner, QUANTUM, 10);
    }
    for (int i = 0; i < 75; i++) {
        s_run ();
    }
    s_add (99, 1, 1);
    ck_assert (raft_turns_next (s_turns).is_newcomer);
    ck_assert_uint_eq (s_run ()->owner, 99);
    ck_assert (!raft_turns_next (s_turns).is_newcomer);
}
END_TEST

// The first owner's jobs are long or short.
START_TEST (an_owner_gains_nothing_by_sending_one_job_at_a_time)
{
    const int64_t work = _i ? 20 * QUANTUM : QUANTUM / 2;
    s_add (1, work, 1);
    s_add (2, QUANTUM, 1000);
    while (s_worked[2] < 900 * QUANTUM) {
        if (s_run ()->owner == 1) {
            s_add (1, work, 1);
        }
        ck_assert_int_le (s_worked[1] - s_worked[2], work + QUANTUM);
    }
}
END_TEST

START_TEST (a_job_that_is_not_done_keeps_its_place)
{
    s_add (1, 0, 2);
    s_add (2, 1, 1);
    ck_assert_int_eq (raft_turns_next (s_turns).allowance_ns, QUANTUM);
    raft_turns_charge (s_turns, 400, false);
    ck_assert_int_eq (raft_turns_next (s_turns).allowance_ns, QUANTUM - 400);
    raft_turns_charge (s_turns, QUANTUM - 400, false);
    ck_assert_uint_eq (s_run ()->owner, 2);
    ck_assert_ptr_eq (s_run (), &s_jobs[0]);
}
END_TEST

START_TEST (bytes_are_limited_but_no_owner_is_locked_out)
{
    ck_assert (s_add_with (1, 1, (raft_job_t){.bytes = 60}));
    ck_assert (s_add_with (1, 1, (raft_job_t){.bytes = 40}));
    ck_assert (!s_add_with (1, 1, (raft_job_t){.bytes = 1}));
    ck_assert (s_add_with (2, 1, (raft_job_t){.bytes = 55}));
    ck_assert (!s_add_with (2, 1, (raft_job_t){.bytes = 1}));
    s_run ();
    ck_assert (s_add_with (2, 1, (raft_job_t){.bytes = 1}));
}
END_TEST

// There are few owners, or more than the table has buckets.
START_TEST (each_job_runs_in_its_owners_order_or_expires_at_its_deadline)
{
    const uint32_t owners = _i % 2 ? 5 : OWNERS;
    const s_job_t *last[OWNERS] = {0};
    size_t left = 0;
    int64_t swept = -1;
    dt_random_t random;
    dt_random_init_stream (&random, (uint64_t) _i, "turns");
    for (int64_t now = 0; s_jobs_count < JOBS; now++) {
        const uint64_t dice = dt_random_below (&random, 100);
        if (dice < 60) {
            const raft_job_t job = {.deadline_ns = now + (int64_t) dt_random_below (&random, 9000)};
            s_add_with ((uint32_t) dt_random_below (&random, owners),
                        (int64_t) dt_random_below (&random, 3 * QUANTUM), job);
            left++;
        } else if (dice < 99 && left > 0) {
            const s_job_t *job = s_run ();
            ck_assert (!last[job->owner] || last[job->owner] < job);
            ck_assert_int_gt (job->job.deadline_ns, swept);
            last[job->owner] = job;
            left--;
        } else {
            swept = now;
            for (raft_job_t *job = raft_turns_take_expired (s_turns, now); job; job = job->next) {
                ck_assert_int_le (job->deadline_ns, now);
                left--;
            }
            raft_turns_check (s_turns);
        }
        ck_assert (raft_turns_is_empty (s_turns) == (left == 0));
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_turns");
    TCase *facts = tcase_create ("facts");
    tcase_add_checked_fixture (facts, s_setup, s_teardown);
    tcase_add_test (facts, owners_get_equal_work_whatever_their_jobs_cost);
    tcase_add_test (facts, a_newcomer_goes_before_all_that_have_had_a_turn);
    tcase_add_loop_test (facts, an_owner_gains_nothing_by_sending_one_job_at_a_time, 0, 2);
    tcase_add_test (facts, a_job_that_is_not_done_keeps_its_place);
    tcase_add_test (facts, bytes_are_limited_but_no_owner_is_locked_out);
    tcase_add_loop_test (facts, each_job_runs_in_its_owners_order_or_expires_at_its_deadline, 0, 4);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
