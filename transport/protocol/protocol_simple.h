// protocol_simple - what the client port says to a client of the simple ZeroMQ interface.

#ifndef PROTOCOL_SIMPLE_H
#define PROTOCOL_SIMPLE_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

// If a frame that is malformed in the native protocol looks like a request of that interface, append a
// reply that such a client can read and return true.
bool protocol_simple_refuse (dt_buffer_t *out, msgpack_slice_t frame);

#endif // PROTOCOL_SIMPLE_H
