// dtkv_topic - the replicated state of one topic: its settings, offsets and list of files.
//
// The messages are not a part of it, except for those in the last, unfinished block. Finished blocks go
// to an outbox. Where a file ends and when it is dropped is decided here, so all replicas have the same
// files (docs/design/topics.md).

#ifndef DTKV_TOPIC_H
#define DTKV_TOPIC_H

#include "dtkv/core/modules/topics/dtkv_queue.h"

typedef struct {
    topic_extent_t extent;
    uint64_t end;       // The offset after its last message; above its first offset.
    uint64_t bytes;     // Of its messages, with their headers.
    uint64_t time_ms;   // Of its last message, by the wall clock.
    uint64_t opened_ms; // The cluster time of its first message.
    uint64_t last_ms;   // The cluster time of its last message. After a move, both can be negative.
} dtkv_topic_file_t;

typedef struct {
    uint8_t *path; // Owned.
    uint32_t path_bytes;
    uint64_t file_index; // Its files are named after the index at which it was created or arrived.
    uint64_t id;         // What clients see: the create index, raised by each restore. Or 0.
    uint64_t settings[PROTOCOL_TOPIC_SETTINGS];
    uint64_t first;   // The offset of the oldest message. It lies in the first file.
    uint64_t end;     // The offset of the next message. If it equals `first`, there are no files.
    uint64_t time_ms; // Of the newest message. It never decreases.
    dtkv_topic_file_t *files; // Owned, oldest first and without gaps. Only the last one grows.
    size_t file_count;
    topic_tail_t tail;     // Of the last file.
    dtkv_queue_t **queues; // Owned: a reference to each work queue, oldest first.
    size_t queue_count;

    // These follow from the members above.
    uint64_t bytes;           // Of all files.
    uint64_t finished_digest; // The sum over all files but the last.

    // These belong to dtkv_topics.h.
    uint64_t staged_count; // Messages that the current entry will append if it succeeds.
    uint64_t staged_bytes;
    uint64_t jobs_max;   // While it is open: it has space until the group has so many jobs.
    uint64_t timers;     // How many the tree had when the topic was last closed.
    uint32_t references; // The store has one, and a snapshot may have another.
    bool is_open;        // The current entry is changing it.
    bool is_hidden;      // It is arriving from another group, or has left (dtkv_topic_move.h).
} dtkv_topic_t;

// The two clocks of a log entry.
typedef struct {
    uint64_t wall_ms;    // Messages get this time.
    uint64_t cluster_ms; // Retention uses this one, so a wrong wall clock deletes nothing.
} dtkv_topic_now_t;

// Each returns a topic with one reference.
dtkv_topic_t *dtkv_topic_new (uint64_t file_index, const uint8_t *path, size_t path_bytes);
dtkv_topic_t *dtkv_topic_copy (const dtkv_topic_t *self);

// A topic has no id, and clients cannot use it, until its restore is finished (docs/design/backups.md).
static inline bool dtkv_topic_is_unfinished (const dtkv_topic_t *self)
{
    return self->id == 0;
}

// Drop a reference and null the pointer.
void dtkv_topic_release (dtkv_topic_t **self_p);

// Add a file after the others. The one before it must be finished.
void dtkv_topic_add_file (dtkv_topic_t *self, const dtkv_topic_file_t *file);

// Append one encoded message.
void dtkv_topic_append (dtkv_topic_t *self, const uint8_t *message, size_t bytes,
                        dtkv_topic_now_t now, raft_topic_outbox_t *outbox);

// The two parts of that, for a caller that decides where files end. A new file must get a message.
void dtkv_topic_begin_file (dtkv_topic_t *self, uint64_t cluster_ms, raft_topic_outbox_t *outbox);
void dtkv_topic_append_to_file (dtkv_topic_t *self, const uint8_t *message, size_t bytes,
                                dtkv_topic_now_t now, raft_topic_outbox_t *outbox);

// Add to the cluster times of all files. The sums wrap around.
void dtkv_topic_shift_files (dtkv_topic_t *self, uint64_t shift_ms);

// Delete the messages before an offset, which must not be after the end.
void dtkv_topic_delete_before (dtkv_topic_t *self, uint64_t offset, raft_topic_outbox_t *outbox);

// Delete what the limits on age, size and count no longer allow.
void dtkv_topic_retain (dtkv_topic_t *self, uint64_t cluster_ms, raft_topic_outbox_t *outbox);

// The cluster time at which the oldest file expires, or UINT64_MAX.
uint64_t dtkv_topic_due_ms (const dtkv_topic_t *self);

// The file of the first message that has at least this offset and this time, or NULL.
const dtkv_topic_file_t *dtkv_topic_find_file (const dtkv_topic_t *self, uint64_t offset,
                                               uint64_t time_ms);

// Append the plan of a read whose first message exists. This adds the file and the unfinished block.
void dtkv_topic_write_plan (const dtkv_topic_t *self, const raft_topic_plan_t *plan,
                            dt_buffer_t *out);

// Take the reference to a queue.
void dtkv_topic_add_queue (dtkv_topic_t *self, dtkv_queue_t *queue);

// Drop the queue at a position.
void dtkv_topic_remove_queue (dtkv_topic_t *self, size_t at);

// The position of the queue with this id, or queue_count.
size_t dtkv_topic_find_queue (const dtkv_topic_t *self, uint64_t id);

// The queue at a position, for changing it. It is a copy if a snapshot has the original.
dtkv_queue_t *dtkv_topic_open_queue (dtkv_topic_t *self, size_t at);

// It covers every message, through the checksums of the files.
uint64_t dtkv_topic_digest (dtkv_topic_t *self);

uint64_t dtkv_topic_memory (const dtkv_topic_t *self);

// Whether a setting may have this value.
bool dtkv_topic_setting_is_valid (protocol_topic_setting_t setting, uint64_t value);

// Whether the topic keeps its invariants. Those of its queues do not count while it is hidden.
bool dtkv_topic_is_sound (const dtkv_topic_t *self);

#endif // DTKV_TOPIC_H
