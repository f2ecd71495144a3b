// etcd_message - copies of messages, and the byte strings in them.

#ifndef ETCD_MESSAGE_H
#define ETCD_MESSAGE_H

#include <protobuf-c/protobuf-c.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client.h"

// One zero byte. As a range_end, it means that the range has no end.
#define ETCD_LOWEST_KEY ((ProtobufCBinaryData) {1, (uint8_t *) ""})

static inline ProtobufCBinaryData etcd_binary (dt_bytes_t bytes)
{
    return (ProtobufCBinaryData) {.len = bytes.bytes, .data = (uint8_t *) bytes.data};
}

// The caller frees the copy's data.
static inline ProtobufCBinaryData etcd_binary_copy (ProtobufCBinaryData self)
{
    return (ProtobufCBinaryData) {self.len, self.len ? dt_memdup (self.data, self.len) : NULL};
}

// As memcmp. A prefix comes before what is longer.
static inline int etcd_binary_compare (ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    const size_t common = a.len < b.len ? a.len : b.len;
    const int order = common > 0 ? memcmp (a.data, b.data, common) : 0;
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

// Copy a request, to use it after its method has returned. The copy has the type of `message`. Free it
// with protobuf_c_message_free_unpacked and a NULL allocator.
void *etcd_message_copy (const ProtobufCMessage *message);

#endif // ETCD_MESSAGE_H
