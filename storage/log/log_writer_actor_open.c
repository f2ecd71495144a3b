// Recovery of a group's log and hard state, and what the owner is told of it.

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/log/log_writer_actor_internal.h"
#include "storage/node/data_dir.h"

#define SCAN_BYTES (1024 * 1024) // one read while looking for CONFIG entries

static void s_collect_config (log_batch_t **configs, const log_entry_t *entry)
{
    log_batch_t *grown = log_batch_new ((*configs ? (*configs)->count : 0) + 1);
    size_t bytes = *configs ? log_batch_payload_bytes (*configs) : 0;
    grown->blob = dt_blob_new (bytes + entry->payload_bytes);
    uint8_t *place = dt_blob_data (grown->blob);
    for (uint32_t i = 0; *configs && i < (*configs)->count; i++) {
        grown->entries[grown->count++] = (*configs)->entries[i];
    }
    grown->entries[grown->count++] = *entry;
    for (uint32_t i = 0; i < grown->count; i++) {
        log_entry_t *copy = &grown->entries[i];
        memcpy (place, copy->payload, copy->payload_bytes);
        copy->payload = place;
        place += copy->payload_bytes;
    }
    log_batch_unref (configs);
    *configs = grown;
}

static void s_note_term (log_writer_opened_t *opened, const log_entry_t *entry)
{
    size_t count = opened->terms_count;
    if (count > 0 && opened->terms[count - 1].term == entry->term) {
        return;
    }
    if ((count & (count + 1)) == 0) { // 0, 1, 3, 7, ...: full
        opened->terms = dt_realloc (opened->terms, (2 * count + 1) * sizeof *opened->terms);
    }
    opened->terms[opened->terms_count++] = (log_writer_run_t){entry->index, entry->term};
}

// Read what the log holds: its CONFIG entries, its terms, the cluster time of its last entry.
static int s_read_all (log_writer_t *self, log_writer_opened_t *opened)
{
    uint64_t index = log_store_first (self->store);
    uint64_t last = log_store_last (self->store);
    while (index <= last) {
        log_batch_t *batch;
        int rc = log_store_read (self->store, index, last, SCAN_BYTES, &batch);
        if (rc != 0) {
            return rc;
        }
        for (uint32_t i = 0; i < batch->count; i++) {
            s_note_term (opened, &batch->entries[i]);
            if (batch->entries[i].type == LOG_ENTRY_CONFIG) {
                s_collect_config (&opened->configs, &batch->entries[i]);
            }
        }
        const log_entry_t *end = &batch->entries[batch->count - 1];
        opened->last_term = end->term;
        opened->last_cluster_time_ms = end->cluster_time_ms;
        index = end->index + 1;
        log_batch_unref (&batch);
    }
    if (last >= log_store_first (self->store)) {
        opened->first = log_store_first (self->store);
        opened->last = last;
        opened->bytes = log_store_bytes (self->store);
    }
    return 0;
}

// Segments that the snapshot covers were not verified when the log was opened. Nobody needs one
// that turns out to be damaged.
static int s_scan (log_writer_t *self, const log_writer_open_t *open, log_writer_opened_t *opened)
{
    int rc = s_read_all (self, opened);
    if (rc != DT_ERR_CORRUPT || log_store_first (self->store) > open->snapshot_index) {
        return rc;
    }
    dt_log_warn (self->env, actor_name (self->actor),
                 "the log under %s is damaged in a part that is no longer needed because a "
                 "snapshot covers it: discarding the entries before index %llu",
                 self->directory, (unsigned long long) open->snapshot_index);
    log_batch_unref (&opened->configs);
    opened->terms_count = 0;
    free (opened->terms);
    opened->terms = NULL;
    rc = log_store_truncate_prefix (self->store, open->snapshot_index);
    return rc ? rc : s_read_all (self, opened);
}

// There is no hard state. A new group is made only where nothing else is [DISK-13].
static int s_create_hard_state (log_writer_t *self, const hard_state_options_t *options,
                                hard_state_value_t *value)
{
    int rc = data_dir_see_hard_state_lost (self->options.vfs, self->env, self->directory);
    *value = (hard_state_value_t){0};
    return rc ? rc : hard_state_create (options, value, &self->hard_state);
}

// From now on what is missing was lost. A full disk must not keep an old directory, which has no
// mark yet, from starting: the next start tries again.
static int s_mark (log_writer_t *self)
{
    bool marked = false;
    int rc = data_dir_is_marked (self->options.vfs, self->directory, &marked);
    if (rc == 0 && !marked) {
        rc = data_dir_mark (self->options.vfs, self->directory);
    }
    return rc == DT_ERR_NO_SPACE ? 0 : rc;
}

static int s_open_hard_state (log_writer_t *self, const log_writer_open_t *open,
                              hard_state_value_t *value)
{
    char path[1024];
    snprintf (path, sizeof path, "%s/hard_state", self->directory);
    hard_state_options_t options = {
        .vfs = self->options.vfs,
        .env = self->env,
        .path = path,
        .identity = self->options.identity,
    };
    int rc = hard_state_open (&options, &self->hard_state, value);
    if (rc == DT_ERR_NOT_FOUND && open->is_new) {
        rc = s_create_hard_state (self, &options, value);
    }
    return rc;
}

static void s_say_opened (log_writer_t *self, const char *path, int rc, const log_report_t *report)
{
    if (rc == DT_ERR_CORRUPT) {
        dt_log_error (self->env, actor_name (self->actor),
                      "log %s is corrupt: file %s, offset %llu, entry %llu: %s; no files were "
                      "changed; run dtutl verify log for details",
                      path, report->file, (unsigned long long) report->offset,
                      (unsigned long long) report->index, report->why);
    } else if (rc == 0) {
        bool clean = report->verdict == LOG_VERDICT_CLEAN; // as thousands of others
        dt_log (self->env, clean ? DT_LOG_DEBUG : DT_LOG_INFO, actor_name (self->actor),
                "log %s: entries %llu..%llu, %llu verified, %s", path,
                (unsigned long long) report->first_index, (unsigned long long) report->last_index,
                (unsigned long long) report->entries,
                report->verdict == LOG_VERDICT_TORN      ? "an unfinished last write was cut off"
                : report->verdict == LOG_VERDICT_CORRUPT ? "the rest of the log is damaged"
                                                         : "clean");
    }
}

static void s_say_repair (log_writer_t *self, uint64_t last)
{
    if (self->repair_until == HARD_STATE_RETURNED) {
        dt_log_info (self->env, actor_name (self->actor),
                     "the replica under %s has returned to this node, and does not vote until it "
                     "has caught up",
                     self->directory);
        return;
    }
    char until[24] = "unknown";
    if (self->repair_until != UINT64_MAX) {
        snprintf (until, sizeof until, "%llu", (unsigned long long) self->repair_until);
    }
    dt_log_error (self->env, actor_name (self->actor),
                  "REPAIR: the log under %s lost entries: it ends at entry %llu, but entries up to "
                  "%s may have been acknowledged. This node does not vote or count towards the "
                  "quorum until it has fetched those entries from other nodes",
                  self->directory, (unsigned long long) last, until);
}

// Note durably that the log lost entries, before the log is touched: the next start must know.
static int s_begin_repair (log_writer_t *self, hard_state_value_t *value, uint64_t lost_until)
{
    value->repair_until = lost_until > value->repair_until ? lost_until : value->repair_until;
    value->commit = 0; // what is kept of the log may end before it
    return hard_state_put (self->hard_state, value);
}

static int s_open_log (log_writer_t *self, const log_writer_open_t *open, hard_state_value_t *value)
{
    char path[1024];
    snprintf (path, sizeof path, "%s/log", self->directory);
    log_store_options_t options = {
        .vfs = self->options.vfs,
        .env = self->env,
        .directory = path,
        .identity = self->options.identity,
        .segment_bytes = self->options.segment_bytes,
        .spares_max = self->options.spares_max,
        .snapshot_index = open->snapshot_index,
        .snapshot_term = open->snapshot_term,
        .durable_hint = value->commit,
    };
    log_report_t report = {0};
    int rc = log_store_open (&options, &self->store, &report);
    s_say_opened (self, path, rc, &report);
    if ((rc == DT_ERR_CORRUPT || rc == DT_ERR_GAP) && open->may_repair) {
        options.repair = true;
        rc = s_begin_repair (self, value, report.lost_until);
        if (rc == 0) {
            rc = log_store_open (&options, &self->store, &report);
            s_say_opened (self, path, rc, &report);
        }
    }
    self->commit = value->commit;
    self->repair_until = value->repair_until;
    if (rc == 0 && self->repair_until > 0) {
        s_say_repair (self, log_store_last (self->store));
    }
    return rc;
}

void log_writer_on_open (log_writer_t *self, const log_writer_open_t *open)
{
    self->owner = open->owner;
    log_writer_opened_t *opened = log_writer_message_new (LOG_WRITER_OPENED);
    opened->rc = s_open_hard_state (self, open, &opened->hard_state);
    if (opened->rc == 0) {
        const hard_state_value_t *value = &opened->hard_state;
        bool used = value->term > 0 || value->commit > 0 || value->repair_until > 0;
        opened->rc = data_dir_see_log_lost (self->options.vfs, self->env, self->directory, used);
    }
    if (opened->rc == 0) {
        opened->rc = s_open_log (self, open, &opened->hard_state);
    }
    if (opened->rc == 0) {
        opened->rc = s_mark (self);
    }
    if (opened->rc == 0) {
        opened->rc = s_scan (self, open, opened);
    }
    if (opened->rc != 0) {
        self->failed = true;
    } else {
        opened->payload_bytes_max = log_store_payload_bytes_max (self->store);
    }
    log_writer_answer (self, opened);
}
