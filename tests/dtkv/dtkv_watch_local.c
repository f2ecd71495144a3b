#include "tests/dtkv/dtkv_watch_local.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/watch/dtkv_watch_private.h"

dtkv_watch_local_t *dtkv_watch_local_new (const dtkv_watches_options_t *options,
                                          const dtkv_store_t *store)
{
    dtkv_watch_local_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->watches = dtkv_watches_new (options, dtkv_store_tree (store)->seed);
    return self;
}

void dtkv_watch_local_destroy (dtkv_watch_local_t **self_p)
{
    dtkv_watch_local_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dtkv_watches_destroy (&self->watches);
        free (self);
    }
}

void dtkv_watch_local_rebase (dtkv_watch_local_t *self, const dtkv_store_t *store)
{
    self->store = store;
    self->feed = (dtkv_watch_feed_t){0};
}

static void s_feed (dtkv_watch_local_t *self, dtkv_watch_query_t *query)
{
    dtkv_watch_block_t *block = dtkv_watch_feed_next (&self->feed, self->store, query);
    if (block) {
        dtkv_watches_take (self->watches, &block);
    }
    while (dtkv_watches_is_busy (self->watches) && !watch_hear (self->watches)) {
    }
}

int dtkv_watch_local_request (dtkv_watch_local_t *self, const dtkv_watch_client_t *client,
                              uint64_t request_id, uint32_t operation, const void *body,
                              size_t bytes, uint64_t now_ms, dt_buffer_t *reply)
{
    s_feed (self, NULL);
    return dtkv_watches_request (self->watches, client, request_id, operation, body, bytes, now_ms,
                                 reply);
}

bool dtkv_watch_local_push (dtkv_watch_local_t *self, uint64_t now_ms, dtkv_watch_send_fn *send,
                            void *context, uint64_t *deadline_ms)
{
    dtkv_watch_query_t *query = NULL;
    bool has_more;
    do {
        s_feed (self, query);
        do {
            has_more = dtkv_watches_push (self->watches, now_ms, send, context, deadline_ms);
        } while (dtkv_watches_is_busy (self->watches));
        query = dtkv_watches_query (self->watches);
    } while (query);
    return has_more;
}
