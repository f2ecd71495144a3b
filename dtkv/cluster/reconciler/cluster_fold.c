// Groups and mount points. The nodes follow from them, in cluster_fold_nodes.c.

#include "dtkv/cluster/reconciler/cluster_fold.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/cluster/reconciler/cluster_trust.h"

// One node's word on a group.
typedef struct {
    const cluster_source_t *source;
    const cluster_replica_t *replica;
} s_word_t;

// All that the nodes say about one group.
typedef struct {
    s_word_t *words;
    size_t count;
} s_words_t;

// Visits the groups of all reports in ascending order.
typedef struct {
    const cluster_fold_t *fold;
    size_t *places; // For each source, its next replica.
    uint32_t group; // The group in hand.
    s_words_t said; // What the nodes say about it.
} s_merge_t;

static s_merge_t s_merge_begin (const cluster_fold_t *fold)
{
    return (s_merge_t){.fold = fold,
                       .places = dt_zalloc (fold->count + 1, sizeof (size_t)),
                       .said.words = dt_zalloc (fold->count + 1, sizeof (s_word_t))};
}

// Returns false after the last group, and frees the merge.
static bool s_merge_next (s_merge_t *merge)
{
    s_words_t *said = &merge->said;
    said->count = 0;
    for (size_t i = 0; i < merge->fold->count; i++) {
        const cluster_source_t *source = merge->fold->sources[i];
        size_t *place = &merge->places[i];
        *place +=
            *place < source->report.count && source->report.replicas[*place].group == merge->group;
        if (*place == source->report.count) {
            continue;
        }
        const cluster_replica_t *replica = &source->report.replicas[*place];
        if (said->count > 0 && replica->group < said->words[0].replica->group) {
            said->count = 0;
        }
        if (said->count == 0 || replica->group == said->words[0].replica->group) {
            said->words[said->count++] = (s_word_t){source, replica};
        }
    }
    if (said->count == 0) {
        free (merge->places);
        free (said->words);
        return false;
    }
    merge->group = said->words[0].replica->group;
    return true;
}

// A node is still polled for a moment after the catalog has stopped trusting it. If its word on the
// members of a group counted then, a removed node could make itself a member again.
static bool s_is_stranger (const cluster_catalog_t *catalog, const cluster_source_t *source)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, source->node_id);
    return source->is_stranger ||
           (node && node->id != catalog->reconciler && !cluster_trust_has (catalog, node));
}

static bool s_shares (const cluster_ids_t *ids, const cluster_config_t *config)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        if (cluster_config_member (config, ids->ids[i])) {
            return true;
        }
    }
    return false;
}

// Whether a replica on a node that is no member shows itself to be part of a different group.
static bool s_looks_foreign (const cluster_group_t *group, s_word_t word)
{
    const cluster_replica_t *replica = word.replica;
    const cluster_config_t *config = replica->config;
    if (replica->state == CLUSTER_REPLICA_RETIRED || !config || config->index == 0 ||
        !cluster_config_member (config, word.source->node_id)) {
        return false;
    }
    if (cluster_ids_has (&group->superseded, word.source->node_id)) {
        // Both sides of a partition may have been revived, and neither is the later one then. A
        // member that was left behind has neither a leader nor a later configuration.
        return config->revival == group->revival && !s_shares (&group->voters, config) &&
               (cluster_config_member (config, replica->leader) ||
                config->index > group->config_index);
    }
    if (replica->founders != 0 && group->founders != 0) {
        return replica->founders != group->founders;
    }
    if (s_shares (&group->voters, config) || s_shares (&group->observers, config)) {
        return false;
    }
    // A founder that was removed while it was down also has other members in mind, but none of those
    // leads it. A node that has joined later is judged by the company that it keeps.
    return replica->founders != 0
               ? word.source->is_up && cluster_config_member (config, replica->leader)
               : s_shares (&group->rivals, config);
}

// Drop the nodes that have left the cluster, or have become members of the group.
static void s_keep_outsiders (const cluster_catalog_t *catalog, const cluster_group_t *group,
                              cluster_ids_t *ids)
{
    for (uint32_t i = ids->count; i-- > 0;) {
        const uint32_t id = ids->ids[i];
        const cluster_node_t *node = cluster_catalog_node (catalog, id);
        if (!node || node->state == CLUSTER_NODE_REMOVED || cluster_group_has (group, id)) {
            cluster_ids_remove (ids, id);
        }
    }
}

// A rival stays one until its replica is gone, also while it is down or has no leader.
static void s_fold_rivals (const cluster_catalog_t *catalog, cluster_group_t *group, s_words_t said)
{
    // The second pass finds the nodes that have joined the founders found in the first.
    for (size_t i = 0; i < 2 * said.count; i++) {
        const s_word_t word = said.words[i % said.count];
        if (s_is_stranger (catalog, word.source)) {
            continue;
        }
        if (word.replica->state == CLUSTER_REPLICA_REMOVED) {
            cluster_ids_remove (&group->rivals, word.source->node_id);
        } else if (!cluster_group_has (group, word.source->node_id) &&
                   s_looks_foreign (group, word)) {
            (void) cluster_ids_add (&group->rivals, word.source->node_id);
        }
    }
    s_keep_outsiders (catalog, group, &group->rivals);
}

static bool s_is_recorded (const cluster_group_t *group, const cluster_config_t *config)
{
    return config && config->revival == group->revival && config->index == group->config_index;
}

static void s_take_founders (cluster_group_t *group, s_words_t said)
{
    for (size_t i = 0; i < said.count && group->founders == 0; i++) {
        const s_word_t word = said.words[i];
        if (!word.source->is_stranger && word.replica->state == CLUSTER_REPLICA_RUNNING &&
            s_is_recorded (group, word.replica->config) &&
            cluster_group_has (group, word.source->node_id)) {
            group->founders = word.replica->founders;
        }
    }
}

// Whether a replica's configuration may be entered. `stored` is the group's record, or NULL.
static bool s_counts (const cluster_fold_t *fold, const cluster_catalog_t *catalog,
                      const cluster_group_t *stored, s_word_t word)
{
    const cluster_replica_t *replica = word.replica;
    uint32_t node_id = word.source->node_id;
    if (!replica->config || replica->state == CLUSTER_REPLICA_REMOVED ||
        replica->is_hidden != (replica->group == catalog->group.id) ||
        (stored && cluster_ids_has (&stored->rivals, node_id))) {
        return false;
    }
    if (s_is_stranger (catalog, word.source)) {
        // Without a leader, it may be the last replica of a group that was removed long ago.
        const cluster_node_t *node = cluster_catalog_node (catalog, node_id);
        return !stored && replica->leader != 0 && node && node->state == CLUSTER_NODE_NEW &&
               (!fold->is_guarded || cluster_lineage_is_mounted (catalog, replica->group));
    }
    // An orphan that has missed its own removal must not bring its group back. A new group with the
    // same id has a leader, or no entries yet.
    if (!stored && replica->leader == 0 && replica->config->index > 0 &&
        cluster_lineage_has_orphan (catalog, (cluster_orphan_t){replica->group, node_id})) {
        return false;
    }
    // A retired replica may be left from an earlier group with the same id.
    return replica->state != CLUSTER_REPLICA_RETIRED ||
           (stored && cluster_group_has (stored, node_id));
}

// The replica with the newest configuration, unless the catalog has a newer one.
static const cluster_replica_t *s_newest (const cluster_fold_t *fold,
                                          const cluster_catalog_t *catalog,
                                          const cluster_group_t *stored, s_words_t said)
{
    const cluster_replica_t *newest = NULL;
    for (size_t i = 0; i < said.count; i++) {
        const cluster_replica_t *replica = said.words[i].replica;
        if (s_counts (fold, catalog, stored, said.words[i]) &&
            (!newest || cluster_config_is_later (replica->config, newest->config->revival,
                                                 newest->config->index))) {
            newest = replica;
        }
    }
    const bool is_outdated =
        newest && stored && !s_is_recorded (stored, newest->config) &&
        !cluster_config_is_later (newest->config, stored->revival, stored->config_index);
    return is_outdated ? NULL : newest;
}

static bool s_is_removed (const cluster_ids_t *voters, s_words_t said)
{
    uint32_t removed = 0;
    for (size_t i = 0; i < said.count; i++) {
        const s_word_t *word = &said.words[i];
        removed += word->replica->state == CLUSTER_REPLICA_REMOVED && !word->source->is_stranger &&
                   cluster_ids_has (voters, word->source->node_id);
    }
    return removed > voters->count / 2;
}

// An operator who makes a drained node a member again wants it to be used. A removed node stays
// removed, even if a leader that has not heard of the removal adds it.
static void s_welcome (cluster_catalog_t *catalog, const cluster_group_t *before,
                       const cluster_ids_t *members)
{
    for (uint32_t i = 0; i < members->count; i++) {
        cluster_node_t *node = cluster_catalog_node (catalog, members->ids[i]);
        if (node && !cluster_group_has (before, node->id) && node->state == CLUSTER_NODE_DRAINED) {
            node->state = CLUSTER_NODE_ACTIVE;
        }
    }
}

// The members that a revival drops stay nodes of the cluster until an operator removes them. They are
// polled when they return, and so hear of the revival.
static void s_supersede (cluster_catalog_t *catalog, cluster_group_t *group,
                         const cluster_ids_t *members, const cluster_config_t *config)
{
    for (uint32_t i = 0; config->revival > group->revival && i < members->count; i++) {
        cluster_node_t *node = cluster_catalog_node (catalog, members->ids[i]);
        if (node && !cluster_config_member (config, node->id)) {
            node->was_added |= node->state == CLUSTER_NODE_ACTIVE;
            (void) cluster_ids_add (&group->superseded, node->id);
        }
    }
}

static void s_forget_superseded (const cluster_catalog_t *catalog, cluster_group_t *group,
                                 s_words_t said)
{
    for (size_t i = 0; i < said.count; i++) {
        if (said.words[i].replica->state == CLUSTER_REPLICA_REMOVED) {
            cluster_ids_remove (&group->superseded, said.words[i].source->node_id);
        }
    }
    s_keep_outsiders (catalog, group, &group->superseded);
}

static void s_take_config (cluster_group_t *group, const cluster_replica_t *replica)
{
    const cluster_config_t *config = replica->config;
    dt_assert (config->revival > group->revival || config->index >= group->config_index);
    group->revival = config->revival;
    group->config_index = config->index;
    group->voters = config->voters;
    group->observers = config->observers;
    group->next_voters = config->next_voters;
    group->is_tree = replica->is_tree;
}

static bool s_is_live (const cluster_group_t *group, s_word_t word)
{
    return word.source->is_up && !word.source->is_stranger &&
           word.replica->state == CLUSTER_REPLICA_RUNNING &&
           cluster_group_has (group, word.source->node_id);
}

// The word that counts on who leads: one of the highest term, and the leader's own if there is one.
static const s_word_t *s_witness (const cluster_group_t *group, s_words_t said)
{
    const s_word_t *best = NULL;
    for (size_t i = 0; i < said.count; i++) {
        const s_word_t *word = &said.words[i];
        const cluster_replica_t *replica = word->replica;
        if (!s_is_live (group, *word) || replica->leader == 0) {
            continue;
        }
        bool is_better = best && replica->term == best->replica->term &&
                         best->replica->leader != best->source->node_id &&
                         (replica->leader == word->source->node_id || replica->is_current);
        best = !best || replica->term > best->replica->term || is_better ? word : best;
    }
    return best;
}

// Without the leader's own word, each replica speaks for itself. This is the case while the leader
// runs an older version, and while the group has no leader.
static void s_observe_members (cluster_group_t *group, s_words_t said)
{
    if (group->leader != 0) {
        (void) cluster_ids_add (&group->healthy, group->leader);
    }
    for (size_t i = 0; i < said.count; i++) {
        const s_word_t *word = &said.words[i];
        if (s_is_live (group, *word) && (group->leader == 0 || word->replica->is_current)) {
            (void) cluster_ids_add (&group->healthy, word->source->node_id);
        }
    }
}

// A node must be able to replace one of its own size. So the figure is a lower bound, as reports may be
// off by an eighth, and it is 0 for a group that has already filled a voter.
static uint64_t s_overhead_bytes (const cluster_group_t *group, s_words_t said)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < said.count; i++) {
        const s_word_t *word = &said.words[i];
        const cluster_node_t *node = &word->source->report.node;
        if (!s_is_live (group, *word) || !cluster_ids_has (&group->voters, node->id)) {
            continue;
        }
        if (node->memory_bytes_max > 0 && node->memory_bytes >= node->memory_bytes_max) {
            return 0;
        }
        bytes = word->replica->overhead_bytes > bytes ? word->replica->overhead_bytes : bytes;
    }
    return bytes - bytes / 8;
}

// Returns the replica whose mount points are up to date, or NULL.
static const cluster_replica_t *s_observe (cluster_group_t *group, s_words_t said)
{
    const s_word_t *witness = s_witness (group, said);
    group->leader = witness ? witness->replica->leader : 0;
    group->is_changing = group->next_voters.count > 0 || (witness && witness->replica->is_changing);
    if (witness && witness->source->node_id == group->leader) {
        group->healthy = witness->replica->healthy;
    } else {
        s_observe_members (group, said);
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < said.count; i++) {
        const s_word_t *word = &said.words[i];
        if (s_is_live (group, *word)) {
            group->load += word->replica->load;
            bytes = word->replica->bytes > bytes ? word->replica->bytes : bytes;
        } else if (word->source->is_up && !word->source->is_stranger) {
            // The leader of a sleeping group may not notice for a while that a replica has stopped.
            cluster_ids_remove (&group->healthy, word->source->node_id);
        }
    }
    group->bytes = bytes ? bytes : group->bytes;
    group->overhead_bytes = s_overhead_bytes (group, said);
    return witness && witness->replica->is_current ? witness->replica : NULL;
}

static void s_clear_observed (cluster_group_t *group)
{
    group->leader = 0;
    group->healthy = (cluster_ids_t){0};
    group->load = 0;
}

// Enter and drop groups. Returns whether a group looks removed but was kept.
static bool s_fold_members (const cluster_fold_t *fold, cluster_catalog_t *catalog)
{
    bool needs_fresh = false;
    for (s_merge_t merge = s_merge_begin (fold); s_merge_next (&merge);) {
        bool is_own = merge.group == catalog->group.id;
        cluster_group_t *group =
            is_own ? &catalog->group : cluster_catalog_group (catalog, merge.group);
        if (group && !is_own) {
            s_fold_rivals (catalog, group, merge.said);
        }
        const cluster_replica_t *newest = s_newest (fold, catalog, group, merge.said);
        if (!group && (!newest || cluster_catalog_is_abandoned (catalog, merge.group))) {
            continue;
        }
        if (!is_own &&
            s_is_removed (newest ? &newest->config->voters : &group->voters, merge.said)) {
            needs_fresh = needs_fresh || (group && !fold->is_fresh);
            if (fold->is_fresh) {
                cluster_lineage_drop_removed (catalog, merge.group);
            }
            continue;
        }
        group = group ? group : cluster_catalog_put_group (catalog, merge.group);
        if (group && newest && !is_own) {
            s_welcome (catalog, group, &newest->config->voters);
            s_welcome (catalog, group, &newest->config->observers);
            s_supersede (catalog, group, &group->voters, newest->config);
            s_supersede (catalog, group, &group->observers, newest->config);
        }
        if (group && newest) {
            s_take_config (group, newest);
        }
        if (group && !is_own) {
            s_take_founders (group, merge.said);
            s_forget_superseded (catalog, group, merge.said);
        }
    }
    return needs_fresh;
}

// The configuration that the group's record was made from, as a trusted node has reported it.
static const cluster_config_t *s_config_of (const cluster_catalog_t *catalog,
                                            const cluster_group_t *group, s_words_t said)
{
    for (size_t i = 0; i < said.count; i++) {
        const cluster_config_t *config = said.words[i].replica->config;
        if (s_is_recorded (group, config) && !s_is_stranger (catalog, said.words[i].source) &&
            !cluster_ids_has (&group->rivals, said.words[i].source->node_id)) {
            return config;
        }
    }
    return NULL;
}

static void s_fold_mounts (cluster_catalog_t *catalog, const cluster_replica_t *const *mounters)
{
    size_t kept = 0;
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const cluster_group_t *parent = cluster_catalog_group (catalog, catalog->mounts[i].parent);
        if (parent &&
            (!mounters[parent - catalog->groups] || dt_planted (DT_PLANTED_MOUNTS_KEPT))) {
            catalog->mounts[kept++] = catalog->mounts[i];
        } else {
            free (catalog->mounts[i].path);
        }
    }
    catalog->mounts_count = kept;
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (!mounters[i] || mounters[i]->mounts.bytes == 0) {
            continue;
        }
        const msgpack_codec_t codec =
            MSGPACK_READING (mounters[i]->mounts.data, mounters[i]->mounts.bytes);
        for (uint32_t left = msgpack_cursor_array (codec.in); left > 0; left--) {
            msgpack_slice_t path = {0};
            uint32_t target = 0;
            cluster_report_mount (codec, &path, &target);
            cluster_mount_t *mount =
                cluster_catalog_put_mount (catalog, catalog->groups[i].id, path.data, path.bytes);
            if (mount) {
                mount->group = target;
            }
        }
        dt_assert (codec.in->rc == 0); // The reader of reports has checked them.
    }
}

bool cluster_fold (const cluster_fold_t *self, cluster_catalog_t *catalog)
{
    bool needs_fresh = s_fold_members (self, catalog);
    // For each group: see cluster_fold_nodes; and the replica whose mount points count, or NULL.
    const cluster_config_t **configs = dt_zalloc (catalog->groups_count + 1, sizeof *configs);
    const cluster_replica_t **mounters = dt_zalloc (catalog->groups_count + 1, sizeof *mounters);
    const cluster_config_t *own = NULL;
    s_clear_observed (&catalog->group);
    for (size_t i = 0; i < catalog->groups_count; i++) {
        s_clear_observed (&catalog->groups[i]);
    }
    for (s_merge_t merge = s_merge_begin (self); s_merge_next (&merge);) {
        cluster_group_t *group = cluster_catalog_group (catalog, merge.group);
        if (merge.group == catalog->group.id) {
            (void) s_observe (&catalog->group, merge.said);
            own = s_config_of (catalog, &catalog->group, merge.said);
        } else if (group) {
            mounters[group - catalog->groups] = s_observe (group, merge.said);
            configs[group - catalog->groups] = s_config_of (catalog, group, merge.said);
        }
    }
    s_fold_mounts (catalog, mounters);
    cluster_fold_nodes (self, catalog, configs, own);
    free (configs);
    free (mounters);
    return needs_fresh;
}
