// dtkv_watch_block - what travels between a store and its watches, which may be on different threads.
//
// The store's owner sends blocks (dtkv_watch_feed.h). A block is immutable, and says what has changed
// since the block before it. The watches send a query when they need initial state, which only the
// tree has. The answer comes in a block, so the pages show the state at exactly that block's index.

#ifndef DTKV_WATCH_BLOCK_H
#define DTKV_WATCH_BLOCK_H

#include "dtkv/core/tree/dtkv_history_mirror.h"
#include "dtkv/core/tree/dtkv_mounts.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "raft/session/dtkv_access.h"

enum { DTKV_WATCH_QUERY_PAGES_MAX = 256 };

// The next part of one watch's initial state.
typedef struct {
    uint64_t stream;        // The stream's id. The pages of one stream follow each other.
    uint32_t watch;         // The watch's id.
    uint8_t depth;          // As in the watch.
    bool has_values;        // False: nil takes the place of each value.
    bool is_ranged;         // Only the children in `range` are wanted.
    bool has_begun;         // The page continues after `cursor`.
    uint64_t room_bytes;    // What the stream's window has left, for all its pages together.
    msgpack_slice_t path;   // What is watched.
    msgpack_slice_t cursor; // The path that was sent last.
    dtkv_range_t range;     // See is_ranged.
    uint8_t *names;         // Owned: the bytes of the three fields above.

    bool is_read;    // The answer. False: the query had no space left for this page.
    bool is_last;    // The initial state ends with this page.
    size_t from, to; // Its bytes in the query's `items`.
} dtkv_watch_page_t;

typedef struct {
    dtkv_watch_page_t *pages; // Owned.
    uint32_t count;           // The length of `pages`; never 0.
    dt_buffer_t items;        // The answer: a path (bin) and an image for each key or directory.
} dtkv_watch_query_t;

typedef struct {
    bool is_first;          // It continues no block: the feed began, or the store was replaced.
    uint64_t applied;       // The store's applied index.
    uint64_t rules_index;   // As dtkv_store_rules_index.
    uint64_t aged_index;    // As dtkv_store_aged_index.
    dtkv_limits_t limits;   // The store's limits.
    uint32_t group;         // The id of the store's group.
    dt_buffer_t arriving;   // Owned: the path of a subtree that is being moved here; or empty.
    bool has_arrived_whole; // Only the switch of that subtree is missing.
    uint64_t settled;       // All holds with tickets up to this index have ended or are in doubt.
    bool has_new_doubts;    // The holds that are in doubt have changed,
    dt_buffer_t doubts;     // and are now these. Owned: a run of dtkv_tie_member_t.
    dtkv_history_part_t changes; // Owned.
    dt_buffer_t mounts;          // Owned: for dtkv_mounts_replay.
    dt_buffer_t erasures;  // Owned: all of them (dtkv_erasures.h); empty if there is no new one.
    dtkv_access_t *access; // Owned. NULL if unchanged, as is the next.
    dtkv_switches_t *switches;  // Owned.
    dtkv_gap_t *gap;            // Owned: what the new changes leave out; or NULL.
    dtkv_watch_query_t *answer; // Owned; or NULL.
    size_t bytes;               // Roughly the memory that the block keeps alive.
} dtkv_watch_block_t;

// Both accept NULL, on any thread.
void dtkv_watch_query_destroy (dtkv_watch_query_t **self_p);
void dtkv_watch_block_destroy (dtkv_watch_block_t **self_p);

#endif // DTKV_WATCH_BLOCK_H
