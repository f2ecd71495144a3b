#include "dtkv/etcd/store/etcd_rows.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_store.h"

#define S_KEY     ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY
#define S_NONE    ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__NONE
#define S_DESCEND ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND

static bool s_filters (const Etcdserverpb__RangeRequest *request)
{
    return request->min_mod_revision || request->max_mod_revision || request->min_create_revision ||
           request->max_create_revision;
}

void etcd_rows_init (etcd_rows_t *self, const Etcdserverpb__RangeRequest *request)
{
    static const Etcdserverpb__RangeRequest all = ETCDSERVERPB__RANGE_REQUEST__INIT;
    *self = (etcd_rows_t){.request = request ? *request : all};
    self->request.key = (ProtobufCBinaryData){0};
    self->request.range_end = (ProtobufCBinaryData){0};
}

void etcd_rows_deinit (etcd_rows_t *self)
{
    free (self->rows);
    free (self->order);
    *self = (etcd_rows_t){0};
}

bool etcd_rows_reverse (const Etcdserverpb__RangeRequest *request)
{
    return request->sort_target == S_KEY && request->sort_order == S_DESCEND;
}

bool etcd_rows_need_values (const Etcdserverpb__RangeRequest *request)
{
    return !request->count_only &&
           (!request->keys_only ||
            request->sort_target == ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE);
}

uint32_t etcd_rows_wanted (const etcd_rows_t *self)
{
    const Etcdserverpb__RangeRequest *request = &self->request;
    bool sorts = request->sort_target != S_KEY;
    if (request->limit <= 0 || (sorts && request->sort_order != S_NONE) || s_filters (request)) {
        return UINT32_MAX;
    }
    // As etcd does it: who names a target and no order has those sorted that the limit lets in, and one more.
    uint64_t wanted = (uint64_t) request->limit + sorts;
    uint64_t left = wanted > self->count ? wanted - self->count : 0;
    return left < UINT32_MAX ? (uint32_t) left : UINT32_MAX;
}

bool etcd_rows_passes (const Etcdserverpb__RangeRequest *request, const Mvccpb__KeyValue *row)
{
    return (!request->max_mod_revision || row->mod_revision <= request->max_mod_revision) &&
           row->mod_revision >= request->min_mod_revision &&
           (!request->max_create_revision ||
            row->create_revision <= request->max_create_revision) &&
           row->create_revision >= request->min_create_revision;
}

static void s_add (etcd_rows_t *self, dt_bytes_t key, const dt_node_t *node)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 16;
        self->rows = dt_realloc (self->rows, self->capacity * sizeof *self->rows);
    }
    Mvccpb__KeyValue *row = &self->rows[self->count];
    etcd_store_key_value (row, key, node);
    if (etcd_rows_passes (&self->request, row)) {
        self->count++;
    }
}

bool etcd_rows_take (etcd_rows_t *self, const dt_result_t *page, dt_bytes_t *next, uint64_t *count)
{
    dt_iterator_t items;
    if (!dt_result_list (page, &items, next, count)) {
        return false;
    }
    dt_list_item_t item;
    dt_bytes_t key;
    while (dt_list_item_next (&items, &item)) {
        if (item.has_node && !(item.node.flags & DT_NODE_DIRECTORY) &&
            etcd_store_key_of_name (item.name, &key)) {
            s_add (self, key, &item.node);
        }
    }
    return !items.malformed;
}

static int s_compare_numbers (int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int s_compare (const void *left, const void *right, void *argument)
{
    const Mvccpb__KeyValue *a = *(Mvccpb__KeyValue *const *) left;
    const Mvccpb__KeyValue *b = *(Mvccpb__KeyValue *const *) right;
    const Etcdserverpb__RangeRequest *request = argument;
    int order = 0;
    switch (request->sort_target) {
    case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VERSION:
        order = s_compare_numbers (a->version, b->version);
        break;
    case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE:
        order = s_compare_numbers (a->create_revision, b->create_revision);
        break;
    case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__MOD:
        order = s_compare_numbers (a->mod_revision, b->mod_revision);
        break;
    case ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE:
        order = etcd_binary_compare (a->value, b->value);
        break;
    default:
        break;
    }
    if (request->sort_order == S_DESCEND) {
        order = -order;
    }
    // Equal ones stay in the order of their keys.
    return order ? order : (a > b) - (a < b);
}

// The rows as answers want them.
static Mvccpb__KeyValue **s_order (etcd_rows_t *self)
{
    self->order = dt_realloc (self->order, (self->count + 1) * sizeof *self->order);
    for (size_t i = 0; i < self->count; i++) {
        self->order[i] = &self->rows[i];
    }
    return self->order;
}

void etcd_rows_answer (etcd_rows_t *self, Etcdserverpb__RangeResponse *answer)
{
    answer->kvs = s_order (self);
    if (self->request.sort_target != S_KEY) {
        qsort_r (self->order, self->count, sizeof *self->order, s_compare, &self->request);
    }
    answer->n_kvs = self->count;
    if (self->request.limit > 0 && self->count > (uint64_t) self->request.limit) {
        answer->n_kvs = (size_t) self->request.limit;
        self->cut = true;
    }
    answer->more = self->cut;
    for (size_t i = 0; self->request.keys_only && i < answer->n_kvs; i++) {
        self->order[i]->value = (ProtobufCBinaryData){0};
    }
}

void etcd_rows_answer_deleted (etcd_rows_t *self, const dt_result_t *removal,
                               Etcdserverpb__DeleteRangeResponse *answer)
{
    dt_bytes_t next;
    uint64_t count;
    if (etcd_rows_take (self, removal, &next, &count)) {
        answer->deleted = (int64_t) count;
        answer->prev_kvs = s_order (self);
        answer->n_prev_kvs = self->count;
    }
}
