// client_code - which failures pass by themselves, and the reasons that a client finds itself.

#ifndef CLIENT_CODE_H
#define CLIENT_CODE_H

#include "dtkv/client/dt_client_types.h"

// Whether the code says that a node or session has failed, or is short of resources for now.
bool client_code_is_transient (int code);

// Give a failure a DT_REASON_*, or none for 0. This drops the result's body and its other extras.
void client_result_set_reason (dt_result_t *result, int reason);

#endif // CLIENT_CODE_H
