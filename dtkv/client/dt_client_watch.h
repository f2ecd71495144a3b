// dt_client_watch - changes as they happen: a watch that survives reconnects and changes of node.
//
//     dt_watch_options_t options = {.path = dt_text ("app"), .initial = true};
//     dt_watch_t *watch;
//     dt_watch_new (&watch, client, &options);
//     dt_watch_event_t event;
//     while (dt_watch_next (watch, DT_WATCH_FOREVER, &event) == DT_SUCCESS) {
//         dt_iterator_t changes = event.changes;
//         for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) ...
//     }
//
// Every change comes once, in order, those of one entry together, whatever nodes and connections do
// in between. When that cannot be kept, because no node has the changes in its history any more,
// the watch says so (DT_WATCH_GAP) and can start again with the present state.
//
// A watch covers the subtrees that are mounted below its path, and a mount point looks like a directory.
// Moves cause no changes and no gap. The changes of one key keep their order, but writes in different
// groups may come in any order. If the watched path itself moves, a second DT_WATCH_READY separates the
// changes of the two groups, and indexes keep rising.
//
// A transaction across groups comes in one DT_WATCH_CHANGES, which may also have the writes that came between
// its parts. If these are more than 16,384 or 64 MiB, DT_WATCH_GAP follows with DT_LAGGED. While a part
// is in doubt, the watch is DT_WATCH_AWAY with DT_BUSY.
//
// Every index of an event or a status belongs to the watched path's group. Changes in a mounted subtree
// carry the index that the watch has reached there, so several writes can have the same one. Their nodes
// have their own indexes. To resume a watch over several groups, save dt_watch_cursor. An index alone
// then leads to DT_WATCH_GAP.
//
// A watch with DT_WATCH_MOVES keeps to the group of its path. It shows mount points, and reports the move
// of a subtree as one put at its path, whatever the other filters are. If the subtree has left, `previous`
// is a directory and `node` is a mount point (dt_node_group). If it has joined, it is the reverse.
//
// What the application has not taken yet waits at the node: a watch takes about two windows of
// memory here for each group, plus the changes of one entry, which are collected from pieces and given together.
// If these are more than 1 GiB, the watch ends with DT_TOO_BIG.

#ifndef DT_CLIENT_WATCH_H
#define DT_CLIENT_WATCH_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dt_watch dt_watch_t;

#define DT_WATCH_FOREVER UINT64_MAX

typedef enum {
    DT_WATCH_SUBTREE,  // the node at the path and all below it
    DT_WATCH_NODE,     // the node at the path
    DT_WATCH_CHILDREN, // the node at the path and its children
} dt_watch_depth_t;

// Filters.
enum {
    DT_WATCH_NO_PUTS = 1,
    DT_WATCH_NO_REMOVES = 2,
    DT_WATCH_KEYS_ONLY = 4, // nodes come without their values
    DT_WATCH_PREVIOUS = 8,  // changes come with the node as it was before
};

// Also given in `filters`: keep to one group, and report a subtree that changes groups as one change.
enum { DT_WATCH_MOVES = 256 };

typedef enum {
    DT_WATCH_READY,       // a node serves the watch: everything after `index` will come
    DT_WATCH_CHANGES,     // `changes`: all that the entry at `index` did to what is watched
    DT_WATCH_STATE_BEGIN, // forget what you know: the state follows
    DT_WATCH_STATE,       // `changes`: nodes of the state, as puts. Between them may come CHANGES
    DT_WATCH_STATE_END,   // all that came since STATE_BEGIN is exactly the state at `index`
    DT_WATCH_PROGRESS,    // nothing happened up to `index`
    DT_WATCH_AWAY,        // the node is gone, silent or cut off from its leader; `code` says why.
                          // Another one is looked for; nothing is lost
    DT_WATCH_GAP,         // cannot go on: changes after `index` are wanted, but what the nodes keep
                          // begins after `oldest_index`, or the position does not fit the mount
                          // points any more (`code` is DT_MOVED). Or the store has only
                          // reached `oldest_index` (`code` is DT_CLIENT_REQ_ERROR), because it was
                          // restored or `index` comes from another store; `oldest_index` is 0 if it
                          // is another cluster. Call dt_watch_restart, or stop watching
    DT_WATCH_ENDED,       // for good; `code`: wrong path, refused by every node, DT_CLOSED
} dt_watch_event_kind_t;

typedef struct {
    dt_watch_event_kind_t kind;
    int code;              // AWAY, GAP, ENDED
    uint64_t index;        // of the store; AWAY, GAP: up to which everything was given
    uint64_t oldest_index; // GAP; 0: no node said it
    uint32_t count;        // of changes
    dt_iterator_t changes; // copy it, then dt_watch_change_next
} dt_watch_event_t;

typedef struct {
    bool removed;
    bool created; // a put of a node that was not there before; of one that was moved there only
                  // with DT_WATCH_PREVIOUS
    bool has_node;
    bool has_previous; // with DT_WATCH_PREVIOUS, unless there was none
    dt_bytes_t path;
    dt_node_t node;     // as it is now, with meta; not of one that was removed
    dt_node_t previous; // as it was
} dt_watch_change_t;

// Runs on the client's I/O thread, as callbacks of dt_client.h; one at a time. It may make the
// calls of this file, but for dt_watch_next.
typedef void (dt_watch_callback_t) (void *user, dt_watch_t *watch, const dt_watch_event_t *event);

// A zeroed struct watches the whole tree from now on.
typedef struct {
    dt_bytes_t path; // nothing need be there yet
    dt_watch_depth_t depth;
    bool latest;           // leave out a change if a newer one of the same node is known
    bool initial;          // the state first, then its changes; after_index is not looked at
    bool resume;           // changes after after_index, instead of from now on
    uint64_t after_index;  // an index given before, by whatever client and node
    uint32_t filters;      // DT_WATCH_NO_PUTS ...
    bool restart;          // begin anew with the present state instead of saying DT_WATCH_GAP
    bool progress;         // say DT_WATCH_PROGRESS, about every second
    bool awaits;           // if after_index is in the future, wait for it instead of reporting
                           // DT_WATCH_GAP
    uint32_t group;        // 0: the client's
    uint32_t window_bytes; // sent ahead of what was taken: 4 096 .. 8 MiB; 0: 1 MiB
    uint32_t stale_ms;     // a node cut off from its leader for so long is left; 0: 3 000
    dt_watch_callback_t *callback; // NULL: dt_watch_next is used
    void *user;
} dt_watch_options_t;

// Begin to watch. Every change after this call is reported, so without `initial` or `resume` it waits for a
// node, and makes no watch if it returns DT_TIMEOUT or DT_TOO_MANY_WATCHES. DT_INVALID: an option is wrong.
// The first event is READY or ENDED, or AWAY for a limit. A callback, a batch and the thread that runs a
// polled client cannot wait: their watches from now on cover what is written after READY.
DT_PUBLIC int dt_watch_new (dt_watch_t **watch_p, dt_client_t *client,
                            const dt_watch_options_t *options);

// The same, but begin after a cursor of an earlier watch with the same path and depth, in any client. The
// options `initial`, `resume` and `after_index` are not looked at. An index in decimal is a cursor too.
// With a NULL cursor, this is dt_watch_new. DT_INVALID: the text is not a cursor.
DT_PUBLIC int dt_watch_resume (dt_watch_t **watch_p, dt_client_t *client,
                               const dt_watch_options_t *options, const char *cursor);

// Copy the position after the last event to `text`, and return its length. It is opaque ASCII text that
// names the cluster, and grows with the number of mount points. The text is empty if it needs more than
// text_bytes with its terminating zero.
// The length is 0 until the watch has begun, and during a state.
DT_PUBLIC size_t dt_watch_cursor (dt_watch_t *self, char *text, size_t text_bytes);

// End and free it. The callback does not run any more once this returns. Accepts a NULL watch. From
// the watch's callback too. Before or after dt_client_close.
DT_PUBLIC void dt_watch_destroy (dt_watch_t **self_p);

// Wait at most wait_ms for the next event. DT_SUCCESS: it is valid until the next call, which also
// says that it was dealt with; DT_TIMEOUT; DT_CLOSED: ENDED was given; DT_INVALID: in a callback,
// or the watch has one. One thread at a time.
DT_PUBLIC int dt_watch_next (dt_watch_t *self, uint64_t wait_ms, dt_watch_event_t *event);

// The next of an event's changes; false: there are no more.
DT_PUBLIC bool dt_watch_change_next (dt_iterator_t *changes, dt_watch_change_t *change);

// After DT_WATCH_GAP: begin again with the present state, without a gap behind it. Otherwise
// DT_INVALID.
DT_PUBLIC int dt_watch_restart (dt_watch_t *self);

// Ask the node to confirm now, instead of within a second, that every change made before this call
// has been delivered. The confirmation is either an event with changes or, if the `progress` option
// is set, DT_WATCH_PROGRESS.
DT_PUBLIC void dt_watch_ask (dt_watch_t *self);

// Where a watch is.
typedef struct {
    uint64_t index;         // everything up to it was dealt with: the after_index to go on with;
                            // 0: none yet, also while a state comes
    uint64_t applied_index; // how far the node is that serves it; the difference is the lag
    uint64_t waiting_bytes; // came and were not taken yet
    bool served;            // by a node, at present
    int code;               // why the last node was left; 0: none was
} dt_watch_status_t;

DT_PUBLIC void dt_watch_status (dt_watch_t *self, dt_watch_status_t *status);

#define DT_WATCH_MESSAGE_BYTES 256

// If every node refuses a watch because of a limit, the watch reports DT_WATCH_AWAY with the code
// DT_TOO_MANY_WATCHES, even before its first DT_WATCH_READY, and keeps trying. This call then copies
// the node's message, which names the limit, to `text` and returns `text`. The text is empty if there
// is no such message. It also explains DT_WATCH_AWAY with DT_BUSY. DT_WATCH_MESSAGE_BYTES are enough.
DT_PUBLIC const char *dt_watch_message (dt_watch_t *self, char *text, size_t text_bytes);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_WATCH_H
