#include "dtkv/service/backup/backup_messages.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_piece.h"
#include "storage/topic/topic_check.h"
#include "storage/topic/topic_file.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum { PIECE_BLOCKS = 128, PIECE_BYTES = PIECE_BLOCKS * TOPIC_BLOCK_BYTES };

// The copying of one group's files.
typedef struct {
    backup_messages_t *owner;
    backup_replica_t replica;
    const backup_group_t *group;
    backup_name_t name;  // Of the file that is being written.
    backup_file_t *file; // That file.
    topic_check_t check; // Has seen the blocks that are in it.
    dt_buffer_t piece;
    dt_piece_t size; // Of the pieces that are fetched.
    backup_why_t why;
} s_copy_t;

static int s_note_disk (s_copy_t *self, int rc)
{
    const backup_dir_t *dir = self->owner->dir;
    if (rc != 0) {
        dt_log_error (dir->env, BACKUP_LOG_PART, "cannot write %s in %s: %s", self->name.text,
                      dir->path, self->why.text);
        self->owner->disk_rc = rc;
    }
    return rc;
}

// Copy the good blocks at the start of the earlier backup's file. The last block is always left to the
// node, because that request keeps the node from deleting the snapshot's other files meanwhile.
static int s_copy_earlier (s_copy_t *self)
{
    const topic_extent_t file = self->check.file;
    dt_buffer_clear (&self->piece);
    dt_buffer_printf (&self->piece, "%s/%s%c", self->owner->earlier,
                      backup_message_name (self->group->id, file.id, false).text, 0);
    const int fd = open ((const char *) self->piece.data, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    dt_buffer_clear (&self->piece);
    uint8_t *blocks = dt_buffer_reserve (&self->piece, PIECE_BYTES);
    int rc = 0;
    for (ssize_t good = PIECE_BYTES; rc == 0 && good == PIECE_BYTES;) {
        const ssize_t got =
            pread (fd, blocks, PIECE_BYTES, (off_t) self->check.blocks * TOPIC_BLOCK_BYTES);
        topic_check_t trial = self->check;
        good = 0;
        while (good + TOPIC_BLOCK_BYTES <= got && trial.blocks + 1 < file.blocks &&
               topic_check_next (&trial, blocks + good)) {
            self->check = trial;
            good += TOPIC_BLOCK_BYTES;
        }
        rc = s_note_disk (self, backup_file_write (self->file, blocks, (size_t) good));
    }
    (void) close (fd); // It was only read.
    return rc;
}

static int s_ask (s_copy_t *self, uint32_t count)
{
    const backup_source_t *source = self->owner->source;
    if (!source->pause (source->context, 0)) {
        return backup_why (&self->why, DT_ERR_INTERRUPTED, "interrupted");
    }
    dt_buffer_t request = {0};
    msgpack_write_array (&request, 5);
    msgpack_write_uint (&request, self->group->index);
    msgpack_write_uint (&request, self->check.file.id.topic);
    msgpack_write_uint (&request, self->check.file.id.first);
    msgpack_write_uint (&request, self->check.blocks);
    msgpack_write_uint (&request, count);
    dt_buffer_clear (&self->piece);
    const int rc =
        source->ask_blocks (source->context, self->replica, &request, &self->piece, &self->why);
    dt_buffer_deinit (&request);
    return rc;
}

static int s_fetch_piece (s_copy_t *self)
{
    const uint32_t left = self->check.file.blocks - self->check.blocks;
    const uint32_t wanted = self->size.bytes / TOPIC_BLOCK_BYTES;
    const uint32_t count = left < wanted ? left : wanted;
    const dt_env_t *env = self->owner->dir->env;
    const int64_t start_ns = env->now_ns (env);
    const int rc = s_ask (self, count);
    if (rc != 0) {
        return rc == DT_ERR_TOO_BIG && dt_piece_fall_back (&self->size) ? 0 : rc;
    }
    dt_piece_note (&self->size, self->piece.bytes, env->now_ns (env) - start_ns);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->piece.data, self->piece.bytes);
    const msgpack_slice_t blocks = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0 || blocks.bytes != (size_t) count * TOPIC_BLOCK_BYTES) {
        return backup_why (&self->why, DT_ERR_MALFORMED, "the reply is malformed");
    }
    for (size_t at = 0; at < blocks.bytes; at += TOPIC_BLOCK_BYTES) {
        if (!topic_check_next (&self->check, blocks.data + at)) {
            return backup_why (&self->why, DT_ERR_CORRUPT,
                               "block %" PRIu32 " does not match the snapshot",
                               self->check.blocks - 1);
        }
    }
    return s_note_disk (self, backup_file_write (self->file, blocks.data, blocks.bytes));
}

static int s_write_file (s_copy_t *self, backup_message_file_t *file, bool uses_earlier)
{
    const backup_messages_t *owner = self->owner;
    self->name = backup_message_name (self->group->id, file->extent.id, owner->key != NULL);
    self->check = (topic_check_t){.file = file->extent};
    int rc = s_note_disk (self, backup_dir_create_file (owner->dir, self->name.text, owner->key,
                                                        &self->why, &self->file));
    rc = rc || !uses_earlier ? rc : s_copy_earlier (self);
    while (rc == 0 && self->check.blocks < file->extent.blocks) {
        rc = s_fetch_piece (self);
    }
    rc = rc ? rc : s_note_disk (self, backup_file_finish (self->file, &file->stored));
    backup_file_destroy (&self->file);
    return rc;
}

static int s_save_file (s_copy_t *self, backup_message_file_t *file, backup_why_t *why)
{
    int rc = s_write_file (self, file, true);
    // A restored cluster gives the same names to other messages, which shows only where the parts meet.
    if (self->check.is_foreign) {
        rc = s_write_file (self, file, false);
    }
    char name[TOPIC_FILE_NAME_BYTES];
    topic_file_name (file->extent.id, name);
    return rc ? backup_why (why, rc, "message file %s: %s", name, self->why.text) : 0;
}

// Take over the files of the group's last attempt that have not changed, and remove the others.
static int s_keep_unchanged (backup_messages_t *self, backup_group_t *group)
{
    const backup_group_t *before = backup_manifest_group (&self->drafted, group->id);
    for (size_t i = 0; before && self->disk_rc == 0 && i < before->files_count; i++) {
        const backup_message_file_t *old = &before->files[i];
        backup_message_file_t *same = backup_group_same_file (group, &old->extent);
        if (same) {
            same->stored = old->stored;
        } else {
            self->disk_rc = backup_dir_remove_file (
                self->dir, backup_message_name (group->id, old->extent.id, self->key != NULL).text);
        }
    }
    backup_manifest_drop (&self->drafted, group->id);
    return self->disk_rc;
}

int backup_messages_save (backup_messages_t *self, backup_replica_t replica, backup_group_t *group,
                          backup_why_t *why)
{
    s_copy_t copy = {
        .owner = self, .replica = replica, .group = group, .size = dt_piece (PIECE_BYTES)};
    int rc = s_keep_unchanged (self, group);
    for (size_t i = 0; rc == 0 && i < group->files_count; i++) {
        rc = group->files[i].stored.bytes > 0 ? 0 : s_save_file (&copy, &group->files[i], why);
    }
    if (rc == 0 && group->files_count > 0) {
        // The node notes the time of the backup. The backup is good without that.
        (void) s_ask (&copy, 0);
    }
    if (group->files_count > 0) {
        backup_group_t drafted = {.id = group->id, .files_count = group->files_count};
        drafted.files = dt_memdup (group->files, group->files_count * sizeof *group->files);
        backup_manifest_put (&self->drafted, &drafted);
    }
    dt_buffer_deinit (&copy.piece);
    return rc;
}

int backup_messages_drop (backup_messages_t *self, uint32_t group)
{
    return s_keep_unchanged (self, &(backup_group_t){.id = group});
}

void backup_messages_deinit (backup_messages_t *self)
{
    backup_manifest_deinit (&self->drafted);
}
