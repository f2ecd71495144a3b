#include "dtkv/service/etcd/mirror_batch.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

// The slot of a key, or the free one for it.
static uint16_t *s_slot (mirror_batch_t *self, ProtobufCBinaryData key)
{
    for (uint64_t at = dt_hash64 (key.data, key.len, 0);; at++) {
        uint16_t *slot = &self->slots[at % MIRROR_BATCH_SLOTS];
        const mirror_change_t *item = *slot ? &self->items[*slot - 1] : NULL;
        if (!item ||
            (item->key.len == key.len && memcmp (item->key.data, key.data, key.len) == 0)) {
            return slot;
        }
    }
}

mirror_change_t *mirror_batch_find (mirror_batch_t *self, ProtobufCBinaryData key)
{
    const uint16_t number = *s_slot (self, key);
    return number ? &self->items[number - 1] : NULL;
}

void mirror_batch_measure (mirror_batch_t *self, const Mvccpb__KeyValue *kv, bool remove,
                           mirror_growth_t *growth)
{
    const mirror_change_t *item = mirror_batch_find (self, kv->key);
    growth->count += !item;
    growth->key_bytes += item ? 0 : kv->key.len;
    if (!remove && kv->value.len > (item ? item->value.len : 0)) {
        growth->value_bytes += kv->value.len - (item ? item->value.len : 0);
    }
}

static size_t s_request_bytes (const mirror_batch_t *self, mirror_growth_t growth)
{
    return 2 * (self->key_bytes + growth.key_bytes) + self->value_bytes + growth.value_bytes +
           (self->count + growth.count) * (MIRROR_WRAPPING_BYTES + MIRROR_GUARD_BYTES);
}

bool mirror_batch_takes (const mirror_batch_t *self, mirror_growth_t growth)
{
    const size_t items_max = self->items_max ? self->items_max : MIRROR_BATCH_ITEMS;
    const size_t bytes_max = self->request_bytes_max ? self->request_bytes_max : MIRROR_BATCH_BYTES;
    const size_t bytes = s_request_bytes (self, growth);
    return self->count == 0 || (self->count + growth.count <= items_max && bytes <= bytes_max &&
                                bytes <= DT_PIECE_BYTES_MAX);
}

void mirror_batch_halve (mirror_batch_t *self, bool by_items)
{
    if (by_items) {
        self->items_max = self->count / 2;
    } else {
        self->request_bytes_max = s_request_bytes (self, (mirror_growth_t){0}) / 2;
    }
}

bool mirror_batch_is_ripe (const mirror_batch_t *self)
{
    enum { WINDOW_BYTES = 960 * 1024 }; // A gateway takes 1 MiB of a request in each round trip.
    const size_t bytes = self->key_bytes + self->value_bytes;
    return bytes > self->piece.bytes || (self->has_versions && bytes > WINDOW_BYTES);
}

mirror_change_t *mirror_batch_add (mirror_batch_t *self, ProtobufCBinaryData key,
                                   const ProtobufCBinaryData *value)
{
    dt_assert (!self->is_sent);
    uint16_t *slot = s_slot (self, key);
    if (*slot == 0) {
        dt_assert (self->count < MIRROR_BATCH_ITEMS);
        self->items[self->count++] = (mirror_change_t){.key.len = key.len};
        self->key_bytes += key.len;
        *slot = (uint16_t) self->count;
    } else {
        self->items[*slot - 1].is_hot = true;
    }
    mirror_change_t *item = &self->items[*slot - 1];
    const size_t value_bytes = value ? value->len : 0;
    self->value_bytes = self->value_bytes - item->value.len + value_bytes;
    item->key.data = memcpy (dt_realloc (item->key.data, key.len + value_bytes), key.data, key.len);
    item->value = (ProtobufCBinaryData){value_bytes, item->key.data + key.len};
    if (value_bytes > 0) {
        memcpy (item->value.data, value->data, value_bytes);
    }
    item->recreates = value && (item->recreates || item->remove);
    item->remove = !value;
    return item;
}

size_t mirror_batch_count (const mirror_batch_t *self, mirror_change_state_t state)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        count += self->items[i].state == state;
    }
    return count;
}

void mirror_batch_clear (mirror_batch_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->items[i].key.data);
    }
    memset (self->slots, 0, sizeof self->slots);
    self->count = self->key_bytes = self->value_bytes = 0;
    self->is_sent = false;
}
