#include "dtkv/service/etcd/mirror_receipt.h"

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/service/etcd/mirror_cursor.h"

static void s_set (dt_buffer_t *buffer, const uint8_t *data, size_t bytes)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, data, bytes);
}

void mirror_receipt_take (mirror_receipt_t *self, const mirror_batch_t *batch, int64_t revision)
{
    dt_assert (batch->count > 0);
    // A put proves more than a deletion, and a small value is cheap to read again.
    const mirror_change_t *best = &batch->items[0];
    for (size_t i = 1; i < batch->count; i++) {
        const mirror_change_t *item = &batch->items[i];
        if (!item->remove && (best->remove || item->value_bytes < best->value_bytes)) {
            best = item;
        }
    }
    self->needed = self->revision = revision;
    self->mod_revision = best->remove ? 0 : revision;
    s_set (&self->key, batch->bytes.data + best->key, best->key_bytes);
    s_set (&self->value, batch->bytes.data + best->value, best->value_bytes);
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
    const ProtobufCBinaryData key =
        self->key.bytes > 0 ? (ProtobufCBinaryData){self->key.bytes, self->key.data} : MIRROR_ZERO;
    int code = mirror_get (to, key, 0);
    if (code != 0) {
        return code;
    }
    Etcdserverpb__RangeResponse *now = etcd_remote_take_answer (to);
    const bool is_quiet = now->header->revision == self->revision;
    *holds = self->revision == 0 ||
             (s_matches (self, now) && (is_quiet || mirror_receipt_is_strong (self)));
    if (!*holds) {
        code = mirror_get (to, key, self->revision);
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
