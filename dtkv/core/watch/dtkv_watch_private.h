// dtkv_watch_private - the insides of dtkv_watches_t, for the files of this folder.

#ifndef DTKV_WATCH_PRIVATE_H
#define DTKV_WATCH_PRIVATE_H

#include "dtkv/core/watch/dtkv_watch.h"
#include "dtkv/core/watch/dtkv_watch_registry.h"
#include "dtkv/core/watch/dtkv_watch_view.h"

enum { WATCH_PUSH_BYTES = 64 * 1024 }; // A push is closed once its items are more.

struct dtkv_watches {
    dtkv_watches_options_t options;
    watch_view_t view;
    watch_registry_t registry;
    uint64_t heard;           // position: events before it are known to the streams they concern
    uint64_t switch_index;    // of the last move of a subtree that was looked at
    uint64_t last_stream;     // id given last
    const char *why;          // See dtkv_watches_why.
    bool cut_off;             // the node hears no leader
    dt_buffer_t items;        // reused: items of the push being filled
    uint32_t items_count;     //
    uint64_t items_index;     // entry of the last of them
    dt_buffer_t body;         // reused: body of a push
    uint64_t now_ms;          // of the call
    dtkv_watch_send_fn *send; // of the call
    void *context;            // of send
    size_t budget;            // of the call: bytes and looks at events it may still spend

    dt_buffer_t awaiting;       // The ids of the streams that wait for initial state, oldest first.
    bool is_asking;             // A query is on its way, or its answer is being sent.
    dtkv_watch_query_t *answer; // Owned: the pages of the last block; NULL once they are sent.
    uint32_t answer_first;      // The first page of the stream that is being served,
    uint32_t answer_next;       // and the first of its pages that has not been sent.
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

// A stream wants events from a position on; others of it than the replaying ones from `seen` on.
void watch_rewind (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position);

// What a stream waits for is not kept any more: end its watches, or let them start anew.
void watch_lag (dtkv_watches_t *self, watch_stream_t *stream);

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

// Do that for each watch that the moves since the last call concern.
void watch_hear_switches (dtkv_watches_t *self);

// May a client watch a path, with these filters? Who wants no values needs the right to list only.
bool watch_may (const dtkv_watches_t *self, uint64_t who, uint32_t filters, const uint8_t *path,
                size_t bytes);

// Send a push without items.
void watch_send_progress (dtkv_watches_t *self, watch_stream_t *stream);

// May another push be sent?
bool watch_has_credit (const watch_stream_t *stream);

#endif // DTKV_WATCH_PRIVATE_H
