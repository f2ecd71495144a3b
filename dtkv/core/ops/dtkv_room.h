// dtkv_room - how little room a write is content with when memory or disk run out.

#ifndef DTKV_ROOM_H
#define DTKV_ROOM_H

#include <stddef.h>
#include <stdint.h>

#include "raft/core/raft_room.h"

// ANY: it may add as much as it likes. SMALL: a name at most. REMOVALS: it adds nothing. A
// transaction or guarded write needs what the most demanding part of it does; what cannot be read
// needs ANY.
raft_room_t dtkv_room_needed (uint16_t operation, const uint8_t *body, size_t bytes);

// Whether a write may append messages to a topic.
bool dtkv_room_publishes (uint16_t operation, const uint8_t *body, size_t bytes);

// Whether a client's write gives a queue its own copies of messages.
bool dtkv_room_adds_copies (uint16_t operation, const uint8_t *body, size_t bytes);

#endif // DTKV_ROOM_H
