// Nodes come back at other addresses, and nobody gives the cluster a command.

#include <stdio.h>
#include <string.h>

#include "tests/sim/sim_all_internal.h"

#define MS SIM_CLUSTER_MS

static raft_node_info_t s_address (const sim_all_t *self, uint32_t id)
{
    return *raft_config_node (&self->cluster->contacts, id);
}

static raft_node_info_t s_new_address (const sim_all_t *self, uint32_t id)
{
    raft_node_info_t address = {0};
    const uint32_t rack = self->moves_count;
    snprintf (address.peer, sizeof address.peer, "tcp://rack-%u-node-%u:9331", rack, id);
    snprintf (address.service, sizeof address.service, "tcp://rack-%u-node-%u:9332", rack, id);
    return address;
}

static void s_move (sim_all_t *self, uint32_t id, raft_node_info_t address)
{
    sim_cluster_t *cluster = self->cluster;
    sim_cluster_node_t *node = &cluster->nodes[id - 1];
    if (node->node) {
        sim_cluster_node_end (node, sim_all_below (self, 2) ? sim_node_kill : sim_node_crash,
                              sim_all_below (self, 4) ? MS (500) : MS (6000));
    }
    address.id = id;
    snprintf (node->endpoint, sizeof node->endpoint, "%.31s", address.peer);
    raft_config_describe (&cluster->contacts, &address);
    sim_cluster_say (cluster, "node %u moves to %s", id, address.peer);
    self->totals->addresses++;
    for (uint32_t other = 1; other <= cluster->nodes_count; other++) {
        self->plans->nodes[other].has_old_addresses |= other != id;
    }
}

// Give the nodes settings that name all present addresses. They stay as they are after later moves.
static void s_correct_members (sim_all_t *self, sim_nodes_t nodes)
{
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        if (nodes & sim_nodes_of (id)) {
            self->settings[id].members = self->cluster->contacts;
            self->plans->nodes[id].has_old_addresses = false;
        }
    }
}

static void s_move_one (sim_all_t *self, sim_nodes_t active, bool corrects)
{
    const uint32_t id = sim_cluster_any (&self->random, active);
    raft_node_info_t *former = &self->settings[id].former;
    const raft_node_info_t present = s_address (self, id);
    s_move (self, id,
            former->id && sim_all_below (self, 3) == 0 ? *former : s_new_address (self, id));
    *former = present;
    s_correct_members (self, corrects ? sim_nodes_of (id) : 0);
}

static void s_swap (sim_all_t *self, sim_nodes_t active)
{
    const uint32_t one = sim_cluster_any (&self->random, active);
    const uint32_t other = sim_cluster_any (&self->random, active & ~sim_nodes_of (one));
    const raft_node_info_t address = s_address (self, one);
    s_move (self, one, s_address (self, other));
    s_move (self, other, address);
    s_correct_members (self, sim_nodes_of (one) | sim_nodes_of (other));
}

// Each node gets either corrected members, or only the address of `seed`.
static void s_move_all (sim_all_t *self, uint32_t seed)
{
    const sim_nodes_t all =
        (sim_nodes_of (self->cluster->nodes_count + 1) - 2) & ~sim_plans_lost (self->plans);
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        if (all & sim_nodes_of (id)) {
            s_move (self, id, s_new_address (self, id));
        }
    }
    s_correct_members (self, seed ? 0 : all);
    for (uint32_t id = 1; seed != 0 && id <= self->cluster->nodes_count; id++) {
        self->settings[id].seed = id == seed ? (raft_node_info_t){0} : s_address (self, seed);
    }
}

// A node whose settings are left as they are can only find those nodes that it knows where to find. So
// that is tried in the first move of a run, and in a cluster that is in order.
void sim_all_change_addresses (sim_all_t *self, bool is_in_order)
{
    const sim_nodes_t active =
        sim_plans_in_state (self->plans, CLUSTER_NODE_ACTIVE) & ~sim_plans_lost (self->plans);
    if (sim_nodes_count (active) < 2) {
        return;
    }
    const bool is_first = self->moves_count++ == 0;
    const uint64_t way = sim_all_below (self, 4);
    if (way == 0 || (way == 1 && is_in_order)) {
        const bool has_seed = is_in_order && sim_all_below (self, 3) != 0;
        s_move_all (self, has_seed ? sim_cluster_any (&self->random, active) : 0);
    } else if (way == 1) {
        s_swap (self, active);
    } else {
        s_move_one (self, active, !is_first && !is_in_order);
    }
}

void sim_all_configure_addresses (sim_all_t *self, uint32_t id, sim_node_options_t *options)
{
    sim_all_settings_t *settings = &self->settings[id];
    s_correct_members (self, self->plans->nodes[id].gets_addresses ? sim_nodes_of (id) : 0);
    self->plans->nodes[id].gets_addresses = false;
    options->members = settings->members.nodes_count > 0 ? &settings->members : NULL;
    options->seed = settings->seed.peer;
    settings->book_version = 0;
    memset (settings->serials, 0, sizeof settings->serials);
}

void sim_all_check_book (sim_all_t *self, const sim_cluster_node_t *node)
{
    sim_all_settings_t *settings = &self->settings[node->id];
    peer_book_t *book = sim_cluster_node_up (node) ? sim_node_book (node->node) : NULL;
    if (!book || peer_book_version (book) == settings->book_version) {
        return;
    }
    settings->book_version = peer_book_version (book);
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        const peer_announcement_t found = peer_book_find (book, id, 0);
        if (found.serial < settings->serials[id]) {
            sim_fail (self, "node %u goes back to the older address %s of node %u", node->id,
                      found.address.peer, id);
        }
        settings->serials[id] = found.serial;
    }
}

// The catalog's own group records no service addresses for its founders.
static bool s_is_present (const sim_all_t *self, uint32_t id, const peer_address_t *recorded)
{
    const raft_node_info_t real = s_address (self, id);
    return strcmp (recorded->peer, real.peer) == 0 &&
           (!*recorded->service || strcmp (recorded->service, real.service) == 0);
}

static bool s_group_is_current (const sim_all_t *self, uint32_t group_id)
{
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (self->cluster, group_id, &status);
    const raft_config_t *config = leader ? &raft_core_config (leader)->config : NULL;
    bool is_current = leader != NULL;
    for (uint32_t i = 0; is_current && i < config->nodes_count; i++) {
        const raft_node_info_t *node = &config->nodes[i];
        const peer_address_t recorded = peer_address_of (node->peer, node->service);
        is_current = s_is_present (self, node->id, &recorded);
    }
    return is_current;
}

const char *sim_all_lacks_addresses (sim_all_t *self)
{
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        if (!s_group_is_current (self, id)) {
            return "the configuration of a group has an old address";
        }
    }
    if (!s_group_is_current (self, sim_plans_catalog_group (self->plans)->id)) {
        return "the configuration of the catalog's group has an old address";
    }
    const cluster_catalog_t *catalog = &self->plans->newest;
    for (const cluster_node_t *node = catalog->nodes; node < catalog->nodes + catalog->nodes_count;
         node++) {
        const peer_address_t recorded = peer_address_of (node->peer, node->service);
        if (node->state != CLUSTER_NODE_NEW && node->state != CLUSTER_NODE_REMOVED &&
            !s_is_present (self, node->id, &recorded)) {
            return "the catalog has an old address";
        }
    }
    return NULL;
}
