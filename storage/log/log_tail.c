#include "storage/log/log_tail.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "storage/storage_bytes.h"

enum { READ_BYTES = 1024 * 1024 };

// --- records -------------------------------------------------------------------------------------

// Takes the reference to the blob.
static log_batch_t *s_record_new (dt_blob_t *blob, const log_entry_t *entry)
{
    log_batch_t *record = log_batch_new (1);
    record->blob = blob;
    record->entries[record->count++] = *entry;
    return record;
}

log_batch_t *log_tail_record_new (const log_tail_head_t *head, const dt_buffer_t *entries)
{
    dt_assert (head->first > 0 && head->first <= head->last && entries->bytes > 0);
    dt_blob_t *blob = dt_blob_new (LOG_TAIL_HEAD_BYTES + entries->bytes);
    uint8_t *data = dt_blob_data (blob);
    bytes_put_u32 (data, head->group_id);
    bytes_put_u32 (data + 4, head->place.salt);
    bytes_put_u64 (data + 8, head->place.seq);
    bytes_put_u64 (data + 16, head->first);
    bytes_put_u64 (data + 24, head->last);
    bytes_put_u64 (data + 32, head->prev_term);
    memcpy (data + LOG_TAIL_HEAD_BYTES, entries->data, entries->bytes);
    return s_record_new (blob, &(log_entry_t){.term = 1,
                                              .type = LOG_ENTRY_COMMAND,
                                              .payload = data,
                                              .payload_bytes = (uint32_t) dt_blob_bytes (blob)});
}

log_tail_head_t log_tail_record_head (const log_batch_t *record)
{
    dt_assert (record->count == 1 && record->entries[0].payload_bytes >= LOG_TAIL_HEAD_BYTES);
    const uint8_t *data = record->entries[0].payload;
    return (log_tail_head_t){.group_id = bytes_get_u32 (data),
                             .place = {bytes_get_u32 (data + 4), bytes_get_u64 (data + 8)},
                             .first = bytes_get_u64 (data + 16),
                             .last = bytes_get_u64 (data + 24),
                             .prev_term = bytes_get_u64 (data + 32)};
}

// The entries of a record, which stay in its memory. NULL if it is malformed.
static log_batch_t *s_decode (const log_batch_t *record)
{
    const log_entry_t *whole = &record->entries[0];
    if (whole->payload_bytes < LOG_TAIL_HEAD_BYTES) {
        return NULL;
    }
    const log_tail_head_t head = log_tail_record_head (record);
    const uint8_t *place = whole->payload + LOG_TAIL_HEAD_BYTES;
    size_t left = whole->payload_bytes - LOG_TAIL_HEAD_BYTES;
    if (head.first == 0 || head.last < head.first ||
        head.last - head.first >= left / LOG_ENTRY_HEADER_BYTES) {
        return NULL;
    }
    log_batch_t *batch = log_batch_new ((uint32_t) (head.last - head.first + 1));
    for (uint64_t term = head.prev_term; batch->count < batch->capacity; batch->count++) {
        log_entry_t *entry = &batch->entries[batch->count];
        if (!log_entry_decode (&place, &left, entry) || entry->term == 0 || entry->term < term ||
            entry->type > LOG_ENTRY_TYPE_LAST) {
            log_batch_unref (&batch);
            return NULL;
        }
        entry->index = head.first + batch->count;
        term = entry->term;
    }
    return batch;
}

// --- tails ---------------------------------------------------------------------------------------

static size_t s_count (const log_tail_t *self)
{
    return self ? self->records.bytes / sizeof (log_batch_t *) : 0;
}

log_batch_t *log_tail_record (const log_tail_t *self, size_t at)
{
    return at < s_count (self) ? ((log_batch_t **) (void *) self->records.data)[at] : NULL;
}

log_tail_t *log_tail_of (dt_by_id_t *tails, uint32_t group_id)
{
    log_tail_t *self = dt_by_id_find (tails, group_id);
    if (!self) {
        self = dt_zalloc (1, sizeof *self);
        dt_by_id_add (tails, group_id, self);
    }
    return self;
}

void log_tail_destroy (void *tail)
{
    log_tail_t *self = tail;
    log_tail_drop (self, UINT64_MAX);
    dt_buffer_deinit (&self->records);
    free (self);
}

void log_tail_drop (log_tail_t *self, uint64_t index)
{
    size_t count = 0;
    for (log_batch_t *record;
         (record = log_tail_record (self, count)) && log_tail_record_head (record).last <= index;
         count++) {
        log_batch_unref (&record);
    }
    if (count > 0) {
        const size_t bytes = count * sizeof (log_batch_t *);
        self->records.bytes -= bytes;
        memmove (self->records.data, self->records.data + bytes, self->records.bytes);
    }
}

void log_tail_add (log_tail_t *self, log_batch_t *record)
{
    const log_batch_t *oldest = log_tail_record (self, 0);
    if (oldest && !log_place_is_same (log_tail_record_head (oldest).place,
                                      log_tail_record_head (record).place)) {
        log_tail_drop (self, UINT64_MAX);
    }
    dt_buffer_append (&self->records, (const void *) &record, sizeof (log_batch_t *));
}

uint64_t log_tail_last (const log_tail_t *self)
{
    return self && self->is_damaged ? UINT64_MAX
           : s_count (self) > 0
               ? log_tail_record_head (log_tail_record (self, s_count (self) - 1)).last
               : 0;
}

int log_tail_replay (const log_tail_t *self, const log_store_t *log, log_tail_fn *take,
                     void *argument)
{
    if (s_count (self) == 0) {
        return 0;
    }
    int rc = log_store_judge_place (log, log_tail_record_head (log_tail_record (self, 0)).place);
    if (rc == DT_ERR_NOT_FOUND && !dt_planted (DT_PLANTED_JOURNAL_NOT_VOIDED)) {
        return 0;
    }
    uint64_t last = log_store_last (log), term = 0;
    rc = rc == DT_ERR_CORRUPT ? rc : log_store_term (log, last, &term);
    for (size_t i = 0; rc == 0 && i < s_count (self); i++) {
        const log_tail_head_t head = log_tail_record_head (log_tail_record (self, i));
        if (head.last <= last) {
            continue;
        }
        if (head.first > last + 1) {
            return DT_ERR_CORRUPT;
        }
        log_batch_t *batch = s_decode (log_tail_record (self, i));
        // A record that an earlier start could not read was never acknowledged, and the log has gone on.
        if (term == (head.first > last ? head.prev_term : log_batch_entry (batch, last)->term)) {
            rc = take (argument, batch, last + 1);
            last = head.last;
            term = log_batch_entry (batch, last)->term;
        } else {
            i = s_count (self);
        }
        log_batch_unref (&batch);
    }
    return rc;
}

// --- reading the journal -------------------------------------------------------------------------

log_store_options_t log_journal_store_options (vfs_t *vfs, const dt_env_t *env,
                                               const data_dir_identity_t *identity)
{
    return (log_store_options_t){
        .vfs = vfs,
        .env = env,
        .directory = LOG_JOURNAL_DIRECTORY,
        .identity = {.cluster_id = identity->cluster_id, .node_id = identity->node_id},
        .has_no_snapshot = true};
}

static void s_ignore (void *argument, const char *name, bool is_directory)
{
    (void) argument, (void) name, (void) is_directory;
}

bool log_journal_exists (vfs_t *vfs)
{
    return vfs->ops->list (vfs, LOG_JOURNAL_DIRECTORY, s_ignore, NULL) != DT_ERR_NOT_FOUND;
}

// Only the groups in `tails` get their records.
static int s_sort (const log_batch_t *batch, dt_by_id_t *tails)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        log_batch_t *record = s_record_new (dt_blob_ref (batch->blob), &batch->entries[i]);
        log_batch_t *entries = s_decode (record);
        log_tail_t *tail =
            entries ? dt_by_id_find (tails, log_tail_record_head (record).group_id) : NULL;
        if (tail) {
            log_tail_add (tail, record);
        } else {
            log_batch_unref (&record);
        }
        if (!entries) {
            return DT_ERR_CORRUPT;
        }
        log_batch_unref (&entries);
    }
    return 0;
}

static int s_read_needed (log_store_t *journal, dt_by_id_t *tails)
{
    const uint64_t first = log_store_first (journal), last = log_store_last (journal);
    if (last < first) { // Its last record is always kept.
        return last == 0 ? 0 : DT_ERR_CORRUPT;
    }
    log_batch_t *batch = NULL;
    int rc = log_store_read (journal, last, last, 0, &batch);
    const uint64_t needed = rc ? first : batch->entries[0].session_ack;
    for (uint64_t next = needed > first ? needed : first; rc == 0 && next <= last;) {
        log_batch_unref (&batch);
        rc = log_store_read (journal, next, last, READ_BYTES, &batch);
        rc = rc ? rc : s_sort (batch, tails);
        next += rc ? 0 : batch->count;
    }
    log_batch_unref (&batch);
    return rc == 0 && needed < first ? DT_ERR_CORRUPT : rc;
}

static void s_add_group (void *tails, const char *name, bool is_directory)
{
    uint32_t group_id;
    (void) is_directory; // It may be a link.
    if (data_dir_parse_group (name, &group_id)) {
        (void) log_tail_of (tails, group_id);
    }
}

int log_tails_read (vfs_t *vfs, const dt_env_t *env, const data_dir_identity_t *identity,
                    dt_by_id_t *tails)
{
    if (identity->version != DATA_DIR_VERSION_JOURNAL) {
        return 0;
    }
    log_store_options_t options = log_journal_store_options (vfs, env, identity);
    log_store_t *journal = NULL;
    log_report_t report = {0};
    dt_by_id_t all = {0};
    options.salvage = true;
    int rc = vfs->ops->list (vfs, "groups", s_add_group, &all);
    rc = rc ? rc : log_store_open_readonly (&options, &journal, &report);
    rc = rc ? rc : s_read_needed (journal, &all);
    log_store_close (&journal);
    const bool is_damaged = rc == DT_ERR_CORRUPT || rc == DT_ERR_NOT_FOUND ||
                            (rc == 0 && report.verdict == LOG_VERDICT_CORRUPT);
    if (is_damaged) {
        dt_log_error (env, "log",
                      "the directory " LOG_JOURNAL_DIRECTORY " is damaged or missing (%s), so the "
                      "last writes of any group may be lost on this node",
                      report.why[0] ? report.why : dt_error_text (rc));
    }
    for (log_tail_t *tail; (tail = dt_by_id_at (&all, 0));) {
        const uint64_t group_id = dt_by_id_id_at (&all, 0);
        (void) dt_by_id_take (&all, group_id);
        tail->is_damaged = is_damaged && !dt_planted (DT_PLANTED_JOURNAL_DAMAGE_IGNORED);
        if (log_tail_last (tail) > 0) {
            dt_by_id_add (tails, group_id, tail);
        } else {
            log_tail_destroy (tail);
        }
    }
    return is_damaged ? 0 : rc;
}
