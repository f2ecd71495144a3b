// dtkv_snapshot - a consistent image of a store as a stream of bytes, and back.
//
// The stream shows the state at the index at which the snapshot was begun, whatever is applied
// meanwhile, and depends on that state only: two replicas at the same index write the same bytes.
// Its format stands at the top of dtkv_snapshot.c.

#ifndef DTKV_SNAPSHOT_H
#define DTKV_SNAPSHOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/core/dtkv_store.h"
#include "raft/session/dtkv_record.h"

typedef struct dtkv_snapshot dtkv_snapshot_t;
typedef struct dtkv_restore dtkv_restore_t;

// Begin a snapshot at the store's applied index, in constant time apart from a reference to each
// topic. The store must outlive it and
// takes on one image of each node that changes before the stream has passed it. NULL: the store has
// a snapshot under way already.
dtkv_snapshot_t *dtkv_snapshot_new (dtkv_store_t *store);

// Append the next run of the stream to `out`: whole records until at least bytes_max bytes were
// added, so one record more than that at most. Sets *done when the stream is complete; must not be
// called after that (asserted).
void dtkv_snapshot_next (dtkv_snapshot_t *self, size_t bytes_max, dt_buffer_t *out, bool *done);

// End the snapshot, complete or not. Accepts NULL. Before the store is destroyed.
void dtkv_snapshot_destroy (dtkv_snapshot_t **self_p);

// Begin to build a store out of a stream.
dtkv_restore_t *dtkv_restore_new (const dtkv_store_options_t *options);

// Begin a restore that only checks. It gives the same verdicts and the same digest, but frees what no
// later record is compared with. It keeps sessions, locks, mount points, topics with their consumers
// and jobs, access rules and quotas. It has no store to hand over.
dtkv_restore_t *dtkv_restore_new_checking (uint64_t hash_seed);

// Take the next bytes of the stream, in any chunking. Errors are final for this restore:
// DT_ERR_CORRUPT: not a stream of this format, or damaged. DT_ERR_NEWER_FORMAT: of a later version.
int dtkv_restore_feed (dtkv_restore_t *self, const void *data, size_t bytes);

// End of the stream: verify that it is complete and that counts and digest are right, and hand the
// store to the caller in *store_p, on success only. DT_ERR_CORRUPT otherwise, or the error feed
// gave.
int dtkv_restore_finish (dtkv_restore_t *self, dtkv_store_t **store_p);

// What finish would return if the stream ended here.
int dtkv_restore_verdict (const dtkv_restore_t *self);

// For a reader that wants only the heads of the modules, which follow the header: whether they can be as
// long as it says, and their content in a new store. The second returns 0 or DT_ERR_CORRUPT.
bool dtkv_restore_heads_fit (const dtkv_header_t *header);
int dtkv_restore_heads (dtkv_store_t *store, const dtkv_header_t *header, const uint8_t *data);

// What has been read so far. It is borrowed.
const dtkv_tree_t *dtkv_restore_tree (const dtkv_restore_t *self);

// Whether the stream has begun as the stream of a store does. If not, another state machine wrote it.
bool dtkv_restore_is_of_store (const dtkv_restore_t *self);

// The bytes of the records that were accepted. After an error, this is where the bad record begins.
uint64_t dtkv_restore_offset (const dtkv_restore_t *self);

// Free a part of what was built, in little time. Returns whether there is more. After this, the restore
// may only be destroyed.
bool dtkv_restore_free_some (dtkv_restore_t *self);

// Digest of the state as far as it was read: what the end of the stream must say.
uint64_t dtkv_restore_digest (const dtkv_restore_t *self);

// Destroy the restore and what it has built, if finish did not hand it over. Accepts NULL.
void dtkv_restore_destroy (dtkv_restore_t **self_p);

#endif // DTKV_SNAPSHOT_H
