#include "dtkv/core/machine/watch_feed.h"

#include <stdlib.h>

#include "actors/fiber/fiber.h"
#include "base/dt_memory.h"
#include "dtkv/core/watch/dtkv_watch_feed.h"
#include "transport/protocol/protocol_hello.h"

typedef struct {
    raft_feed_t base;       // First: what raft sees. It owns the watcher, a dtkv_watches_t.
    dtkv_store_t *store;    // Borrowed.
    rules_reader_t *rules;  // Borrowed.
    dtkv_watch_feed_t feed; // Of that store.
    bool is_running;        // A block was made since the last stop.
} s_feed_t;

// --- on the machine's actor ----------------------------------------------------------------------

static bool s_is_behind (const raft_feed_t *base)
{
    return dtkv_store_history (((const s_feed_t *) base)->store)->backlog.count > 0;
}

static void *s_next_block (raft_feed_t *base, void *query, size_t *bytes)
{
    s_feed_t *self = (s_feed_t *) base;
    self->is_running = true;
    dtkv_store_let_history_rest (self->store, false);
    rules_reader_renew (self->rules, dtkv_store_rules (self->store));
    dtkv_watch_block_t *block = dtkv_watch_feed_next (&self->feed, self->store, query);
    *bytes = block ? block->bytes : 0;
    return block;
}

static void s_stop (raft_feed_t *base)
{
    s_feed_t *self = (s_feed_t *) base;
    self->is_running = false;
    self->feed = (dtkv_watch_feed_t){0};
}

// --- on the watch actor --------------------------------------------------------------------------

// What raft gave to send with; dtkv/core does not know it.
typedef struct {
    dt_machine_send_fn *send;
    void *context;
} s_sender_t;

static void s_send (void *context, const dtkv_watch_client_t *client, uint64_t request_id, int code,
                    uint64_t index, const uint8_t *body, size_t bytes)
{
    const s_sender_t *sender = context;
    sender->send (sender->context, client->data, client->bytes, request_id, code, index, body,
                  bytes);
}

static void s_take (void *watcher, void *block)
{
    dtkv_watch_block_t *taken = block;
    dtkv_watches_take (watcher, &taken);
}

static bool s_is_busy (const void *watcher)
{
    return dtkv_watches_is_busy (watcher);
}

static int s_request (void *watcher, const raft_stream_request_t *request, dt_buffer_t *reply,
                      const char **why)
{
    const dtkv_watch_client_t client = {request->client, request->client_bytes, request->who};
    int code = dtkv_watches_request (watcher, &client, request->id, request->operation,
                                     request->body, request->body_bytes, request->now_ms, reply);
    *why = dtkv_watches_why (watcher);
    return code;
}

static bool s_push (void *watcher, uint64_t now_ms, dt_machine_send_fn *send, void *context,
                    uint64_t *deadline_ms)
{
    return dtkv_watches_push (watcher, now_ms, s_send, &(s_sender_t){send, context}, deadline_ms);
}

static void s_set_led (void *watcher, bool led)
{
    dtkv_watches_set_led (watcher, led);
}

static void s_end (void *watcher, int code, dt_machine_send_fn *send, void *context)
{
    dtkv_watches_end (watcher, code, s_send, &(s_sender_t){send, context});
}

static void *s_query (void *watcher)
{
    return dtkv_watches_query (watcher);
}

static bool s_is_idle (const void *watcher)
{
    return dtkv_watches_is_idle (watcher);
}

static void s_release (void *watcher)
{
    dtkv_watches_release (watcher);
}

// --- anywhere ------------------------------------------------------------------------------------

static uint32_t s_status (const void *watcher, dt_buffer_t *map)
{
    protocol_status_add_uint (map, "watches", watcher ? dtkv_watches_count (watcher) : 0);
    protocol_status_add_uint (map, "watch_streams", watcher ? dtkv_watches_streams (watcher) : 0);
    protocol_status_add_uint (map, "watch_bytes", watcher ? dtkv_watches_bytes (watcher) : 0);
    protocol_status_add_uint (map, "watch_lag", watcher ? dtkv_watches_lag (watcher) : 0);
    return 4;
}

static void s_free_block (void *block)
{
    dtkv_watch_block_t *freed = block;
    dtkv_watch_block_destroy (&freed);
}

static void s_free_query (void *query)
{
    dtkv_watch_query_t *freed = query;
    dtkv_watch_query_destroy (&freed);
}

static const raft_feed_ops_t s_ops = {
    .is_behind = s_is_behind,
    .next_block = s_next_block,
    .stop = s_stop,
    .take = s_take,
    .is_busy = s_is_busy,
    .request = s_request,
    .push = s_push,
    .set_led = s_set_led,
    .end = s_end,
    .query = s_query,
    .is_idle = s_is_idle,
    .release = s_release,
    .status = s_status,
    .free_block = s_free_block,
    .free_query = s_free_query,
};

raft_feed_t *watch_feed_new (const dtkv_watches_options_t *options, dtkv_store_t *store,
                             rules_reader_t *rules)
{
    s_feed_t *self = dt_zalloc (1, sizeof *self);
    self->base = (raft_feed_t){&s_ops, dtkv_watches_new (options, dtkv_store_tree (store)->seed)};
    dtkv_watches_set_pause (self->base.watcher, fiber_yield);
    self->store = store;
    self->rules = rules;
    return &self->base;
}

void watch_feed_destroy (raft_feed_t **self_p)
{
    raft_feed_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dtkv_watches_t *watches = self->watcher;
        dtkv_watches_destroy (&watches);
        free (self);
    }
}

void watch_feed_rebase (raft_feed_t *base, dtkv_store_t *store)
{
    s_feed_t *self = (s_feed_t *) base;
    self->store = store;
    self->feed = (dtkv_watch_feed_t){0};
}

bool watch_feed_is_running (const raft_feed_t *self)
{
    return ((const s_feed_t *) self)->is_running;
}
