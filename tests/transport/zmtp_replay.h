// zmtp_replay - what the bytes of a client, or of a node, come to, however they were cut on their way.

#ifndef ZMTP_REPLAY_H
#define ZMTP_REPLAY_H

#include "transport/protocol/zmtp.h"

enum { ZMTP_REPLAY_FRAME_BYTES_MAX = 1000 };

// How a side begins: zmtp_init or zmtp_init_dealer.
typedef void (zmtp_replay_side_t) (zmtp_t *self, size_t frame_bytes_max, dt_buffer_t *answer);

// Read bytes that come in two pieces, the first of `first` bytes, the rest in pieces of `step`. *said:
// a line for each message, each dropped one, and the end if there is one; *answer: what was answered.
void zmtp_replay (zmtp_replay_side_t *side, const uint8_t *data, size_t bytes, size_t first,
                  size_t step, dt_buffer_t *said, dt_buffer_t *answer);

#endif // ZMTP_REPLAY_H
