// mirror_receipt - confirms that the destination still has all that the mirror has written to it.
//
// Comparing keys cannot show that, because programs may change them there. But a store only ever loses the
// end of its history. So if it has the mirror's last write, and had the one before when that was made, it has
// them all. The receipt is one key of the last write, as it was at a recent revision. Checking it takes one
// or two reads of that key, whatever the size of the store.

#ifndef MIRROR_RECEIPT_H
#define MIRROR_RECEIPT_H

#include "base/dt_buffer.h"
#include "dtkv/service/etcd/mirror_batch.h"

// A zeroed one holds for any destination.
typedef struct {
    int64_t needed;   // The mirror relies on the destination's history up to this revision.
    int64_t revision; // At or after `needed`. Each check advances it, to stay ahead of compactions.
    dt_buffer_t key;  // Empty until the mirror has written.
    int64_t mod_revision; // Of the key at `revision`; 0 if it did not exist.
    dt_buffer_t value;    // Of the key at `revision`.
    bool omits_value;     // The value is too large to be read back after each write.
} mirror_receipt_t;

// Replace the receipt by one for the changes that were written at `revision`. Check the old one in between.
void mirror_receipt_take (mirror_receipt_t *self, const mirror_batch_t *batch, int64_t revision);

// Whether the key's state proves the history by itself. Otherwise the proof is mainly that the revision has
// not fallen, which another write could hide.
bool mirror_receipt_is_strong (const mirror_receipt_t *self);

// *holds is false if the destination has lost changes, or can no longer show that it has not.
// Returns gRPC's code.
int mirror_receipt_check (mirror_receipt_t *self, etcd_remote_t *to, bool *holds);

// The receipt is zeroed afterwards.
void mirror_receipt_deinit (mirror_receipt_t *self);

#endif // MIRROR_RECEIPT_H
