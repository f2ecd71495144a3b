#include "storage/log/log_recovery_internal.h"

#include <stdio.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"

void log_recovery_place (log_recovery_t *self, uint64_t seq, uint64_t offset, uint64_t index,
                         const char *why)
{
    log_report_t *report = self->report;
    char path[LOG_PATH_BYTES];
    log_segment_path (path, self->options->directory, seq);
    snprintf (report->file, sizeof report->file, "%.255s", path);
    snprintf (report->why, sizeof report->why, "%s", why);
    report->offset = offset;
    report->index = index;
}

int log_recovery_corrupt (log_recovery_t *self, uint64_t seq, uint64_t offset, uint64_t index,
                          const char *why)
{
    log_recovery_place (self, seq, offset, index, why);
    self->report->verdict = LOG_VERDICT_CORRUPT;
    dt_log_error (self->options->env, "log", "%s is corrupt at offset %llu, entry %llu: %s",
                  self->report->file, (unsigned long long) offset, (unsigned long long) index, why);
    return DT_ERR_CORRUPT;
}

static void s_note_header (log_survey_t *survey, const log_record_t *record, uint64_t offset)
{
    uint64_t end = offset + log_record_bytes (record->entry.payload_bytes);
    survey->proven = record->synced_index > survey->proven ? record->synced_index : survey->proven;
    if (record->entry.index > survey->highest) {
        survey->highest = record->entry.index;
        survey->wall_ms = record->entry.wall_ms;
    }
    survey->highest_end = end > survey->highest_end ? end : survey->highest_end;
}

// One sector, or what is left of one that begins with sound records, at `at` in the window; the
// window begins at `offset` in the file.
static void s_survey_sector (const uint8_t *window, size_t window_bytes, size_t at, size_t end,
                             uint64_t offset, const log_record_scope_t *scope, log_survey_t *survey)
{
    bool whole = (offset + at) % LOG_FLUSH_ALIGN == 0;
    if (log_bytes_zero (window + at, end - at) ||
        (whole && log_sector_unwritten (window + at, end - at, scope))) {
        return;
    }
    size_t last = end;
    while (window[last - 1] == 0) {
        last--;
    }
    survey->written_end = offset + last;
    for (; at < end && at + LOG_RECORD_HEADER_BYTES <= window_bytes; at += 8) {
        log_record_t record;
        if (log_record_decode_header (window + at, scope, &record)) {
            s_note_header (survey, &record, offset + at);
        }
    }
}

int log_recovery_survey (log_recovery_t *self, vfs_file_t *file, const log_segment_t *segment,
                         uint64_t from, log_survey_t *survey)
{
    log_record_scope_t scope = log_segment_scope (&segment->header);
    uint64_t end = segment->header.segment_bytes;
    survey->written_end = from;
    while (from < end) {
        size_t got = 0;
        // Windows end with a sector.
        size_t bytes = LOG_RECOVERY_WINDOW_BYTES - from % LOG_FLUSH_ALIGN;
        bytes = bytes < end - from ? bytes : end - from;
        log_recovery_need_window (self, bytes);
        uint64_t unreadable; // counts as written, by whom nobody knows
        int rc = log_read_around (file, self->window, bytes, from, &got, &unreadable);
        if (rc) {
            return rc;
        }
        if (got < bytes) {
            return log_recovery_corrupt (self, segment->header.seq, from + got, 0,
                                         "the file has been truncated");
        }
        for (size_t at = 0; at < bytes;) {
            uint64_t sector_end = log_align (from + at + 1, LOG_FLUSH_ALIGN) - from;
            size_t to = sector_end < bytes ? sector_end : bytes;
            s_survey_sector (self->window, bytes, at, to, from, &scope, survey);
            at = to;
        }
        // A header may lie across the windows' border: the next one begins a sector earlier.
        from += bytes;
        from -= from < end ? LOG_FLUSH_ALIGN : 0;
    }
    return 0;
}

// Does a sector that the record at [from, to) touches still show nothing of it? One that begins
// with the record before does not.
static int s_has_unwritten_sector (log_recovery_t *self, vfs_file_t *file,
                                   const log_record_scope_t *scope, uint64_t from, uint64_t to,
                                   bool *unwritten)
{
    *unwritten = false;
    from = log_align (from, LOG_FLUSH_ALIGN);
    while (from < to && !*unwritten) {
        size_t got = 0;
        uint64_t unreadable;
        int rc = log_read_around (file, self->window, LOG_FLUSH_ALIGN, from, &got, &unreadable);
        if (rc) {
            return rc;
        }
        *unwritten = got == LOG_FLUSH_ALIGN && log_sector_unwritten (self->window, got, scope);
        from += LOG_FLUSH_ALIGN;
    }
    return 0;
}

// Is the sector in which the last sound record ends unwritten? Then that record is whole only
// because the rest of it is what stood there, zeros for instance. Of a write that was finished,
// something follows it in the sector: the next record, or a marker.
static int s_ends_in_unwritten_sector (log_recovery_t *self, vfs_file_t *file,
                                       const log_segment_t *segment, bool *unwritten)
{
    *unwritten = false;
    if (segment->end_offset % LOG_FLUSH_ALIGN == 0) {
        return 0;
    }
    log_record_scope_t scope = log_segment_scope (&segment->header);
    size_t got = 0;
    uint64_t unreadable;
    int rc = log_read_around (file, self->window, LOG_FLUSH_ALIGN,
                              segment->end_offset - segment->end_offset % LOG_FLUSH_ALIGN, &got,
                              &unreadable);
    *unwritten = rc == 0 && log_sector_unwritten (self->window, got, &scope);
    return rc;
}

// What stands from run->position on was written by halves and can go.
static int s_cut_off (log_recovery_t *self, const log_segment_t *segment, const log_run_t *run,
                      const log_survey_t *survey, const char *why)
{
    log_recovery_place (self, segment->header.seq, run->position, segment->last_index + 1, why);
    self->report->verdict = LOG_VERDICT_TORN;
    self->report->torn_bytes = survey->written_end - run->position;
    self->torn_from = run->position;
    self->torn_to = survey->written_end;
    return 0;
}

// The records of the last segment ended at run->position. Why?
int log_recovery_judge_tail (log_recovery_t *self, log_segment_t *segment, const log_run_t *run,
                             log_run_result_t result, vfs_file_t *file)
{
    uint64_t seq = segment->header.seq;
    uint64_t next = segment->last_index + 1;
    log_survey_t survey = {.proven = self->proven};
    int rc = log_recovery_survey (self, file, segment, run->position, &survey);
    if (rc) {
        return rc;
    }
    if (survey.written_end == run->position) {
        return 0;
    }
    const char *why =
        result == LOG_RUN_BAD ? run->why : "a record is missing in the middle of the log";
    if (dt_planted (DT_PLANTED_ROT_CUT_OFF)) {
        return s_cut_off (self, segment, run, &survey, why);
    }
    if (survey.proven >= next) {
        self->proven = survey.proven;
        return log_recovery_corrupt (self, seq, run->position, next, why);
    }
    uint64_t hint = self->options->durable_hint;
    if (hint >= next && hint > self->options->snapshot_index) {
        return log_recovery_corrupt (self, seq, run->position, next, why);
    }
    bool torn = true;
    if (result == LOG_RUN_BAD) {
        uint64_t bytes = LOG_RECORD_HEADER_BYTES;
        if (run->header_valid && run->bad.entry.index == next) {
            bytes += run->bad.entry.payload_bytes;
        }
        uint64_t to = bytes < run->limit - run->position ? run->position + bytes : run->limit;
        rc = s_has_unwritten_sector (self, file, &run->scope, run->position, to, &torn);
        if (rc == 0 && !torn) {
            rc = s_ends_in_unwritten_sector (self, file, segment, &torn);
        }
        if (rc) {
            return rc;
        }
    }
    if (!torn) {
        self->report->suspect = true;
        return log_recovery_corrupt (self, seq, run->position, next, why);
    }
    return s_cut_off (self, segment, run, &survey, why);
}

// The records are sound; do they fit to the snapshot and to what is known durable?
int log_recovery_check_bounds (log_recovery_t *self)
{
    const log_store_options_t *options = self->options;
    const log_segment_t *oldest = self->segments[0];
    const log_segment_t *last = self->segments[self->segment_count - 1];
    uint64_t hint = options->durable_hint;
    if (hint > last->last_index && hint > options->snapshot_index) {
        return log_recovery_corrupt (self, last->header.seq, last->end_offset, last->last_index + 1,
                                     "committed entries are missing from the end of the log");
    }
    uint64_t snapshot = options->snapshot_index;
    uint64_t before = oldest->header.first_index - 1;
    if (before > snapshot && !options->has_no_snapshot) {
        log_recovery_place (self, oldest->header.seq, 0, snapshot + 1,
                            "the log begins after the end of the snapshot");
        dt_log_error (options->env, "log",
                      "%s: the log begins at entry %llu, but the snapshot ends at entry %llu",
                      self->report->file, (unsigned long long) before + 1,
                      (unsigned long long) snapshot);
        return DT_ERR_GAP;
    }
    if (snapshot == 0 || (options->may_catch_up && last->last_index < snapshot)) {
        return 0;
    }
    uint64_t term =
        snapshot == before ? oldest->header.prev_term : log_index_term (&self->index, snapshot);
    self->restart = last->last_index < snapshot || term != options->snapshot_term;
    if (self->restart && hint > snapshot) {
        return log_recovery_corrupt (self, last->header.seq, 0, snapshot,
                                     "the log and the snapshot disagree about a committed entry");
    }
    return 0;
}
