// Recovery of a group's log and hard state, and what the owner is told of it.

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/log/log_aside.h"
#include "storage/log/log_writer_actor_internal.h"
#include "storage/node/data_dir.h"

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

static void s_collect_terms (const log_store_t *store, log_writer_opened_t *opened)
{
    for (uint64_t index = opened->first; index <= opened->last;
         index = log_store_term_end (store, index) + 1) {
        size_t count = opened->terms_count++;
        if ((count & (count + 1)) == 0) { // 0, 1, 3, 7, ...: full
            opened->terms = dt_realloc (opened->terms, (2 * count + 1) * sizeof *opened->terms);
        }
        opened->terms[count].first = index;
        int rc = log_store_term (store, index, &opened->terms[count].term);
        dt_assert (rc == 0);
    }
}

static int s_collect_configs (log_store_t *store, uint64_t after, log_writer_opened_t *opened)
{
    for (uint64_t index = after; (index = log_store_config_after (store, index)) > 0;) {
        log_batch_t *batch;
        int rc = log_store_read (store, index, index, 0, &batch);
        if (rc != 0) {
            return rc;
        }
        s_collect_config (&opened->configs, &batch->entries[0]);
        log_batch_unref (&batch);
    }
    return 0;
}

// Say what the log holds. Recovery has noted its terms and where its CONFIG entries are, so only
// those entries and the last one are read.
static int s_describe (log_writer_t *self, uint64_t snapshot_index, log_writer_opened_t *opened)
{
    // A leader would otherwise send a new node the whole past instead of a snapshot.
    log_store_t *store = self->store;
    const uint64_t first = log_store_first_within (
        store, snapshot_index, self->options.keeps_past ? self->options.tail_bytes : UINT64_MAX);
    self->unneeded = first - 1;
    uint64_t last = log_store_last (store);
    if (last < first) {
        return 0;
    }
    log_batch_t *batch;
    int rc = s_collect_configs (store, first - 1, opened);
    rc = rc ? rc : log_store_read (store, last, last, 0, &batch);
    if (rc != 0) {
        log_batch_unref (&opened->configs);
        return rc;
    }
    opened->first = first;
    opened->last = last;
    opened->last_term = batch->entries[0].term;
    opened->last_cluster_time_ms = batch->entries[0].cluster_time_ms;
    opened->bytes = log_store_bytes (store);
    log_batch_unref (&batch);
    s_collect_terms (store, opened);
    return 0;
}

void log_writer_say_covered_damage (log_writer_t *self)
{
    dt_log_warn (self->env, actor_name (self->actor),
                 "the log under %s is damaged in a part that is no longer needed because a "
                 "snapshot covers it: discarding the entries that the snapshot covers",
                 self->directory);
}

// The last entry may be in a segment that the snapshot covers, and that was not verified when the
// log was opened. Nobody needs such a segment if it turns out to be damaged.
static int s_scan (log_writer_t *self, const log_writer_open_t *open, log_writer_opened_t *opened)
{
    opened->bytes_after_snapshot = log_store_bytes_after (self->store, open->snapshot_index);
    int rc = s_describe (self, open->snapshot_index, opened);
    if (rc != DT_ERR_CORRUPT || log_store_first (self->store) > open->snapshot_index) {
        return rc;
    }
    log_writer_say_covered_damage (self);
    rc = log_store_truncate_prefix (self->store, open->snapshot_index);
    return rc ? rc : s_describe (self, open->snapshot_index, opened);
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

static void s_say_repair (log_writer_t *self, uint64_t last, bool is_damaged)
{
    if (self->repair_until == HARD_STATE_RETURNED) {
        dt_log_info (self->env, actor_name (self->actor),
                     "the replica under %s has returned to this node, and does not vote until it "
                     "has caught up",
                     self->directory);
        return;
    }
    if (self->has_aside && !is_damaged && log_store_first (self->store) > last) {
        dt_log_error (self->env, actor_name (self->actor),
                      "REPAIR: this node has set its log aside as %s/log/*.aside-*, because the log "
                      "does not continue from a usable snapshot. This node keeps those files, and "
                      "does not vote or count towards the quorum, until it has fetched the data "
                      "from other nodes. If no other node has the data, see docs/operate/TROUBLESHOOTING.md",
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

// Damage to the past must not keep the group from starting.
static int s_open_without_past (log_writer_t *self, log_store_options_t options,
                                log_report_t *report)
{
    log_report_t without;
    options.drops_past = true;
    if (options.snapshot_index == 0 || log_store_open (&options, &self->store, &without) != 0) {
        return DT_ERR_CORRUPT;
    }
    log_writer_say_covered_damage (self);
    *report = without;
    return 0;
}

// A snapshot may be ahead of the segments, while the entries after it are in the journal. So the log is
// restarted only if it is still behind after the replay.
static int s_open_and_replay (log_writer_t *self, log_store_options_t options, log_report_t *report)
{
    options.may_catch_up = log_writer_tail (self) != NULL;
    int rc = log_store_open (&options, &self->store, report);
    if (rc == DT_ERR_CORRUPT && self->options.keeps_past) {
        rc = s_open_without_past (self, options, report);
    }
    if (rc != 0 || !options.may_catch_up) {
        return rc;
    }
    const bool was_behind = log_store_last (self->store) < options.snapshot_index;
    rc = log_writer_replay (self);
    if (rc == DT_ERR_CORRUPT) {
        report->lost_until = log_tail_last (log_writer_tail (self));
        (void) snprintf (report->why, sizeof report->why,
                         "entries are missing between the log and the journal");
    }
    if (rc != 0 || was_behind) {
        log_store_close (&self->store);
    }
    options.may_catch_up = false;
    return rc == 0 && was_behind ? log_store_open (&options, &self->store, report) : rc;
}

// Nobody knows what a damaged journal had of this log.
static int s_distrust (log_writer_t *self, const log_writer_open_t *open, hard_state_value_t *value)
{
    if (open->may_repair) {
        return s_begin_repair (self, value, UINT64_MAX);
    }
    dt_log_error (self->env, actor_name (self->actor),
                  "the log under %s may lack acknowledged entries, because the journal is damaged, and "
                  "no other voter has them; see docs/operate/TROUBLESHOOTING.md",
                  self->directory);
    return DT_ERR_CORRUPT;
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
        .applied = open->applied,
        .durable_hint = value->commit,
        .sets_aside = value->repair_until > 0,
        .progress = {(int64_t) self->options.stall_ms * 1000000 / 2, log_writer_note_progress, self},
    };
    log_report_t report = {0};
    int rc = s_open_and_replay (self, options, &report);
    s_say_opened (self, path, rc, &report);
    bool is_damaged = rc == DT_ERR_CORRUPT;
    if ((is_damaged || rc == DT_ERR_GAP) && open->may_repair) {
        options.repair = true;
        options.sets_aside = true;
        rc = s_begin_repair (self, value, MAX (report.lost_until, log_tail_last (log_writer_tail (self))));
        if (rc == 0) {
            rc = log_store_open (&options, &self->store, &report);
            s_say_opened (self, path, rc, &report);
        }
    }
    if (rc == 0 && log_tail_last (log_writer_tail (self)) == UINT64_MAX) {
        rc = s_distrust (self, open, value);
    }
    if (rc == 0) {
        log_writer_share_begin (self, path);
    }
    if (rc == 0 && self->options.keeps_past) {
        log_store_stop_recycling (self->store); // A spare would keep their values beyond their time.
    }
    self->unverified_until = report.skipped_until;
    self->has_aside = report.has_aside;
    self->commit = value->commit;
    self->repair_until = value->repair_until;
    if (rc == 0 && self->repair_until > 0) {
        s_say_repair (self, log_store_last (self->store), is_damaged);
    }
    return rc;
}

void log_writer_delete_aside (log_writer_t *self)
{
    if (!self->has_aside) {
        return;
    }
    self->has_aside = false;
    char path[1024];
    snprintf (path, sizeof path, "%s/log", self->directory);
    int64_t *write = log_writer_begin_write (self);
    int rc = log_aside_delete (self->options.vfs, path);
    log_writer_end_write (self, write, rc);
    if (rc != 0) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "cannot delete %s/*.aside-*: %s; the next start tries again", path,
                     dt_error_text (rc));
    }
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
