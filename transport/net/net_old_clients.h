// net_old_clients - recognises the programs that take a snapshot file for a whole backup.
//
// dtctl and the C library of 0.1.0 and 0.2.0 do not know that a snapshot can name message files. Their
// snapshot_read looks like that of a client that does, but their hello is unlike any other: it has the
// highest request id, a client id, and no strict checking. So the client ids of the latest such hellos
// are remembered. Pure.

#ifndef NET_OLD_CLIENTS_H
#define NET_OLD_CLIENTS_H

#include "transport/protocol/protocol_request.h"

// All zero is empty.
typedef struct {
    uint64_t *ids; // Owned: a ring. NULL until the first old client comes.
    size_t next;   // The place that is overwritten next.
} net_old_clients_t;

void net_old_clients_deinit (net_old_clients_t *self);

// Look at a hello, and at whether its frame asks for strict checking.
void net_old_clients_greet (net_old_clients_t *self, const protocol_request_t *hello, bool strict);

// Whether a request is from such a client.
bool net_old_clients_have (const net_old_clients_t *self, const protocol_request_t *request,
                           bool strict);

#endif // NET_OLD_CLIENTS_H
