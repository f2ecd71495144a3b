// etcd_rows - what a range request gives: filtered, sorted as requested, cut to the limit. Pure.
//
// Fed with the store's pages, in the order of their keys; with `reverse`, from the last one back. They have
// to stay where they are until the answer is packed.

#ifndef ETCD_ROWS_H
#define ETCD_ROWS_H

#include "dtkv/client/dt_client.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

typedef struct {
    Etcdserverpb__RangeRequest request; // a copy without its keys, which are not used
    Mvccpb__KeyValue *rows;             // owned
    Mvccpb__KeyValue **order;           // owned; what the answer points at
    size_t count;
    size_t capacity;
    bool cut; // there was more than the limit lets in
} etcd_rows_t;

// Begin with the options of a request; NULL: all there is, in the order of keys.
void etcd_rows_init (etcd_rows_t *self, const Etcdserverpb__RangeRequest *request);
void etcd_rows_deinit (etcd_rows_t *self);

// Does the store give them from the last one back? Else in the order of keys.
bool etcd_rows_reverse (const Etcdserverpb__RangeRequest *request);

// Whether the answer depends on the values: it shows them, or is sorted by them.
bool etcd_rows_need_values (const Etcdserverpb__RangeRequest *request);

// How many more are needed at most; 0: none. UINT32_MAX: all, as they are to be sorted or filtered.
uint32_t etcd_rows_wanted (const etcd_rows_t *self);

// Does a row pass the request's filters?
bool etcd_rows_passes (const Etcdserverpb__RangeRequest *request, const Mvccpb__KeyValue *row);

// Take what a page of the store holds; *next and *count as dt_result_list has them. Directories, and names
// that are no keys, are left out. False: it is no such page.
bool etcd_rows_take (etcd_rows_t *self, const dt_result_t *page, dt_bytes_t *next, uint64_t *count);

// Put the rows into an answer. They are pointed at: it is valid until deinit.
void etcd_rows_answer (etcd_rows_t *self, Etcdserverpb__RangeResponse *answer);

// The same for what a removal of the store tells, which holds the rows only if it was asked for them.
void etcd_rows_answer_deleted (etcd_rows_t *self, const dt_result_t *removal,
                               Etcdserverpb__DeleteRangeResponse *answer);

#endif // ETCD_ROWS_H
