// dtkv_watch - watches of a store: who wants to hear of what, and what is sent to whom
// (docs/internals/PROTOCOL.md, section "Watches").
//
// A stream is a request that is answered many times; it belongs to the client that opened it and
// holds watches. Nothing is copied for a watcher until it is sent: a stream keeps positions in the
// store's history, or once these are many only the one to go on from. What may be sent is bounded
// by the bytes the client has not acknowledged; a stream the history has run away from is told so.
//
// Pure: time comes in, what is to be sent goes out through a function. The watches never touch the
// store, and may be on another thread. They learn of it from blocks (dtkv_watch_block.h). They are
// local to a node, and no part of the replicated state.

#ifndef DTKV_WATCH_H
#define DTKV_WATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "raft/session/dtkv_result.h"
#include "dtkv/core/watch/dtkv_watch_block.h"
#include "raft/machine/dtkv_watch_pool.h"

typedef struct dtkv_watches dtkv_watches_t;

enum {
    DTKV_WATCH_KEEPALIVE_MS = 10000,       // a stream not heard for three of them ends
    DTKV_WATCH_PROGRESS_MS = 1000,         // an idle stream is told how far the node is
    DTKV_WATCH_WINDOW_BYTES = 1024 * 1024, // default
    DTKV_WATCH_WINDOW_BYTES_MAX = 8 * 1024 * 1024,
    DTKV_WATCH_ADD_MAX = 4096, // watches of one watch_add or watch_remove
    DTKV_WATCH_SAME_MAX = 128, // watches of one stream on one path
};

// What a push is.
typedef enum {
    DTKV_PUSH_EVENTS = 1,      // changes; the last entry in it is whole
    DTKV_PUSH_EVENTS_MORE = 2, // changes; more of the last entry follows
    DTKV_PUSH_INITIAL = 3,     // a page of initial state
    DTKV_PUSH_INITIAL_END = 4, // it is complete
    DTKV_PUSH_PROGRESS = 5,    // nothing happened up to here
    DTKV_PUSH_ENDED = 6,       // watches that ended
    DTKV_PUSH_CUT_OFF = 7, // the same, and the node hears no leader: there may be more elsewhere
    DTKV_PUSH_RESYNC = 8,  // events were lost; the state follows as initial state
} dtkv_push_t;

// One client may reach either limit alone. So that it cannot lock the others out, a client that has
// less than a tenth of a limit may exceed it, until the total is a quarter above it.
typedef struct {
    uint64_t watches_max; // of all streams
    uint32_t streams_max;
    dtkv_watch_pool_t *pool; // Borrowed. NULL: memory is not limited.
} dtkv_watches_options_t;

// Who asked: opaque bytes, equal for requests of the same connection.
typedef struct {
    const uint8_t *data;
    size_t bytes;
    uint64_t who; // what the connection proved: see dtkv_access_who
} dtkv_watch_client_t;

// Send a reply to the request that opened a stream.
typedef void (dtkv_watch_send_fn) (void *context, const dtkv_watch_client_t *client,
                                   uint64_t request_id, int code, uint64_t index,
                                   const uint8_t *body, size_t bytes);

// Create watches without streams. They refuse requests until they have taken a first block. `seed` is
// for their hash tables, and must be unknown to clients.
dtkv_watches_t *dtkv_watches_new (const dtkv_watches_options_t *options, uint64_t seed);
void dtkv_watches_destroy (dtkv_watches_t **self_p);

// Take the store's next block, and null the pointer. If it is a first block, existing watches have
// missed changes. Not while the watches are busy.
void dtkv_watches_take (dtkv_watches_t *self, dtkv_watch_block_t **block_p);

// Whether the last block takes more calls of dtkv_watches_push. Blocks and requests have to wait.
bool dtkv_watches_is_busy (const dtkv_watches_t *self);

// After a push: the initial state that streams are waiting for. The caller passes it to
// dtkv_watch_feed_next. NULL if none is needed, or if the last query has not been answered yet.
dtkv_watch_query_t *dtkv_watches_query (dtkv_watches_t *self);

// Whether there are no streams, all watches are freed, and no query is under way.
bool dtkv_watches_is_idle (const dtkv_watches_t *self);

// Release what the blocks have brought, when no streams are left (asserted) and the feed stops.
void dtkv_watches_release (dtkv_watches_t *self);

// Check the form of a request of watches (PROTOCOL_KIND_STREAM). Touches no state; any thread. 0,
// DTKV_CLIENT_REQ_ERROR, or PROTOCOL_HAS_UNKNOWN if it is valid but has unknown elements or keys.
int dtkv_watch_validate (uint32_t operation, const void *body, size_t bytes);

// Carry it out, but not while the watches are busy. Returns the code; appends the reply's body.
int dtkv_watches_request (dtkv_watches_t *self, const dtkv_watch_client_t *client,
                          uint64_t request_id, uint32_t operation, const void *body, size_t bytes,
                          uint64_t now_ms, dt_buffer_t *reply);

// Have a long request call `pause` after each millisecond or so of work, so that the thread can do other
// things. These must not use the watches.
void dtkv_watches_set_pause (dtkv_watches_t *self, void (*pause) (void));

// Which limit refused the last request, or one of its watches (static text); NULL: none did.
const char *dtkv_watches_why (const dtkv_watches_t *self);

// A block was taken, or time has passed: send what is due, some of it. True: there is more that
// may be sent at once. Otherwise call again after a block or a request, and at *deadline_ms
// (UINT64_MAX: never).
bool dtkv_watches_push (dtkv_watches_t *self, uint64_t now_ms, dtkv_watch_send_fn *send,
                        void *context, uint64_t *deadline_ms);

// Whether the node hears a leader; if not, idle streams are told. At first it does.
void dtkv_watches_set_led (dtkv_watches_t *self, bool led);

// End all streams with a code. Later pushes, or dtkv_watches_release, free the rest of their watches.
void dtkv_watches_end (dtkv_watches_t *self, int code, dtkv_watch_send_fn *send, void *context);

uint64_t dtkv_watches_count (const dtkv_watches_t *self);
uint32_t dtkv_watches_streams (const dtkv_watches_t *self);

// The memory that is counted for all streams and watches.
uint64_t dtkv_watches_bytes (const dtkv_watches_t *self);

// How many entries the stream furthest behind has not been sent.
uint64_t dtkv_watches_lag (const dtkv_watches_t *self);

// Assert the whole invariant.
void dtkv_watches_check (const dtkv_watches_t *self);

#endif // DTKV_WATCH_H
