#include "storage/topic/topic_scan.h"

#include "base/dt_error.h"
#include "storage/storage_bytes.h"

bool topic_scan_may_start_at (const uint8_t *block, topic_target_t target)
{
    const topic_block_header_t header = topic_block_header (block);
    return header.offset <= target.offset || header.time_ms < target.time_ms;
}

// The first sound block from *number on and before `end`; NULL if there is none.
static const uint8_t *s_next_sound (topic_scan_t *self, uint32_t *number, uint32_t end)
{
    self->block = NULL;
    for (const uint32_t first = *number; *number < end; ++*number) {
        const uint8_t *block =
            self->load (self->context, *number, *number > first || *number == self->guess);
        if (block) {
            return block;
        }
    }
    return NULL;
}

// Two sound blocks that are not chained come from different histories, as after a restore.
static bool s_enter (topic_scan_t *self, uint64_t number)
{
    if (self->block && number == self->number) {
        return true;
    }
    const bool follows = self->block && number == self->number + 1;
    const uint32_t previous = follows ? topic_block_header (self->block).checksum : 0;
    self->number = number < self->blocks ? (uint32_t) number : self->blocks;
    self->block = number < self->blocks ? self->load (self->context, self->number, true) : NULL;
    if (self->block && follows && topic_block_header (self->block).previous != previous) {
        self->block = NULL;
    }
    return self->block != NULL;
}

static bool s_read (topic_scan_t *self, uint8_t *to, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        if (!s_enter (self, self->position / TOPIC_BLOCK_PAYLOAD_BYTES)) {
            return false;
        }
        const size_t at = self->position % TOPIC_BLOCK_PAYLOAD_BYTES;
        const size_t left = TOPIC_BLOCK_PAYLOAD_BYTES - at;
        const size_t part = bytes - done < left ? bytes - done : left;
        memcpy (to + done, self->block + TOPIC_BLOCK_HEADER_BYTES + at, part);
        self->position += part;
        done += part;
    }
    return true;
}

static int s_read_header (topic_scan_t *self)
{
    uint8_t header[TOPIC_MESSAGE_HEADER_BYTES];
    if (self->offset >= self->end) {
        return DT_ERR_NOT_FOUND;
    }
    if (!s_read (self, header, sizeof header)) {
        return DT_ERR_CORRUPT;
    }
    self->bytes = bytes_get_u32 (header);
    self->time_ms = bytes_get_u64 (header + 4);
    return self->bytes <= TOPIC_MESSAGE_BYTES_MAX ? 0 : DT_ERR_CORRUPT;
}

int topic_scan_seek (topic_scan_t *self, topic_target_t target, uint32_t from)
{
    self->position = 0;
    self->offset = self->first;
    for (uint32_t low = from, high = self->blocks; low < high;) {
        // The guess is tried first, and then the block after it.
        const uint32_t guess = self->guess + (low == self->guess + 1);
        const bool guesses = self->guess > 0 && low <= guess && guess < high;
        const uint32_t middle = guesses ? guess : low + (high - low) / 2;
        uint32_t number = middle;
        const uint8_t *block = s_next_sound (self, &number, high);
        if (block && topic_scan_may_start_at (block, target)) {
            const topic_block_header_t header = topic_block_header (block);
            self->position = (uint64_t) number * TOPIC_BLOCK_PAYLOAD_BYTES + header.skip;
            self->offset = header.offset;
            low = number + 1;
        } else {
            high = middle;
        }
    }
    int rc = s_read_header (self);
    while (rc == 0 && (self->offset < target.offset || self->time_ms < target.time_ms)) {
        self->position += self->bytes;
        rc = topic_scan_next (self);
    }
    return rc;
}

int topic_scan_copy (topic_scan_t *self, dt_buffer_t *out)
{
    if (!s_read (self, dt_buffer_reserve (out, self->bytes), self->bytes)) {
        return DT_ERR_CORRUPT;
    }
    out->bytes += self->bytes;
    return 0;
}

int topic_scan_next (topic_scan_t *self)
{
    self->offset++;
    return s_read_header (self);
}

uint64_t topic_scan_end_of_damage (topic_scan_t *self)
{
    uint32_t number = self->number + 1;
    const uint8_t *block = s_next_sound (self, &number, self->blocks);
    return block ? topic_block_header (block).offset : self->end;
}
