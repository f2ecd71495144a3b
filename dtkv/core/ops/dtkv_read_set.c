#include "dtkv/core/ops/dtkv_read_set.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "transport/protocol/protocol_operation.h"

// What is read at a path. An overwrite replaces a value and leaves its kind as it was. Every other event
// changes the shape of the tree.
enum {
    NODE = 1,             // Any event of the node itself.
    CHILD_SHAPE = 2,      // The shape among its children, which its metadata counts.
    CHILD_VALUES = 4,     // Overwrites of its children.
    GRANDCHILD_SHAPE = 8, // A list shows the metadata of subdirectories.
    SUBTREE_SHAPE = 16,   // The shape at any depth below it.
    SUBTREE_VALUES = 32,  // Overwrites at any depth below it.
    READS_MASK = 63,
};

enum { CAPACITY_MIN = 16 };

// Hashes are chained through the segments of a path, so one pass gives those of all its ancestors.
// Moves *at_p to the next segment, or to `bytes`.
static uint64_t s_hash_segment (uint64_t hash, const uint8_t *path, size_t bytes, size_t *at_p)
{
    const uint8_t *name = path + *at_p;
    const uint8_t *dot = memchr (name, '.', bytes - *at_p);
    const size_t name_bytes = dot ? (size_t) (dot - name) : bytes - *at_p;
    *at_p += name_bytes + (dot != NULL);
    return dt_hash64 (name, name_bytes, hash);
}

// The slot of a hash, or the free one where it belongs.
static uint64_t *s_find (const dtkv_read_set_t *self, uint64_t hash)
{
    const uint64_t key = hash & ~(uint64_t) READS_MASK;
    for (uint64_t i = key >> 32;; i++) {
        uint64_t *slot = &self->slots[i & (self->capacity - 1)];
        if (*slot == 0 || (*slot & ~(uint64_t) READS_MASK) == key) {
            return slot;
        }
    }
}

static void s_grow (dtkv_read_set_t *self)
{
    const dtkv_read_set_t old = *self;
    self->capacity = old.capacity ? 4 * old.capacity : CAPACITY_MIN;
    self->slots = dt_zalloc (self->capacity, sizeof *self->slots);
    for (uint64_t i = 0; i < old.capacity; i++) {
        if (old.slots[i] != 0) {
            *s_find (self, old.slots[i]) = old.slots[i];
        }
    }
    free (old.slots);
}

static uint64_t s_reads_of (const dtkv_place_t *place)
{
    const uint32_t without_values = PROTOCOL_FLAG_KEYS_ONLY | PROTOCOL_FLAG_COUNT_ONLY;
    const bool has_values = !(place->flags & without_values);
    switch (place->operation) {
    case PROTOCOL_GET:
    case PROTOCOL_BATCH_GET:
        return NODE | CHILD_SHAPE;
    case PROTOCOL_TRANSACTION: // A condition, which may be on a range or on the holders of a lock.
        return NODE | CHILD_SHAPE | CHILD_VALUES;
    case PROTOCOL_RANGE_LIST:
        return NODE | CHILD_SHAPE | (has_values ? CHILD_VALUES | GRANDCHILD_SHAPE : 0);
    case PROTOCOL_LIST: {
        const bool shows_values = has_values && !(place->flags & PROTOCOL_FLAG_DIRECTORIES_ONLY);
        if (place->flags & PROTOCOL_FLAG_RECURSIVE) {
            return NODE | SUBTREE_SHAPE | (shows_values ? SUBTREE_VALUES : 0);
        }
        return NODE | CHILD_SHAPE | (has_values ? GRANDCHILD_SHAPE : 0) |
               (shows_values ? CHILD_VALUES : 0);
    }
    default:
        return READS_MASK;
    }
}

static void s_add (void *context, const dtkv_place_t *place)
{
    dtkv_read_set_t *self = context;
    if (2 * (self->count + 1) >= self->capacity) {
        s_grow (self);
    }
    uint64_t hash = self->seed;
    for (size_t at = 0; at < place->path.bytes;) {
        hash = s_hash_segment (hash, place->path.data, place->path.bytes, &at);
    }
    uint64_t *slot = s_find (self, hash);
    self->count += *slot == 0;
    *slot |= (hash & ~(uint64_t) READS_MASK) | s_reads_of (place);
}

void dtkv_read_set_init (dtkv_read_set_t *self, uint16_t operation, const dtkv_request_t *request,
                         const dtkv_limits_t *limits, uint64_t seed)
{
    *self = (dtkv_read_set_t){.seed = seed};
    s_grow (self);
    dtkv_visit (operation, request, limits, s_add, self);
}

void dtkv_read_set_deinit (dtkv_read_set_t *self)
{
    free (self->slots);
    *self = (dtkv_read_set_t){0};
}

static bool s_is_overwrite (const dtkv_event_t *event)
{
    if (event->before_bytes == 0 || event->after_bytes == 0) {
        return false;
    }
    const uint32_t flags = dtkv_image_flags (dtkv_event_before (event), event->before_bytes) |
                           dtkv_image_flags (dtkv_event_after (event), event->after_bytes);
    return !(flags & (DTKV_NODE_DIRECTORY | DTKV_NODE_MOUNT));
}

bool dtkv_read_set_is_hit (const dtkv_read_set_t *self, const dtkv_event_t *event)
{
    // What is read at the event's node, its parent, its grandparent, and at any of its ancestors.
    uint64_t hash = self->seed;
    uint64_t node = *s_find (self, hash), parent = 0, grandparent = 0, ancestors = 0;
    for (size_t at = 0; at < event->path_bytes;) {
        ancestors |= node;
        grandparent = parent;
        parent = node;
        hash = s_hash_segment (hash, event->path, event->path_bytes, &at);
        node = *s_find (self, hash);
    }
    if ((node & NODE) || (parent & CHILD_VALUES) || (ancestors & SUBTREE_VALUES)) {
        return true;
    }
    return ((parent & CHILD_SHAPE) || (grandparent & GRANDCHILD_SHAPE) ||
            (ancestors & SUBTREE_SHAPE)) &&
           !s_is_overwrite (event);
}
