// etcd_reason - says why a request to the cluster has failed, without saying anything twice.

#ifndef ETCD_REASON_H
#define ETCD_REASON_H

#include "dtkv/client/dt_client.h"

typedef struct {
    char text[512];
} etcd_reason_t;

// The text of a code, and then the node's message, which may be empty or may begin with that text.
etcd_reason_t etcd_reason (int code, dt_bytes_t message);

#endif // ETCD_REASON_H
