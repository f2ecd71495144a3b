// Requests to the cluster, and the way of their replies from the client library to the methods.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_track.h"
#include "dtkv/client/dt_client_poll.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/etcd/store/etcd_store_internal.h"

enum { S_INLINE_BYTES = 384 }; // a longer answer takes an allocation more

struct etcd_store_ask {
    struct etcd_store_ask *next; // among those that are answered
    etcd_store_t *store;
    etcd_store_done_t *done;
    void *user;
    dt_result_t result;         // points into `bytes`
    protocol_changed_t changed; // What the reply says about the root.
    uint8_t *bytes;             // `inline_bytes`, or owned
    etcd_payer_t payer;         // It holds a reference to its account.
    int64_t cost;               // What that is charged for the request, and then for a kept reply.
    bool handed_out;            // `done` runs
    bool kept;                  // longer than that
    uint8_t inline_bytes[S_INLINE_BYTES];
};

static void s_attend (void *store);

void etcd_store_attend_soon (etcd_store_t *self)
{
    if (!self->attends) {
        self->attends = true;
        tcp_loop_defer (self->loop, s_attend, self);
    }
}

etcd_store_ask_t *etcd_store_ask (etcd_store_t *self, etcd_store_done_t *done, void *user)
{
    self->has_asked = true;
    self->asks++;
    etcd_store_attend_soon (self);
    etcd_store_ask_t *ask = dt_malloc (sizeof *ask);
    ask->next = NULL;
    ask->store = self;
    ask->done = done;
    ask->user = user;
    ask->bytes = ask->inline_bytes;
    ask->changed = (protocol_changed_t){0};
    ask->handed_out = false;
    ask->kept = false;
    etcd_shares_t *shares = etcd_store_shares (self);
    ask->payer = (etcd_payer_t){.finishes = shares->payer.finishes};
    etcd_account_assign (&ask->payer.account, shares->payer.account);
    ask->cost = shares->request_bytes > ETCD_REQUEST_COST_MIN ? (int64_t) shares->request_bytes
                                                              : ETCD_REQUEST_COST_MIN;
    etcd_shares_charge (shares, ask->payer, PROTOCOL_POOL_GATEWAY_REQUEST_BYTES, ask->cost);
    return ask;
}

static void s_send (etcd_store_ask_t *ask)
{
    etcd_store_t *self = ask->store;
    *self->answered_end = ask;
    self->answered_end = &ask->next;
    etcd_store_attend_soon (self);
}

static dt_bytes_t s_copy (uint8_t **to, dt_bytes_t bytes)
{
    dt_bytes_t copy = dt_bytes (*to, bytes.bytes);
    if (bytes.bytes > 0) {
        memcpy (*to, bytes.data, bytes.bytes);
        *to += bytes.bytes;
    }
    return copy;
}

void etcd_store_answered (void *user, const dt_result_t *result)
{
    etcd_store_ask_t *ask = user;
    // A failure keeps its extras, which follow the body and have its reason.
    const uint32_t tail_bytes = dt_code_is_success (result->code) ? 0 : result->tail_bytes;
    const dt_bytes_t body = dt_bytes (result->body.data, result->body.bytes + tail_bytes);
    size_t bytes = body.bytes + result->message.bytes + result->leader_address.bytes;
    if (bytes > sizeof ask->inline_bytes) {
        ask->bytes = dt_malloc (bytes);
    }
    uint8_t *to = ask->bytes;
    ask->result = *result;
    // Within the gateway, 0 stands for the gateway's own group.
    ask->result.group = result->group == ask->store->group ? 0 : result->group;
    ask->changed = client_track_result (result);
    ask->result.tail_bytes = tail_bytes;
    ask->result.body = dt_bytes (s_copy (&to, body).data, result->body.bytes);
    ask->result.message = s_copy (&to, result->message);
    ask->result.leader_address = s_copy (&to, result->leader_address);
    s_send (ask);
}

void etcd_store_asked (etcd_store_ask_t *ask, int rc)
{
    if (rc) {
        ask->result = (dt_result_t){.code = rc, .outcome = DT_OUTCOME_NOT_DONE};
        if (rc == DT_INVALID || rc == DT_TOO_BIG) {
            ask->result.message = dt_text (dt_client_why ());
        }
        s_send (ask);
    }
}

static void s_ask_destroy (etcd_store_ask_t *ask)
{
    ask->store->asks--;
    etcd_account_assign (&ask->payer.account, NULL);
    if (ask->bytes != ask->inline_bytes) {
        free (ask->bytes);
    }
    free (ask);
}

static etcd_store_ask_t *s_ask_of (const dt_result_t *result)
{
    return (etcd_store_ask_t *) ((uint8_t *) result - offsetof (etcd_store_ask_t, result));
}

void etcd_store_keep (const dt_result_t *result, size_t rows)
{
    etcd_store_ask_t *ask = s_ask_of (result);
    ask->kept = true;
    ask->cost = (int64_t) (result->body.bytes + rows * ETCD_ROW_COST);
    etcd_shares_charge (etcd_store_shares (ask->store), ask->payer,
                        PROTOCOL_POOL_GATEWAY_RANGE_BYTES, ask->cost);
}

etcd_shares_t *etcd_store_shares (const etcd_store_t *self)
{
    return &self->home->shares;
}

void etcd_store_let_go (const dt_result_t *result)
{
    etcd_store_ask_t *ask = s_ask_of (result);
    ask->kept = false;
    etcd_shares_charge (etcd_store_shares (ask->store), ask->payer,
                        PROTOCOL_POOL_GATEWAY_RANGE_BYTES, -ask->cost);
    if (!ask->handed_out) {
        s_ask_destroy (ask);
    }
}

void etcd_store_hand_out (etcd_store_t *self)
{
    etcd_store_ask_t *ask = self->answered;
    self->answered = NULL;
    self->answered_end = &self->answered;
    etcd_shares_t *shares = etcd_store_shares (self);
    const etcd_payer_t outer = shares->payer;
    while (ask) {
        etcd_store_ask_t *next = ask->next;
        etcd_shares_charge (shares, ask->payer, PROTOCOL_POOL_GATEWAY_REQUEST_BYTES, -ask->cost);
        shares->payer = ask->payer;
        etcd_store_hear (self, &ask->result, &ask->changed);
        if (etcd_error_is_connection_limit (&ask->result)) {
            etcd_store_log_refused (self, ETCD_REFUSED_CONNECTION, ask->result.message);
        } else if (ask->result.code == DT_BATCH_TOO_LARGE && ask->result.message.bytes > 0 &&
                   !etcd_error_is_reply_limit (&ask->result)) {
            etcd_store_log_refused (self, ETCD_REFUSED_REQUEST, ask->result.message);
        }
        ask->handed_out = true;
        if (!dt_code_is_success (ask->result.code) && self->client) {
            if (self->home->monitor) {
                etcd_monitor_note_failure (self->home->monitor, &ask->result);
            }
            // While a method handles a failure, etcd_error_end can find the node's message.
            etcd_refusals_t *refusals = self->home->refusals;
            refusals->result = &ask->result;
            ask->done (ask->user, &ask->result);
            refusals->result = NULL;
        } else {
            ask->done (ask->user, &ask->result);
        }
        ask->handed_out = false;
        shares->payer = outer;
        if (!ask->kept) {
            s_ask_destroy (ask);
        }
        ask = next;
    }
}

static void s_run_client (etcd_store_t *self)
{
    self->has_asked = false;
    int rc = dt_client_run (self->client);
    dt_assert (rc == 0);
}

void etcd_store_on_ready (tcp_source_t *source, uint32_t events)
{
    (void) events;
    s_run_client ((etcd_store_t *) source);
}

// Requests leave before anything is written to clients: the nodes work meanwhile.
static void s_attend (void *store)
{
    etcd_store_t *self = store;
    self->attends = false;
    if (self->is_closed) { // this turn may have an event for it yet
        tcp_loop_finish (self->loop, free, self);
        return;
    }
    if (self->has_asked && self->client) {
        s_run_client (self);
    }
    etcd_store_hand_out (self);
}
