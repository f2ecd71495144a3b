// etcd_range - what a range request asks for, fetched page by page, all of one moment.
//
// The first page says at which index it was read, and the others are read as of that. If the store no
// longer remembers that, because so much was written meanwhile, all begins anew.
//
// In a transaction the first page comes with the transaction's answer: hand it to etcd_range_take, say what
// the transaction wrote, and fetch what it lacks. That never begins anew.

#ifndef ETCD_RANGE_H
#define ETCD_RANGE_H

#include "dtkv/client/dt_client_range.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_rows.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "dtkv/etcd/store/etcd_writes.h"

// The store's range for the key and range_end of a request, of one key, too. It points into `names`, which
// is the caller's and empty.
dt_range_t etcd_range_of (const ProtobufCBinaryData *key, const ProtobufCBinaryData *range_end,
                          dt_buffer_t *names);

// What a failed read means to the client that made this request.
etcd_error_t etcd_range_error (const Etcdserverpb__RangeRequest *request,
                               const dt_result_t *result);

// Everything is there, or not: then it says why.
typedef void (etcd_range_done_t) (void *user, bool done, etcd_error_t error);

typedef struct {
    etcd_store_t *store;
    etcd_rows_t rows;
    dt_buffer_t names; // the bounds' own
    dt_range_t bounds; // of the whole
    dt_buffer_t next;  // where the next page begins, with `reverse` ends; empty: the first
    uint64_t index;    // that the next page is to be of; 0: now
    uint64_t revision; // of the first page, for the answer's header
    uint64_t term;     // of the gateway when a serializable range began, for its header; else 0
    uint64_t count;    // keys in the range
    dt_buffer_t pages; // dt_result_t *, kept: the rows point into them
    uint64_t bytes;    // in them
    uint32_t attempts; // to read all pages of one moment
    bool omits_values; // the store is asked to leave the values out
    const etcd_writes_t *writes; // of its transaction; NULL: it is in none
    size_t earlier;              // of these, that came before it
    bool by_page;                // Each fetch ends after one page, and never begins again.
    bool is_complete;            // The last page that is needed was fetched.
    uint64_t other_bytes;        // In the other ranges of the same response,
    uint64_t other_rows;         // and their rows.
    etcd_range_done_t *done;
    void *user;
} etcd_range_t;

void etcd_range_init (etcd_range_t *self, etcd_store_t *store,
                      const Etcdserverpb__RangeRequest *request);
void etcd_range_deinit (etcd_range_t *self);

// What to ask the store for: the next page, by dt_client_range_list or dt_txn_range_list.
dt_range_t etcd_range_next (const etcd_range_t *self);
uint32_t etcd_range_flags (const etcd_range_t *self);

// Take a page. It has to stay where it is. True: it was the last one that is needed.
bool etcd_range_take (etcd_range_t *self, const dt_result_t *page);

// Fetch the pages that are missing.
void etcd_range_fetch (etcd_range_t *self, etcd_range_done_t *done, void *user);

// With by_page: free the rows that were fetched. They still count towards the request's limit.
void etcd_range_drop_rows (etcd_range_t *self);

// Fill an answer but for its header. It points into the range.
void etcd_range_answer (etcd_range_t *self, Etcdserverpb__RangeResponse *answer);

#endif // ETCD_RANGE_H
