#include "storage/log/log_spare.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/log/log_segment.h"

void log_spares_init (log_spares_t *self, vfs_t *vfs, const dt_env_t *env, const char *directory,
                      uint32_t segment_bytes, uint32_t piece_bytes, uint32_t max)
{
    dt_assert (max <= LOG_SPARES_MAX);
    *self = (log_spares_t){
        .vfs = vfs,
        .env = env,
        .directory = directory,
        .least_bytes = segment_bytes,
        .segment_bytes = segment_bytes,
        .piece_bytes = piece_bytes,
        .max = max,
        .next_number = 1,
    };
}

static void s_add (log_spare_t **spares, uint32_t *count, const log_spare_t *spare)
{
    if ((*count & (*count - 1)) == 0) { // 0, 1, 2, 4, ...: full
        *spares = dt_realloc (*spares, (*count ? 2 * *count : 1) * sizeof **spares);
    }
    (*spares)[(*count)++] = *spare;
}

void log_spares_deinit (log_spares_t *self)
{
    while (self->ready_count > 0) {
        vfs_file_t *file = self->ready[--self->ready_count].file;
        (void) file->ops->close (file); // nothing depends on its content
    }
    if (self->begun) {
        (void) self->next.file->ops->close (self->next.file);
        self->begun = false;
    }
    self->used_count = 0;
    free (self->used);
    free (self->ready);
}

static bool s_wanted (const log_spares_t *self)
{
    return log_spares_count (self) < self->max;
}

bool log_spares_found (log_spares_t *self, uint64_t number, log_parts_t mute)
{
    if (number >= self->next_number) {
        self->next_number = number + 1;
    }
    if (!s_wanted (self)) {
        return false;
    }
    s_add (&self->used, &self->used_count, &(log_spare_t){.number = number, .mute = mute});
    return true;
}

int log_spares_retire (log_spares_t *self, const char *path, uint64_t *number)
{
    *number = 0;
    if (!s_wanted (self)) {
        return self->vfs->ops->unlink (self->vfs, path);
    }
    char spare[LOG_PATH_BYTES];
    uint64_t next = self->next_number++;
    log_spare_path (spare, self->directory, next);
    int rc = self->vfs->ops->rename (self->vfs, path, spare);
    if (rc == 0) {
        *number = next;
    }
    return rc;
}

static log_spare_t s_remove_ready (log_spares_t *self, uint32_t position)
{
    log_spare_t spare = self->ready[position];
    self->ready_count--;
    memmove (&self->ready[position], &self->ready[position + 1],
             (self->ready_count - position) * sizeof self->ready[0]);
    return spare;
}

int log_spares_resize (log_spares_t *self, uint32_t least_bytes, uint32_t segment_bytes)
{
    dt_assert (least_bytes <= segment_bytes);
    self->least_bytes = least_bytes;
    self->segment_bytes = segment_bytes;
    uint32_t i = 0;
    while (i < self->ready_count) {
        uint32_t bytes = self->ready[i].bytes;
        if (bytes >= self->least_bytes && bytes <= self->segment_bytes) {
            i++;
            continue;
        }
        log_spare_t spare = s_remove_ready (self, i);
        s_add (&self->used, &self->used_count,
               &(log_spare_t){.number = spare.number, .mute = LOG_PARTS_ALL});
        int rc = spare.file->ops->close (spare.file);
        if (rc) {
            return rc;
        }
        i = 0; // others may have been taken meanwhile
    }
    return 0;
}

int log_spares_limit (log_spares_t *self, uint32_t max)
{
    int rc = 0;
    self->max = max;
    while (rc == 0 && self->used_count > 0 && log_spares_count (self) > max) {
        char path[LOG_PATH_BYTES];
        log_spare_path (path, self->directory, self->used[--self->used_count].number);
        rc = self->vfs->ops->unlink (self->vfs, path);
    }
    return rc;
}

int log_spares_delete (log_spares_t *self)
{
    dt_assert (!self->stepping);
    if (self->begun) {
        self->begun = false;
        s_add (&self->ready, &self->ready_count, &self->next);
    }
    while (self->ready_count > 0) {
        const log_spare_t spare = s_remove_ready (self, 0);
        s_add (&self->used, &self->used_count, &(log_spare_t){.number = spare.number});
        (void) spare.file->ops->close (spare.file); // nothing depends on its content
    }
    const uint32_t max = self->max;
    const int rc = log_spares_limit (self, 0);
    self->max = max;
    return rc;
}

// Open the next file and give it its size: that it has, if that is not less than `least`, else
// `bytes`.
static int s_begin (log_spares_t *self, uint32_t least, uint32_t bytes, log_spare_t *spare)
{
    bool fresh = self->used_count == 0;
    *spare = fresh ? (log_spare_t){.number = self->next_number++, .mute = LOG_PARTS_ALL}
                   : self->used[--self->used_count];
    spare->bytes = bytes;
    char path[LOG_PATH_BYTES];
    log_spare_path (path, self->directory, spare->number);
    int flags = fresh ? VFS_WRITE | VFS_CREATE | VFS_TRUNCATE : VFS_WRITE;
    int rc = self->vfs->ops->open (self->vfs, path, flags, &spare->file);
    if (rc) {
        return rc;
    }
    uint64_t had = 0;
    rc = spare->file->ops->size (spare->file, &had);
    if (had >= least && had <= self->segment_bytes && had % LOG_SEGMENT_HEADER_BYTES == 0) {
        spare->bytes = (uint32_t) had;
    } else {
        spare->mute = LOG_PARTS_ALL; // parts have another length now
    }
    if (rc == 0 && had > spare->bytes) {
        rc = spare->file->ops->truncate (spare->file, spare->bytes);
    }
    return rc ? rc : spare->file->ops->allocate (spare->file, spare->bytes);
}

// Clear everything that is still to be filled. If the disk cannot do that, it stays to be filled.
static int s_clear (log_spares_t *self, log_spare_t *spare)
{
    vfs_file_t *file = spare->file;
    while (spare->filled < spare->bytes) {
        uint64_t end;
        if (log_parts_run (spare->mute, spare->bytes, spare->filled, &end)) {
            int rc = file->ops->clear ? file->ops->clear (file, spare->filled, end - spare->filled)
                                      : DT_ERR_UNSUPPORTED;
            if (rc) {
                self->cannot_clear = rc == DT_ERR_UNSUPPORTED;
                return self->cannot_clear ? 0 : rc;
            }
            spare->is_cleared = true;
        }
        spare->filled = end;
    }
    return 0;
}

// Fill it to so many bytes at least, if it has as many.
static int s_fill (log_spares_t *self, log_spare_t *spare, uint64_t upto_bytes)
{
    int clear_rc = self->clears && !self->cannot_clear ? s_clear (self, spare) : 0;
    if (clear_rc) {
        return clear_rc;
    }
    uint64_t upto = log_align (upto_bytes, self->piece_bytes);
    while (spare->filled < spare->bytes) {
        uint64_t end;
        if (log_parts_run (spare->mute, spare->bytes, spare->filled, &end)) {
            if (spare->filled >= upto) {
                return 0;
            }
            end = end < upto ? end : upto;
            uint64_t chunk_end = log_align (spare->filled + 1, LOG_ZERO_CHUNK_BYTES);
            end = end < chunk_end ? end : chunk_end;
            int rc = log_zero_fill (spare->file, spare->filled, end);
            if (rc) {
                return rc;
            }
            if (end == chunk_end) {
                log_progress_tell (&self->progress);
            }
        }
        spare->filled = end;
    }
    return 0;
}

// Have it end behind so many bytes.
static int s_shorten (log_spare_t *spare, uint64_t bytes)
{
    if (bytes >= spare->bytes) {
        return 0;
    }
    spare->bytes = (uint32_t) bytes;
    spare->filled = spare->filled < bytes ? spare->filled : bytes;
    spare->mute = LOG_PARTS_ALL; // parts have another length now
    return spare->file->ops->truncate (spare->file, bytes);
}

// All of it is done: make that durable.
static int s_finish (log_spares_t *self, const log_spare_t *spare)
{
    dt_assert (spare->filled == spare->bytes);
    int rc = spare->file->ops->sync (spare->file);
    if (rc == 0) {
        s_add (&self->ready, &self->ready_count, spare);
    }
    return rc;
}

// Give the space back, for the deletion that will make room, and try again from nothing later.
static int s_give_up (log_spares_t *self, const log_spare_t *spare, int rc)
{
    int close_rc = spare->file ? spare->file->ops->close (spare->file) : 0;
    if (rc != DT_ERR_NO_SPACE || !spare->file) {
        return rc;
    }
    char path[LOG_PATH_BYTES];
    log_spare_path (path, self->directory, spare->number);
    if (!self->told_full) { // it is tried again and again
        dt_log_warn (self->env, "log", "no space for a new log segment of %u bytes (%s)",
                     spare->bytes, path);
    }
    self->told_full = true;
    int unlink_rc = self->vfs->ops->unlink (self->vfs, path);
    return close_rc ? close_rc : unlink_rc ? unlink_rc : rc;
}

int log_spares_step (log_spares_t *self, bool soon)
{
    dt_assert (!self->stepping);
    self->stepping = true;
    log_spare_t *spare = &self->next;
    int rc = 0;
    if (!self->begun) {
        self->begun = true;
        rc = s_begin (self, self->least_bytes, self->segment_bytes, spare);
    }
    if (rc == 0) {
        rc = s_shorten (spare, self->segment_bytes); // less is wanted by now
    }
    if (rc == 0) {
        rc = s_fill (self, spare, spare->filled + 1);
    }
    bool enough = spare->filled == spare->bytes || (soon && spare->filled >= self->least_bytes);
    bool done = rc == 0 && enough;
    if (done) {
        rc = s_shorten (spare, spare->filled);
        rc = rc ? rc : s_finish (self, spare);
        self->told_full = self->told_full && rc != 0;
    }
    if (rc) {
        rc = s_give_up (self, spare, rc);
    }
    self->begun = !done && rc == 0;
    self->stepping = false;
    return rc;
}

uint64_t log_spares_filled (const log_spares_t *self)
{
    return self->begun ? self->next.filled : 0;
}

int log_spares_make (log_spares_t *self, uint32_t bytes)
{
    log_spare_t spare;
    int rc = 0;
    if (self->begun && !self->stepping && self->next.bytes >= bytes) {
        spare = self->next;
        self->begun = false;
    } else {
        rc = s_begin (self, bytes, bytes, &spare);
    }
    if (rc == 0) {
        rc = s_fill (self, &spare, bytes);
    }
    if (rc == 0) {
        rc = s_shorten (&spare, spare.filled);
    }
    if (rc == 0) {
        rc = s_finish (self, &spare);
    }
    return rc ? s_give_up (self, &spare, rc) : 0;
}

uint32_t log_spares_count (const log_spares_t *self)
{
    return self->used_count + self->ready_count + (self->begun ? 1 : 0);
}

uint32_t log_spares_length (const log_spares_t *self, size_t before)
{
    return before < self->ready_count ? self->ready[before].bytes : 0;
}

bool log_spares_take (log_spares_t *self, uint32_t bytes, log_spare_t *spare)
{
    for (uint32_t i = 0; i < self->ready_count; i++) {
        if (self->ready[i].bytes >= bytes) {
            *spare = s_remove_ready (self, i);
            return true;
        }
    }
    return false;
}
