#include "dtkv/core/tree/dtkv_history_images.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum {
    BUCKETS_MIN = 64,
    // An image ends with its metadata, which tell the versions of a key apart. Only this end is hashed.
    HASHED_BYTES = 96,
    // Clients choose the paths, and so could make a chain long. An image that is not found is copied.
    PROBES_MAX = 16,
};

// Other threads use only `references` and `data`.
struct dtkv_large_image {
    dtkv_large_image_t *next;  // The next image in its bucket.
    dtkv_large_image_t **link; // The pointer that leads to this image.
    uint64_t hash;             // Of the path and of the image's end.
    uint32_t bytes;            // The size of `data`.
    uint32_t holders;          // It is in the table while this is above 0.
    atomic_uint references;    // Never less than `holders`.
    uint8_t data[];
};

static dtkv_large_image_t *s_image_of (const uint8_t *data)
{
    return (dtkv_large_image_t *) (data - offsetof (dtkv_large_image_t, data));
}

void dtkv_history_images_deinit (dtkv_history_images_t *self)
{
    dt_assert (self->count == 0);
    free (self->buckets);
    free (self->former);
    *self = (dtkv_history_images_t){0};
}

static dtkv_large_image_t **s_bucket (const dtkv_history_images_t *self, uint64_t hash)
{
    const size_t former = hash & (self->capacity / 2 - 1);
    return self->former && former >= self->moved ? &self->former[former]
                                                 : &self->buckets[hash & (self->capacity - 1)];
}

static void s_link (dtkv_history_images_t *self, dtkv_large_image_t *image)
{
    image->link = s_bucket (self, image->hash);
    image->next = *image->link;
    if (image->next) {
        image->next->link = &image->next;
    }
    *image->link = image;
}

// Make room for one more image. Moving millions of images at once would hold up the group, so each
// call moves one bucket. All are moved by the time the larger table is full.
static void s_grow (dtkv_history_images_t *self)
{
    if (!self->former && self->count == self->capacity) {
        self->former = self->buckets;
        self->moved = 0;
        self->capacity = self->capacity ? 2 * self->capacity : BUCKETS_MIN;
        self->buckets = dt_zalloc (self->capacity, sizeof (dtkv_large_image_t *));
    }
    if (!self->former) {
        return;
    }
    for (dtkv_large_image_t *image = self->former[self->moved++], *next; image; image = next) {
        next = image->next;
        s_link (self, image);
    }
    if (self->moved == self->capacity / 2) {
        free (self->former);
        self->former = NULL;
    }
}

static dtkv_large_image_t *s_find (const dtkv_history_images_t *self, uint64_t hash,
                                   const uint8_t *data, size_t bytes)
{
    dtkv_large_image_t *image = *s_bucket (self, hash);
    for (int probes = 0; image && probes < PROBES_MAX; image = image->next, probes++) {
        if (image->hash == hash && image->bytes == bytes &&
            memcmp (image->data, data, bytes) == 0) {
            return image;
        }
    }
    return NULL;
}

const uint8_t *dtkv_history_images_hold (dtkv_history_images_t *self, const uint8_t *path,
                                         size_t path_bytes, const uint8_t *image, size_t bytes)
{
    dt_assert (bytes >= HASHED_BYTES);
    s_grow (self);
    const uint64_t hash =
        dt_hash64 (image + bytes - HASHED_BYTES, HASHED_BYTES, dt_hash64 (path, path_bytes, 0));
    dtkv_large_image_t *held = s_find (self, hash, image, bytes);
    if (held) {
        held->holders++;
        atomic_fetch_add_explicit (&held->references, 1, memory_order_relaxed);
        return held->data;
    }
    held = dt_malloc (sizeof *held + bytes);
    *held = (dtkv_large_image_t){
        .hash = hash, .bytes = (uint32_t) bytes, .holders = 1, .references = 1};
    memcpy (held->data, image, bytes);
    s_link (self, held);
    self->count++;
    self->bytes += sizeof *held + bytes;
    return held->data;
}

void dtkv_history_images_let_go (dtkv_history_images_t *self, const uint8_t *image)
{
    dtkv_large_image_t *held = s_image_of (image);
    dt_assert (held->holders > 0);
    if (--held->holders > 0) {
        return;
    }
    *held->link = held->next;
    if (held->next) {
        held->next->link = held->link;
    }
    self->count--;
    self->bytes -= sizeof *held + held->bytes;
}

void dtkv_history_image_release (const uint8_t *image)
{
    dtkv_large_image_t *held = s_image_of (image);
    if (atomic_fetch_sub_explicit (&held->references, 1, memory_order_acq_rel) == 1) {
        free (held);
    }
}

void dtkv_history_images_check (const dtkv_history_images_t *self, uint64_t holders)
{
    size_t count = 0;
    uint64_t bytes = 0;
    const size_t unmoved = self->former ? self->capacity / 2 - self->moved : 0;
    dt_assert (self->count <= self->capacity);
    for (size_t i = 0; i < self->capacity + unmoved; i++) {
        dtkv_large_image_t **bucket = i < self->capacity
                                          ? &self->buckets[i]
                                          : &self->former[self->moved + i - self->capacity];
        for (const dtkv_large_image_t *image = *bucket; image; image = image->next) {
            dt_assert (s_bucket (self, image->hash) == bucket);
            dt_assert (*image->link == image);
            dt_assert (image->holders > 0);
            holders -= image->holders;
            bytes += sizeof *image + image->bytes;
            count++;
        }
    }
    dt_assert (holders == 0);
    dt_assert (count == self->count);
    dt_assert (bytes == self->bytes);
}
