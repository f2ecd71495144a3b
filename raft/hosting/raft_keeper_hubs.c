// The hubs of a node: the nodes that it tells what it hosts, and asks for the access rules, even
// though it may share no group with them.
//
// They are the nodes of its setting `members`, unless it founded its groups with them. While the
// node is not a member of the group where the rules are made, the members of that group are hubs
// too (raft_seeds.h).

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/msgpack_writer.h"

// A restore has given the first group to other nodes, and this node has not learned yet which they are.
static bool s_seeks_first_group (const raft_keeper_t *self)
{
    const group_entry_t *entry = group_catalog_find (self->catalog, self->options->default_group);
    return self->rules.is_recalled && self->seeds.count == 0 && entry &&
           entry->state == GROUP_REMOVED;
}

// The nodes of the setting `members`; NULL: they are not hubs.
static const raft_config_t *s_configured (const raft_keeper_t *self)
{
    const raft_config_t *known = self->options->contacts;
    if (!known || raft_config_is_sole_voter (known, self->options->node_id)) {
        return NULL;
    }
    bool founds = raft_config_is_member (known, self->options->node_id);
    return founds && !self->options->founds_no_group && !s_seeks_first_group (self) ? NULL : known;
}

bool raft_keeper_hosts (const raft_keeper_t *self, uint32_t group_id)
{
    int failure;
    raft_node_group_state_t state = raft_node_group_state (self->node, group_id, &failure);
    return state != RAFT_NODE_GROUP_CLOSED && state != RAFT_NODE_GROUP_RETIRED &&
           state != RAFT_NODE_GROUP_FAILED;
}

// A node that was removed may never see the configuration that lacks it, so its group is asked too.
static bool s_needs_seeds (const raft_keeper_t *self)
{
    const raft_seeds_t *seeds = &self->seeds;
    return seeds->count > 0 && !dt_planted (DT_PLANTED_SEEDS_NOT_ASKED) &&
           (!raft_seeds_have (seeds, self->options->node_id) ||
            !raft_keeper_hosts (self, seeds->group_id));
}

bool raft_keeper_is_hub (const raft_keeper_t *self, uint32_t node_id)
{
    for (uint32_t i = 0; i < self->hubs_count; i++) {
        if (self->hubs[i].id == node_id) {
            return true;
        }
    }
    return false;
}

static void s_add_hubs (raft_keeper_t *self, const raft_node_info_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i].id != self->options->node_id && nodes[i].peer[0] &&
            !raft_keeper_is_hub (self, nodes[i].id)) {
            self->hubs = dt_realloc (self->hubs, (self->hubs_count + 1) * sizeof *self->hubs);
            self->hubs[self->hubs_count++] = nodes[i];
        }
    }
}

void raft_keeper_choose_hubs (raft_keeper_t *self)
{
    if (!self->peers) {
        return;
    }
    const raft_config_t *configured = s_configured (self);
    bool had_hubs = self->hubs_count > 0;
    self->hubs_count = 0;
    self->uses_seeds = s_needs_seeds (self);
    // The seeds come first, because their addresses are kept up to date.
    if (self->uses_seeds) {
        s_add_hubs (self, self->seeds.nodes, self->seeds.count);
    }
    if (configured) {
        s_add_hubs (self, configured->nodes, configured->nodes_count);
    }
    dt_assert (!raft_keeper_is_hub (self, self->options->node_id));
    if (had_hubs || self->hubs_count > 0) {
        self->named = 0;
        raft_keeper_name (self, 0, NULL);
    }
}

void raft_keeper_review_hubs (raft_keeper_t *self)
{
    if (self->peers && (self->uses_seeds != s_needs_seeds (self) ||
                        (self->hubs_count == 0 && s_configured (self)))) {
        raft_keeper_choose_hubs (self);
    }
}

void raft_keeper_name (raft_keeper_t *self, uint32_t node_id, const char *endpoint)
{
    const raft_config_t *configured = s_configured (self);
    // A node that joins believes the nodes of its settings. One that is among them leaves that to
    // its groups, so that a member that was removed is not heard any more.
    bool joins = configured && !raft_config_is_member (configured, self->options->node_id);
    peer_nodes_t *nodes = peer_nodes_new (PEER_GROUP_OF_NODE, self->hubs_count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->hubs_count; i++) {
        const raft_node_info_t *hub = &self->hubs[i];
        if (hub->id != node_id) {
            nodes->nodes[count].directory_id = hub->directory_id;
            nodes->nodes[count].node_id = hub->id;
            nodes->nodes[count].member = joins && raft_config_is_member (configured, hub->id);
            memcpy (nodes->nodes[count++].endpoint, hub->peer, sizeof hub->peer);
        }
    }
    if (node_id) {
        nodes->nodes[count].node_id = node_id;
        memcpy (nodes->nodes[count++].endpoint, endpoint, sizeof nodes->nodes[0].endpoint);
    }
    nodes->count = count;
    actor_answer (self->actor, self->peers, &nodes->message);
}

void raft_keeper_tell_seeds (raft_keeper_t *self, uint32_t node_id)
{
    raft_seeds_t *seeds = &self->seeds;
    if (seeds->count == 0) {
        return;
    }
    int failure;
    peer_message_t *message = raft_keeper_message (node_id, RAFT_KEEPER_TELLS_SEEDS);
    message->is_answer = true;
    seeds->is_from_leader =
        raft_node_group_state (self->node, seeds->group_id, &failure) == RAFT_NODE_GROUP_LEADS;
    raft_seeds_write (seeds, &message->head);
    seeds->is_from_leader = false;
    actor_answer (self->actor, self->peers, &message->message);
}

// These two sources know of nodes that share no group with this one, even without a catalog.
static bool s_is_id_taken (const raft_keeper_t *self, uint32_t node_id, uint64_t directory_id)
{
    for (uint32_t i = 0; directory_id == 0 && i < self->hosts.count; i++) {
        if (self->hosts.nodes[i].node_id == node_id && self->hosts.nodes[i].count > 0) {
            return true;
        }
    }
    return raft_seeds_disown (&self->seeds, node_id, directory_id ? directory_id : UINT64_MAX);
}

// Whether the node hosts groups that have yet to begin.
static bool s_has_no_data (const raft_keeper_t *self)
{
    const raft_node_replay_t replay = raft_node_replay (self->node);
    return replay.groups > 0 && replay.is_done && !replay.has_entries &&
           raft_node_failure (self->node) == 0;
}

// The seeds are the best answer, because they follow changes of membership and know the rules.
static void s_write_members (const raft_keeper_t *self, dt_buffer_t *out)
{
    raft_seeds_t *members = dt_memdup (&self->seeds, sizeof *members);
    const raft_config_t *known = self->options->contacts;
    if (members->count == 0 && known) {
        members->count = known->nodes_count;
        memcpy (members->nodes, known->nodes, known->nodes_count * sizeof known->nodes[0]);
    }
    if (members->count == 0) {
        members->nodes[members->count++] = (raft_node_info_t){.id = self->options->node_id};
    }
    for (raft_node_info_t *node = members->nodes; node < members->nodes + members->count; node++) {
        (void) peer_book_resolve (self->options->book, node->id, node->directory_id, node->peer,
                                  node->service);
    }
    raft_seeds_write (members, out);
    free (members);
}

void raft_keeper_answer_seed (raft_keeper_t *self, const peer_call_t *asked)
{
    const uint32_t node_id = asked->base.node_id;
    const bool knows = raft_node_knows_rules (self->node);
    const bool is_taken =
        asked->is_id_taken || s_is_id_taken (self, node_id, asked->base.directory_id);
    if (!knows && (is_taken || !s_has_no_data (self))) {
        return; // This node has only just started. The question is repeated.
    }
    peer_call_t *answer = peer_call_new (node_id, PEER_LINK_SEED_ANSWER);
    answer->base.is_answer = true;
    transport_route_copy (&answer->route, &asked->route);
    if (knows) {
        msgpack_write_bool (&answer->base.head, is_taken);
        s_write_members (self, &answer->base.head);
    } else {
        msgpack_write_nil (
            &answer->base.head); // The other founders wait for this (docs/design/cluster.md).
    }
    actor_answer (self->actor, self->peers, &answer->base.message);
}

static void s_offer (raft_keeper_t *self, const raft_seeds_t *offered)
{
    const net_guard_t *guard = &self->options->guard;
    if (offered->group_id != guard->source (guard->argument) ||
        !raft_seeds_take (&self->seeds, offered)) {
        return;
    }
    self->rules.save_ns = 0;
    raft_keeper_choose_hubs (self);
    // This node may be stopped for good before the others ask again.
    for (uint32_t i = 0; i < self->hosts.count; i++) {
        raft_keeper_tell_seeds (self, self->hosts.nodes[i].node_id);
    }
}

void raft_keeper_hear_seeds (raft_keeper_t *self, const peer_message_t *told)
{
    raft_seeds_t *offered = dt_malloc (sizeof *offered);
    // A member of the group knows best from its own log.
    bool is_member = self->seeds.count > 0 && !s_needs_seeds (self);
    if (raft_seeds_read (offered, told->data, told->bytes) &&
        !(is_member && offered->group_id == self->seeds.group_id)) {
        s_offer (self, offered);
    }
    free (offered);
}

void raft_keeper_on_members (raft_keeper_t *self, const raft_group_members_t *members)
{
    if (!self->peers) {
        return;
    }
    raft_seeds_t *offered = dt_zalloc (1, sizeof *offered);
    dt_assert (members->count <= RAFT_CONFIG_NODES_MAX);
    offered->group_id = members->group_id;
    offered->index = members->index;
    offered->is_from_leader = members->leads;
    offered->count = members->count;
    memcpy (offered->nodes, members->nodes, members->count * sizeof members->nodes[0]);
    s_offer (self, offered);
    free (offered);
}
