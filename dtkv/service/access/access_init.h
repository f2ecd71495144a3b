// access_init - puts the access rules into force, and makes a client key an administrator's.
//
// Only the local administrator can create the rules, and an admin socket reaches only its own node. So
// unless that node leads, each request is wrapped in `relay`, and the node passes it on to the leader.

#ifndef ACCESS_INIT_H
#define ACCESS_INIT_H

#include "dtkv/service/service_caller.h"

typedef struct {
    const char *name;     // Of the principal.
    const char *key_line; // The rule's line for the client key.
    // NULL if the user has named the key, or it is new. Otherwise the file in which it was found, and
    // the principal must have it already.
    const char *found_in;
    bool opens;       // `anyone` gets all permissions on data.
    bool relays;      // The client is at the admin socket of a node that does not lead.
    dt_buffer_t rule; // Receives the principal's rule. The caller frees it.
} access_init_t;

// Returns 0, or what the caller has returned for a failure.
int access_init (access_init_t *self, service_caller_t *caller);

#endif // ACCESS_INIT_H
