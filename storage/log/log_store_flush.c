// log_store_flush - what was encoded goes to the disk: segments begun and sealed, buffers written.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "storage/log/log_store_internal.h"

// A large write buffer is freed after it has carried this many small writes in a row.
enum { SMALL_WRITE_BYTES = 32 * 1024, SMALL_WRITES_MAX = 16 };

enum { PART_BYTES_MIN = 256 * 1024, PART_DOUBLINGS_MAX = 4 }; // See log_progress_t.

enum { PAD_CREDIT_MAX = 64 * 1024 };

enum { BLOCK_BYTES = 4096 }; // File systems mark whole blocks as written.

// --- segments ------------------------------------------------------------------------------------

static int s_write_header (log_store_t *self, log_segment_t *segment, vfs_file_t *file)
{
    uint8_t block[LOG_SEGMENT_HEADER_BYTES];
    log_segment_header_encode (&segment->header, block);
    int rc = file->ops->write_sync (file, block, sizeof block, 0);
    return rc ? log_store_fail (self, rc, "writing a segment header") : 0;
}

int log_store_roll (log_store_t *self, const log_roll_t *roll)
{
    uint32_t bytes =
        roll->segment_bytes > self->least_bytes ? roll->segment_bytes : self->least_bytes;
    int fit_rc = log_spares_resize (&self->spares, self->least_bytes, self->segment_bytes);
    if (fit_rc) {
        return log_store_fail (self, fit_rc, "closing a spare segment");
    }
    log_spare_t spare;
    if (!log_spares_take (&self->spares, bytes, &spare)) {
        // Dropped files may be the only space there is.
        int rc = log_store_reap (self);
        if (rc == 0) {
            rc = log_spares_make (&self->spares, bytes);
        }
        if (rc == DT_ERR_NO_SPACE) {
            rc = log_spares_make (&self->spares, bytes); // room may have been made for it meanwhile
        }
        if (rc) {
            return rc == DT_ERR_NO_SPACE ? rc : log_store_fail (self, rc, "preparing a segment");
        }
        bool taken = log_spares_take (&self->spares, bytes, &spare);
        dt_assert (taken);
    }
    log_segment_t *segment = dt_zalloc (1, sizeof *segment);
    segment->header = (log_segment_header_t){
        .identity = self->identity,
        .seq = roll->seq,
        .prev_seq = roll->prev_seq,
        .first_index = roll->first_index,
        .prev_term = roll->prev_term,
        .prev_chain = roll->prev_chain,
        .salt = self->salt,
        .segment_bytes = spare.bytes,
        .flags = roll->flags | (spare.is_cleared ? LOG_SEGMENT_CLEARED : 0),
        .created_ms = (uint64_t) self->env->wall_ms (self->env),
    };
    segment->began_ns = self->env->now_ns (self->env);
    segment->last_index = roll->first_index - 1;
    segment->last_term = roll->prev_term;
    segment->end_offset = LOG_SEGMENT_HEADER_BYTES;
    segment->end_chain = roll->prev_chain;
    segment->file_bytes = spare.bytes;
    segment->file = spare.file;
    char from[LOG_PATH_BYTES];
    char to[LOG_PATH_BYTES];
    log_spare_path (from, self->directory, spare.number);
    log_segment_path (to, self->directory, roll->seq);
    int rc = s_write_header (self, segment, spare.file);
    if (rc == 0) {
        rc = self->vfs->ops->rename (self->vfs, from, to);
        if (rc == 0 && !dt_planted (DT_PLANTED_SKIP_DIRECTORY_SYNC)) {
            rc = self->vfs->ops->sync_directory (self->vfs, self->directory);
        }
        rc = rc ? log_store_fail (self, rc, "renaming a segment") : 0;
    }
    if (rc) {
        (void) spare.file->ops->close (spare.file);
        free (segment);
        return rc;
    }
    self->segments =
        dt_realloc (self->segments, (self->segment_count + 1) * sizeof self->segments[0]);
    self->segments[self->segment_count++] = segment;
    self->filled_to = 0;
    return 0;
}

int log_store_write_end (log_store_t *self, const log_segment_t *segment, vfs_file_t *file)
{
    _Alignas(LOG_FLUSH_ALIGN) uint8_t sector[LOG_FLUSH_ALIGN] = {0};
    log_entry_t end = {
        .index = segment->last_index,
        .term = segment->last_term,
        .type = LOG_RECORD_END,
    };
    log_record_scope_t scope = log_segment_scope (&segment->header);
    log_record_encode (sector, &scope, &end, segment->last_index, segment->end_chain);
    uint64_t offset = log_align (segment->end_offset, LOG_FLUSH_ALIGN);
    int rc = file->ops->write_sync (file, sector, sizeof sector, offset);
    return rc ? log_store_fail (self, rc, "sealing a segment") : 0;
}

int log_store_rest_file (log_store_t *self, log_segment_t *segment)
{
    if (!segment->file || segment->pins > 0 || segment == self->cached ||
        (!segment->dropped && segment == log_store_current (self))) {
        return 0;
    }
    vfs_file_t *file = segment->file;
    segment->file = NULL;
    int rc = file->ops->close (file);
    return rc ? log_store_fail (self, rc, "closing a segment") : 0;
}

// Begin the segment an extent is for, and seal the one before.
static int s_roll_for (log_store_t *self, const log_extent_t *extent)
{
    log_segment_t *old = log_store_current (self);
    dt_assert (old->header.seq == extent->prev_seq);
    dt_assert (old->last_index + 1 == extent->first_index);
    dt_assert (old->end_chain == extent->prev_chain);
    log_roll_t roll = {
        .seq = extent->seq,
        .first_index = extent->first_index,
        .prev_seq = extent->prev_seq,
        .prev_term = extent->prev_term,
        .prev_chain = extent->prev_chain,
        .flags = LOG_SEGMENT_FOLLOWS,
        .segment_bytes = extent->segment_bytes,
    };
    int rc = log_store_roll (self, &roll);
    if (rc) {
        return rc;
    }
    self->planned_rolls--;
    if (self->plan_seq == extent->seq) { // it may have become longer than planned
        self->plan_limit = log_segment_limit (log_store_current (self)->header.segment_bytes);
    }
    log_store_grow (self, log_store_current (self)->began_ns - old->began_ns);
    old->pins++; // its entries may be dropped meanwhile
    rc = log_store_write_end (self, old, old->file);
    old->pins--;
    return rc ? rc : log_store_rest_file (self, old);
}

// --- zeros ---------------------------------------------------------------------------------------

// On a disk that is short of space, nothing is left for the file system to find space for later.
void log_store_choose_zeros (log_store_t *self)
{
    self->spares.clears = log_bulk_is_on (&self->bulk) && !self->is_short;
}

static void s_note_flush (log_store_t *self, const log_write_buffer_t *buffer)
{
    uint64_t mute_bytes = 0;
    for (size_t i = 0; i < buffer->extent_count; i++) {
        const log_extent_t *extent = &buffer->extents[i];
        if (extent->mute_offset > 0) {
            mute_bytes += extent->to - extent->from - (extent->mute_offset - extent->file_offset);
        }
    }
    log_bulk_note (&self->bulk, buffer->bytes.bytes, mute_bytes);
    log_store_choose_zeros (self);
}

// Before a series of small flushes enters space that is only cleared, fill that space. The zeros
// begin at this extent, so they cannot overwrite an earlier flush, and no later flush has begun.
static int s_fill_ahead (log_store_t *self, const log_extent_t *extent)
{
    const log_segment_t *current = log_store_current (self);
    if (!(current->header.flags & LOG_SEGMENT_CLEARED) ||
        extent->file_offset + (extent->to - extent->from) <= self->filled_to) {
        return 0;
    }
    uint64_t bytes = log_bulk_fill_bytes (&self->bulk);
    if (bytes == 0) {
        return 0;
    }
    bytes = bytes < self->piece_bytes ? bytes : self->piece_bytes;
    uint64_t from = self->filled_to > extent->file_offset ? self->filled_to : extent->file_offset;
    uint64_t to = log_align (from + bytes, BLOCK_BYTES);
    to = to < current->header.segment_bytes ? to : current->header.segment_bytes;
    self->filling = true;
    int rc = log_zero_fill (current->file, from, to);
    self->filling = false;
    self->filled_to = to;
    log_progress_tell (&self->progress);
    return rc ? log_store_fail (self, rc, "filling a segment with zeros") : self->failed;
}

// --- sectors of more than 512 bytes (docs/design/log.md) ---------------------------------------------------

// Only flushes of a sector or more earn padding, so that a log of single small writes does not grow.
static uint64_t s_pad_credit (log_store_t *self, uint32_t sector)
{
    const size_t bytes = log_store_active (self)->bytes.bytes;
    const uint64_t credit = self->pad_credit + (bytes >= sector ? bytes / 2 : 0);
    return credit < PAD_CREDIT_MAX ? credit : PAD_CREDIT_MAX;
}

// Whether the next flush will be padded to the end of a sector. It may need one marker anyway.
static bool s_will_pad (log_store_t *self, uint32_t sector)
{
    return sector > LOG_FLUSH_ALIGN && !self->is_short && s_pad_credit (self, sector) >= sector &&
           log_align (self->plan_offset + LOG_RECORD_HEADER_BYTES, sector) <= self->plan_limit;
}

static void s_end_buffer (log_store_t *self, log_write_buffer_t *buffer)
{
    const uint32_t sector = vfs_overlaps (log_store_current (self)->file);
    const bool pads = s_will_pad (self, sector);
    self->pad_credit = sector > LOG_FLUSH_ALIGN ? s_pad_credit (self, sector) : 0;
    log_store_end_extent (self, buffer);
    while (pads && log_align (self->plan_offset, LOG_FLUSH_ALIGN) % sector != 0) {
        log_store_add_marker (self, buffer);
        self->pad_credit -= LOG_FLUSH_ALIGN;
    }
}

// Whether the next flush and those in progress all consist of whole sectors.
static bool s_can_overlap (log_store_t *self)
{
    const uint32_t sector = vfs_overlaps (log_store_current (self)->file);
    if (sector <= LOG_FLUSH_ALIGN) {
        return sector > 0;
    }
    return self->buffers[self->oldest].extents[0].file_offset % sector == 0 &&
           log_store_active (self)->extents[0].file_offset % sector == 0 && s_will_pad (self, sector);
}

// --- flushing ------------------------------------------------------------------------------------

// What an extent wrote counts from now on.
static void s_land_extent (log_store_t *self, const log_extent_t *extent)
{
    log_segment_t *current = log_store_current (self);
    dt_assert (current->header.seq == extent->seq);
    dt_assert (current->end_offset <= extent->file_offset);
    if (extent->mute_offset > 0 && !dt_planted (DT_PLANTED_MUTE_SECTORS_LEFT)) {
        uint64_t end = extent->file_offset + log_align (extent->to - extent->from, LOG_FLUSH_ALIGN);
        current->mute |= log_parts_of (current->header.segment_bytes, extent->mute_offset, end);
    }
    current->last_index = extent->last_index;
    current->last_term = extent->last_term;
    current->end_offset = extent->file_offset + (extent->to - extent->from);
    current->end_chain = extent->chain;
    self->durable_index = extent->last_index;
}

// A group that has had one burst of large writes must not keep five huge pages for as long as small
// writes follow. The buffer has just been written.
static void s_shrink_buffer (log_write_buffer_t *buffer)
{
    bool is_oversized =
        buffer->bytes.capacity >= DT_ENV_LARGE_BYTES && buffer->bytes.bytes <= SMALL_WRITE_BYTES;
    buffer->small_writes = is_oversized ? buffer->small_writes + 1 : 0;
    if (buffer->small_writes == SMALL_WRITES_MAX) {
        dt_buffer_deinit (&buffer->bytes);
        buffer->small_writes = 0;
    }
}

// Land what is written and has nothing unwritten before it; free the buffers that are done.
static void s_land (log_store_t *self)
{
    while (self->closed > 0) {
        log_write_buffer_t *buffer = &self->buffers[self->oldest];
        while (buffer->landed < buffer->written) {
            s_land_extent (self, &buffer->extents[buffer->landed++]);
        }
        if (buffer->landed < buffer->extent_count) {
            return;
        }
        self->proven = buffer->proof > self->proven ? buffer->proof : self->proven;
        s_shrink_buffer (buffer);
        log_store_clear_buffer (buffer);
        self->oldest = (self->oldest + 1) % LOG_BUFFERS;
        self->closed--;
    }
}

// Parts grow while the disk is quick, because each costs a sync.
static int s_write_parts (log_store_t *self, vfs_file_t *file, const uint8_t *data, size_t bytes,
                          uint64_t offset)
{
    const int64_t part_ns = self->progress.part_ns;
    if (part_ns == 0 || bytes <= PART_BYTES_MIN) {
        return file->ops->write_sync (file, data, bytes, offset);
    }
    for (size_t done = 0; done < bytes;) {
        const size_t most = (size_t) PART_BYTES_MIN << self->part_doublings;
        const size_t part = bytes - done < most ? bytes - done : most;
        const int64_t began_ns = self->env->now_ns (self->env);
        const int rc = file->ops->write_sync (file, data + done, part, offset + done);
        if (rc != 0 || self->failed) {
            return rc;
        }
        done += part;
        const int64_t taken_ns = self->env->now_ns (self->env) - began_ns;
        if (taken_ns > part_ns) {
            self->part_doublings /= 2;
        } else if (part == most && taken_ns < part_ns / 2) {
            self->part_doublings += self->part_doublings < PART_DOUBLINGS_MAX;
        }
        log_progress_tell (&self->progress);
    }
    return 0;
}

static int s_write_extent (log_store_t *self, const log_write_buffer_t *buffer,
                           log_extent_t *extent)
{
    if (extent->begins_segment) {
        int rc = s_roll_for (self, extent);
        if (rc) {
            return rc;
        }
        extent->begins_segment = false;
        log_progress_tell (&self->progress);
    }
    int fill_rc = s_fill_ahead (self, extent);
    if (fill_rc) {
        return fill_rc;
    }
    vfs_file_t *file = log_store_current (self)->file;
    const uint8_t *data = buffer->bytes.data + extent->from;
    size_t bytes = log_align (extent->to - extent->from, LOG_FLUSH_ALIGN);
    int rc = dt_planted (DT_PLANTED_ACK_BEFORE_SYNC)
                 ? file->ops->write (file, data, bytes, extent->file_offset)
                 : s_write_parts (self, file, data, bytes, extent->file_offset);
    if (rc && dt_planted (DT_PLANTED_RETRY_SYNC)) {
        rc = file->ops->sync (file);
    }
    // A write before this one may have failed meanwhile: then this one never lands.
    return rc ? log_store_fail (self, rc, "writing entries") : self->failed;
}

static int s_write_buffer (log_store_t *self, log_write_buffer_t *buffer)
{
    while (buffer->written < buffer->extent_count) {
        int rc = s_write_extent (self, buffer, &buffer->extents[buffer->written]);
        if (rc) {
            return rc;
        }
        buffer->written++;
        s_land (self);
    }
    return 0;
}

// Write what was appended since the last flush began.
static int s_write_active (log_store_t *self)
{
    log_write_buffer_t *buffer = log_store_active (self);
    if (buffer->extent_count == 0) {
        return 0;
    }
    s_end_buffer (self, buffer);
    buffer->rolls = buffer->extent_count > 1 || buffer->extents[0].begins_segment;
    self->closed++;
    s_note_flush (self, buffer);
    const int64_t began_ns = self->env->now_ns (self->env);
    const int rc = s_write_buffer (self, buffer);
    log_bulk_note_time (&self->bulk, self->env->now_ns (self->env) - began_ns);
    return rc;
}

int log_store_flush_buffers (log_store_t *self)
{
    uint64_t last = self->last_index;
    // What an earlier flush had no space for comes first.
    while (self->closed > 0) {
        int rc = s_write_buffer (self, &self->buffers[self->oldest]);
        if (rc) {
            return rc;
        }
    }
    // What was appended meanwhile is for the next flush: it may have to wait for a hard state.
    return self->last_index == last ? s_write_active (self) : 0;
}

void log_store_clear_buffer (log_write_buffer_t *buffer)
{
    dt_buffer_clear (&buffer->bytes);
    buffer->extent_count = 0;
    buffer->written = 0;
    buffer->landed = 0;
}

bool log_store_can_flush (log_store_t *self)
{
    if (self->writing || self->flights == 0) {
        return !self->writing;
    }
    const log_write_buffer_t *active = log_store_active (self);
    return self->closed < LOG_FLIGHTS_MAX && self->failed == 0 && !self->filling &&
           !self->buffers[self->oldest].rolls && active->extent_count == 1 &&
           !active->extents[0].begins_segment && s_can_overlap (self);
}

int log_store_flush (log_store_t *self, uint64_t *durable_index)
{
    dt_assert (log_store_can_flush (self));
    uint64_t last = self->last_index;
    int rc = self->failed;
    self->flights++;
    if (rc == 0) {
        rc = self->flights == 1 ? log_store_flush_buffers (self) : s_write_active (self);
    }
    self->flights--;
    if (rc == 0) {
        *durable_index = dt_planted (DT_PLANTED_DURABLE_PAST_HOLE) ? last : self->durable_index;
    }
    return rc;
}

int log_store_mark (log_store_t *self)
{
    if (self->failed) {
        return self->failed;
    }
    dt_assert (!self->writing);
    if (log_store_pending_bytes (self) > 0 || self->proven >= self->durable_index ||
        self->durable_index < log_store_current (self)->header.first_index) {
        return 0; // nothing to prove, or the next batch or segment does
    }
    log_entry_t marker = {
        .index = self->last_index,
        .term = self->last_term,
        .type = LOG_RECORD_MARKER,
    };
    log_store_encode (self, &marker);
    log_store_enter (self);
    int rc = log_store_flush_buffers (self);
    log_store_leave (self);
    return rc;
}
