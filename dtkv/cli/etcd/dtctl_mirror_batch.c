#include "dtkv/cli/etcd/dtctl_mirror_batch.h"

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"

bool mirror_batch_takes (const mirror_batch_t *self, ProtobufCBinaryData key, size_t value_bytes)
{
    if (self->count == MIRROR_BATCH_ITEMS ||
        (self->count > 0 && self->bytes.bytes + key.len + value_bytes > MIRROR_BATCH_BYTES)) {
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

void mirror_batch_add (mirror_batch_t *self, ProtobufCBinaryData key,
                       const ProtobufCBinaryData *value, int64_t lease)
{
    dt_assert (self->count < MIRROR_BATCH_ITEMS);
    mirror_change_t *item = &self->items[self->count++];
    *item = (mirror_change_t){
        .lease = lease, .remove = !value, .key = self->bytes.bytes, .key_bytes = key.len};
    dt_buffer_append (&self->bytes, key.data, key.len);
    item->value = self->bytes.bytes;
    if (value) {
        item->value_bytes = value->len;
        dt_buffer_append (&self->bytes, value->data, value->len);
    }
}

int mirror_batch_send (const mirror_batch_t *self, dtctl_etcd_t *to)
{
    Etcdserverpb__PutRequest puts[MIRROR_BATCH_ITEMS];
    Etcdserverpb__DeleteRangeRequest removals[MIRROR_BATCH_ITEMS];
    Etcdserverpb__RequestOp operations[MIRROR_BATCH_ITEMS], *pointers[MIRROR_BATCH_ITEMS];
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    if (self->count == 0) {
        return 0;
    }
    for (size_t i = 0; i < self->count; i++) {
        const mirror_change_t *item = &self->items[i];
        ProtobufCBinaryData key = {item->key_bytes, self->bytes.data + item->key};
        pointers[i] = &operations[i];
        etcdserverpb__request_op__init (&operations[i]);
        if (item->remove) {
            etcdserverpb__delete_range_request__init (&removals[i]);
            removals[i].key = key;
            operations[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
            operations[i].request_delete_range = &removals[i];
        } else {
            etcdserverpb__put_request__init (&puts[i]);
            puts[i].key = key;
            puts[i].value =
                (ProtobufCBinaryData){item->value_bytes, self->bytes.data + item->value};
            puts[i].lease = item->lease;
            operations[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
            operations[i].request_put = &puts[i];
        }
    }
    request.n_success = self->count;
    request.success = pointers;
    return dtctl_etcd_do (to, "etcdserverpb.KV/Txn", &request.base,
                          &etcdserverpb__txn_response__descriptor);
}

void mirror_batch_clear (mirror_batch_t *self)
{
    self->count = 0;
    dt_buffer_clear (&self->bytes);
}

void mirror_batch_deinit (mirror_batch_t *self)
{
    dt_buffer_deinit (&self->bytes);
}
