// dtkv_watch_private - the insides of dtkv_watches_t, for dtkv_watch.c and dtkv_watch_deliver.c.

#ifndef DTKV_WATCH_PRIVATE_H
#define DTKV_WATCH_PRIVATE_H

#include "dtkv/core/watch/dtkv_watch.h"
#include "dtkv/core/watch/dtkv_watch_registry.h"

struct dtkv_watches {
    dtkv_watches_options_t options;
    const dtkv_store_t *store; // borrowed
    watch_registry_t registry;
    uint64_t heard;           // position: events before it are known to the streams they concern
    uint64_t mounts;          // changes of the tree's mount points that were looked at
    uint64_t switch_index;    // of the last move of a subtree that was looked at
    uint64_t rules;           // changes of who may do what that were looked at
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
};

// Tell the streams of events that are new in the history.
void watch_hear (dtkv_watches_t *self);

// A stream wants events from a position on; others of it than the replaying ones from `seen` on.
void watch_rewind (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position);

// What a stream waits for is not kept any more: end its watches, or let them start anew.
void watch_lag (dtkv_watches_t *self, watch_stream_t *stream);

// Send what is there for a stream, as far as its window and the budget go. True: nothing is left to
// be sent, or nothing may be until it acknowledges.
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
