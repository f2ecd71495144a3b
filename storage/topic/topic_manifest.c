#include "storage/topic/topic_manifest.h"

#include "base/dt_error.h"
#include "storage/storage_bytes.h"

enum { FILE_BYTES = 24 };

static const char s_magic[8] = {'D', 'T', 'T', 'O', 'P', 'I', 'C', 'S'};

void topic_manifest_write_head (uint64_t count, dt_buffer_t *out)
{
    dt_buffer_append (out, s_magic, sizeof s_magic);
    bytes_put_u64 (dt_buffer_reserve (out, 8), count);
    out->bytes += 8;
}

void topic_manifest_write_file (const topic_extent_t *file, dt_buffer_t *out)
{
    uint8_t *to = dt_buffer_reserve (out, FILE_BYTES);
    bytes_put_u64 (to, file->id.topic);
    bytes_put_u64 (to + 8, file->id.first);
    bytes_put_u32 (to + 16, file->blocks);
    bytes_put_u32 (to + 20, file->checksum);
    out->bytes += FILE_BYTES;
}

int64_t topic_manifest_end (const uint8_t *head)
{
    if (memcmp (head + TOPIC_MANIFEST_AT, s_magic, sizeof s_magic) != 0) {
        return 0;
    }
    const uint64_t count = bytes_get_u64 (head + TOPIC_MANIFEST_AT + sizeof s_magic);
    return count > TOPIC_MANIFEST_FILES_MAX
               ? DT_ERR_CORRUPT
               : TOPIC_MANIFEST_HEAD_BYTES + (int64_t) count * FILE_BYTES;
}

void topic_manifest_deinit (topic_manifest_t *self)
{
    dt_buffer_deinit (&self->bytes);
    *self = (topic_manifest_t){0};
}

topic_extent_t topic_manifest_at (const topic_manifest_t *self, size_t position)
{
    const uint8_t *from = self->bytes.data + TOPIC_MANIFEST_HEAD_BYTES + position * FILE_BYTES;
    return (topic_extent_t){{bytes_get_u64 (from), bytes_get_u64 (from + 8)},
                            bytes_get_u32 (from + 16),
                            bytes_get_u32 (from + 20)};
}

// Take bytes until there are `wanted` in all. Returns how many were taken.
static size_t s_fill (topic_manifest_t *self, size_t wanted, const uint8_t *data, size_t bytes)
{
    const size_t missing = wanted > self->bytes.bytes ? wanted - self->bytes.bytes : 0;
    const size_t taken = missing < bytes ? missing : bytes;
    dt_buffer_append (&self->bytes, data, taken);
    return taken;
}

int topic_manifest_feed (topic_manifest_t *self, const uint8_t *data, size_t bytes)
{
    if (self->is_complete || bytes == 0) {
        return 0;
    }
    const size_t taken = s_fill (self, TOPIC_MANIFEST_HEAD_BYTES, data, bytes);
    if (self->bytes.bytes < TOPIC_MANIFEST_HEAD_BYTES) {
        return 0;
    }
    const int64_t end = topic_manifest_end (self->bytes.data);
    if (end < 0) {
        return (int) end;
    }
    (void) s_fill (self, (size_t) end, data + taken, bytes - taken);
    if (self->bytes.bytes < (size_t) end) {
        return 0;
    }
    const size_t count = (self->bytes.bytes - TOPIC_MANIFEST_HEAD_BYTES) / FILE_BYTES;
    for (size_t i = 0; i < count; i++) {
        const uint32_t blocks = topic_manifest_at (self, i).blocks;
        if (blocks == 0 || blocks > TOPIC_FILE_BLOCKS_MAX) {
            return DT_ERR_CORRUPT;
        }
    }
    self->count = count;
    self->is_complete = true;
    return 0;
}
