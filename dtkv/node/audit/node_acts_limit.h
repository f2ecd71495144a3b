// node_acts_limit - bounds the lines that refused administrative requests cause. Pure.
//
// Each client key has its own allowance, so a flood from one key does not hide the refusals of
// another. What is over the allowance is counted, and the count gets one line at the period's end.

#ifndef NODE_ACTS_LIMIT_H
#define NODE_ACTS_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    NODE_ACTS_LINES_MAX = 60, // for one key in one period
    NODE_ACTS_KEYS_MAX = 32,  // with an allowance of their own; all further keys share one
};

#define NODE_ACTS_PERIOD_NS (60 * INT64_C (1000000000))

typedef struct {
    uint64_t key;     // what the connection proved; means nothing in the shared allowance
    uint64_t refused; // requests in this period, with a line or without
} node_acts_allowance_t;

// A zeroed one has seen no refusal.
typedef struct {
    int64_t from_ns; // when the period began: with its first refusal
    uint32_t count;  // allowances in use; number NODE_ACTS_KEYS_MAX is the shared one
    node_acts_allowance_t allowances[NODE_ACTS_KEYS_MAX + 1];
} node_acts_limit_t;

// Count a refusal. False: it gets no line.
bool node_acts_limit_take (node_acts_limit_t *self, uint64_t key, int64_t now_ns);

// Whether the period has ended. Then report what was left out, and zero the limit.
bool node_acts_limit_is_over (const node_acts_limit_t *self, int64_t now_ns);

// How many refusals of an allowance (0 .. count - 1) got no line.
uint64_t node_acts_limit_left_out (const node_acts_limit_t *self, uint32_t at);

#endif // NODE_ACTS_LIMIT_H
