// etcd_grpc_form - a call in gRPC's form: messages with a prefix, and how it ended in trailers.

#ifndef ETCD_GRPC_FORM_H
#define ETCD_GRPC_FORM_H

#include "dtkv/etcd/rpc/etcd_call_internal.h"

// The call is for this path.
void etcd_grpc_begin (etcd_call_t *call, const char *path, size_t bytes);

#endif // ETCD_GRPC_FORM_H
