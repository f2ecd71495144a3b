// dtkv_watch_pool - the memory that the watches of all groups of a node draw from.
//
// An interface, because groups run on several threads and this folder has no locks. A client is
// identified by a number that is the same in all groups: a hash of its principal's name or, without
// access rules, of its connection.

#ifndef DTKV_WATCH_POOL_H
#define DTKV_WATCH_POOL_H

#include <stddef.h>
#include <stdint.h>

typedef struct dtkv_watch_pool dtkv_watch_pool_t;

struct dtkv_watch_pool {
    uint64_t seed; // Of the hashes that identify clients.

    // The number of the connection in a dtkv_watch_client_t, whatever its envelope is.
    uint64_t (*connection) (const dtkv_watch_pool_t *self, const uint8_t *name, size_t bytes);

    // Count bytes for a client. NULL on success; otherwise nothing was counted, and the result is a
    // static text that names the limit and the remedy.
    const char *(*take) (dtkv_watch_pool_t *self, uint64_t client, size_t bytes);

    // Return bytes that the client has taken (asserted).
    void (*give) (dtkv_watch_pool_t *self, uint64_t client, size_t bytes);

    // The bytes that a client holds in all groups.
    uint64_t (*held) (dtkv_watch_pool_t *self, uint64_t client);
};

#endif // DTKV_WATCH_POOL_H
