// dtkv_history - the last changes of a store, bounded by bytes: what watches read, and reads of the
// past.
//
// One event for each node an entry changed, in the order of the changes: where, what was there
// before, what is there now. Nodes are kept as the protocol shows them with META (an image), so an
// event that goes to many watchers is packed once. Events have positions, counted up from 0; those
// of entries that were pushed out of the bounds go many whole entries at a time. Local to a node:
// not part of the replicated state, of snapshots or of the digest.
//
// A large image is stored once, though two events show it (dtkv_history_images.h).
//
// The events of a large removal get their positions at once, but are recorded later (docs/design/store.md). This
// backlog is invisible to readers, because dtkv_history_at records what it is asked for.

#ifndef DTKV_HISTORY_H
#define DTKV_HISTORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "dtkv/core/tree/dtkv_gap.h"
#include "dtkv/core/tree/dtkv_history_images.h"
#include "dtkv/core/tree/dtkv_order.h"
#include "dtkv/core/tree/dtkv_renames.h"
#include "transport/protocol/msgpack_cursor.h"

struct dtkv_node;
struct raft_pacer;

typedef enum {
    DTKV_EVENT_PUT = 1,
    DTKV_EVENT_REMOVE = 2,
} dtkv_event_kind_t;

// An event has a pointer in the place of an image of at least this size. Sharing an image takes time,
// so only a compact history uses the lower limit. Below that one, sharing would save little memory.
enum { DTKV_IMAGE_LARGE_BYTES = 2048, DTKV_IMAGE_LARGE_BYTES_COMPACT = 256 };

// One change of one node. Path and images follow it; use dtkv_event_before and dtkv_event_after.
typedef struct {
    uint64_t index;        // entry
    uint64_t position;     // among all events
    const uint8_t *path;   //
    uint32_t path_bytes;   //
    uint32_t before_bytes; // image before; 0: there was no such node
    uint32_t after_bytes;  // image now; 0: it was removed
    uint16_t kind;         // dtkv_event_kind_t
    bool is_compact;       // The history was compact when it recorded this event.
    bool has_tie;          // The images are followed by a uint32_t, and a tie of that size.
} dtkv_event_t;

typedef struct dtkv_history_chunk dtkv_history_chunk_t;

// Memory for the histories of one node, on whatever threads they are: each that is not small may
// use an equal part, of its own bytes_max if that is more. One that changes no more keeps what it
// has, though its part has become smaller.
typedef struct {
    uint64_t bytes_max;  // of all of them
    atomic_uint sharers; // that have more than half of DTKV_HISTORY_PART_MIN, or rest
} dtkv_history_share_t;

enum { DTKV_HISTORY_PART_MIN = 64 * 1024 }; // of a share: a history is never bounded to less by it

// Values that one entry has removed from a directory.
typedef struct {
    const dtkv_order_t *values;      // A cut. Borrowed, and unchanged until the backlog ends.
    uint64_t index;                  // The entry.
    struct raft_pacer *const *pacer; // A reader that needs their events is charged here.
    uint64_t spare_bytes; // Later events may take this much before the backlog has to end.
} dtkv_removed_t;

// Events that have positions, but are not recorded yet. All zero: there are none.
typedef struct {
    uint64_t next;                // The position of the first one.
    uint64_t count;               // How many are left.
    dtkv_removed_t removed;       // What they are about.
    dtkv_position_t at;           // Where the search for its value begins.
    dt_buffer_t path;             // The directory's path, with the dot that follows it.
    dtkv_history_chunk_t *origin; // It has the removal's first event. No mirror has a later chunk.
    dtkv_history_chunk_t *chunk;  // It has the event before `next`.
} dtkv_backlog_t;

typedef struct {
    uint64_t bytes_max;           // 0: nothing is kept
    dtkv_history_share_t *share;  // borrowed, a second bound; NULL: there is none
    struct dtkv_focus *focus;     // Borrowed: it says what is recorded. NULL: everything is.
    bool shares;                  // it is counted there
    bool rests;                   // nothing is recorded
    bool is_compact;              // It shares smaller images too. This may change between events.
    const dtkv_event_t **events;  // owned ring of pointers into chunks, by position modulo capacity
    uint64_t capacity;            // power of 2, or 0
    uint64_t first;               // position of the oldest event kept
    uint64_t next;                // position of the next event
    uint64_t floor;               // index of the last entry that is not kept whole
    uint64_t forgotten;           // up to which entry nobody may ask
    uint64_t gap_index;           // The last entry that left a gap,
    dtkv_gap_t gap;               // and that gap. A mirror does not have it.
    uint64_t tied_index;          // The last entry that has a tie; 0: none has.
    uint64_t unmounted_index;     // No later entry has ended a mount point. Not in a mirror.
    dt_buffer_t of_mounts;        // The positions of the events of mount points. Not in a mirror.
    dtkv_renames_t renames;       // Not in a mirror.
    uint64_t gaps;                // How many entries have left one.
    dtkv_history_chunk_t *oldest; // owned list of chunks
    dtkv_history_chunk_t *newest;
    dtkv_history_images_t images; // The large images of the events in those chunks.
    uint64_t chunks_made;         // The serial number of the next chunk.
    size_t chunk_bytes;           // of all chunks
    dt_buffer_t record;           // the event being recorded, with what follows it
    uint32_t path_bytes;          // of it
    uint32_t before_bytes;        //
    bool recording;               //
    dtkv_backlog_t backlog;       // A mirror has none.
    uint64_t deferred_bytes; // The sum of dtkv_history_end for the last deferred removal so far.
} dtkv_history_t;

// An empty history of all that comes. A share must outlive it.
void dtkv_history_init (dtkv_history_t *self, uint64_t bytes_max, dtkv_history_share_t *share);
void dtkv_history_deinit (dtkv_history_t *self);

// Record a change in two steps. Begin, before it: the node as it is (NULL: none). End: the node as
// it is now (NULL: it is removed). End returns how much of dtkv_history_bytes the event needs,
// including an image that it shares with an earlier event.
void dtkv_history_begin (dtkv_history_t *self, const uint8_t *path, size_t path_bytes,
                         const struct dtkv_node *before);
size_t dtkv_history_end (dtkv_history_t *self, uint64_t index, const struct dtkv_node *after);

// Record a change from its images, as an earlier history had them. They are copied.
void dtkv_history_add (dtkv_history_t *self, uint64_t index, msgpack_slice_t path,
                       msgpack_slice_t before, msgpack_slice_t after);

// Add the removal of at least three values of the directory at `path`. All but the first and the last
// become the backlog, which must be empty.
void dtkv_history_defer (dtkv_history_t *self, msgpack_slice_t path, const dtkv_removed_t *removed);

// Record at most `budget` events of the backlog, which must not be empty. A large value counts as several.
// Returns what is left of the budget. This does not keep the bounds.
uint64_t dtkv_history_catch_up (dtkv_history_t *self, uint64_t budget);

// Record the backlog at least up to a position, and charge its pacer. No reader can see a difference.
void dtkv_history_catch_up_to (const dtkv_history_t *self, uint64_t position);

static inline bool dtkv_history_is_deferred (const dtkv_history_t *self, uint64_t position)
{
    return position - self->backlog.next < self->backlog.count;
}

// Keep a copy of a tie (dtkv_tie.h) with the last event, if that belongs to this entry. Call it before
// anybody has been told of the entry's events.
void dtkv_history_tie (dtkv_history_t *self, uint64_t index, msgpack_slice_t tie);

// The tie of an entry, or of its last event. It is empty if there is none.
msgpack_slice_t dtkv_history_tie_of (const dtkv_history_t *self, uint64_t index);
msgpack_slice_t dtkv_event_tie (const dtkv_event_t *self);

// Some events of an entry were not recorded. Nobody may ask for what was before it any more, but watches
// that the gap does not concern still get their events. Takes the contents of `gap`.
void dtkv_history_leave_gap (dtkv_history_t *self, uint64_t index, dtkv_gap_t *gap);

// Forget the last events, and free their memory. They are at least one, and all of the current entry.
void dtkv_history_drop_last (dtkv_history_t *self, uint64_t events);

// Forget all up to an entry, and have nothing recorded from then on, or something again. One that
// rests keeps its part of the share: if others got it, they would seem to have room, and all of
// them would begin again.
void dtkv_history_rest (dtkv_history_t *self, bool rests, uint64_t floor);

// Nobody may ask for what was before an entry any more. Watches that have events from before still
// to send do that: they go when there is no room for them.
void dtkv_history_forget (dtkv_history_t *self, uint64_t index);

// Drop the events up to an entry. There must be no backlog.
void dtkv_history_drop (dtkv_history_t *self, uint64_t index);

// Keep the bounds. Only between entries.
void dtkv_history_trim (dtkv_history_t *self);

// Position of the first event of an entry above `index`; next if there is none.
uint64_t dtkv_history_find (const dtkv_history_t *self, uint64_t index);

// How much it may use now: bytes_max or its part of the share, whichever is less.
uint64_t dtkv_history_bound (const dtkv_history_t *self);

// What is used of it.
uint64_t dtkv_history_bytes (const dtkv_history_t *self);

// Assert the whole invariant.
void dtkv_history_check (const dtkv_history_t *self);

// The history has all events of the entries after this index.
static inline uint64_t dtkv_history_complete_after (const dtkv_history_t *self)
{
    return self->floor > self->gap_index ? self->floor : self->gap_index;
}

// The oldest index at which one may ask what was.
static inline uint64_t dtkv_history_oldest (const dtkv_history_t *self)
{
    const uint64_t complete = dtkv_history_complete_after (self);
    return complete > self->forgotten ? complete : self->forgotten;
}

// The oldest index behind which a watch may begin: the changes of the entry up to which all was
// forgotten are not older than it.
static inline uint64_t dtkv_history_oldest_watch (const dtkv_history_t *self)
{
    const uint64_t complete = dtkv_history_complete_after (self);
    return complete >= self->forgotten ? complete : self->forgotten - 1;
}

// The event at a position from first to next - 1.
static inline const dtkv_event_t *dtkv_history_at (const dtkv_history_t *self, uint64_t position)
{
    if (__builtin_expect (dtkv_history_is_deferred (self, position), 0)) {
        dtkv_history_catch_up_to (self, position);
    }
    return self->events[position & (self->capacity - 1)];
}

// Whether an image of this size is stored outside its event.
static inline bool dtkv_image_is_large (size_t image_bytes, bool is_compact)
{
    return image_bytes >= (is_compact ? DTKV_IMAGE_LARGE_BYTES_COMPACT : DTKV_IMAGE_LARGE_BYTES);
}

// How many bytes an event has in the place of an image.
static inline size_t dtkv_image_place_bytes (uint32_t image_bytes, bool is_compact)
{
    return dtkv_image_is_large (image_bytes, is_compact) ? sizeof (const uint8_t *) : image_bytes;
}

// The image that such a place stands for.
static inline const uint8_t *dtkv_image_at (const uint8_t *place, uint32_t image_bytes,
                                            bool is_compact)
{
    const uint8_t *image = place;
    if (dtkv_image_is_large (image_bytes, is_compact)) {
        memcpy (&image, place, sizeof image);
    }
    return image;
}

// The images of an event are valid as long as the event. They need not be next to each other.
static inline const uint8_t *dtkv_event_before (const dtkv_event_t *self)
{
    return dtkv_image_at (self->path + self->path_bytes, self->before_bytes, self->is_compact);
}

static inline const uint8_t *dtkv_event_after (const dtkv_event_t *self)
{
    const size_t before_bytes = dtkv_image_place_bytes (self->before_bytes, self->is_compact);
    return dtkv_image_at (self->path + self->path_bytes + before_bytes, self->after_bytes,
                          self->is_compact);
}

// The size of those images of an event that are large.
static inline size_t dtkv_event_large_bytes (const dtkv_event_t *self)
{
    const uint32_t before = self->before_bytes, after = self->after_bytes;
    return (size_t) (dtkv_image_is_large (before, self->is_compact) ? before : 0) +
           (dtkv_image_is_large (after, self->is_compact) ? after : 0);
}

// Append an image as a reply or push shows it: without its value (nil instead), without its meta.
// No bytes: nil.
void dtkv_image_write (dt_buffer_t *out, const uint8_t *image, size_t bytes, bool with_value,
                       bool with_meta);

// Whether stored bytes are empty, or are [flags, value or nil, meta], which the readers of images assert.
bool dtkv_image_is_sound (msgpack_slice_t image);

// The modify index an image shows.
uint64_t dtkv_image_modify_index (const uint8_t *image, size_t bytes);

// The modify time that an image shows.
uint64_t dtkv_image_modify_ms (const uint8_t *image, size_t bytes);

// The node-flags an image shows.
uint32_t dtkv_image_flags (const uint8_t *image, size_t bytes);

// The group that the image of a mount point leads to; 0 for any other image, or for none.
uint32_t dtkv_image_group (const uint8_t *image, size_t bytes);

static inline msgpack_slice_t dtkv_event_path (const dtkv_event_t *self)
{
    return (msgpack_slice_t){self->path, self->path_bytes};
}

// Whether there is a mount point before or after the event.
bool dtkv_event_is_of_mount (const dtkv_event_t *self);

// Walk through those events, oldest first. `*at` begins as 0. Returns NULL after the last one.
const dtkv_event_t *dtkv_history_next_of_mount (const dtkv_history_t *self, size_t *at);

// The group of the mount point that an unmount or a removal has ended with this event; otherwise 0.
static inline uint32_t dtkv_event_unmounted_group (const dtkv_event_t *self)
{
    return self->after_bytes ? 0 : dtkv_image_group (dtkv_event_before (self), self->before_bytes);
}

// The first such event at or above a path, after an index; or NULL.
const dtkv_event_t *dtkv_history_next_unmount (const dtkv_history_t *self, msgpack_slice_t path,
                                               uint64_t index);

// When it happened, or 0. Only a put says that: a removal leaves no key, and a moved key keeps its time.
uint64_t dtkv_event_time_ms (const dtkv_event_t *self);

#endif // DTKV_HISTORY_H
