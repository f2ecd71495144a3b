// dtkv_feeds - the change feeds of a group: topics that get a message for each change of a subtree.
//
// The list is derived from the topics' @source keys. Messages are collected while an entry runs, and
// appended when it can no longer fail. If a feed spans groups, its taps collect them (dtkv_taps.h).
//
// A feed works for the writer of that key. The key is written again whenever the feed stops or starts
// again for that writer's permissions, so its version is even while the feed is stopped.

#ifndef DTKV_FEEDS_H
#define DTKV_FEEDS_H

#include "dtkv/core/modules/topics/dtkv_topic.h"
#include "dtkv/core/tree/dtkv_tree.h"

// One entry makes no more for all feeds together. A feed that does not fit gets a reload message.
enum { DTKV_FEED_MESSAGES_MAX = 40000, DTKV_FEED_BYTES_MAX = 32 * 1024 * 1024 };

typedef struct {
    uint64_t count;
    size_t bytes;
    size_t cover_bytes; // So much of `first_path` is above all changes; 0 if there are none.
    size_t unmounted_bytes;
    bool has_overflowed;
} dtkv_feed_extent_t;

typedef struct {
    dt_buffer_t topic; // Its path.
    dt_buffer_t source;
    uint64_t id;     // The create index of @source; 0 in a tap.
    bool is_stopped; // This counts only from feature level 11 on.

    // These are about the current entry.
    dt_buffer_t messages;
    dt_buffer_t first_path;
    dt_buffer_t unmounted; // The path and the group of each mount point that has gone.
    dtkv_feed_extent_t collected;
    dtkv_feed_extent_t certain; // The part that no undo log covers.
} dtkv_feed_t;

// A zeroed list is empty.
typedef struct {
    dtkv_feed_t *items; // Owned, in the order of the topics' paths.
    size_t count;
    uint64_t index;    // Of the entry whose changes have been collected; or 0.
    uint64_t messages; // What that entry has used of the two limits.
    uint64_t bytes;
    uint64_t expiry_index; // The removals of the entry with this index are expiries.
    uint64_t reloads;      // How many reload messages this store has appended.

    // A directory that only changes its group is not reported.
    const dtkv_node_t *unreported; // This node, but not what is below it.
} dtkv_feeds_t;

void dtkv_feed_deinit (dtkv_feed_t *self);
void dtkv_feeds_deinit (dtkv_feeds_t *self);

// Call this when the topic at a path has come or gone, or its source has changed.
void dtkv_feeds_update (dtkv_tree_t *tree, const uint8_t *path, size_t bytes);

// `key` is a topic's @source.
static inline bool dtkv_feed_is_stopped (const dtkv_node_t *key)
{
    return key->version % 2 == 0;
}

uint64_t dtkv_feeds_count_stopped (const dtkv_tree_t *tree);

// The permissions that the feed's principal lacks, as bits of protocol_revoked.h.
uint32_t dtkv_feed_lacks (const dtkv_access_t *rules, const dtkv_node_t *key);
uint32_t dtkv_feed_lacks_at (const dtkv_access_t *rules, uint64_t writer, msgpack_slice_t topic,
                             msgpack_slice_t source);

// Whether the source is at, above or below a path.
bool dtkv_feed_overlaps (const dtkv_feed_t *feed, const dtkv_path_t *path);

// Whether taps collect the changes of a feed.
bool dtkv_feed_has_tap (const dtkv_tree_t *tree, const dtkv_feed_t *feed);

// A feed without a tap that would need one if a path were in another group, or NULL.
const dtkv_feed_t *dtkv_feeds_separated (const dtkv_tree_t *tree, const dtkv_path_t *path);

// --- dtkv_feed_changes.c ---

// It opens the topics of the feeds that a change concerns.
dtkv_listener_fn dtkv_feeds_listen;

// Make the entry with this index give the feed at a path a reload message for its whole source, or
// a stop message if it is stopped. That message replaces the entry's others.
void dtkv_feeds_reload (const dtkv_tree_t *tree, const dtkv_path_t *path, uint64_t index);

// Have the entry with this index close the gaps of taps, as far as it can.
void dtkv_feeds_mend (const dtkv_tree_t *tree, uint64_t index);

// Open the topic at a path, and append valid messages now.
void dtkv_feed_append (const dtkv_tree_t *tree, msgpack_slice_t topic, msgpack_slice_t messages,
                       uint64_t count, dtkv_topic_now_t now);

// Append the entry's messages to their topics, or to the outboxes of taps.
void dtkv_feeds_flush (dtkv_feeds_t *self, const dtkv_tree_t *tree, dtkv_topic_now_t now);

#endif // DTKV_FEEDS_H
