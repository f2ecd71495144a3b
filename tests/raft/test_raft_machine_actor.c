// The machine actor among its neighbours: who goes first when one event wakes them all.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "actors/actor_system.h"
#include "actors/fiber/fiber.h"
#include "actors/fiber/fiber_backend_sim.h"
#include "actors/fiber/fiber_dispatcher.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_actor.h"
#include "tests/run_suite.h"
#include "transport/net/net_batch.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 50, WRITE = 1, TURNS_MAX = 100, READS = NET_REQUESTS_MAX };

typedef struct {
    char did[8];            // what happened, a letter each: 'w'ritten, 'a'pplied
    size_t count;           // letters
    actor_t *group;         //
    actor_t *disk;          //
    actor_t *machine_actor; //
    dt_machine_t machine;   //
    uint64_t refused;       // entry at which the machine stops; 0: none
    uint64_t applied;       // what the group was told last
    bool stopped;           // "
    uint32_t answered;      // Reads that succeeded.
    uint32_t not_ready;     // Reads that were refused with NOT_READY.
} s_world_t;

static s_world_t *s_world_of (dt_machine_t *machine)
{
    return (s_world_t *) ((char *) machine - offsetof (s_world_t, machine));
}

static void s_did (s_world_t *self, char what)
{
    ck_assert_uint_lt (self->count, sizeof self->did - 1);
    self->did[self->count++] = what;
}

// --- a machine -----------------------------------------------------------------------------------

static int s_apply (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
{
    (void) reply;
    s_did (s_world_of (self), 'a');
    return entry->index == s_world_of (self)->refused ? DT_MACHINE_STOP : 0;
}

static uint64_t s_due_ms (const dt_machine_t *self)
{
    (void) self;
    return UINT64_MAX;
}

static void s_destroy (dt_machine_t *self)
{
    (void) self; // part of the world
}

static uint64_t s_applied (const dt_machine_t *self)
{
    (void) self;
    return 1;
}

// Nothing has happened before a restore begins.
static int s_query (const dt_machine_t *self, uint16_t operation, const uint8_t *payload,
                    size_t bytes, dt_buffer_t *reply)
{
    (void) operation;
    (void) payload;
    (void) bytes;
    (void) reply;
    ck_assert_uint_eq (s_world_of ((dt_machine_t *) (uintptr_t) self)->count, 0);
    return 0;
}

static int s_restore_begin (dt_machine_t *self)
{
    s_did (s_world_of (self), 'b');
    return 0;
}

static int s_restore_feed (dt_machine_t *self, const uint8_t *data, size_t bytes)
{
    (void) data;
    (void) bytes;
    s_did (s_world_of (self), 'f');
    return 0;
}

static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *self)
{
    s_did (s_world_of (self), '(');
    return (dt_machine_snapshot_t *) self;
}

static void s_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                             bool *done)
{
    (void) bytes_max;
    (void) out;
    s_did (s_world_of ((dt_machine_t *) snapshot), 'n');
    *done = false;
}

static void s_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    s_did (s_world_of ((dt_machine_t *) *snapshot_p), ')');
    *snapshot_p = NULL;
}

static const dt_machine_ops_t s_ops = {
    .digest = s_applied,
    .snapshot_begin = s_snapshot_begin,
    .snapshot_next = s_snapshot_next,
    .snapshot_end = s_snapshot_end,
    .apply = s_apply,
    .query = s_query,
    .applied = s_applied,
    .due_ms = s_due_ms,
    .restore_begin = s_restore_begin,
    .restore_feed = s_restore_feed,
    .destroy = s_destroy,
};

// --- its neighbours ------------------------------------------------------------------------------

static void s_free (actor_message_t *message)
{
    free (message);
}

static void s_write (void *argument)
{
    s_did (argument, 'w');
}

// As the log writer does: another fiber writes.
static void s_disk_run (void *argument)
{
    s_world_t *self = argument;
    actor_message_t *message;
    while (actor_receive (self->disk, &message, FIBER_FOREVER) == 0) {
        actor_message_free (&message);
        ck_assert_ptr_nonnull (
            fiber_start (actor_group (self->disk), "flush", s_write, self, NULL));
    }
}

static void s_send_entries (s_world_t *self, uint64_t first, uint32_t count)
{
    machine_apply_t *apply = raft_machine_message_new (MACHINE_APPLY);
    apply->batch = log_batch_new (count);
    apply->batch->count = count;
    for (uint32_t i = 0; i < count; i++) {
        apply->batch->entries[i] =
            (log_entry_t){.index = first + i, .term = 1, .type = LOG_ENTRY_COMMAND};
    }
    apply->first = first;
    apply->last = first + count - 1;
    actor_answer (self->group, self->machine_actor, &apply->message);
}

static void s_count_replies (s_world_t *self, const net_replies_t *replies)
{
    for (uint32_t i = 0; i < replies->count; i++) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, replies->frames[i].frame.data, replies->frames[i].frame.bytes);
        for (protocol_reply_t reply; protocol_reply_next (&cursor, &reply) == 1;) {
            self->answered += reply.code == 0;
            self->not_ready += reply.code == -DT_ERR_NOT_READY;
        }
    }
}

static void s_hear (s_world_t *self)
{
    actor_message_t *message;
    while (actor_receive (self->group, &message, FIBER_FOREVER) == 0) {
        if (message->type == MACHINE_APPLIED) {
            self->applied = ((machine_applied_t *) message)->index;
            self->stopped = ((machine_applied_t *) message)->stopped;
        } else if (message->type == NET_REPLIES) {
            s_count_replies (self, (net_replies_t *) message);
        }
        actor_message_free (&message);
    }
}

// One event of a follower: an older entry is committed, a newer one has come.
static void s_group_run (void *argument)
{
    s_world_t *self = argument;
    fiber_yield (); // the others wait for mail by now
    s_send_entries (self, 1, 1);
    actor_message_t *write = dt_zalloc (1, sizeof *write);
    write->type = WRITE;
    write->free_fn = s_free;
    actor_answer (self->group, self->disk, write);
    s_hear (self);
}

// The group does not know yet that the machine stops in the first batch.
static void s_eager_group_run (void *argument)
{
    s_world_t *self = argument;
    s_send_entries (self, 1, 3);
    s_send_entries (self, 4, 2);
    s_hear (self);
}

// More reads than fit into a slice, and then the first piece of a snapshot.
static void s_restoring_group_run (void *argument)
{
    s_world_t *self = argument;
    const uint8_t nil = 0xc0;
    net_batch_t batch = {0};
    for (uint64_t id = 1; id <= READS; id++) {
        net_batch_add (&batch, &(net_batch_place_t){NET_READ, 1, NULL}, &(net_client_t){0},
                       &(protocol_request_t){.id = id, .operation = PROTOCOL_GET, .body = {&nil, 1}});
    }
    net_requests_t *requests = net_batch_take (&batch);
    net_batch_deinit (&batch);
    requests->net = self->group;
    requests->deadline_ns = FIBER_FOREVER;
    actor_answer (self->group, self->machine_actor, &requests->message);
    machine_restore_t *restore = raft_machine_message_new (MACHINE_RESTORE);
    restore->first = true;
    actor_answer (self->group, self->machine_actor, &restore->message);
    s_hear (self);
}

// The request for a second snapshot overtakes the last two messages about the first.
static void s_overtaking_group_run (void *argument)
{
    static const uint16_t types[] = {MACHINE_SNAPSHOT, MACHINE_SNAPSHOT, MACHINE_SNAPSHOT_NEXT,
                                     MACHINE_SNAPSHOT_END, MACHINE_SNAPSHOT_NEXT};
    s_world_t *self = argument;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        actor_message_t *message = raft_machine_message_new (types[i]);
        if (types[i] == MACHINE_SNAPSHOT) {
            ((machine_snapshot_t *) message)->meta.index = 1;
        }
        actor_answer (self->group, self->machine_actor, message);
    }
    s_hear (self);
}

static void s_run_world (s_world_t *self, const dt_env_t *env, uint64_t seed, fiber_fn *group_run)
{
    fiber_backend_sim_t *backend = fiber_backend_sim_new (seed, true);
    fiber_dispatcher_t *dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "node", .backend = fiber_backend_sim_base (backend), .env = env});
    actor_system_t *system = actor_system_new (env);
    actor_host_t *host = actor_system_add_local (system, dispatcher);
    self->machine.ops = &s_ops;
    self->group =
        actor_new (host, &(actor_options_t){.name = "group", .run = group_run, .argument = self});
    self->disk =
        actor_new (host, &(actor_options_t){.name = "disk", .run = s_disk_run, .argument = self});
    raft_machine_host_t *machine = raft_machine_host_new (
        host, &(raft_machine_host_options_t){.name = "machine", .machine = &self->machine});
    self->machine_actor = raft_machine_host_actor (machine);
    raft_machine_host_connect (machine, self->group, self->group, NULL);
    actor_system_start (system);
    for (int turns = 0; self->count < 2; turns++) {
        ck_assert_int_lt (turns, TURNS_MAX);
        fiber_dispatcher_turn (dispatcher, 0);
    }
    for (int turns = 0; turns < 10; turns++) { // nothing more happens
        fiber_dispatcher_turn (dispatcher, 0);
    }
    fiber_dispatcher_request_stop (dispatcher);
    while (fiber_dispatcher_turn (dispatcher, FIBER_FOREVER)) {
    }
    actor_system_join (system);
    raft_machine_host_destroy (&machine);
    actor_system_destroy (&system);
    fiber_dispatcher_destroy (&dispatcher);
    fiber_backend_sim_destroy (&backend);
}

START_TEST (follower_writes_before_it_applies)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        s_world_t world = {0};
        s_run_world (&world, &env, seed, s_group_run);
        ck_assert_msg (strcmp (world.did, "wa") == 0, "seed %lu: %s", seed, world.did);
    }
}
END_TEST

START_TEST (machine_that_stopped_at_an_entry_takes_none_behind_it)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    s_world_t world = {.refused = 2};
    s_run_world (&world, &env, 1, s_eager_group_run);
    ck_assert_str_eq (world.did, "aa");
    ck_assert_uint_eq (world.applied, 1);
    ck_assert (world.stopped);
}
END_TEST

START_TEST (deferred_reads_never_see_a_state_that_is_being_restored)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    s_world_t world = {0};
    s_run_world (&world, &env, 1, s_restoring_group_run);
    ck_assert_str_eq (world.did, "bf");
    ck_assert_uint_gt (world.not_ready, 0);
    ck_assert_uint_eq (world.answered + world.not_ready, READS);
}
END_TEST

START_TEST (a_snapshot_may_overtake_the_end_of_the_one_before)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    s_world_t world = {0};
    s_run_world (&world, &env, 1, s_overtaking_group_run);
    ck_assert_str_eq (world.did, "()(n)");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_machine_actor");
    TCase *facts = tcase_create ("facts");
    tcase_add_test (facts, follower_writes_before_it_applies);
    tcase_add_test (facts, machine_that_stopped_at_an_entry_takes_none_behind_it);
    tcase_add_test (facts, deferred_reads_never_see_a_state_that_is_being_restored);
    tcase_add_test (facts, a_snapshot_may_overtake_the_end_of_the_one_before);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
