#include "tests/sim/sim_plans_internal.h"

#include <stdlib.h>

#include "base/dt_memory.h"

#define MS SIM_CLUSTER_MS

enum {
    ORDER_WITHIN_S = 180, // After the last fault, for all plans that are queued.
    SERVES_WITHIN_S = 30, // Data groups acknowledge writes, without a catalog.
    QUIET_WITHIN_S = 300, // Sessions and temporary keys go on expiring for a minute.
    QUIET_FOR_S = 15,
    BALANCED_FOR_S = 45, // Continuous balancing rests for half a minute between its plans.
    CLIENT_SLOWDOWN = 4, // The subject here is the plans, and a run is long.
};

// --- helpers for all parts -----------------------------------------------------------------------

bool sim_plans_chance (sim_plans_t *self, uint64_t one_in)
{
    return dt_random_chance (&self->random, 1, one_in);
}

uint32_t sim_plans_any (sim_plans_t *self, sim_nodes_t nodes)
{
    return sim_cluster_any (&self->random, nodes);
}

sim_nodes_t sim_plans_up (const sim_plans_t *self)
{
    sim_nodes_t nodes = 0;
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        nodes |= sim_cluster_node_up (&self->cluster->nodes[id - 1]) ? sim_nodes_of (id) : 0;
    }
    return nodes;
}

sim_nodes_t sim_plans_lost (const sim_plans_t *self)
{
    sim_nodes_t nodes = 0;
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        nodes |= self->cluster->nodes[id - 1].lost ? sim_nodes_of (id) : 0;
    }
    return nodes;
}

sim_nodes_t sim_plans_in_state (const sim_plans_t *self, cluster_node_state_t state)
{
    sim_nodes_t nodes = 0;
    for (size_t i = 0; i < self->newest.nodes_count; i++) {
        const cluster_node_t *node = &self->newest.nodes[i];
        nodes |= node->state == state ? sim_nodes_of (node->id) : 0;
    }
    return nodes;
}

uint32_t sim_plans_reconciler (const sim_plans_t *self)
{
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        if (self->nodes[id].is_reconciler &&
            self->nodes[id].generation == self->newest.generation) {
            return id;
        }
    }
    return 0;
}

bool sim_plans_add_node (sim_plans_t *self)
{
    sim_cluster_t *cluster = self->cluster;
    if (cluster->nodes_count == SIM_CLUSTER_NODES_MAX) {
        return false;
    }
    sim_cluster_node_init (cluster, ++cluster->nodes_count, true);
    return true;
}

// --- the director of the world -------------------------------------------------------------------

static sim_nodes_t s_usable_contacts (const sim_plans_t *self)
{
    sim_nodes_t active = sim_plans_in_state (self, CLUSTER_NODE_ACTIVE);
    return (active ? active : self->groups[0].founders) & ~sim_plans_lost (self);
}

// The first nodes start with group 1. Each further node starts without a group, and is told of up to
// three members. The operator names others only when none of those is left.
static void s_configure (void *argument, const sim_cluster_node_t *node,
                         sim_node_options_t *options)
{
    sim_plans_t *self = argument;
    for (size_t i = 0; i < options->groups_count; i++) {
        options->groups[i].later = node->joins || i > 0;
    }
    sim_plans_node_t *known = &self->nodes[node->id];
    sim_nodes_t usable = s_usable_contacts (self) & ~sim_nodes_of (node->id);
    if (node->joins && usable && !(known->contacts & usable)) {
        known->contacts = 0;
        for (int i = 0; i < 3; i++) {
            known->contacts |= sim_nodes_of (sim_plans_any (self, usable));
        }
        known->settings = (raft_config_t){0};
        sim_director_list (self->cluster, known->contacts, &known->settings.voters,
                           &known->settings);
    }
    options->contacts = known->contacts ? &known->settings : &self->cluster->config;
    options->has_cluster_actor = true;
    options->unwrap = sim_check_unwrap;
    options->zone = self->nodes[node->id].zone;
    options->service = raft_config_node (&self->cluster->contacts, node->id)->service;
}

static void s_look (void *self, const sim_cluster_node_t *node)
{
    sim_plans_groups_look (self, node);
    sim_plans_catalog_look (self, node);
}

static void s_told (void *self, uint32_t from, uint32_t to, const peer_part_t *part)
{
    sim_plans_groups_told (self, from, to, part);
}

static void s_take (void *self, const protocol_reply_t *reply)
{
    sim_plans_asks_take (self, reply);
}

static uint32_t s_aim (void *self)
{
    return sim_plans_aim (self);
}

static int64_t s_act (void *argument)
{
    sim_plans_t *self = argument;
    int64_t now_ns = sim_cluster_now_ns (self->cluster);
    if (self->operator_ns <= now_ns) {
        self->operator_ns =
            now_ns + 1 + (int64_t) dt_random_below (&self->random, (uint64_t) self->pause_ns);
        sim_plans_operate (self);
    }
    int64_t asks_ns = sim_plans_asks_act (self);
    return asks_ns < self->operator_ns ? asks_ns : self->operator_ns;
}

// --- phases --------------------------------------------------------------------------------------

static void s_storm (sim_plans_t *self, int64_t ns)
{
    self->operator_ns = sim_cluster_now_ns (self->cluster);
    sim_cluster_storm (self->cluster, ns);
    self->operator_ns = INT64_MAX;
}

// After a write has failed, a node no longer uses the files concerned. The reconciler replaces a
// replica of the catalog that has failed, but only while the catalog has a quorum.
static bool s_needs_restart (const sim_plans_t *self, const sim_cluster_node_t *node)
{
    if (!sim_cluster_node_up (node)) {
        return false;
    }
    const sim_plans_group_t *catalog = sim_plans_catalog_group (self);
    bool is_missed = catalog && sim_plans_reconciler (self) == 0 &&
                     sim_node_group_has_failed (node->node, catalog->id);
    // A new node believes only the members that its settings name.
    const sim_plans_node_t *known = &self->nodes[node->id];
    bool is_stranded =
        node->joins && known->generation == 0 && !(known->contacts & s_usable_contacts (self));
    // Its log asks for a restart. That is needed only if the catalog has no other node to go to.
    bool is_wanted = sim_node_cannot_host_catalog (node->node) && catalog &&
                     (sim_plans_in_state (self, CLUSTER_NODE_ACTIVE) & ~catalog->committed.voters &
                      ~sim_plans_lost (self)) == sim_nodes_of (node->id);
    return is_missed || is_stranded || is_wanted || sim_node_list_has_failed (node->node);
}

// A node that has never had the catalog has nobody on record, so it believes no announcement.
static bool s_needs_addresses (const sim_plans_t *self, const sim_cluster_node_t *node)
{
    const sim_plans_node_t *known = &self->nodes[node->id];
    return sim_cluster_node_up (node) && node->joins && known->generation == 0 &&
           known->has_old_addresses &&
           !(sim_plans_in_state (self, CLUSTER_NODE_NEW) & sim_nodes_of (node->id));
}

void sim_plans_restart_failed (sim_plans_t *self)
{
    for (uint32_t i = 0; i < self->cluster->nodes_count; i++) {
        bool *gets_addresses = &self->nodes[i + 1].gets_addresses;
        const bool needs_addresses = s_needs_addresses (self, &self->cluster->nodes[i]);
        *gets_addresses = *gets_addresses || needs_addresses;
        if (needs_addresses || s_needs_restart (self, &self->cluster->nodes[i])) {
            sim_director_restart (&self->cluster->nodes[i]);
        }
    }
}

// The operator only finishes what it has begun, and gets rid of lost machines.
void sim_plans_await_order (sim_plans_t *self)
{
    char why[SIM_WHY_BYTES];
    sim_wait_t wait = sim_wait_begin (self->cluster, ORDER_WITHIN_S);
    while (sim_is_fine (self) && !sim_plans_is_in_order (self, why)) {
        sim_plans_finish_removals (self);
        sim_plans_repair (self);
        if (wait.took_ns > MS (10000)) {
            sim_plans_restart_failed (self);
            sim_plans_add_left_out (self);
        }
        if (wait.took_ns > MS (60000)) {
            sim_plans_abort_hopeless (self);
            sim_plans_abandon_remains (self);
        }
        sim_wait_step (&wait, MS (1000), "%s", why);
    }
    self->totals->slowest_ns =
        wait.took_ns > self->totals->slowest_ns ? wait.took_ns : self->totals->slowest_ns;
}

static void s_check_service (sim_plans_t *self)
{
    sim_cluster_t *cluster = self->cluster;
    uint64_t applied[SIM_CLUSTER_GROUPS_MAX] = {0};
    for (uint32_t i = 0; i < cluster->groups_count; i++) {
        applied[i] = sim_check_applied (cluster->groups[i].check);
    }
    sim_wait_t wait = sim_wait_begin (cluster, SERVES_WITHIN_S);
    for (uint32_t i = 0; i < cluster->groups_count; i++) {
        const sim_cluster_group_t *group = &cluster->groups[i];
        while (sim_is_fine (self) && !group->is_gone &&
               sim_check_acknowledged (group->check) <= applied[i]) {
            sim_wait_step (&wait, MS (200),
                           "group %u does not serve while the catalog has no quorum", group->id);
        }
    }
}

// The catalog loses its quorum for good, perhaps in the middle of a plan, and is rebuilt.
void sim_plans_outage (sim_plans_t *self)
{
    if (!sim_plans_lose_catalog (self)) {
        return;
    }
    sim_plans_restart_failed (self);
    uint32_t generation = self->newest.generation;
    sim_cluster_pass (self->cluster, MS (5000));
    if (!self->cluster->has_no_clients) {
        s_check_service (self);
    }
    sim_wait_t wait = sim_wait_begin (self->cluster, ORDER_WITHIN_S);
    while (sim_is_fine (self) && self->newest.generation == generation) {
        if (sim_plans_asks_open (self) == 0) {
            sim_plans_rebuild (self);
        }
        sim_wait_step (&wait, MS (1000), "the catalog is not rebuilt");
    }
}

static uint64_t s_disk_changes (const sim_plans_t *self, uint32_t id)
{
    return vfs_sim_counters (self->cluster->nodes[id - 1].disk)->changes;
}

// The id of a node that writes to its disk in the next seconds; 0 if none does.
static uint32_t s_find_writer (sim_plans_t *self)
{
    uint64_t before[SIM_CLUSTER_NODES_MAX + 1] = {0};
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        before[id] = s_disk_changes (self, id);
    }
    for (int s = 0; s < (self->newest.settings.balances ? BALANCED_FOR_S : QUIET_FOR_S); s++) {
        sim_cluster_pass (self->cluster, MS (1000));
        for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
            if (s_disk_changes (self, id) != before[id]) {
                return id;
            }
        }
    }
    return 0;
}

static void s_await_quiet (sim_plans_t *self)
{
    sim_wait_t wait = sim_wait_begin (self->cluster, QUIET_WITHIN_S);
    for (uint32_t id; sim_is_fine (self) && (id = s_find_writer (self)) != 0;) {
        sim_wait_step (&wait, 0, "node %u keeps writing", id);
        // The reconciler keeps trying to delete a replica on a node whose list of groups has failed,
        // and each attempt writes an entry to the group's log.
        sim_plans_restart_failed (self);
    }
    char why[SIM_WHY_BYTES];
    if (sim_is_fine (self) &&
        (!sim_plans_is_in_order (self, why) || !sim_plans_lists_mounts (self, why))) {
        sim_fail (self, "the cluster is at rest, but %s", why);
    }
}

// Once the news has reached everyone, removed nodes are refused just as strangers are.
static void s_check_trust (sim_plans_t *self)
{
    sim_nodes_t untrusted =
        sim_plans_in_state (self, CLUSTER_NODE_REMOVED) | sim_nodes_of (self->stranger);
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        if (untrusted & sim_plans_up (self) & sim_nodes_of (id)) {
            sim_plans_intrude (self, id);
            sim_cluster_pass (self->cluster, MS (2000));
        }
    }
}

// A node saves its copy a moment after it has changed. At rest, every copy must survive a power cut.
static void s_check_copies (sim_plans_t *self)
{
    sim_cluster_t *cluster = self->cluster;
    uint32_t id = sim_plans_any (self, sim_plans_in_state (self, CLUSTER_NODE_ACTIVE));
    if (!sim_is_fine (self) || id == 0) {
        return;
    }
    const sim_plans_node_t *known = &self->nodes[id];
    uint32_t generation = known->generation;
    uint64_t version = known->version;
    for (uint32_t other = 1; other <= cluster->nodes_count; other++) {
        sim_net_cut (cluster->net, other, id, true);
    }
    sim_cluster_node_end (&cluster->nodes[id - 1], sim_node_crash, 1);
    sim_cluster_pass (cluster, MS (1000));
    if (known->generation != generation || known->version < version) {
        sim_fail (self, "node %u had version %u.%u of the catalog, and starts with %u.%u", id,
                  generation, (unsigned) version, known->generation, (unsigned) known->version);
    }
}

// --- a run ---------------------------------------------------------------------------------------

static void s_draw_nodes (sim_plans_t *self, dt_random_t *swarm)
{
    static const char *const zones[] = {"a", "b", "c", "d"};
    sim_cluster_t *cluster = self->cluster;
    uint32_t founders = cluster->config.voters.count;
    uint64_t zones_count = dt_random_below (swarm, 5);
    for (uint32_t id = 1; id <= SIM_CLUSTER_NODES_MAX && zones_count > 0; id++) {
        uint64_t place = dt_random_chance (swarm, 1, 4) ? dt_random_next (swarm) : id;
        self->nodes[id].zone = zones[place % zones_count];
    }
    cluster->nodes_count = (uint32_t) dt_random_between (swarm, founders, 7);
    for (uint32_t id = 1; id <= cluster->nodes_count; id++) {
        sim_cluster_node_init (cluster, id, id > founders);
    }
    if (cluster->nodes_count > founders && dt_random_chance (swarm, 1, 3)) {
        self->stranger = cluster->nodes_count;
    }
}

// All groups but the first are created at run time: most at once, the others perhaps later.
static void s_draw_groups (sim_plans_t *self, sim_plans_range_t groups, dt_random_t *swarm)
{
    sim_cluster_t *cluster = self->cluster;
    cluster->slowdown = CLIENT_SLOWDOWN;
    cluster->has_mounts = dt_random_chance (swarm, 1, 3);
    for (uint64_t count = dt_random_between (swarm, groups.least, groups.most); count > 0;
         count--) {
        sim_cluster_add_group (cluster, swarm);
        uint32_t id = cluster->groups_count;
        self->groups[id - 1].id = id;
        cluster->groups[id - 1].is_gone = id > 1;
    }
    self->groups[0].founders = sim_nodes_of (cluster->config.voters.count + 1) - 2;
}

sim_plans_t *sim_plans_new (sim_cluster_t *cluster, sim_plans_totals_t *totals,
                            sim_plans_range_t groups, dt_random_t *swarm)
{
    sim_plans_t *self = dt_zalloc (1, sizeof *self);
    self->cluster = cluster;
    self->totals = totals;
    self->kept_groups = 1;
    dt_random_init_stream (&self->random, cluster->seed, "operator");
    self->director =
        (sim_cluster_director_t){self, s_configure, s_look, s_told, s_take, s_act, s_aim};
    cluster->director = &self->director;
    sim_cluster_draw_options (cluster, dt_random_chance (swarm, 1, 3) ? 5 : 3, swarm);
    cluster->options.snapshot_after_bytes /= 4;
    cluster->options.reserve_bytes = dt_random_chance (swarm, 2, 3) ? 256 * 1024 : 0;
    cluster->options.sleep_after_ms = (uint32_t) dt_random_between (swarm, 50, 3000);
    s_draw_groups (self, groups, swarm);
    s_draw_nodes (self, swarm);
    sim_director_draw_faults (cluster, 4, swarm);
    self->aims_one_in =
        dt_random_chance (swarm, 3, 4) ? (uint32_t) dt_random_between (swarm, 2, 12) : 0;
    self->pause_ns = (int64_t) dt_random_between (swarm, MS (200), MS (2000));
    self->works_by_hand = dt_random_chance (swarm, 1, 3);
    self->loses_machines = dt_random_chance (swarm, 1, 2);
    sim_nodes_t hosts =
        (sim_nodes_of (cluster->nodes_count + 1) - 2) & ~sim_nodes_of (self->stranger);
    for (uint32_t count = cluster->groups_count - 1 - self->works_by_hand; count > 0; count--) {
        sim_plans_create_group (self,
                                dt_random_chance (swarm, 1, 2) ? hosts : self->groups[0].founders);
    }
    return self;
}

void sim_plans_destroy (sim_plans_t **self_p, sim_result_t *result)
{
    sim_plans_t *self = *self_p;
    *self_p = NULL;
    for (size_t i = 0; i < self->newest.nodes_count; i++) {
        const cluster_node_t *node = &self->newest.nodes[i];
        sim_say (self, "at the end, node %u is %s, with directory %llx and version '%s'", node->id,
                 cluster_node_state_name (node->state), (unsigned long long) node->directory_id,
                 node->version);
    }
    sim_cluster_event (self->cluster, self->newest.version);
    self->cluster->director = NULL;
    sim_cluster_destroy (&self->cluster, result);
    for (uint32_t i = 0; i < self->catalogs_count; i++) {
        sim_cluster_check_destroy (&self->catalogs[i].raft);
    }
    for (size_t i = 0; i < SIM_PLANS_ASKS_MAX; i++) {
        dt_buffer_deinit (&self->asks[i].body);
    }
    cluster_catalog_deinit (&self->newest);
    free (self);
}

void sim_plans_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                    sim_result_t *result)
{
    sim_plans_totals_t *sums = totals;
    dt_random_t swarm;
    dt_random_init_stream (&swarm, seed, "swarm");
    sim_plans_t *self = sim_plans_new (sim_cluster_new (seed, verbose, events, &sums->cluster),
                                       sums, (sim_plans_range_t){2, 6}, &swarm);
    s_storm (self, (int64_t) dt_random_between (&swarm, MS (10000), MS (40000)));
    if (sim_is_fine (self) && seed % 4 == 3) {
        sim_plans_outage (self);
        s_storm (self, (int64_t) dt_random_below (&swarm, MS (10000)));
    }
    sim_plans_await_order (self);
    if (sim_is_fine (self)) {
        sim_cluster_come_to_rest (self->cluster);
        s_await_quiet (self);
        s_check_trust (self);
        s_check_copies (self);
    }
    sim_plans_destroy (&self, result);
}
