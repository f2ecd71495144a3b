// client_code - which failures pass by themselves, and the reasons that a client finds itself.

#ifndef CLIENT_CODE_H
#define CLIENT_CODE_H

#include "dtkv/client/dt_client_types.h"

// Whether the code says that a node or session has failed, or is short of resources for now.
bool client_code_is_transient (int code);

// Mark a DT_MOVED as the end of a call that has followed mount points until its time ran out. That
// happens while the source of a move has given the subtree up, and the target does not serve it yet.
void client_result_set_switching (dt_result_t *result);

// Whether the result, which may be NULL, has that mark. A call that keeps to one group never gets it.
bool client_result_is_switching (const dt_result_t *result);

// What to say about a request that will be repeated: the message with that mark, or the text of the code.
dt_bytes_t client_result_cause (int code, const dt_result_t *result);

// Whether the result, which may be NULL, is an outage although its code is not transient: the subtree
// is switching groups, or no host of its group can be reached. Whatever outlasts outages tries again.
bool client_result_is_hidden_outage (const dt_result_t *result);

// Give a failure a DT_REASON_*, or none for 0. This drops the result's body and its other extras.
void client_result_set_reason (dt_result_t *result, int reason);

#endif // CLIENT_CODE_H
