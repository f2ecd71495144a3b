// topic_block - the format of a message file, and how messages are appended to one. Pure.
//
// A file is a series of blocks of 4 KiB, and has the same bytes on every replica. Each block can be
// verified by itself, so a damaged block can be replaced from any other replica. Numbers are
// little-endian.
//
//     0  u32 checksum   CRC32C of the payload, bytes 4 to 31, the file's id and the block's number
//     4  u32 previous   the checksum of the block before; 0 in the first block
//     8  u64 offset     of the first message that begins in this block or after it
//    16  u64 time       of the message before that one, in ms; 0 in the first block
//    24  u32 skip       payload bytes before that message; it may be more than this block has
//    28  u32 version
//    32      payload
//
// The payloads form one stream of messages: u32 length, u64 time, and that many bytes. Offsets are
// consecutive, and times never decrease, so a binary search over the blocks needs no index. The last
// block of a finished file is padded with zeros. Because checksums are chained, the checksum of a block
// stands for the whole file up to there.

#ifndef TOPIC_BLOCK_H
#define TOPIC_BLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    TOPIC_FILE_VERSION = 1,
    TOPIC_BLOCK_BYTES = 4096,
    TOPIC_BLOCK_HEADER_BYTES = 32,
    TOPIC_BLOCK_PAYLOAD_BYTES = TOPIC_BLOCK_BYTES - TOPIC_BLOCK_HEADER_BYTES,
    TOPIC_MESSAGE_HEADER_BYTES = 12,
    TOPIC_MESSAGE_BYTES_MAX = 16 * 1024 * 1024, // Above anything that a group can be set to accept.
    TOPIC_FILE_BLOCKS_MAX = 32 * 1024,          // Likewise.
};

typedef struct {
    uint64_t topic; // The topic's id.
    uint64_t first; // The offset of the file's first message.
} topic_file_id_t;

// The beginning of a file.
typedef struct {
    topic_file_id_t id;
    uint32_t blocks;   // How many whole blocks it has.
    uint32_t checksum; // Of the last of them; 0 if there is none.
} topic_extent_t;

typedef struct {
    uint32_t checksum;
    uint32_t previous;
    uint64_t offset;
    uint64_t time_ms;
    uint32_t skip;
} topic_block_header_t;

// Orders by topic, and then by offset: < 0, 0 or > 0.
int topic_file_id_compare (topic_file_id_t a, topic_file_id_t b);

topic_block_header_t topic_block_header (const uint8_t *block);

// Whether these TOPIC_BLOCK_BYTES are intact, and belong at this place.
bool topic_block_is_sound (const uint8_t *block, topic_file_id_t file, uint32_t number);

// The block that is being filled. All zero means that there is none.
typedef struct {
    uint8_t *block;    // Owned, with space for a whole block. Its checksum is still 0.
    uint32_t used;     // Bytes of payload; above 0 and below a whole payload if there is a block.
    uint32_t summed;   // How many of them `checksum` covers.
    uint32_t checksum; // Their CRC32C.
} topic_tail_t;

// Receives a finished block, and has to free it.
typedef void (topic_block_fn) (void *context, topic_file_id_t file, uint32_t number,
                               uint8_t *block);

typedef struct {
    topic_extent_t *file; // It grows with each finished block.
    topic_tail_t *tail;
    topic_block_fn *on_block;
    void *context;
} topic_appender_t;

typedef struct {
    uint64_t offset;
    uint64_t time_ms;
    uint64_t previous_time_ms; // Of the message before it in the same file, or 0.
    const uint8_t *data;
    uint32_t bytes;
} topic_message_t;

void topic_append (const topic_appender_t *self, const topic_message_t *message);

// Pad and finish the last block of a file, if one has been begun.
void topic_append_padding (const topic_appender_t *self);

// The CRC32C of the tail's payload and header; 0 if there is no tail.
uint32_t topic_tail_checksum (topic_tail_t *self);

// The length of the header and the used payload; 0 if there is no tail.
static inline size_t topic_tail_bytes (const topic_tail_t *self)
{
    return self->block ? TOPIC_BLOCK_HEADER_BYTES + self->used : 0;
}

// Make a tail from a copy of those bytes. False if no tail has that length.
bool topic_tail_init (topic_tail_t *self, const uint8_t *data, size_t bytes);
void topic_tail_deinit (topic_tail_t *self);

#endif // TOPIC_BLOCK_H
