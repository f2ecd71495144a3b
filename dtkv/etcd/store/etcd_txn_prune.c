#include "dtkv/etcd/store/etcd_txn_prune.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/store/etcd_txn_plan.h"

typedef struct {
    etcd_store_t *store;
    dt_buffer_t reached; // Etcdserverpb__TxnRequest *: the transactions in branches that are taken
    size_t decided;      // so many of them are pruned
    etcd_txn_pruned_t *done;
    void *user;
} s_prune_t;

static void s_finish (s_prune_t *self, const dt_result_t *failure)
{
    self->done (self->user, failure);
    dt_buffer_deinit (&self->reached);
    free (self);
}

// NULL: all are decided.
static Etcdserverpb__TxnRequest *s_next (const s_prune_t *self)
{
    return self->decided < self->reached.bytes / sizeof (void *)
               ? ((Etcdserverpb__TxnRequest **) self->reached.data)[self->decided]
               : NULL;
}

static void s_remove_branch (Etcdserverpb__RequestOp **operations, size_t *count)
{
    if (*count == 0) {
        return;
    }
    for (size_t i = 0; i < *count; i++) {
        protobuf_c_message_free_unpacked (&operations[i]->base, NULL);
    }
    operations[0] = dt_malloc (sizeof **operations);
    etcdserverpb__request_op__init (operations[0]);
    *count = 1;
}

static void s_decide (s_prune_t *self, bool holds)
{
    Etcdserverpb__TxnRequest *txn = s_next (self);
    Etcdserverpb__RequestOp *const *taken = holds ? txn->success : txn->failure;
    self->decided++;
    s_remove_branch (holds ? txn->failure : txn->success,
                     holds ? &txn->n_failure : &txn->n_success);
    for (size_t i = 0; i < (holds ? txn->n_success : txn->n_failure); i++) {
        if (taken[i]->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN) {
            dt_buffer_append (&self->reached, (const void *) &taken[i]->request_txn,
                              sizeof (void *));
        }
    }
}

static void s_continue (s_prune_t *self);

static void s_on_evaluated (void *user, const dt_result_t *result)
{
    s_prune_t *self = user;
    bool holds;
    if (dt_code_is_success (result->code) && dt_result_txn (result, &holds, &(dt_iterator_t){0})) {
        s_decide (self, holds);
        s_continue (self);
    } else {
        s_finish (self, result);
    }
}

static void s_continue (s_prune_t *self)
{
    while (s_next (self) && s_next (self)->n_compare == 0) {
        s_decide (self, true);
    }
    if (!s_next (self)) {
        s_finish (self, NULL);
        return;
    }
    dt_txn_t *txn = etcd_txn_conditions (self->store, s_next (self));
    ETCD_STORE_ASK (self->store, s_on_evaluated, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

void etcd_txn_prune (etcd_store_t *store, Etcdserverpb__TxnRequest *request,
                     etcd_txn_pruned_t *done, void *user)
{
    s_prune_t *self = dt_malloc (sizeof *self);
    *self = (s_prune_t){.store = store, .done = done, .user = user};
    dt_buffer_append (&self->reached, (const void *) &request, sizeof (void *));
    s_continue (self);
}
