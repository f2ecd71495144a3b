// client_watch_piece - what came for a watch and waits for its user: pieces, handed out event by
// event (client_watch_state_take). For client_watch_state.c and client_watch_piece.c.

#ifndef CLIENT_WATCH_PIECE_H
#define CLIENT_WATCH_PIECE_H

#include "dtkv/client/coordination/client_watch_state.h"

struct client_watch_piece {
    client_watch_piece_t *next;
    dt_watch_event_kind_t kind;
    uint32_t epoch;                    // of its stream
    uint64_t seq_before, bytes_before; // of the stream, when its first push came
    uint64_t index;                    // everything up to it is given with it; 0: not known
    uint64_t serial;                   // in the order of arrival, among all streams of the watch
    uint32_t left;                     // changes not dealt with
    size_t place;                      // of the first of them
    dt_buffer_t items;
};

// Free a piece and null the pointer. Accepts NULL.
void client_watch_piece_free (client_watch_piece_t **piece_p);

// The memory a piece takes.
size_t client_watch_piece_weight (const client_watch_piece_t *piece);

// Take the first piece out and free it.
void client_watch_piece_pop (client_watch_state_t *self);

#endif // CLIENT_WATCH_PIECE_H
