// client_watch_state - what a watch knows of one group, does next and gives to its user: pure, time and
// messages are given to it.
//
//     APART --open--> OPENING --> ADDING --> LIVE        GAP
//       ^                |           |        |           ^
//       +----------------+-----------+--------+-----------+--> OVER
//          lost, silent, cut off, refused       every node said so
//
// Each stream a node opens begins behind `index`, up to which everything has come, whole entries
// only: that is why nothing is lost and nothing comes twice. What came waits in pieces until the
// user takes it. The node is told how far that is and sends no more than a window ahead; a new
// stream is opened once less than a window waits, so there are two windows at most.
//
// An entry may be larger than the window. Its pushes are acknowledged as they come, but only while
// nothing else waits for the user, so at most one such entry is held on top of the two windows.
//
// A stream that is sent with parts ends with a stop when they change (client_watch_merge.h), and is then
// OVER without an event. Without parts, or at a node that ignores them, it follows moves by itself.
// When a subtree moves, its old group ends the watch with an index at which the new group continues.
// The watch is then *arriving*: it follows every MOVED, keeping its index, until a group accepts it.
// After any other MOVED the index means nothing in the next group, and changes were missed.
//
// A node is asked every BEAT for its word that it hears its leader: with the acknowledgement, which
// it refuses when its state may be too old. That also notices a node that is silent.

#ifndef CLIENT_WATCH_STATE_H
#define CLIENT_WATCH_STATE_H

#include "base/dt_random.h"
#include "dtkv/client/coordination/client_watch_body.h"
#include "dtkv/client/coordination/client_watch_gather.h"

enum {
    CLIENT_WATCH_BEAT_MS = 2000,
    CLIENT_WATCH_ACK_LIMIT_MS = 1500,  // what the node may spend on one
    CLIENT_WATCH_OPEN_LIMIT_MS = 3000, // and on opening a stream, adding a watch
    CLIENT_WATCH_SILENCE_MS = 1000,    // on top of these
    CLIENT_WATCH_ENTRY_BYTES_MAX = 1024 * 1024 * 1024,
};

typedef enum {
    CLIENT_WATCH_APART,   // no node serves it
    CLIENT_WATCH_OPENING, // a stream was asked for
    CLIENT_WATCH_ADDING,  // it is there, the watch in it is not
    CLIENT_WATCH_LIVE,
    CLIENT_WATCH_GAP,  // what it should go on with is gone: a new stream has to begin
    CLIENT_WATCH_OVER, // for good
} client_watch_phase_t;

typedef enum {
    CLIENT_WATCH_SEND_NONE,
    CLIENT_WATCH_SEND_OPEN,
    CLIENT_WATCH_SEND_ADD, // LIVE: of no watch, which asks how far the node is
    CLIENT_WATCH_SEND_ACK,
} client_watch_send_t;

// Events that came together and wait for the user.
typedef struct client_watch_piece client_watch_piece_t;

typedef struct {
    dt_watch_options_t options; // path: owned; defaults filled in
    dt_range_t range;           // of children; names: owned
    bool ranged;                // only these are watched
    dt_random_t random;

    client_watch_phase_t phase;
    int code;            // why it is APART or OVER
    int64_t due_ms;      // APART: the next attempt; LIVE: the next acknowledgement at the latest
    unsigned mute_beats; // answered since the last push, while nothing waited to be taken
    int64_t answer_ms;   // when the answer must have come; INT64_MAX: none is waited for
    bool connected;      // APART: there is a node to ask
    unsigned failures;   // in a row
    unsigned refusals;   // nodes that cannot serve it, in a row
    bool compacted;      // one of them because of its history
    uint64_t oldest;     // after which the history of the best of them begins; 0: not known

    // Limits for watches.
    unsigned limited; // Refusals because of a limit since it was last live.
    bool tells_limit; // The user is yet to hear that every node has refused it.
    char *limit;      // The message of the last such refusal; owned, and NULL while it is live.

    // The stream.
    uint32_t epoch;      // counts streams
    uint64_t stream;     // its id; 0: none
    uint64_t seq, bytes; // of the pushes that came
    uint64_t acked_seq, acked_bytes;
    uint64_t applied; // how far the node is
    bool asks;        // the user wants to know how far it is

    // Following a subtree to another group.
    bool arriving;   // the old group has sent all its changes, and no group has accepted it since
    uint32_t target; // while arriving: the group that the old one named; 0: none
    bool at_target;  // while arriving: that group is the one that is asked
    unsigned hops;   // answers since it was last live that have only shown the way

    // Its share of a watch over several groups. The caller sets the first three.
    dt_buffer_t parts; // that option; empty if it is not to be sent
    unsigned patience; // so many hops it waits for a part that is on its way
    uint64_t serial;   // for the pieces that come next
    dt_buffer_t stop;  // with which it has ended; or empty
    uint64_t horizon;  // the group's index after the last ask; UINT64_MAX: not known yet
    client_settled_t entries; // that are still to come

    // What has come.
    bool has_index;             //
    uint64_t index;             // everything up to it
    bool wants_state;           // the state is to come, or not complete
    bool settled;               // `index` is of the group that is asked
    client_watch_piece_t *held; // an entry of which more is to come; NULL: none
    client_watch_piece_t *first, *last;
    size_t waiting_bytes; // of these

    // What the user was given.
    bool shown;           // that a node serves it
    bool shown_end;       // GAP or OVER
    uint64_t taken;       // everything up to it was dealt with; 0: not known
    uint64_t given_index; // of the event being dealt with
    uint32_t given_count; // its changes; 0: none is being dealt with
    const uint8_t *given_end;
    dt_bytes_t given_tie; // borrowed from its piece; or empty
} client_watch_state_t;

// Copies the path. Options were checked.
void client_watch_state_init (client_watch_state_t *self, const dt_watch_options_t *options,
                              uint64_t seed);
// Right after init: watch only the path's children in a range. Copies its names.
void client_watch_state_set_range (client_watch_state_t *self, const dt_range_t *range);
// Right after init: it resumes in a group that has promised to continue; 0: that is not known.
// `is_shown`: its user need not hear of it unless it takes long.
void client_watch_state_arrive (client_watch_state_t *self, uint32_t group, bool is_shown);
void client_watch_state_deinit (client_watch_state_t *self);

// What to send now. `connected`: there is a node to ask, the stream's own as long as there is one.
client_watch_send_t client_watch_state_next (client_watch_state_t *self, int64_t now_ms,
                                             bool connected);

// The body of what is to be sent.
void client_watch_state_write (const client_watch_state_t *self, client_watch_send_t send,
                               dt_buffer_t *body);

// A reply to what was sent for the present stream; of OPEN many come. `nodes`: so many are known.
void client_watch_state_reply (client_watch_state_t *self, int64_t now_ms, unsigned nodes,
                               client_watch_send_t sent, const dt_result_t *reply);

// The connection is gone, or the node is to be left.
void client_watch_state_lost (client_watch_state_t *self, int64_t now_ms, int code);

// What is watched lives in another group. True: that group is to be asked now. False: an earlier
// push was lost, so the same group is asked again.
bool client_watch_state_moved (client_watch_state_t *self, int64_t now_ms,
                               const client_watch_moved_t *moved);

// It is between two groups, and nothing has gone wrong that its user should hear of.
bool client_watch_state_is_hopping (const client_watch_state_t *self);

// When to call client_watch_state_next; INT64_MAX: not before something happens.
int64_t client_watch_state_due (const client_watch_state_t *self);

// The user is done with the event before and wants the next. False: there is none yet.
bool client_watch_state_take (client_watch_state_t *self, dt_watch_event_t *event);

// Drop all that waits before the state that has just begun.
void client_watch_state_forget (client_watch_state_t *self);

// The user wants to know at once how far the watch is.
void client_watch_state_ask (client_watch_state_t *self);

// Nothing will come any more.
void client_watch_state_end (client_watch_state_t *self, int code);

// There is a stream, or one is being made.
static inline bool client_watch_state_is_served (const client_watch_state_t *self)
{
    return self->phase >= CLIENT_WATCH_OPENING && self->phase <= CLIENT_WATCH_LIVE;
}

// Assert the whole invariant.
void client_watch_state_check (const client_watch_state_t *self);

#endif // CLIENT_WATCH_STATE_H
