// etcd_txn_plan - a transaction of etcd as one of the store, and the store's answer as one of etcd's.
//
// Some things cannot be said in one request. They are `reads`:
//
// - A range within the transaction comes as its first page. If that is not all, the rest is fetched as of the
//   transaction's index (etcd_writes.h), and the answer waits for it.
// - If the transaction goes on to change that range, the old values may not fit in the history. So a copy of
//   the range is read first, and the transaction checks whether it is still current. If so, the copy is the
//   answer. The check never fails the transaction, so other writers cannot starve it.
// - A range of a past revision is read before the transaction is sent: the past does not change.
// - So is a value that a put is to keep. The put depends on its revision then; if that has changed meanwhile
//   the whole transaction fails, and is planned anew.
// - If the store's reply would exceed its limit, the transaction is planned again as a large one. Its ranges
//   are then deferred: the store only counts their keys, and all their pages come from a copy or the history.
//   prev_kv becomes such a range, just before its write.
//
// An empty operation stands for a branch that was pruned (etcd_txn_prune.h). A transaction that reaches it
// fails with ETCD_TXN_PRUNED_CODE.

#ifndef ETCD_TXN_PLAN_H
#define ETCD_TXN_PLAN_H

#include "dtkv/etcd/store/etcd_range.h"

#define ETCD_TXN_PRUNED_CODE DT_INVALID_KEY

typedef struct {
    const Etcdserverpb__RequestOp *operation; // that it is for
    etcd_range_t range;
    Etcdserverpb__ResponseOp *answer; // its place there; NULL: it is in no branch that was taken
    bool is_previous;                 // It is for the prev_kv of a write.
    bool is_deferred;                 // The store's transaction only counts its keys.
    bool first;                       // it is read before the transaction is sent
    bool whole;                       // nothing more is to be fetched
    etcd_range_t copy; // The range before the transaction. Its store is NULL until it is fetched.
    bool wants_copy;   // A later operation may change the range.
    bool checks_copy;  // The store's transaction checks the copy.
    bool copy_holds; // No key of the range was written since the copy; some may have been deleted.
} etcd_txn_read_t;

typedef struct {
    etcd_store_t *store;
    const Etcdserverpb__TxnRequest *request; // borrowed
    etcd_txn_read_t *reads;                  // in the order of their operations; owned
    size_t count, capacity;
    size_t recent;        // that was looked for
    etcd_writes_t writes; // in the branches that were taken, if there are reads
    Etcdserverpb__TxnResponse *answer;
    dt_buffer_t memory; // void *, of the answer
    dt_buffer_t early;  // Etcdserverpb__ResponseHeader *, of the operations before the first change
    bool has_changed;   // an operation whose result was taken has changed a key
    bool is_large;      // Its reads are deferred where possible.
} etcd_txn_plan_t;

// A transaction of the store that has the request's own conditions and no operations. The caller's.
dt_txn_t *etcd_txn_conditions (etcd_store_t *store, const Etcdserverpb__TxnRequest *request);

// The request stays where it is until deinit.
void etcd_txn_plan_init (etcd_txn_plan_t *self, etcd_store_t *store,
                         const Etcdserverpb__TxnRequest *request, bool is_large);
void etcd_txn_plan_deinit (etcd_txn_plan_t *self);

// The next range to fetch; NULL: all are there. Before the transaction, those that have to be first; after
// etcd_txn_plan_take what is missing of the others.
etcd_txn_read_t *etcd_txn_plan_next (etcd_txn_plan_t *self, bool first);

// The next copy to fetch before the transaction; each is returned once. NULL: there are no more.
etcd_range_t *etcd_txn_plan_next_copy (etcd_txn_plan_t *self);

// Fetch one of these ranges or copies. Those of a large transaction share one limit on their size.
void etcd_txn_plan_fetch (const etcd_txn_plan_t *self, etcd_range_t *range, etcd_range_done_t *done,
                          void *user);

// Does a put keep a value that was read? Then `revisions` tells whether it is still the same one.
bool etcd_txn_plan_keeps (const etcd_txn_plan_t *self, uint64_t *revisions);

// The store's transaction, once what has to be first is there. The caller's.
dt_txn_t *etcd_txn_plan_build (etcd_txn_plan_t *self);

// Take what the store answered. It has to stay where it is. False: it is not what was asked for.
bool etcd_txn_plan_take (etcd_txn_plan_t *self, const dt_result_t *result);

// The answer but for its header, once all ranges are there. It lives as long as the plan.
Etcdserverpb__TxnResponse *etcd_txn_plan_answer (etcd_txn_plan_t *self);

#endif // ETCD_TXN_PLAN_H
