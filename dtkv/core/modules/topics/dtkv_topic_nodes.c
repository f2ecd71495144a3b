#include "dtkv/core/modules/topics/dtkv_topic_nodes.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/topics/dtkv_producer.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"

enum { POSITION_DIGITS_MAX = 19 };

bool dtkv_topic_has_hidden_path (const dtkv_topic_t *topic, const dtkv_tree_t *tree)
{
    const dt_buffer_t *top = &tree->hidden.path;
    return tree->hidden.top &&
           dtkv_path_is_below (topic->path, topic->path_bytes, top->data, top->bytes) &&
           !dtkv_borders_above (&tree->hidden.mounts, DTKV_ENCLAVE, topic->path, topic->path_bytes);
}

// The top of the hidden subtree is not in the hash table, and gets its metadata when it is revealed.
static bool s_is_hidden_top (const dtkv_topic_t *topic, const dtkv_tree_t *tree)
{
    return topic->is_hidden && topic->path_bytes == tree->hidden.path.bytes;
}

dtkv_directory_t *dtkv_topic_directory (const dtkv_topic_t *topic, const dtkv_tree_t *tree)
{
    if (s_is_hidden_top (topic, tree)) {
        return tree->hidden.top;
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, topic->path, topic->path_bytes);
    dt_assert (node);
    return dtkv_node_directory (node);
}

dtkv_node_t *dtkv_topic_child (const dtkv_directory_t *topic, const char *name)
{
    dtkv_position_t at;
    return dtkv_order_find (&topic->children, (const uint8_t *) name, strlen (name), &at)
               ? dtkv_order_at (&topic->children, at)
               : NULL;
}

const dtkv_order_t *dtkv_topic_members (const dtkv_directory_t *topic, const char *name)
{
    static const dtkv_order_t none;
    const dtkv_node_t *node = dtkv_topic_child (topic, name);
    return node ? &dtkv_node_directory (node)->children : &none;
}

uint64_t dtkv_topic_count_consumers (const dtkv_directory_t *topic)
{
    return topic->children.nodes - (dtkv_topic_child (topic, PROTOCOL_TOPIC_TIMERS) != NULL) -
           (dtkv_topic_child (topic, PROTOCOL_TOPIC_PRODUCERS) != NULL) -
           (dtkv_topic_child (topic, PROTOCOL_TOPIC_REMOVED) != NULL) -
           (dtkv_topic_child (topic, PROTOCOL_TOPIC_SOURCE_KEY) != NULL);
}

uint64_t dtkv_consumer_position (const dtkv_node_t *consumer)
{
    const uint32_t digits = consumer->value_bytes;
    if (consumer->flags != DTKV_NODE_TOPIC || !dtkv_topic_child_is_consumer (consumer) ||
        digits == 0 || digits > POSITION_DIGITS_MAX) {
        return UINT64_MAX;
    }
    uint64_t position = 0;
    for (uint32_t i = 0; i < digits; i++) {
        const uint8_t digit = dtkv_node_value (consumer)[i] - '0';
        if (digit > 9) {
            return UINT64_MAX;
        }
        position = position * 10 + digit;
    }
    return position;
}

bool dtkv_consumer_is_queue (const dtkv_node_t *consumer)
{
    return consumer->flags == DTKV_NODE_TOPIC && dtkv_topic_child_is_consumer (consumer) &&
           consumer->value_bytes == strlen (PROTOCOL_QUEUE_VALUE) &&
           memcmp (dtkv_node_value (consumer), PROTOCOL_QUEUE_VALUE, consumer->value_bytes) == 0;
}

static bool s_has_sound_members (const dtkv_node_t *node, bool (*is_sound) (const dtkv_node_t *))
{
    if (node->flags != (DTKV_NODE_DIRECTORY | DTKV_NODE_TOPIC)) {
        return false;
    }
    const dtkv_order_t *members = &dtkv_node_directory (node)->children;
    dtkv_position_t at = {0};
    while ((node = dtkv_order_at (members, at)) && is_sound (node)) {
        at = dtkv_order_next (members, at);
    }
    return !node;
}

bool dtkv_topic_is_sound_member (const dtkv_node_t *node)
{
    const dtkv_node_t *parent = &node->parent->node;
    const uint32_t flags = DTKV_NODE_DIRECTORY | DTKV_NODE_TOPIC;
    if (parent->flags != flags || parent->parent->node.flags != flags) {
        return false;
    }
    return parent == dtkv_topic_child (parent->parent, PROTOCOL_TOPIC_TIMERS)
               ? dtkv_timer_is_sound (node)
               : parent == dtkv_topic_child (parent->parent, PROTOCOL_TOPIC_PRODUCERS) &&
                     dtkv_producer_is_sound (node);
}

static bool s_is_sound_reserved (const dtkv_topic_t *topic, const dtkv_node_t *node)
{
    if (topic->is_hidden && node->flags == (DTKV_NODE_DIRECTORY | DTKV_NODE_TOPIC)) {
        return !dtkv_topic_child_is_consumer (node);
    }
    if (node == dtkv_topic_child (node->parent, PROTOCOL_TOPIC_TIMERS)) {
        return s_has_sound_members (node, dtkv_timer_is_sound);
    }
    if (node == dtkv_topic_child (node->parent, PROTOCOL_TOPIC_PRODUCERS)) {
        return s_has_sound_members (node, dtkv_producer_is_sound);
    }
    if (node == dtkv_topic_child (node->parent, PROTOCOL_TOPIC_REMOVED)) {
        return node->flags == DTKV_NODE_TOPIC;
    }
    dtkv_path_t source;
    return node == dtkv_topic_child (node->parent, PROTOCOL_TOPIC_SOURCE_KEY) &&
           node->flags == DTKV_NODE_TOPIC && node->value_bytes > 0 &&
           dtkv_path_parse (&source, dtkv_node_value (node), node->value_bytes,
                            &DTKV_LIMITS_WIDEST) == 0;
}

static bool s_has_sound_children (const dtkv_topic_t *topic, const dtkv_order_t *children)
{
    bool is_found[PROTOCOL_TOPIC_QUEUES_MAX] = {0};
    size_t queues = 0;
    dtkv_position_t at = {0};
    for (const dtkv_node_t *node; (node = dtkv_order_at (children, at));
         at = dtkv_order_next (children, at)) {
        if (dtkv_consumer_position (node) <= topic->end || s_is_sound_reserved (topic, node)) {
            continue;
        }
        const size_t queue = dtkv_topic_find_queue (topic, node->create_index);
        if (!dtkv_consumer_is_queue (node) || queue == topic->queue_count || is_found[queue]) {
            return false;
        }
        is_found[queue] = true;
        queues++;
    }
    return queues == topic->queue_count;
}

bool dtkv_topic_is_in_tree (const dtkv_topic_t *topic, const dtkv_tree_t *tree)
{
    if (s_is_hidden_top (topic, tree)) {
        return s_has_sound_children (topic, &tree->hidden.top->children);
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, topic->path, topic->path_bytes);
    if (!node || node->flags != (DTKV_NODE_DIRECTORY | DTKV_NODE_TOPIC) ||
        node->create_index > topic->file_index || dtkv_tree_temporary_above (node->parent)) {
        return false;
    }
    return s_has_sound_children (topic, &dtkv_node_directory (node)->children);
}
