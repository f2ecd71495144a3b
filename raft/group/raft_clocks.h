// raft_clocks - the time of day that a replica goes by (docs/design/raft.md). Pure.
//
// That time advances with the monotonic clock, and jumps only as far as the wall clocks of most voters have
// jumped. While it agrees with the node's own wall clock, it is that clock.
//
// `passed_ms` is the node's monotonic clock plus the time for which the machine was suspended. An offset is
// a time of day minus that, so it is constant until a clock is set.

#ifndef RAFT_CLOCKS_H
#define RAFT_CLOCKS_H

#include "raft/core/raft_config.h"

// What another node has told.
typedef struct {
    raft_node_id_t node_id;
    bool is_prompt;       // It answers a recent question. Any other message may have been delayed.
    int64_t passed_ms;    // When it arrived.
    int64_t wall_ms;      // That node's own clock.
    int64_t confirmed_ms; // The time that it goes by, if that is confirmed; or 0.
} raft_clock_reading_t;

// It starts zeroed.
typedef struct {
    bool has_started;      // The node's own clock has been seen.
    bool is_confirmed;     // Since then, most voters have once vouched for the time.
    int64_t offset_ms;     // Of the time to go by.
    int64_t own_offset_ms; // Of the node's own clock.
    uint32_t count;
    raft_clock_reading_t readings[RAFT_CONFIG_NODES_MAX]; // The last one of each other voter.
} raft_clocks_t;

typedef struct {
    raft_node_id_t node_id;         // This node.
    const raft_node_list_t *voters; // Borrowed.
    int64_t logged_ms;              // The wall time of the last entry; or 0.
} raft_clocks_group_t;

// Take a reading of the node's own clock. Returns whether that has jumped.
bool raft_clocks_see (raft_clocks_t *self, int64_t own_offset_ms);

// Take a reading of another node's clock, after one of its own. Only those of voters count.
void raft_clocks_hear (raft_clocks_t *self, const raft_clocks_group_t *group,
                       const raft_clock_reading_t *reading);

// Whether the time is confirmed, and is that of the node's own clock.
bool raft_clocks_agree (const raft_clocks_t *self);

#endif // RAFT_CLOCKS_H
