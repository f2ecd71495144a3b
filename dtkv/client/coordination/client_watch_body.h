// client_watch_body - what watches ask and are told, as bytes (docs/internals/PROTOCOL.md, section
// "Watches").
//
// Pure. What comes from a node is checked here once, whole, before anything of it is believed.

#ifndef CLIENT_WATCH_BODY_H
#define CLIENT_WATCH_BODY_H

#include "base/dt_buffer.h"
#include "dtkv/client/coordination/client_watch_cursor.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/dt_client_watch.h"
#include "transport/protocol/msgpack_cursor.h"

// Requests; a stream has one watch, number 1.
void client_watch_write_open (dt_buffer_t *out, uint32_t window_bytes);
void client_watch_write_ack (dt_buffer_t *out, uint64_t stream, uint64_t seq);
// How far is the node? A push says so.
void client_watch_write_ask (dt_buffer_t *out, uint64_t stream);
void client_watch_write_close (dt_buffer_t *out, uint64_t stream);
// range NULL: of the path's children all; after NULL: from now on. resumes: the group that is asked
// gave the index `after`, or a push named that group. parts: that option; empty if there is none.
void client_watch_write_add (dt_buffer_t *out, uint64_t stream, const dt_watch_options_t *options,
                             const dt_range_t *range, bool initial, const uint64_t *after,
                             bool resumes, dt_bytes_t parts);

// What a node says about parts (client_watch_cursor.h), one after the other.
typedef struct {
    msgpack_cursor_t cursor;
    uint32_t left;
} client_news_t;

// `bytes` is an array that has been checked, or empty.
client_news_t client_watch_news (dt_bytes_t bytes);

// The path is borrowed. Without a place, the part above has taken the subtree over.
bool client_news_next (client_news_t *self, client_part_t *part, bool *has_place);

// What the answer to watch_add says about the parts. False: the node has ignored them.
bool client_watch_read_parts (dt_bytes_t body, uint32_t *group, dt_bytes_t *news);

// How a stream with parts ends.
typedef struct {
    dt_bytes_t news; // Of a handover.
    bool is_hold;
    dt_bytes_t path; // Of a hold,
    bool is_move;    // and whether that path has arrived from another group.
} client_stop_t;

bool client_watch_read_stop (dt_bytes_t bytes, client_stop_t *stop);

// The answer to watch_add: the watch's code, and with DT_COMPACTED what the history begins after.
bool client_watch_read_added (dt_bytes_t body, int *code, uint64_t *oldest);

typedef enum {
    CLIENT_PUSH_OPENED = 0, // seq: the stream's id
    CLIENT_PUSH_CHANGES = 1,
    CLIENT_PUSH_CHANGES_MORE = 2,
    CLIENT_PUSH_STATE = 3,
    CLIENT_PUSH_STATE_END = 4,
    CLIENT_PUSH_PROGRESS = 5,
    CLIENT_PUSH_ENDED = 6,
    CLIENT_PUSH_CUT_OFF = 7, // as PROGRESS, of a node that hears no leader
    CLIENT_PUSH_ANEW = 8,
} client_push_kind_t;

typedef struct {
    client_push_kind_t kind;
    uint64_t seq;
    uint32_t count;   // of items
    dt_bytes_t items; // back to back: of CHANGES, CHANGES_MORE and STATE
    uint64_t index;   // STATE_END: of the state; ENDED: everything up to it was sent
    int code;         // ENDED
    bool spans_move;  // ENDED: because a subtree below the path has changed groups
    uint64_t applied; // how far the node is
    dt_bytes_t stop;  // the stream ends with this push: see client_watch_read_stop
    uint64_t settled; // No more entries with tickets up to this one will come; UINT64_MAX: its index.
    bool is_in_doubt; // A transaction in doubt keeps that from rising.
} client_push_t;

// If the next item is a tie (client_watch_gather.h), read it and return true.
bool client_watch_read_tie (msgpack_cursor_t *cursor, uint64_t *index, dt_bytes_t *tie);

// Read and check one. False: it is not what the protocol says, or of a kind nobody knows.
bool client_watch_read_push (dt_bytes_t body, client_push_t *push);

// A node's word that the watched path is in another group.
typedef struct {
    dt_bytes_t mount; // points into the reply
    uint32_t group;   // 0: resolve the path again from the client's own group
    bool pushed;      // it ends a live watch; otherwise it refuses to add one
    uint64_t seq;     // of the push
    bool complete;    // every change up to `index` was sent, and the next group continues from there
    uint64_t index;
} client_watch_moved_t;

// Does the answer to a watch that was added (`pushed` false), or a push, say that what is watched
// lives in another group?
bool client_watch_read_moved (dt_bytes_t body, bool pushed, client_watch_moved_t *moved);

// Read a change and the index of its entry; an error is the cursor's.
void client_watch_read_change (msgpack_cursor_t *cursor, uint64_t *index,
                               dt_watch_change_t *change);

#endif // CLIENT_WATCH_BODY_H
