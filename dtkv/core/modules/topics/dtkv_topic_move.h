// dtkv_topic_move - the topics of a hidden subtree (dtkv_hidden.h).
//
// A hidden topic is in the digest and in snapshots, and has its files. But nothing in it expires, it is
// not listed, it hears no changes, and no quota counts it. While it arrives, it keeps the cluster times
// of the source, and need not agree with its queues or with the nodes of the tree.

#ifndef DTKV_TOPIC_MOVE_H
#define DTKV_TOPIC_MOVE_H

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_session.h"

// A part of the group's array of topics. It is valid until a topic is added or removed.
typedef struct {
    size_t first; // A position in the table.
    size_t count;
} dtkv_topic_span_t;

// The topics at and below a path. An empty path has none.
dtkv_topic_span_t dtkv_topic_move_span (const dtkv_topics_t *topics, const dt_buffer_t *top);

// The size of their messages.
uint64_t dtkv_topic_move_bytes (const dtkv_topics_t *topics, const dt_buffer_t *top);

// A digest of their offsets, settings and queues, which is equal in the source and in a complete copy.
// `sessions` are those of the source, and NULL in the target.
uint64_t dtkv_topic_move_digest (const dtkv_topics_t *topics, const dtkv_sessions_t *sessions,
                                 const dt_buffer_t *top);

// Whether the hidden topics keep all invariants of the others.
bool dtkv_topic_move_is_whole (const dtkv_tree_t *tree);

// The number of hidden change feeds. The hidden topics must be whole.
size_t dtkv_topic_move_count_feeds (const dtkv_tree_t *tree);

// Call this before a subtree is hidden. Waiting takes end, and waiting reads run again.
void dtkv_topic_move_hide (dtkv_tree_t *tree, const dt_buffer_t *top);

// Call this after it has been revealed. `shift_ms` is this group's cluster time minus the source's, and
// wraps around. Held jobs lose their sessions, and keep their tokens and leases.
void dtkv_topic_move_reveal (dtkv_tree_t *tree, const dt_buffer_t *top, uint64_t shift_ms);

// Remove hidden topics with their files, but at most *budget of them, which is reduced.
void dtkv_topic_move_purge (dtkv_tree_t *tree, uint64_t *budget);

#endif // DTKV_TOPIC_MOVE_H
