// plain_access - whether a node that has a cluster key still accepts plain (unencrypted) connections,
// and how many it has. Any thread may read it.

#ifndef PLAIN_ACCESS_H
#define PLAIN_ACCESS_H

#include <stdatomic.h>
#include <stdint.h>

typedef struct {
    atomic_bool is_allowed; // While the node runs, this can only change from true to false.
    atomic_uint open;       // Plain connections that are open now.
    _Atomic uint64_t total; // Plain connections that were accepted since the start.
} plain_endpoint_t;

typedef struct {
    plain_endpoint_t clients; // The endpoint for clients.
    plain_endpoint_t peers;   // The endpoint for other nodes. Never allowed unless `clients` is.
} plain_access_t;

#endif // PLAIN_ACCESS_H
