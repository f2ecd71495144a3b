#include "dtkv/core/modules/topics/dtkv_topic_record.h"

#include "base/dt_error.h"
#include "dtkv/core/modules/dtkv_module_table.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "raft/session/dtkv_limits.h"
#include "storage/topic/topic_manifest.h"

enum { HEAD_WORDS = 7, FILE_WORDS = 8, HEAD_BYTES = 8 * (HEAD_WORDS + PROTOCOL_TOPIC_SETTINGS) };

static const uint8_t s_preface[TOPIC_MANIFEST_AT] = {
    'D', 'T', 'K', 'V', 'S', 'N', 'A', 'P', DTKV_SNAPSHOT_TOPICS};

// Only the last file can be without a whole block.
static size_t s_files_on_disk (const dtkv_topic_t *topic)
{
    const size_t count = topic->file_count;
    return count - (count > 0 && topic->files[count - 1].extent.blocks == 0);
}

void dtkv_topic_record_write_preface (dtkv_topic_t *const *topics, size_t count, dt_buffer_t *out)
{
    uint64_t files = 0;
    for (size_t i = 0; i < count; i++) {
        files += s_files_on_disk (topics[i]);
    }
    dt_buffer_append (out, s_preface, sizeof s_preface);
    topic_manifest_write_head (files, out);
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < s_files_on_disk (topics[i]); j++) {
            topic_manifest_write_file (&topics[i]->files[j].extent, out);
        }
    }
}

int64_t dtkv_topic_record_preface_bytes (const uint8_t *head)
{
    enum { MAGIC_AND_VERSION_BYTES = 12 };
    if (memcmp (head, s_preface, MAGIC_AND_VERSION_BYTES) != 0) {
        return 0;
    }
    const int64_t end = topic_manifest_end (head);
    return end > 0 ? end : DT_ERR_CORRUPT;
}

void dtkv_topic_record_write (const dtkv_topic_t *topic, dt_buffer_t *out)
{
    const size_t tail_bytes = topic_tail_bytes (&topic->tail);
    const uint64_t head[HEAD_WORDS] = {DTKV_RECORD_TOPIC | (uint64_t) topic->path_bytes << 32,
                                       tail_bytes | (uint64_t) topic->file_count << 32,
                                       topic->file_index,
                                       topic->first,
                                       topic->end,
                                       topic->time_ms,
                                       topic->id};
    dtkv_words_write (head, HEAD_WORDS, out);
    dtkv_words_write (topic->settings, PROTOCOL_TOPIC_SETTINGS, out);
    dt_buffer_append (out, topic->path, topic->path_bytes);
    dt_buffer_append (out, topic->tail.block, tail_bytes);
    for (size_t i = 0; i < topic->file_count; i++) {
        const dtkv_topic_file_t *file = &topic->files[i];
        const uint64_t words[FILE_WORDS] = {
            file->extent.id.first, file->extent.blocks, file->extent.checksum, file->end,
            file->bytes,           file->time_ms,       file->opened_ms,       file->last_ms};
        dtkv_words_write (words, FILE_WORDS, out);
    }
}

static bool s_read_files (dtkv_topic_t *topic, const uint8_t *from, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t words[FILE_WORDS];
        from = dtkv_words_read (from, words, FILE_WORDS);
        if ((words[1] | words[2]) > UINT32_MAX) {
            return false;
        }
        const topic_extent_t extent = {
            {topic->file_index, words[0]}, (uint32_t) words[1], (uint32_t) words[2]};
        dtkv_topic_add_file (
            topic, &(dtkv_topic_file_t){extent, words[3], words[4], words[5], words[6], words[7]});
    }
    return true;
}

int64_t dtkv_topic_record_read (const uint8_t *data, size_t bytes, dtkv_topic_t **topic_p)
{
    if (bytes < HEAD_BYTES) {
        return 0;
    }
    uint64_t head[HEAD_WORDS];
    const uint8_t *settings = dtkv_words_read (data, head, HEAD_WORDS);
    const size_t path_bytes = head[0] >> 32;
    const size_t tail_bytes = (uint32_t) head[1];
    const size_t files = head[1] >> 32;
    if ((uint32_t) head[0] != DTKV_RECORD_TOPIC || path_bytes == 0 ||
        path_bytes > DTKV_KEY_BYTES_CEILING || tail_bytes >= TOPIC_BLOCK_BYTES ||
        files > TOPIC_MANIFEST_FILES_MAX) {
        return DT_ERR_CORRUPT;
    }
    const size_t whole = HEAD_BYTES + path_bytes + tail_bytes + files * 8 * FILE_WORDS;
    if (bytes < whole) {
        return 0;
    }
    dtkv_topic_t *topic = dtkv_topic_new (head[2], data + HEAD_BYTES, path_bytes);
    topic->first = head[3];
    topic->end = head[4];
    topic->time_ms = head[5];
    topic->id = head[6];
    const uint8_t *tail =
        dtkv_words_read (settings, topic->settings, PROTOCOL_TOPIC_SETTINGS) + path_bytes;
    if (!topic_tail_init (&topic->tail, tail, tail_bytes) ||
        (tail_bytes > 0 && bytes_get_u32 (tail) != 0) ||
        !s_read_files (topic, tail + tail_bytes, files) || !dtkv_topic_is_sound (topic)) {
        dtkv_topic_release (&topic);
        return DT_ERR_CORRUPT;
    }
    *topic_p = topic;
    return (int64_t) whole;
}
