#include "dtkv/core/tree/dtkv_pack.h"

#include <string.h>

#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { META_ELEMENTS = 9 }; // and how long the node still lives

static uint8_t *s_put_meta (uint8_t *place, const dtkv_node_t *node, uint64_t owner,
                            const uint64_t *left_ms)
{
    place = msgpack_put_array (place, META_ELEMENTS + (left_ms ? 1 : 0));
    place = msgpack_put_uint (place, node->create_index);
    place = msgpack_put_uint (place, node->modify_index);
    place = msgpack_put_uint (place, node->version);
    place = msgpack_put_uint (place, dtkv_node_child_version (node));
    place = msgpack_put_uint (place, node->create_ms);
    place = msgpack_put_uint (place, node->modify_ms);
    place = msgpack_put_uint (place, node->writer);
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    place = msgpack_put_uint (place, owner ? owner : lifetime.owner);
    place = msgpack_put_uint (place, lifetime.ttl_ms);
    return left_ms ? msgpack_put_uint (place, *left_ms) : place;
}

void dtkv_pack_node (dt_buffer_t *reply, const dtkv_node_t *node, uint32_t flags, uint64_t owner,
                     const uint64_t *left_ms)
{
    const bool has_value = !dtkv_node_is_directory (node) && !(flags & PROTOCOL_FLAG_NO_VALUES);
    size_t room =
        (META_ELEMENTS + 5) * MSGPACK_HEADER_BYTES_MAX + (has_value ? node->value_bytes : 0);
    uint8_t *start = dt_buffer_reserve (reply, room);
    uint8_t *place = msgpack_put_array (start, flags & PROTOCOL_FLAG_META ? 3 : 2);
    place = msgpack_put_uint (place, node->flags);
    if (!has_value) {
        place = msgpack_put_nil (place);
    } else {
        place = msgpack_put_bin (place, node->value_bytes);
        memcpy (place, dtkv_node_value (node), node->value_bytes);
        place += node->value_bytes;
    }
    if (flags & PROTOCOL_FLAG_META) {
        place = s_put_meta (place, node, owner, left_ms);
    }
    reply->bytes += (size_t) (place - start);
}
