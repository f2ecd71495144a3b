// node_placement - decides which nodes of a restored cluster get which groups.
//
// Every node decides this by itself, so the result depends only on the backup and on the settings
// `members` and `observers`. docs/reference/RECOVERY.md states the rule. Pure.

#ifndef NODE_PLACEMENT_H
#define NODE_PLACEMENT_H

#include "raft/core/raft_config.h"

typedef struct {
    uint32_t group_id;
    uint64_t bytes;          // Of its snapshot.
    raft_node_list_t voters; // Empty if the group's old members are not known.
    raft_node_list_t observers;
} node_placed_t;

// Replace the old members of each group by its new ones. `groups` is ordered by id. Afterwards each group
// has a voter, and only nodes of `cluster` as members.
void node_placement_choose (node_placed_t *groups, size_t count, const raft_config_t *cluster);

// Whether the group is on this node.
bool node_placed_has (const node_placed_t *self, uint32_t node_id);

#endif // NODE_PLACEMENT_H
