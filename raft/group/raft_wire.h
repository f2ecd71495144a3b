// raft_wire - the messages of raft/core as bodies of peer messages, and back. Pure.
//
// A body is one msgpack array, whose unknown trailing elements are ignored; an append's is followed
// by its entries, as log_entry_encode writes them.
//
// Entries have no index of their own: they follow prev_index. docs/internals/PEER_PROTOCOL.md has the
// grammar.

#ifndef RAFT_WIRE_H
#define RAFT_WIRE_H

#include "raft/core/raft_message.h"
#include "transport/peer/peer_message.h"

// The entries encoded last: an append to several peers is encoded once. Zeroed: empty.
typedef struct {
    log_batch_t *batch; // owned reference
    uint64_t first, last;
    dt_blob_t *blob; // owned reference: the encoded entries
} raft_wire_cache_t;

void raft_wire_cache_deinit (raft_wire_cache_t *self);

// Make the peer message that carries a message of a group.
peer_message_t *raft_wire_encode (raft_wire_cache_t *cache, uint32_t group_id,
                                  const raft_message_t *message);

// Read a received one. On success *message is the caller's; `to` is set to node_id. The entries of
// an append point into the received frame, which they keep. DT_ERR_MALFORMED: not a message of a
// known kind, or one that contradicts itself.
int raft_wire_decode (const peer_message_t *peer, raft_node_id_t node_id, raft_message_t **message);

#endif // RAFT_WIRE_H
