// etcd_message - copies a request, for whoever needs it after its method has returned.

#ifndef ETCD_MESSAGE_H
#define ETCD_MESSAGE_H

#include <protobuf-c/protobuf-c.h>

// The copy has the type of `message`. Free it with protobuf_c_message_free_unpacked and a NULL allocator.
void *etcd_message_copy (const ProtobufCMessage *message);

#endif // ETCD_MESSAGE_H
