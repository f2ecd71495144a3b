#include "storage/snapshot/snapshot_image.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { FULL_BYTES = SNAPSHOT_CHUNK_HEADER_BYTES + SNAPSHOT_CHUNK_BYTES };

struct snapshot_image {
    uint64_t index;
    uint32_t salt;
    snapshot_trailer_t trailer; // Its `file_bytes` is 0 until the image is finished.
    dt_buffer_t *parts;         // Owned: the header, each chunk, and the trailer.
    size_t parts_count;
    dt_buffer_t chunk; // The one that is being filled.
};

// Takes the part over. Its spare capacity, which can be as large as the part, is given back.
static void s_append (snapshot_image_t *self, dt_buffer_t *part)
{
    part->data = dt_realloc (part->data, part->bytes);
    part->capacity = part->bytes;
    self->parts = dt_realloc (self->parts, (self->parts_count + 1) * sizeof *self->parts);
    self->parts[self->parts_count++] = *part;
    *part = (dt_buffer_t){0};
}

snapshot_image_t *snapshot_image_new (snapshot_header_t *header)
{
    snapshot_image_t *self = dt_zalloc (1, sizeof *self);
    dt_buffer_t part = {0};
    snapshot_header_encode (header, &part);
    s_append (self, &part);
    self->index = header->meta.index;
    self->salt = header->salt;
    self->trailer.header_crc = header->crc;
    return self;
}

void snapshot_image_destroy (snapshot_image_t **self_p)
{
    snapshot_image_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->parts_count; i++) {
        dt_buffer_deinit (&self->parts[i]);
    }
    dt_buffer_deinit (&self->chunk);
    free (self->parts);
    free (self);
}

static void s_seal_chunk (snapshot_image_t *self)
{
    snapshot_trailer_t *trailer = &self->trailer;
    const uint32_t bytes = (uint32_t) self->chunk.bytes - SNAPSHOT_CHUNK_HEADER_BYTES;
    snapshot_chunk_seal (self->chunk.data, self->salt, trailer->chunks++, bytes);
    trailer->content_digest = snapshot_digest_step (
        trailer->content_digest, self->chunk.data + SNAPSHOT_CHUNK_HEADER_BYTES, bytes);
    trailer->total_bytes += bytes;
    s_append (self, &self->chunk);
}

void snapshot_image_add (snapshot_image_t *self, const void *data, size_t bytes)
{
    static const uint8_t blank[SNAPSHOT_CHUNK_HEADER_BYTES];
    dt_assert (self->trailer.file_bytes == 0);
    for (size_t done = 0; done < bytes;) {
        if (self->chunk.bytes == 0) {
            dt_buffer_append (&self->chunk, blank, sizeof blank);
        }
        const size_t space = FULL_BYTES - self->chunk.bytes;
        const size_t run = bytes - done < space ? bytes - done : space;
        dt_buffer_append (&self->chunk, (const uint8_t *) data + done, run);
        done += run;
        if (self->chunk.bytes == FULL_BYTES) {
            s_seal_chunk (self);
        }
    }
}

void snapshot_image_finish (snapshot_image_t *self, uint64_t state_digest)
{
    dt_assert (self->trailer.file_bytes == 0);
    if (self->chunk.bytes > 0) {
        s_seal_chunk (self);
    }
    self->trailer.state_digest = state_digest;
    self->trailer.file_bytes = SNAPSHOT_TRAILER_BYTES;
    for (size_t i = 0; i < self->parts_count; i++) {
        self->trailer.file_bytes += self->parts[i].bytes;
    }
    uint8_t encoded[SNAPSHOT_TRAILER_BYTES];
    snapshot_trailer_encode (&self->trailer, self->salt, encoded);
    dt_buffer_t part = {0};
    dt_buffer_append (&part, encoded, sizeof encoded);
    s_append (self, &part);
}

uint64_t snapshot_image_index (const snapshot_image_t *self)
{
    return self->index;
}

uint64_t snapshot_image_bytes (const snapshot_image_t *self)
{
    return self->trailer.file_bytes;
}

size_t snapshot_image_read (const snapshot_image_t *self, uint64_t offset, void *data, size_t bytes)
{
    dt_assert (self->trailer.file_bytes > 0);
    size_t got = 0;
    for (size_t i = 0; i < self->parts_count && got < bytes; i++) {
        const dt_buffer_t *part = &self->parts[i];
        if (offset >= part->bytes) {
            offset -= part->bytes;
            continue;
        }
        const size_t left = part->bytes - (size_t) offset;
        const size_t run = left < bytes - got ? left : bytes - got;
        memcpy ((uint8_t *) data + got, part->data + offset, run);
        got += run;
        offset = 0;
    }
    return got;
}
