// client_lease - calls about sessions that the library does not export.

#ifndef CLIENT_LEASE_H
#define CLIENT_LEASE_H

#include "dtkv/client/dt_client_lease.h"

// Like dt_client_session_open_as_async, but the session belongs to no principal
// (docs/internals/PROTOCOL.md, session_open_as).
int client_session_open_shared_async (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                      const dt_call_options_t *options, dt_callback_t *callback,
                                      void *user);

// Like dt_client_session_open_as, for another program. `label` names that program, and has at most
// PROTOCOL_LABEL_BYTES_MAX bytes. With the id 0, the store assigns one.
int client_session_open_for (dt_client_t *self, uint64_t id, uint64_t ttl_ms, const char *label,
                             const dt_call_options_t *options, dt_result_t **result_p);

// From now on, a session id of this client names a session of the group where the path lives.
void client_sessions_follow_paths (dt_client_t *self);

// The same, but only for the chosen ids in dt_call_options_t.session, whichever sessions the client opens.
void client_chosen_sessions_follow_paths (dt_client_t *self);

// Like dt_client_forget_async, but reads of the retained past still reach further back.
int client_compact_async (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                          dt_callback_t *callback, void *user);

#endif // CLIENT_LEASE_H
