// dtkv_tracks - the index of the last change at or below each tracked path (docs/design/etcd.md).
//
// The tree cannot answer that question by itself, because a removed key leaves no index behind. The
// paths and their indexes are replicated state. A snapshot has them as one msgpack map from path to
// index, in the order in which they were tracked.
//
// An index is never lower than that of the last change. It is higher only after an entry that makes
// all earlier indexes suspect: the one that began the tracking, the switch of a subtree's move, and one
// by which the group's index jumped.

#ifndef DTKV_TRACKS_H
#define DTKV_TRACKS_H

#include "dtkv/core/tree/dtkv_tree.h"
#include "transport/protocol/protocol_changed.h"

enum {
    DTKV_TRACKS_MAX = 64,
    DTKV_TRACK_PATH_BYTES_MAX = 1024,
    DTKV_TRACKS_BYTES_MAX = DTKV_TRACKS_MAX * (DTKV_TRACK_PATH_BYTES_MAX + 16), // Of the encoding.
};

typedef struct dtkv_tracks dtkv_tracks_t;

typedef enum {
    DTKV_TRACK_DONE,      // The path is tracked, perhaps since an earlier entry.
    DTKV_TRACK_FULL,      // DTKV_TRACKS_MAX other paths are tracked.
    DTKV_TRACK_AMBIGUOUS, // Another tracked path has the same id.
} dtkv_track_result_t;

// Track a path from the entry `index` on, which is being applied. tree->tracks is NULL while no path is
// tracked.
dtkv_track_result_t dtkv_tracks_add (dtkv_tree_t *tree, msgpack_slice_t path, uint64_t index);

// Stop tracking a path, if it is tracked.
void dtkv_tracks_remove (dtkv_tree_t *tree, msgpack_slice_t path);

// Stop tracking all paths. The functions below that take the tracks accept NULL.
void dtkv_tracks_destroy (dtkv_tree_t *tree);

// Take note of a change by the entry that is being applied. The tree has tracks.
dtkv_listener_fn dtkv_tracks_listen;

// The entry `index` has been applied. `oldest` is the oldest index that this node's history can read.
void dtkv_tracks_settle (const dtkv_tree_t *tree, uint64_t index, uint64_t oldest);

// The indexes of the path with this protocol_changed_id. All 0 if there is none.
protocol_changed_t dtkv_tracks_find (const dtkv_tracks_t *self, uint64_t id);

// How many tracked paths are at or below a path.
uint32_t dtkv_tracks_count (const dtkv_tracks_t *self, msgpack_slice_t path);

// 0 if a subtree may be moved to another group, or be replaced by a mount point. DTKV_BAD_CHANGE if a path
// at, above or below it is tracked, because a gateway's leases cannot follow its keys.
int dtkv_tracks_admit_leaving (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why);

// The latest index at which everything at and below `path` is known to be as it was at `index`; or 0 if
// the path is not at or below a tracked one.
uint64_t dtkv_tracks_same_until (const dtkv_tracks_t *self, const dtkv_path_t *path,
                                 uint64_t index);

// What the tracks add to the digest of the state: 0 if there are none.
uint64_t dtkv_tracks_digest (const dtkv_tracks_t *self);

// Append the encoding, which is empty if there are no tracks.
void dtkv_tracks_write (const dtkv_tracks_t *self, dt_buffer_t *out);

// Take the encoding off the front of `encoded`, if that begins with one. `index` is the applied index
// of the snapshot. False if it is malformed.
bool dtkv_tracks_read (dtkv_tree_t *tree, msgpack_slice_t *encoded, uint64_t index);

// Assert the whole invariant, between two entries.
void dtkv_tracks_check (const dtkv_tracks_t *self, uint64_t applied_index);

#endif // DTKV_TRACKS_H
