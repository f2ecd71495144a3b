#include "tests/sim/sim_moves_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "tests/sim/sim_moves_merged.h"

#define MS SIM_CLUSTER_MS

enum {
    FOUNDERS = 3,
    REST_WITHIN_S = 90,       // After the last fault, and for each step without faults.
    LARGE_BYTES = 56000,      // Such a value fits into the smallest segment of a log.
    MEMORY_MAX = 2200 * 1024, // In the seeds in which memory runs out.
};

// --- helpers for all parts -----------------------------------------------------------------------

bool sim_moves_chance (sim_moves_t *self, uint64_t one_in)
{
    return dt_random_chance (&self->random, 1, one_in);
}

int64_t sim_moves_within (sim_moves_t *self, int64_t ns)
{
    return sim_cluster_now_ns (self->cluster) +
           (int64_t) dt_random_between (&self->random, 1, (uint64_t) ns);
}

uint32_t sim_moves_any_host (sim_moves_t *self, uint32_t group)
{
    return sim_cluster_any (&self->random, self->groups[group].hosts);
}

uint32_t sim_moves_leader (sim_moves_t *self, uint32_t group)
{
    raft_status_t status;
    return group != 0 && sim_cluster_leader (self->cluster, group, &status)
               ? status.leader
               : sim_moves_any_host (self, group);
}

const char *sim_moves_path (const sim_moves_tree_t *tree, const char *name,
                            char path[SIM_MOVES_PATH_BYTES])
{
    snprintf (path, SIM_MOVES_PATH_BYTES, "%s.%s", tree->path, name);
    return path;
}

// --- the director of the world -------------------------------------------------------------------

static dt_machine_t *s_tap (void *ledger, dt_machine_t *machine)
{
    return sim_ledger_tap (ledger, machine);
}

static void s_see_entry (void *argument, const dtkv_store_t *store, const dt_entry_t *entry,
                         bool is_applied)
{
    const sim_moves_group_t *group = argument;
    if (is_applied) {
        sim_cross_see_entry (group->moves->cross, group->ledger.group_id, store, entry);
    }
}

// The founders start with the first group. The other nodes and groups come later.
static void s_configure (void *argument, const sim_cluster_node_t *node,
                         sim_node_options_t *options)
{
    sim_moves_t *self = argument;
    for (size_t i = 0; i < options->groups_count; i++) {
        options->groups[i].wrap = s_tap;
        options->groups[i].wrap_argument = &self->groups[i + 1].ledger;
        options->groups[i].later = node->joins || i > 0;
    }
    options->contacts = &self->cluster->config;
    options->has_cluster_actor = options->has_migrator = true;
    options->service = raft_config_node (&self->cluster->contacts, node->id)->service;
}

static void s_look (void *self, const sim_cluster_node_t *node)
{
    sim_moves_look (self, node);
}

static void s_take (void *argument, const protocol_reply_t *reply)
{
    sim_moves_t *self = argument;
    uint32_t sender = reply->id & 0xff;
    if (sender <= SIM_MOVES_OPERATOR) {
        sim_moves_call_take (self, &self->clients[sender], reply);
    } else if (sender == SIM_CROSS_SENDER) {
        sim_cross_take (self->cross, reply);
    } else if (sender == SIM_MOVES_MERGED_SENDER) {
        sim_moves_merged_take (self->merged, reply);
    } else if (sender != SIM_MOVES_NOBODY) {
        sim_moves_watcher_take (self, &self->watchers[sender - SIM_MOVES_FIRST_WATCHER], reply);
    }
    self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
}

static uint32_t s_aim (void *argument)
{
    sim_moves_t *self = argument;
    uint32_t victim = self->victim;
    self->victim = 0;
    return victim;
}

static void s_client_act (sim_moves_t *self, sim_moves_client_t *client)
{
    if (client->call.operation != 0) {
        sim_moves_call_attempt (self, client);
    } else if (self->is_busy && client->number == SIM_MOVES_OPERATOR) {
        sim_moves_operate (self);
    } else if (self->is_busy && client->number < self->clients_count) {
        sim_moves_client_work (self, client);
    } else {
        client->next_ns = INT64_MAX;
    }
}

static int64_t s_earlier (int64_t one, int64_t other)
{
    return one < other ? one : other;
}

static int64_t s_act (void *argument)
{
    sim_moves_t *self = argument;
    int64_t now_ns = sim_cluster_now_ns (self->cluster);
    int64_t next_ns = sim_cross_act (self->cross);
    for (size_t i = 0; i <= SIM_MOVES_OPERATOR; i++) {
        sim_moves_client_t *client = &self->clients[i];
        if (client->keepalive_ns <= now_ns) {
            sim_moves_keep_alive (self, client);
        }
        if (client->next_ns <= now_ns) {
            s_client_act (self, client);
        }
        next_ns = s_earlier (next_ns, s_earlier (client->next_ns, client->keepalive_ns));
    }
    for (size_t i = 0; i < SIM_MOVES_WATCHERS; i++) {
        if (self->watchers[i].next_ns <= now_ns) {
            sim_moves_watcher_act (self, &self->watchers[i]);
        }
        next_ns = s_earlier (next_ns, self->watchers[i].next_ns);
    }
    return self->merged ? s_earlier (next_ns, sim_moves_merged_act (self->merged)) : next_ns;
}

// --- phases --------------------------------------------------------------------------------------

// Wait for the end of a client's call, while there are no faults.
static void s_await_call (sim_moves_t *self, sim_moves_client_t *client)
{
    sim_moves_call_t *call = &client->call;
    call->is_patient = call->began_ns == sim_cluster_now_ns (self->cluster);
    sim_wait_t wait = sim_wait_begin (self->cluster, REST_WITHIN_S);
    while (sim_is_fine (self) && call->operation != 0) {
        sim_wait_step (&wait, MS (2), "group %u does not answer %s", call->group,
                       protocol_operation_name (call->operation));
    }
    *call = (sim_moves_call_t){0};
}

static void s_await (sim_moves_t *self, bool (*holds) (sim_moves_t *, char[SIM_WHY_BYTES]))
{
    char why[SIM_WHY_BYTES];
    sim_wait_t wait = sim_wait_begin (self->cluster, REST_WITHIN_S);
    while (sim_is_fine (self) && !holds (self, why)) {
        if (wait.took_ns > MS (10000)) {
            sim_moves_restart_failed (self);
        }
        sim_wait_step (&wait, MS (53), "%s", why);
    }
    int64_t *slowest_ns = &self->totals->cluster.slowest_ns;
    *slowest_ns = wait.took_ns > *slowest_ns ? wait.took_ns : *slowest_ns;
}

// The cluster learns of a node through a group that the node shares with a known one.
static void s_draw_hosts (sim_moves_t *self, uint32_t group)
{
    uint32_t known = 0;
    for (uint32_t id = 1; id < group; id++) {
        known |= self->groups[id].hosts;
    }
    uint32_t all = self->groups[0].hosts;
    uint32_t hosts = 1U << sim_cluster_any (&self->random, known);
    for (int more = sim_moves_chance (self, 6) ? 0 : 2; more > 0; more--) {
        uint32_t fresh = all & ~known & ~hosts;
        hosts |= 1U << sim_cluster_any (&self->random, fresh ? fresh : all & ~hosts);
    }
    self->groups[group].hosts = hosts;
}

static void s_create_group (sim_moves_t *self, uint32_t group)
{
    s_draw_hosts (self, group);
    sim_say (self, "group %u is created on nodes %#x", group, self->groups[group].hosts);
    const sim_members_t members = {.voters = self->groups[group].hosts};
    sim_moves_client_t *client = &self->clients[SIM_MOVES_OPERATOR];
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        if (members.voters & sim_nodes_of (id)) {
            sim_moves_call_t call = {.operation = PROTOCOL_GROUP_ADD, .group = group, .node = id};
            sim_director_write_members (self->cluster, &members, 0,
                                        sim_moves_call (self, client, call, 0));
            s_await_call (self, client);
        }
    }
}

// Each group's time starts with the group, so their clocks differ by seconds.
static void s_set_up (sim_moves_t *self)
{
    for (uint32_t group = 2; group <= self->cluster->groups_count; group++) {
        sim_cluster_pass (self->cluster, (int64_t) dt_random_below (&self->random, MS (2000)));
        s_create_group (self, group);
    }
    sim_moves_client_t *client = &self->clients[0];
    for (sim_moves_tree_t *tree = self->trees; tree < self->trees + SIM_MOVES_TREES; tree++) {
        if (self->cluster->seed % 3 == 0) {
            // Nothing is nested in the last subtree. Versions of large values could fill the memory.
            const bool is_last = tree == &self->trees[SIM_MOVES_TREES - 1];
            sim_moves_keep_versions (self, client, tree,
                                     is_last && self->large_bytes < LARGE_BYTES);
            s_await_call (self, client);
        }
        sim_moves_increment (self, client, tree);
        s_await_call (self, client);
        uint64_t count = dt_random_between (&self->random, 1, SIM_MOVES_REGISTERS);
        for (uint32_t key = 0; key < SIM_MOVES_REGISTERS; key++) {
            if (tree == self->trees || key < count) {
                sim_moves_put (self, client, tree, key);
                s_await_call (self, client);
            }
        }
    }
    for (size_t i = 0; self->has_feeds && i < SIM_MOVES_TREES; i++) {
        sim_moves_add_topic (self, client, &self->trees[i]);
        s_await_call (self, client);
        sim_moves_add_feed (self, client, &self->trees[i]);
        s_await_call (self, client);
    }
    sim_cross_set_up (self->cross);
}

static void s_storm (sim_moves_t *self, int64_t ns)
{
    sim_cluster_t *cluster = self->cluster;
    int64_t now_ns = sim_cluster_now_ns (cluster);
    for (size_t i = 0; i <= SIM_MOVES_OPERATOR; i++) {
        self->clients[i].next_ns = now_ns;
    }
    for (size_t i = 0; i < SIM_MOVES_WATCHERS; i++) {
        self->watchers[i].next_ns = now_ns;
    }
    self->is_busy = true;
    sim_cross_set_busy (self->cross, true);
    sim_cluster_storm (cluster, ns);
    sim_cross_set_busy (self->cross, false);
    self->is_busy = false;
}

// Whatever the faults have left behind, a subtree can still be moved. Nothing is nested in the last
// one or above it, so every group can take it.
static void s_move_once_more (sim_moves_t *self)
{
    const sim_moves_tree_t *tree = &self->trees[SIM_MOVES_TREES - 1];
    uint32_t target = tree->home % self->cluster->groups_count + 1;
    sim_moves_start (self, tree, target);
    s_await_call (self, &self->clients[SIM_MOVES_OPERATOR]);
    s_await (self, sim_moves_is_at_rest);
    if (tree->home != target) {
        sim_fail (self, "%s does not move to group %u, although there are no faults", tree->path,
                  target);
    }
}

// A feed begins after its counter's first increment.
static void s_read_feed (sim_moves_t *self, sim_moves_client_t *client,
                         const sim_moves_tree_t *tree)
{
    sim_wait_t wait = sim_wait_begin (self->cluster, REST_WITHIN_S);
    while (sim_is_fine (self) && 1 + tree->fed < tree->count) {
        sim_wait_step (&wait, MS (53), "the feed of %s ends at %" PRIu64 ", but it counts %" PRIu64,
                       tree->path, 1 + tree->fed, tree->count);
        sim_moves_read_feed (self, client, tree);
        s_await_call (self, client);
    }
}

static void s_read_everything (sim_moves_t *self)
{
    sim_moves_client_t *client = &self->clients[0];
    for (sim_moves_tree_t *tree = self->trees; tree < self->trees + SIM_MOVES_TREES; tree++) {
        sim_moves_increment (self, client, tree);
        s_await_call (self, client);
        for (uint32_t key = 0; key < SIM_MOVES_REGISTERS; key++) {
            sim_moves_get (self, client, tree, key);
            s_await_call (self, client);
        }
        sim_cluster_judge (self->cluster, &tree->history, tree->path);
        if (self->has_feeds) {
            s_read_feed (self, client, tree);
        }
    }
}

static void s_come_to_rest (sim_moves_t *self)
{
    s_await (self, sim_moves_is_at_rest);
    if (!sim_is_fine (self)) {
        return;
    }
    s_move_once_more (self);
    sim_cross_finish (self->cross);
    s_read_everything (self);
    self->is_ending = true;
    s_await (self, sim_moves_is_bare);
    for (size_t i = 0; i < SIM_MOVES_WATCHERS; i++) {
        sim_moves_watcher_judge (self, &self->watchers[i]);
    }
    if (self->merged) {
        sim_moves_merged_judge (self->merged);
    }
    sim_moves_check_stores (self);
}

// --- a run ---------------------------------------------------------------------------------------

static void s_init_users (sim_moves_t *self, dt_random_t *swarm)
{
    self->trees[0].path = "shop";
    self->trees[1] = (sim_moves_tree_t){.path = "shop.orders", .parent = &self->trees[0]};
    self->trees[2].path = "teams.red";
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        lin_history_init (&self->trees[i].history);
        for (uint32_t key = 0; key < SIM_MOVES_REGISTERS; key++) {
            char name[16];
            lin_history_key (&self->trees[i].history, name,
                             (size_t) snprintf (name, sizeof name, "r%u", key));
        }
    }
    for (uint32_t i = 0; i <= SIM_MOVES_OPERATOR; i++) {
        self->clients[i].number = i;
        sim_moves_restart_client (self, &self->clients[i]);
    }
    for (size_t i = 0; i < SIM_MOVES_WATCHERS; i++) {
        self->watchers[i].tree = &self->trees[i % SIM_MOVES_TREES];
        self->watchers[i].group = SIM_MOVES_FIRST_GROUP;
        self->watchers[i].next_ns = INT64_MAX;
    }
    self->clients_count = (uint32_t) dt_random_between (swarm, 3, SIM_MOVES_CLIENTS_MAX);
    self->session_ms = (uint32_t) dt_random_between (swarm, 1500, 6000);
    self->large_bytes = dt_random_chance (swarm, 1, 2) ? LARGE_BYTES : 2000;
    self->client_pause_ns = (int64_t) dt_random_between (swarm, MS (20), MS (200));
    self->operator_pause_ns = (int64_t) dt_random_between (swarm, MS (200), MS (1500));
    self->spares_groups = dt_random_chance (swarm, 2, 3);
    self->uses_plans = self->cluster->seed % 4 == 3;
    self->moves_overlap = dt_random_chance (swarm, 1, 2);
    self->aims_one_in =
        dt_random_chance (swarm, 3, 4) ? (uint32_t) dt_random_between (swarm, 3, 15) : 0;
}

static void s_init_cluster (sim_moves_t *self, dt_random_t *swarm)
{
    sim_cluster_t *cluster = self->cluster;
    self->director =
        (sim_cluster_director_t){self, s_configure, s_look, NULL, s_take, s_act, s_aim};
    cluster->director = &self->director;
    cluster->calm = true;
    sim_cluster_draw_options (cluster, FOUNDERS, swarm);
    sim_node_options_t *options = &cluster->options;
    options->store.history_bytes_max = dt_random_between (swarm, 200000, 2000000);
    options->snapshot_after_bytes *= self->large_bytes == LARGE_BYTES ? 2 : 1;
    options->segment_bytes *= dt_random_chance (swarm, 1, 3) ? 8 : 1;
    options->founding_level = cluster->seed % 6 == 5 ? DT_LEVEL_MIN : 0; // As after an upgrade.
    if (sim_level () < DT_LEVEL) {
        options->founding_level = sim_level ();
    }
    self->has_feeds = cluster->seed % 7 == 3 && options->founding_level == 0;
    options->in_flight_max += SIM_MOVES_WATCHERS + SIM_CROSS_CLIENTS;
    options->memory_max = options->memory_max ? MEMORY_MAX : 0;
    options->sleep_after_ms = (uint32_t) dt_random_between (swarm, 50, 3000);
    for (uint64_t count = dt_random_between (swarm, 3, SIM_MOVES_GROUPS_MAX); count > 0; count--) {
        sim_director_add_bare_group (cluster, swarm);
    }
    self->groups[SIM_MOVES_FIRST_GROUP].hosts = (2U << FOUNDERS) - 2;
    cluster->nodes_count = (uint32_t) dt_random_between (swarm, FOUNDERS, 6);
    self->groups[0].hosts = (2U << cluster->nodes_count) - 2;
    for (uint32_t id = 1; id <= cluster->nodes_count; id++) {
        sim_cluster_node_init (cluster, id, id > FOUNDERS);
    }
    sim_director_draw_faults (cluster, 3, swarm);
}

static void s_init_cross (sim_moves_t *self, bool has_merged)
{
    for (uint32_t id = 1; id <= self->cluster->groups_count; id++) {
        sim_moves_group_t *group = &self->groups[id];
        group->moves = self;
        group->ledger = (sim_ledger_t){.group_id = id,
                                       .limits = self->cluster->options.store.limits,
                                       .on_entry = s_see_entry,
                                       .argument = group};
    }
    self->cross = sim_cross_new (&(sim_cross_options_t){
        .cluster = self->cluster,
        .totals = &self->totals->cross,
        .places = {"office", self->trees[0].path, self->trees[1].path, self->trees[2].path},
        .groups = self->cluster->groups_count,
        .never_forces = has_merged, // Such a commit has no tie (docs/design/sharding.md).
        .client = SIM_CLUSTER_DIRECTOR});
}

static void s_deinit (sim_moves_t *self, sim_result_t *result)
{
    sim_moves_merged_destroy (&self->merged);
    self->cluster->director = NULL;
    sim_cluster_destroy (&self->cluster, result);
    sim_cross_destroy (&self->cross);
    for (size_t id = 1; id <= SIM_MOVES_GROUPS_MAX; id++) {
        sim_ledger_deinit (&self->groups[id].ledger);
    }
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        lin_history_deinit (&self->trees[i].history);
        dt_buffer_deinit (&self->trees[i].changes);
    }
    for (size_t i = 0; i <= SIM_MOVES_OPERATOR; i++) {
        dt_buffer_deinit (&self->clients[i].body);
    }
    for (size_t i = 0; i < SIM_MOVES_WATCHERS; i++) {
        dt_buffer_deinit (&self->watchers[i].seen);
    }
    dt_buffer_deinit (&self->reply);
}

static void s_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                   sim_result_t *result, bool has_merged)
{
    sim_moves_t *self = dt_zalloc (1, sizeof *self);
    self->totals = totals;
    self->cluster = sim_cluster_new (seed, verbose, events, &self->totals->cluster);
    dt_random_t swarm;
    dt_random_init_stream (&swarm, seed, "swarm");
    dt_random_init_stream (&self->random, seed, "users");
    s_init_users (self, &swarm);
    s_init_cluster (self, &swarm);
    s_init_cross (self, has_merged);
    s_set_up (self);
    self->merged = has_merged ? sim_moves_merged_new (self) : NULL;
    s_storm (self, (int64_t) dt_random_between (&swarm, MS (8000), MS (25000)));
    s_come_to_rest (self);
    s_deinit (self, result);
    free (self);
}

void sim_moves_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                    sim_result_t *result)
{
    s_run (seed, verbose, events, totals, result, false);
}

void sim_moves_run_watches (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                            sim_result_t *result)
{
    s_run (seed, verbose, events, totals, result, true);
}
