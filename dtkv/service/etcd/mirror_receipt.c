#include "dtkv/service/etcd/mirror_receipt.h"

#include <string.h>

#include "dtkv/service/etcd/mirror_cursor.h"

enum { S_VALUE_BYTES_MAX = 4096 };

static void s_set (dt_buffer_t *buffer, const uint8_t *data, size_t bytes)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, data, bytes);
}

// A put proves more than a deletion. A key that changes again takes a second read, and a small value is
// cheap to read.
static bool s_is_better (const mirror_change_t *one, const mirror_change_t *other)
{
    if (one->remove != other->remove) {
        return other->remove;
    }
    return one->is_hot != other->is_hot ? other->is_hot : one->value.len < other->value.len;
}

void mirror_receipt_take (mirror_receipt_t *self, const mirror_batch_t *batch, int64_t revision)
{
    const mirror_change_t *best = NULL;
    for (size_t i = 0; i < batch->count; i++) {
        const mirror_change_t *item = &batch->items[i];
        if (item->state == MIRROR_CHANGE_WRITTEN && (!best || s_is_better (item, best))) {
            best = item;
        }
    }
    if (!best) {
        return;
    }
    self->needed = self->revision = revision;
    self->mod_revision = best->remove ? 0 : revision;
    s_set (&self->key, best->key.data, best->key.len);
    self->omits_value = best->value.len > S_VALUE_BYTES_MAX;
    s_set (&self->value, best->value.data, self->omits_value ? 0 : best->value.len);
}

bool mirror_receipt_is_strong (const mirror_receipt_t *self)
{
    return self->mod_revision > 0 && self->mod_revision >= self->needed;
}

// A restored etcd gives out the lost revisions again, so the value counts too.
static bool s_matches (const mirror_receipt_t *self, const Etcdserverpb__RangeResponse *answer)
{
    if (answer->n_kvs == 0) {
        return self->mod_revision == 0;
    }
    const Mvccpb__KeyValue *kv = answer->kvs[0];
    return kv->mod_revision == self->mod_revision && kv->value.len == self->value.bytes &&
           (kv->value.len == 0 || memcmp (kv->value.data, self->value.data, kv->value.len) == 0);
}

int mirror_receipt_check (mirror_receipt_t *self, etcd_remote_t *to, bool *holds)
{
    // The present is read first, so a loss between the two reads is noticed now or by the next check.
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key =
        self->key.bytes > 0 ? (ProtobufCBinaryData){self->key.bytes, self->key.data} : MIRROR_ZERO;
    request.keys_only = self->omits_value;
    int code = etcd_remote_call (to, &request.base);
    if (code != 0) {
        return code;
    }
    Etcdserverpb__RangeResponse *now = etcd_remote_take_answer (to);
    const bool is_quiet = now->header->revision == self->revision;
    *holds = self->revision == 0 ||
             (s_matches (self, now) && (is_quiet || mirror_receipt_is_strong (self)));
    if (!*holds) {
        request.revision = self->revision;
        code = etcd_remote_call (to, &request.base);
        *holds = code == 0 && s_matches (self, etcd_remote_answer (to));
    }
    if (*holds) {
        const Mvccpb__KeyValue *kv = now->n_kvs > 0 ? now->kvs[0] : NULL;
        self->revision = now->header->revision;
        self->mod_revision = kv ? kv->mod_revision : 0;
        s_set (&self->value, kv ? kv->value.data : NULL, kv ? kv->value.len : 0);
    }
    protobuf_c_message_free_unpacked (&now->base, NULL);
    return code == ETCD_REMOTE_OUT_OF_RANGE ? 0 : code; // Compacted, or in the future.
}

void mirror_receipt_deinit (mirror_receipt_t *self)
{
    dt_buffer_deinit (&self->key);
    dt_buffer_deinit (&self->value);
    *self = (mirror_receipt_t){0};
}
