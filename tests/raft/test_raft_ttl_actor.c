// The ttl actor in simulated time: which groups it asks for a CLOCK entry, and when.

#include <check.h>

#include "actors/actor_host.h"
#include "actors/actor_system.h"
#include "actors/fiber/fiber_backend_sim.h"
#include "base/dt_env_posix.h"
#include "raft/ttl/raft_ttl_actor.h"
#include "tests/run_suite.h"

enum { GROUPS = 200, MS = 1000 * 1000 };

typedef struct {
    actor_t *actor;
    int asked;        // How often the ttl actor has asked this group.
    int64_t asked_ms; // When it did so last, counted from the start of the test.
} s_group_t;

static s_group_t s_groups[GROUPS];
static raft_ttl_t *s_ttl;
static int64_t s_start_ns;

static int64_t s_now_ns (const dt_env_t *env)
{
    return fiber_backend_sim_now_ns (env->context);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return s_now_ns (env) / MS;
}

// Ids in no particular order, so that the actor has to sort them.
static uint32_t s_id (int group)
{
    return (uint32_t) (group * 7919 % 1009 + 1);
}

static void s_group_run (void *argument)
{
    s_group_t *self = argument;
    actor_message_t *message;
    while (actor_receive (self->actor, &message, FIBER_FOREVER) == 0) {
        ck_assert_int_eq (message->type, RAFT_TTL_DUE);
        self->asked++;
        self->asked_ms = (fiber_now_ns () - s_start_ns) / MS;
        actor_message_free (&message);
    }
}

static void s_send (int group, int64_t due_ms)
{
    raft_ttl_send_deadline (s_groups[group].actor, raft_ttl_actor (s_ttl), s_id (group),
                            s_start_ns + due_ms * MS);
}

static void s_wait_until (int64_t ms)
{
    ck_assert_int_eq (fiber_sleep_until (s_start_ns + ms * MS), 0);
}

static void s_run (fiber_fn *script)
{
    fiber_backend_sim_t *backend = fiber_backend_sim_new (1, true);
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    env.now_ns = s_now_ns;
    env.wall_ms = s_wall_ms;
    env.context = backend;
    s_start_ns = s_now_ns (&env);
    fiber_dispatcher_t *dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "node", .backend = fiber_backend_sim_base (backend), .env = &env});
    actor_system_t *system = actor_system_new (&env);
    actor_host_t *host = actor_system_add_local (system, dispatcher);
    s_ttl = raft_ttl_new (host, "ttl");
    for (int i = 0; i < GROUPS; i++) {
        const actor_options_t options = {
            .name = "raft", .run = s_group_run, .argument = &s_groups[i]};
        s_groups[i] = (s_group_t){.actor = actor_new (host, &options)};
        raft_ttl_add_group (s_ttl, s_id (i), s_groups[i].actor);
    }
    actor_new (host, &(actor_options_t){.name = "script", .run = script});
    actor_system_start (system);
    while (s_now_ns (&env) < s_start_ns + INT64_C (1000) * MS) {
        fiber_dispatcher_turn (dispatcher, s_start_ns + INT64_C (1000) * MS);
    }
    fiber_dispatcher_request_stop (dispatcher);
    while (fiber_dispatcher_turn (dispatcher, FIBER_FOREVER)) {
    }
    actor_system_join (system);
    raft_ttl_destroy (&s_ttl);
    actor_system_destroy (&system);
    fiber_dispatcher_destroy (&dispatcher);
    fiber_backend_sim_destroy (&backend);
}

static void s_expect (int group, int asked, int64_t asked_ms)
{
    ck_assert_int_eq (s_groups[group].asked, asked);
    ck_assert_int_eq (s_groups[group].asked_ms, asked_ms);
}

static void s_every_second_group (void *argument)
{
    (void) argument;
    for (int i = 0; i < GROUPS; i += 2) {
        s_send (i, 900 - i);
    }
}

START_TEST (each_group_is_asked_once_at_its_own_deadline)
{
    s_run (s_every_second_group);
    for (int i = 0; i < GROUPS; i += 2) {
        s_expect (i, 1, 900 - i);
        s_expect (i + 1, 0, 0);
    }
}
END_TEST

static void s_two_deadlines (void *argument)
{
    (void) argument;
    s_send (0, 500);
    s_send (1, 100);
    s_wait_until (50);
    s_send (0, 100);
    s_send (1, 500);
    s_send (2, 10);
}

START_TEST (earliest_deadline_counts_even_if_it_has_passed)
{
    s_run (s_two_deadlines);
    s_expect (0, 1, 100);
    s_expect (1, 1, 100);
    s_expect (2, 1, 50);
}
END_TEST

static void s_removals (void *argument)
{
    (void) argument;
    for (int i = 0; i < 3; i++) {
        s_send (i, 100);
    }
    s_wait_until (50);
    s_send (3, 100); // It is still on its way when the group is removed.
    raft_ttl_remove_group (s_ttl, s_id (3));
    raft_ttl_remove_group (s_ttl, s_id (0));
    raft_ttl_remove_group (s_ttl, s_id (1));
    raft_ttl_add_group (s_ttl, s_id (1), s_groups[1].actor);
    s_send (1, 200);
}

START_TEST (removed_group_loses_its_deadline_and_can_return)
{
    s_run (s_removals);
    s_expect (0, 0, 0);
    s_expect (1, 1, 200);
    s_expect (2, 1, 100);
    s_expect (3, 0, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_ttl_actor");
    TCase *facts = tcase_create ("facts");
    tcase_add_test (facts, each_group_is_asked_once_at_its_own_deadline);
    tcase_add_test (facts, earliest_deadline_counts_even_if_it_has_passed);
    tcase_add_test (facts, removed_group_loses_its_deadline_and_can_return);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
