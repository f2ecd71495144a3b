// client_doubt - writes that must not be sent again, at a node that does not answer.

#ifndef CLIENT_DOUBT_H
#define CLIENT_DOUBT_H

#include "dtkv/client/request/client_internal.h"

enum { CLIENT_DOUBT_MS = 1000 }; // silence after which another node is asked who leads

// False for a request that its node carries out whether or not it leads.
bool client_doubt_applies (const client_slot_t *slot);

// Ask another node who leads, for a frame that was sent and not answered. If the leader has
// changed, the requests that wait for the old one end. Returns when to check the request again.
int64_t client_doubt (dt_client_t *self, const client_frame_t *frame);

#endif // CLIENT_DOUBT_H
