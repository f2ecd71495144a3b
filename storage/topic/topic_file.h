// topic_file - the names of message files, and reading their blocks through a vfs.
//
// A group's files are in its directory `topics`, and are named <topic id>-<first offset>.msg.

#ifndef TOPIC_FILE_H
#define TOPIC_FILE_H

#include "storage/topic/topic_block.h"
#include "storage/vfs/vfs.h"

#define TOPIC_DIRECTORY "topics"

enum { TOPIC_FILE_NAME_BYTES = 46 }; // Including the terminating zero.

void topic_file_name (topic_file_id_t id, char name[static TOPIC_FILE_NAME_BYTES]);

// False if this is not the name of a message file.
bool topic_file_parse_name (const char *name, topic_file_id_t *id);

// Read `count` blocks, without verifying them. Those that are missing or unreadable become zeros, which
// is never a sound block. A NULL file has no blocks.
void topic_file_read (vfs_file_t *file, uint32_t from, uint32_t count, uint8_t *blocks);

#endif // TOPIC_FILE_H
