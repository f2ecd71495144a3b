// dtkv_topic_nodes - the part of a topic that is in the tree (docs/design/topics.md).
//
// A topic is a directory. It and all nodes below it have the flag DTKV_NODE_TOPIC:
//
//     NAME              a consumer: its position in decimal, or PROTOCOL_QUEUE_VALUE
//     @timers.NAME      a timer (dtkv_timer.h)
//     @producers.NAME   a named producer (dtkv_producer.h)
//     @source           the path whose changes the topic gets (dtkv_feeds.h)
//     @removed          the names of its removed queues, oldest first, each followed by a dot
//
// Outside topics, only the key `partitions` of a partitioned topic has the flag.

#ifndef DTKV_TOPIC_NODES_H
#define DTKV_TOPIC_NODES_H

#include "dtkv/core/modules/topics/dtkv_topic.h"
#include "dtkv/core/tree/dtkv_tree.h"

dtkv_directory_t *dtkv_topic_directory (const dtkv_topic_t *topic, const dtkv_tree_t *tree);

// A child of a topic's directory, or NULL.
dtkv_node_t *dtkv_topic_child (const dtkv_directory_t *topic, const char *name);

// The children of @timers or @producers. The order is empty if the topic has no such directory.
const dtkv_order_t *dtkv_topic_members (const dtkv_directory_t *topic, const char *name);

// Whether a child of a topic is a consumer.
static inline bool dtkv_topic_child_is_consumer (const dtkv_node_t *child)
{
    return *dtkv_node_name (child) != '@';
}

uint64_t dtkv_topic_count_consumers (const dtkv_directory_t *topic);

// A consumer's position. It is UINT64_MAX for any other child of a topic.
uint64_t dtkv_consumer_position (const dtkv_node_t *consumer);
bool dtkv_consumer_is_queue (const dtkv_node_t *consumer);

// Whether the topic is the hidden subtree, or is in it.
bool dtkv_topic_has_hidden_path (const dtkv_topic_t *topic, const dtkv_tree_t *tree);

// Whether the tree has the topic's directory, with valid nodes in it. For a hidden topic, this leaves out
// the timers and producers, because clients are waiting.
bool dtkv_topic_is_in_tree (const dtkv_topic_t *topic, const dtkv_tree_t *tree);

// Whether a node other than the root is a valid timer or producer of a topic. dtkv_topic_is_in_tree
// gives the same answer with and without such a node.
bool dtkv_topic_is_sound_member (const dtkv_node_t *node);

#endif // DTKV_TOPIC_NODES_H
