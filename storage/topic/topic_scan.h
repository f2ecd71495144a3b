// topic_scan - finds and reads messages in the blocks of one file (topic_block.h). Pure.
//
// A damaged block costs only the messages that have bytes in it.

#ifndef TOPIC_SCAN_H
#define TOPIC_SCAN_H

#include "base/dt_buffer.h"
#include "storage/topic/topic_block.h"

// Returns a verified block, which stays valid until the next call, or NULL if the block is damaged.
// `reads_on` says that the following blocks will probably be wanted next.
typedef const uint8_t *(topic_load_fn) (void *context, uint32_t number, bool reads_on);

// The first message that has at least this offset and at least this time.
typedef struct {
    uint64_t offset;
    uint64_t time_ms;
} topic_target_t;

// The caller sets the first six members, and zeroes the others.
typedef struct {
    topic_load_fn *load;
    void *context;
    uint64_t first;  // The offset of the file's first message.
    uint64_t end;    // The offset after its last one.
    uint32_t blocks; // How many it has, including an unfinished one.
    uint32_t
        guess; // The block in which the target probably begins, or 0. A good guess saves loads.

    uint32_t number;      // The block that was wanted last.
    const uint8_t *block; // That block, or NULL.
    uint64_t position;    // The next byte of the stream of payloads.
    uint64_t offset;      // Of the current message.
    uint64_t time_ms;     // Likewise.
    uint32_t bytes;       // Likewise.
} topic_scan_t;

// Whether the target begins in this block or after it. It may say no for the first block of a file.
bool topic_scan_may_start_at (const uint8_t *block, topic_target_t target);

// Make the target the current message. Blocks before `from` are not loaded; it must be 0, or a block
// for which topic_scan_may_start_at is true. DT_ERR_NOT_FOUND: the file ends before the target.
// DT_ERR_CORRUPT: a block that is needed is damaged.
int topic_scan_seek (topic_scan_t *self, topic_target_t target, uint32_t from);

// Append the current message's bytes. Returns 0 or DT_ERR_CORRUPT.
int topic_scan_copy (topic_scan_t *self, dt_buffer_t *out);

// Go to the next message, after topic_scan_copy. The errors are those of topic_scan_seek.
int topic_scan_next (topic_scan_t *self);

// After DT_ERR_CORRUPT: the offset of the first message that begins after the damaged blocks.
uint64_t topic_scan_end_of_damage (topic_scan_t *self);

#endif // TOPIC_SCAN_H
