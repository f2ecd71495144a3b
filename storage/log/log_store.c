#include "storage/log/log_store.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/log/log_store_internal.h"

enum {
    DIRECTORY_BYTES_MAX = 400, // leaves room for the names
    BUFFER_BYTES_MIN = 64 * 1024,
    BUFFER_ALIGN = 4096,
    BUFFER_BYTES_SMALL = 128 * 1024, // one that outgrows this is in for large writes
    GROWTH = 2,                      // from one segment to the next
    FILES_ENOUGH = 16,               // of one length: the next one may be longer
    LEAST_PIECES = 4,                // of a segment that is needed before a longer one is ready
};

// A segment that lasts longer is long enough.
#define BRIEF_NS (1000 * INT64_C (1000000))

int log_store_fail (log_store_t *self, int rc, const char *what)
{
    dt_assert (rc != 0);
    if (self->failed == 0) {
        self->failed = DT_ERR_DISK_FAILED;
        dt_log_error (self->env, "log",
                      "%s: %s failed: %s; no further writes will be made to this log",
                      self->directory, what, dt_error_text (rc));
    }
    return self->failed;
}

void log_store_enter (log_store_t *self)
{
    dt_assert (!self->writing);
    dt_assert (self->flights == 0);
    self->writing = true;
}

void log_store_leave (log_store_t *self)
{
    dt_assert (self->writing);
    self->writing = false;
}

// --- appending -----------------------------------------------------------------------------------

// Make room for `bytes` more. Extents begin at multiples of LOG_FLUSH_ALIGN in memory as on disk,
// so that the vfs can hand them to the device without a copy. From small pages a direct write of
// 400 to 800 KiB was measured to take 1.3 to 1.6 times as long as from a large one: hence large
// pages, once a log has such writes.
static uint8_t *s_reserve (const log_store_t *self, dt_buffer_t *buffer, size_t bytes)
{
    size_t needed = buffer->bytes + bytes + LOG_FLUSH_ALIGN; // with room to fill the last sector
    if (buffer->capacity < needed) {
        size_t capacity = buffer->capacity ? buffer->capacity : BUFFER_BYTES_MIN;
        while (capacity < needed) {
            capacity *= 2;
        }
        bool large = capacity > BUFFER_BYTES_SMALL;
        if (large && capacity < DT_ENV_LARGE_BYTES) {
            capacity = DT_ENV_LARGE_BYTES;
        }
        uint8_t *data = dt_malloc_aligned (large ? DT_ENV_LARGE_BYTES : BUFFER_ALIGN, capacity);
        if (large && self->env->advise_large) {
            self->env->advise_large (self->env, data, capacity);
        }
        if (buffer->bytes) {
            memcpy (data, buffer->data, buffer->bytes);
        }
        free (buffer->data);
        buffer->data = data;
        buffer->capacity = capacity;
    }
    return buffer->data + buffer->bytes;
}

static bool s_takes (uint32_t segment_bytes, uint64_t record_bytes)
{
    return segment_bytes > 0 &&
           LOG_SEGMENT_HEADER_BYTES + record_bytes <= log_segment_limit (segment_bytes);
}

// Have the next segment take a record of so many bytes.
static void s_fit (log_store_t *self, uint64_t bytes)
{
    while (!s_takes (self->least_bytes, bytes)) {
        uint64_t more = (uint64_t) self->least_bytes * GROWTH;
        // A leader with a higher segment-size may send an entry that needs a longer file.
        const bool stops = self->least_bytes < self->segment_bytes_max && more > self->segment_bytes_max;
        self->least_bytes = stops ? self->segment_bytes_max : (uint32_t) more;
    }
    if (self->segment_bytes < self->least_bytes) {
        self->segment_bytes = self->least_bytes;
    }
}

// Have the next segment be so long, within the bound, if the disk gets that far in time.
static void s_grow_to (log_store_t *self, uint64_t next)
{
    next = next < self->segment_bytes_max ? next : self->segment_bytes_max;
    self->segment_bytes = next > self->segment_bytes ? (uint32_t) next : self->segment_bytes;
    uint32_t least = LEAST_PIECES * self->piece_bytes;
    least = self->segment_bytes < least ? self->segment_bytes : least;
    self->least_bytes = least > self->least_bytes ? least : self->least_bytes;
}

void log_store_grow (log_store_t *self, int64_t lasted_ns)
{
    uint64_t bytes = log_store_current (self)->header.segment_bytes;
    bool longer = lasted_ns < BRIEF_NS || log_store_bytes (self) >= bytes * FILES_ENOUGH;
    s_grow_to (self, longer ? bytes * GROWTH : bytes);
}

// Encode one record behind the last one of an extent.
static void s_encode (log_store_t *self, log_write_buffer_t *buffer, log_extent_t *extent,
                      const log_entry_t *entry)
{
    uint64_t bytes = log_record_bytes (entry->payload_bytes);
    log_record_scope_t scope = {
        .salt = self->salt,
        .group_id = self->identity.group_id,
        .segment_seq = (uint32_t) self->plan_seq,
    };
    uint8_t *to = s_reserve (self, &buffer->bytes, bytes);
    self->chain = log_record_encode (to, &scope, entry, self->durable_index, self->chain);
    buffer->bytes.bytes += bytes;
    buffer->proof = self->durable_index;
    extent->last_offset = (uint32_t) self->plan_offset;
    if (bytes > LOG_TELLING_BYTES && extent->mute_offset == 0) {
        extent->mute_offset = extent->last_offset;
    }
    self->plan_offset += bytes;
    self->last_index = entry->index;
    self->last_term = entry->term;
    extent->to = buffer->bytes.bytes;
    extent->last_index = entry->index;
    extent->last_term = entry->term;
    extent->chain = self->chain;
}

static void s_encode_marker (log_store_t *self, log_write_buffer_t *buffer)
{
    log_entry_t marker = {
        .index = self->last_index,
        .term = self->last_term,
        .type = LOG_RECORD_MARKER,
    };
    s_encode (self, buffer, &buffer->extents[buffer->extent_count - 1], &marker);
}

void log_store_add_marker (log_store_t *self, log_write_buffer_t *buffer)
{
    self->plan_offset = log_align (self->plan_offset, LOG_FLUSH_ALIGN);
    dt_assert (self->plan_offset + LOG_FLUSH_ALIGN <= self->plan_limit);
    s_encode_marker (self, buffer);
    log_store_end_extent (self, buffer);
}

void log_store_end_extent (log_store_t *self, log_write_buffer_t *buffer)
{
    if (buffer->extent_count == 0) {
        return;
    }
    log_extent_t *extent = &buffer->extents[buffer->extent_count - 1];
    bool rest = extent->last_offset / LOG_FLUSH_ALIGN != self->plan_offset / LOG_FLUSH_ALIGN &&
                self->plan_offset % LOG_FLUSH_ALIGN != 0;
    if (rest && self->plan_offset + LOG_RECORD_HEADER_BYTES <= self->plan_limit) {
        // Only the rest of a record is in the last sector, and it may be zeros.
        s_encode_marker (self, buffer);
    }
    size_t pad = log_align (buffer->bytes.bytes, LOG_FLUSH_ALIGN) - buffer->bytes.bytes;
    memset (s_reserve (self, &buffer->bytes, pad), 0, pad);
    buffer->bytes.bytes += pad;
}

// Begin an extent where the plan stands, in the current segment or in a new one, for a record of so
// many bytes.
static log_extent_t *s_begin_extent (log_store_t *self, log_write_buffer_t *buffer,
                                     bool new_segment, uint64_t bytes)
{
    if (buffer->extent_count == buffer->extent_capacity) {
        buffer->extent_capacity = buffer->extent_capacity ? buffer->extent_capacity * 2 : 4;
        buffer->extents =
            dt_realloc (buffer->extents, buffer->extent_capacity * sizeof buffer->extents[0]);
    }
    log_store_end_extent (self, buffer);
    log_extent_t *extent = &buffer->extents[buffer->extent_count++];
    *extent = (log_extent_t){
        .begins_segment = new_segment,
        .from = buffer->bytes.bytes,
        .to = buffer->bytes.bytes,
        .first_index = self->last_index + 1,
        .prev_seq = self->plan_seq,
        .prev_term = self->last_term,
        .prev_chain = self->chain,
    };
    if (new_segment) {
        if (self->planned_rolls > 0) {
            s_grow_to (self, (uint64_t) self->segment_bytes * GROWTH); // this one is not even begun
        }
        // A file that is ready goes to the segment that is begun next.
        uint32_t ready = self->planned_rolls == 0 ? log_spares_length (&self->spares, 0) : 0;
        if (!s_takes (ready, bytes)) {
            s_fit (self, bytes);
        }
        extent->segment_bytes = ready > self->least_bytes ? ready : self->least_bytes;
        self->plan_seq = self->next_seq++;
        self->plan_offset = LOG_SEGMENT_HEADER_BYTES;
        self->plan_limit = log_segment_limit (extent->segment_bytes);
        self->planned_rolls++;
    }
    extent->seq = self->plan_seq;
    extent->file_offset = (uint32_t) self->plan_offset;
    return extent;
}

// The extent the next record of so many bytes goes to.
static log_extent_t *s_extent_for (log_store_t *self, log_write_buffer_t *buffer, uint64_t bytes)
{
    if (buffer->extent_count > 0) {
        if (self->plan_offset + bytes <= self->plan_limit) {
            return &buffer->extents[buffer->extent_count - 1];
        }
        return s_begin_extent (self, buffer, true, bytes);
    }
    uint64_t aligned = log_align (self->plan_offset, LOG_FLUSH_ALIGN);
    if (aligned + bytes > self->plan_limit) {
        return s_begin_extent (self, buffer, true, bytes);
    }
    self->plan_offset = aligned;
    return s_begin_extent (self, buffer, false, bytes);
}

void log_store_encode (log_store_t *self, const log_entry_t *entry)
{
    log_write_buffer_t *buffer = log_store_active (self);
    uint64_t bytes = log_record_bytes (entry->payload_bytes);
    log_extent_t *extent = s_extent_for (self, buffer, bytes);
    if (entry->type <= LOG_ENTRY_TYPE_LAST) {
        log_index_note (&self->index, entry->index, entry->term, self->plan_seq,
                        (uint32_t) self->plan_offset, self->chain);
    }
    s_encode (self, buffer, extent, entry);
}

uint32_t log_store_payload_bytes_max (const log_store_t *self)
{
    uint64_t room = log_segment_limit (self->segment_bytes_max) - LOG_SEGMENT_HEADER_BYTES -
                    LOG_RECORD_HEADER_BYTES - 8;
    return room < LOG_ENTRY_PAYLOAD_BYTES_MAX ? (uint32_t) room : LOG_ENTRY_PAYLOAD_BYTES_MAX;
}

size_t log_store_entry_bytes (size_t payload_bytes)
{
    return log_record_bytes (payload_bytes);
}

int log_store_append (log_store_t *self, const log_batch_t *batch, uint64_t first, uint64_t last)
{
    dt_assert (batch->count > 0);
    dt_assert (first == self->last_index + 1);
    dt_assert (first >= log_batch_first (batch));
    dt_assert (first <= last);
    dt_assert (last <= log_batch_last (batch));
    dt_assert (!self->shortening);
    if (self->failed) {
        return self->failed;
    }
    uint64_t bytes = 0;
    uint64_t term = self->last_term;
    const log_entry_t *entry = log_batch_entry (batch, first);
    for (uint64_t index = first; index <= last; index++, entry++) {
        dt_assert (entry->index == index);
        dt_assert (entry->term >= term);
        dt_assert (entry->term > 0);
        dt_assert (entry->type <= LOG_ENTRY_TYPE_LAST);
        term = entry->term;
        if (entry->payload_bytes > LOG_ENTRY_PAYLOAD_BYTES_MAX) {
            return DT_ERR_TOO_BIG;
        }
        bytes += log_record_bytes (entry->payload_bytes);
    }
    s_reserve (self, &log_store_active (self)->bytes, bytes);
    entry = log_batch_entry (batch, first);
    for (uint64_t index = first; index <= last; index++, entry++) {
        log_store_encode (self, entry);
    }
    return 0;
}

size_t log_store_pending_bytes (const log_store_t *self)
{
    size_t bytes = 0;
    for (int i = 0; i < LOG_BUFFERS; i++) {
        bytes += self->buffers[i].bytes.bytes;
    }
    return bytes;
}

// --- where the plan stands -----------------------------------------------------------------------

void log_store_replan (log_store_t *self)
{
    const log_segment_t *current = log_store_current (self);
    dt_assert (log_store_pending_bytes (self) == 0);
    self->plan_seq = current->header.seq;
    self->plan_offset = current->end_offset;
    self->plan_limit = log_segment_limit (current->header.segment_bytes);
    self->planned_rolls = 0;
    self->last_index = current->last_index;
    self->last_term = current->last_term;
    self->chain = current->end_chain;
    self->durable_index = current->last_index;
    if (self->proven > self->durable_index) {
        self->proven = self->durable_index;
    }
    self->read_next_index = 0;
}

uint64_t log_store_room (const log_store_t *self)
{
    if (self->failed || self->planned_rolls > self->spares.ready_count) {
        return 0;
    }
    // Whatever the current segment leaves unused because a record did not fit, one whole further
    // segment takes this much.
    uint64_t begin = log_align (self->plan_offset, LOG_FLUSH_ALIGN);
    uint64_t here = self->plan_limit > begin ? self->plan_limit - begin : 0;
    uint32_t next = log_spares_length (&self->spares, self->planned_rolls);
    uint64_t there = next ? log_segment_limit (next) - LOG_SEGMENT_HEADER_BYTES : 0;
    return there > here ? there : here;
}

log_place_t log_store_place (const log_store_t *self)
{
    return (log_place_t){self->salt, log_store_current (self)->header.seq};
}

bool log_store_fits (const log_store_t *self)
{
    return self->planned_rolls == 0;
}

int log_store_judge_place (const log_store_t *self, log_place_t place)
{
    uint64_t oldest = log_store_current (self)->header.seq;
    if (place.salt == self->salt && place.seq > oldest) {
        return DT_ERR_CORRUPT;
    }
    for (size_t i = self->segment_count;
         i-- > 0 && (self->segments[i]->header.flags & LOG_SEGMENT_FOLLOWS);) {
        oldest = self->segments[i]->header.prev_seq;
    }
    return place.salt == self->salt && place.seq >= oldest ? 0 : DT_ERR_NOT_FOUND;
}

// --- opening -------------------------------------------------------------------------------------

static bool s_options_valid (const log_store_options_t *options)
{
    uint32_t bytes = options->segment_bytes;
    return (bytes == 0 || (bytes >= LOG_SEGMENT_BYTES_MIN && bytes <= LOG_SEGMENT_BYTES_MAX &&
                           bytes % 4096 == 0)) &&
           options->spares_max <= LOG_SPARES_LIMIT && options->directory[0] != 0 &&
           strlen (options->directory) <= DIRECTORY_BYTES_MAX;
}

static int s_make_directory (const log_store_options_t *options)
{
    int rc = options->vfs->ops->mkdir (options->vfs, options->directory);
    if (rc) {
        return rc;
    }
    char parent[DIRECTORY_BYTES_MAX + 1];
    const char *slash = strrchr (options->directory, '/');
    size_t bytes = slash ? (size_t) (slash - options->directory) : 0;
    memcpy (parent, options->directory, bytes);
    parent[bytes] = 0;
    return options->vfs->ops->sync_directory (options->vfs, bytes ? parent : ".");
}

static log_store_t *s_new (const log_store_options_t *options)
{
    log_store_t *self = dt_zalloc (1, sizeof *self);
    self->vfs = options->vfs;
    self->env = options->env;
    self->directory = dt_strdup (options->directory);
    self->identity = options->identity;
    self->segment_bytes_max =
        options->segment_bytes ? options->segment_bytes : LOG_SEGMENT_BYTES_DEFAULT;
    self->segment_bytes = LOG_SEGMENT_BYTES_MIN;
    self->least_bytes = LOG_SEGMENT_BYTES_MIN;
    self->spares_max = options->spares_max ? options->spares_max : LOG_SPARES_DEFAULT;
    self->piece_bytes = options->piece_bytes ? options->piece_bytes : LOG_ZERO_CHUNK_BYTES;
    self->progress = options->progress;
    self->bulk.large_bytes = options->large_bytes ? options->large_bytes : LOG_BULK_LARGE_BYTES;
    log_spares_init (&self->spares, self->vfs, self->env, self->directory, self->segment_bytes,
                     self->piece_bytes, self->spares_max);
    self->spares.progress = options->progress;
    return self;
}

// Begin the log anew after the snapshot; everything else becomes a leftover.
static int s_start (log_store_t *self, const log_store_options_t *options, uint64_t seq)
{
    self->salt = (uint32_t) self->env->entropy (self->env);
    log_roll_t roll = {
        .seq = seq,
        .first_index = options->snapshot_index + 1,
        .prev_term = options->snapshot_term,
        .flags = LOG_SEGMENT_RESTART,
    };
    int rc = log_store_roll (self, &roll);
    if (rc == 0) {
        self->proven = options->snapshot_index;
    }
    return rc;
}

// Take over what recovery found.
static void s_adopt (log_store_t *self, log_recovery_t *recovery)
{
    self->segments = recovery->segments;
    self->segment_count = recovery->segment_count;
    self->index = recovery->index;
    self->configs = recovery->configs;
    recovery->configs = (log_numbers_t){0};
    self->proven = recovery->proven;
    self->salt = log_store_current (self)->header.salt;
    recovery->segments = NULL;
    recovery->segment_count = 0;
    recovery->index = (log_index_t){0};
}

// Go on after the last entry that was kept of a damaged log, in a new segment.
static int s_go_on (log_store_t *self, uint64_t seq)
{
    log_segment_t *last = log_store_current (self);
    log_roll_t roll = {
        .seq = seq,
        .first_index = last->last_index + 1,
        .prev_seq = last->header.seq,
        .prev_term = last->last_term,
        .prev_chain = last->end_chain,
    };
    int rc = log_store_roll (self, &roll);
    return rc ? rc : log_store_rest_file (self, last);
}

// The scan is done and gave rc; bring store and disk into one state.
static int s_settle (log_store_t *self, const log_store_options_t *options,
                     log_recovery_t *recovery, int rc)
{
    log_report_t *report = recovery->report;
    uint64_t seq = 1;
    if (recovery->logs.count > 0) {
        seq = recovery->logs.numbers[recovery->logs.count - 1] + 1;
    }
    report->created = rc == DT_ERR_NOT_FOUND;
    report->restarted = rc == 0 && recovery->restart;
    bool start = report->created || report->restarted;
    rc = start ? s_make_directory (options) : log_recovery_repair (recovery);
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, self->directory);
    }
    if (rc) {
        return rc;
    }
    // All names are durable: no spare can turn out to have been a segment.
    log_recovery_spares (recovery, &self->spares);
    if (start) {
        rc = s_start (self, options, seq);
    } else {
        s_adopt (self, recovery);
        rc = recovery->cut ? s_go_on (self, seq) : 0;
    }
    if (rc == 0) {
        rc = log_recovery_sweep (recovery, self->segments, self->segment_count);
    }
    if (rc == 0 && report->leftovers > 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, self->directory);
    }
    if (rc == 0) {
        // The first segment of all is for logs that hardly grow.
        log_store_grow (self, report->created ? 0 : INT64_MAX);
        self->next_seq = log_store_current (self)->header.seq + 1;
        log_store_replan (self);
        report->segments = self->segment_count;
        report->first_index = log_store_first (self);
        report->last_index = self->last_index;
        report->proven_index = self->proven;
    }
    return rc;
}

static void s_free (log_store_t *self)
{
    log_spares_deinit (&self->spares);
    for (size_t i = 0; i < self->segment_count; i++) {
        if (self->segments[i]->file) {
            (void) self->segments[i]->file->ops->close (self->segments[i]->file);
        }
        free (self->segments[i]);
    }
    for (size_t i = 0; i < self->dropped_count; i++) {
        if (self->dropped[i]->file) {
            (void) self->dropped[i]->file->ops->close (self->dropped[i]->file);
        }
        free (self->dropped[i]);
    }
    for (int i = 0; i < LOG_BUFFERS; i++) {
        dt_buffer_deinit (&self->buffers[i].bytes);
        free (self->buffers[i].extents);
    }
    log_index_deinit (&self->index);
    free (self->segments);
    free (self->dropped);
    free (self->configs.numbers);
    free (self->directory);
    free (self);
}

int log_store_open (const log_store_options_t *options, log_store_t **self_p, log_report_t *report)
{
    log_report_t local;
    report = report ? report : &local;
    *report = (log_report_t){0};
    if (!s_options_valid (options)) {
        return DT_ERR_INVALID;
    }
    log_recovery_t recovery;
    int rc = log_recovery_scan (&recovery, options, report);
    if (rc == 0 || rc == DT_ERR_NOT_FOUND) {
        log_store_t *self = s_new (options);
        rc = s_settle (self, options, &recovery, rc);
        if (rc == 0) {
            log_store_check (self);
            *self_p = self;
        } else {
            s_free (self);
        }
    }
    log_recovery_deinit (&recovery);
    return rc;
}

int log_store_open_readonly (const log_store_options_t *options, log_store_t **self_p,
                             log_report_t *report)
{
    *report = (log_report_t){0};
    if (!s_options_valid (options)) {
        return DT_ERR_INVALID;
    }
    log_recovery_t recovery;
    int rc = log_recovery_scan (&recovery, options, report);
    if (rc == 0 && recovery.restart) {
        rc = DT_ERR_NOT_FOUND;
    }
    if (rc == 0) {
        log_store_t *self = s_new (options);
        s_adopt (self, &recovery);
        log_store_replan (self);
        *self_p = self;
    }
    log_recovery_deinit (&recovery);
    return rc;
}

int log_store_inspect (const log_store_options_t *options, log_report_t *report)
{
    *report = (log_report_t){0};
    if (!s_options_valid (options)) {
        return DT_ERR_INVALID;
    }
    log_recovery_t recovery;
    int rc = log_recovery_scan (&recovery, options, report);
    report->restarted = rc == 0 && recovery.restart;
    log_recovery_deinit (&recovery);
    return rc;
}

void log_store_close (log_store_t **self_p)
{
    log_store_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (!self->writing);
    dt_assert (self->flights == 0);
    dt_assert (!self->preparing);
    dt_assert (self->readers == 0);
    s_free (self);
}

// --- getters -------------------------------------------------------------------------------------

uint64_t log_store_first (const log_store_t *self)
{
    return self->segments[0]->header.first_index;
}

uint64_t log_store_last (const log_store_t *self)
{
    return self->last_index;
}

uint64_t log_store_durable (const log_store_t *self)
{
    return self->durable_index;
}

int log_store_failed (const log_store_t *self)
{
    return self->failed;
}

int log_store_term (const log_store_t *self, uint64_t index, uint64_t *term)
{
    if (index + 1 < log_store_first (self) || index > self->last_index) {
        return DT_ERR_NOT_FOUND;
    }
    *term = index < log_store_first (self) ? self->segments[0]->header.prev_term
                                           : log_index_term (&self->index, index);
    return 0;
}

uint64_t log_store_term_end (const log_store_t *self, uint64_t index)
{
    dt_assert (index >= log_store_first (self));
    dt_assert (index <= self->last_index);
    uint64_t next = log_index_next_run (&self->index, index);
    return next > 0 ? next - 1 : self->last_index;
}

uint64_t log_store_config_after (const log_store_t *self, uint64_t index)
{
    for (size_t i = 0; i < self->configs.count; i++) {
        uint64_t config = self->configs.numbers[i];
        if (config > index && config >= log_store_first (self)) {
            return config;
        }
    }
    return 0;
}

uint64_t log_store_bytes_after (const log_store_t *self, uint64_t index)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i + 1 < self->segment_count; i++) {
        bytes += self->segments[i]->header.first_index > index ? self->segments[i]->file_bytes : 0;
    }
    return bytes;
}

uint64_t log_store_bytes_between (const log_store_t *self, uint64_t first, uint64_t last)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i + 1 < self->segment_count; i++) {
        const log_segment_t *segment = self->segments[i];
        bytes += segment->last_index >= first && segment->last_index <= last ? segment->file_bytes : 0;
    }
    return bytes;
}

uint64_t log_store_first_within (const log_store_t *self, uint64_t index, uint64_t bytes_max)
{
    uint64_t bytes = log_store_bytes_between (self, 0, index);
    size_t at = 0;
    while (bytes > bytes_max) {
        bytes -= self->segments[at++]->file_bytes;
    }
    return self->segments[at]->header.first_index;
}

uint64_t log_store_bytes (const log_store_t *self)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < self->segment_count; i++) {
        bytes += self->segments[i]->file_bytes;
    }
    return bytes + (uint64_t) log_spares_count (&self->spares) * self->segment_bytes;
}

void log_store_check (const log_store_t *self)
{
    dt_assert (self->segment_count > 0);
    dt_assert (self->durable_index <= self->last_index);
    dt_assert (self->proven <= self->durable_index);
    dt_assert (log_store_first (self) <= self->last_index + 1);
    for (size_t i = 0; i < self->segment_count; i++) {
        const log_segment_t *segment = self->segments[i];
        dt_assert (!segment->dropped);
        dt_assert (segment->last_index + 1 >= segment->header.first_index);
        dt_assert (segment->header.salt == self->salt);
        if (i > 0) {
            const log_segment_t *before = self->segments[i - 1];
            dt_assert (before->header.seq == segment->header.prev_seq);
            dt_assert (before->last_index + 1 == segment->header.first_index);
            dt_assert (before->last_term == segment->header.prev_term);
            dt_assert (before->end_chain == segment->header.prev_chain);
        }
    }
    dt_assert (self->closed <= LOG_FLIGHTS_MAX);
    if (!self->writing && self->flights == 0) {
        dt_assert (log_store_current (self)->file != NULL);
        dt_assert (log_store_current (self)->last_index == self->durable_index);
        if (log_store_pending_bytes (self) == 0) {
            dt_assert (self->durable_index == self->last_index);
            dt_assert (self->planned_rolls == 0);
            dt_assert (log_store_current (self)->end_chain == self->chain);
        }
    }
    for (size_t i = 1; i < self->index.point_count; i++) {
        dt_assert (self->index.points[i - 1].index < self->index.points[i].index);
    }
    for (size_t i = 1; i < self->index.run_count; i++) {
        dt_assert (self->index.runs[i - 1].index < self->index.runs[i].index);
        dt_assert (self->index.runs[i - 1].term < self->index.runs[i].term);
    }
}
