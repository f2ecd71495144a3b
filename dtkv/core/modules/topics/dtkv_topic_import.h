// dtkv_topic_import - builds the hidden topics of an arriving subtree from the source's records.
//
// A page of a move holds a run of records. Each is its kind followed by its fields, all in msgpack.
// The records after DTKV_IMPORT_TOPIC are about that topic, and those after DTKV_IMPORT_QUEUE about
// that queue. Cluster times are those of the source (dtkv_topic_move.h).

#ifndef DTKV_TOPIC_IMPORT_H
#define DTKV_TOPIC_IMPORT_H

#include "dtkv/core/modules/topics/dtkv_topics.h"

// The numbers are stored. Each comment begins with the fields.
typedef enum {
    // path, id, first, time-ms, each setting: create or update a topic. `first` may be above its end.
    DTKV_IMPORT_TOPIC = 1,
    DTKV_IMPORT_TOPIC_GONE = 2, // path
    // offset, whether a file begins there, that file's opened-ms and last-ms, [ [ time-ms, message ] ... ]
    DTKV_IMPORT_MESSAGES = 3,
    DTKV_IMPORT_QUEUE = 4,      // A bin with its record (dtkv_queue_record.h), without takes.
    DTKV_IMPORT_QUEUE_GONE = 5, // id
    // Whether it keeps the copy that it has, and a bin with its record. A new job is the queue's last.
    DTKV_IMPORT_JOB = 6,
    DTKV_IMPORT_JOBS_GONE = 7, // The first offset, and the last one.
    // From feature level 12 on. As DTKV_IMPORT_QUEUE, but the queue keeps the rates of its keys.
    DTKV_IMPORT_LARGE_QUEUE = 8,
    DTKV_IMPORT_RATE = 9,       // id, at, count: a row of dtkv_key_rates.h.
    DTKV_IMPORT_RATE_GONE = 10, // id
} dtkv_import_kind_t;

// Apply a run of records. Each new topic raises *index by one, and names its files after the result.
// Returns 0, DTKV_CLIENT_REQ_ERROR, or DTKV_BAD_CHANGE with `why` if the group is at a limit.
int dtkv_topic_import (dtkv_tree_t *tree, msgpack_slice_t records, size_t topics_max,
                       uint64_t *index, dt_buffer_t *why);

#endif // DTKV_TOPIC_IMPORT_H
