// dtkv_watch_local - a store's feed and its watches in one place, for tests and benchmarks.
//
// Each call first brings the watches up to date, as the two actors of a node do by messages.

#ifndef DTKV_WATCH_LOCAL_H
#define DTKV_WATCH_LOCAL_H

#include "dtkv/core/watch/dtkv_watch.h"
#include "dtkv/core/watch/dtkv_watch_feed.h"

typedef struct {
    const dtkv_store_t *store; // Borrowed.
    dtkv_watch_feed_t feed;    // Of that store.
    dtkv_watches_t *watches;   // Owned.
} dtkv_watch_local_t;

// The store must have a history.
dtkv_watch_local_t *dtkv_watch_local_new (const dtkv_watches_options_t *options,
                                          const dtkv_store_t *store);
void dtkv_watch_local_destroy (dtkv_watch_local_t **self_p);

// The store was replaced by that of a snapshot.
void dtkv_watch_local_rebase (dtkv_watch_local_t *self, const dtkv_store_t *store);

// As dtkv_watches_request.
int dtkv_watch_local_request (dtkv_watch_local_t *self, const dtkv_watch_client_t *client,
                              uint64_t request_id, uint32_t operation, const void *body,
                              size_t bytes, uint64_t now_ms, dt_buffer_t *reply);

// As dtkv_watches_push. Pages that the call asks for are sent too.
bool dtkv_watch_local_push (dtkv_watch_local_t *self, uint64_t now_ms, dtkv_watch_send_fn *send,
                            void *context, uint64_t *deadline_ms);

#endif // DTKV_WATCH_LOCAL_H
