// dtkv_tap_topic - what a feed that spans groups does in the group of its topic (docs/design/topics.md).
//
// The topic has a named producer for each group with a tap, called `group-N`. Its epoch is the feed's id,
// and its sequence is that of the group's last parcel. These keys move with the topic, so each parcel is
// appended once, and the topic's next group knows whom to tell.

#ifndef DTKV_TAP_TOPIC_H
#define DTKV_TAP_TOPIC_H

#include "dtkv/core/modules/topics/dtkv_taps.h"

// The @source key of the topic at a path, if this group serves that topic; otherwise NULL.
dtkv_node_t *dtkv_feed_key (const dtkv_tree_t *tree, msgpack_slice_t topic);

// The same, but only if it is still that of the named feed.
dtkv_node_t *dtkv_feed_key_of (const dtkv_tree_t *tree, dtkv_feed_name_t name);

// The tap of the feed whose topic is at a path in this group, or NULL.
dtkv_tap_t *dtkv_feed_tap (const dtkv_tree_t *tree, msgpack_slice_t topic);

// Whether the path of a topic leaves room for the names of those producers.
bool dtkv_feed_can_span (msgpack_slice_t topic);

// Whether only its move may change the topic.
bool dtkv_feed_is_frozen (const dtkv_tree_t *tree, msgpack_slice_t topic);

// Add a tap, and have the tree tell it of changes.
dtkv_tap_t *dtkv_tap_install (dtkv_tree_t *tree, dtkv_feed_name_t name);

// Give the feed at a path a tap, unless it has one, and bring that up to date. A new one has no parts.
dtkv_tap_t *dtkv_feed_ensure_tap (dtkv_tree_t *tree, msgpack_slice_t topic, uint64_t index);

// Stop or start a tap, as the rules in this group say.
void dtkv_tap_review (const dtkv_tree_t *tree, dtkv_tap_t *tap);

// Append the parcels of a valid run that the topic lacks. The run may be empty, to make a group known.
// A stopped feed drops them, because its stop message stands for them. The topic is not frozen.
// Returns the sequence of the group's producer.
uint64_t dtkv_tap_accept (dtkv_tree_t *tree, const dtkv_change_t *change, dtkv_topic_now_t now,
                          dtkv_feed_name_t name, uint32_t group, msgpack_slice_t run);

// If the topic is here, accept a bounded number of a tap's own parcels, and drop them.
void dtkv_tap_deliver_here (dtkv_tree_t *tree, const dtkv_change_t *change, dtkv_topic_now_t now,
                            dtkv_tap_t *tap);

// Append the ids, as uint32_t, of the groups that a feed's topic knows. The topic is here.
void dtkv_tap_list_groups (const dtkv_tree_t *tree, const dtkv_tap_t *tap, dt_buffer_t *groups);

// Have the leader tell the other groups about the feeds whose topics are at or below a path.
void dtkv_taps_announce (dtkv_tree_t *tree, msgpack_slice_t top, uint64_t index);

// Call this before the topic at a path loses its source.
void dtkv_feed_end_taps (dtkv_tree_t *tree, const dtkv_change_t *change, msgpack_slice_t topic);

// After a restore or a revival, the groups of a feed may be at different moments. A tap that turns out to
// be ahead of its topic, or behind it, adds a reload message. If `is_alone`, the other groups do not look,
// so a feed whose topic is here gets that message in any case.
void dtkv_taps_restart (dtkv_tree_t *tree, uint64_t index, bool is_alone);

#endif // DTKV_TAP_TOPIC_H
