// Erasure: the files that may hold old entries are deleted, and none of them is recycled.
//
// The file `erased` has the id of the last erasure that is complete, as a little-endian u64. If that file is
// lost or damaged, the erasure is merely repeated.

#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "storage/log/log_store_internal.h"
#include "storage/storage_bytes.h"

enum { ID_BYTES = 8 };

static int s_open_id (const log_store_t *self, int flags, vfs_file_t **file)
{
    char path[LOG_PATH_BYTES];
    (void) snprintf (path, sizeof path, "%s/erased", self->directory);
    return self->vfs->ops->open (self->vfs, path, flags, file);
}

uint64_t log_store_last_erasure (const log_store_t *self)
{
    vfs_file_t *file;
    uint8_t id[ID_BYTES];
    size_t got = 0;
    if (s_open_id (self, VFS_READ, &file) != 0) {
        return 0;
    }
    const int rc = file->ops->read (file, id, sizeof id, 0, &got);
    (void) file->ops->close (file);
    return rc == 0 && got == sizeof id ? bytes_get_u64 (id) : 0;
}

static int s_begin (log_store_t *self)
{
    int rc = log_store_flush_buffers (self);
    if (rc) {
        return rc;
    }
    log_segment_t *old = log_store_current (self);
    self->erased_seq = old->header.seq;
    rc = log_spares_delete (&self->spares);
    if (rc) {
        return log_store_fail (self, rc, "removing a spare segment");
    }
    rc = log_store_roll (self, &(log_roll_t){.seq = self->next_seq,
                                             .first_index = old->last_index + 1,
                                             .prev_seq = old->header.seq,
                                             .prev_term = old->last_term,
                                             .prev_chain = old->end_chain});
    if (rc) {
        return rc;
    }
    self->next_seq++;
    log_store_replan (self);
    rc = log_store_write_end (self, old, old->file);
    return rc ? rc : log_store_rest_file (self, old);
}

int log_store_begin_erasure (log_store_t *self)
{
    if (self->failed || self->preparing) {
        return self->failed ? self->failed : DT_ERR_AGAIN;
    }
    log_store_enter (self);
    self->shortening = self->preparing = true; // Nobody else may make a spare meanwhile.
    const int rc = s_begin (self);
    self->shortening = self->preparing = false;
    log_store_leave (self);
    return rc;
}

// Append the name, with its zero, to a buffer.
static void s_note_torn (void *names, const char *name, bool is_directory)
{
    uint64_t seq, offset;
    if (!is_directory && log_torn_name_parse (name, &seq, &offset)) {
        dt_buffer_append (names, name, strlen (name) + 1);
    }
}

static int s_delete_torn (const log_store_t *self)
{
    dt_buffer_t names = {0};
    int rc = self->vfs->ops->list (self->vfs, self->directory, s_note_torn, &names);
    for (size_t at = 0; rc == 0 && at < names.bytes;) {
        const char *name = (const char *) names.data + at;
        char path[LOG_PATH_BYTES];
        (void) snprintf (path, sizeof path, "%s/%s", self->directory, name);
        rc = self->vfs->ops->unlink (self->vfs, path);
        at += strlen (name) + 1;
    }
    dt_buffer_deinit (&names);
    return rc ? rc : self->vfs->ops->sync_directory (self->vfs, self->directory);
}

int log_store_seal (log_store_t *self)
{
    int rc = log_store_begin_erasure (self);
    if (rc) {
        return rc;
    }
    rc = s_delete_torn (self);
    return rc ? log_store_fail (self, rc, "removing a torn tail") : 0;
}

bool log_store_is_unsealed (const log_store_t *self, uint64_t index)
{
    const uint64_t first = self->segments[self->segment_count - 1]->header.first_index;
    return first <= index && first <= self->last_index;
}

void log_store_stop_recycling (log_store_t *self)
{
    self->erased_seq = log_store_current (self)->header.prev_seq;
}

static int s_write_id (const log_store_t *self, uint64_t id)
{
    vfs_file_t *file;
    uint8_t bytes[ID_BYTES];
    bytes_put_u64 (bytes, id);
    int rc = s_open_id (self, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    if (rc) {
        return rc;
    }
    rc = file->ops->write (file, bytes, sizeof bytes, 0);
    rc = rc ? rc : file->ops->sync (file);
    const int close_rc = file->ops->close (file);
    rc = rc ? rc : close_rc;
    return rc ? rc : self->vfs->ops->sync_directory (self->vfs, self->directory);
}

int log_store_end_erasure (log_store_t *self, uint64_t id)
{
    // A file that log_store_prepare is deleting is in neither list.
    bool is_left = self->preparing || self->segments[0]->header.seq <= self->erased_seq;
    for (size_t i = 0; i < self->dropped_count; i++) {
        is_left |= self->dropped[i]->header.seq <= self->erased_seq;
    }
    if (self->failed || is_left) {
        return self->failed ? self->failed : DT_ERR_AGAIN;
    }
    int rc = s_delete_torn (self);
    rc = rc ? rc : s_write_id (self, id);
    return rc && rc != DT_ERR_NO_SPACE ? log_store_fail (self, rc, "ending an erasure") : rc;
}
