// raft_files_disk - every call that raft/topic makes to the disk.

#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/topic/raft_files_internal.h"

enum { PATH_BYTES = 256 };

static void s_path (const raft_files_t *self, topic_file_id_t id, char path[static PATH_BYTES])
{
    char name[TOPIC_FILE_NAME_BYTES];
    topic_file_name (id, name);
    snprintf (path, PATH_BYTES, "%s/%s", self->directory, name);
}

static int s_result (raft_files_t *self, int rc)
{
    if (rc == 0 || rc == DT_ERR_NO_SPACE) {
        return rc;
    }
    if (self->ended_rc == 0) {
        dt_log_error (self->options.env, actor_name (self->options.actor),
                      "cannot write the message files in %s: %s", self->directory,
                      dt_error_text (rc));
        self->ended_rc = DT_ERR_DISK_FAILED;
        raft_files_stop (self);
        self->options.on_disk_failed (self->options.context);
    }
    return DT_ERR_DISK_FAILED;
}

static void s_note_name (void *ids, const char *name, bool is_directory)
{
    topic_file_id_t id;
    if (!is_directory && topic_file_parse_name (name, &id)) {
        dt_buffer_append (ids, &id, sizeof id);
    }
}

// A file that the loaded snapshot does not name may belong to a transfer that is about to continue, so it
// stays for a while. If the directory cannot be listed, such files merely stay longer.
void raft_files_list (raft_files_t *self)
{
    vfs_t *vfs = self->options.vfs;
    dt_buffer_t found = {0};
    (void) vfs->ops->list (vfs, self->directory, s_note_name, &found);
    const topic_file_id_t *ids = (const void *) found.data;
    for (size_t i = 0; i < found.bytes / sizeof *ids; i++) {
        raft_file_t *file = raft_file_get (&self->table, ids[i]);
        file->is_on_disk = true;
        if (file->named_last == 0) {
            file->named_last = self->base > 0 ? self->base : 1;
        }
        self->names++; // A killed process may have left the name in the kernel's cache only.
    }
    dt_buffer_deinit (&found);
    raft_files_keep_unnamed (self);
}

void raft_files_close (files_handle_t *self)
{
    if (self->open) {
        (void) self->open->ops->close (
            self->open); // Each write was synced, and has reported its errors.
    }
    self->open = NULL;
    self->is_writable = false;
}

static int s_open (files_handle_t *self, int flags)
{
    vfs_t *vfs = self->files->options.vfs;
    char path[PATH_BYTES];
    s_path (self->files, self->id, path);
    return vfs->ops->open (vfs, path, flags, &self->open);
}

void raft_files_read_disk (files_handle_t *self, uint32_t from, uint32_t count, uint8_t *blocks)
{
    if (!self->open) {
        (void) s_open (self, VFS_READ | VFS_UNCACHED);
    }
    topic_file_read (self->open, from, count, blocks);
}

// Memory comes first, because its blocks may be evicted while the disk is read.
void raft_files_read_any (files_handle_t *self, uint32_t from, uint32_t count, uint8_t *blocks)
{
    const raft_file_t *file = raft_file_find (&self->files->table, self->id);
    for (const uint8_t *block; count > 0 && (block = raft_file_block (file, from + count - 1));
         count--) {
        memcpy (blocks + (size_t) (count - 1) * TOPIC_BLOCK_BYTES, block, TOPIC_BLOCK_BYTES);
    }
    if (file && file->is_foreign) {
        memset (blocks, 0, (size_t) count * TOPIC_BLOCK_BYTES);
    } else if (count > 0) {
        raft_files_read_disk (self, from, count, blocks);
    }
}

static int s_make_directory (raft_files_t *self)
{
    vfs_t *vfs = self->options.vfs;
    int rc = vfs->ops->mkdir (vfs, self->directory);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, self->options.directory);
    self->has_directory = rc == 0;
    return rc;
}

static int s_create (files_handle_t *self)
{
    int rc = s_make_directory (self->files);
    rc = rc ? rc : s_open (self, VFS_WRITE | VFS_CREATE);
    return rc;
}

// A write past the end of a file that was cut or deleted leaves a hole, which the check at the next start would miss.
static void s_check_length (files_handle_t *self, uint32_t written)
{
    uint64_t bytes;
    if (written > 0 && self->open->ops->size (self->open, &bytes) == 0 &&
        bytes / TOPIC_BLOCK_BYTES < written) {
        (void) raft_files_report_damage (self->files, self->id, written - 1);
    }
}

static int s_open_writable (files_handle_t *self)
{
    raft_files_t *files = self->files;
    if (self->is_writable) {
        return 0;
    }
    raft_files_close (self);
    raft_file_t *file = raft_file_find (&files->table, self->id);
    dt_assert (file);
    int rc = file->is_on_disk ? s_open (self, VFS_WRITE) : DT_ERR_NOT_FOUND;
    file->is_on_disk = true;
    if (rc == DT_ERR_NOT_FOUND) {
        rc = s_open (self, VFS_WRITE | VFS_CREATE);
        rc = rc == DT_ERR_NOT_FOUND ? s_create (self) : rc;
        rc = rc == DT_ERR_EXISTS ? s_open (self, VFS_WRITE) : rc;
        files->names += rc == 0;
    }
    self->is_writable = rc == 0;
    if (rc == 0) {
        s_check_length (self, file->written);
    }
    return rc;
}

int raft_files_write_disk (files_handle_t *self, uint32_t from, uint32_t count,
                           const uint8_t *blocks)
{
    if (self->files->ended_rc) {
        return self->files->ended_rc;
    }
    int rc = s_open_writable (self);
    if (rc == 0) {
        rc = self->open->ops->write_sync (self->open, blocks, (size_t) count * TOPIC_BLOCK_BYTES,
                                          (uint64_t) from * TOPIC_BLOCK_BYTES);
    }
    return s_result (self->files, rc);
}

int raft_files_sync_directory (raft_files_t *self)
{
    vfs_t *vfs = self->options.vfs;
    const uint64_t names = self->names;
    if (names == self->synced_names || dt_planted (DT_PLANTED_TOPIC_DIRECTORY_UNSYNCED)) {
        return 0;
    }
    int rc = self->has_directory ? 0 : s_make_directory (self);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, self->directory);
    if (rc == 0) {
        self->synced_names = names;
    }
    return s_result (self, rc);
}

void raft_files_unlink (raft_files_t *self, raft_file_t *file)
{
    vfs_t *vfs = self->options.vfs;
    char path[PATH_BYTES];
    s_path (self, file->id, path);
    dt_assert (raft_file_is_idle (file));
    file->is_locked = true;
    file->fetched = 0;
    const int rc = vfs->ops->unlink (vfs, path);
    file->is_on_disk = s_result (self, rc == DT_ERR_NOT_FOUND ? 0 : rc) != 0;
    raft_files_unlock (self, file);
}

// Twice the reserve stays free for keys, for the log, and for the messages that are already in the log.
// That also holds for a node that was started on a disk too full to create the reserve.
bool raft_files_lack_space (raft_files_t *self)
{
    const disk_reserve_t *reserve = self->options.reserve;
    vfs_t *vfs = self->options.vfs;
    if (!reserve || disk_reserve_is_short (reserve)) {
        return reserve != NULL;
    }
    uint64_t free_bytes;
    if (vfs->ops->free_bytes (vfs, self->directory, &free_bytes) != 0 &&
        vfs->ops->free_bytes (vfs, self->options.directory, &free_bytes) != 0) {
        return self->is_low;
    }
    return free_bytes < 2 * disk_reserve_bytes (reserve);
}
