// console_samples - the last hour of a node's figures, for the graphs of the whole cluster. Pure.
//
// A node takes one sample in each step, and puts them as comments into the metrics of its report. A
// sample has only what happened in its step, so a counter that starts again cannot cause a spike.

#ifndef CONSOLE_SAMPLES_H
#define CONSOLE_SAMPLES_H

#include <jansson.h>

#include "base/dt_buffer.h"

enum { CONSOLE_BOUNDS = 17 };

// The upper bounds of the buckets of latency.
extern const uint64_t console_bounds_ns[CONSOLE_BOUNDS];

// A line has these numbers in this order. Later versions may add more.
typedef struct {
    uint64_t step;      // The wall clock, divided by CONSOLE_STEP_MS.
    uint64_t length_ms; // Since the sample before.
    uint64_t memory_bytes;
    uint64_t keys;    // In the groups that were counted.
    uint64_t counted; // All groups if the node hosts them all, and otherwise those that it leads.
    uint64_t groups;  // Of the whole cluster.
    uint64_t requests[CONSOLE_BOUNDS + 1]; // Those up to each bound, and then all of them.
} console_sample_t;

// Append a sample's line.
void console_sample_write (const console_sample_t *self, dt_buffer_t *text);

// Append a console_sample_t to `samples` for each such line of a node's metrics.
void console_samples_read (dt_buffer_t *samples, const char *text, size_t bytes);

// Sort the samples of all nodes, and return an array with one point for each step, which the caller owns.
json_t *console_samples_json (dt_buffer_t *samples);

#endif // CONSOLE_SAMPLES_H
