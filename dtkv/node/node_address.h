// node_address - finds the address to listen on if an endpoint has a host name.

#ifndef NODE_ADDRESS_H
#define NODE_ADDRESS_H

#include <stdbool.h>

#include "base/dt_env.h"
#include "dtkv/node/node_listen.h"

// Copy an endpoint, and replace a host name in it by its first address, IPv4 before IPv6. Returns
// whether it did. The name of a network interface stays, and so does a name that has no address,
// which is logged. Waits for DNS.
bool node_address_resolve (const char *endpoint, const dt_env_t *env,
                           char resolved[NODE_LISTEN_BYTES]);

#endif // NODE_ADDRESS_H
