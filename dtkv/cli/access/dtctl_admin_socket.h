// dtctl_admin_socket - finds the admin socket of a node on this machine. It needs no client key, but
// it reaches only its own node, so writes need the socket of the leader.

#ifndef DTCTL_ADMIN_SOCKET_H
#define DTCTL_ADMIN_SOCKET_H

#include "dtkv/cli/dtctl.h"

// Unless --endpoint is given, use the admin socket of a node whose data is in a usual place. If there
// are several, prefer the leader's.
void dtctl_admin_socket_find (dtctl_t *self);

// After dtctl_connect: if another node leads, have this one do so. That is asked of the other one over
// the network, with a key that nobody knows yet: it works while there are no rules. Whatever comes of
// it, the writes that follow tell.
void dtctl_admin_socket_lead (dtctl_t *self, const char *key);

// After a refusal, say that `access init` needs the admin socket, and how to reach it.
void dtctl_admin_socket_advise (void);

// Complain that this admin socket is not the leader's, and say where the leader is.
void dtctl_admin_socket_complain (dtctl_t *self);

#endif // DTCTL_ADMIN_SOCKET_H
