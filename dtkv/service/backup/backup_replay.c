// The replay produces the blocks of all topics in turn, but a message file is written in one go, because it
// may be encrypted. So the blocks wait in a file without a name.

#include "dtkv/service/backup/backup_replay.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "raft/core/raft_config.h"
#include "raft/machine/raft_topic_outbox.h"
#include "raft/session/dtkv_config.h"
#include "storage/log/log_entry.h"
#include "storage/snapshot/snapshot_image.h"
#include "transport/protocol/protocol_operation.h"

enum { STEP_BYTES = 1024 * 1024 };

// A block in that file.
typedef struct {
    topic_file_id_t file;
    uint32_t number;
    uint64_t position; // In blocks.
} s_block_t;

typedef struct {
    const backup_replay_t *replay;
    const backup_group_t *base; // NULL if the group is younger than the backup.
    dtkv_store_t *store;
    dtkv_restore_t *restore;
    snapshot_header_t header; // Of the new snapshot.
    dt_buffer_t config;       // The group's latest configuration.
    dt_entry_t last;          // The last entry that was applied, without its payload.
    backup_bounds_t bounds;   // Of the entries to apply.
    bool is_watched;          // By the moment.
    dt_buffer_t reply;

    raft_topic_outbox_t outbox;
    int blocks_fd;      // -1 if the messages are not needed.
    dt_buffer_t blocks; // An s_block_t for each block in that file.

    const backup_dir_t *dir;
    const backup_key_t *key;
    backup_file_t *file; // That is being written,
    backup_why_t why;    // and why that has failed.
} s_run_t;

// --- the state -----------------------------------------------------------------------------------

static int s_on_header (void *context, const snapshot_header_t *header)
{
    s_run_t *self = context;
    self->header.meta.origin = header->meta.origin;
    self->header.meta.config_index = header->meta.config_index;
    dt_buffer_append (&self->config, header->meta.config, header->meta.config_bytes);
    self->last = (dt_entry_t){.index = header->meta.index,
                              .term = header->meta.term,
                              .cluster_time_ms = header->meta.cluster_time_ms,
                              .wall_ms = header->created_ms};
    return 0;
}

// The restore remembers its first error, and the file's checksum gives the better explanation.
static int s_on_state (void *context, const void *data, size_t bytes)
{
    (void) dtkv_restore_feed (((s_run_t *) context)->restore, data, bytes);
    return 0;
}

static int s_load_base (s_run_t *self, const dtkv_store_options_t *options)
{
    self->restore = dtkv_restore_new (options);
    int rc = backup_reader_read (self->replay->base, self->base,
                                 &(backup_consumer_t){self, s_on_header, .on_state = s_on_state});
    raft_config_t *config = dt_malloc (sizeof *config);
    if (rc == 0 && (dtkv_restore_finish (self->restore, &self->store) != 0 ||
                    dtkv_store_digest (self->store) != self->base->digest ||
                    raft_config_decode (self->config.data, self->config.bytes, config) != 0)) {
        dt_log_error (self->replay->env, BACKUP_LOG_PART,
                      "the checksums of group %" PRIu32 " are correct, but it cannot be loaded",
                      self->base->id);
        rc = DT_ERR_CORRUPT;
    }
    if (rc == 0) {
        dtkv_store_tell_level (self->store, config->level);
    }
    free (config);
    dtkv_restore_destroy (&self->restore);
    return rc;
}

// End the run in any case.
static int s_begin (s_run_t *self, const backup_replay_t *replay, const backup_log_group_t *group)
{
    const backup_log_t *log = replay->log;
    const uint32_t id = group->bounds.id;
    *self = (s_run_t){.replay = replay,
                      .base = group->removed_by ? NULL : backup_manifest_group (log->base, id),
                      .header.identity = {.cluster_id = log->base->cluster_id, .group_id = id},
                      .blocks_fd = -1};
    const dtkv_store_options_t options = {
        .limits = DTKV_LIMITS_DEFAULT,
        .node_sessions_max = log->count ? log->pieces[log->count - 1].head.sessions_max : 0,
        .hash_seed = replay->env->entropy (replay->env),
        .group_id = id,
        .outbox = &self->outbox};
    if (self->base) {
        return self->base->is_tree ? s_load_base (self, &options) : DT_ERR_UNSUPPORTED;
    }
    self->store = dtkv_store_new (&options);
    return 0;
}

static void s_end (s_run_t *self)
{
    dtkv_store_destroy (&self->store);
    dt_buffer_deinit (&self->config);
    dt_buffer_deinit (&self->reply);
    dt_buffer_deinit (&self->blocks);
    raft_topic_outbox_deinit (&self->outbox);
    backup_file_destroy (&self->file);
    if (self->blocks_fd >= 0) {
        (void) close (self->blocks_fd); // It is not needed any more.
    }
}

static int s_fail_with_errno (s_run_t *self)
{
    return backup_why (&self->why, backup_file_error (errno), "%s", strerror (errno));
}

static int s_empty_outbox (s_run_t *self)
{
    size_t count;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (&self->outbox, &count);
    int rc = 0;
    for (size_t i = 0; rc == 0 && self->blocks_fd >= 0 && i < count; i++) {
        if (changes[i].kind == RAFT_TOPIC_BLOCK) {
            const s_block_t block = {changes[i].file, changes[i].number,
                                     self->blocks.bytes / sizeof block};
            dt_buffer_append (&self->blocks, &block, sizeof block);
            rc = backup_file_write_all (self->blocks_fd, changes[i].block, TOPIC_BLOCK_BYTES)
                     ? 0
                     : s_fail_with_errno (self);
        }
    }
    raft_topic_outbox_deinit (&self->outbox);
    return rc;
}

static int s_apply (s_run_t *self, const dt_entry_t *entry)
{
    if (entry->type == DT_ENTRY_COMMAND && entry->operation == PROTOCOL_COMMAND) {
        return DT_ERR_UNSUPPORTED;
    }
    dtkv_agreed_t agreed;
    if (entry->type == DT_ENTRY_CONFIG && !dtkv_config_read (entry, &agreed)) {
        dt_log_error (self->replay->env, BACKUP_LOG_PART,
                      "the log of group %" PRIu32 " is from a newer version; restore it with that",
                      self->header.identity.group_id);
        return DT_ERR_NEWER_FORMAT;
    }
    if (entry->type == DT_ENTRY_CONFIG) {
        dtkv_store_agree (self->store, &agreed);
        dt_buffer_clear (&self->config);
        dt_buffer_append (&self->config, entry->payload, entry->payload_bytes);
        self->header.meta.config_index = entry->index;
    }
    dt_buffer_clear (&self->reply);
    (void) dtkv_store_apply (self->store, entry, &self->reply, &(dtkv_outcome_t){0});
    if (self->is_watched) {
        backup_moment_see (self->replay->moment, self->store, entry, &self->reply);
    }
    self->last = *entry;
    (void) dtkv_store_sweep (self->store);
    return s_empty_outbox (self);
}

static int s_on_section (void *context, const backup_section_t *section, const dt_buffer_t *content)
{
    s_run_t *self = context;
    const backup_replay_t *replay = self->replay;
    const uint8_t *place = content->data;
    size_t left = content->bytes;
    int rc = replay->is_interrupted && replay->is_interrupted () ? DT_ERR_INTERRUPTED : 0;
    for (uint64_t index = section->first;
         rc == 0 && index <= MIN (section->last, self->bounds.most); index++) {
        log_entry_t stored;
        if (!log_entry_decode (&place, &left, &stored) || stored.type > LOG_ENTRY_TYPE_LAST) {
            dt_log_error (replay->env, BACKUP_LOG_PART,
                          "entry %" PRIu64 " in the log of group %" PRIu32 " is not valid", index,
                          section->group);
            return DT_ERR_CORRUPT;
        }
        dt_entry_t entry; // It is laid out as the log's, which raft_machine_actor.c asserts.
        memcpy (&entry, &stored, sizeof entry);
        entry.index = index;
        if (!backup_moment_admits (replay->moment, self->bounds, &entry)) {
            self->bounds.most = index - 1;
            return 0;
        }
        rc = s_apply (self, &entry);
    }
    return rc;
}

static int s_replay (s_run_t *self)
{
    return backup_log_read (self->replay->log, self->header.identity.group_id, self->replay->env,
                            s_on_section, self);
}

int backup_replay_study (const backup_replay_t *self, const backup_log_group_t *group)
{
    s_run_t run;
    int rc = s_begin (&run, self, group);
    if (rc == 0) {
        backup_moment_add (self->moment, group->bounds, run.store);
        run.is_watched = true;
        run.bounds.least = run.bounds.most = group->index;
        rc = s_replay (&run);
    }
    s_end (&run);
    return rc;
}

int backup_replay_visit (const backup_replay_t *self, const backup_log_group_t *group,
                         backup_visit_fn *visit, void *context)
{
    s_run_t run;
    int rc = s_begin (&run, self, group);
    if (rc == 0) {
        run.bounds.least = run.bounds.most = group->index;
        rc = s_replay (&run);
        visit (context, run.store, run.last.wall_ms);
    }
    s_end (&run);
    return rc;
}

// As in any backup, deadlines are saved with the time that they have left (docs/design/raft.md).
static int s_reach_moment (s_run_t *self)
{
    const backup_moment_t *moment = self->replay->moment;
    backup_moment_finish (moment, self->header.identity.group_id, self->store, &self->last);
    if (self->last.wall_ms >= moment->time_ms || dtkv_store_due_ms (self->store) == UINT64_MAX) {
        return s_empty_outbox (self);
    }
    const uint64_t quiet_ms = moment->time_ms - self->last.wall_ms;
    return s_apply (self, &(dt_entry_t){.type = DT_ENTRY_NOOP,
                                        .index = self->last.index + 1,
                                        .term = self->last.term,
                                        .cluster_time_ms = self->last.cluster_time_ms + quiet_ms,
                                        .wall_ms = moment->time_ms});
}

// --- the files -----------------------------------------------------------------------------------

static int s_create_file (s_run_t *self, const backup_name_t *name)
{
    backup_file_destroy (&self->file);
    return backup_dir_create_file (self->dir, name->text, self->key, &self->why, &self->file);
}

static snapshot_image_t *s_make_image (s_run_t *self)
{
    snapshot_meta_t *meta = &self->header.meta;
    meta->index = self->last.index;
    meta->term = self->last.term;
    meta->cluster_time_ms = self->last.cluster_time_ms;
    meta->config = self->config.data;
    meta->config_bytes = (uint32_t) self->config.bytes;
    self->header.created_ms = self->replay->moment->time_ms;
    snapshot_image_t *image = snapshot_image_new (&self->header);
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (self->store);
    for (bool is_done = false; !is_done;) {
        dt_buffer_clear (&self->reply);
        dtkv_snapshot_next (snapshot, STEP_BYTES, &self->reply, &is_done);
        snapshot_image_add (image, self->reply.data, self->reply.bytes);
    }
    dtkv_snapshot_destroy (&snapshot);
    snapshot_image_finish (image, dtkv_store_digest (self->store));
    return image;
}

static int s_write_snapshot (s_run_t *self, backup_group_t *written)
{
    const backup_name_t name = backup_name (self->header.identity.group_id, self->key != NULL);
    snapshot_image_t *image = s_make_image (self);
    backup_scan_t *scan =
        backup_scan_new (snapshot_image_bytes (image), &(backup_consumer_t){.checks_state = true});
    uint8_t *piece = dt_malloc (STEP_BYTES);
    int rc = s_create_file (self, &name);
    for (uint64_t at = 0; rc == 0 && at < snapshot_image_bytes (image); at += STEP_BYTES) {
        const size_t bytes = snapshot_image_read (image, at, piece, STEP_BYTES);
        (void) backup_scan_feed (scan, piece, bytes); // It remembers its error.
        rc = backup_file_write (self->file, piece, bytes);
    }
    if (rc == 0 && backup_scan_finish (scan, written) != 0) {
        rc = backup_why (&self->why, DT_ERR_CORRUPT, "%s", backup_scan_why (scan));
    }
    if (rc == 0) {
        (void) backup_scan_note_unfinished (scan, written, self->replay->env);
        rc = backup_file_finish (self->file, &written->stored);
    }
    free (piece);
    backup_scan_destroy (&scan);
    snapshot_image_destroy (&image);
    return rc;
}

static int s_compare_blocks (const void *one, const void *other)
{
    const s_block_t *a = one, *b = other;
    const int order = topic_file_id_compare (a->file, b->file);
    return order ? order : (a->number > b->number) - (a->number < b->number);
}

static int s_write_blocks (void *file, const void *data, size_t bytes)
{
    return backup_file_write (file, data, bytes);
}

static int s_copy_block (s_run_t *self, const s_block_t *wanted)
{
    uint8_t block[TOPIC_BLOCK_BYTES];
    const size_t count = self->blocks.bytes / sizeof *wanted;
    const s_block_t *found =
        count ? bsearch (wanted, self->blocks.data, count, sizeof *wanted, s_compare_blocks) : NULL;
    if (!found) {
        return backup_why (&self->why, DT_ERR_CORRUPT, "the log lacks some of its messages");
    }
    return pread (self->blocks_fd, block, sizeof block, (off_t) (found->position * sizeof block)) ==
                   sizeof block
               ? backup_file_write (self->file, block, sizeof block)
               : s_fail_with_errno (self);
}

// A file only grows, so it begins with what the base has of it.
static int s_write_messages (s_run_t *self, backup_message_file_t *file)
{
    const topic_file_id_t id = file->extent.id;
    const backup_name_t name =
        backup_message_name (self->header.identity.group_id, id, self->key != NULL);
    const backup_message_file_t *old = self->base ? backup_group_file (self->base, id) : NULL;
    int rc = s_create_file (self, &name);
    if (rc == 0 && old) {
        rc = backup_reader_read_blocks (self->replay->base, self->base, old, s_write_blocks,
                                        self->file);
    }
    for (s_block_t block = {.file = id, .number = old ? old->extent.blocks : 0};
         rc == 0 && block.number < file->extent.blocks; block.number++) {
        rc = s_copy_block (self, &block);
    }
    return rc ? rc : backup_file_finish (self->file, &file->stored);
}

static int s_write_files (s_run_t *self, backup_group_t *written)
{
    int rc = s_reach_moment (self);
    rc = rc ? rc : s_write_snapshot (self, written);
    if (self->blocks.bytes > 0) {
        qsort (self->blocks.data, self->blocks.bytes / sizeof (s_block_t), sizeof (s_block_t),
               s_compare_blocks);
    }
    for (size_t i = 0; rc == 0 && i < written->files_count; i++) {
        rc = s_write_messages (self, &written->files[i]);
    }
    return rc;
}

static int s_open_blocks (s_run_t *self)
{
    static const char name[] = "blocks";
    self->blocks_fd = openat (self->dir->inner_fd, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return self->blocks_fd >= 0 && unlinkat (self->dir->inner_fd, name, 0) == 0
               ? 0
               : s_fail_with_errno (self);
}

int backup_replay_write (const backup_replay_t *self, const backup_log_group_t *group,
                         const backup_dir_t *dir, const backup_key_t *key, backup_group_t *written)
{
    s_run_t run;
    int rc = s_begin (&run, self, group);
    run.dir = dir;
    run.key = key;
    run.bounds = group->bounds;
    if (self->moment->groups_count > 0) {
        run.bounds.least = run.bounds.most = backup_moment_end (self->moment, group->bounds.id);
    }
    rc = rc ? rc : s_open_blocks (&run);
    rc = rc ? rc : s_replay (&run);
    rc = rc || run.last.index == 0 ? rc : s_write_files (&run, written);
    if (*run.why.text) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot write group %" PRIu32 " to %s: %s%s",
                      group->bounds.id, dir->path, run.why.text,
                      rc == DT_ERR_NO_SPACE ? "; set TMPDIR to a directory with more space" : "");
    }
    s_end (&run);
    return rc;
}
