// client_paths - how two paths relate. The library cannot use the node's dtkv_path.h.

#ifndef CLIENT_PATHS_H
#define CLIENT_PATHS_H

#include <string.h>

#include "dtkv/client/dt_client_types.h"

// Whether a path is `top` or below it.
static inline bool client_path_is_within (dt_bytes_t path, dt_bytes_t top)
{
    return top.bytes == 0 ||
           (path.bytes >= top.bytes && memcmp (path.data, top.data, top.bytes) == 0 &&
            (path.bytes == top.bytes || ((const char *) path.data)[top.bytes] == '.'));
}

// Whether a path is below `top`, and is not `top` itself.
static inline bool client_path_is_below (dt_bytes_t path, dt_bytes_t top)
{
    return path.bytes > top.bytes && client_path_is_within (path, top);
}

#endif // CLIENT_PATHS_H
