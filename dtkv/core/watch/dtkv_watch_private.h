// dtkv_watch_private - the insides of dtkv_watches_t, for the files of this folder.

#ifndef DTKV_WATCH_PRIVATE_H
#define DTKV_WATCH_PRIVATE_H

#include "dtkv/core/tree/dtkv_node.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "dtkv/core/watch/dtkv_watch_registry.h"
#include "dtkv/core/watch/dtkv_watch_view.h"

enum { WATCH_PUSH_BYTES = 64 * 1024 }; // A push is closed once its items are more.

// A test divides all budgets, so that work is interrupted at every possible place.
#ifndef WATCH_BUDGET_DIVISOR
#define WATCH_BUDGET_DIVISOR 1
#endif

// Work is counted in units of roughly a nanosecond, which is what a byte of a push costs.
enum {
    WATCH_CALL_BUDGET = 512 * 1024 / WATCH_BUDGET_DIVISOR, // Of one call, for all streams.
    WATCH_TURN_BUDGET = WATCH_CALL_BUDGET / 4,             // Of one turn of a stream.
    WATCH_OVERDRAFT = WATCH_CALL_BUDGET / 2,               // Of a turn, to finish an entry.
};

// A round of hearing lasts until all events of the view are heard (dtkv_watch_hear.c).
typedef struct {
    uint64_t number;   // Counted from 1.
    bool is_open;      // It needs another call.
    int64_t steps;     // Those that were spent on crowded places and ranges.
    uint64_t prompted; // The watches on other places that were woken.
} watch_round_t;

struct dtkv_watches {
    dtkv_watches_options_t options;
    watch_view_t view;
    watch_registry_t registry;
    uint64_t heard;           // position: events before it are known to the streams they concern
    watch_round_t round;      // The current or last one.
    uint64_t switch_index;    // of the last move of a subtree that was looked at
    uint64_t last_stream;     // id given last
    const char *why;          // See dtkv_watches_why.
    void (*pause) (void);     // See dtkv_watches_set_pause; or NULL.
    bool cut_off;             // the node hears no leader
    dt_buffer_t items;        // reused: items of the push being filled
    uint32_t items_count;     //
    uint64_t items_index;     // entry of the last of them
    dt_buffer_t body;         // reused: body of a push
    uint64_t now_ms;          // of the call
    dtkv_watch_send_fn *send; // of the call
    void *context;            // of send
    int64_t budget;           // The work that the current turn may still do. Negative: overdrawn.
    uint64_t last_client;     // The client_hash of the last push of this call.

    bool is_asking;             // A query is on its way, or its answer is being sent.
    dtkv_watch_query_t *answer; // Owned: the pages of the last block; NULL once they are sent.
    uint32_t answer_first;      // The first page of the stream that is being served,
    uint32_t answer_next;       // and the first of its pages that has not been sent.
    uint32_t answer_calls;      // The calls that have worked on the answer.
};

// Tell the streams what the block that was just added to the view means, apart from its events.
void watch_hear_block (dtkv_watches_t *self, const dtkv_watch_block_t *block, bool has_new_mounts);

// Tell the streams of some events that are new in the view. True: they know of all.
bool watch_hear (dtkv_watches_t *self);

// A stream has sent all events, and its first paging watch is next. Send that watch's page if it has
// arrived, and return true. Otherwise let the stream wait for the page.
bool watch_serve_page (dtkv_watches_t *self, watch_stream_t *stream);

// Serve the streams whose pages the last block has brought. False: the budget has run out.
bool watch_send_pages (dtkv_watches_t *self);

// Begin an item of the push that is being filled, with the watch's id and an index.
void watch_add_head (dtkv_watches_t *self, const watch_t *watch, uint64_t index, uint32_t elements);

// Send the push that is being filled, if it has items.
void watch_flush (dtkv_watches_t *self, watch_stream_t *stream, dtkv_push_t kind);

// Whether the window allows another item in the push that is being filled.
bool watch_has_room (const dtkv_watches_t *self, const watch_stream_t *stream);

// A stream wants events from a position on; others of it than the replaying ones from `seen` on. Call
// it before the watch that wants them is added, unless that one is alone.
void watch_rewind (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position);

// Up to which entry everything was sent to every watch whose initial state is complete.
uint64_t watch_complete_index (const watch_stream_t *stream);

// What a stream waits for is not kept any more: its watches will end, or start anew.
void watch_lag (dtkv_watches_t *self, watch_stream_t *stream);

// Begin a sweep over the watches that the stream has now. One that is under way begins again.
void watch_sweep_begin (dtkv_watches_t *self, watch_stream_t *stream, watch_sweep_t sweep);

// Continue a sweep that is under way, as far as the budget goes.
void watch_sweep (dtkv_watches_t *self, watch_stream_t *stream, watch_sweep_t sweep);

// Free the watches of a closed stream as far as the budget goes, and the stream after the last one.
void watch_sweep_closed (dtkv_watches_t *self, watch_stream_t *stream);

// Whether events or sweeps come before the stream's initial state.
bool watch_has_backlog (const watch_stream_t *stream);

// Send what is there for a stream, as far as its window and the budget go. True: nothing is left to
// be sent, or nothing may be until it acknowledges or its page of initial state arrives.
bool watch_serve (dtkv_watches_t *self, watch_stream_t *stream);

// Whether a watch on a path covers a part of a subtree that was moved below that path. `range` may be
// NULL.
bool watch_spans_switch (const dtkv_switch_t *moved, msgpack_slice_t path, uint32_t depth,
                         const dtkv_range_t *range);

// Whether an event is the one at the top of a subtree that has left or arrived.
bool watch_is_switch (const dtkv_watches_t *self, const dtkv_event_t *event);

// Have a watch end when it has got the changes before a subtree's move.
void watch_stop_at_switch (dtkv_watches_t *self, watch_t *watch, const dtkv_switch_t *moved);

// Begin WATCH_SWEEP_SWITCH in all streams, if subtrees have moved since the last call.
void watch_hear_switches (dtkv_watches_t *self);

// That sweep's visit: stop the watch at the first of these moves that concerns it.
void watch_visit_for_switches (dtkv_watches_t *self, watch_t *watch);

// Count the work of a request.
void watch_spend (dtkv_watches_t *self, size_t cost);

// Whether a path is within the depth and the range of a watch.
bool watch_covers (const watch_t *watch, const uint8_t *path, size_t bytes);

static inline bool watch_image_is_mount (const uint8_t *image, size_t bytes)
{
    return bytes > 0 && (dtkv_image_flags (image, bytes) & DTKV_NODE_MOUNT);
}

// The index with which a watch is handed over after the removal of its mounted directory. The group above
// knows the index of this group's vote for that removal, but not that of its commit.
uint64_t watch_index_after_vote (const dtkv_watches_t *self, uint64_t commit);

// Whether there is a mount point before or after an event.
bool watch_event_has_mount (const dtkv_event_t *event);

// The next mount point that a watch covers and that leads to a group; or NULL. Begin with the position 0.
const dtkv_mount_t *watch_next_mount (dtkv_watches_t *self, const watch_t *watch,
                                      uint32_t *position);

// Whether its client does not merge groups, and would miss a mounted subtree unawares.
bool watch_is_blind (dtkv_watches_t *self, const watch_t *watch);

// The rest of this group of functions is for a watch with parts (dtkv_watch_parts.h).

// Give the own parts their indexes. `after` is NULL for a watch that begins now. Returns 0 or the code
// that refuses the watch: MOVED if only the watched path has to be found, BUSY if a part is on its way
// here, LAGGED if no node could continue the watch, COMPACTED or TOO_MANY_WATCHES.
int watch_begin_parts (dtkv_watches_t *self, watch_t *watch, const uint64_t *after);

// Whether an event that the watch covers is for one of its own parts.
bool watch_parts_want (const dtkv_watches_t *self, const watch_parts_t *parts,
                       const dtkv_event_t *event);

// Whether the group serves all of the own parts now.
bool watch_parts_are_served (dtkv_watches_t *self, const watch_t *watch);

// Stop the watch if the moves after an index, an entry, or a mount or unmount event require that.
void watch_judge_switches (dtkv_watches_t *self, watch_t *watch, uint64_t after);
void watch_judge_entry (dtkv_watches_t *self, watch_t *watch, uint64_t index);
void watch_judge_event (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event);

// Add an item with the other groups in which the transaction of an entry changes what the watch covers,
// if there are any.
void watch_add_tie (dtkv_watches_t *self, watch_t *watch, uint64_t index);

typedef struct {
    uint64_t ticket;  // The watch will get no more entries with tickets up to this one.
    bool is_in_doubt; // A transaction in doubt keeps it from rising.
} watch_settled_t;

// What holds for a watch that has been sent all up to the index `complete`.
watch_settled_t watch_settled (dtkv_watches_t *self, const watch_t *watch, uint64_t complete);

// May a client watch a path, with these filters? Who wants no values needs the right to list only.
bool watch_may (const dtkv_watches_t *self, uint64_t who, uint32_t filters, const uint8_t *path,
                size_t bytes);

// Send a push without items.
void watch_send_progress (dtkv_watches_t *self, watch_stream_t *stream);

// May another push be sent?
bool watch_has_credit (const watch_stream_t *stream);

#endif // DTKV_WATCH_PRIVATE_H
