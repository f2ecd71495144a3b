// etcd_shape - finds what protobuf-c cannot unpack safely, before a message is unpacked. Pure.
//
// protobuf-c unpacks nested messages by recursion. One level of nested transactions takes ten bytes,
// so a request of 2 MiB could overflow the stack. protobuf-c also keeps no length for a string, so a
// password or a name would silently end at its first zero byte.

#ifndef ETCD_SHAPE_H
#define ETCD_SHAPE_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

enum { ETCD_SHAPE_LEVELS_MAX = 32 };

typedef enum {
    ETCD_SHAPE_GOOD,      // Also for invalid protobuf, which protobuf-c refuses by itself.
    ETCD_SHAPE_TOO_DEEP,  // There are more levels than ETCD_SHAPE_LEVELS_MAX.
    ETCD_SHAPE_ZERO_BYTE, // A string contains a zero byte.
} etcd_shape_t;

// False if every message of this type has a good shape.
bool etcd_shape_needs_check (const ProtobufCMessageDescriptor *type);

etcd_shape_t etcd_shape_of (const ProtobufCMessageDescriptor *type, const void *data, size_t bytes);

#endif // ETCD_SHAPE_H
