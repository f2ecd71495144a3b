// client_stages - reads all that a node reports about the time of a request.

#ifndef CLIENT_STAGES_H
#define CLIENT_STAGES_H

#include <stdbool.h>

#include "dtkv/client/dt_client_types.h"
#include "transport/protocol/protocol_slow.h"

// Like dt_result_stages, but with the fields that the public dt_stages_t has no room for.
bool client_result_stages (const dt_result_t *result, protocol_stages_t *stages);

#endif // CLIENT_STAGES_H
