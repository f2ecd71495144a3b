// dtctl_admin_socket - finds the admin socket of a node on this machine. It needs no client key, but
// it reaches only its own node.

#ifndef DTCTL_ADMIN_SOCKET_H
#define DTCTL_ADMIN_SOCKET_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_group.h"

// Unless --endpoint is given, use the admin socket of a node whose data is in a usual place. If there
// are several, take one that answers.
void dtctl_admin_socket_find (dtctl_t *self);

// After dtctl_connect: whether this is the admin socket of a node that does not lead the group.
// *leader is all zero if the node does not know the leader, as when it does not host the group.
bool dtctl_admin_socket_must_relay (dtctl_t *self, dt_group_node_t *leader);

// After a refusal, say that `access init` needs the admin socket, and how to reach it.
void dtctl_admin_socket_advise (void);

#endif // DTCTL_ADMIN_SOCKET_H
