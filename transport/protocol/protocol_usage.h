// protocol_usage - the pools of which each principal has a share, and the reply to `usage`.
//
//     reply = [ row ... ]
//     row   = [ principal or nil, pool, used or nil, limit or nil, is-own-limit ]

#ifndef PROTOCOL_USAGE_H
#define PROTOCOL_USAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

// Only the names of the pools are stored and sent, never these numbers.
typedef enum {
    PROTOCOL_POOL_CONNECTIONS,
    PROTOCOL_POOL_REQUEST_BYTES,    // Large requests that have not been answered.
    PROTOCOL_POOL_REPLY_BYTES,      // Replies that the client has not read.
    PROTOCOL_POOL_WATCH_BYTES,      // Watches and their streams.
    PROTOCOL_POOL_KEPT_BYTES,       // Replies that sessions keep; counted for each group.
    PROTOCOL_POOL_IN_FLIGHT,        // Requests of any size that have not been answered.
    PROTOCOL_POOL_WRITES,           // Writes per second.
    PROTOCOL_POOL_UNFINISHED_BYTES, // Frames that have only partly arrived.
    PROTOCOL_POOLS,
    PROTOCOL_POOLS_LIMITED =
        PROTOCOL_POOL_UNFINISHED_BYTES, // A principal can have own limits below.
} protocol_pool_t;

#define PROTOCOL_POOLS_LIMITED_TEXT                                                                \
    "connections, request-bytes, reply-bytes, watch-bytes, kept-bytes, in-flight or writes"

#define PROTOCOL_USAGE_NONE UINT64_MAX // An amount that is not counted, or not limited.

// The limits that were set for one principal. 0: none was set.
typedef struct {
    uint64_t values[PROTOCOL_POOLS];
} protocol_own_limits_t;

typedef struct {
    msgpack_slice_t principal; // Empty in the row for all clients together.
    protocol_pool_t pool;      // PROTOCOL_POOLS if this version does not know the name.
    uint64_t used;             // Or PROTOCOL_USAGE_NONE.
    uint64_t limit;            // Or PROTOCOL_USAGE_NONE.
    bool is_own_limit;         // The limit was set for this principal.
} protocol_usage_t;

const char *protocol_pool_name (protocol_pool_t pool);

// The pool with a name; PROTOCOL_POOLS if there is none.
protocol_pool_t protocol_pool_find (const void *name, size_t bytes);

bool protocol_pool_counts_bytes (protocol_pool_t pool);

// Append one row.
void protocol_usage_write (dt_buffer_t *out, const protocol_usage_t *row);

// Read one row, which points into the cursor's bytes. An error is left in the cursor.
void protocol_usage_read (msgpack_cursor_t *cursor, protocol_usage_t *row);

#endif // PROTOCOL_USAGE_H
