// raft_hosts - which other nodes host which groups, as they have told.
//
// Keepers tell each other, in messages of the group PEER_GROUP_OF_NODE, which no real group can be:
//
//     [ service, [ group ... ], question ?, level ? ]
//
//     service  where clients reach the sender; "": not known
//     group    one that it hosts, ascending
//     question bin, for the access rules (raft_keeper_rules.c)
//     level    the feature level that the sender knows, from 11 on
//
// So a node can say of a group it does not host who does. What is told may be old by the time it is
// used: it is a hint for clients, nothing is decided by it. Pure.

#ifndef RAFT_HOSTS_H
#define RAFT_HOSTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "raft/core/raft_config.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    RAFT_HOSTS_NODES_MAX = 256,          // remembered; the one told longest ago makes room
    RAFT_HOSTS_GROUPS_MAX = 1024 * 1024, // of one node
};

typedef struct {
    uint32_t node_id;
    char service[RAFT_ENDPOINT_BYTES_MAX + 1];
    uint32_t *groups; // owned, ascending
    uint32_t count;
    uint32_t level; // 0 if it is below 11.
} raft_host_t;

typedef struct {
    raft_host_t *nodes; // owned; told longest ago first
    uint32_t count;
    uint32_t turn; // of answers, so that not all clients are sent to one node
} raft_hosts_t;    // all zero: nobody has told anything

void raft_hosts_deinit (raft_hosts_t *self);

// Append a message; groups ascending. The question may be NULL.
void raft_hosts_write (dt_buffer_t *buffer, const char *service, const uint32_t *groups,
                       uint32_t count, const msgpack_slice_t *question);

// Find the question in a message. False: it has none.
bool raft_hosts_question (const uint8_t *data, size_t bytes, msgpack_slice_t *question);

// Take what a node tells. DT_ERR_MALFORMED: not such a message; nothing changes.
int raft_hosts_take (raft_hosts_t *self, uint32_t node_id, const uint8_t *data, size_t bytes);

// Whether this node has told what it hosts.
bool raft_hosts_has_told (const raft_hosts_t *self, uint32_t node_id);

// Whether this node has told what it hosts, and does not know a feature level of 11 or more.
bool raft_hosts_is_below (const raft_hosts_t *self, uint32_t node_id, uint32_t level);

// A node that hosts the group, another one each time if there are several; NULL: nobody is known.
const raft_host_t *raft_hosts_find (raft_hosts_t *self, uint32_t group_id);

#endif // RAFT_HOSTS_H
