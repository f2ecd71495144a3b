// client_past - what the calls about the retained past share. It is not exported from the shared library.

#ifndef CLIENT_PAST_H
#define CLIENT_PAST_H

#include "dtkv/client/dt_client_range.h"
#include "transport/protocol/protocol_past.h"

// An index that may be answered from the retained log. A time, and a number that is no index, stay as they are.
static inline uint64_t client_past_mark (uint64_t index)
{
    return index < PROTOCOL_PAST_INDEX ? index | PROTOCOL_PAST_INDEX : index;
}

// Wait so long for a replay, whatever a call's timeout is; 0 undoes that. `notice` may be NULL, and is called
// when a wait begins. No other thread may be using the client.
void client_past_set_patience (dt_client_t *self, uint32_t patience_ms, void (*notice) (void));

// Whether to send a request again because the node is still replaying. If so, *result_p has been freed.
// *began_ms is 0 at first.
bool client_past_waits (dt_client_t *self, const dt_call_options_t *options, int64_t *began_ms,
                        dt_result_t **result_p);

// As dt_client_range_list with a marked index, but put together from the present and a diff. So it also
// covers what has changed groups since, and with DT_RECURSIVE the whole subtree.
int client_past_list (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                      const dt_call_options_t *options, dt_result_t **result_p);

#endif // CLIENT_PAST_H
