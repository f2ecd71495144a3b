// watch_memory - shares the memory for watches among a node's clients. Thread safe.
//
// Watches count towards the node's memory limit. They may use half of what the data leaves free, and
// at least a 32nd of the limit. A client may hold three times as much as remains unused of that, so
// the first client can take three quarters, and no client can take everything.
//
// Data that grows later can leave nothing unused. Therefore each client's first 64 KiB may also come
// from a reserve of another 32nd of the limit. Both 32nds together are no more than the amount by
// which small writes may exceed the limit (RAFT_MEMORY_OVERDRAFT).

#ifndef WATCH_MEMORY_H
#define WATCH_MEMORY_H

#include <stdint.h>

#include "raft/group/raft_memory.h"
#include "raft/machine/dtkv_watch_pool.h"

enum { WATCH_MEMORY_SMALL_BYTES = 64 * 1024 };

// Create a pool. `memory` is borrowed; `seed` must be unknown to clients.
dtkv_watch_pool_t *watch_memory_new (raft_memory_t *memory, uint64_t seed);

// Destroy the pool, to which all bytes must have been returned (asserted). Accepts a NULL pool.
void watch_memory_destroy (dtkv_watch_pool_t **pool_p);

// Set a further limit for each client; 0: none. Clients keep what they hold already.
void watch_memory_limit_clients (dtkv_watch_pool_t *pool, uint64_t bytes_max);

// Ask `limit` for a client's own limit, which replaces the one above; 0: it has none. Call this before
// the pool is used. `limit` is called on any thread, with the pool locked.
typedef uint64_t (watch_memory_limit_fn) (void *argument, uint64_t client);
void watch_memory_limit_by (dtkv_watch_pool_t *pool, watch_memory_limit_fn *limit, void *argument);

// The most that a client could hold now, apart from its own limit and the reserve.
uint64_t watch_memory_share (dtkv_watch_pool_t *pool, uint64_t client);

// What all clients hold, and could hold now.
void watch_memory_total (dtkv_watch_pool_t *pool, uint64_t *bytes, uint64_t *bytes_max);

#endif // WATCH_MEMORY_H
