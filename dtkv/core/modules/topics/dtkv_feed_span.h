// dtkv_feed_span - makes requests wait until a change feed has taps wherever it needs them (docs/design/topics.md).
//
// A request that has to wait leaves an errand for the leader, and gets DTKV_BUSY. Its sender repeats it.
// Below feature level 11 there are no taps, and nothing may call dtkv_feed_open or dtkv_feeds_hand_over.

#ifndef DTKV_FEED_SPAN_H
#define DTKV_FEED_SPAN_H

#include "dtkv/core/modules/topics/dtkv_tap_topic.h"
#include "dtkv/core/ops/dtkv_ops.h"

// Whether a topic_source or topic_finish is for this group, and concerns others too.
bool dtkv_feed_spans (const dtkv_tree_t *tree, const dtkv_request_t *request);

// Answer such a request.
int dtkv_feed_open (dtkv_context_t *self, uint16_t operation, msgpack_slice_t body,
                    const dtkv_request_t *request);

// Whether such a request sets the source that a feed with taps has already.
bool dtkv_feed_continues (const dtkv_tree_t *tree, const dtkv_request_t *request);

// 0, or DTKV_BUSY if the request ends a feed whose earlier changes may still be on their way.
int dtkv_feed_drain (dtkv_context_t *self, const dtkv_request_t *request);

typedef struct {
    msgpack_slice_t path;
    uint32_t kind;   // DTKV_ERRAND_MOVE or DTKV_ERRAND_MOUNT.
    uint32_t target; // The group that is to serve the path.
    uint32_t holder; // As in dtkv_departure_t.
    // The changes up to this index must have been delivered. With 0, only those that are overdue.
    uint64_t index;
} dtkv_handover_t;

// 0 if another group may begin to serve a path. Otherwise DTKV_BUSY, or a lasting refusal.
int dtkv_feeds_hand_over (dtkv_context_t *self, const dtkv_handover_t *handover);

// Call this when that has happened.
void dtkv_feeds_handed_over (const dtkv_tree_t *tree, const dtkv_handover_t *handover);

// The same two for a mount. `node` is what it replaces, or NULL.
int dtkv_feeds_admit_mount (dtkv_context_t *self, const dtkv_request_t *mount,
                            const dtkv_node_t *node);
void dtkv_feeds_note_mount (const dtkv_context_t *self, const dtkv_request_t *mount);

// Whether a feed would miss later changes if this group gave a path back to the one that mounts it.
bool dtkv_feeds_need_path (const dtkv_tree_t *tree, const dtkv_path_t *path);

#endif // DTKV_FEED_SPAN_H
