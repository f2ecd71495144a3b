// snapshot_image - the bytes of a snapshot file (snapshot_file.h), in memory.
//
// A node whose disk has no space for a snapshot builds one of these for a backup. It never replaces a
// log. Pure. It grows a chunk at a time, so no step copies the whole.

#ifndef SNAPSHOT_IMAGE_H
#define SNAPSHOT_IMAGE_H

#include "storage/snapshot/snapshot_file.h"

typedef struct snapshot_image snapshot_image_t;

// Begin an image. The header needs its identity, meta, created_ms and salt, and is not kept.
snapshot_image_t *snapshot_image_new (snapshot_header_t *header);

// Accepts a NULL image.
void snapshot_image_destroy (snapshot_image_t **self_p);

// Add the next bytes of the content, in any pieces.
void snapshot_image_add (snapshot_image_t *self, const void *data, size_t bytes);

// End the content, with the state machine's digest.
void snapshot_image_finish (snapshot_image_t *self, uint64_t state_digest);

// The last entry that it contains.
uint64_t snapshot_image_index (const snapshot_image_t *self);

// The size of the file, once it is finished.
uint64_t snapshot_image_bytes (const snapshot_image_t *self);

// Copy bytes of the finished file. Returns how many there were, which is fewer only at its end.
size_t snapshot_image_read (const snapshot_image_t *self, uint64_t offset, void *data,
                            size_t bytes);

#endif // SNAPSHOT_IMAGE_H
