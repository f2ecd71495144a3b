// dtkv_topic_lookup - what the operations on topics share, and how other operations keep off topics.

#ifndef DTKV_TOPIC_LOOKUP_H
#define DTKV_TOPIC_LOOKUP_H

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"

// Find the topic at a path. Unless `id` is 0, the topic must have that id. Returns 0, DTKV_NOT_FOUND or
// DTKV_NOT_TOPIC. The last is also for an unfinished topic, and *topic is set then.
int dtkv_topic_lookup (const dtkv_tree_t *tree, const dtkv_path_t *path, uint64_t id,
                       dt_buffer_t *why, const dtkv_topic_t **topic);

// 0 if an offset is at most the topic's end, and otherwise DTKV_BEYOND_END.
int dtkv_topic_judge_offset (const dtkv_topic_t *topic, uint64_t offset, dt_buffer_t *why);

// The same, but DTKV_TRIMMED if the offset is before the oldest message.
int dtkv_topic_judge_start (const dtkv_topic_t *topic, uint64_t offset, dt_buffer_t *why);

// Whether a path is a topic or has one below it.
static inline bool dtkv_topic_is_below (const dtkv_tree_t *tree, const dtkv_path_t *path)
{
    return tree->topics->count > 0 && dtkv_topics_below (tree->topics, path->data, path->bytes);
}

// The same for a topic whose restore is not finished.
bool dtkv_topic_is_unfinished_below (const dtkv_tree_t *tree, const dtkv_path_t *path);

static inline bool dtkv_topic_is_feed (const dtkv_tree_t *tree, const dtkv_topic_t *topic)
{
    return tree->topics->feeds.count > 0 &&
           dtkv_topic_child (dtkv_topic_directory (topic, tree), PROTOCOL_TOPIC_SOURCE_KEY);
}

// 0, or why a change feed at this path cannot have these settings (dtkv_topic_source.c).
int dtkv_feed_judge_settings (const dtkv_tree_t *tree, const dtkv_path_t *path,
                              const uint64_t *settings, dt_buffer_t *why);

// 0, or `code` if a path cannot go to another group because of a change feed.
int dtkv_feed_judge_leaving (const dtkv_tree_t *tree, const dtkv_path_t *path, int code,
                             dt_buffer_t *why);

#endif // DTKV_TOPIC_LOOKUP_H
