// topic_check - verifies a message file from its first block to its last, and names what is lost. Pure.

#ifndef TOPIC_CHECK_H
#define TOPIC_CHECK_H

#include "base/dt_buffer.h"
#include "storage/topic/topic_block.h"

// A run of bad blocks, and the messages that have bytes in them.
typedef struct {
    uint32_t first_block;
    uint32_t last_block;
    uint64_t first_offset;
    uint64_t end_offset; // Of the next intact message; 0 if the run includes the last block.
} topic_damage_t;

// The caller sets the first three members, and zeroes the others.
typedef struct {
    topic_extent_t file; // What a snapshot says about the file.
    void (*on_damage) (void *context, topic_damage_t damage); // May be NULL.
    void *context;

    uint32_t blocks;     // How many have been checked.
    uint32_t bad_blocks; // The length of the run of bad blocks that ends there.
    uint32_t checksum;   // Of the last good block.
    uint64_t offset;     // Of the first message that does not end in that block or before it.
    bool is_foreign; // Sound blocks of another history were found, so the whole file counts as bad.
} topic_check_t;

// Check the next block, and return whether it is good. There must be one left. The file is the one that
// the snapshot names only if all of its blocks are good.
bool topic_check_next (topic_check_t *self, const uint8_t *block);

// If a snapshot's path ends in snapshots/NAME, as in a group's directory, append the path of that
// group's message files, with a terminating zero. Otherwise append nothing.
void topic_check_directory_of (const char *snapshot_path, dt_buffer_t *out);

#endif // TOPIC_CHECK_H
