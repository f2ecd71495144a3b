// etcd_request_limits - how large a client's request may be: etcd's --max-request-bytes and --max-txn-ops.

#ifndef ETCD_REQUEST_LIMITS_H
#define ETCD_REQUEST_LIMITS_H

#include <stddef.h>

enum {
    ETCD_REQUEST_BYTES_DEFAULT = 1536 * 1024,
    // etcd lets gRPC carry this much more, so that a request just over the limit gets etcd's own error.
    ETCD_GRPC_OVERHEAD_BYTES = 512 * 1024,
    ETCD_TXN_OPERATIONS_DEFAULT = 128,
    // A transaction may have its number of operations in each of these: the comparisons and two branches.
    ETCD_TXN_LISTS = 3,
};

typedef struct {
    size_t asked_bytes; // The flag's value. It may be more than the cluster can take.
    size_t bytes;       // Of the largest request that is served.
    size_t value_bytes; // Of the largest value in it.
    size_t txn_operations;
} etcd_request_limits_t;

// The largest gRPC message that is read at all.
static inline size_t etcd_request_limits_message_bytes (const etcd_request_limits_t *self)
{
    return self->bytes + ETCD_GRPC_OVERHEAD_BYTES;
}

#endif // ETCD_REQUEST_LIMITS_H
