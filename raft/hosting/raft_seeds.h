// raft_seeds - the members of the group where the access rules are made, as far as a node knows
// them.
//
// A node that does not host that group asks other nodes for the rules. Its setting `members` names
// some, but they may all be replaced while the node runs. So the nodes that it asks also tell it
// who the members are now, and it asks those too. On the wire and on the disk:
//
//     seeds = [ group, index, from-leader, [ [ id, peer, service, directory-id ] ... ] ]
//
// Pure.

#ifndef RAFT_SEEDS_H
#define RAFT_SEEDS_H

#include "raft/core/raft_config.h"

// All zero: none are known.
typedef struct {
    uint32_t group_id;   // The group whose members they are.
    raft_index_t index;  // The entry that has this configuration.
    bool is_from_leader; // The sender leads the group. Only messages set it.
    uint32_t count;      // At most RAFT_CONFIG_NODES_MAX.
    raft_node_info_t nodes[RAFT_CONFIG_NODES_MAX]; // Keys and successors are not used.
} raft_seeds_t;

void raft_seeds_write (const raft_seeds_t *self, dt_buffer_t *out);

// False: the bytes are not seeds, and *self is undefined.
bool raft_seeds_read (raft_seeds_t *self, const uint8_t *data, size_t bytes);

// Take the offered seeds if they are newer, or those of another group. Returns whether that changed
// anything.
bool raft_seeds_take (raft_seeds_t *self, const raft_seeds_t *offered);

bool raft_seeds_have (const raft_seeds_t *self, raft_node_id_t id);

// Whether a member is recorded with another data directory than the one that it has now. It has
// then lost its disk, and may have founded the group a second time, with other access rules.
bool raft_seeds_disown (const raft_seeds_t *self, raft_node_id_t id, uint64_t directory_id);

#endif // RAFT_SEEDS_H
