// mirror_batch - changes that a mirror makes in one transaction. It has only the latest change of a key.

#ifndef MIRROR_BATCH_H
#define MIRROR_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_piece.h"
#include "dtkv/service/etcd/etcd_remote.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

enum {
    MIRROR_BATCH_ITEMS = 3200, // With their guards, they are within the default batch-items-max.
    MIRROR_BATCH_SLOTS = 8192,
    MIRROR_BATCH_BYTES = 1500 * 1024, // etcd takes 1.5 MiB
    MIRROR_WRAPPING_BYTES = 34, // What a change adds to its key and value in a request, at most.
    MIRROR_GUARD_BYTES = 34,    // What a guard adds, apart from the key that etcd needs again.
};

//     DUE -> WRITTEN -> SETTLED
//     ^ |                 ^
//     | v                 |
//     DISPUTED -----------+
typedef enum {
    MIRROR_CHANGE_DUE,
    MIRROR_CHANGE_WRITTEN,
    MIRROR_CHANGE_DISPUTED, // The destination's key has to be looked at first.
    MIRROR_CHANGE_SETTLED,
} mirror_change_state_t;

typedef struct {
    ProtobufCBinaryData key, value; // Owned, in one allocation.
    int64_t lease;
    int64_t version; // At least 1, unless the key is removed.
    int64_t guard;   // The mod_revision that the key is to have before; 0 if it is to be absent.
    mirror_change_state_t state;
    bool remove;
    bool recreates; // The key was removed before this put.
    bool is_hot;    // It has replaced an earlier change of its key.
} mirror_change_t;

// A zeroed one is empty.
typedef struct {
    mirror_change_t items[MIRROR_BATCH_ITEMS];
    uint16_t slots[MIRROR_BATCH_SLOTS]; // A hash table of the items' numbers, from 1.
    size_t count;
    size_t key_bytes, value_bytes; // Of all items.
    bool is_sent;                  // The destination may have it.
    dt_piece_t piece;              // What the link carries in good time.
    size_t items_max;              // 0 until the destination has refused a batch as too large.
    size_t request_bytes_max;      // Of the destination; 0 if it is not known.
    bool has_versions; // The destination takes versions, through the method Move/Import.
} mirror_batch_t;

// What some changes would add to a batch, at most.
typedef struct {
    size_t count, key_bytes, value_bytes;
} mirror_growth_t;

// The change of a key, or NULL.
mirror_change_t *mirror_batch_find (mirror_batch_t *self, ProtobufCBinaryData key);

// Add what a change would need to *growth.
void mirror_batch_measure (mirror_batch_t *self, const Mvccpb__KeyValue *kv, bool remove,
                           mirror_growth_t *growth);

// Whether the destination would take the batch with so much more. An empty batch takes anything.
bool mirror_batch_takes (const mirror_batch_t *self, mirror_growth_t growth);

// Take only half as many items from now on, or else half as many bytes.
void mirror_batch_halve (mirror_batch_t *self, bool by_items);

// Whether the batch is as large as suits the link.
bool mirror_batch_is_ripe (const mirror_batch_t *self);

// Add a change; the bytes are copied. value NULL: the key is removed. There must be a place left.
// The caller sets the lease and the version of a put in the result.
mirror_change_t *mirror_batch_add (mirror_batch_t *self, ProtobufCBinaryData key,
                                   const ProtobufCBinaryData *value);

size_t mirror_batch_count (const mirror_batch_t *self, mirror_change_state_t state);

// Free the changes.
void mirror_batch_clear (mirror_batch_t *self);

// mirror_request.c. These return gRPC's code.

// Set has_versions if the destination has the method Move/Import, with guards.
int mirror_batch_ask_for_versions (mirror_batch_t *self, etcd_remote_t *to);

// Send the changes that are due. Each is then written, or disputed if its guard has failed. *revision is
// the destination's after them.
int mirror_batch_send (mirror_batch_t *self, etcd_remote_t *to, bool is_guarded, int64_t *revision);

// Read the keys of the disputed changes. `theirs` is NULL for a key that the destination lacks.
typedef void (mirror_judge_fn) (void *context, mirror_change_t *item,
                                const Mvccpb__KeyValue *theirs);
int mirror_batch_read (mirror_batch_t *self, etcd_remote_t *to, mirror_judge_fn *judge,
                       void *context);

#endif // MIRROR_BATCH_H
