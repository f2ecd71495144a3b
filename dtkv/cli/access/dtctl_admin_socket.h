// dtctl_admin_socket - the door of a node on this machine, by which its administrator needs no key, for
// writes: it has to be that of the node that leads.

#ifndef DTCTL_ADMIN_SOCKET_H
#define DTCTL_ADMIN_SOCKET_H

#include "dtkv/cli/dtctl.h"

// Unless --endpoint says where to go: go by the door of a node whose data is where it usually is, that
// of the one that leads if there are several.
void dtctl_admin_socket_find (dtctl_t *self);

// After dtctl_connect: if another node leads, have this one do so. That is asked of the other one over
// the network, with a key that nobody knows yet: it works while there are no rules. Whatever comes of
// it, the writes that follow tell.
void dtctl_admin_socket_lead (dtctl_t *self, const char *key);

// Complain that this door does not lead to the leader, and say where that is.
void dtctl_admin_socket_complain (dtctl_t *self);

#endif // DTCTL_ADMIN_SOCKET_H
