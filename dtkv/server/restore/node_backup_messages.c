#include "dtkv/server/restore/node_backup_messages.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "storage/node/data_dir.h"
#include "storage/topic/topic_check.h"
#include "storage/topic/topic_file.h"

enum { PIECE_BLOCKS = 64, SHOWN_PATH_BYTES_MAX = 200 };

static const char s_part[] = "restore"; // In log lines.

// The copying of one group's files.
typedef struct {
    const node_backup_t *backup;
    const dt_env_t *env;
    bool salvage;
    bool has_damage;
    vfs_t *target;
    char directory[DATA_DIR_PATH_BYTES]; // On the target.
    const dtkv_topic_t *topic;           // The one that is being copied.
    const dtkv_topic_file_t *file;       // Likewise.
    topic_check_t check;                 // Has seen the blocks of that file so far.
    vfs_file_t *copy;                    // Where they go.
    int write_rc;                        // Tells an error of the target from one of the backup.
} s_copy_t;

// NULL if the state names no message files.
static const dtkv_topics_t *s_topics (const node_backup_t *backup)
{
    if (!dtkv_machine_is (backup->machine)) {
        return NULL;
    }
    const dtkv_topics_t *topics = dtkv_store_tree (dtkv_machine_store (backup->machine))->topics;
    for (size_t i = 0; i < topics->count; i++) {
        if (dtkv_topics_at (topics, i)->file_count > 0 &&
            dtkv_topics_at (topics, i)->files[0].extent.blocks > 0) {
            return topics;
        }
    }
    return NULL;
}

// --- a group's directory -------------------------------------------------------------------------

// Returns -1 if the file cannot be read.
static int s_open_source (const node_backup_t *backup, topic_file_id_t id)
{
    if (backup->topics_path.bytes == 0) {
        return -1;
    }
    char name[TOPIC_FILE_NAME_BYTES];
    dt_buffer_t path = {0};
    topic_file_name (id, name);
    dt_buffer_printf (&path, "%s/%s%c", (const char *) backup->topics_path.data, name, 0);
    const int fd = open ((const char *) path.data, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    dt_buffer_deinit (&path);
    return fd;
}

static void s_close_source (int fd)
{
    if (fd >= 0) {
        (void) close (fd); // It was only read.
    }
}

// A block that cannot be read becomes zeros, which is never sound.
static void s_read_block (int fd, uint32_t number, uint8_t *block)
{
    if (fd < 0 || pread (fd, block, TOPIC_BLOCK_BYTES, (off_t) number * TOPIC_BLOCK_BYTES) !=
                      TOPIC_BLOCK_BYTES) {
        memset (block, 0, TOPIC_BLOCK_BYTES);
    }
}

static bool s_is_on_disk (const node_backup_t *backup, const raft_topic_change_t *change)
{
    uint8_t block[TOPIC_BLOCK_BYTES];
    const int fd = s_open_source (backup, change->file);
    s_read_block (fd, change->number, block);
    s_close_source (fd);
    return memcmp (block, change->block, sizeof block) == 0;
}

static void s_forget_file (node_backup_t *backup, topic_file_id_t id)
{
    size_t count, kept = 0;
    raft_topic_change_t *blocks = raft_topic_outbox_changes (&backup->replayed, &count);
    for (size_t i = 0; i < count; i++) {
        if (topic_file_id_compare (blocks[i].file, id) == 0) {
            free (blocks[i].block);
        } else {
            blocks[kept++] = blocks[i];
        }
    }
    backup->replayed.changes.bytes = kept * sizeof *blocks;
}

void node_backup_messages_collect (node_backup_t *backup)
{
    raft_topic_outbox_t *outbox = dtkv_machine_outbox (backup->machine);
    if (!outbox) {
        return;
    }
    size_t count;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (outbox, &count);
    for (size_t i = 0; i < count; i++) {
        if (changes[i].kind == RAFT_TOPIC_DROP) {
            s_forget_file (backup, changes[i].file);
        } else if (changes[i].kind == RAFT_TOPIC_BLOCK && !s_is_on_disk (backup, &changes[i])) {
            raft_topic_outbox_add (&backup->replayed, changes[i]);
        } else {
            free (changes[i].block);
        }
    }
    dt_buffer_clear (&outbox->changes);
}

static int s_compare_blocks (const void *one, const void *other)
{
    const raft_topic_change_t *a = one, *b = other;
    const int order = topic_file_id_compare (a->file, b->file);
    return order ? order : (a->number > b->number) - (a->number < b->number);
}

static void s_load_block (const s_copy_t *self, int fd, uint32_t number, uint8_t *block)
{
    size_t count;
    const raft_topic_change_t *blocks = raft_topic_outbox_changes (&self->backup->replayed, &count);
    const raft_topic_change_t wanted = {.file = self->file->extent.id, .number = number};
    const raft_topic_change_t *found =
        count ? bsearch (&wanted, blocks, count, sizeof wanted, s_compare_blocks) : NULL;
    if (found) {
        memcpy (block, found->block, TOPIC_BLOCK_BYTES);
    } else {
        s_read_block (fd, number, block);
    }
}

// --- copying -------------------------------------------------------------------------------------

static void s_on_damage (void *context, topic_damage_t damage)
{
    s_copy_t *self = context;
    const dtkv_topic_t *topic = self->topic;
    const bool has_tail = self->file->end == topic->end && topic->tail.block;
    const uint64_t end = damage.end_offset ? damage.end_offset
                         : has_tail        ? topic_block_header (topic->tail.block).offset
                                           : self->file->end;
    char name[TOPIC_FILE_NAME_BYTES];
    dt_buffer_t path = {0};
    topic_file_name (self->file->extent.id, name);
    for (size_t i = 0; i < topic->path_bytes && path.bytes < SHOWN_PATH_BYTES_MAX; i++) {
        const uint8_t byte = topic->path[i];
        dt_buffer_printf (&path, byte >= ' ' && byte <= '~' ? "%c" : "\\x%02x", byte);
    }
    dt_log (self->env, self->salvage ? DT_LOG_WARN : DT_LOG_ERROR, s_part,
            "%soffsets %" PRIu64 " to %" PRIu64 " of the topic %.*s in group %" PRIu32
            " are missing, damaged or unreadable (file %s, which ends before offset %" PRIu64 ")",
            self->salvage ? "LOST: " : "", damage.first_offset, end - 1, (int) path.bytes,
            (const char *) path.data, self->backup->group_id, name, self->file->end);
    dt_buffer_deinit (&path);
    self->has_damage = true;
}

static int s_take_blocks (void *context, const void *data, size_t bytes)
{
    s_copy_t *self = context;
    const uint64_t position = (uint64_t) self->check.blocks * TOPIC_BLOCK_BYTES;
    bool has_good = false;
    for (size_t at = 0; at < bytes; at += TOPIC_BLOCK_BYTES) {
        has_good |= topic_check_next (&self->check, (const uint8_t *) data + at);
    }
    self->write_rc = has_good ? self->copy->ops->write (self->copy, data, bytes, position) : 0;
    return self->write_rc;
}

static int s_copy_listed (s_copy_t *self)
{
    backup_reader_t *reader = self->backup->reader;
    const backup_group_t *group =
        backup_manifest_group (backup_reader_manifest (reader), self->backup->group_id);
    const backup_message_file_t *file = backup_group_same_file (group, &self->file->extent);
    dt_assert (
        file); // Loading has compared the state with the snapshot's list, and that with the manifest.
    const int rc = backup_reader_read_blocks (reader, group, file, s_take_blocks, self);
    return self->salvage ? self->write_rc : rc;
}

// Copy the blocks that are left. A backup without a group's directory has lost them.
static int s_copy_rest (s_copy_t *self)
{
    const int fd = s_open_source (self->backup, self->file->extent.id);
    uint8_t *piece = dt_malloc ((size_t) PIECE_BLOCKS * TOPIC_BLOCK_BYTES);
    int rc = 0;
    while (rc == 0 && self->check.blocks < self->file->extent.blocks) {
        const uint32_t left = self->file->extent.blocks - self->check.blocks;
        const uint32_t count = left < PIECE_BLOCKS ? left : PIECE_BLOCKS;
        for (uint32_t i = 0; i < count; i++) {
            s_load_block (self, fd, self->check.blocks + i, piece + (size_t) i * TOPIC_BLOCK_BYTES);
        }
        rc = s_take_blocks (self, piece, (size_t) count * TOPIC_BLOCK_BYTES);
    }
    free (piece);
    s_close_source (fd);
    return rc;
}

static int s_copy_file (s_copy_t *self)
{
    char name[TOPIC_FILE_NAME_BYTES];
    char path[sizeof self->directory + sizeof name];
    topic_file_name (self->file->extent.id, name);
    snprintf (path, sizeof path, "%s/%s", self->directory, name);
    self->check =
        (topic_check_t){.file = self->file->extent, .on_damage = s_on_damage, .context = self};
    int rc = self->target->ops->open (self->target, path, VFS_WRITE | VFS_CREATE, &self->copy);
    if (rc != 0) {
        return rc;
    }
    rc = self->backup->reader ? s_copy_listed (self) : 0;
    rc = rc ? rc : s_copy_rest (self);
    if (rc == 0 && self->check.is_foreign) {
        rc = self->copy->ops->truncate (self->copy, 0); // A node would serve its sound blocks.
    }
    rc = rc ? rc : self->copy->ops->sync (self->copy);
    const int closed = self->copy->ops->close (self->copy);
    return rc ? rc : closed;
}

static int s_judge_damage (const s_copy_t *self)
{
    if (self->salvage) {
        dt_log_warn (self->env, s_part,
                     "group %" PRIu32
                     " cannot be backed up or get new members until you trim each of "
                     "these topics to the end of its last damaged file",
                     self->backup->group_id);
        return 0;
    }
    dt_log_error (self->env, s_part,
                  "use a backup from dtctl backup save or another node's data directory, or add "
                  "--salvage to restore everything but these messages");
    return DT_ERR_CORRUPT;
}

int node_backup_messages_write (node_backup_t *backup, vfs_t *target, bool salvage,
                                const dt_env_t *env)
{
    const dtkv_topics_t *topics = s_topics (backup);
    if (!topics) {
        return 0;
    }
    size_t count;
    raft_topic_change_t *blocks = raft_topic_outbox_changes (&backup->replayed, &count);
    if (count > 0) {
        qsort (blocks, count, sizeof *blocks, s_compare_blocks);
    }
    s_copy_t self = {.backup = backup, .env = env, .salvage = salvage, .target = target};
    char parent[DATA_DIR_PATH_BYTES];
    data_dir_group_path (parent, backup->group_id);
    data_dir_topics_path (self.directory, backup->group_id);
    int rc = target->ops->mkdir (target, self.directory);
    for (size_t i = 0; i < topics->count; i++) {
        self.topic = dtkv_topics_at (topics, i);
        for (size_t j = 0; rc == 0 && j < self.topic->file_count; j++) {
            self.file = &self.topic->files[j];
            rc = self.file->extent.blocks > 0 ? s_copy_file (&self) : 0;
        }
    }
    rc = rc ? rc : target->ops->sync_directory (target, self.directory);
    rc = rc ? rc : target->ops->sync_directory (target, parent);
    backup->lacks_messages = self.has_damage;
    return rc == 0 && self.has_damage ? s_judge_damage (&self) : rc;
}

int node_backup_messages_require (const node_backup_t *backup, const dt_env_t *env)
{
    if (backup->reader || backup->topics_path.bytes > 0 || !s_topics (backup)) {
        return 0;
    }
    dt_log_error (
        env, s_part,
        "group %" PRIu32 " has topics, and a snapshot file does not contain their messages. "
        "Restore a directory from dtctl backup save, or add --salvage to restore everything "
        "but the messages",
        backup->group_id);
    return DT_ERR_INVALID;
}
