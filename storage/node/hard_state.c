#include "storage/node/hard_state_slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

enum {
    FILE_BYTES = HARD_STATE_SLOTS * HARD_STATE_SLOT_BYTES,
    FILE_BYTES_MIN = HARD_STATE_MAIN_SLOTS * HARD_STATE_SLOT_BYTES, // without twins
};

struct hard_state {
    vfs_t *vfs;
    const dt_env_t *env;
    char *path; // owned
    storage_identity_t identity;
    vfs_file_t *file; // owned
    hard_state_value_t value;
    uint64_t generation; // of the value
    bool has_twins;      // there is room for them
    bool putting;        // a put is in progress
    int failed;          // DT_ERR_DISK_FAILED after an error
};

// --- the object ----------------------------------------------------------------------------------

static hard_state_t *s_new (const hard_state_options_t *options, vfs_file_t *file,
                            const hard_state_value_t *value, uint64_t generation)
{
    hard_state_t *self = dt_zalloc (1, sizeof *self);
    self->vfs = options->vfs;
    self->env = options->env;
    self->path = dt_strdup (options->path);
    self->identity = options->identity;
    self->file = file;
    self->value = *value;
    self->generation = generation;
    return self;
}

static int s_sync_parent (vfs_t *vfs, const char *path)
{
    const char *slash = strrchr (path, '/');
    if (!slash) {
        return vfs->ops->sync_directory (vfs, ".");
    }
    char *parent = dt_strdup (path);
    parent[slash - path] = 0;
    int rc = vfs->ops->sync_directory (vfs, parent);
    free (parent);
    return rc;
}

static bool s_exists (vfs_t *vfs, const char *path, int *rc)
{
    vfs_file_t *file;
    *rc = vfs->ops->open (vfs, path, VFS_READ, &file);
    if (*rc == 0) {
        *rc = file->ops->close (file);
        return true;
    }
    *rc = *rc == DT_ERR_NOT_FOUND ? 0 : *rc;
    return false;
}

// Write the whole content of a new file and make it durable, name excepted.
static int s_fill (vfs_file_t *file, const hard_state_options_t *options,
                   const hard_state_value_t *value)
{
    uint8_t *content = dt_zalloc (1, FILE_BYTES);
    uint32_t slot = hard_state_slot_of (1);
    hard_state_slot_t first = {.generation = 1, .value = *value, .has_twin = true};
    for (uint32_t i = slot; i < HARD_STATE_SLOTS; i += HARD_STATE_MAIN_SLOTS) {
        hard_state_slot_encode (&options->identity, &first,
                                content + (size_t) i * HARD_STATE_SLOT_BYTES);
    }
    int rc = file->ops->allocate (file, FILE_BYTES);
    if (rc == 0) {
        rc = file->ops->write_sync (file, content, FILE_BYTES, 0);
    }
    free (content);
    return rc;
}

int hard_state_create (const hard_state_options_t *options, const hard_state_value_t *value,
                       hard_state_t **self)
{
    vfs_t *vfs = options->vfs;
    int rc;
    if (s_exists (vfs, options->path, &rc)) {
        return rc ? rc : DT_ERR_EXISTS;
    }
    if (rc) {
        return rc;
    }
    size_t bytes = strlen (options->path) + sizeof ".tmp";
    char *temporary = dt_malloc (bytes);
    snprintf (temporary, bytes, "%s.tmp", options->path);
    vfs_file_t *file = NULL;
    rc = vfs->ops->open (vfs, temporary, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    if (rc == 0) {
        rc = s_fill (file, options, value);
        if (rc == 0) {
            rc = vfs->ops->rename (vfs, temporary, options->path);
        }
        if (rc == 0) {
            rc = s_sync_parent (vfs, options->path);
        }
        if (rc) {
            (void) file->ops->close (file);
        }
    }
    free (temporary);
    if (rc == 0) {
        *self = s_new (options, file, value, 1);
        (*self)->has_twins = true;
    }
    return rc;
}

static int s_refuse (const hard_state_options_t *options, int rc, const char *why)
{
    dt_log_error (options->env, "hard state", "%s: %s: %s", options->path, dt_error_text (rc), why);
    return rc;
}

// What was read of a file.
typedef struct {
    hard_state_slot_t slots[HARD_STATE_SLOTS];
    int newest; // of them
    uint64_t file_bytes;
} loaded_t;

// Each slot is read for itself: a block that cannot be read must not take the others with it.
static int s_load_slot (const hard_state_options_t *options, vfs_file_t *file, uint32_t number,
                        uint8_t *data, hard_state_slot_t *slot)
{
    size_t got = 0;
    uint64_t offset = (uint64_t) number * HARD_STATE_SLOT_BYTES;
    int rc = file->ops->read (file, data, HARD_STATE_SLOT_BYTES, offset, &got);
    if (rc == DT_ERR_IO) {
        slot->state = HARD_STATE_SLOT_BAD;
        rc = 0;
    } else if (rc == 0) {
        memset (data + got, 0, HARD_STATE_SLOT_BYTES - got);
        rc = hard_state_slot_decode (&options->identity, data, number, slot);
    }
    if (rc == 0 && slot->state == HARD_STATE_SLOT_BAD) {
        dt_log_warn (
            options->env, "hard state",
            "%s: the copy of the term and vote at offset %llu is damaged or cannot be read",
            options->path, (unsigned long long) offset);
    }
    return rc;
}

static int s_load_slots (const hard_state_options_t *options, vfs_file_t *file, loaded_t *loaded)
{
    // Not on the stack: a twin may let the kernel write into it while the fiber sleeps.
    uint8_t *data = dt_malloc (HARD_STATE_SLOT_BYTES);
    int rc = 0;
    for (uint32_t i = 0; i < HARD_STATE_SLOTS && rc == 0; i++) {
        rc = s_load_slot (options, file, i, data, &loaded->slots[i]);
    }
    free (data);
    return rc;
}

static int s_load (const hard_state_options_t *options, vfs_file_t *file, loaded_t *loaded)
{
    *loaded = (loaded_t){0};
    int rc = file->ops->size (file, &loaded->file_bytes);
    if (rc) {
        return rc;
    }
    if (loaded->file_bytes < FILE_BYTES_MIN) {
        return s_refuse (options, DT_ERR_CORRUPT,
                         "the file is too short, so the node's Raft term and vote are lost; "
                         "replace the node under a new id (dtctl member replace)");
    }
    rc = s_load_slots (options, file, loaded);
    if (rc == DT_ERR_NEWER_FORMAT) {
        return s_refuse (options, rc, "run the version that wrote the file, or a later one");
    }
    if (rc == DT_ERR_FOREIGN) {
        return s_refuse (options, rc, "the file belongs to another cluster, group or node");
    }
    if (rc) {
        return rc;
    }
    loaded->newest = hard_state_slots_newest (loaded->slots);
    return loaded->newest >= 0
               ? 0
               : s_refuse (
                     options, DT_ERR_CORRUPT,
                     "the node's Raft term and vote are lost, because the copies of them that can "
                     "still be read may be out of date; replace the node under a new id");
}

static int s_write_slot (hard_state_t *self, const hard_state_value_t *value, uint64_t generation,
                         uint32_t slot)
{
    uint8_t data[HARD_STATE_SLOT_BYTES];
    hard_state_slot_t content = {
        .generation = generation, .value = *value, .has_twin = self->has_twins};
    hard_state_slot_encode (&self->identity, &content, data);
    int rc = self->file->ops->write_sync (self->file, data, sizeof data,
                                          (uint64_t) slot * HARD_STATE_SLOT_BYTES);
    if (rc) {
        self->failed = DT_ERR_DISK_FAILED;
        dt_log_error (self->env, "hard state",
                      "%s: writing failed: %s; this node no longer votes in this group", self->path,
                      dt_error_text (rc));
    }
    return self->failed;
}

// Write a value with the next generation in place of the older one: first where every version looks
// for it, then, in another block of the disk, its twin.
static int s_write (hard_state_t *self, const hard_state_value_t *value, bool twin)
{
    uint64_t generation = self->generation + 1;
    uint32_t slot = hard_state_slot_of (generation);
    int rc = s_write_slot (self, value, generation, slot);
    if (rc == 0 && twin && self->has_twins) {
        rc = s_write_slot (self, value, generation, slot + HARD_STATE_MAIN_SLOTS);
    }
    if (rc == 0) {
        self->value = *value;
        self->generation = generation;
    }
    return rc;
}

// Have the newest value stand in its main slot and in its twin, before anything replaces the older
// one: a write that is cut short must leave a value that can be told to be the newest.
static int s_complete (hard_state_t *self, const loaded_t *loaded)
{
    uint32_t slot = hard_state_slot_of (self->generation);
    int rc = 0;
    if (loaded->slots[slot].generation != self->generation) {
        rc = s_write_slot (self, &self->value, self->generation, slot);
    }
    slot += HARD_STATE_MAIN_SLOTS;
    if (rc == 0 && self->has_twins && loaded->slots[slot].generation != self->generation) {
        rc = s_write_slot (self, &self->value, self->generation, slot);
    }
    return rc;
}

// A file of the first release has no room for twins. Nor need the disk: then it stays as it was.
static int s_make_room (hard_state_t *self, uint64_t file_bytes)
{
    int rc = 0;
    if (file_bytes < FILE_BYTES) {
        rc = self->file->ops->allocate (self->file, FILE_BYTES);
    }
    self->has_twins = rc == 0;
    return rc == DT_ERR_NO_SPACE ? 0 : rc;
}

int hard_state_open (const hard_state_options_t *options, hard_state_t **self_p,
                     hard_state_value_t *value)
{
    vfs_t *vfs = options->vfs;
    vfs_file_t *file;
    int rc = vfs->ops->open (vfs, options->path, VFS_WRITE, &file);
    if (rc) {
        return rc;
    }
    loaded_t loaded;
    rc = s_load (options, file, &loaded);
    if (rc) {
        (void) file->ops->close (file);
        return rc;
    }
    const hard_state_slot_t *newest = &loaded.slots[loaded.newest];
    hard_state_t *self = s_new (options, file, &newest->value, newest->generation);
    rc = s_make_room (self, loaded.file_bytes);
    if (rc == 0) {
        rc = s_complete (self, &loaded);
    }
    // What was read may have been in the page cache only: written anew, it is on the disk for sure.
    if (rc == 0) {
        rc = s_write (self, &newest->value, true);
    }
    if (rc == 0) {
        rc = s_sync_parent (vfs, options->path);
    }
    if (rc) {
        hard_state_close (&self);
        return rc;
    }
    *value = self->value;
    *self_p = self;
    return 0;
}

int hard_state_inspect (const hard_state_options_t *options, hard_state_value_t *value,
                        uint64_t *generation)
{
    vfs_t *vfs = options->vfs;
    vfs_file_t *file;
    loaded_t loaded;
    int rc = vfs->ops->open (vfs, options->path, VFS_READ, &file);
    if (rc) {
        return rc;
    }
    rc = s_load (options, file, &loaded);
    (void) file->ops->close (file); // opened for reading: nothing can be lost
    if (rc) {
        return rc;
    }
    const hard_state_slot_t *newest = &loaded.slots[loaded.newest];
    *value = newest->value;
    if (generation) {
        *generation = newest->generation;
    }
    return 0;
}

void hard_state_close (hard_state_t **self_p)
{
    hard_state_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (!self->putting);
    (void) self->file->ops->close (self->file); // everything is synced
    free (self->path);
    free (self);
}

static int s_put (hard_state_t *self, const hard_state_value_t *value, bool twin)
{
    dt_assert (!self->putting);
    if (self->failed) {
        return self->failed;
    }
    self->putting = true;
    int rc = s_write (self, value, twin);
    self->putting = false;
    return rc;
}

int hard_state_put (hard_state_t *self, const hard_state_value_t *value)
{
    dt_assert (value->term >= self->value.term);
    dt_assert (value->term > self->value.term || self->value.vote == 0 ||
               value->vote == self->value.vote);
    return s_put (self, value, true);
}

int hard_state_note (hard_state_t *self, uint64_t commit)
{
    hard_state_value_t value = self->value;
    value.commit = commit;
    return s_put (self, &value, false);
}

hard_state_value_t hard_state_get (const hard_state_t *self)
{
    return self->value;
}

uint64_t hard_state_generation (const hard_state_t *self)
{
    return self->generation;
}

int hard_state_failed (const hard_state_t *self)
{
    return self->failed;
}

bool hard_state_is_lost (hard_state_t *self)
{
    return vfs_is_lost (self->vfs, self->path, self->file);
}
