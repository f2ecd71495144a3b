// protocol_histogram - a histogram of latencies as a text in the reply to status.
//
//     COUNT SUM BOUND:COUNT BOUND:COUNT ...
//
// All numbers are decimal, and times are in nanoseconds. The bounds ascend. Each is followed by the
// number of values that do not exceed it.

#ifndef PROTOCOL_HISTOGRAM_H
#define PROTOCOL_HISTOGRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_histogram.h"

// The names of the fields. That of a peer ends with the peer's node id.
#define PROTOCOL_HISTOGRAM_LOG_WRITE "latency_log_write"
#define PROTOCOL_HISTOGRAM_COMMIT    "latency_commit"
#define PROTOCOL_HISTOGRAM_PEER      "latency_peer_"

enum { PROTOCOL_HISTOGRAM_BOUNDS_MAX = 32 };

typedef struct {
    uint64_t count, sum_ns; // of all values
    size_t bounds;          // how many there are
    uint64_t bounds_ns[PROTOCOL_HISTOGRAM_BOUNDS_MAX];
    uint64_t counts[PROTOCOL_HISTOGRAM_BOUNDS_MAX];
} protocol_histogram_t;

// Append one field to the pairs of a status.
void protocol_histogram_add (dt_buffer_t *pairs, const char *name, const dt_histogram_t *histogram);

// False: the text is not a histogram.
bool protocol_histogram_read (protocol_histogram_t *self, const void *text, size_t bytes);

#endif // PROTOCOL_HISTOGRAM_H
