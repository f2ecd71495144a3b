// client_watch_events - turns the streams of a watch's groups into the events that its user gets. Pure.
//
// The merge orders the changes (client_watch_merge.h). This file feeds it from the streams, and says for all
// of them together whether the watch is ready, away, at a gap, or has ended.

#ifndef CLIENT_WATCH_EVENTS_H
#define CLIENT_WATCH_EVENTS_H

#include "dtkv/client/coordination/client_watch_merge.h"
#include "dtkv/client/coordination/client_watch_state.h"

// The stream of one lane. The caller owns it.
typedef struct {
    client_watch_state_t state;
    client_merge_lane_t *lane; // Owned once it is closed.
    bool is_served;            // By its own last word, or because it only follows a move.
    bool was_ready;            // It has said READY.
} client_watch_source_t;

typedef struct {
    dt_watch_options_t options; // The path is owned, and the defaults are filled in.
    dt_range_t range;           // Its names are owned.
    bool is_ranged;
    bool stays;    // It ends if the watched path leaves its group.
    bool has_kept; // A write has been taken from its stream and kept back. The caller resets this.
    client_merge_t merge;
    uint64_t serial;  // Counts replies.
    uint64_t cluster; // To which its position belongs; 0 until that is known.

    // What the user was given.
    const client_watch_source_t *giver; // Of the last event, which must stay valid; or NULL.
    uint64_t taken;                     // Everything up to it was dealt with; 0: not known.
    uint32_t ready_group;               // Of the watched path at the last READY.
    bool has_begun;                     // A READY since the last restart.
    bool is_shown;                      // That nodes serve it.
    bool tells_ready, tells_begin;      // Events that are due.
    dt_watch_event_t notice;            // An AWAY that is due, if it has a code.
    dt_watch_event_t last;              // The GAP or ENDED that it has come to, if it has a code,
    bool has_told_last;                 // and whether the user has got it.
    uint64_t asked, confirmed;          // See client_watch_events_confirm.
} client_watch_events_t;

// Copies the options, which were checked, and the range, which may be NULL. Takes the parts of a cursor;
// if the list is empty, the options say where the watch begins.
void client_watch_events_init (client_watch_events_t *self, const dt_watch_options_t *options,
                               const dt_range_t *range, client_parts_t *parts);

// Its sources have to be released after this.
void client_watch_events_deinit (client_watch_events_t *self);

// Whether a lane without a stream is to get one.
bool client_watch_events_is_open (const client_watch_events_t *self);

// Make a source for a lane that has none.
void client_watch_source_init (client_watch_source_t *source, client_watch_events_t *events,
                               client_merge_lane_t *lane, uint64_t seed);

// Release a source whose lane is closed, and that is not the `giver`.
void client_watch_source_deinit (client_watch_source_t *source);

// Call this before a source's request to add its watch is written.
void client_watch_events_prepare (client_watch_events_t *self, client_watch_source_t *source);

// Give a source a reply, as client_watch_state_reply does.
void client_watch_events_reply (client_watch_events_t *self, client_watch_source_t *source,
                                int64_t now_ms, unsigned nodes, client_watch_send_t sent,
                                const dt_result_t *reply);

// A node of this cluster has replied. If the position belongs to another, changes were missed.
void client_watch_events_meet (client_watch_events_t *self, uint64_t cluster);

// The user is done with the event before and wants the next. False: there is none yet.
bool client_watch_events_take (client_watch_events_t *self, dt_watch_event_t *event);

// Ask all groups how far they are.
void client_watch_events_ask (client_watch_events_t *self);

// The same, and return a number that `confirmed` reaches, with a PROGRESS, when all that the groups had
// then has been taken.
uint64_t client_watch_events_confirm (client_watch_events_t *self);

// From GAP on: the state, then its changes. False: it is not at a gap.
bool client_watch_events_restart (client_watch_events_t *self);

// Nothing will come any more.
void client_watch_events_end (client_watch_events_t *self, int code);

void client_watch_events_status (const client_watch_events_t *self, dt_watch_status_t *status);

// What a node has said about a refusal, or that the watch leaves out a subtree; never NULL.
const char *client_watch_events_message (const client_watch_events_t *self);

#endif // CLIENT_WATCH_EVENTS_H
