// feed_world - groups with change feeds, in which a test plays the clients and the leaders.
//
// Group 1 has the root.

#ifndef FEED_WORLD_H
#define FEED_WORLD_H

#include "dtkv/cluster/crossing/feed_relay.h"
#include "tests/dtkv/kv_topic_move.h"

enum { FEED_GROUPS = 4, FEED_LOST = -DT_ERR_OUTCOME_UNKNOWN };

typedef struct feed_world feed_world_t;

// It must stay at its address.
struct feed_world {
    kv_group_t groups[FEED_GROUPS + 1]; // By id.
    bool is_down[FEED_GROUPS + 1];      // Leaders cannot reach it, and it has none.
    bool is_gone[FEED_GROUPS + 1];
    // Carries a leader's step to a group instead of feed_world_apply. May be NULL.
    int (*network) (feed_world_t *self, uint32_t group, const dt_buffer_t *payload,
                    dt_buffer_t *reply);
    kv_fixture_t *last; // Of the latest request.
    uint64_t turn;      // Chooses among errands.

    // The move that is running.
    kv_topic_move_t move;
    dtkv_step_kind_t next; // Its next step; 0 if there is no move.
    dt_buffer_t enclaves;
};

void feed_world_init (feed_world_t *self);

// Checks the stores and their snapshots first.
void feed_world_deinit (feed_world_t *self);

// Send a write, with its body as in kv_pack, to a group, and follow MOVED. Returns the code, which is
// DTKV_BUSY if the redirections do not end.
__attribute__ ((format (printf, 4, 5))) int
feed_world_ask (feed_world_t *self, uint32_t group, uint16_t operation, const char *format, ...);

// The group that serves a path, or 0. `holder` gets the group that has a mount point at the path, or 0.
uint32_t feed_world_find (const feed_world_t *self, const char *path, uint32_t *holder);

const dtkv_taps_t *feed_world_taps (const feed_world_t *self, uint32_t group);

int feed_world_apply (feed_world_t *self, uint32_t group, const dt_buffer_t *payload,
                      dt_buffer_t *reply);

// Have a group's leader do one task of the tap at a position, if it has one.
void feed_world_relay (feed_world_t *self, uint32_t group, size_t tap, bool runs_errand);

// Have all leaders work for a good while.
void feed_world_settle (feed_world_t *self);

// A CLOCK entry in each group.
void feed_world_pass (feed_world_t *self, uint64_t ms);

// Begin a move. False if it is refused.
bool feed_world_begin_move (feed_world_t *self, const char *path, uint32_t target);

// Try the move's next step. Returns its code.
int feed_world_advance (feed_world_t *self);

// Carry out the running move, with the leaders' help.
void feed_world_finish_move (feed_world_t *self);

// Append a topic's messages, each as the line "change key value".
void feed_world_read (feed_world_t *self, const char *topic, dt_buffer_t *lines);

#endif // FEED_WORLD_H
