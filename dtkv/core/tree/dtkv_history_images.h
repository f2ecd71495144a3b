// dtkv_history_images - the large images of a history, each stored once. For dtkv_history*.c only.
//
// What one event shows after a change is what the next event of the key shows before its change. Both
// events point to the same image. An image has two counts. `holders` counts the events in the history's
// own chunks, and decides whether the image counts towards the history's bound. `references` counts the
// events in all chunks that still exist, and decides when the image is freed: a mirror on another thread
// may be the last to release a chunk.

#ifndef DTKV_HISTORY_IMAGES_H
#define DTKV_HISTORY_IMAGES_H

#include <stddef.h>
#include <stdint.h>

typedef struct dtkv_large_image dtkv_large_image_t;

// A hash table of the images that have holders. All zero: empty.
typedef struct {
    dtkv_large_image_t **buckets; // Owned array of chains.
    size_t capacity;              // The number of buckets: a power of 2, or 0.
    // While the table grows, the chains of its former buckets are moved a few at a time.
    dtkv_large_image_t **former; // Owned; half of `capacity`. NULL: all have been moved.
    size_t moved;                // So many of the former buckets are empty.
    size_t count;                // The number of images.
    uint64_t bytes;              // The memory that the images take.
} dtkv_history_images_t;

// No image may have a holder any more (asserted).
void dtkv_history_images_deinit (dtkv_history_images_t *self);

// Return bytes that equal `image`, with one more holder and one more reference. They are copied unless the
// table has them for this path. The image has at least DTKV_IMAGE_LARGE_BYTES_COMPACT.
const uint8_t *dtkv_history_images_hold (dtkv_history_images_t *self, const uint8_t *path,
                                         size_t path_bytes, const uint8_t *image, size_t bytes);

// Take one holder from an image. Do this before releasing the reference that came with it.
void dtkv_history_images_let_go (dtkv_history_images_t *self, const uint8_t *image);

// Take one reference from an image. The last one frees it. Any thread.
void dtkv_history_image_release (const uint8_t *image);

// Assert the whole invariant. The events of the history point to images `holders` times.
void dtkv_history_images_check (const dtkv_history_images_t *self, uint64_t holders);

#endif // DTKV_HISTORY_IMAGES_H
