// topic_manifest - the list of the message files that belong to a snapshot. Pure.
//
// A snapshot names its message files and does not contain them. The list is at a fixed place in the
// snapshot's content, so that code that does not know the state machine can find it:
//
//     0      16 bytes that belong to the state machine, for its magic number and version
//    16      "DTTOPICS"
//    24  u64 the number of files
//    32      for each file: u64 topic id, u64 first offset, u32 blocks, u32 checksum (topic_extent_t)
//
// A file on disk may be longer than the list says. Content without the magic number names no files.

#ifndef TOPIC_MANIFEST_H
#define TOPIC_MANIFEST_H

#include "base/dt_buffer.h"
#include "storage/topic/topic_block.h"

enum {
    TOPIC_MANIFEST_AT = 16,
    TOPIC_MANIFEST_HEAD_BYTES = 32, // Including the state machine's bytes.
    TOPIC_MANIFEST_FILES_MAX = 1 << 24,
};

// Append the list: first its head, and then `count` files, each with at least one block.
void topic_manifest_write_head (uint64_t count, dt_buffer_t *out);
void topic_manifest_write_file (const topic_extent_t *file, dt_buffer_t *out);

// Given the first TOPIC_MANIFEST_HEAD_BYTES of the content: where the list ends. 0 if there is no
// list, and DT_ERR_CORRUPT if it is too long.
int64_t topic_manifest_end (const uint8_t *head);

// Collects the list from a snapshot's content. A zeroed one is ready for use.
typedef struct {
    dt_buffer_t bytes; // The content so far, up to the end of the list.
    size_t count;      // The number of files, once the list is complete.
    bool is_complete;  // More content would change nothing.
} topic_manifest_t;

void topic_manifest_deinit (topic_manifest_t *self);

// Take the next piece of the content. Returns 0 or DT_ERR_CORRUPT.
int topic_manifest_feed (topic_manifest_t *self, const uint8_t *data, size_t bytes);

// The file at a position below `count`.
topic_extent_t topic_manifest_at (const topic_manifest_t *self, size_t position);

#endif // TOPIC_MANIFEST_H
