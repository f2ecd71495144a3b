// sim_moves_merged - watches over several groups, for the preset `watches`.
//
// They are the C library's own (client_watch_events.h), so they send the option `parts`. sim_moves_streams.c
// takes the place of the library's I/O thread, and sim_moves_merged.c judges what they report.

#ifndef SIM_MOVES_MERGED_H
#define SIM_MOVES_MERGED_H

#include "dtkv/client/coordination/client_watch_events.h"
#include "tests/sim/sim_moves_internal.h"

enum {
    SIM_MOVES_MERGED_WATCHES = 2,
    SIM_MOVES_MERGED_SENDER = 253, // The low byte of the id of each request.
};

// --- sim_moves_streams.c -------------------------------------------------------------------------

typedef struct {
    sim_moves_t *moves;
    client_watch_events_t events;
    struct sim_moves_stream *first; // Owned; one for each lane.
} sim_moves_streams_t;

// Begin after a cursor, or with the state if that is NULL.
void sim_moves_streams_init (sim_moves_streams_t *self, sim_moves_t *moves, const char *path,
                             const char *cursor);
void sim_moves_streams_deinit (sim_moves_streams_t *self);

// Send what is due, and return when the next thing will be.
int64_t sim_moves_streams_act (sim_moves_streams_t *self);

// Replies to others are ignored.
void sim_moves_streams_take (sim_moves_streams_t *self, const protocol_reply_t *reply);

// --- sim_moves_merged.c --------------------------------------------------------------------------

sim_moves_merged_t *sim_moves_merged_new (sim_moves_t *moves);

// Accepts NULL. Call it while the cluster exists.
void sim_moves_merged_destroy (sim_moves_merged_t **self_p);

// Do what is due, and return when the next thing will be.
int64_t sim_moves_merged_act (sim_moves_merged_t *self);

void sim_moves_merged_take (sim_moves_merged_t *self, const protocol_reply_t *reply);

// Whether each watch has reported the present state. The groups must be at rest.
bool sim_moves_merged_agrees (const sim_moves_merged_t *self, char why[SIM_WHY_BYTES]);

// Check that each transaction of sim_cross has come in one event.
void sim_moves_merged_judge (const sim_moves_merged_t *self);

#endif // SIM_MOVES_MERGED_H
