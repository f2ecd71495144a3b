// Transactions, and puts that depend on what is there.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_txn_check.h"
#include "dtkv/etcd/store/etcd_txn_plan.h"
#include "dtkv/etcd/store/etcd_txn_prune.h"

enum {
    S_ATTEMPTS_MAX = 100, // while others change a value that is to be kept, or the branch to take
    S_REREADS_MAX = 8,    // while the history loses the revision of a transaction that only reads
};

typedef struct {
    etcd_unary_t unary;
    Etcdserverpb__TxnRequest *request; // owned
    Etcdserverpb__TxnRequest *pruned;  // owned; is tried instead if the request has failed; or NULL
    bool is_single;                    // of one put or delete, and answered as that
    bool is_large;                     // Its values do not fit in one reply of the store.
    etcd_txn_plan_t plan;
    const dt_result_t *result; // kept while ranges are completed
    uint64_t revisions;        // of values that are kept, at the last attempt
    uint32_t attempts;
} s_txn_t;

static void s_destroy (s_txn_t *self)
{
    etcd_txn_plan_deinit (&self->plan);
    if (self->result) {
        etcd_store_let_go (self->result);
    }
    etcdserverpb__txn_request__free_unpacked (self->request, NULL);
    protobuf_c_message_free_unpacked ((ProtobufCMessage *) self->pruned, NULL);
    free (self);
}

static void s_fail (s_txn_t *self, etcd_error_t error)
{
    etcd_unary_fail (&self->unary, error);
    s_destroy (self);
}

static void s_answer (s_txn_t *self)
{
    Etcdserverpb__ResponseHeader header;
    Etcdserverpb__TxnResponse *answer = etcd_txn_plan_answer (&self->plan);
    etcd_store_header (self->unary.store, &header, self->result->index);
    header.revision = answer->header->revision; // As it was known when the reply came.
    if (self->unary.call && self->is_single &&
        answer->responses[0]->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT) {
        Etcdserverpb__PutResponse *put = answer->responses[0]->response_put;
        put->header = &header;
        etcd_call_reply (self->unary.call, &put->base);
    } else if (self->unary.call && self->is_single) {
        Etcdserverpb__DeleteRangeResponse *removal = answer->responses[0]->response_delete_range;
        removal->header = &header;
        etcd_call_reply (self->unary.call, &removal->base);
    } else if (self->unary.call) {
        answer->header = &header;
        etcd_call_reply (self->unary.call, &answer->base);
    }
    s_destroy (self);
}

// --- after the transaction -------------------------------------------------------------------------

static void s_begin (s_txn_t *self);
static void s_complete (s_txn_t *self);

// Clients take etcd's own errors to mean that nothing was written, or that they may try again.
static void s_fail_applied (s_txn_t *self, etcd_error_t error)
{
    char text[400];
    (void) snprintf (text, sizeof text,
                     "etcdserver: the transaction was applied at revision %" PRIu64
                     " (%s branch), but a range in its response could not be read: %s",
                     self->result->index, self->plan.answer->succeeded ? "success" : "failure",
                     error == ETCD_ERROR_COMPACTED
                         ? "the old values are no longer in the history; raise history-bytes-max"
                         : etcd_error_text (error));
    etcd_store_log_error (self->unary.store, text);
    if (self->unary.call) {
        etcd_call_end (self->unary.call, ETCD_INTERNAL, text);
    }
    s_destroy (self);
}

static void s_on_completed (void *user, bool done, etcd_error_t error)
{
    s_txn_t *self = user;
    if (done) {
        s_complete (self);
    } else if (self->plan.writes.count > 0) {
        s_fail_applied (self, error);
    } else if (error == ETCD_ERROR_COMPACTED && self->attempts++ < S_REREADS_MAX) {
        etcd_store_let_go (self->result);
        self->result = NULL;
        s_begin (self);
    } else {
        s_fail (self, error);
    }
}

static void s_complete (s_txn_t *self)
{
    etcd_txn_read_t *read = etcd_txn_plan_next (&self->plan, false);
    if (read && self->unary.call) {
        read->whole = true;
        etcd_txn_plan_fetch (&self->plan, &read->range, s_on_completed, self);
    } else {
        s_answer (self);
    }
}

// --- trying again ----------------------------------------------------------------------------------

static void s_on_pruned (void *user, const dt_result_t *failure)
{
    s_txn_t *self = user;
    if (failure) {
        s_fail (self, etcd_error_of_result (failure));
    } else {
        s_begin (self);
    }
}

static void s_prune (s_txn_t *self)
{
    etcd_txn_plan_deinit (&self->plan);
    protobuf_c_message_free_unpacked ((ProtobufCMessage *) self->pruned, NULL);
    self->pruned = etcd_message_copy (&self->request->base);
    etcd_txn_prune (self->unary.store, self->pruned, s_on_pruned, self);
}

// Nothing was changed. These errors may come from a branch that is not taken.
static void s_fail_or_prune (s_txn_t *self, etcd_error_t error)
{
    if (!self->pruned && !self->is_single &&
        (error == ETCD_ERROR_COMPACTED || error == ETCD_ERROR_FUTURE_REVISION ||
         error == ETCD_ERROR_RESPONSE_TOO_LARGE || error == ETCD_ERROR_RESPONSE_OVER_MEMORY ||
         error == ETCD_ERROR_REWRITE_TOO_LARGE || error == ETCD_ERROR_REQUEST_TOO_LARGE ||
         error == ETCD_ERROR_TOO_DEEP)) {
        s_prune (self);
    } else {
        s_fail (self, error);
    }
}

// A key is missing, or has changed since its value was read: which one, that shows when it is read again.
static bool s_may_have_changed (s_txn_t *self, int code)
{
    uint64_t revisions;
    bool failed = code == DT_PARENT_NOT_DIR || code == DT_PARENT_DIR_NOT_EXISTS;
    if (!failed || !self->unary.call || !etcd_txn_plan_keeps (&self->plan, &revisions) ||
        (self->attempts > 0 && revisions == self->revisions)) {
        return false;
    }
    self->revisions = revisions;
    return self->attempts++ < S_ATTEMPTS_MAX;
}

static etcd_error_t s_error (const s_txn_t *self, const dt_result_t *result)
{
    uint64_t revisions;
    // The plan makes a put with ignore_value fail with this code if its key has changed.
    if (result->code == DT_PARENT_NOT_DIR && etcd_txn_plan_keeps (&self->plan, &revisions)) {
        return ETCD_ERROR_KEY_NOT_FOUND;
    }
    if (etcd_error_is_reply_limit (result)) {
        return ETCD_ERROR_REWRITE_TOO_LARGE; // All other reads were deferred.
    }
    return result->code == DT_INVALID ? ETCD_ERROR_TOO_DEEP : etcd_error_of_result (result);
}

static void s_on_done (void *user, const dt_result_t *result)
{
    s_txn_t *self = user;
    if (!dt_code_is_success (result->code)) {
        if (s_may_have_changed (self, result->code)) {
            s_begin (self);
        } else if (!self->is_large && etcd_error_is_reply_limit (result)) {
            self->is_large = true;
            s_begin (self);
        } else if (!self->pruned || result->code != ETCD_TXN_PRUNED_CODE) {
            s_fail_or_prune (self, s_error (self, result));
        } else if (self->attempts++ < S_ATTEMPTS_MAX) {
            s_prune (self);
        } else {
            s_fail (self, ETCD_ERROR_TOO_MANY_REQUESTS);
        }
        return;
    }
    etcd_store_keep (result, 0);
    self->result = result;
    if (etcd_txn_plan_take (&self->plan, result)) {
        s_complete (self);
    } else {
        s_fail (self, ETCD_ERROR_INTERNAL);
    }
}

// --- before it -------------------------------------------------------------------------------------

static void s_prepare (s_txn_t *self);

static void s_on_read (void *user, bool done, etcd_error_t error)
{
    s_txn_t *self = user;
    if (done) {
        s_prepare (self);
    } else {
        s_fail_or_prune (self, error);
    }
}

static void s_prepare (s_txn_t *self)
{
    if (!self->unary.call) { // The client has given up, so it must not be applied later.
        s_destroy (self);
        return;
    }
    etcd_txn_read_t *read = etcd_txn_plan_next (&self->plan, true);
    if (read) {
        read->whole = true;
        etcd_txn_plan_fetch (&self->plan, &read->range, s_on_read, self);
        return;
    }
    etcd_range_t *copy = etcd_txn_plan_next_copy (&self->plan);
    if (copy) {
        etcd_txn_plan_fetch (&self->plan, copy, s_on_read, self);
        return;
    }
    dt_txn_t *txn = etcd_txn_plan_build (&self->plan);
    ETCD_STORE_ASK (self->unary.store, s_on_done, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_begin (s_txn_t *self)
{
    etcd_txn_plan_deinit (&self->plan);
    etcd_txn_plan_init (&self->plan, self->unary.store, self->pruned ? self->pruned : self->request,
                        self->is_large);
    s_prepare (self);
}

// --- requests --------------------------------------------------------------------------------------

static void s_start (etcd_call_t *call, const Etcdserverpb__TxnRequest *request, bool is_single)
{
    s_txn_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    self->is_single = is_single;
    // The message is gone when this returns, and the answer has the request's shape.
    self->request = etcd_message_copy (&request->base);
    s_begin (self);
}

void etcd_txn (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__TxnRequest *request = (const Etcdserverpb__TxnRequest *) message;
    etcd_error_t error;
    if (etcd_txn_check (request, etcd_call_limits (call)->txn_operations, &error)) {
        s_start (call, request, false);
    } else {
        etcd_error_end (call, error);
    }
}

void etcd_txn_single (etcd_call_t *call, const ProtobufCMessage *message)
{
    Etcdserverpb__RequestOp write = ETCDSERVERPB__REQUEST_OP__INIT;
    Etcdserverpb__RequestOp *operations[] = {&write};
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    if (message->descriptor == &etcdserverpb__put_request__descriptor) {
        write.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        write.request_put = (Etcdserverpb__PutRequest *) message;
    } else {
        write.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
        write.request_delete_range = (Etcdserverpb__DeleteRangeRequest *) message;
    }
    request.success = operations;
    request.n_success = 1;
    s_start (call, &request, true);
}
