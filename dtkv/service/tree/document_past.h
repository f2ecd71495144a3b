// document_past - finds out which record of the past can answer for a time or an index.
//
// A plain index is answered from the history or the kept versions, at once and by every release. Only if
// those do not reach it is it marked for the retained log (protocol_past.h). A time is always marked, and
// becomes a plain index only if the kept versions reach further back than that log.

#ifndef DOCUMENT_PAST_H
#define DOCUMENT_PAST_H

#include "dtkv/service/service_caller.h"
#include "transport/protocol/protocol_past.h"

// What is to be read.
typedef enum {
    DOCUMENT_PAST_VALUE,    // The value of a key.
    DOCUMENT_PAST_NODE,     // The same, with its metadata.
    DOCUMENT_PAST_CHILDREN, // The listing of one directory.
    DOCUMENT_PAST_SUBTREE,  // A recursive listing.
    DOCUMENT_PAST_DIFF,     // The differences from a later state.
    DOCUMENT_PAST_LOG,      // Each later write.
} document_past_use_t;

// Replace *index, which is plain or DT_AT_TIME, by the one with which to read. This waits for a replay.
// `end` is the end of a diff or a log, which is replaced likewise unless it is 0. It may be NULL.
int document_past_choose (service_caller_t *caller, dt_bytes_t path, document_past_use_t use,
                          uint64_t *index, uint64_t *end);

// Whether a path is probably misspelt: it does not exist, and no write at or below it is known. The search
// begins at `since`, or where the retained past does. False if the nodes cannot tell. This reports nothing.
bool document_past_is_unused (service_caller_t *caller, dt_bytes_t path, uint64_t since);

// Report that a node has refused a marked index as one in its future.
int document_past_refuse (service_caller_t *caller);

#endif // DOCUMENT_PAST_H
