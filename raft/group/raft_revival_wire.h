// raft_revival_wire - the request replica_revive and its reply as bytes. Pure.
//
//     step      [ kind, revival, source, commit-index, last-index, last-term, [ invited ... ] ]
//     survivor  [ node, flags, directory-id, term, leader, commit-index, commit-term, last-index,
//                 last-term, last-wall-ms, index-offset, [ first, term ... ], configuration ]
//
// The configuration is bin, as in raft_config.h, and empty if there is none. Later versions may append
// elements to both arrays.

#ifndef RAFT_REVIVAL_WIRE_H
#define RAFT_REVIVAL_WIRE_H

#include "raft/core/raft_revival.h"
#include "transport/protocol/msgpack_cursor.h"

void raft_revival_step_write (const raft_revival_step_t *self, dt_buffer_t *out);
void raft_survivor_write (const raft_survivor_t *self, dt_buffer_t *out);

// False: the bytes are malformed.
bool raft_revival_step_read (raft_revival_step_t *self, msgpack_slice_t bytes);
bool raft_survivor_read (raft_survivor_t *self, msgpack_slice_t bytes);

#endif // RAFT_REVIVAL_WIRE_H
