// dtkv_queue_export - writes how the queues of two versions of a topic differ (dtkv_topic_import.h).

#ifndef DTKV_QUEUE_EXPORT_H
#define DTKV_QUEUE_EXPORT_H

#include "dtkv/core/modules/topics/dtkv_topic.h"
#include "raft/session/dtkv_session.h"

// How many queues of each version, and how many jobs of its next queue, are dealt with. These start at 0.
typedef struct {
    const dtkv_sessions_t *sessions; // Borrowed.
    size_t old_queues;
    size_t old_jobs;
    size_t queues;
    size_t jobs;
    size_t rate_parts; // The same for the parts of a large table of rates.
} dtkv_queue_export_t;

// A job as it is sent. Its session stays behind, so it names that session's principal instead.
dtkv_job_t dtkv_queue_export_job (const dtkv_job_t *job, const dtkv_sessions_t *sessions);

// Append about `bytes_max` of the records that turn the queues of `old` into those of `topic`. `old` is
// NULL for a new topic. Returns true when there are no more.
bool dtkv_queue_export (dtkv_queue_export_t *self, const dtkv_topic_t *old,
                        const dtkv_topic_t *topic, size_t bytes_max, dt_buffer_t *out);

#endif // DTKV_QUEUE_EXPORT_H
