#include "tests/sim/sim_cluster_internal.h"
#include "tests/sim/sim_shrink.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "tests/lin/lin_judge.h"

#define MS SIM_CLUSTER_MS

#define REST_WITHIN_NS MS (60000)

enum { MEMORY_MAX = 32 * 1024 }; // where it ends

enum { STUCK_STEPS = 3000000, JUDGE_STEPS_MAX = 2000000, TIDY_ROUNDS = 25 };

// Milliseconds.
enum { EXPIRES_SOON_MS = 8000, EXPIRES_LATE_MS = 2000, HANDOVERS = 3 };

const char *sim_cluster_fault_name (sim_cluster_fault_t fault)
{
#define FAULT_NAME(name) #name,
    static const char *const names[] = {SIM_CLUSTER_FAULT_TABLE (FAULT_NAME)};
#undef FAULT_NAME
    return names[fault];
}

int64_t sim_cluster_now_ns (const sim_cluster_t *self)
{
    return fiber_backend_sim_now_ns (self->world);
}

void sim_cluster_event (sim_cluster_t *self, uint64_t word)
{
    self->trace = dt_hash_mix (self->trace * 0x9e3779b97f4a7c15ULL + word + 1);
    dt_buffer_append (self->events, &self->trace, sizeof self->trace);
}

const char *sim_cluster_failure (const sim_cluster_t *self)
{
    const char *failure = NULL;
    for (uint32_t i = 0; i < self->groups_count && !failure; i++) {
        failure = sim_check_failure (self->groups[i].check);
    }
    return failure;
}

void sim_cluster_say (const sim_cluster_t *self, const char *format, ...)
{
    if (!self->verbose) {
        return;
    }
    va_list arguments;
    va_start (arguments, format);
    fprintf (stderr, "%10.3f --- ", (double) sim_cluster_now_ns (self) / 1e9);
    vfprintf (stderr, format, arguments);
    fputc ('\n', stderr);
    va_end (arguments);
}

void sim_cluster_send (const sim_cluster_node_t *node, uint32_t client,
                       const protocol_request_t *request)
{
    if (sim_cluster_node_up (node)) {
        sim_wire_send (sim_node_port (node->node), client, request);
    }
}

uint32_t sim_cluster_any (dt_random_t *random, uint32_t nodes)
{
    if (nodes == 0) {
        return 0;
    }
    uint64_t skip = dt_random_below (random, (uint64_t) __builtin_popcount (nodes));
    for (; skip > 0; skip--) {
        nodes &= nodes - 1;
    }
    return (uint32_t) __builtin_ctz (nodes);
}

// --- steps ---------------------------------------------------------------------------------------

// What the operator was answered; it looks at the groups itself before it goes on.
static void s_note_operation (sim_cluster_t *self, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    protocol_reply_t reply;
    while (protocol_reply_next (&cursor, &reply) == 1) {
        self->totals->operations++;
        self->totals->operations_done += reply.code == 0;
        if (self->verbose) {
            fprintf (stderr, "%10.3f --- operator: code %u %.*s\n",
                     (double) sim_cluster_now_ns (self) / 1e9, reply.code,
                     (int) reply.message.bytes, (const char *) reply.message.data);
        }
    }
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    sim_cluster_t *self = argument;
    sim_cluster_event (self, dt_hash64 (data, bytes, client));
    sim_cluster_event (self, (uint64_t) sim_cluster_now_ns (self));
    if (client == SIM_CLUSTER_DIRECTOR) {
        msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
        for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
            self->director->take (self->director->self, &reply);
        }
        return;
    }
    if (client == SIM_CLUSTER_GUEST) {
        sim_cluster_guest_take (self, data, bytes);
        return;
    }
    sim_cluster_group_t *group = &self->groups[client / SIM_CLUSTER_NUMBERS];
    if (client % SIM_CLUSTER_NUMBERS == SIM_CLUSTER_SETTINGS) {
        sim_cluster_settings_take (self, group, data, bytes);
        return;
    }
    if (client % SIM_CLUSTER_NUMBERS == SIM_CLUSTER_OPERATOR) {
        s_note_operation (self, data, bytes);
    }
    sim_clients_take (group->clients, client, data, bytes);
    sim_registers_take (group->registers, sim_cluster_now_ns (self), client, data, bytes);
    sim_watchers_take (group->watchers, sim_cluster_now_ns (self), client, data, bytes);
}

// Clients of a group stand still now and then, so that it can fall asleep.
static bool s_is_quiet (sim_cluster_t *self, sim_cluster_group_t *group, int64_t now_ns)
{
    if (self->options.sleep_after_ms == 0 || self->calm) {
        return false;
    }
    if (now_ns >= group->quiet_until_ns) {
        group->quiet_from_ns = now_ns + (int64_t) dt_random_between (&self->rest, 0, MS (4000));
        group->quiet_until_ns =
            group->quiet_from_ns + (int64_t) dt_random_between (&self->rest, 0, MS (6000));
    }
    return now_ns >= group->quiet_from_ns;
}

static void s_act (sim_cluster_t *self)
{
    if (self->has_no_clients) {
        return;
    }
    sim_port_t *ports[SIM_CLUSTER_NODES_MAX];
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        bool up = sim_cluster_node_up (&self->nodes[i]);
        ports[i] = up ? sim_node_port (self->nodes[i].node) : NULL;
    }
    int64_t now_ns = sim_cluster_now_ns (self);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        if (!self->groups[i].is_gone && !s_is_quiet (self, &self->groups[i], now_ns)) {
            sim_clients_act (self->groups[i].clients, now_ns, ports, self->nodes_count);
            sim_registers_act (self->groups[i].registers, now_ns, ports, self->nodes_count);
            sim_watchers_act (self->groups[i].watchers, now_ns, ports, self->nodes_count);
        }
    }
}

static int64_t s_earlier (int64_t one, int64_t other)
{
    return one < other ? one : other;
}

// When something happens next.
static int64_t s_next_ns (const sim_cluster_t *self, int64_t until_ns)
{
    int64_t next_ns = s_earlier (until_ns, fiber_backend_sim_next_ns (self->world));
    next_ns = s_earlier (next_ns, self->director_ns);
    next_ns = self->calm ? next_ns : s_earlier (next_ns, self->next_fault_ns);
    next_ns = self->calm ? next_ns : s_earlier (next_ns, self->guest.next_ns);
    next_ns = self->calm ? next_ns : s_earlier (next_ns, self->settings.next_ns);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        const sim_cluster_group_t *group = &self->groups[i];
        if (group->is_gone || self->has_no_clients) {
            continue;
        }
        int64_t clients_ns = s_earlier (sim_clients_next_ns (group->clients),
                                        sim_registers_next_ns (group->registers));
        clients_ns = s_earlier (clients_ns, sim_watchers_next_ns (group->watchers));
        bool quiet =
            !self->calm && clients_ns >= group->quiet_from_ns && clients_ns < group->quiet_until_ns;
        next_ns = s_earlier (next_ns, quiet ? group->quiet_until_ns : clients_ns);
    }
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        next_ns = s_earlier (next_ns, sim_cluster_node_next_ns (&self->nodes[i]));
    }
    return next_ns;
}

static void s_step (sim_cluster_t *self, int64_t until_ns)
{
    fiber_backend_t *base = fiber_backend_sim_base (self->world);
    base->ops->wait (base, s_next_ns (self, until_ns));
    if (!self->calm && self->next_fault_ns <= sim_cluster_now_ns (self)) {
        bool happens = sim_shrink_happens (&self->faults);
        self->next_fault_ns =
            sim_cluster_now_ns (self) + 1 +
            (int64_t) dt_random_below (&self->faults, 2 * (uint64_t) self->mean_fault_ns);
        if (happens) {
            sim_cluster_break (self);
        }
    }
    s_act (self);
    sim_cluster_guest_act (self);
    sim_cluster_settings_act (self);
    if (self->director_ns <= sim_cluster_now_ns (self)) {
        self->director_ns = self->director->act (self->director->self);
    }
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        if (sim_cluster_node_due (&self->nodes[i])) {
            sim_cluster_node_step (&self->nodes[i]);
        }
    }
}

void sim_cluster_pass (sim_cluster_t *self, int64_t ns)
{
    int64_t until_ns = sim_cluster_now_ns (self) + ns;
    int64_t last_ns = -1;
    for (uint32_t steps = 0; sim_cluster_now_ns (self) < until_ns;) {
        if (sim_cluster_failure (self)) {
            return;
        }
        s_step (self, until_ns);
        steps = sim_cluster_now_ns (self) == last_ns ? steps + 1 : 0;
        last_ns = sim_cluster_now_ns (self);
        if (steps > STUCK_STEPS) {
            sim_check_fail (self->groups[0].check, "a node is busy and time stands still");
        }
    }
}

void sim_cluster_storm_begin (sim_cluster_t *self)
{
    self->calm = false;
    self->director_ns = sim_cluster_now_ns (self);
    self->next_fault_ns = self->director_ns + self->mean_fault_ns;
}

void sim_cluster_storm_end (sim_cluster_t *self)
{
    sim_cluster_say (self, "the faults stop");
    self->calm = true;
    sim_cluster_mend (self);
}

void sim_cluster_storm (sim_cluster_t *self, int64_t ns)
{
    sim_cluster_storm_begin (self);
    sim_cluster_pass (self, ns);
    sim_cluster_storm_end (self);
}

// --- the end of a run ----------------------------------------------------------------------------

const raft_core_t *sim_cluster_leader (const sim_cluster_t *self, uint32_t group_id,
                                       raft_status_t *status)
{
    const raft_core_t *leader = NULL;
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        const raft_core_t *core = sim_cluster_node_core (&self->nodes[i], group_id);
        raft_status_t other;
        if (!core) {
            continue;
        }
        raft_core_status (core, &other);
        if (other.role == RAFT_LEADER && other.ready &&
            (!leader || other.hard_state.term > status->hard_state.term)) {
            leader = core;
            *status = other;
        }
    }
    return leader;
}

// All members of a group's configuration have all its entries.
static bool s_group_rests (const sim_cluster_t *self, const sim_cluster_group_t *group)
{
    if (group->is_gone) {
        return true;
    }
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (self, group->id, &status);
    if (!leader || status.applied != status.last || sim_clients_outstanding (group->clients) > 0 ||
        !sim_registers_finished (group->registers) || !sim_watchers_finished (group->watchers)) {
        return false;
    }
    const raft_config_t *config = &raft_core_config (leader)->config;
    if (!sim_cluster_members_tidy (self, config)) {
        return false;
    }
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        const sim_cluster_node_t *node = &self->nodes[i];
        if (raft_config_is_member (config, node->id) &&
            (!sim_cluster_node_core (node, group->id) ||
             dtkv_store_applied_index (sim_node_store (node->node, group->id)) != status.last)) {
            return false;
        }
    }
    return true;
}

static bool s_rests (const sim_cluster_t *self)
{
    for (uint32_t i = 0; i < self->groups_count; i++) {
        if (!s_group_rests (self, &self->groups[i])) {
            return false;
        }
    }
    return sim_cluster_guest_missed (self) == 0 && sim_cluster_guest_works (self);
}

static void s_compare_stores (sim_cluster_t *self, sim_cluster_group_t *group)
{
    raft_status_t status;
    const raft_config_t *config =
        &raft_core_config (sim_cluster_leader (self, group->id, &status))->config;
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        if (raft_config_is_member (config, self->nodes[i].id)) {
            sim_check_whole (group->check, sim_node_store (self->nodes[i].node, group->id));
        }
    }
}

void sim_cluster_judge (sim_cluster_t *self, const lin_history_t *history, const char *name)
{
    lin_wgl_limits_t limits;
    lin_wgl_limits_init (&limits);
    limits.steps_max = JUDGE_STEPS_MAX;
    lin_judge_t judge = lin_judge (history, &limits);
    self->totals->judged += history->count;
    self->totals->undecided += judge.verdict == LIN_UNDECIDED;
    if (judge.verdict == LIN_BAD) {
        sim_check_fail (self->groups[0].check, "%s: what clients were told is not linearizable%s%s",
                        name, judge.index.why ? ": " : "",
                        judge.index.why ? judge.index.why : "");
        if (self->verbose) {
            lin_judge_print (&judge, history, name, &limits, stderr);
        }
    }
}

static void s_say_what_lacks (sim_cluster_t *self, const sim_cluster_group_t *group)
{
    raft_status_t status;
    if (s_group_rests (self, group)) {
        return;
    }
    if (!sim_cluster_leader (self, group->id, &status)) {
        sim_check_fail (group->check, "group %u has no leader %d s after the last fault", group->id,
                        (int) (REST_WITHIN_NS / MS (1000)));
    } else if (sim_clients_outstanding (group->clients) > 0) {
        sim_check_fail (group->check,
                        "%u requests to group %u have no outcome %d s after the last fault",
                        sim_clients_outstanding (group->clients), group->id,
                        (int) (REST_WITHIN_NS / MS (1000)));
    } else if (!sim_registers_finished (group->registers)) {
        sim_check_fail (group->check,
                        "group %u does not answer all reads %d s after the last fault", group->id,
                        (int) (REST_WITHIN_NS / MS (1000)));
    } else if (!sim_watchers_finished (group->watchers)) {
        sim_check_fail (group->check,
                        "a watcher of group %u was not told everything %d s after the last fault",
                        group->id, (int) (REST_WITHIN_NS / MS (1000)));
    } else {
        sim_check_fail (group->check,
                        "not all members of group %u have its entries %d s after the last fault",
                        group->id, (int) (REST_WITHIN_NS / MS (1000)));
    }
}

static void s_await_rest (sim_cluster_t *self)
{
    int64_t begin_ns = sim_cluster_now_ns (self);
    uint32_t rounds = 0;
    while (!sim_cluster_failure (self) && !s_rests (self) &&
           sim_cluster_now_ns (self) < begin_ns + REST_WITHIN_NS) {
        for (uint32_t i = 0; i < self->groups_count && rounds % TIDY_ROUNDS == 0; i++) {
            sim_cluster_change_members (self, &self->groups[i], true);
        }
        rounds++;
        sim_cluster_pass (self, MS (20));
    }
    int64_t took_ns = sim_cluster_now_ns (self) - begin_ns;
    if (took_ns > self->totals->slowest_ns) {
        self->totals->slowest_ns = took_ns;
    }
    for (uint32_t i = 0; i < self->groups_count && !sim_cluster_failure (self); i++) {
        s_say_what_lacks (self, &self->groups[i]);
    }
    uint32_t missed = sim_cluster_guest_missed (self);
    if (missed && !sim_cluster_failure (self)) {
        sim_check_fail (self->groups[0].check, "node %u has lost a group that had come to it",
                        missed);
    } else if (!sim_cluster_guest_works (self) && !sim_cluster_failure (self)) {
        sim_check_fail (self->groups[0].check,
                        "a group that came to all its members does not work %d s after the last "
                        "fault",
                        (int) (REST_WITHIN_NS / MS (1000)));
    }
    for (uint32_t i = 0; i < self->groups_count && !sim_cluster_failure (self); i++) {
        if (!self->groups[i].is_gone) {
            s_compare_stores (self, &self->groups[i]);
            sim_cluster_settings_judge (self, &self->groups[i]);
        }
    }
}

// The store of the node that leads a group; NULL: none does.
static const dtkv_store_t *s_leading_store (const sim_cluster_t *self,
                                            const sim_cluster_group_t *group)
{
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (self, group->id, &status);
    for (uint32_t i = 0; leader && i < self->nodes_count; i++) {
        if (sim_cluster_node_core (&self->nodes[i], group->id) == leader) {
            return sim_node_store (self->nodes[i].node, group->id);
        }
    }
    return NULL;
}

// What is to end soon has ended soon after, even if nobody uses the group and, in half of
// the seeds, its leaders change.
static void s_await_expiry (sim_cluster_t *self, sim_cluster_group_t *group)
{
    const dtkv_store_t *store = s_leading_store (self, group);
    uint64_t due_ms = store ? dtkv_store_due_ms (store) : UINT64_MAX;
    uint64_t time_ms = store ? dtkv_store_cluster_time_ms (store) : 0;
    if (due_ms > time_ms + EXPIRES_SOON_MS) {
        return;
    }
    uint64_t left_ms = due_ms > time_ms ? due_ms - time_ms : 0;
    for (int i = 0; i < HANDOVERS; i++) {
        sim_cluster_pass (self, MS ((int64_t) left_ms) / HANDOVERS);
        if (self->seed % 2 == 0) {
            sim_cluster_hand_over (self, group);
        }
    }
    sim_cluster_pass (self, MS (EXPIRES_LATE_MS));
    store = s_leading_store (self, group);
    if (store && dtkv_store_due_ms (store) == due_ms) {
        sim_check_fail (group->check, "group %u: what ends at %llu is there %d ms later", group->id,
                        (unsigned long long) due_ms, EXPIRES_LATE_MS);
    }
}

static void s_await_quiet (sim_cluster_t *self)
{
    int64_t until_ns = sim_cluster_now_ns (self) + sim_cluster_left_patience_ns ();
    while (!sim_cluster_failure (self) && sim_cluster_left_restless (self) &&
           sim_cluster_now_ns (self) < until_ns) {
        sim_cluster_pass (self, MS (500));
    }
    uint32_t id = sim_cluster_left_restless (self);
    if (id && !sim_cluster_failure (self)) {
        sim_check_fail (self->groups[0].check,
                        "node %u still asks for votes in a group in which it has no part", id);
    }
}

void sim_cluster_come_to_rest (sim_cluster_t *self)
{
    self->calm = true;
    sim_cluster_mend (self);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        sim_clients_finish (self->groups[i].clients);
        sim_registers_finish (self->groups[i].registers);
        sim_watchers_finish (self->groups[i].watchers);
    }
    s_await_rest (self);
    for (uint32_t i = 0; i < self->groups_count && !sim_cluster_failure (self); i++) {
        char name[32];
        snprintf (name, sizeof name, "group %u", self->groups[i].id);
        sim_cluster_judge (self, sim_registers_history (self->groups[i].registers), name);
    }
    for (uint32_t i = 0; i < self->groups_count && !sim_cluster_failure (self); i++) {
        s_await_expiry (self, &self->groups[i]);
    }
    s_await_quiet (self);
}

// --- a run ---------------------------------------------------------------------------------------

static void s_init_config (raft_config_t *config, uint32_t members)
{
    for (uint32_t id = 1; id <= members; id++) {
        sim_lan_list (config, &config->voters, id);
    }
}

static int64_t s_world_ns (const void *cluster)
{
    return sim_cluster_now_ns (cluster);
}

void sim_cluster_add_group (sim_cluster_t *self, dt_random_t *swarm)
{
    dt_assert (self->groups_count < SIM_CLUSTER_GROUPS_MAX);
    uint32_t id = ++self->groups_count;
    sim_cluster_group_t *group = &self->groups[id - 1];
    group->id = id;
    group->check = sim_check_new (&self->options.store, SIM_CLUSTER_NODES_MAX, s_world_ns, self);
    group->replicas = sim_cluster_check_new (group->check);
    self->options.groups[id - 1] =
        (sim_node_group_t){.group_id = id, .wrap = sim_check_wrap, .wrap_argument = group->check};
    self->options.groups_count = id;
    group->clients = sim_clients_new (&(sim_clients_options_t){
        .seed = dt_random_next (swarm),
        .check = group->check,
        .group = id,
        .first_number = (id - 1) * SIM_CLUSTER_NUMBERS,
        .count = (uint32_t) dt_random_between (swarm, 1, 4),
        .window = (uint32_t) dt_random_between (swarm, 1, 8),
        .names = (uint32_t) dt_random_between (swarm, 2, 8),
        .value_max = (uint32_t) dt_random_between (swarm, 16, 4000),
        .session_ppm = (uint32_t) dt_random_below (swarm, 1000000),
        .lost_ppm = (uint32_t) dt_random_below (swarm, 100000),
        .duplicate_ppm = (uint32_t) dt_random_below (swarm, 100000),
        .garbage_ppm = (uint32_t) dt_random_below (swarm, 20000),
        .snapshot_ppm = (uint32_t) dt_random_below (swarm, 20000),
        .quotas = self->seed % 16 == 11,
        .mounts = self->has_mounts,
        .pause_ns = (int64_t) dt_random_between (swarm, MS (10), MS (200)) * self->slowdown,
    });
    group->registers = sim_registers_new (&(sim_registers_options_t){
        .seed = dt_random_next (swarm),
        .check = group->check,
        .group = id,
        .first_number = (id - 1) * SIM_CLUSTER_NUMBERS + SIM_CLUSTER_REGISTERS,
        .count = (uint32_t) dt_random_between (swarm, 2, 5),
        .keys = (uint32_t) dt_random_between (swarm, 1, 4),
        .pause_ns = (int64_t) dt_random_between (swarm, MS (10), MS (200)) * self->slowdown,
    });
    sim_watchers_options_t watchers = self->watchers;
    watchers.seed += id;
    watchers.pause_ns *= self->slowdown;
    watchers.check = group->check;
    watchers.group = id;
    watchers.mounts = self->has_mounts;
    watchers.first_number = (id - 1) * SIM_CLUSTER_NUMBERS + SIM_CLUSTER_WATCHERS;
    group->watchers = sim_watchers_new (&watchers);
}

// What nodes tell each other, before anything becomes of it.
static void s_on_frame (void *argument, uint32_t from, uint32_t to, const uint8_t *data,
                        size_t bytes)
{
    sim_cluster_t *self = argument;
    peer_frame_t frame;
    peer_part_t part;
    if (peer_frame_read (&frame, data, bytes) != 0) {
        sim_check_fail (self->groups[0].check, "node %u sends a malformed frame", from);
        return;
    }
    while (peer_frame_next (&frame, &part) == 1) {
        if (part.group != 0 && part.group <= self->groups_count) {
            sim_cluster_check_told (self->groups[part.group - 1].replicas, from, to, &part);
        }
        sim_cluster_left_told (self, from, &part);
        if (self->director && self->director->told) {
            self->director->told (self->director->self, from, to, &part);
        }
    }
}

void sim_cluster_draw_options (sim_cluster_t *self, uint32_t members, dt_random_t *swarm)
{
    s_init_config (&self->config, members);
    s_init_config (&self->contacts, SIM_CLUSTER_NODES_MAX);
    dtkv_store_options_t store = {
        .limits = DTKV_LIMITS_DEFAULT,
        .hash_seed = dt_random_next (&self->entropy),
    };
    store.limits.session_replies_max = (uint32_t) dt_random_between (swarm, 4, 64);
    if (self->seed % 23 == 22) { // The shares of kept replies are often used up.
        store.limits.session_all_bytes_max = 2048;
    }
    self->watchers = sim_watchers_draw (self->seed, &store);
    self->options = (sim_node_options_t){
        .reply = s_on_reply,
        .reply_argument = self,
        .tell_level = sim_check_tell_level,
        .feed = sim_check_feed,
        .segment_bytes = (uint32_t) dt_random_between (swarm, 1, 4) * 64 * 1024,
        .snapshot_after_bytes = dt_random_between (swarm, 16, 256) * 1024,
        .open_files_max = self->seed % 5 == 0 ? 1 + (uint32_t) (self->seed / 5 % 8) : 0,
        .writes_gather = self->seed % 2 == 0,
        .uses_journal = sim_seed_uses_journal (self->seed),
        .catch_up_rate = self->seed % 3 == 0 ? 256 * 1024 : 0,
        .replica_reads_min = self->seed % 2, // 1: whoever is read at all wants a lease
        .reserve_bytes = self->seed % 7 == 1 ? 256 * 1024 : 0,
        .memory_max = self->seed % 7 == 2 ? MEMORY_MAX : 0,
        .in_flight_max = dt_random_between (swarm, 4, 100),
        .store = store,
        .election_timeout_ms = (uint32_t) dt_random_between (swarm, 100, 1000),
        .net = self->net,
    };
    // Most seeds of campaigns, which count from the time. The seeds that are kept run as they were found.
    if (self->seed >= UINT64_C (1799100000000000) && self->seed % 4 != 0) {
        self->options.past_age_ms = 1000 * (1 + self->seed % 31);
        self->options.past_bytes_max = self->seed % 4 == 1 ? 0 : 512 * 1024;
    }
}

// Half of the clusters have groups that sleep, some of them more groups.
static void s_let_sleep (sim_cluster_t *self)
{
    if (dt_random_chance (&self->rest, 1, 2)) {
        self->options.sleep_after_ms = (uint32_t) dt_random_between (&self->rest, 50, 1000);
        uint32_t more = (uint32_t) dt_random_below (&self->rest, SIM_CLUSTER_GROUPS_MAX - 1);
        more = dt_random_chance (&self->rest, 1, 2) ? more : 0;
        for (; more > 0; more--) {
            sim_cluster_add_group (self, &self->rest);
        }
    }
}

sim_cluster_t *sim_cluster_new (uint64_t seed, bool verbose, dt_buffer_t *events,
                                sim_cluster_totals_t *totals)
{
    sim_cluster_t *self = dt_zalloc (1, sizeof *self);
    self->seed = seed;
    self->verbose = verbose;
    self->events = events;
    self->totals = totals;
    self->slowdown = 1;
    self->has_mounts = seed % 15 == 9;
    self->director_ns = self->guest.next_ns = self->settings.next_ns = INT64_MAX;
    dt_random_init_stream (&self->guest.random, self->seed, "guest");
    dt_random_init_stream (&self->rest, self->seed, "rest");
    dt_random_init_stream (&self->clock, self->seed, "clock");
    dt_random_init_stream (&self->disk_time, self->seed, "disk");
    dt_random_init_stream (&self->faults, self->seed, "faults");
    dt_random_init_stream (&self->entropy, self->seed, "entropy");
    dt_random_t sched;
    dt_random_init_stream (&sched, self->seed, "sched");
    self->world = fiber_backend_sim_new (dt_random_next (&sched), true);
    self->net = sim_net_new (self->world, self->seed);
    if (self->seed % 3 == 1) {
        sim_net_encrypt (self->net);
    }
    sim_net_watch (self->net, s_on_frame, self);
    return self;
}

static void s_init (sim_cluster_t *self, dt_random_t *swarm)
{
    uint32_t members = 3 + 2 * (uint32_t) dt_random_below (swarm, 2);
    self->nodes_count = members + (uint32_t) dt_random_below (swarm, 3);
    sim_cluster_draw_options (self, members, swarm);
    for (uint64_t count = dt_random_between (swarm, 1, 2); count > 0; count--) {
        sim_cluster_add_group (self, swarm);
    }
    s_let_sleep (self);
    sim_cluster_guest_init (self);
    sim_cluster_settings_init (self);
    for (uint32_t id = 1; id <= self->nodes_count; id++) {
        sim_cluster_node_init (self, id, id > members);
    }
    sim_cluster_draw_faults (self, swarm);
}

static void s_add_counters (sim_cluster_t *self)
{
    sim_cluster_totals_t *totals = self->totals;
    for (uint32_t g = 0; g < self->groups_count; g++) {
        sim_cluster_group_t *group = &self->groups[g];
        totals->applied += sim_check_applied (group->check);
        totals->leaders += sim_cluster_check_leaders (group->replicas);
        sim_watchers_add_counters (group->watchers, &totals->watchers);
        totals->sleeps += sim_cluster_check_sleeps (group->replicas);
        totals->readers += sim_cluster_check_reads (group->replicas);
        const sim_clients_counters_t *counters = sim_clients_counters (group->clients);
        uint64_t *sums = (uint64_t *) &totals->clients;
        for (size_t i = 0; i < sizeof *counters / sizeof *sums; i++) {
            sums[i] += ((const uint64_t *) counters)[i];
        }
    }
    for (int i = 0; i < SIM_NET_FAULTS; i++) {
        totals->net_faults[i] += sim_net_counters (self->net)->faults[i];
    }
}

void sim_cluster_destroy (sim_cluster_t **self_p, sim_result_t *result)
{
    sim_cluster_t *self = *self_p;
    *self_p = NULL;
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        sim_cluster_event (self, vfs_sim_digest (self->nodes[i].disk));
        self->totals->faults[SIM_CLUSTER_FAULT_stall] +=
            vfs_sim_counters (self->nodes[i].disk)->stalls;
        sim_cluster_node_deinit (&self->nodes[i]);
    }
    sim_cluster_event (self, fiber_backend_sim_trace (self->world));
    const char *failure = sim_cluster_failure (self);
    snprintf (result->failure, sizeof result->failure, "%s", failure ? failure : "");
    result->trace = self->trace;
    result->virtual_ns = sim_cluster_now_ns (self);
    s_add_counters (self);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        sim_clients_destroy (&self->groups[i].clients);
        sim_registers_destroy (&self->groups[i].registers);
        sim_watchers_destroy (&self->groups[i].watchers);
        sim_cluster_check_destroy (&self->groups[i].replicas);
        sim_check_destroy (&self->groups[i].check);
    }
    sim_net_destroy (&self->net);
    fiber_backend_sim_destroy (&self->world);
    free (self);
}

void sim_cluster_run (uint64_t seed, bool verbose, dt_buffer_t *events,
                      void *totals, sim_result_t *result)
{
    sim_cluster_t *self = sim_cluster_new (seed, verbose, events, totals);
    dt_random_t swarm;
    dt_random_init_stream (&swarm, seed, "swarm");
    s_init (self, &swarm);
    self->next_fault_ns = sim_cluster_now_ns (self) + self->mean_fault_ns;
    sim_cluster_pass (self, (int64_t) dt_random_between (&swarm, MS (2000), MS (20000)));
    if (!sim_cluster_failure (self)) {
        sim_cluster_come_to_rest (self);
    }
    if (!sim_cluster_failure (self) && sim_cluster_rot (self)) {
        s_await_rest (self);
    }
    sim_cluster_destroy (&self, result);
}
