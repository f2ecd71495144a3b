// client_endpoints - the nodes that the options name. Pure.

#ifndef CLIENT_ENDPOINTS_H
#define CLIENT_ENDPOINTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "transport/resolver_name.h"

enum { CLIENT_ENDPOINTS_MAX = 16 };

typedef struct {
    char addresses[CLIENT_ENDPOINTS_MAX][RESOLVER_GIVEN_BYTES]; // as libzmq wants them
    uint32_t count;
} client_endpoints_t;

// Read a list as people write it (protocol_endpoint_list.h). False: `why` names what is wrong.
bool client_endpoints_read (client_endpoints_t *self, const char *text, char *why,
                            size_t why_bytes);

#endif // CLIENT_ENDPOINTS_H
