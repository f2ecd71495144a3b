// dtkv_watch_registry - streams, their watches, and who watches a path.
//
// Three hash tables: places (paths that are watched) by path; watches by (stream, number); watches
// by (stream, place). A place lists its watches, so an event finds those it concerns by looking up
// the prefixes of its path. A range of a directory's children is a place, too, which the directory's
// place finds by the names in it. Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_REGISTRY_H
#define DTKV_WATCH_REGISTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/core/watch/dtkv_watch_parts.h"
#include "raft/machine/dtkv_watch_pool.h"
#include "dtkv/core/watch/dtkv_watch_queue.h"
#include "dtkv/core/watch/dtkv_watch_range.h"
#include "dtkv/core/watch/dtkv_watch_table.h"

typedef struct watch watch_t;
typedef struct watch_place watch_place_t;
typedef struct watch_stream watch_stream_t;

// What one client has in this group. It exists as long as the client has a stream.
typedef struct {
    watch_link_t link;       // In registry.owners. Its hash is the client's number.
    dtkv_watch_pool_t *pool; // Borrowed; or NULL.
    uint64_t streams;        // Never 0.
    uint64_t watches;        // Of all its streams.
    watch_line_t ready;      // Its streams that may have work to do.
    watch_line_t awaiting;   // Its streams that wait for initial state.
} watch_owner_t;

struct watch_place {
    watch_link_t link;     // in registry.places; a range is not
    watch_t *first;        // of the watches on it; NULL: only ranges are watched here
    watch_range_t *ranges; // root of those of its children; NULL: there are none
    watch_range_t *range;  // owned; NULL: it is no range
    uint64_t scanned_round; // In this round of hearing, all its streams are scanning.
    uint32_t count;        // Of the watches on it.
    uint32_t path_bytes;   //
    uint8_t path[];        //
};

// How far initial state was read.
typedef struct {
    bool begun;         // the watched node itself is done
    bool is_asked;      // The query that is under way has its next page.
    dt_buffer_t cursor; // path of the last node sent
    size_t charged;     // Bytes that are counted for it; see watch_stream_charge_paging.
} watch_paging_t;

struct watch {
    watch_link_t by_id;     // in registry.ids
    watch_link_t by_place;  // in registry.watches
    watch_stream_t *stream; //
    watch_place_t *place;   //
    watch_t *place_prev;    // of the place
    watch_t *place_next;    //
    watch_t *stream_prev;   // of the stream
    watch_t *stream_next;   //
    watch_t *special_prev;  // of stream.paging
    watch_t *special_next;  //
    watch_paging_t *paging; // owned; NULL: initial state is complete
    uint64_t after;         // entries up to here are not for it
    uint64_t until;         // Not 0: a subtree has moved, and later entries are not for it either.
    uint32_t until_group;   // If the watched path has left, where it continues,
    uint32_t until_bytes;   // and the length of the mount point's path. 0: the subtree is below it.
    uint32_t replay;        // If it equals the stream's: it wants entries the stream is done with.
    uint32_t id;            // chosen by the client
    uint8_t depth;          // 0 the node, 1 its children too, 2 the subtree
    uint8_t filters;        // WATCH_FILTER_*
    bool latest;            // only the latest change of each node
    bool follows;           // Its client can continue it in another group.
    bool reports_moves;     // A subtree that moves below it is an event, and does not end it.
    bool pieces;            // Its window also applies within an entry. It is alone in its stream.
    bool falls_back;        // state anew when events are lost
};

enum {
    WATCH_FILTER_NO_PUTS = 1,
    WATCH_FILTER_NO_REMOVES = 2,
    WATCH_FILTER_NO_VALUES = 4,
    WATCH_FILTER_PREVIOUS = 8,
    WATCH_FILTERS_ALL = 15,
};

enum {
    WATCH_PENDING_MAX = 256, // positions a stream keeps
    WATCH_UNACKED_MAX = 256, // pushes of a stream not acknowledged; power of 2
};

// Why a stream's watches have to be visited one by one (dtkv_watch_sweep.c).
typedef enum {
    WATCH_SWEEP_SWITCH, // A subtree has left the group or arrived.
    WATCH_SWEEP_REWIND, // The stream has gone back in the history while watches were replaying.
    WATCH_SWEEP_LOSS,   // Changes were lost.
    WATCH_SWEEP_RULES,  // The access rules have changed.
    WATCH_SWEEP_MOUNTS, // Some paths may be in other groups now.
    WATCH_SWEEP_EVENT,  // An event is compared with each watch (dtkv_watch_deliver.c).
    WATCH_SWEEPS,
} watch_sweep_t;

struct watch_stream {
    watch_link_t by_id;         // in registry.streams
    uint64_t id;                //
    uint64_t request_id;        // all replies carry it
    uint8_t *client;            // owned
    size_t client_bytes;        //
    uint64_t client_hash;       // Of `client`.
    uint64_t who;               // opened it: see dtkv_access_who
    watch_owner_t *owner;       // The client that it counts for.
    uint64_t charged;           // Bytes that are counted for it and its watches.
    watch_t *first;             // its watches
    uint64_t count;             //
    watch_parts_t *parts;       // Owned: those of its only watch; NULL if that has none.
    watch_t *sweeps[WATCH_SWEEPS]; // The next watch of each sweep; NULL if it is not under way.
    uint64_t switch_index;      // WATCH_SWEEP_SWITCH is about the moves after this index.
    uint64_t rewound_from;      // WATCH_SWEEP_REWIND: the scan_index before the stream went back.
    uint64_t replaying;         // The number of watches that want older entries.
    uint32_t replay;            // Never 0. It changes when they have caught up.
    watch_t *paging;            // watches that want initial state
    watch_ring_t ready;         // In its owner's line, while it may have work to do.
    watch_ring_t awaiting;      // In its owner's line, while it waits for the next query.
    watch_ring_t closed;        // In registry.closed, while its watches are being freed.
    uint64_t open_entry;        // Not 0: its last turn was interrupted within this entry,
    bool is_mid_event;          // and within an event.
    bool mid_entry;             // Its last push ended within an entry.
    bool is_broken;             // The rest of that entry is lost, so the stream has to end.
    bool asked;                 // the client wants to know how far it is
    bool has_had_watch;         // A watch was accepted, and may have ended since.
    bool awaits_page;           // It is in the queue for initial state, or in the query.
    watch_stream_t *tick_prev;  // all streams, by tick_ms
    watch_stream_t *tick_next;  //
    uint64_t tick_ms;           //
    uint64_t heard_ms;          // the client asked something of it
    uint64_t pushed_ms;         // something was sent
    bool scanning;              // every event from scan_at on is looked at
    uint64_t scan_at;           // position
    uint64_t scan_index;        // entries up to here were scanned for the replaying ones
    uint64_t seen;              // entries up to here were sent to all others
    uint32_t pending_first;     //
    uint32_t pending_count;     //
    dt_buffer_t ended;          // items of watches that ended
    uint32_t ended_count;       //
    dt_buffer_t resyncs;        // items of watches that start anew
    uint32_t resyncs_count;     //
    uint64_t lag_index;         // to be told until these two were sent: all is known up to here
    uint64_t window_bytes;      //
    uint64_t seq;               // of the last push
    uint64_t acked;             // up to here
    uint64_t sent_bytes;        // of all pushes
    uint64_t acked_bytes;       // of those acknowledged
    uint64_t pending[WATCH_PENDING_MAX]; // positions of events for it, while not scanning
    uint64_t totals[WATCH_UNACKED_MAX]; // sent_bytes as of each push, by seq
};

typedef struct {
    uint64_t seed;
    watch_table_t places;
    size_t path_bytes_max; // No place has a longer path.
    watch_table_t ids;
    watch_table_t watches;
    watch_table_t streams;
    watch_table_t owners;
    dtkv_watch_pool_t *pool; // Borrowed; or NULL.
    watch_ring_t prompt;     // The lines of ready streams that have a new, cheap event.
    watch_ring_t ready;      // The other lines of ready streams.
    bool was_prompt;         // The last turn was taken from `prompt`.
    watch_ring_t awaiting;   // The lines of the streams that wait for initial state.
    watch_ring_t closed;     // The streams that have ended and still have watches.
    watch_stream_t *tick_first;
    watch_stream_t *tick_last;
} watch_registry_t;

void watch_registry_init (watch_registry_t *self, uint64_t seed, dtkv_watch_pool_t *pool);
// All streams must be gone (asserted).
void watch_registry_deinit (watch_registry_t *self);

// Add a stream for the client with the number `owner`. The caller charges it with watch_stream_bytes.
watch_stream_t *watch_stream_new (watch_registry_t *self, uint64_t id, const void *client,
                                  size_t client_bytes, uint64_t owner);
watch_stream_t *watch_stream_find (const watch_registry_t *self, uint64_t id);
// End a stream: it can no longer be found, and stays ready until it is destroyed.
void watch_stream_close (watch_registry_t *self, watch_stream_t *stream);
// Any stream that is closed; NULL: there is none.
watch_stream_t *watch_stream_find_closed (const watch_registry_t *self);
// Its watches go too.
void watch_stream_destroy (watch_registry_t *self, watch_stream_t **stream_p);

// The memory that a stream without watches can take.
size_t watch_stream_bytes (const watch_stream_t *stream);

// The memory that a watch can take. A place that several watches share counts for each of them.
size_t watch_bytes (size_t path_bytes, const dtkv_range_t *names);

// Count bytes for a stream's client. Returns NULL, or the pool's refusal. They are returned to the
// pool when the stream or the watch is destroyed.
const char *watch_stream_charge (watch_stream_t *stream, size_t bytes);

// The same for the cursor of the watch that is getting its initial state. Call it before another
// watch interrupts that one: a stream could otherwise collect any number of cursors.
const char *watch_stream_charge_paging (watch_stream_t *stream);

// The stream may have something to send, or has not.
void watch_stream_set_ready (watch_registry_t *self, watch_stream_t *stream, bool ready);
// Let the client of a ready stream go before those that have a backlog.
void watch_stream_prompt (watch_registry_t *self, watch_stream_t *stream);
// The ready stream whose turn it is; NULL: there is none. It stays ready.
watch_stream_t *watch_stream_next_ready (watch_registry_t *self);
// Remove and return the waiting stream whose turn it is to ask for initial state; or NULL.
watch_stream_t *watch_stream_next_awaiting (watch_registry_t *self);
// Look at it again at tick_ms, which is not before that of any other.
void watch_stream_set_tick (watch_registry_t *self, watch_stream_t *stream, uint64_t tick_ms);

// The place of a path; NULL: nobody watches it.
watch_place_t *watch_place_find (const watch_registry_t *self, const uint8_t *path, size_t bytes);

// The place of a range of the children of a path; NULL as above.
watch_place_t *watch_place_find_range (const watch_registry_t *self, const uint8_t *path,
                                       size_t bytes, const dtkv_range_t *names);

// Add a watch that does not exist, with the values of *like. `names` NULL: it is no range. The
// stream must have been charged with watch_bytes.
watch_t *watch_new (watch_registry_t *self, watch_stream_t *stream, const uint8_t *path,
                    size_t bytes, const dtkv_range_t *names, const watch_t *like);
watch_t *watch_find (const watch_registry_t *self, const watch_stream_t *stream, uint32_t id);
void watch_destroy (watch_registry_t *self, watch_t **watch_p);

// The watches of a stream on a place, one after the other; `from` NULL: the first.
watch_t *watch_on_place (const watch_registry_t *self, const watch_stream_t *stream,
                         const watch_place_t *place, const watch_t *from);

static inline bool watch_is_replaying (const watch_t *watch)
{
    return watch->replay == watch->stream->replay;
}

// All watches of the stream have caught up.
void watch_stream_end_replay (watch_stream_t *stream);

// Let a watch want older entries, or initial state.
void watch_set_replaying (watch_t *watch, bool on);
void watch_set_paging (watch_t *watch, bool on);

void watch_registry_check (const watch_registry_t *self);

#endif // DTKV_WATCH_REGISTRY_H
