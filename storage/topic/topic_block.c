#include "storage/topic/topic_block.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_crc32c.h"
#include "base/dt_memory.h"
#include "storage/storage_bytes.h"

enum { PREVIOUS_AT = 4, OFFSET_AT = 8, TIME_AT = 16, SKIP_AT = 24, VERSION_AT = 28 };

int topic_file_id_compare (topic_file_id_t a, topic_file_id_t b)
{
    if (a.topic != b.topic) {
        return a.topic < b.topic ? -1 : 1;
    }
    return (a.first > b.first) - (a.first < b.first);
}

topic_block_header_t topic_block_header (const uint8_t *block)
{
    return (topic_block_header_t){
        .checksum = bytes_get_u32 (block),
        .previous = bytes_get_u32 (block + PREVIOUS_AT),
        .offset = bytes_get_u64 (block + OFFSET_AT),
        .time_ms = bytes_get_u64 (block + TIME_AT),
        .skip = bytes_get_u32 (block + SKIP_AT),
    };
}

static uint32_t s_sum_header (uint32_t checksum, const uint8_t *block)
{
    return dt_crc32c (checksum, block + PREVIOUS_AT, TOPIC_BLOCK_HEADER_BYTES - PREVIOUS_AT);
}

static uint32_t s_sum_place (uint32_t checksum, topic_file_id_t file, uint32_t number)
{
    uint8_t place[20];
    bytes_put_u64 (place, file.topic);
    bytes_put_u64 (place + 8, file.first);
    bytes_put_u32 (place + 16, number);
    return dt_crc32c (checksum, place, sizeof place);
}

bool topic_block_is_sound (const uint8_t *block, topic_file_id_t file, uint32_t number)
{
    if (bytes_get_u32 (block + VERSION_AT) != TOPIC_FILE_VERSION) {
        return false;
    }
    const uint32_t payload =
        dt_crc32c (0, block + TOPIC_BLOCK_HEADER_BYTES, TOPIC_BLOCK_PAYLOAD_BYTES);
    return bytes_get_u32 (block) == s_sum_place (s_sum_header (payload, block), file, number);
}

uint32_t topic_tail_checksum (topic_tail_t *self)
{
    if (!self->block) {
        return 0;
    }
    const uint8_t *payload = self->block + TOPIC_BLOCK_HEADER_BYTES;
    self->checksum = dt_crc32c (self->checksum, payload + self->summed, self->used - self->summed);
    self->summed = self->used;
    return s_sum_header (self->checksum, self->block);
}

bool topic_tail_init (topic_tail_t *self, const uint8_t *data, size_t bytes)
{
    *self = (topic_tail_t){0};
    if (bytes <= TOPIC_BLOCK_HEADER_BYTES || bytes >= TOPIC_BLOCK_BYTES) {
        return bytes == 0;
    }
    self->block = memcpy (dt_malloc (TOPIC_BLOCK_BYTES), data, bytes);
    self->used = (uint32_t) bytes - TOPIC_BLOCK_HEADER_BYTES;
    return true;
}

void topic_tail_deinit (topic_tail_t *self)
{
    free (self->block);
    *self = (topic_tail_t){0};
}

// `done` is how much of the message, with its header, is in earlier blocks.
static uint8_t *s_begin_block (uint32_t previous, const topic_message_t *message, uint32_t done)
{
    uint8_t *block = dt_malloc (TOPIC_BLOCK_BYTES);
    bytes_put_u32 (block, 0);
    bytes_put_u32 (block + PREVIOUS_AT, previous);
    bytes_put_u64 (block + OFFSET_AT, message->offset + (done > 0));
    bytes_put_u64 (block + TIME_AT, done > 0 ? message->time_ms : message->previous_time_ms);
    bytes_put_u32 (block + SKIP_AT,
                   done > 0 ? TOPIC_MESSAGE_HEADER_BYTES + message->bytes - done : 0);
    bytes_put_u32 (block + VERSION_AT, TOPIC_FILE_VERSION);
    return block;
}

static void s_finish_block (const topic_appender_t *self)
{
    topic_extent_t *file = self->file;
    uint8_t *block = self->tail->block;
    dt_assert (block);
    file->checksum = s_sum_place (topic_tail_checksum (self->tail), file->id, file->blocks);
    bytes_put_u32 (block, file->checksum);
    *self->tail = (topic_tail_t){0};
    self->on_block (self->context, file->id, file->blocks++, block);
}

static inline void s_write (const topic_appender_t *self, const topic_message_t *message,
                            uint32_t done, const uint8_t *data, uint32_t bytes)
{
    topic_tail_t *tail = self->tail;
    for (uint32_t at = 0; at < bytes;) {
        if (!tail->block) {
            tail->block = s_begin_block (self->file->checksum, message, done + at);
        }
        const uint32_t space = TOPIC_BLOCK_PAYLOAD_BYTES - tail->used;
        const uint32_t part = bytes - at < space ? bytes - at : space;
        memcpy (tail->block + TOPIC_BLOCK_HEADER_BYTES + tail->used, data + at, part);
        tail->used += part;
        at += part;
        if (part == space) {
            s_finish_block (self);
        }
    }
}

void topic_append (const topic_appender_t *self, const topic_message_t *message)
{
    dt_assert (message->bytes <= TOPIC_MESSAGE_BYTES_MAX);
    uint8_t header[TOPIC_MESSAGE_HEADER_BYTES];
    bytes_put_u32 (header, message->bytes);
    bytes_put_u64 (header + 4, message->time_ms);
    s_write (self, message, 0, header, sizeof header);
    s_write (self, message, sizeof header, message->data, message->bytes);
}

void topic_append_padding (const topic_appender_t *self)
{
    topic_tail_t *tail = self->tail;
    if (tail->block) {
        memset (tail->block + topic_tail_bytes (tail), 0, TOPIC_BLOCK_PAYLOAD_BYTES - tail->used);
        tail->used = TOPIC_BLOCK_PAYLOAD_BYTES;
        s_finish_block (self);
    }
}
