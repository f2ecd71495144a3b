// dtkv_taps - how a group takes part in change feeds that span groups (docs/design/topics.md).
//
// Each group that serves a part of such a feed's source, or its topic, has a *tap* for it. The tap
// collects the changes of the group's parts. If they cannot be appended in the same entry, they wait in
// its outbox as *parcels*, which the group's leader delivers. Anything else that the leader has to do for
// the feed is an *errand*. A feed that has never needed another group has no tap.
//
// All of it is replicated. A snapshot with taps has tree version 8.

#ifndef DTKV_TAPS_H
#define DTKV_TAPS_H

#include "dtkv/core/modules/topics/dtkv_feeds.h"
#include "raft/session/dtkv_helpers.h"

// All but the last decide results, so they are a part of the state machine.
enum {
    DTKV_TAPS_MAX = 400,
    DTKV_OUTBOX_BYTES_MAX = 64 * 1024 * 1024, // Of all outboxes of a group.
    DTKV_PARCEL_BYTES = 32 * 1024,            // A parcel ends with the message that exceeds this.
    DTKV_PARCEL_MEMORY = 64,                  // Beside its encoding.
    DTKV_ERRAND_PATIENCE_MS = 10000,
    DTKV_TAPS_ENCODED_MAX = 1024 * 1024 * 1024,
};

// The messages of one entry, or some of them.
typedef struct {
    uint64_t sequence; // It rises within a tap.
    uint64_t index;
    uint64_t time_ms;      // Cluster time.
    msgpack_slice_t cover; // A path above all of its changes.
    msgpack_slice_t messages;
} dtkv_parcel_t;

typedef struct dtkv_queued {
    struct dtkv_queued *next;
    dtkv_parcel_t parcel; // It points into `encoded`.
    size_t bytes;
    uint8_t encoded[];
} dtkv_queued_t;

// The numbers are stored.
typedef enum {
    DTKV_ERRAND_OPEN = 1,  // Carry out a client's request at the topic, and tap the whole source.
    DTKV_ERRAND_MOVE = 2,  // Tap the group to which the path is about to move.
    DTKV_ERRAND_MOUNT = 3, // Tap the group that is about to be mounted, and those that it mounts.
    DTKV_ERRAND_ANNOUNCE = 4, // Tell the group where the topic is now, or that the feed has ended.
    // Wait until the group, which is no longer mounted at the path, has delivered its changes there.
    // Meanwhile the parcels from this errand's index on are held back.
    DTKV_ERRAND_AWAIT = 5,
    DTKV_ERRAND_DRAIN =
        6, // Wait until the group has delivered what it has, so that the feed can end.
    // After a restore, compare the topic's producer with the tap. Meanwhile all parcels are held back.
    DTKV_ERRAND_VERIFY = 7,
} dtkv_errand_kind_t;

// Whether the group that mounts a tap's group, at or above the source, has a tap too.
typedef enum { DTKV_ABOVE_UNCHANGED, DTKV_ABOVE_UNTAPPED, DTKV_ABOVE_TAPPED } dtkv_above_t;

typedef struct {
    uint64_t number;  // From the tap's sequence.
    uint64_t index;   // Of the entry that made it.
    uint64_t time_ms; // When it was made, last asked for, or done.
    uint32_t kind;
    uint32_t group;
    uint32_t above;     // A dtkv_above_t for that group.
    uint32_t operation; // Of the request.
    bool is_done;       // It stays until the request that waits for it comes again.
    dt_buffer_t path;
    dt_buffer_t request; // The body, for OPEN.
    dt_buffer_t result;  // What the topic's group has answered to that.
} dtkv_errand_t;

typedef struct {
    dtkv_feed_t feed;
    uint64_t id;        // The create index of the topic's @source. 0: it only has an OPEN errand.
    uint64_t stamp;     // The index in the topic's group at which `writer` and `group` were true.
    uint64_t writer;    // Whom the feed works for.
    uint64_t sequence;  // The latest of a parcel or an errand.
    uint64_t delivered; // The latest parcel that has left the outbox.
    uint32_t group;     // Of the topic; 0 if that group is gone.
    bool has_gap;       // Changes were left out, so a reload message is due.
    bool has_ended;     // It only has to tell the other groups.
    bool is_tapped_above;
    dtkv_mounts_t parts; // Its enclaves are the paths whose changes it collects.
    dtkv_queued_t *first, *last;
    uint64_t bytes;  // The memory of the parcels.
    uint64_t digest; // Of the parcels.
    dtkv_errand_t *errands;
    size_t errand_count;
} dtkv_tap_t;

// A zeroed list is empty.
typedef struct {
    dtkv_tap_t **items; // Owned, oldest first.
    size_t count;
    uint64_t bytes; // The sum of the taps' `bytes`.
    bool has_news;  // The leader has new work. This is not replicated.
} dtkv_taps_t;

// It names a feed in all groups.
typedef struct {
    uint64_t id;
    msgpack_slice_t topic;
    msgpack_slice_t source;
} dtkv_feed_name_t;

static inline bool dtkv_slice_is_below (msgpack_slice_t path, msgpack_slice_t top)
{
    return dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

static inline bool dtkv_slices_overlap (msgpack_slice_t one, msgpack_slice_t other)
{
    return dtkv_slice_is_below (one, other) || dtkv_slice_is_below (other, one);
}

static inline dtkv_feed_name_t dtkv_tap_name (const dtkv_tap_t *self)
{
    return (dtkv_feed_name_t) {self->id, dtkv_slice_of (&self->feed.topic),
                               dtkv_slice_of (&self->feed.source)};
}

void dtkv_taps_deinit (dtkv_taps_t *self);

// NULL if there is none.
dtkv_tap_t *dtkv_taps_find (const dtkv_taps_t *self, dtkv_feed_name_t name);

// Add a tap without parts.
dtkv_tap_t *dtkv_taps_add (dtkv_taps_t *self, dtkv_feed_name_t name);
void dtkv_taps_remove (dtkv_taps_t *self, dtkv_tap_t *tap);

// Whether any parcel or errand is waiting for the leader.
bool dtkv_taps_have_work (const dtkv_taps_t *self);

// What the feeds of a principal use of the pool `outbox-bytes`, and what they may use.
uint64_t dtkv_taps_bytes_of (const dtkv_taps_t *self, uint64_t writer);
uint64_t dtkv_taps_share (const dtkv_taps_t *self, uint64_t writer);

// The most that one outbox may hold. It leaves some of its owner's share to that owner's other feeds.
uint64_t dtkv_tap_bytes_max (const dtkv_taps_t *taps, const dtkv_tap_t *self);

uint64_t dtkv_taps_memory (const dtkv_taps_t *self);
uint64_t dtkv_taps_digest (const dtkv_taps_t *self);

// Assert that the parcels are in order, and that the sums are right.
void dtkv_taps_check (const dtkv_taps_t *self);

// Append the encoding, which is empty without taps.
void dtkv_taps_write (const dtkv_taps_t *self, dt_buffer_t *out);

// Take such an encoding, if there is one, from the front of `encoded`. False if it is malformed.
bool dtkv_taps_read (dtkv_taps_t *self, msgpack_slice_t *encoded);

// Collect the changes at and below a path in the source too.
void dtkv_tap_add_part (dtkv_tap_t *self, msgpack_slice_t path);

// Whether a path is at, above or below one of its parts. False if the topic's group is gone.
bool dtkv_tap_overlaps (const dtkv_tap_t *self, msgpack_slice_t path);

// Read the next parcel of a run. Its messages are checked and counted. Anything else fails the cursor.
dtkv_parcel_t dtkv_parcel_read (msgpack_cursor_t *cursor, uint64_t *count);

// Put valid messages into the outbox, as one or more parcels with new sequence numbers.
void dtkv_tap_enqueue (dtkv_taps_t *taps, dtkv_tap_t *self, dtkv_parcel_t parcel);

// Drop the parcels up to a sequence number.
void dtkv_tap_dequeue (dtkv_taps_t *taps, dtkv_tap_t *self, uint64_t sequence);

// The errand with the lowest index that holds back the parcels of an index, or NULL.
const dtkv_errand_t *dtkv_tap_awaits (const dtkv_tap_t *self, uint64_t index);

// Append the oldest parcels that are not held back: one, and more while they fit into `bytes_max`.
// Returns the last one's sequence number, or 0.
uint64_t dtkv_tap_write_parcels (const dtkv_tap_t *self, size_t bytes_max, dt_buffer_t *run);

// The oldest parcel, up to an index, that may have a change at or below a path; or NULL.
const dtkv_parcel_t *dtkv_tap_find_parcel (const dtkv_tap_t *self, msgpack_slice_t path,
                                           uint64_t index);

// Errands move in memory when one is added or removed. A new one gets its number here.
dtkv_errand_t *dtkv_tap_add_errand (dtkv_taps_t *taps, dtkv_tap_t *self, dtkv_errand_t errand,
                                    msgpack_slice_t path);
dtkv_errand_t *dtkv_tap_find_errand (const dtkv_tap_t *self, uint32_t kind, uint32_t group,
                                     msgpack_slice_t path);
void dtkv_tap_remove_errand (dtkv_tap_t *self, dtkv_errand_t *errand);

// The unfinished errand with the lowest number above `after`, or else the first one; or NULL.
const dtkv_errand_t *dtkv_tap_next_errand (const dtkv_tap_t *self, uint64_t after);

// Drop all but the ANNOUNCE errands, and the tap itself if it has none.
void dtkv_tap_end (dtkv_taps_t *taps, dtkv_tap_t *self);

#endif // DTKV_TAPS_H
