// dtctl_mirror_batch - changes that a mirror makes in one transaction.

#ifndef DTCTL_MIRROR_BATCH_H
#define DTCTL_MIRROR_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/cli/etcd/dtctl_etcd.h"

enum {
    MIRROR_BATCH_ITEMS = 100,         // etcd takes 128, unless it is told to take fewer
    MIRROR_BATCH_BYTES = 1024 * 1024, // etcd takes 1.5 MiB
};

typedef struct {
    size_t key, key_bytes, value, value_bytes; // in `bytes`
    int64_t lease;
    bool remove;
} mirror_change_t;

// A zeroed one is empty.
typedef struct {
    dt_buffer_t bytes;
    mirror_change_t items[MIRROR_BATCH_ITEMS];
    size_t count;
} mirror_batch_t;

// May a change of this key, with so many bytes of value, go along? A key changes once in a transaction.
bool mirror_batch_takes (const mirror_batch_t *self, ProtobufCBinaryData key, size_t value_bytes);

// Add a change; the bytes are copied. value NULL: the key is removed. There must be a place left.
void mirror_batch_add (mirror_batch_t *self, ProtobufCBinaryData key,
                       const ProtobufCBinaryData *value, int64_t lease);

// Have them made, all or none. Returns gRPC's code.
int mirror_batch_send (const mirror_batch_t *self, dtctl_etcd_t *to);

void mirror_batch_clear (mirror_batch_t *self);
void mirror_batch_deinit (mirror_batch_t *self);

#endif // DTCTL_MIRROR_BATCH_H
