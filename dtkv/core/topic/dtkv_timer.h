// dtkv_timer - a timer is a temporary key in its topic's directory @timers. Its value is an array of
// messages, which are published when the key expires.

#ifndef DTKV_TIMER_H
#define DTKV_TIMER_H

#include "dtkv/core/topic/dtkv_topics.h"

static inline bool dtkv_node_is_timer (const dtkv_node_t *node)
{
    return node->flags == (DTKV_NODE_TOPIC | DTKV_NODE_TEMPORARY);
}

// Returns the number of its messages, and puts the cursor at the first.
uint32_t dtkv_timer_messages (const dtkv_node_t *timer, msgpack_cursor_t *cursor);

// Publish its messages. The caller then removes the key. Returns the work, counted in removed keys.
uint64_t dtkv_timer_fire (const dtkv_tree_t *tree, const dtkv_node_t *timer, dtkv_topic_now_t now);

bool dtkv_timer_is_sound (const dtkv_node_t *node);

#endif // DTKV_TIMER_H
