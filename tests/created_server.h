// created_server - starts an embedded node of a test, and creates its cluster at the first start.

#ifndef CREATED_SERVER_H
#define CREATED_SERVER_H

#include "raft/engine/dt_server.h"

static inline int created_server_start (dt_server_t **node_p, const dt_server_options_t *options,
                                        char *error, size_t error_bytes)
{
    // A node that has data or joins refuses this. Any other failure makes the start fail too.
    (void) dt_server_create (options, NULL, 0);
    return dt_server_start (node_p, options, error, error_bytes);
}

#endif // CREATED_SERVER_H
