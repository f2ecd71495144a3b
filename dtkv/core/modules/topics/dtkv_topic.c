#include "dtkv/core/modules/topics/dtkv_topic.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "raft/session/dtkv_limits.h"

enum {
    FILE_BYTES_MAX = 64 * 1024 * 1024,
    FILES_PER_LIMIT = 8,              // A file holds about this part of what a limit allows.
    COUNTED_FILE_BYTES = 1024 * 1024, // The limit on the count ends no file that is smaller.
    DUE_STEP_MS = 1000, // Files expire at whole seconds, so that many share a CLOCK entry.
};

dtkv_topic_t *dtkv_topic_new (uint64_t file_index, const uint8_t *path, size_t path_bytes)
{
    dtkv_topic_t *self = dt_zalloc (1, sizeof *self);
    self->id = self->file_index = file_index;
    self->path = dt_memdup (path, path_bytes);
    self->path_bytes = path_bytes;
    self->references = 1;
    return self;
}

dtkv_topic_t *dtkv_topic_copy (const dtkv_topic_t *self)
{
    dtkv_topic_t *copy = dt_memdup (self, sizeof *self);
    copy->path = dt_memdup (self->path, self->path_bytes);
    copy->files =
        self->file_count ? dt_memdup (self->files, self->file_count * sizeof *self->files) : NULL;
    (void) topic_tail_init (&copy->tail, self->tail.block, topic_tail_bytes (&self->tail));
    copy->queues = self->queue_count
                       ? dt_memdup (self->queues, self->queue_count * sizeof *self->queues)
                       : NULL;
    for (size_t i = 0; i < self->queue_count; i++) {
        self->queues[i]->references++;
    }
    copy->references = 1;
    return copy;
}

void dtkv_topic_release (dtkv_topic_t **self_p)
{
    dtkv_topic_t *self = *self_p;
    *self_p = NULL;
    if (--self->references == 0) {
        topic_tail_deinit (&self->tail);
        for (size_t i = 0; i < self->queue_count; i++) {
            dtkv_queue_release (&self->queues[i]);
        }
        free (self->queues);
        free (self->files);
        free (self->path);
        free (self);
    }
}

static uint64_t s_file_digest (const dtkv_topic_file_t *file)
{
    const uint64_t words[] = {
        file->extent.id.first, file->extent.blocks, file->extent.checksum, file->end,
        file->bytes,           file->time_ms,       file->opened_ms,       file->last_ms};
    return dtkv_words_hash (0, words, sizeof words / sizeof *words);
}

static dtkv_topic_file_t *s_last (const dtkv_topic_t *self)
{
    return &self->files[self->file_count - 1];
}

uint64_t dtkv_topic_digest (dtkv_topic_t *self)
{
    const uint64_t files =
        self->finished_digest + (self->file_count ? s_file_digest (s_last (self)) : 0);
    const uint64_t words[] = {self->id,      self->first, self->end,
                              self->time_ms, files,       topic_tail_checksum (&self->tail)};
    return dtkv_words_hash (dtkv_words_hash (0, words, sizeof words / sizeof *words),
                            self->settings, PROTOCOL_TOPIC_SETTINGS);
}

uint64_t dtkv_topic_memory (const dtkv_topic_t *self)
{
    return sizeof *self + self->path_bytes + self->file_count * sizeof *self->files +
           (self->tail.block ? TOPIC_BLOCK_BYTES : 0);
}

void dtkv_topic_add_file (dtkv_topic_t *self, const dtkv_topic_file_t *file)
{
    self->finished_digest += self->file_count ? s_file_digest (s_last (self)) : 0;
    self->files = dt_realloc (self->files, (self->file_count + 1) * sizeof *file);
    self->files[self->file_count++] = *file;
    self->bytes += file->bytes;
}

static bool s_is_file_full (const dtkv_topic_t *self, const dtkv_topic_file_t *file,
                            uint64_t cluster_ms)
{
    const uint64_t bytes_max = self->settings[PROTOCOL_TOPIC_BYTES_MAX];
    const uint64_t keep_ms = self->settings[PROTOCOL_TOPIC_KEEP_MS];
    const uint64_t messages_max = self->settings[PROTOCOL_TOPIC_MESSAGES_MAX];
    return file->bytes >= FILE_BYTES_MAX ||
           (bytes_max && file->bytes >= bytes_max / FILES_PER_LIMIT) ||
           (keep_ms && cluster_ms - file->opened_ms >= keep_ms / FILES_PER_LIMIT) ||
           (messages_max && file->bytes >= COUNTED_FILE_BYTES &&
            file->end - file->extent.id.first >= messages_max / FILES_PER_LIMIT);
}

static void s_on_block (void *outbox, topic_file_id_t file, uint32_t number, uint8_t *block)
{
    raft_topic_outbox_add (outbox, (raft_topic_change_t){file, RAFT_TOPIC_BLOCK, number, block});
}

void dtkv_topic_begin_file (dtkv_topic_t *self, uint64_t cluster_ms, raft_topic_outbox_t *outbox)
{
    if (self->file_count > 0) {
        topic_append_padding (
            &(topic_appender_t){&s_last (self)->extent, &self->tail, s_on_block, outbox});
    }
    dtkv_topic_add_file (self, &(dtkv_topic_file_t){.extent.id = {self->file_index, self->end},
                                                    .opened_ms = cluster_ms});
}

void dtkv_topic_append (dtkv_topic_t *self, const uint8_t *message, size_t bytes,
                        dtkv_topic_now_t now, raft_topic_outbox_t *outbox)
{
    if (self->file_count == 0 || s_is_file_full (self, s_last (self), now.cluster_ms)) {
        dtkv_topic_begin_file (self, now.cluster_ms, outbox);
    }
    dtkv_topic_append_to_file (self, message, bytes, now, outbox);
}

void dtkv_topic_append_to_file (dtkv_topic_t *self, const uint8_t *message, size_t bytes,
                                dtkv_topic_now_t now, raft_topic_outbox_t *outbox)
{
    dtkv_topic_file_t *file = s_last (self);
    const topic_appender_t appender = {&file->extent, &self->tail, s_on_block, outbox};
    self->time_ms = now.wall_ms > self->time_ms ? now.wall_ms : self->time_ms;
    topic_append (&appender, &(topic_message_t){self->end, self->time_ms, file->time_ms, message,
                                                (uint32_t) bytes});
    file->end = ++self->end;
    file->time_ms = self->time_ms;
    file->last_ms = now.cluster_ms;
    file->bytes += TOPIC_MESSAGE_HEADER_BYTES + bytes;
    self->bytes += TOPIC_MESSAGE_HEADER_BYTES + bytes;
}

void dtkv_topic_shift_files (dtkv_topic_t *self, uint64_t shift_ms)
{
    self->finished_digest = 0;
    for (size_t i = 0; i < self->file_count; i++) {
        self->files[i].opened_ms += shift_ms;
        self->files[i].last_ms += shift_ms;
        self->finished_digest += i + 1 < self->file_count ? s_file_digest (&self->files[i]) : 0;
    }
}

void dtkv_topic_delete_before (dtkv_topic_t *self, uint64_t offset, raft_topic_outbox_t *outbox)
{
    dt_assert (offset <= self->end);
    if (offset <= self->first) {
        return;
    }
    self->first = offset;
    size_t dropped = 0;
    for (; dropped < self->file_count && self->files[dropped].end <= offset; dropped++) {
        const dtkv_topic_file_t *file = &self->files[dropped];
        self->bytes -= file->bytes;
        if (file == s_last (self)) {
            topic_tail_deinit (&self->tail);
        } else {
            self->finished_digest -= s_file_digest (file);
        }
        if (file->extent.blocks > 0) {
            raft_topic_outbox_add (
                outbox, (raft_topic_change_t){.file = file->extent.id, .kind = RAFT_TOPIC_DROP});
        }
    }
    if (dropped > 0) {
        self->file_count -= dropped;
        memmove (self->files, self->files + dropped, self->file_count * sizeof *self->files);
    }
    dt_assert ((self->file_count == 0) == (self->first == self->end));
}

static uint64_t s_file_due_ms (const dtkv_topic_t *self, const dtkv_topic_file_t *file)
{
    const uint64_t keep_ms = self->settings[PROTOCOL_TOPIC_KEEP_MS];
    if (keep_ms == 0) {
        return UINT64_MAX;
    }
    const uint64_t due_ms = file->last_ms + keep_ms;
    return (int64_t) due_ms < 0 ? 1 : (due_ms / DUE_STEP_MS + 1) * DUE_STEP_MS;
}

uint64_t dtkv_topic_due_ms (const dtkv_topic_t *self)
{
    return self->file_count && !self->is_hidden ? s_file_due_ms (self, &self->files[0])
                                                : UINT64_MAX;
}

void dtkv_topic_retain (dtkv_topic_t *self, uint64_t cluster_ms, raft_topic_outbox_t *outbox)
{
    const bool makes_space = !self->settings[PROTOCOL_TOPIC_REFUSE_WHEN_FULL];
    const uint64_t bytes_max = makes_space ? self->settings[PROTOCOL_TOPIC_BYTES_MAX] : 0;
    const uint64_t messages_max = makes_space ? self->settings[PROTOCOL_TOPIC_MESSAGES_MAX] : 0;
    uint64_t first = self->first;
    uint64_t bytes = self->bytes;
    for (size_t i = 0; i < self->file_count; i++) {
        // A file can be large for the limit, if the limit was lowered or a message is large. It then
        // stays until newer files hold half of the limit, so one step never empties the topic.
        const dtkv_topic_file_t *file = &self->files[i];
        const bool is_surplus =
            bytes_max && bytes > bytes_max && bytes - file->bytes >= bytes_max / 2;
        if (!is_surplus && cluster_ms < s_file_due_ms (self, file)) {
            break;
        }
        first = file->end;
        bytes -= file->bytes;
    }
    if (messages_max && self->end - first > messages_max) {
        first = self->end - messages_max;
    }
    dtkv_topic_delete_before (self, first, outbox);
}

const dtkv_topic_file_t *dtkv_topic_find_file (const dtkv_topic_t *self, uint64_t offset,
                                               uint64_t time_ms)
{
    size_t low = 0;
    for (size_t high = self->file_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (self->files[middle].end <= offset || self->files[middle].time_ms < time_ms) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < self->file_count ? &self->files[low] : NULL;
}

void dtkv_topic_write_plan (const dtkv_topic_t *self, const raft_topic_plan_t *plan,
                            dt_buffer_t *out)
{
    const dtkv_topic_file_t *file = dtkv_topic_find_file (self, plan->page.offset, plan->time_ms);
    dt_assert (file);
    raft_topic_plan_t whole = *plan;
    whole.file = file->extent;
    whole.file_end = file->end;
    dt_buffer_append (out, &whole, sizeof whole);
    if (file->end == self->end) {
        dt_buffer_append (out, self->tail.block, topic_tail_bytes (&self->tail));
    }
}

void dtkv_topic_add_queue (dtkv_topic_t *self, dtkv_queue_t *queue)
{
    self->queues = dt_realloc (self->queues, (self->queue_count + 1) * sizeof *self->queues);
    self->queues[self->queue_count++] = queue;
}

void dtkv_topic_remove_queue (dtkv_topic_t *self, size_t at)
{
    dtkv_queue_release (&self->queues[at]);
    memmove (self->queues + at, self->queues + at + 1,
             (--self->queue_count - at) * sizeof *self->queues);
}

size_t dtkv_topic_find_queue (const dtkv_topic_t *self, uint64_t id)
{
    size_t at = 0;
    while (at < self->queue_count && self->queues[at]->id != id) {
        at++;
    }
    return at;
}

dtkv_queue_t *dtkv_topic_open_queue (dtkv_topic_t *self, size_t at)
{
    dt_assert (self->references == 1);
    if (self->queues[at]->references > 1) {
        self->queues[at]->references--;
        self->queues[at] = dtkv_queue_copy (self->queues[at]);
    }
    return self->queues[at];
}

bool dtkv_topic_setting_is_valid (protocol_topic_setting_t setting, uint64_t value)
{
    switch (setting) {
    case PROTOCOL_TOPIC_KEEP_MS:
        return value == 0 || (value >= PROTOCOL_TOPIC_KEEP_MS_MIN && value <= DTKV_TTL_MS_MAX);
    case PROTOCOL_TOPIC_BYTES_MAX:
        return value == 0 || value >= PROTOCOL_TOPIC_BYTES_MIN;
    case PROTOCOL_TOPIC_MESSAGES_MAX:
        return true;
    default:
        return value <= 1;
    }
}

static bool s_file_is_sound (const dtkv_topic_t *self, const dtkv_topic_file_t *file)
{
    const uint64_t whole = (uint64_t) file->extent.blocks * TOPIC_BLOCK_PAYLOAD_BYTES;
    if (file->extent.id.first >= file->end || file->extent.blocks > TOPIC_FILE_BLOCKS_MAX) {
        return false;
    }
    if (file == s_last (self)) {
        return file->end == self->end && file->time_ms == self->time_ms &&
               file->bytes == whole + self->tail.used;
    }
    return file->end == file[1].extent.id.first && file->time_ms <= file[1].time_ms &&
           whole - file->bytes < TOPIC_BLOCK_PAYLOAD_BYTES;
}

bool dtkv_topic_is_sound (const dtkv_topic_t *self)
{
    bool is_sound = self->end <= INT64_MAX;
    for (int i = 0; i < PROTOCOL_TOPIC_SETTINGS; i++) {
        is_sound = is_sound && dtkv_topic_setting_is_valid (i, self->settings[i]);
    }
    for (size_t i = 0; i < self->queue_count && !self->is_hidden; i++) {
        is_sound = is_sound && dtkv_queue_is_sound (self->queues[i], self->first, self->end) &&
                   (i == 0 || self->queues[i - 1]->id < self->queues[i]->id);
    }
    uint64_t bytes = 0;
    uint64_t digest = 0;
    for (size_t i = 0; i < self->file_count; i++) {
        is_sound = is_sound && s_file_is_sound (self, &self->files[i]);
        bytes += self->files[i].bytes;
        digest += i + 1 < self->file_count ? s_file_digest (&self->files[i]) : 0;
    }
    if (!is_sound || bytes != self->bytes || digest != self->finished_digest) {
        return false;
    }
    return self->file_count == 0
               ? self->first == self->end && !self->tail.block
               : self->files[0].extent.id.first <= self->first && self->first < self->files[0].end;
}
