// The times actor with many groups, in simulated time and on a simulated disk.

#include <check.h>

#include "actors/actor_host.h"
#include "actors/actor_system.h"
#include "actors/fiber/fiber_backend_sim.h"
#include "base/dt_env_posix.h"
#include "raft/ttl/raft_times.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"

enum { GROUPS = 3000, MS = 1000 * 1000, PAGE_BYTES = 4096, STOPS_MS = 5000, RUNS_MS = 21000 };

static vfs_sim_disk_t *s_disk;
static raft_times_t *s_times;
static actor_t *s_script;
static bool s_has_ended;
static time_record_t s_recalled[GROUPS + 1]; // By id.

static int64_t s_now_ns (const dt_env_t *env)
{
    return fiber_backend_sim_now_ns (env->context);
}

static void s_pass (int64_t ms)
{
    ck_assert_int_eq (fiber_sleep_until (fiber_now_ns () + ms * MS), 0);
}

static void s_tell (uint32_t id, bool is_running, uint64_t time_ms)
{
    const uint64_t clock_ms = is_running ? (uint64_t) (fiber_now_ns () / MS) : 0;
    raft_times_tell (s_times, s_script, &(time_record_t){id, is_running, id, time_ms - clock_ms},
                     0);
}

// One process of a node, which ends with a power cut.
static void s_live (fiber_fn *script)
{
    fiber_backend_sim_t *backend = fiber_backend_sim_new (1, true);
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    env.now_ns = s_now_ns;
    env.context = backend;
    fiber_dispatcher_t *dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "node", .backend = fiber_backend_sim_base (backend), .env = &env});
    actor_system_t *system = actor_system_new (&env);
    actor_host_t *host = actor_system_add_local (system, dispatcher);
    vfs_sim_t *mount = vfs_sim_mount (s_disk, "", NULL, NULL);
    s_times = raft_times_new (host, vfs_sim_vfs (mount), 7);
    for (uint32_t id = 1; id <= GROUPS; id++) {
        raft_times_add_group (s_times, id);
    }
    s_script = actor_new (host, &(actor_options_t){.name = "script", .run = script});
    actor_system_start (system);
    for (s_has_ended = false; !s_has_ended;) {
        fiber_dispatcher_turn (dispatcher, s_now_ns (&env) + INT64_C (100) * MS);
    }
    vfs_sim_crash (s_disk);
    fiber_dispatcher_request_stop (dispatcher);
    while (fiber_dispatcher_turn (dispatcher, FIBER_FOREVER)) {
    }
    actor_system_join (system);
    raft_times_destroy (&s_times);
    vfs_sim_unmount (&mount);
    actor_system_destroy (&system);
    fiber_dispatcher_destroy (&dispatcher);
    fiber_backend_sim_destroy (&backend);
}

static void s_recall (void *argument)
{
    (void) argument;
    for (uint32_t id = 1; id <= GROUPS; id++) {
        s_recalled[id] = raft_times_recall (s_times, id);
    }
    s_has_ended = true;
}

// The time of each group starts at its id. Group 1 loses its leader after STOPS_MS.
static void s_run_all (void *argument)
{
    (void) argument;
    for (uint32_t id = 1; id <= GROUPS; id++) {
        s_tell (id, true, id);
    }
    s_pass (STOPS_MS);
    s_tell (1, false, 1 + STOPS_MS);
    const uint64_t before = vfs_sim_counters (s_disk)->bytes_written;
    s_pass (RUNS_MS - STOPS_MS);
    ck_assert_uint_le (vfs_sim_counters (s_disk)->bytes_written - before,
                       (uint64_t) PAGE_BYTES * (RUNS_MS - STOPS_MS) / RAFT_TIMES_SAVE_MS);
    s_has_ended = true;
}

static void s_run_the_first (void *argument)
{
    (void) argument;
    s_tell (1, true, raft_times_recall (s_times, 1).base_ms);
    s_pass (RUNS_MS);
    s_has_ended = true;
}

static void s_expect (uint32_t id, uint64_t ran_ms)
{
    ck_assert_uint_eq (s_recalled[id].position, id);
    ck_assert_uint_le (s_recalled[id].base_ms, id + ran_ms);
    ck_assert_uint_ge (s_recalled[id].base_ms, id + ran_ms - RAFT_TIMES_SAVE_MS);
}

// The groups that do not start in the second process keep their times, which do not advance there.
START_TEST (one_page_keeps_the_time_of_thousands_of_groups)
{
    s_disk = vfs_sim_disk_new (1, NULL);
    s_live (s_run_all);
    for (uint64_t life = 0; life < 2; life++) {
        s_live (s_recall);
        s_expect (1, STOPS_MS + life * RUNS_MS);
        for (uint32_t id = 2; id <= GROUPS; id++) {
            s_expect (id, RUNS_MS);
        }
        s_live (s_run_the_first);
    }
    vfs_sim_disk_destroy (&s_disk);
}
END_TEST

START_TEST (a_power_cut_while_times_are_saved_loses_none_and_adds_to_none)
{
    s_disk = vfs_sim_disk_new ((uint64_t) _i, NULL);
    s_live (s_run_all);
    vfs_sim_crash_at (s_disk, (uint64_t) _i);
    s_live (s_run_the_first);
    s_live (s_recall);
    ck_assert_uint_ge (s_recalled[1].base_ms, 1 + STOPS_MS);
    for (uint32_t id = 2; id <= GROUPS; id++) {
        s_expect (id, RUNS_MS);
    }
    vfs_sim_disk_destroy (&s_disk);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_times");
    TCase *facts = tcase_create ("facts");
    tcase_add_test (facts, one_page_keeps_the_time_of_thousands_of_groups);
    tcase_add_loop_test (facts, a_power_cut_while_times_are_saved_loses_none_and_adds_to_none, 1,
                         15);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
