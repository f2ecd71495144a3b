// dtkv_pack - a key or directory in the form that the protocol shows, for replies and the history.

#ifndef DTKV_PACK_H
#define DTKV_PACK_H

#include "base/dt_buffer.h"
#include "dtkv/core/tree/dtkv_node.h"

// Append a node, with its metadata if `flags` has PROTOCOL_FLAG_META, and with nil as its value if
// it has PROTOCOL_FLAG_NO_VALUES. The metadata end with the time that a temporary node has
// left, unless left_ms is NULL. They show `owner` as the node's session, unless that is 0.
void dtkv_pack_node (dt_buffer_t *reply, const dtkv_node_t *node, uint32_t flags, uint64_t owner,
                     const uint64_t *left_ms);

// The same without the time left, which must not become part of the replicated state.
static inline void dtkv_reply_node (dt_buffer_t *reply, const dtkv_node_t *node, uint32_t flags)
{
    dtkv_pack_node (reply, node, flags, 0, NULL);
}

#endif // DTKV_PACK_H
