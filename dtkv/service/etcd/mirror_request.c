// mirror_request - the requests that carry a batch: Move/Import for a gateway, and Txn for etcd.
//
// etcd allows 128 operations, but adds up only the lists along one path of nested transactions. So 50
// transactions of 64 operations fit into one, and each operation may have a guard of its own.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/etcd/mirror_batch.h"
#include "dtkv/service/etcd/proto/dongtingpb.pb-c.h"

enum { S_WIDTH = 64, S_LISTS = MIRROR_BATCH_ITEMS / S_WIDTH };

typedef struct {
    Etcdserverpb__RequestOp op;
    Etcdserverpb__TxnRequest txn;
} s_nested_t;

// The messages for one change.
typedef struct {
    mirror_change_t *item;
    union {
        Dongtingpb__Change change;
        Etcdserverpb__PutRequest put;
        Etcdserverpb__DeleteRangeRequest removal;
        Etcdserverpb__RangeRequest range;
    };
    Etcdserverpb__RequestOp op, *op_list;
    Etcdserverpb__Compare guard, *guard_list;
    s_nested_t guarded;
    const Etcdserverpb__ResponseOp *answer; // Borrowed from the client.
} s_part_t;

// A part for each change in a state. The caller frees them.
static s_part_t *s_parts (mirror_batch_t *self, mirror_change_state_t state, size_t *count)
{
    s_part_t *parts = dt_zalloc (self->count + 1, sizeof *parts);
    *count = 0;
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].state == state) {
            etcdserverpb__request_op__init (&parts[*count].op);
            parts[(*count)++].item = &self->items[i];
        }
    }
    return parts;
}

static int s_send_import (s_part_t *parts, size_t count, etcd_remote_t *to, bool is_guarded,
                          int64_t *revision)
{
    Dongtingpb__Change *pointers[MIRROR_BATCH_ITEMS];
    Dongtingpb__ImportRequest request = DONGTINGPB__IMPORT_REQUEST__INIT;
    for (size_t i = 0; i < count; i++) {
        const mirror_change_t *item = parts[i].item;
        Dongtingpb__Change *change = pointers[i] = &parts[i].change;
        dongtingpb__change__init (change);
        change->key = item->key;
        change->value = item->value;
        change->lease = item->lease;
        change->version = item->version;
        change->guard = is_guarded ? item->guard : 0;
        change->recreates = item->recreates;
    }
    request.n_changes = count;
    request.changes = pointers;
    request.is_guarded = is_guarded;
    const int code = etcd_remote_call (to, &request.base);
    if (code != 0) {
        return code;
    }
    const Dongtingpb__ImportResponse *answer = etcd_remote_answer (to);
    *revision = answer->revision;
    for (size_t i = 0; i < count; i++) {
        const bool is_refused = i < answer->refused.len && answer->refused.data[i];
        parts[i].item->state = is_refused ? MIRROR_CHANGE_DISPUTED : MIRROR_CHANGE_WRITTEN;
    }
    return 0;
}

int mirror_batch_ask_for_versions (mirror_batch_t *self, etcd_remote_t *to)
{
    const int code = s_send_import (NULL, 0, to, false, &(int64_t){0});
    self->has_versions =
        code == 0 && ((const Dongtingpb__ImportResponse *) etcd_remote_answer (to))->has_guards;
    return code == ETCD_REMOTE_UNIMPLEMENTED ? 0 : code;
}

static Etcdserverpb__RequestOp *s_nest (s_nested_t *nested, Etcdserverpb__RequestOp **ops,
                                        size_t count)
{
    *nested = (s_nested_t){ETCDSERVERPB__REQUEST_OP__INIT, ETCDSERVERPB__TXN_REQUEST__INIT};
    nested->txn.n_success = count;
    nested->txn.success = ops;
    nested->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
    nested->op.request_txn = &nested->txn;
    return &nested->op;
}

static Etcdserverpb__RequestOp *s_guard (s_part_t *part)
{
    etcdserverpb__compare__init (&part->guard);
    part->guard.key = part->item->key;
    part->guard.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
    part->guard.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
    part->guard.mod_revision = part->item->guard;
    part->guard_list = &part->guard;
    part->op_list = &part->op;
    Etcdserverpb__RequestOp *op = s_nest (&part->guarded, &part->op_list, 1);
    op->request_txn->n_compare = 1;
    op->request_txn->compare = &part->guard_list;
    return op;
}

// These two pass NULL on, and return it for an answer of another shape.
static const Etcdserverpb__ResponseOp *s_response (const Etcdserverpb__TxnResponse *txn, size_t at)
{
    return txn && at < txn->n_responses ? txn->responses[at] : NULL;
}

static const Etcdserverpb__TxnResponse *s_as_txn (const Etcdserverpb__ResponseOp *op)
{
    return op && op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN
               ? op->response_txn
               : NULL;
}

// Send the parts' operations as one transaction, and give each part its answer.
static int s_call_txn (s_part_t *parts, size_t count, etcd_remote_t *to, bool is_guarded)
{
    Etcdserverpb__RequestOp *ops[MIRROR_BATCH_ITEMS], *lists[S_LISTS];
    s_nested_t nested[S_LISTS], top;
    size_t lists_count = 0;
    for (size_t i = 0; i < count; i++) {
        ops[i] = is_guarded ? s_guard (&parts[i]) : &parts[i].op;
    }
    for (size_t at = 0; count > S_WIDTH && at < count; at += S_WIDTH, lists_count++) {
        lists[lists_count] =
            s_nest (&nested[lists_count], ops + at, count - at < S_WIDTH ? count - at : S_WIDTH);
    }
    s_nest (&top, lists_count ? lists : ops, lists_count ? lists_count : count);
    const int code = etcd_remote_call (to, &top.txn.base);
    for (size_t i = 0; code == 0 && i < count; i++) {
        const Etcdserverpb__TxnResponse *list = etcd_remote_answer (to);
        list = lists_count ? s_as_txn (s_response (list, i / S_WIDTH)) : list;
        parts[i].answer = s_response (list, i % S_WIDTH);
    }
    return code;
}

static int s_send_txn (s_part_t *parts, size_t count, etcd_remote_t *to, bool is_guarded,
                       int64_t *revision)
{
    for (s_part_t *part = parts; part < parts + count; part++) {
        if (part->item->remove) {
            etcdserverpb__delete_range_request__init (&part->removal);
            part->removal.key = part->item->key;
            part->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
            part->op.request_delete_range = &part->removal;
        } else {
            etcdserverpb__put_request__init (&part->put);
            part->put.key = part->item->key;
            part->put.value = part->item->value;
            part->put.lease = part->item->lease;
            part->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
            part->op.request_put = &part->put;
        }
    }
    const int code = s_call_txn (parts, count, to, is_guarded);
    if (code != 0) {
        return code;
    }
    *revision = ((const Etcdserverpb__TxnResponse *) etcd_remote_answer (to))->header->revision;
    for (s_part_t *part = parts; part < parts + count; part++) {
        const Etcdserverpb__TxnResponse *guarded = s_as_txn (part->answer);
        const bool is_written = !is_guarded || (guarded && guarded->succeeded);
        part->item->state = is_written ? MIRROR_CHANGE_WRITTEN : MIRROR_CHANGE_DISPUTED;
    }
    return 0;
}

int mirror_batch_send (mirror_batch_t *self, etcd_remote_t *to, bool is_guarded, int64_t *revision)
{
    size_t count;
    s_part_t *parts = s_parts (self, MIRROR_CHANGE_DUE, &count);
    const int code =
        (self->has_versions ? s_send_import : s_send_txn) (parts, count, to, is_guarded, revision);
    free (parts);
    return code;
}

int mirror_batch_read (mirror_batch_t *self, etcd_remote_t *to, mirror_judge_fn *judge,
                       void *context)
{
    size_t count;
    s_part_t *parts = s_parts (self, MIRROR_CHANGE_DISPUTED, &count);
    for (s_part_t *part = parts; part < parts + count; part++) {
        etcdserverpb__range_request__init (&part->range);
        part->range.key = part->item->key;
        part->range.keys_only = part->item->remove;
        part->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
        part->op.request_range = &part->range;
    }
    const int code = count > 0 ? s_call_txn (parts, count, to, false) : 0;
    for (s_part_t *part = parts; code == 0 && part < parts + count; part++) {
        const Etcdserverpb__ResponseOp *op = part->answer;
        const bool exists =
            op && op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE &&
            op->response_range->n_kvs > 0;
        judge (context, part->item, exists ? op->response_range->kvs[0] : NULL);
    }
    free (parts);
    return code;
}
