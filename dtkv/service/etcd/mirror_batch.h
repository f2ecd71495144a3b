// mirror_batch - changes that a mirror makes in one transaction.

#ifndef MIRROR_BATCH_H
#define MIRROR_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/service/etcd/etcd_remote.h"

enum {
    MIRROR_BATCH_ITEMS = 100,         // etcd takes 128, unless it is told to take fewer
    MIRROR_BATCH_BYTES = 1024 * 1024, // etcd takes 1.5 MiB
    MIRROR_WRAPPING_BYTES = 34, // What a change adds to its key and value in a request, at most.
};

typedef struct {
    size_t key, key_bytes, value, value_bytes; // in `bytes`
    int64_t lease;
    int64_t version; // At least 1, unless the key is removed.
    bool remove;
} mirror_change_t;

// A zeroed one is empty. Its owner frees `bytes`.
typedef struct {
    dt_buffer_t bytes;
    mirror_change_t items[MIRROR_BATCH_ITEMS];
    size_t count;
    size_t request_bytes_max; // Of the destination; 0 if it is not known.
    bool has_versions;        // The destination takes versions, through the method Move/Import.
} mirror_batch_t;

static inline ProtobufCBinaryData mirror_batch_key (const mirror_batch_t *self,
                                                    const mirror_change_t *item)
{
    return (ProtobufCBinaryData){item->key_bytes, self->bytes.data + item->key};
}

// May a change of this key, with so many bytes of value, go along? A key changes once in a transaction.
bool mirror_batch_takes (const mirror_batch_t *self, ProtobufCBinaryData key, size_t value_bytes);

// Add a change; the bytes are copied. value NULL: the key is removed. There must be a place left.
// The caller sets the lease and the version of a put in the result.
mirror_change_t *mirror_batch_add (mirror_batch_t *self, ProtobufCBinaryData key,
                                   const ProtobufCBinaryData *value);

// Ask a destination that has the method Move/Import whether its cluster takes versions, and set
// has_versions if so. Returns gRPC's code, which is ETCD_REMOTE_UNIMPLEMENTED if it does not.
int mirror_batch_ask_for_versions (mirror_batch_t *self, etcd_remote_t *to);

// Have them made, all or none. There must be some. *revision is the destination's after them.
// Returns gRPC's code.
int mirror_batch_send (const mirror_batch_t *self, etcd_remote_t *to, int64_t *revision);

// Read the mod_revision that each change's key had at a revision of the destination; 0 if it did not
// exist. Returns gRPC's code.
int mirror_batch_read (const mirror_batch_t *self, etcd_remote_t *to, int64_t revision,
                       int64_t mod_revisions[MIRROR_BATCH_ITEMS]);

void mirror_batch_clear (mirror_batch_t *self);

#endif // MIRROR_BATCH_H
