// dtkv_topics - the topics of one group.
//
// A part of each topic is in the tree (dtkv_topic_nodes.h). Everything else is kept here, so messages
// and jobs change no key, and leave nothing in the history.
//
// A publish is only staged while its entry runs. The messages are appended by dtkv_topics_settle, when
// the entry can no longer fail, so nothing ever has to be taken out of a file.

#ifndef DTKV_TOPICS_H
#define DTKV_TOPICS_H

#include "dtkv/core/modules/topics/dtkv_taps.h"
#include "dtkv/core/modules/topics/dtkv_topic_space.h"
#include "dtkv/core/modules/topics/dtkv_zone.h"

typedef struct {
    uint64_t digest;
    uint64_t memory;
    uint64_t bytes;
    uint64_t messages;
    uint64_t queues;
    uint64_t open_jobs;
    uint64_t dead_letters;
    uint64_t jobs_and_takes; // The two above, and the waiting takes.
    uint64_t copied_bytes;
    uint64_t missed;
    uint64_t timers;
    uint64_t queues_with_flow; // See dtkv_queue_has_flow.
    uint64_t queues_behind;    // Keyed queues that have not made jobs of all messages yet.
    uint64_t queues_low;       // Those of them that are running out of jobs.
} dtkv_topic_sums_t;

// The figures of a topic in the table (dt_ranked.h). A hidden topic has only the first two. A time is
// stored as UINT64_MAX minus that time, so the earliest is the greatest.
typedef enum {
    DTKV_TOPIC_QUEUES,     // How many it has.
    DTKV_TOPIC_UNFINISHED, // 1 while it is being restored.
    DTKV_TOPIC_TO_COPY,    // Its queues that have jobs, or do not know the keys of all messages.
    DTKV_TOPIC_IN_USE,     // Its queues that have open jobs or waiting takes.
    DTKV_TOPIC_FILES_DUE,
    DTKV_TOPIC_QUEUES_DUE,
} dtkv_topic_figure_t;

typedef struct dtkv_topics {
    dt_ranked_t items; // A reference to each topic, in the order of paths.
    size_t count;
    const dtkv_tree_t *tree;     // Borrowed from the store.
    raft_topic_outbox_t *outbox; // Borrowed; NULL if messages are not kept.
    dtkv_topic_sums_t sums;      // Over the topics that are not open.
    uint64_t due_ms;             // No file expires before this cluster time.
    uint64_t changes;            // How many entries have changed a topic.
    uint64_t published;          // How many messages this store has appended.
    uint64_t fired;              // How many timers have fired in it.
    uint64_t schedule_waits;     // How often a schedule has had to wait for space or its turn.
    uint64_t lost_jobs;          // Jobs without a copy that it has deleted, and nobody has logged.
    dt_buffer_t lost_path;       // The topic of the last one.
    dt_buffer_t zones_to_check;  // Paths of schedules, for the leader (dtkv_schedule_ops.h).
    dt_buffer_t pauses;          // Also for the leader (dtkv_schedule_limit.h).
    dtkv_facts_t scheduled; // By principal: until when its schedules have used its limit, in us.
    dtkv_zones_t zones;     // This node's own.
    bool has_no_held_timer; // It may be false although there is none.
    bool is_disk_low;       // The current CLOCK entry says so.
    dtkv_feeds_t feeds;
    dtkv_taps_t taps;
    dt_buffer_t open;         // The topics that the current entry is changing.
    dt_buffer_t staged;       // Its publishes.
    dtkv_topic_sums_t before; // The sums when it began, with the jobs that it has started.

    // These are for dtkv_queues.h and dtkv_job_copy.h.
    dt_buffer_t settlements; // Of the current entry.
    dt_buffer_t selected;    // The last result of dtkv_topics_select.
    uint64_t queues_due_ms;  // Nothing of a queue is due before this cluster time.
    uint64_t copy_turn;
    uint64_t copied_bytes_max; // What this node lets the group copy, as leader; 0: the fixed limit.

    // These are owned, and NULL unless that work is under way.
    struct dtkv_topics_saving *saving;
    struct dtkv_topics_loading *loading;
    struct dtkv_topic_export *export;
} dtkv_topics_t;

void dtkv_topics_init (dtkv_topics_t *self, raft_topic_outbox_t *outbox);
void dtkv_topics_deinit (dtkv_topics_t *self);

// The sums over all topics, also during an entry.
static inline const dtkv_topic_sums_t *dtkv_topics_totals (const dtkv_topics_t *self)
{
    return self->open.bytes > 0 ? &self->before : &self->sums;
}

// For the queues of an open topic.
static inline dtkv_queue_context_t
dtkv_topics_context (dtkv_topics_t *self, const dtkv_topic_t *topic, dtkv_topic_now_t now)
{
    return (dtkv_queue_context_t) {topic->first,
                                   topic->end,
                                   now.wall_ms,
                                   now.cluster_ms,
                                   &self->before.jobs_and_takes,
                                   topic->jobs_max,
                                   self->outbox,
                                   self->tree->has_shares,
                                   self->tree->has_many_rates};
}

// How many more jobs and waiting takes a topic's queues may have, beyond those that each is assured of.
uint64_t dtkv_topics_jobs_left (const dtkv_topics_t *self, const dtkv_topic_t *topic);

static inline dtkv_queue_space_t dtkv_topics_space (const dtkv_topics_t *self,
                                                    const dtkv_topic_t *topic)
{
    return (dtkv_queue_space_t) {dtkv_topics_totals (self)->jobs_and_takes,
                                 dtkv_topics_jobs_left (self, topic), self->tree->has_many_rates};
}

// The topic at a position; NULL beyond the end.
static inline dtkv_topic_t *dtkv_topics_at (const dtkv_topics_t *self, size_t at)
{
    return dt_ranked_at (&self->items, at);
}

// All topics, in an array that the caller frees. They get no further reference.
dtkv_topic_t **dtkv_topics_list (const dtkv_topics_t *self);

// The topics in which a figure is at least `least`, in order. The array is valid until the next call.
dtkv_topic_t *const *dtkv_topics_select (dtkv_topics_t *self, dtkv_topic_figure_t figure,
                                         uint64_t least, size_t *count);

// Compute the figures of a topic again. Those of an open one are otherwise as they were before.
void dtkv_topics_refigure (dtkv_topics_t *self, dtkv_topic_t *topic);

// How many topics a group may have.
static inline size_t dtkv_topics_max (bool has_level_11)
{
    return has_level_11 ? PROTOCOL_TOPICS_MAX : PROTOCOL_TOPICS_MAX_AT_LEVEL_10;
}

// How many topics come before a path. Those at the path and below it follow from there on.
size_t dtkv_topics_before (const dtkv_topics_t *self, const uint8_t *path, size_t bytes);

// The first topic at a path or below it, and the topic at a path. NULL if there is none.
const dtkv_topic_t *dtkv_topics_below (const dtkv_topics_t *self, const uint8_t *path,
                                       size_t bytes);
const dtkv_topic_t *dtkv_topics_find (const dtkv_topics_t *self, const uint8_t *path, size_t bytes);

// Take the reference to a topic whose path is free.
void dtkv_topics_add (dtkv_topics_t *self, dtkv_topic_t *topic);

// Remove a topic that is not open, and drop its files.
void dtkv_topics_remove (dtkv_topics_t *self, const dtkv_topic_t *topic);

// For a restore, which gives offsets out again: make the ids that readers hold invalid. The log's index
// must rise by the same step, so that later topics get other ids. Waiting takes end for the same reason.
void dtkv_topics_raise_ids (dtkv_topics_t *self, uint64_t step);

// Let the current entry change a topic. Use the result from then on: it is a copy if a snapshot has the
// original.
dtkv_topic_t *dtkv_topics_open (dtkv_topics_t *self, const dtkv_topic_t *topic);

// Change a topic that is not open, without applying its retention or serving its queues: call the first,
// change its result, and pass that to the second.
dtkv_topic_t *dtkv_topics_edit (dtkv_topics_t *self, const dtkv_topic_t *topic);
void dtkv_topics_keep (dtkv_topics_t *self, dtkv_topic_t *topic);

// End the waiting takes of a topic that is being edited, and run its waiting reads again.
void dtkv_topics_end_waits (dtkv_topics_t *self, dtkv_topic_t *topic);

// Open a topic, and add or remove a queue. A new one comes last, and starts at the oldest message.
void dtkv_topics_add_queue (dtkv_topics_t *self, const dtkv_topic_t *topic, uint64_t id);
void dtkv_topics_remove_queue (dtkv_topics_t *self, const dtkv_topic_t *topic, size_t at);

typedef struct {
    dtkv_topic_t *topic;       // It is open.
    msgpack_cursor_t messages; // They are valid, and stay in memory until the entry is settled.
    uint64_t count;
    uint64_t bytes; // What they add to the topic's size.
} dtkv_publish_t;

void dtkv_topics_stage (dtkv_topics_t *self, const dtkv_publish_t *publish);

// Append messages now, because the entry can no longer fail. `bytes` is not used.
void dtkv_topics_append (dtkv_topics_t *self, const dtkv_publish_t *publish, dtkv_topic_now_t now,
                         struct raft_pacer *pacer);

// Forget all that is staged, because the entry's transaction has failed.
void dtkv_topics_unstage (dtkv_topics_t *self);

// For a CLOCK entry: open up to 1,000 topics that have expired files.
void dtkv_topics_open_expired (dtkv_topics_t *self, uint64_t cluster_ms);

// End an entry that has opened topics: append what is staged, apply their retention, and hand out jobs.
void dtkv_topics_settle (dtkv_topics_t *self, const dtkv_tree_t *tree, dtkv_topic_now_t now);

// Assert the whole invariant, between two entries.
void dtkv_topics_check (const dtkv_topics_t *self, const dtkv_tree_t *tree);

#endif // DTKV_TOPICS_H
