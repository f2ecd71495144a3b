#include "dtkv/service/etcd/mirror_batch.h"

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/etcd/proto/dongtingpb.pb-c.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"

bool mirror_batch_takes (const mirror_batch_t *self, ProtobufCBinaryData key, size_t value_bytes)
{
    const size_t bytes = self->bytes.bytes + key.len + value_bytes;
    const size_t request_bytes = bytes + (self->count + 1) * MIRROR_WRAPPING_BYTES;
    const bool fits = bytes <= MIRROR_BATCH_BYTES &&
                      (self->request_bytes_max == 0 || request_bytes <= self->request_bytes_max);
    if (self->count == MIRROR_BATCH_ITEMS || (self->count > 0 && !fits)) {
        return false;
    }
    for (size_t i = 0; i < self->count; i++) {
        const mirror_change_t *item = &self->items[i];
        if (item->key_bytes == key.len &&
            memcmp (self->bytes.data + item->key, key.data, key.len) == 0) {
            return false;
        }
    }
    return true;
}

mirror_change_t *mirror_batch_add (mirror_batch_t *self, ProtobufCBinaryData key,
                                   const ProtobufCBinaryData *value)
{
    dt_assert (self->count < MIRROR_BATCH_ITEMS);
    mirror_change_t *item = &self->items[self->count++];
    *item = (mirror_change_t){.remove = !value, .key = self->bytes.bytes, .key_bytes = key.len};
    dt_buffer_append (&self->bytes, key.data, key.len);
    item->value = self->bytes.bytes;
    if (value) {
        item->value_bytes = value->len;
        dt_buffer_append (&self->bytes, value->data, value->len);
    }
    return item;
}

static int s_send_import (const mirror_batch_t *self, etcd_remote_t *to, int64_t *revision)
{
    Dongtingpb__Change changes[MIRROR_BATCH_ITEMS], *pointers[MIRROR_BATCH_ITEMS];
    Dongtingpb__ImportRequest request = DONGTINGPB__IMPORT_REQUEST__INIT;
    for (size_t i = 0; i < self->count; i++) {
        const mirror_change_t *item = &self->items[i];
        Dongtingpb__Change *change = pointers[i] = &changes[i];
        dongtingpb__change__init (change);
        change->key = mirror_batch_key (self, item);
        change->value = (ProtobufCBinaryData){item->value_bytes, self->bytes.data + item->value};
        change->lease = item->lease;
        change->version = item->version;
    }
    request.n_changes = self->count;
    request.changes = pointers;
    const int code = etcd_remote_call (to, &request.base);
    if (code == 0) {
        *revision = ((const Dongtingpb__ImportResponse *) etcd_remote_answer (to))->revision;
    }
    return code;
}

int mirror_batch_ask_for_versions (mirror_batch_t *self, etcd_remote_t *to)
{
    dt_assert (self->count == 0);
    const int code = s_send_import (self, to, &(int64_t){0});
    self->has_versions = code == 0;
    return code;
}

static int s_send_txn (const mirror_batch_t *self, etcd_remote_t *to, int64_t *revision)
{
    Etcdserverpb__PutRequest puts[MIRROR_BATCH_ITEMS];
    Etcdserverpb__DeleteRangeRequest removals[MIRROR_BATCH_ITEMS];
    Etcdserverpb__RequestOp operations[MIRROR_BATCH_ITEMS], *pointers[MIRROR_BATCH_ITEMS];
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    for (size_t i = 0; i < self->count; i++) {
        const mirror_change_t *item = &self->items[i];
        pointers[i] = &operations[i];
        etcdserverpb__request_op__init (&operations[i]);
        if (item->remove) {
            etcdserverpb__delete_range_request__init (&removals[i]);
            removals[i].key = mirror_batch_key (self, item);
            operations[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
            operations[i].request_delete_range = &removals[i];
        } else {
            etcdserverpb__put_request__init (&puts[i]);
            puts[i].key = mirror_batch_key (self, item);
            puts[i].value =
                (ProtobufCBinaryData){item->value_bytes, self->bytes.data + item->value};
            puts[i].lease = item->lease;
            operations[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
            operations[i].request_put = &puts[i];
        }
    }
    request.n_success = self->count;
    request.success = pointers;
    const int code = etcd_remote_call (to, &request.base);
    if (code == 0) {
        *revision = ((const Etcdserverpb__TxnResponse *) etcd_remote_answer (to))->header->revision;
    }
    return code;
}

int mirror_batch_send (const mirror_batch_t *self, etcd_remote_t *to, int64_t *revision)
{
    dt_assert (self->count > 0);
    return self->has_versions ? s_send_import (self, to, revision)
                              : s_send_txn (self, to, revision);
}

int mirror_batch_read (const mirror_batch_t *self, etcd_remote_t *to, int64_t revision,
                       int64_t mod_revisions[MIRROR_BATCH_ITEMS])
{
    Etcdserverpb__RangeRequest ranges[MIRROR_BATCH_ITEMS];
    Etcdserverpb__RequestOp operations[MIRROR_BATCH_ITEMS], *pointers[MIRROR_BATCH_ITEMS];
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    for (size_t i = 0; i < self->count; i++) {
        const mirror_change_t *item = &self->items[i];
        etcdserverpb__range_request__init (&ranges[i]);
        ranges[i].key = mirror_batch_key (self, item);
        ranges[i].revision = revision;
        ranges[i].keys_only = true;
        pointers[i] = &operations[i];
        etcdserverpb__request_op__init (&operations[i]);
        operations[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
        operations[i].request_range = &ranges[i];
    }
    request.n_success = self->count;
    request.success = pointers;
    const int code = etcd_remote_call (to, &request.base);
    if (code != 0) {
        return code;
    }
    const Etcdserverpb__TxnResponse *answer = etcd_remote_answer (to);
    for (size_t i = 0; i < self->count; i++) {
        const Etcdserverpb__ResponseOp *op = i < answer->n_responses ? answer->responses[i] : NULL;
        const bool exists =
            op && op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE &&
            op->response_range->n_kvs > 0;
        mod_revisions[i] = exists ? op->response_range->kvs[0]->mod_revision : 0;
    }
    return 0;
}

void mirror_batch_clear (mirror_batch_t *self)
{
    self->count = 0;
    dt_buffer_clear (&self->bytes);
}
