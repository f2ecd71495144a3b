// dtkv_watch_feed - makes the blocks by which watches follow a store (dtkv_watch_block.h).
//
// This is the only part of the watch code that reads the store. It belongs to the store's owner.

#ifndef DTKV_WATCH_FEED_H
#define DTKV_WATCH_FEED_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/watch/dtkv_watch_block.h"

// What the blocks so far have said. Set it to zero to begin, and when the store is replaced: the next
// block then has everything, including all the history that the store keeps.
typedef struct {
    bool has_begun;              // A block was made.
    uint64_t applied;            // Of the last block.
    uint64_t aged_index;         // Likewise.
    dtkv_history_mark_t history; // How far the history was sent.
    uint64_t gaps;               // How many gaps it had then.
    const dtkv_access_t *access; // The rules that were sent. Only the address is used,
    uint64_t access_built_from;  // together with this version.
    uint64_t mounts_version;     // Of the mount points that were sent.
    uint64_t switch_index;       // Of the last switch that was sent.
    size_t skips_bytes;          // Of the skipped indexes that were sent with it.
    uint64_t doubts_digest;      // Of the holds in doubt that were sent.
    uint64_t erasure_index;      // Of the last erasure that was sent.
} dtkv_watch_feed_t;

// Make the next block, between entries. Returns NULL if nothing has changed and there is no query.
// Takes the query, which may be NULL, and answers as much of it as takes about half a millisecond.
dtkv_watch_block_t *dtkv_watch_feed_next (dtkv_watch_feed_t *self, const dtkv_store_t *store,
                                          dtkv_watch_query_t *query);

#endif // DTKV_WATCH_FEED_H
