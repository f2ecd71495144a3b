#include "storage/topic/topic_check.h"

#include <string.h>

#include "base/dt_assert.h"
#include "storage/storage_bytes.h"
#include "storage/topic/topic_file.h"

// Padding would be counted as messages, but no block follows a padded one.
static uint64_t s_first_unfinished (const uint8_t *block)
{
    const topic_block_header_t header = topic_block_header (block);
    uint64_t offset = header.offset;
    uint64_t at = header.skip;
    for (; at + TOPIC_MESSAGE_HEADER_BYTES <= TOPIC_BLOCK_PAYLOAD_BYTES; offset++) {
        at += (uint64_t) TOPIC_MESSAGE_HEADER_BYTES +
              bytes_get_u32 (block + TOPIC_BLOCK_HEADER_BYTES + at);
    }
    return offset - (at > TOPIC_BLOCK_PAYLOAD_BYTES);
}

static void s_end_run (topic_check_t *self, uint64_t end_offset)
{
    const uint32_t first = self->is_foreign ? 0 : self->blocks - self->bad_blocks;
    if (self->bad_blocks > 0 && self->on_damage) {
        const uint64_t offset = first > 0 ? self->offset : self->file.id.first;
        self->on_damage (self->context,
                         (topic_damage_t){first, self->blocks - 1, offset, end_offset});
    }
    self->bad_blocks = 0;
}

bool topic_check_next (topic_check_t *self, const uint8_t *block)
{
    dt_assert (self->blocks < self->file.blocks);
    const topic_block_header_t header = topic_block_header (block);
    const bool is_last = self->blocks + 1 == self->file.blocks;
    const bool is_sound = topic_block_is_sound (block, self->file.id, self->blocks);
    if (is_sound && ((self->bad_blocks == 0 && header.previous != self->checksum) ||
                     (is_last && header.checksum != self->file.checksum))) {
        self->is_foreign = true;
    }
    const bool is_good = is_sound && !self->is_foreign;
    if (is_good) {
        s_end_run (self, header.offset);
        self->checksum = header.checksum;
        self->offset = s_first_unfinished (block);
    }
    self->bad_blocks += !is_good;
    self->blocks++;
    if (is_last) {
        s_end_run (self, 0);
    }
    return is_good;
}

// The path is cut instead of extended with "..", because `snapshots` may be a link to another disk.
void topic_check_directory_of (const char *snapshot_path, dt_buffer_t *out)
{
    static const char parent[] = "snapshots";
    const char *slash = strrchr (snapshot_path, '/');
    if (!slash || (size_t) (slash - snapshot_path) < strlen (parent)) {
        return;
    }
    const char *name = slash - strlen (parent);
    if (strncmp (name, parent, strlen (parent)) == 0 &&
        (name == snapshot_path || name[-1] == '/')) {
        dt_buffer_append (out, snapshot_path, (size_t) (name - snapshot_path));
        dt_buffer_append (out, TOPIC_DIRECTORY, sizeof TOPIC_DIRECTORY);
    }
}
