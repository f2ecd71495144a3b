// The records of the nodes. A group's configuration is the authority on a member's data directory
// and addresses, unless the node has announced that it has left them. A node is the authority on its
// own zone, version and key.

#include "dtkv/cluster/reconciler/cluster_fold.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/cluster_trust.h"

// What the data groups say about one node.
typedef struct {
    bool is_member;
    bool is_healthy;              // Some group's leader hears from it.
    const cluster_member_t *best; // The description that agrees most with what is known.
    int agreement;                // How much that is.
    const cluster_source_t *source;
} s_facts_t;

static bool s_is_unbound (const cluster_catalog_t *catalog, const cluster_node_t *node)
{
    return node->state == CLUSTER_NODE_NEW && !cluster_trust_has (catalog, node);
}

static void s_enter (cluster_catalog_t *catalog, const cluster_ids_t *ids)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        cluster_node_t *node = cluster_catalog_put_node (catalog, ids->ids[i]);
        if (node && node->state == 0) {
            node->state = CLUSTER_NODE_NEW;
        }
    }
}

static void s_enter_all (const cluster_fold_t *fold, cluster_catalog_t *catalog)
{
    size_t strangers = 0;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        strangers += catalog->nodes[i].state == CLUSTER_NODE_NEW;
    }
    s_enter (catalog, &catalog->group.voters);
    s_enter (catalog, &catalog->group.observers);
    for (size_t i = 0; i < catalog->groups_count; i++) {
        s_enter (catalog, &catalog->groups[i].voters);
        s_enter (catalog, &catalog->groups[i].observers);
    }
    for (size_t i = 0; i < fold->count && strangers < CLUSTER_STRANGERS_MAX; i++) {
        const cluster_source_t *source = fold->sources[i];
        if (source->is_up && !cluster_catalog_node (catalog, source->node_id)) {
            s_enter (catalog, &(cluster_ids_t){1, {source->node_id}});
            strangers++;
        }
    }
}

// Groups can disagree while an operator changes them one by one. The record then stays as it is,
// unless the node itself confirms the new address.
static void s_weigh (s_facts_t *facts, const cluster_node_t *node, const cluster_member_t *member)
{
    const cluster_source_t *source = facts->source;
    int agreement = 1 + (strcmp (member->peer, node->peer) == 0);
    agreement +=
        source && !source->is_stranger && strcmp (member->peer, source->report.node.peer) == 0 ? 2
                                                                                               : 0;
    agreement += member->directory_id != 0 ? 4 : 0;
    agreement += member->directory_id == node->directory_id && node->directory_id != 0 ? 8 : 0;
    if (agreement > facts->agreement) {
        facts->agreement = agreement;
        facts->best = member;
    }
}

static void s_gather (const cluster_catalog_t *catalog, const cluster_group_t *group,
                      const cluster_config_t *config, s_facts_t *all)
{
    const cluster_ids_t *lists[] = {&group->voters, &group->observers};
    for (size_t list = 0; list < 2; list++) {
        for (uint32_t i = 0; i < lists[list]->count; i++) {
            const cluster_node_t *node = cluster_catalog_node (catalog, lists[list]->ids[i]);
            if (!node) {
                continue; // The catalog is full.
            }
            s_facts_t *facts = &all[node - catalog->nodes];
            const cluster_member_t *member = cluster_config_member (config, node->id);
            facts->is_member = true;
            facts->is_healthy |= group->leader != 0 && cluster_ids_has (&group->healthy, node->id);
            if (member) {
                s_weigh (facts, node, member);
            }
        }
    }
}

static void s_take_member (cluster_node_t *node, const cluster_member_t *member)
{
    if (member->directory_id != 0 && member->directory_id != node->directory_id) {
        // Another installation has taken the id. What the former one reported does not apply to it.
        *node = (cluster_node_t){.id = node->id,
                                 .state = node->state,
                                 .was_added = node->was_added,
                                 .directory_id = member->directory_id};
    }
    if (member->peer[0]) {
        memcpy (node->peer, member->peer, sizeof node->peer);
    }
    if (member->service[0]) {
        memcpy (node->service, member->service, sizeof node->service);
    }
    // A key that a stranger has claimed must not outlast one that a group has seen proven. A trusted
    // node's own report follows, and overrides this with its newest key.
    if (cluster_trust_is_key (member->key)) {
        memcpy (node->key, member->key, sizeof node->key);
    }
}

static void s_take_report (cluster_node_t *node, const s_facts_t *facts)
{
    const cluster_node_t *own = &facts->source->report.node;
    node->directory_id = own->directory_id;
    memcpy (node->key, own->key, sizeof node->key);
    memcpy (node->zone, own->zone, sizeof node->zone);
    memcpy (node->version, own->version, sizeof node->version);
    node->is_embedded = own->is_embedded;
    if (own->peer[0] && (!facts->is_member || !node->peer[0])) {
        memcpy (node->peer, own->peer, sizeof node->peer);
    }
    bool has_service = facts->best ? facts->best->service[0] : facts->is_member && node->service[0];
    if (own->service[0] && !has_service) {
        memcpy (node->service, own->service, sizeof node->service);
    }
    node->memory_bytes = own->memory_bytes;
    node->memory_bytes_max = own->memory_bytes_max;
    node->is_disk_full = own->is_disk_full;
    memcpy (node->sickness, own->sickness, sizeof node->sickness);
    node->disk_free_bytes = own->disk_free_bytes;
}

// Whether a report is from the node that a record describes.
static bool s_is_own_report (const cluster_catalog_t *catalog, const cluster_node_t *node,
                             const s_facts_t *facts)
{
    const cluster_source_t *source = facts->source;
    if (!source || source->report.node.id != node->id || node->state == CLUSTER_NODE_REMOVED) {
        return false;
    }
    const cluster_node_t *own = &source->report.node;
    if (s_is_unbound (catalog, node) && !facts->is_member) {
        return true;
    }
    if (!source->is_stranger) {
        return node->directory_id == 0 || node->directory_id == own->directory_id;
    }
    // A member that has just been upgraded may share no group with the node that it talks to. It
    // gains nothing by this but the chance to prove the key that its groups have recorded.
    return node->directory_id == own->directory_id &&
           memcmp (node->key, own->key, sizeof node->key) == 0 && !node->version[0];
}

// A node that has just been admitted is still heard of only as a stranger.
static bool s_is_heard (const cluster_node_t *node, const cluster_source_t *source)
{
    return source && source->is_up && source->report.node.directory_id == node->directory_id &&
           memcmp (source->report.node.key, node->key, sizeof node->key) == 0;
}

static uint32_t s_state (const cluster_node_t *node, bool is_member, const cluster_config_t *own)
{
    if (node->state != CLUSTER_NODE_NEW && node->state != CLUSTER_NODE_ACTIVE) {
        return node->state;
    }
    // The catalog's group refuses a node that has come back with another data directory. While the
    // node is NEW, the plans take it out of that group.
    const cluster_member_t *voter = cluster_config_member (own, node->id);
    if (voter && voter->directory_id != 0 && node->directory_id != 0 &&
        voter->directory_id != node->directory_id) {
        return CLUSTER_NODE_NEW;
    }
    return is_member || node->was_added ? CLUSTER_NODE_ACTIVE : CLUSTER_NODE_NEW;
}

static bool s_is_in_a_plan (const cluster_catalog_t *catalog, uint32_t node_id)
{
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (!cluster_plan_has_ended (plan) &&
            (plan->goal.node == node_id || plan->goal.successor == node_id)) {
            return true;
        }
    }
    return false;
}

// The running data replicas of an untrusted node whose groups the catalog lacks.
static uint32_t s_count_unlisted (const cluster_catalog_t *catalog, const cluster_source_t *source)
{
    uint32_t count = 0;
    for (size_t i = 0; source && source->is_stranger && i < source->report.count; i++) {
        const cluster_replica_t *replica = &source->report.replicas[i];
        count += replica->state == CLUSTER_REPLICA_RUNNING && replica->config &&
                 !replica->is_hidden && !cluster_catalog_group (catalog, replica->group) &&
                 !cluster_catalog_is_abandoned (catalog, replica->group);
    }
    return count;
}

void cluster_fold_nodes (const cluster_fold_t *self, cluster_catalog_t *catalog,
                         const cluster_config_t *const *configs, const cluster_config_t *own)
{
    s_enter_all (self, catalog);
    s_facts_t *all = dt_zalloc (catalog->nodes_count + 1, sizeof *all);
    for (size_t i = 0; i < self->count; i++) {
        const cluster_node_t *node = cluster_catalog_node (catalog, self->sources[i]->node_id);
        if (node) {
            all[node - catalog->nodes].source = self->sources[i];
        }
    }
    for (size_t i = 0; i < catalog->groups_count; i++) {
        s_gather (catalog, &catalog->groups[i], configs[i], all);
    }
    for (size_t i = catalog->nodes_count; i-- > 0;) {
        cluster_node_t *node = &catalog->nodes[i];
        const s_facts_t *facts = &all[i];
        const cluster_member_t *member = facts->best;
        if (!member && node->directory_id == 0) {
            member = cluster_config_member (own, node->id);
        }
        if (member) {
            s_take_member (node, member);
        }
        bool has_reported = s_is_own_report (catalog, node, facts);
        if (has_reported) {
            s_take_report (node, facts);
        }
        (void) peer_book_resolve (self->book, node->id, node->directory_id, node->peer,
                                  node->service);
        node->is_up = s_is_heard (node, facts->source) || facts->is_healthy;
        node->is_unreachable = node->is_up && !s_is_heard (node, facts->source);
        // A node that has left its groups before any of them met it can never prove who it is. As a
        // NEW node it may introduce itself, and an operator can add it.
        if (node->directory_id == 0 && !facts->is_member &&
            (node->state == CLUSTER_NODE_ACTIVE || node->state == CLUSTER_NODE_DRAINED)) {
            node->state = CLUSTER_NODE_NEW;
            node->was_added = false;
        }
        node->state = s_state (node, facts->is_member, own);
        // A silent node is still taken to host its groups, or backups would pass without them.
        if (has_reported) {
            node->groups_unlisted = s_count_unlisted (catalog, facts->source);
        } else if (node->state != CLUSTER_NODE_NEW) {
            node->groups_unlisted = 0;
        }
        if (self->forgets && !facts->source && !facts->is_member && s_is_unbound (catalog, node) &&
            node->groups_unlisted == 0 && !s_is_in_a_plan (catalog, node->id)) {
            cluster_catalog_drop_node (catalog, node->id);
        }
    }
    free (all);
}
