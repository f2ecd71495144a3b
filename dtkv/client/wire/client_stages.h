// client_stages - reads the extras of a reply, such as the stages of its request.

#ifndef CLIENT_STAGES_H
#define CLIENT_STAGES_H

#include <stdbool.h>

#include "dtkv/client/dt_client_types.h"
#include "transport/protocol/protocol_slow.h"

// Set the cursor on the value of one of the reply's extras. False: the result does not have it.
bool client_result_extra (const dt_result_t *result, uint64_t key, msgpack_cursor_t *cursor);

// Like dt_result_stages, but with the fields that the public dt_stages_t has no room for.
bool client_result_stages (const dt_result_t *result, protocol_stages_t *stages);

#endif // CLIENT_STAGES_H
