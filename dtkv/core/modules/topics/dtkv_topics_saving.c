// Saves topics in snapshots, and loads them. dtkv_topic_record.h has the format.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_queue_record.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "dtkv/core/modules/topics/dtkv_topic_move.h"
#include "dtkv/core/modules/topics/dtkv_topic_record.h"
#include "dtkv/core/modules/topics/dtkv_topics_duties.h"

typedef struct dtkv_topics_saving {
    dtkv_topic_t **topics; // Owned. It has a reference to each topic that is not written yet.
    size_t count;
    size_t written;
    dtkv_queue_cursor_t queues; // In the next topic.
    bool is_in_topic;           // That topic's own record has been written.
} s_saving_t;

typedef struct dtkv_topics_loading {
    dt_buffer_t preface;
    uint64_t nodes;         // Nodes of topics that no topic record has claimed yet.
    dtkv_topic_t *topic;    // Owned: the one whose queues are being read; or NULL.
    bool has_hidden_sample; // A child of the hidden top that is not part of a topic is kept.
} s_loading_t;

void dtkv_topics_format (const dtkv_store_t *store, dtkv_header_t *header)
{
    const dtkv_topics_t *topics = store->tree.topics;
    if (topics->taps.count > 0 || topics->sums.queues_with_flow > 0 ||
        dtkv_schedule_is_any (&store->tree)) {
        dtkv_header_require (header, DTKV_SNAPSHOT_ONE_TREE);
    }
    for (size_t i = 0; topics->sums.queues > 0 && i < topics->count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (topics, i);
        for (size_t j = 0; j < topic->queue_count; j++) {
            if (dtkv_key_rates_is_large (&topic->queues[j]->flow.limited)) {
                dtkv_header_require (header, DTKV_SNAPSHOT_MANY_RATES);
            }
            if (dtkv_queue_has_names (topic->queues[j])) {
                dtkv_header_require (header, DTKV_SNAPSHOT_LEVEL_13);
            }
        }
    }
}

void dtkv_topics_write_head (const dtkv_store_t *store, dt_buffer_t *out)
{
    dtkv_taps_write (&store->tree.topics->taps, out);
}

void dtkv_topics_begin_save (dtkv_store_t *store)
{
    dtkv_topics_t *topics = store->tree.topics;
    dt_assert (!topics->saving);
    dt_assert (topics->open.bytes == 0);
    s_saving_t *self = topics->saving = dt_zalloc (1, sizeof *self);
    self->count = topics->count;
    self->topics = dtkv_topics_list (topics);
    for (size_t i = 0; i < self->count; i++) {
        self->topics[i]->references++;
    }
}

void dtkv_topics_write_preface (const dtkv_store_t *store, dt_buffer_t *out)
{
    const s_saving_t *self = store->tree.topics->saving;
    if (self->count > 0) {
        dtkv_topic_record_write_preface (self->topics, self->count, out);
    }
}

bool dtkv_topics_save (dtkv_store_t *store, size_t end, dt_buffer_t *out)
{
    s_saving_t *self = store->tree.topics->saving;
    while (out->bytes < end && self->written < self->count) {
        const dtkv_topic_t *topic = self->topics[self->written];
        dt_assert (topic->references > 0);
        if (!self->is_in_topic) {
            dtkv_topic_record_write (topic, out);
            self->queues = (dtkv_queue_cursor_t){0};
        }
        self->is_in_topic = dtkv_queue_record_write (topic, &self->queues, out);
        if (!self->is_in_topic) {
            dtkv_topic_release (&self->topics[self->written++]);
        }
    }
    dt_assert (self->written < self->count || !self->is_in_topic);
    return self->written == self->count;
}

void dtkv_topics_end_save (dtkv_store_t *store)
{
    s_saving_t *self = store->tree.topics->saving;
    store->tree.topics->saving = NULL;
    while (self->written < self->count) {
        dtkv_topic_release (&self->topics[self->written++]);
    }
    free (self->topics);
    free (self);
}

// --- loading ---------------------------------------------------------------------------------------

static s_loading_t *s_loading (dtkv_topics_t *topics)
{
    if (!topics->loading) {
        topics->loading = dt_zalloc (1, sizeof *topics->loading);
    }
    return topics->loading;
}

void dtkv_topics_drop_loading (dtkv_store_t *store)
{
    s_loading_t *self = s_loading (store->tree.topics);
    store->tree.topics->loading = NULL;
    if (self->topic) {
        dtkv_topic_release (&self->topic);
    }
    dt_buffer_deinit (&self->preface);
    free (self);
}

int64_t dtkv_topics_read_preface (dtkv_store_t *store, const uint8_t *data, size_t bytes)
{
    dt_buffer_t *preface = &s_loading (store->tree.topics)->preface;
    const int64_t whole = preface->bytes == 0 ? dtkv_topic_record_preface_bytes (data) : 0;
    if (whole > 0 && (size_t) whole <= bytes) {
        dt_buffer_append (preface, data, (size_t) whole);
    }
    return whole;
}

uint64_t dtkv_topics_head_bytes_max (const dtkv_header_t *header)
{
    return dtkv_header_is_one_tree (header) ? DTKV_TAPS_ENCODED_MAX : 0;
}

int dtkv_topics_read_head (const dtkv_loading_t *loading, msgpack_slice_t *rest)
{
    dtkv_tree_t *tree = &loading->store->tree;
    if (dtkv_header_is_one_tree (loading->header) && !dtkv_taps_read (&tree->topics->taps, rest)) {
        return DT_ERR_CORRUPT;
    }
    dtkv_tree_listen (tree, DTKV_MODULE_topics, tree->topics->taps.count > 0);
    return 0;
}

void dtkv_topics_count_node (dtkv_tree_t *tree, const dtkv_node_t *node, bool is_hidden,
                             bool is_freed)
{
    if (!(node->flags & DTKV_NODE_TOPIC) || is_hidden) {
        return;
    }
    const bool counts_partitions = node->flags == DTKV_NODE_TOPIC &&
                                   !(node->parent->node.flags & DTKV_NODE_TOPIC) &&
                                   node == dtkv_topic_child (node->parent, PROTOCOL_PARTITIONS_KEY);
    s_loading (tree->topics)->nodes += is_freed ? -1 : !counts_partitions;
}

bool dtkv_topics_needs_node (dtkv_tree_t *tree, const dtkv_node_t *node, const dt_buffer_t *path)
{
    (void) path;
    if ((node->flags | node->parent->node.flags) & DTKV_NODE_TOPIC) {
        return !dtkv_topic_is_sound_member (node);
    }
    // One node is enough to show that the hidden top is not a topic.
    s_loading_t *self = s_loading (tree->topics);
    const bool is_sample = node->parent == tree->hidden.top && !self->has_hidden_sample;
    self->has_hidden_sample |= is_sample;
    return is_sample;
}

// After the last record of a topic's queues.
static bool s_add_topic (s_loading_t *self, dtkv_tree_t *tree)
{
    dtkv_topics_t *topics = tree->topics;
    dtkv_topic_t *topic = self->topic;
    topic->is_hidden = dtkv_topic_has_hidden_path (topic, tree);
    if (dtkv_topics_before (topics, topic->path, topic->path_bytes) != topics->count ||
        !dtkv_topic_is_sound (topic) ||
        !(topic->is_hidden || dtkv_topic_is_in_tree (topic, tree))) {
        return false;
    }
    if (!topic->is_hidden) {
        const dtkv_directory_t *directory = dtkv_topic_directory (topic, tree);
        self->nodes -= 1 + directory->descendants;
        topic->timers = directory->sums.temporaries;
        dtkv_topic_charge (topic, tree);
    }
    self->topic = NULL;
    dtkv_topics_add (topics, topic);
    dt_assert (dtkv_topics_at (topics, topics->count - 1) == topic);
    dtkv_feeds_update (tree, topic->path, topic->path_bytes);
    return true;
}

int64_t dtkv_topics_load (const dtkv_loading_t *loading, const uint8_t *data, size_t bytes)
{
    dtkv_tree_t *tree = &loading->store->tree;
    s_loading_t *self = s_loading (tree->topics);
    if (self->topic && (*data == DTKV_RECORD_QUEUE || *data == DTKV_RECORD_JOB)) {
        return dtkv_queue_record_read (self->topic, data, bytes);
    }
    if (self->topic && !s_add_topic (self, tree)) {
        return DT_ERR_CORRUPT;
    }
    return *data == DTKV_RECORD_TOPIC ? dtkv_topic_record_read (data, bytes, &self->topic)
                                      : DTKV_NOT_MINE;
}

// Each topic of the tree has a record, and the preface lists exactly their files.
int dtkv_topics_end_load (const dtkv_loading_t *loading)
{
    const dtkv_tree_t *tree = &loading->store->tree;
    const s_loading_t *self = s_loading (tree->topics);
    dt_buffer_t preface = {0};
    dtkv_topics_begin_save (loading->store);
    dtkv_topics_write_preface (loading->store, &preface);
    dtkv_topics_end_save (loading->store);
    const bool is_sound =
        dtkv_bytes_compare (preface.data, preface.bytes, self->preface.data, self->preface.bytes) ==
            0 &&
        self->nodes == 0 &&
        (!tree->migration->arrival.is_complete || dtkv_topic_move_is_whole (tree));
    dt_buffer_deinit (&preface);
    dtkv_topics_drop_loading (loading->store);
    return is_sound ? 0 : DT_ERR_CORRUPT;
}
