// protocol_usage - the reply to `usage`, which says how much is used of the pools of the ledger.
//
//     reply = [ row ... ]
//     row   = [ principal or nil, pool, used or nil, limit or nil, is-own-limit ]

#ifndef PROTOCOL_USAGE_H
#define PROTOCOL_USAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_ledger.h"

#define PROTOCOL_POOLS_LIMITED_TEXT                                                                \
    "connections, request-bytes, reply-bytes, watch-bytes, kept-bytes, in-flight, writes or "      \
    "work-ms"

#define PROTOCOL_USAGE_NONE UINT64_MAX // An amount that is not counted, or not limited.

// The limits that were set for one principal. 0: none was set.
typedef struct {
    uint64_t values[PROTOCOL_POOLS_OF_PORTS];
} protocol_own_limits_t;

typedef struct {
    msgpack_slice_t principal; // Empty in the row for all clients together.
    uint64_t used;             // Or PROTOCOL_USAGE_NONE.
    uint64_t limit;            // Or PROTOCOL_USAGE_NONE.
    protocol_pool_t pool;      // PROTOCOL_POOLS if this version does not know the name.
    bool is_own_limit;         // The limit was set for this principal.
} protocol_usage_t;

// Apply a limit that was set for the principal, if it is not 0 and not above the row's.
static inline void protocol_usage_lower (protocol_usage_t *row, uint64_t own_limit)
{
    row->is_own_limit = own_limit > 0 && own_limit <= row->limit;
    row->limit = row->is_own_limit ? own_limit : row->limit;
}

const char *protocol_pool_name (protocol_pool_t pool);

bool protocol_pool_counts_bytes (protocol_pool_t pool);

// Append one row.
void protocol_usage_write (dt_buffer_t *out, const protocol_usage_t *row);

// Read one row, which points into the cursor's bytes. An error is left in the cursor.
void protocol_usage_read (msgpack_cursor_t *cursor, protocol_usage_t *row);

#endif // PROTOCOL_USAGE_H
