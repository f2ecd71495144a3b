// client_objects - how a client's I/O thread drives its locks and watches.

#ifndef CLIENT_OBJECTS_H
#define CLIENT_OBJECTS_H

#include "dtkv/client/request/client_internal.h"

// What the request layer calls; dt_client_open gives it to each client.
extern const client_object_hooks_t client_object_hooks;

// Bring all locks up to date; sets locks_due_ms.
void client_locks_check (dt_client_t *self);

// A session is gone, and with it the locks it had.
void client_locks_session_lost (dt_client_t *self, const client_session_t *session);

// The client ends: its locks outlive it, empty.
void client_locks_close (dt_client_t *self);

// Bring the watches up to date that need it; sets watches_due_ms.
void client_watches_check (dt_client_t *self);

// A reply under an id that is no slot's. False: it is no present watch's either.
bool client_watches_reply (dt_client_t *self, uint32_t link, uint64_t id, const dt_result_t *reply);

// From a watch's callback: end its stream, but leave the watch for its owner to destroy.
struct dt_watch;
void client_watch_end (struct dt_watch *self, int code);

// The client ends: its watches outlive it and say so.
void client_watches_close (dt_client_t *self);

#endif // CLIENT_OBJECTS_H
