// raft_snapshot_disk - saving and loading: between the state machine and disk.

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/snapshot/raft_snapshot_history.h"
#include "raft/snapshot/raft_snapshot_internal.h"

enum { PATH_BYTES = 1024 };

struct snapshot_disk {
    raft_snapshots_t *snapshots; // whose it is
    fiber_channel_t *messages;   // not handled yet
    bool runs;                   // there is a fiber for them
    bool stopping;               // no more will come
    // Saving; writer NULL: not saving, or it failed and the machine was told to end.
    snapshot_writer_t *writer;
    snapshot_image_t *image;    // Takes the place of the writer if the snapshot is to be held.
    uint64_t held_bytes;        // The size of such a snapshot, once it is complete.
    machine_snapshot_t *saving; // what is being saved
    bool is_rejected;           // It has failed its check.
    // Loading; reader NULL: not loading.
    snapshot_reader_t *reader;
    snapshot_info_t info; // of what is being loaded
    bool installing;      // it was named: its predecessors are of no use afterwards
    bool unverified;      // It is verified only as it is loaded, so another may have to follow.
    bool loading_first;   // the next piece is the first
    bool loading_last;    // the last piece was sent
    uint64_t rejected_index; // Of the newest snapshot that was rejected at the start; or 0.
    uint64_t damaged_index;  // Of the newest snapshot, if the start found it damaged; or 0.
    raft_resume_t resumed;   // See snapshot_loaded_t.
    topic_manifest_t manifest; // The message files that it names.
    // The history is saved before the snapshot, and loaded after it.
    snapshot_history_t *history; // Owned. NULL if the machine has none, or the store is not open.
    bool is_at_history;          // The machine's next answer is about the history.
};

static void s_ask_machine (snapshot_disk_t *self, uint16_t type)
{
    raft_snapshots_t *owner = self->snapshots;
    actor_answer (owner->actor, owner->machine, raft_machine_message_new (type));
}

// --- saving --------------------------------------------------------------------------------------

static void s_end_saving (snapshot_disk_t *self, int rc, uint64_t bytes)
{
    raft_snapshots_t *owner = self->snapshots;
    if (rc != 0 && !self->is_rejected && self->held_bytes == 0) {
        // On a disk that is full it is tried again and again: that was said.
        bool expected = (rc == DT_ERR_NO_SPACE && raft_snapshots_lack_room (owner)) ||
                        rc == DT_ERR_STOPPING;
        dt_log (owner->env, expected ? DT_LOG_DEBUG : DT_LOG_WARN, actor_name (owner->actor),
                "snapshot %llu could not be saved: %s",
                (unsigned long long) self->saving->meta.index, dt_error_text (rc));
    }
    snapshot_writer_abort (&self->writer);
    if (self->image) {
        snapshot_image_destroy (&self->image);
        raft_snapshot_serving_release (owner->serving);
    }
    if (owner->files) {
        raft_files_end_snapshot (owner->files, rc == 0 ? bytes : 0);
    }
    s_ask_machine (self, MACHINE_SNAPSHOT_END);
    if (self->history) {
        self->is_at_history = false;
        raft_snapshot_history_end_saving (self->history, rc == 0);
    }
    snapshot_saved_t *saved = raft_snapshots_message_new (SNAPSHOT_SAVED);
    saved->rc = rc;
    saved->is_rejected = self->is_rejected;
    self->is_rejected = false;
    saved->index = self->saving->meta.index;
    saved->term = self->saving->meta.term;
    saved->bytes = bytes;
    saved->held_bytes = self->held_bytes;
    self->held_bytes = 0;
    actor_message_t *message = &self->saving->message;
    self->saving = NULL;
    actor_message_free (&message);
    actor_answer (owner->actor, owner->group, &saved->message);
    raft_snapshots_see_error (owner, rc);
}

// To the group, a snapshot that is only in memory has failed, so its log stays.
static void s_begin_holding (snapshot_disk_t *self, const snapshot_meta_t *meta)
{
    raft_snapshots_t *owner = self->snapshots;
    // Another backup may be reading the same snapshot, and a new one would have other bytes.
    self->held_bytes = raft_snapshot_serving_renew (owner->serving, meta->index);
    if (self->held_bytes > 0) {
        s_end_saving (self, DT_ERR_NO_SPACE, 0);
        return;
    }
    raft_snapshot_serving_release (owner->serving);
    self->image = snapshot_image_new (&(snapshot_header_t){
        .identity = owner->options.identity,
        .meta = *meta,
        .created_ms = (uint64_t) owner->env->wall_ms (owner->env),
        .salt = (uint32_t) owner->env->entropy (owner->env),
    });
    s_ask_machine (self, MACHINE_SNAPSHOT_NEXT);
}

static void s_hold_chunk (snapshot_disk_t *self, const machine_chunk_t *chunk)
{
    raft_snapshots_t *owner = self->snapshots;
    if (!raft_snapshot_serving_charge (owner->serving, chunk->bytes.bytes)) {
        s_end_saving (self, DT_ERR_NO_MEMORY, 0);
        return;
    }
    snapshot_image_add (self->image, chunk->bytes.data, chunk->bytes.bytes);
    if (!chunk->done) {
        s_ask_machine (self, MACHINE_SNAPSHOT_NEXT);
        return;
    }
    snapshot_image_finish (self->image, self->saving->digest);
    self->held_bytes = snapshot_image_bytes (self->image);
    dt_log_info (owner->env, actor_name (owner->actor),
                 "snapshot %llu is held in memory for a backup, %llu bytes",
                 (unsigned long long) self->saving->meta.index,
                 (unsigned long long) self->held_bytes);
    raft_snapshot_serving_hold (owner->serving, &self->image);
    s_end_saving (self, DT_ERR_NO_SPACE, 0);
}

static void s_on_begun (snapshot_disk_t *self, machine_snapshot_t *begun)
{
    dt_assert (!self->saving);
    self->saving = begun;
    if (raft_snapshots_lack_room (self->snapshots)) {
        (void) raft_snapshots_prune (self->snapshots); // the one before the last has to go first
    }
    dt_buffer_t config = {0};
    raft_config_encode (&begun->meta.config, &config);
    snapshot_meta_t meta = {
        .index = begun->meta.index,
        .term = begun->meta.term,
        .cluster_time_ms = begun->meta.cluster_time_ms,
        .origin = begun->meta.origin,
        .config_index = begun->meta.config_index,
        .config = config.data,
        .config_bytes = (uint32_t) config.bytes,
    };
    if (begun->is_held) {
        s_begin_holding (self, &meta);
        dt_buffer_deinit (&config);
        return;
    }
    int rc = snapshot_writer_begin (self->snapshots->store, &meta, &self->writer);
    dt_buffer_deinit (&config);
    if (rc != 0) {
        s_end_saving (self, rc, 0);
        return;
    }
    self->is_at_history = self->history && raft_snapshot_history_save (self->history, begun);
    if (!self->is_at_history) {
        s_ask_machine (self, MACHINE_SNAPSHOT_NEXT);
    }
}

// All of it was written: make it count.
static int s_finish_saving (snapshot_disk_t *self, snapshot_info_t *info)
{
    raft_snapshots_t *owner = self->snapshots;
    int rc = owner->files ? raft_files_sync (owner->files) : 0;
    snapshot_finishing_t snapshot = {.index = self->saving->meta.index,
                                     .state_digest = self->saving->digest};
    rc = rc ? rc : raft_snapshots_finish (owner, &self->writer, &snapshot);
    self->is_rejected = snapshot.is_rejected;
    *info = snapshot.info;
    if (rc == 0) {
        owner->base = info->index > owner->base ? info->index : owner->base;
        rc = raft_snapshots_prune (owner);
    }
    if (rc == 0) {
        dt_log_info (owner->env, actor_name (owner->actor), "snapshot %llu saved, %llu bytes",
                     (unsigned long long) info->index, (unsigned long long) info->file_bytes);
    }
    return rc;
}

static void s_on_chunk (snapshot_disk_t *self, const machine_chunk_t *chunk)
{
    if (self->is_at_history) {
        self->is_at_history = raft_snapshot_history_take_chunk (self->history, chunk);
        if (!self->is_at_history) {
            s_ask_machine (self, MACHINE_SNAPSHOT_NEXT);
        }
        return;
    }
    // Ask for the next piece before the disk is busy with this one.
    if (!chunk->done) {
        s_ask_machine (self, MACHINE_SNAPSHOT_NEXT);
    }
    int rc = self->writer
                 ? snapshot_writer_add (self->writer, chunk->bytes.data, chunk->bytes.bytes)
                 : 0;
    snapshot_info_t info = {0};
    if (rc == 0 && chunk->done) {
        rc = s_finish_saving (self, &info);
    }
    if (chunk->done || rc != 0) {
        s_end_saving (self, rc, info.file_bytes);
    }
}

// It counts as rejected, so that health shows it and the next attempt waits.
static void s_on_given_up (snapshot_disk_t *self)
{
    raft_snapshots_t *owner = self->snapshots;
    actor_answer (owner->actor, owner->group, raft_snapshots_message_new (SNAPSHOT_REJECTED));
    self->is_rejected = true;
    s_end_saving (self, DT_ERR_IO, 0);
}

// --- loading -------------------------------------------------------------------------------------

static void s_answer_loaded (snapshot_disk_t *self, int rc, bool found)
{
    raft_snapshots_t *owner = self->snapshots;
    snapshot_loaded_t *loaded = raft_snapshots_message_new (SNAPSHOT_LOADED);
    loaded->rc = rc;
    loaded->found = found;
    loaded->is_on_disk = owner->options.is_on_disk;
    loaded->resumed = self->resumed;
    loaded->damaged_index = self->damaged_index;
    loaded->log_suffices = rc == DT_ERR_CORRUPT && !found && raft_snapshots_log_suffices (owner);
    if (rc == 0 && found) {
        const snapshot_meta_t *meta = snapshot_reader_meta (self->reader);
        loaded->bytes = self->info.file_bytes;
        loaded->meta.index = meta->index;
        loaded->meta.term = meta->term;
        loaded->meta.cluster_time_ms = meta->cluster_time_ms;
        loaded->meta.origin = meta->origin;
        loaded->meta.config_index = meta->config_index;
        loaded->rc = raft_config_decode (meta->config, meta->config_bytes, &loaded->meta.config);
        owner->base = self->info.index;
    }
    if (loaded->rc == 0 && self->rejected_index > 0 && !self->installing) {
        raft_snapshots_tell_fallback (owner, self->rejected_index, loaded->meta.index);
    }
    if (loaded->rc == 0 && owner->files) {
        raft_files_load (owner->files, loaded->meta.index, &self->manifest);
    }
    topic_manifest_deinit (&self->manifest);
    snapshot_reader_close (&self->reader);
    if (loaded->rc == 0 && !self->installing) {
        raft_snapshot_past_review (owner);
    }
    actor_answer (owner->actor, owner->group, &loaded->message);
}

uint32_t raft_snapshots_level (const snapshot_reader_t *reader)
{
    const snapshot_meta_t *meta = snapshot_reader_meta (reader);
    raft_config_t *config = dt_malloc (sizeof *config);
    const int rc = raft_config_decode (meta->config, meta->config_bytes, config);
    const uint32_t level = rc == 0 ? config->level : 0;
    free (config);
    return level;
}

// Send the next piece to the machine. Nothing was sent if that fails.
static int s_send_piece (snapshot_disk_t *self)
{
    raft_snapshots_t *owner = self->snapshots;
    const uint8_t *data;
    size_t bytes;
    int rc = snapshot_reader_next (self->reader, &data, &bytes);
    if (rc == 0 && owner->files) {
        rc = topic_manifest_feed (&self->manifest, data, bytes);
    }
    if (rc != 0) {
        return rc;
    }
    machine_restore_t *restore = raft_machine_message_new (MACHINE_RESTORE);
    restore->first = self->loading_first;
    restore->last = bytes == 0;
    restore->level = restore->last ? raft_snapshots_level (self->reader) : 0;
    restore->digest = self->info.state_digest;
    self->loading_first = false;
    self->loading_last = restore->last;
    dt_buffer_append (&restore->bytes, data, bytes);
    actor_answer (owner->actor, owner->machine, &restore->message);
    if (!self->installing) {
        snapshot_reader_prefetch (self->reader); // The disk works while the machine does.
    }
    return 0;
}

// Open the snapshot that `info` names, and send its first piece.
static int s_begin_loading (snapshot_disk_t *self)
{
    self->loading_first = true;
    int rc = snapshot_reader_open (self->snapshots->store, self->info.index, self->info.term,
                                   &self->reader, &self->info);
    return rc ? rc : s_send_piece (self);
}

static int s_open_store (raft_snapshots_t *owner)
{
    char path[PATH_BYTES];
    snprintf (path, sizeof path, "%s/snapshots", owner->directory);
    return snapshot_store_open (
        &(snapshot_store_options_t){
            .vfs = owner->options.vfs,
            .env = owner->env,
            .directory = path,
            .identity = owner->options.identity,
        },
        &owner->store);
}

// The newest snapshot that verifies [DISK-19].
static int s_find_newest (snapshot_disk_t *self)
{
    raft_snapshots_t *owner = self->snapshots;
    snapshot_report_t report;
    int rc = snapshot_store_newest (owner->store, &self->info, &report);
    if (report.damaged > 0) {
        dt_log_error (
            owner->env, actor_name (owner->actor),
            "%u of %u snapshots are damaged; the newest damaged one is %s, at offset %llu: %s",
            report.damaged, report.snapshots, report.file, (unsigned long long) report.offset,
            report.why);
        snapshot_info_t newest;
        if (snapshot_store_list (owner->store, &newest, 1) > 0) {
            self->damaged_index = newest.index;
        }
    }
    return rc;
}

static void s_load_verified (snapshot_disk_t *self)
{
    int rc = s_find_newest (self);
    if (rc == DT_ERR_NOT_FOUND || rc == DT_ERR_CORRUPT) {
        s_answer_loaded (self, rc == DT_ERR_NOT_FOUND ? 0 : rc, false);
        return;
    }
    rc = rc ? rc : s_begin_loading (self);
    if (rc != 0) {
        s_answer_loaded (self, rc, true);
    }
}

// Close the snapshot, and have a machine that restores aside forget what it has got of it.
static void s_abandon_loading (snapshot_disk_t *self)
{
    raft_snapshots_t *owner = self->snapshots;
    self->unverified = false;
    topic_manifest_deinit (&self->manifest);
    snapshot_reader_close (&self->reader);
    if (!self->loading_first) {
        machine_restore_t *restore = raft_machine_message_new (MACHINE_RESTORE);
        restore->abandon = true;
        actor_answer (owner->actor, owner->machine, &restore->message);
    }
}

// The snapshot cannot be read further. If it was not verified before, damage is no surprise: the
// machine forgets what it got, and the start continues as it does for any other machine.
static void s_on_unreadable (snapshot_disk_t *self, int rc)
{
    if (!self->unverified || (rc != DT_ERR_CORRUPT && rc != DT_ERR_IO)) {
        s_answer_loaded (self, rc, true);
        return;
    }
    s_abandon_loading (self);
    s_load_verified (self);
}

// The machine has rejected a snapshot at the start, and still has its empty state.
static void s_fall_back (snapshot_disk_t *self)
{
    s_abandon_loading (self);
    const snapshot_info_t rejected = self->info;
    self->rejected_index = self->rejected_index ? self->rejected_index : rejected.index;
    int rc =
        raft_snapshots_fall_back (self->snapshots, &rejected, self->rejected_index, &self->info);
    if (rc == 0 && self->info.index == 0) {
        s_answer_loaded (self, 0, false);
        return;
    }
    rc = rc ? rc : s_begin_loading (self);
    if (rc != 0) {
        s_answer_loaded (self, rc, true);
    }
}

static void s_on_opened (snapshot_disk_t *self, const machine_open_t *opened)
{
    raft_snapshots_t *owner = self->snapshots;
    if (opened->rc != 0) {
        s_answer_loaded (self, opened->rc, true);
    } else if (opened->found.index == 0) {
        s_load_verified (self);
    } else if (raft_snapshots_can_resume (owner, &opened->found, &self->reader, &self->info)) {
        dt_log_info (owner->env, actor_name (owner->actor),
                     "the state machine resumes from its own files at entry %llu",
                     (unsigned long long) opened->found.index);
        self->resumed = opened->found;
        s_answer_loaded (self, 0, self->reader != NULL);
    } else {
        machine_open_t *open = raft_machine_message_new (MACHINE_OPEN);
        open->starts_over = true;
        actor_answer (owner->actor, owner->machine, &open->message);
    }
}

static void s_on_load (snapshot_disk_t *self, const snapshot_load_t *load)
{
    raft_snapshots_t *owner = self->snapshots;
    dt_assert (!self->reader);
    if (self->saving) {
        s_end_saving (self, DT_ERR_CANCELLED, 0);
    }
    self->installing = load->index != 0;
    int rc = owner->store ? 0 : s_open_store (owner);
    if (rc != 0) {
        s_answer_loaded (self, rc, true);
        return;
    }
    if (!self->installing) {
        owner->is_elsewhere = vfs_is_elsewhere (owner->options.vfs, owner->directory);
        if (owner->options.past) {
            atomic_store (&owner->options.past->is_elsewhere, owner->is_elsewhere);
        }
    }
    if (owner->options.has_history && !self->history) {
        self->history = raft_snapshot_history_new (owner);
    }
    if (owner->options.is_on_disk && !self->installing) {
        s_ask_machine (self, MACHINE_OPEN);
        return;
    }
    self->info = (snapshot_info_t){.index = load->index, .term = load->term};
    self->unverified = !self->installing && owner->options.restores_aside &&
                       snapshot_store_list (owner->store, &self->info, 1) > 0;
    if (!self->installing && !self->unverified) {
        s_load_verified (self);
        return;
    }
    rc = s_begin_loading (self);
    if (rc != 0) {
        s_on_unreadable (self, rc);
    }
}

static void s_on_restored (snapshot_disk_t *self, const machine_restored_t *restored)
{
    raft_snapshots_t *owner = self->snapshots;
    if (self->is_at_history) {
        self->is_at_history = raft_snapshot_history_go_on (self->history, restored->rc);
        if (!self->is_at_history) {
            s_answer_loaded (self, 0, true);
        }
        return;
    }
    if (restored->rc == 0 && !self->loading_last) {
        int read_rc = s_send_piece (self);
        if (read_rc != 0) {
            s_on_unreadable (self, read_rc);
        }
        return;
    }
    int rc = restored->rc;
    if (rc == DT_ERR_CORRUPT && owner->options.restores_aside && !self->installing &&
        !dt_planted (DT_PLANTED_SNAPSHOT_NO_FALLBACK)) {
        s_fall_back (self);
        return;
    }
    if (rc == DT_ERR_FOREIGN) {
        dt_log_error (
            owner->env, actor_name (owner->actor),
            "snapshot %llu is intact, but the group's state machine rejects it: it was written by "
            "a different state machine. Start the program that wrote the snapshot; nothing is lost",
            (unsigned long long) self->info.index);
    } else if (rc != 0 && rc != DT_ERR_NEWER_FORMAT && owner->options.is_on_disk) {
        rc = DT_ERR_IO; // Its own disk is the likely cause.
    } else if (rc != 0 && rc != DT_ERR_NEWER_FORMAT) { // its checksums are right
        dt_log_error (
            owner->env, actor_name (owner->actor),
            "snapshot %llu is intact, but the group's state machine rejects it: it is "
            "invalid, or comes from another version of the program. No files were changed",
            (unsigned long long) self->info.index);
        rc = DT_ERR_FOREIGN;
    }
    if (rc == 0 && restored->digest != self->info.state_digest) {
        dt_log_error (owner->env, actor_name (owner->actor),
                      "the state restored from snapshot %llu differs from the state that was saved",
                      (unsigned long long) self->info.index);
        rc = DT_ERR_CORRUPT;
    }
    if (rc == 0) {
        dt_log_info (owner->env, actor_name (owner->actor), "snapshot %llu loaded, %llu bytes",
                     (unsigned long long) self->info.index,
                     (unsigned long long) self->info.total_bytes);
    }
    self->is_at_history = rc == 0 && self->history && !self->installing &&
                          raft_snapshot_history_load (self->history, &self->info);
    if (self->is_at_history) {
        return;
    }
    s_answer_loaded (self, rc, true);
    if (rc == 0 && self->installing) {
        if (self->history) {
            raft_snapshot_history_discard (self->history);
        }
        // Whatever cannot be removed now can be after the next snapshot; the store logs why.
        (void) raft_snapshots_prune (owner);
    }
}

// --- the fiber -----------------------------------------------------------------------------------

static void s_on_erase (raft_snapshots_t *owner, snapshot_erase_t *erase)
{
    owner->erased = erase->index;
    raft_snapshots_see_error (owner, raft_snapshots_prune (owner));
    erase->message.type = SNAPSHOT_ERASED;
    actor_answer (owner->actor, owner->group, &erase->message);
}

// The group then gives up the entries that it keeps for lagging nodes, as in an erasure.
static void s_on_expire (snapshot_disk_t *self, snapshot_erase_t *expire)
{
    raft_snapshots_t *owner = self->snapshots;
    if (self->history && !atomic_load (&owner->options.past->has_revisions)) {
        raft_snapshot_history_expire (self->history, expire->index);
    }
    raft_snapshots_see_error (owner, raft_snapshots_prune (owner));
    expire->message.type = SNAPSHOT_ERASED;
    expire->index = expire->index > owner->erased ? expire->index : owner->erased;
    actor_answer (owner->actor, owner->group, &expire->message);
}

static void s_handle (snapshot_disk_t *self, actor_message_t *message)
{
    switch (message->type) {
    case SNAPSHOT_LOAD:
        s_on_load (self, (snapshot_load_t *) message);
        break;
    case SNAPSHOT_ERASE:
        s_on_erase (self->snapshots, (snapshot_erase_t *) message);
        return;
    case SNAPSHOT_EXPIRE:
        s_on_expire (self, (snapshot_erase_t *) message);
        return;
    case MACHINE_OPENED:
        s_on_opened (self, (machine_open_t *) message);
        break;
    case MACHINE_RESTORED:
        s_on_restored (self, (machine_restored_t *) message);
        break;
    case MACHINE_SNAPSHOT_BEGUN:
        s_on_begun (self, (machine_snapshot_t *) message);
        return;
    case MACHINE_SNAPSHOT_CHUNK:
        if (self->saving && ((machine_chunk_t *) message)->has_failed) {
            s_on_given_up (self);
        } else if (self->image) {
            s_hold_chunk (self, (machine_chunk_t *) message);
        } else if (self->saving) { // else it was given up
            s_on_chunk (self, (machine_chunk_t *) message);
        }
        break;
    default:
        dt_unreachable ();
    }
    actor_message_free (&message);
}

// Lives as long as there are messages: a group that takes no snapshot has no fiber for it.
static void s_run_disk (void *argument)
{
    snapshot_disk_t *self = argument;
    void *message;
    while (fiber_channel_try_take (self->messages, &message) == 0) {
        s_handle (self, message);
    }
    if (self->stopping) {
        // A snapshot cut off by the stop is not one: it has no trailer, and goes.
        snapshot_writer_abort (&self->writer);
        snapshot_reader_close (&self->reader);
        raft_snapshot_history_destroy (&self->history);
    }
    self->runs = false;
    raft_snapshots_fiber_ended (self->snapshots);
}

static void s_run (snapshot_disk_t *self)
{
    if (!self->runs) {
        self->runs = true;
        raft_snapshots_fiber_start (self->snapshots, "disk", s_run_disk, self);
    }
}

void raft_snapshot_disk_take (snapshot_disk_t *self, actor_message_t *message)
{
    // Without bound: there is one load or save at a time, and one message of it on its way.
    int rc = fiber_channel_offer (self->messages, message);
    dt_assert (rc == 0);
    s_run (self);
}

void raft_snapshot_disk_stop (snapshot_disk_t *self)
{
    fiber_channel_close (self->messages);
    self->stopping = true;
    s_run (self);
}

snapshot_disk_t *raft_snapshot_disk_new (raft_snapshots_t *snapshots)
{
    snapshot_disk_t *self = dt_zalloc (1, sizeof *self);
    self->snapshots = snapshots;
    self->messages = fiber_channel_new ("snapshot disk", 0);
    return self;
}

void raft_snapshot_disk_destroy (snapshot_disk_t **self_p)
{
    snapshot_disk_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    if (self->saving) {
        actor_message_t *message = &self->saving->message;
        actor_message_free (&message);
    }
    void *left;
    while (fiber_channel_try_take (self->messages, &left) == 0) {
        actor_message_t *message = left;
        actor_message_free (&message);
    }
    raft_snapshot_history_destroy (&self->history);
    snapshot_image_destroy (&self->image);
    topic_manifest_deinit (&self->manifest);
    fiber_channel_destroy (&self->messages);
    free (self);
}
