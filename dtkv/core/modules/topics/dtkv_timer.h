// dtkv_timer - a timer is a temporary key in its topic's directory @timers. Its value is an array of
// messages, which are published when the key expires. One that repeats has a schedule in front of that
// array (dtkv_schedule.h), and gets a new deadline instead of being removed.
//
// A timer works for the writer of that key. If that principal may not publish when it is due, the timer
// is held: it gets the shortest time to live and the latest deadline, which no request can combine.

#ifndef DTKV_TIMER_H
#define DTKV_TIMER_H

#include "dtkv/core/modules/topics/dtkv_schedule.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"

static inline bool dtkv_node_is_timer (const dtkv_node_t *node)
{
    return node->flags == (DTKV_NODE_TOPIC | DTKV_NODE_TEMPORARY);
}

static inline dtkv_lifetime_t dtkv_timer_held_lifetime (uint64_t now_ms)
{
    return (dtkv_lifetime_t) {.ttl_ms = 1, .deadline_ms = now_ms + DTKV_TTL_MS_MAX};
}

static inline bool dtkv_timer_is_held (const dtkv_lifetime_t *lifetime, uint64_t now_ms)
{
    return lifetime->ttl_ms == 1 && lifetime->deadline_ms > now_ms + DTKV_TTL_MS_MAX / 2 &&
           !dtkv_deadline_is_wall (lifetime->deadline_ms);
}

// The permission that its principal lacks, as bits of protocol_revoked.h. `rules` may be NULL.
uint32_t dtkv_timer_lacks (const dtkv_access_t *rules, const dtkv_node_t *timer);

// A partial copy of the rules never says that a timer lacks a permission. This is true if it does not
// show the permission either, so that the timer has to wait for the last page.
bool dtkv_timer_awaits_rules (const dtkv_access_t *rules, const dtkv_node_t *timer);

// How many timers are held. If there may be any, it looks at every timer.
uint64_t dtkv_timers_count_held (const dtkv_tree_t *tree, uint64_t now_ms);

// The array of its messages.
msgpack_slice_t dtkv_timer_batch (const dtkv_node_t *timer);

// Returns the number of its messages, and puts the cursor at the first.
uint32_t dtkv_timer_messages (const dtkv_node_t *timer, msgpack_cursor_t *cursor);

// Publish its messages. `occurrence` is NULL unless it repeats. The caller then removes or changes the
// key. Returns the work, counted in removed keys.
uint64_t dtkv_timer_fire (const dtkv_tree_t *tree, const dtkv_node_t *timer,
                          const dtkv_occurrence_t *occurrence, dtkv_topic_now_t now);

bool dtkv_timer_is_sound (const dtkv_node_t *node);

#endif // DTKV_TIMER_H
