#include "dtkv/etcd/rpc/etcd_message.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

void *etcd_message_copy (const ProtobufCMessage *message)
{
    const size_t bytes = protobuf_c_message_get_packed_size (message);
    uint8_t *packed = dt_malloc (bytes + 1);
    protobuf_c_message_pack (message, packed);
    ProtobufCMessage *copy = protobuf_c_message_unpack (message->descriptor, NULL, bytes, packed);
    dt_assert (copy);
    free (packed);
    return copy;
}
