// raft_clocks - which wall time a leader goes by when other voters' clocks are behind its own. Pure.
//
// `passed_ms` is this node's monotonic clock plus the time for which the machine was suspended.

#ifndef RAFT_CLOCKS_H
#define RAFT_CLOCKS_H

#include "raft/core/raft_config.h"

// The voters whose clocks are known to be behind. All zero knows of none.
typedef struct {
    uint32_t count;
    struct {
        raft_node_id_t node_id;
        int64_t lead_ms; // That clock minus `passed_ms`.
    } behind[RAFT_CONFIG_NODES_MAX];
} raft_clocks_t;

// Another node has told its wall time.
typedef struct {
    raft_node_id_t node_id;
    int64_t wall_ms;
    int64_t own_wall_ms;
    int64_t passed_ms;
    bool is_warning; // It answers a time that was ahead. Any other may only have been delayed.
} raft_clock_reading_t;

// Take a reading, and forget the nodes that no longer vote.
void raft_clocks_hear (raft_clocks_t *self, const raft_node_list_t *voters,
                       const raft_clock_reading_t *reading);

// The time that the clocks of most voters do not exceed, if `wall_ms` is ahead of that by
// RAFT_WALL_JUMP_MS or more. Otherwise `wall_ms`.
int64_t raft_clocks_limit (const raft_clocks_t *self, const raft_node_list_t *voters,
                           int64_t wall_ms, int64_t passed_ms);

#endif // RAFT_CLOCKS_H
