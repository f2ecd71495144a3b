// protocol_share - how much of a pool (protocol_usage.h) one principal may use.
//
// A share depends on what the others use, so no principal can take everything. The code that refuses
// a request and the code that reports usage both call these functions.

#ifndef PROTOCOL_SHARE_H
#define PROTOCOL_SHARE_H

#include "transport/protocol/protocol_usage.h"

// What the others leave of a pool of which `total` is in use, `used` of it by this principal.
static inline uint64_t protocol_share_left (uint64_t size, uint64_t total, uint64_t used)
{
    const uint64_t others = total > used ? total - used : 0;
    return size > others ? size - others : 0;
}

// Connections, requests and replies: three quarters of what the others leave.
static inline uint64_t protocol_share (uint64_t size, uint64_t total, uint64_t used)
{
    const uint64_t left = protocol_share_left (size, total, used);
    return size == 0 ? PROTOCOL_USAGE_NONE : left - left / 4;
}

// Watches: the same, but rounded down, and a size of 0 is a full pool.
static inline uint64_t protocol_share_of_watches (uint64_t size, uint64_t total, uint64_t used)
{
    return protocol_share_left (size, total, used) / 4 * 3;
}

// Whether watches may use so much: at most three times what remains unused.
static inline bool protocol_share_fits_watches (uint64_t size, uint64_t total, uint64_t used)
{
    return used <= 3 * protocol_share_left (size, total, 0);
}

// Kept replies: half of what the others leave of three quarters of the pool.
static inline uint64_t protocol_share_of_kept (uint64_t size, uint64_t total, uint64_t used)
{
    return protocol_share_left (size - size / 4, total, used) / 2;
}

// Whether that share has space left. FROZEN: this decides results of log entries, so changing it
// needs a new feature level.
static inline bool protocol_share_fits_kept (uint64_t size, uint64_t total, uint64_t used)
{
    return total + used < size - size / 4;
}

#endif // PROTOCOL_SHARE_H
