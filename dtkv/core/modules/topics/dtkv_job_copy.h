// dtkv_job_copy - copies of the messages of dead letters and stuck jobs, which let a topic move on.
//
// The state machine cannot read a message. So the leader plans a read, and proposes its result as the
// entry DTKV_JOB_COPY: [ topic-path, page ]. The page is like the reply to topic_read, with the queue's
// id in place of the topic's. Which job is copied when is the leader's own choice.
//
// A keyed queue learns the keys of a backlog in the same way. Its page is reduced to
// [ queue-id, offset, bin ], with a hash of 8 bytes for each message.

#ifndef DTKV_JOB_COPY_H
#define DTKV_JOB_COPY_H

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_internal.h"

enum {
    DTKV_QUEUE_COPIED_BYTES_MAX = 64 * 1024 * 1024,
    DTKV_GROUP_COPIED_BYTES_MAX = 256 * 1024 * 1024,
};

// If a copy or keys are needed, append the plan of the read, and the part of the payload before the page.
// Without `has_memory`, only the fewest keys are.
// Queues take turns, so a message that cannot be read stops no other queue's copies.
bool dtkv_job_copy_plan (dtkv_topics_t *topics, uint64_t cluster_ms, bool has_memory,
                         dt_buffer_t *plan, dt_buffer_t *payload);

// The leader looks for copies only after an entry. So ask for a CLOCK entry if a queue may need a copy
// later: a job may still be too young, or the read or the proposal may fail.
void dtkv_job_copy_note_due (dtkv_topics_t *topics, const dtkv_topic_t *topic, uint64_t cluster_ms);

// Apply the entry. Messages that are no longer needed are ignored. False if it is malformed.
bool dtkv_job_copy_apply (dtkv_topics_t *topics, const uint8_t *payload, size_t bytes,
                          dtkv_topic_now_t now);

#endif // DTKV_JOB_COPY_H
