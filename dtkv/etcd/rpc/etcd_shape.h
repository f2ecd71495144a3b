// etcd_shape - how deep a message on the wire nests, before it is unpacked. Pure.
//
// protobuf-c unpacks a message within a message by recursion. Ten bytes make a level of a transaction
// within a transaction: a request of 2 MiB could have so many that the stack is out.

#ifndef ETCD_SHAPE_H
#define ETCD_SHAPE_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

enum { ETCD_SHAPE_LEVELS_MAX = 32 };

// False: there are more levels than ETCD_SHAPE_LEVELS_MAX. What is no protobuf counts as flat:
// unpacking it will fail.
bool etcd_shape_is_good (const ProtobufCMessageDescriptor *type, const void *data, size_t bytes);

#endif // ETCD_SHAPE_H
