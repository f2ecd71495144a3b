#include "storage/topic/topic_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { DIGITS = 20 };

void topic_file_name (topic_file_id_t id, char name[static TOPIC_FILE_NAME_BYTES])
{
    snprintf (name, TOPIC_FILE_NAME_BYTES, "%020" PRIu64 "-%020" PRIu64 ".msg", id.topic, id.first);
}

static uint64_t s_number (const char *digits)
{
    uint64_t number = 0;
    for (size_t i = 0; i < DIGITS; i++) {
        number = number * 10 + (uint8_t) (digits[i] - '0');
    }
    return number;
}

bool topic_file_parse_name (const char *name, topic_file_id_t *id)
{
    char again[TOPIC_FILE_NAME_BYTES];
    if (strlen (name) != sizeof again - 1) {
        return false;
    }
    *id = (topic_file_id_t){s_number (name), s_number (name + DIGITS + 1)};
    topic_file_name (*id, again);
    return strcmp (name, again) == 0;
}

static bool s_read (vfs_file_t *file, uint32_t from, uint32_t count, uint8_t *blocks)
{
    const size_t bytes = (size_t) count * TOPIC_BLOCK_BYTES;
    size_t got = 0;
    const int rc =
        file ? file->ops->read (file, blocks, bytes, (uint64_t) from * TOPIC_BLOCK_BYTES, &got) : 0;
    got = rc == 0 ? got : 0;
    memset (blocks + got, 0, bytes - got);
    return rc == 0;
}

void topic_file_read (vfs_file_t *file, uint32_t from, uint32_t count, uint8_t *blocks)
{
    if (s_read (file, from, count, blocks)) {
        return;
    }
    // One bad sector fails the whole read, but must not take its neighbours with it.
    for (uint32_t i = 0; i < count; i++) {
        (void) s_read (file, from + i, 1, blocks + (size_t) i * TOPIC_BLOCK_BYTES);
    }
}
