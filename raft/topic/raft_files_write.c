// raft_files_write - writes the blocks that are only in memory.
//
// No client waits for this, so blocks gather until they make a large write, until a snapshot needs them,
// or until they take too much memory. Whole blocks are only appended, so a power cut never damages a
// block that a snapshot names.

#include "base/dt_aligned.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/topic/raft_files_internal.h"

enum {
    WRITERS_MAX = 4,
    CACHED_BLOCKS_MAX = 2048, // Of one file.
    CHECK_SPACE_BLOCKS = 1024,
    RELIEF_PART = 2,      // Of the node's budget: from here on, small files are written too,
    OWN_RELIEF_PART = 32, // if this group has at least this part.
};

static uint32_t s_unwritten (const raft_file_t *file)
{
    return raft_file_blocks (file) - file->written;
}

static bool s_may_write (const raft_files_t *self)
{
    return !self->ended_rc && !self->is_full;
}

// Readers at the end of a topic are served from memory, because the writes bypass the page cache.
static void s_bound_cache (raft_files_t *self, raft_file_t *file)
{
    const raft_topic_budget_t *budget = self->options.gate->budget;
    const uint64_t share = budget->bytes_max / TOPIC_BLOCK_BYTES / 4;
    const uint32_t kept = share < CACHED_BLOCKS_MAX ? (uint32_t) share : CACHED_BLOCKS_MAX;
    raft_file_t *older = raft_file_before (&self->table, file->id);
    if (older && older->id.topic == file->id.topic) {
        raft_file_evict (&self->table, older, file->written < kept ? kept - file->written : 0);
    }
    raft_file_evict (&self->table, file, kept);
    if (atomic_load (&budget->cached) > budget->bytes_max) {
        raft_file_evict (&self->table, file, 0);
    }
}

// Blocks that were fetched for a snapshot are already durable, and must not be put at risk again.
static void s_write_next (raft_files_t *self, raft_file_t *file, files_handle_t *handle,
                          uint8_t *buffer)
{
    const uint32_t generation = file->generation;
    const uint32_t count =
        s_unwritten (file) < FILES_WRITE_BLOCKS ? s_unwritten (file) : FILES_WRITE_BLOCKS;
    const uint32_t end = file->written + count;
    const uint32_t from = file->fetched > file->written ? file->fetched : file->written;
    int rc = 0;
    if (from < end) {
        raft_files_read_any (handle, from, end - from, buffer);
        rc = raft_files_write_disk (handle, from, end - from, buffer);
    }
    if (rc == 0 && generation == file->generation) {
        raft_file_advance (&self->table, file, count);
        s_bound_cache (self, file);
    }
    self->is_full |= rc == DT_ERR_NO_SPACE;
    self->unchecked_blocks += count;
    raft_files_tidy (self, self->unchecked_blocks >= CHECK_SPACE_BLOCKS && !self->is_full);
    fiber_condition_signal_all (self->changed);
}

static bool s_is_urgent (const raft_file_t *file)
{
    return s_unwritten (file) >= FILES_WRITE_BLOCKS || file->written < file->needed;
}

static void s_write_file (raft_files_t *self, raft_file_t *file, uint8_t *buffer)
{
    files_handle_t handle = {.files = self, .id = file->id};
    file->is_locked = true;
    do {
        s_write_next (self, file, &handle, buffer);
    } while (s_may_write (self) && s_is_urgent (file) && !self->queue_first);
    raft_files_close (&handle);
    raft_files_unlock (self, file);
}

static void s_run (void *argument)
{
    raft_files_t *self = argument;
    uint8_t *buffer = dt_aligned_new (TOPIC_BLOCK_BYTES, FILES_WRITE_BLOCKS * TOPIC_BLOCK_BYTES);
    while (self->queue_first) {
        raft_file_t *file = self->queue_first;
        self->queue_first = file->next;
        file->is_queued = false;
        if (s_may_write (self) && !file->is_locked && s_unwritten (file) > 0) {
            s_write_file (self, file, buffer);
        }
    }
    dt_aligned_free (buffer);
    if (self->fibers[FILES_SCRUB] == 0) {
        raft_files_scrub (self);
    }
    raft_files_end_task (self, FILES_WRITE);
    raft_files_relieve (self);
}

void raft_files_write (raft_files_t *self, raft_file_t *file)
{
    if (!s_may_write (self) || file->is_queued || file->is_locked || s_unwritten (file) == 0) {
        return;
    }
    *(self->queue_first ? &self->queue_last->next : &self->queue_first) = file;
    self->queue_last = file;
    file->next = NULL;
    file->is_queued = true;
    if (self->fibers[FILES_WRITE] < WRITERS_MAX) {
        raft_files_start_task (self, FILES_WRITE, s_run, self);
    }
}

void raft_files_write_all (raft_files_t *self)
{
    for (size_t i = 0; i < self->table.count; i++) {
        raft_files_write (self, self->table.items[i]);
    }
}

void raft_files_relieve (raft_files_t *self)
{
    const raft_topic_gate_t *gate = self->options.gate;
    const uint64_t bytes_max = gate->budget->bytes_max;
    if (self->fibers[FILES_WRITE] == 0 &&
        atomic_load (&gate->budget->unwritten) > bytes_max / RELIEF_PART &&
        atomic_load (&gate->unwritten) > bytes_max / OWN_RELIEF_PART) {
        raft_files_write_all (self);
    }
}

void raft_files_unlock (raft_files_t *self, raft_file_t *file)
{
    file->is_locked = false;
    if (s_is_urgent (file)) {
        raft_files_write (self, file);
    }
    fiber_condition_signal_all (self->changed);
}

int raft_files_sync (raft_files_t *self)
{
    if (self->table.count == 0 || dt_planted (DT_PLANTED_TOPIC_SNAPSHOT_EARLY)) {
        return 0;
    }
    self->is_full = false;
    raft_files_write_all (self);
    topic_file_id_t cursor = {0};
    for (raft_file_t *file; (file = raft_file_next (&self->table, &cursor));) {
        file->users++;
        while (file->written < file->needed && s_may_write (self)) {
            raft_files_write (self, file);
            (void) fiber_condition_wait (self->changed, FIBER_FOREVER);
        }
        file->users--;
        if (file->written < file->needed) {
            return self->ended_rc ? self->ended_rc : DT_ERR_NO_SPACE;
        }
    }
    return self->ended_rc ? self->ended_rc : raft_files_sync_directory (self);
}
