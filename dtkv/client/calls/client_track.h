// client_track - tracked paths (docs/internals/PROTOCOL.md), for this project's own programs. Not
// part of the installed library.

#ifndef CLIENT_TRACK_H
#define CLIENT_TRACK_H

#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_changed.h"

// Have the group keep the index of the last change at or below a path. Repeating this changes nothing.
int client_track_async (dt_client_t *self, dt_bytes_t path, dt_callback_t *callback, void *user);

// Have the group stop tracking a path, if it does.
int client_untrack (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                    dt_result_t **result_p);

// Ask about this path with every later request. No bytes: about none.
void client_track_ask (dt_client_t *self, dt_bytes_t path);

// What a result says about that path. All 0 if it says nothing.
protocol_changed_t client_track_result (const dt_result_t *result);

#endif // CLIENT_TRACK_H
