#include "storage/node/group_catalog.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "storage/storage_bytes.h"

enum { HEADER_BYTES = 32, ENTRY_BYTES = 12 };

static const char s_magic[] = "DTGROUPS";
static const char s_tmp[] = GROUP_CATALOG_NAME ".tmp";

struct group_catalog {
    uint64_t cluster_id;
    uint32_t node_id;
    int failed;             // of the disk, once: no more changes
    group_entry_t *entries; // owned, ascending by id
    size_t count;
};

group_catalog_t *group_catalog_new (uint64_t cluster_id, uint32_t node_id)
{
    group_catalog_t *self = dt_zalloc (1, sizeof *self);
    self->cluster_id = cluster_id;
    self->node_id = node_id;
    return self;
}

void group_catalog_destroy (group_catalog_t **self_p)
{
    group_catalog_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->count; i++) {
        free (self->entries[i].definition);
    }
    free (self->entries);
    free (self);
}

// --- bytes ---------------------------------------------------------------------------------------

static uint32_t s_crc (const uint8_t *data, size_t bytes)
{
    static const uint8_t zeros[4];
    uint32_t crc = dt_crc32c (0, data, 12);
    crc = dt_crc32c (crc, zeros, sizeof zeros);
    return dt_crc32c (crc, data + 16, bytes - 16);
}

uint8_t *group_catalog_encode (const group_catalog_t *self, size_t *bytes)
{
    *bytes = HEADER_BYTES;
    for (size_t i = 0; i < self->count; i++) {
        *bytes += ENTRY_BYTES + self->entries[i].bytes;
    }
    uint8_t *data = dt_zalloc (1, *bytes);
    memcpy (data, s_magic, 8);
    bytes_put_u32 (data + 8, GROUP_CATALOG_VERSION);
    bytes_put_u64 (data + 16, self->cluster_id);
    bytes_put_u32 (data + 24, self->node_id);
    bytes_put_u32 (data + 28, (uint32_t) self->count);
    uint8_t *place = data + HEADER_BYTES;
    for (size_t i = 0; i < self->count; i++) {
        const group_entry_t *entry = &self->entries[i];
        bytes_put_u32 (place, entry->group_id);
        bytes_put_u32 (place + 4, (uint32_t) entry->state);
        bytes_put_u32 (place + 8, entry->bytes);
        if (entry->bytes > 0) {
            memcpy (place + ENTRY_BYTES, entry->definition, entry->bytes);
        }
        place += ENTRY_BYTES + entry->bytes;
    }
    bytes_put_u32 (data + 12, s_crc (data, *bytes));
    return data;
}

static int s_refuse (const char **why, int rc, const char *text)
{
    *why = text;
    return rc;
}

static int s_check_header (const uint8_t *data, size_t bytes, const char **why)
{
    if (bytes < HEADER_BYTES || memcmp (data, s_magic, 8) != 0) {
        return s_refuse (why, DT_ERR_CORRUPT, "the catalog of groups has an unknown format");
    }
    if (bytes_get_u32 (data + 12) != s_crc (data, bytes)) {
        return s_refuse (why, DT_ERR_CORRUPT, "the catalog of groups has an incorrect checksum");
    }
    if (bytes_get_u32 (data + 8) > GROUP_CATALOG_VERSION) {
        return s_refuse (why, DT_ERR_NEWER_FORMAT, "the catalog of groups has a newer format");
    }
    if (bytes_get_u32 (data + 28) > GROUP_CATALOG_ENTRIES_MAX) {
        return s_refuse (why, DT_ERR_CORRUPT, "the catalog of groups lists too many groups");
    }
    return 0;
}

// Read the entry at *place. False: it is none.
static bool s_take_entry (group_catalog_t *self, const uint8_t **place, const uint8_t *end)
{
    if (end - *place < ENTRY_BYTES) {
        return false;
    }
    group_entry_t entry = {
        .group_id = bytes_get_u32 (*place),
        .state = (group_state_t) bytes_get_u32 (*place + 4),
        .bytes = bytes_get_u32 (*place + 8),
    };
    *place += ENTRY_BYTES;
    uint32_t before = self->count > 0 ? self->entries[self->count - 1].group_id : 0;
    if (entry.group_id <= before || entry.state < GROUP_CREATING || entry.state > GROUP_REMOVED ||
        entry.bytes > GROUP_DEFINITION_BYTES_MAX || end - *place < (ptrdiff_t) entry.bytes) {
        return false;
    }
    if (entry.bytes > 0) {
        entry.definition = dt_malloc (entry.bytes);
        memcpy (entry.definition, *place, entry.bytes);
        *place += entry.bytes;
    }
    self->entries[self->count++] = entry;
    return true;
}

int group_catalog_decode (const uint8_t *data, size_t bytes, group_catalog_t **self_p,
                          const char **why)
{
    int rc = s_check_header (data, bytes, why);
    if (rc != 0) {
        return rc;
    }
    group_catalog_t *self =
        group_catalog_new (bytes_get_u64 (data + 16), bytes_get_u32 (data + 24));
    uint32_t count = bytes_get_u32 (data + 28);
    const uint8_t *place = data + HEADER_BYTES;
    const uint8_t *end = data + bytes;
    bool sound = (size_t) (end - place) / ENTRY_BYTES >= count;
    self->entries = sound ? dt_zalloc (count + 1, sizeof *self->entries) : NULL;
    while (sound && self->count < count) {
        sound = s_take_entry (self, &place, end);
    }
    if (!sound || place != end) {
        group_catalog_destroy (&self);
        return s_refuse (why, DT_ERR_CORRUPT, "the catalog of groups has an invalid entry");
    }
    *self_p = self;
    return 0;
}

// --- the file ------------------------------------------------------------------------------------

static int s_read (vfs_t *vfs, uint8_t **data, size_t *bytes, const char **why)
{
    *why = "there is no catalog of groups";
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, GROUP_CATALOG_NAME, VFS_READ, &file);
    if (rc != 0) {
        return rc;
    }
    *why = "the catalog of groups cannot be read";
    uint64_t size = 0;
    rc = file->ops->size (file, &size);
    const uint64_t most = HEADER_BYTES + (uint64_t) GROUP_CATALOG_ENTRIES_MAX * ENTRY_BYTES +
                          (uint64_t) GROUP_CATALOG_LIVE_MAX * GROUP_DEFINITION_BYTES_MAX;
    if (rc == 0 && size > most) {
        rc = s_refuse (why, DT_ERR_CORRUPT, "the catalog of groups is too large");
    }
    if (rc == 0) {
        *data = dt_malloc (size + 1);
        rc = file->ops->read (file, *data, size, 0, bytes);
    }
    (void) file->ops->close (file); // opened for reading: nothing can be lost
    return rc;
}

// Planted: what was removed is taken for something that never was.
static void s_forget_removed (group_catalog_t *self)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        if (self->entries[i].state != GROUP_REMOVED) {
            self->entries[kept++] = self->entries[i];
        }
    }
    self->count = kept;
}

int group_catalog_load (vfs_t *vfs, uint64_t cluster_id, uint32_t node_id, group_catalog_t **self_p,
                        const char **why)
{
    uint8_t *data = NULL;
    size_t bytes = 0;
    group_catalog_t *self = NULL;
    int rc = s_read (vfs, &data, &bytes, why);
    if (rc == 0) {
        rc = group_catalog_decode (data, bytes, &self, why);
    }
    free (data);
    if (rc == 0 && (self->cluster_id != cluster_id || self->node_id != node_id)) {
        group_catalog_destroy (&self);
        rc = s_refuse (why, DT_ERR_FOREIGN, "the catalog of groups belongs to another node");
    }
    if (rc == 0 && dt_planted (DT_PLANTED_REMOVED_FORGOTTEN)) {
        s_forget_removed (self);
    }
    if (rc == 0) {
        *self_p = self;
    }
    return rc;
}

static int s_write (const group_catalog_t *self, vfs_t *vfs)
{
    vfs_file_t *file = NULL;
    size_t bytes;
    uint8_t *data = group_catalog_encode (self, &bytes);
    int rc = vfs->ops->open (vfs, s_tmp, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    if (rc == 0) {
        rc = file->ops->write_sync (file, data, bytes, 0);
        int closed = file->ops->close (file);
        rc = rc ? rc : closed;
    }
    free (data);
    return rc;
}

static int s_publish (vfs_t *vfs)
{
    int rc = vfs->ops->rename (vfs, s_tmp, GROUP_CATALOG_NAME);
    return rc ? rc : vfs->ops->sync_directory (vfs, "");
}

// There was no room for the new file: the old one stands, and says what holds.
static int s_take_back (group_catalog_t *self, vfs_t *vfs)
{
    const char *why;
    group_catalog_t *old = NULL;
    int rc = group_catalog_load (vfs, self->cluster_id, self->node_id, &old, &why);
    if (rc == DT_ERR_NOT_FOUND) {
        old = group_catalog_new (self->cluster_id, self->node_id);
    } else if (rc != 0) {
        self->failed = rc;
        return rc;
    }
    group_catalog_t changed = *self;
    *self = *old;
    *old = changed;
    group_catalog_destroy (&old);
    (void) vfs->ops->unlink (vfs, s_tmp); // it may take the little room there is
    return DT_ERR_NO_SPACE;
}

static int s_save (group_catalog_t *self, vfs_t *vfs)
{
    if (self->failed != 0) {
        return self->failed;
    }
    int rc = s_write (self, vfs);
    if (rc == DT_ERR_NO_SPACE) {
        return s_take_back (self, vfs);
    }
    self->failed = rc ? rc : s_publish (vfs);
    return self->failed;
}

// --- entries -------------------------------------------------------------------------------------

// Where the group is, or would be.
static size_t s_place (const group_catalog_t *self, uint32_t group_id)
{
    size_t low = 0, high = self->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (self->entries[middle].group_id < group_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static group_entry_t *s_find (const group_catalog_t *self, uint32_t group_id)
{
    size_t place = s_place (self, group_id);
    bool found = place < self->count && self->entries[place].group_id == group_id;
    return found ? &self->entries[place] : NULL;
}

const group_entry_t *group_catalog_find (const group_catalog_t *self, uint32_t group_id)
{
    return s_find (self, group_id);
}

const group_entry_t *group_catalog_entries (const group_catalog_t *self, size_t *count)
{
    *count = self->count;
    return self->entries;
}

static size_t s_live (const group_catalog_t *self)
{
    size_t live = 0;
    for (size_t i = 0; i < self->count; i++) {
        live += self->entries[i].state != GROUP_REMOVED;
    }
    return live;
}

static void s_enter (group_catalog_t *self, uint32_t group_id, const uint8_t *definition,
                     size_t bytes)
{
    size_t place = s_place (self, group_id);
    memmove (&self->entries[place + 1], &self->entries[place],
             (self->count - place) * sizeof *self->entries);
    self->count++;
    group_entry_t entry = {
        .group_id = group_id, .state = GROUP_CREATING, .bytes = (uint32_t) bytes};
    if (bytes > 0) {
        entry.definition = dt_malloc (bytes);
        memcpy (entry.definition, definition, bytes);
    }
    self->entries[place] = entry;
}

int group_catalog_add (group_catalog_t *self, vfs_t *vfs, uint32_t group_id,
                       const uint8_t *definition, size_t bytes)
{
    return group_catalog_add_many (self, vfs, &group_id, 1, definition, bytes);
}

int group_catalog_add_many (group_catalog_t *self, vfs_t *vfs, const uint32_t *group_ids,
                            size_t count, const uint8_t *definition, size_t bytes)
{
    for (size_t i = 0; i < count; i++) {
        dt_assert (group_ids[i] != 0);
        if (s_find (self, group_ids[i])) {
            return DT_ERR_EXISTS;
        }
    }
    if (bytes > GROUP_DEFINITION_BYTES_MAX || count > GROUP_CATALOG_ENTRIES_MAX - self->count ||
        count > GROUP_CATALOG_LIVE_MAX - s_live (self)) {
        return DT_ERR_TOO_BIG;
    }
    self->entries = dt_realloc (self->entries, (self->count + count) * sizeof *self->entries);
    for (size_t i = 0; i < count; i++) {
        s_enter (self, group_ids[i], definition, bytes);
    }
    return s_save (self, vfs);
}

static bool s_has_room (const group_catalog_t *self, uint32_t group_id)
{
    return (s_find (self, group_id) || self->count < GROUP_CATALOG_ENTRIES_MAX) &&
           s_live (self) < GROUP_CATALOG_LIVE_MAX;
}

void group_catalog_recall (group_catalog_t *self, uint32_t group_id, group_state_t state)
{
    dt_assert (group_id != 0);
    if (!s_find (self, group_id) && s_has_room (self, group_id)) {
        self->entries = dt_realloc (self->entries, (self->count + 1) * sizeof *self->entries);
        s_enter (self, group_id, NULL, 0);
        s_find (self, group_id)->state = state;
    }
}

int group_catalog_save (group_catalog_t *self, vfs_t *vfs)
{
    return s_save (self, vfs);
}

int group_catalog_return (group_catalog_t *self, vfs_t *vfs, uint32_t group_id,
                          const uint8_t *definition, size_t bytes)
{
    if (bytes > GROUP_DEFINITION_BYTES_MAX || !s_has_room (self, group_id)) {
        return DT_ERR_TOO_BIG;
    }
    group_catalog_recall (self, group_id, GROUP_REMOVED);
    group_entry_t *entry = s_find (self, group_id);
    dt_assert (entry->state == GROUP_REMOVED);
    free (entry->definition);
    entry->state = GROUP_SERVING;
    entry->definition = bytes > 0 ? dt_memdup (definition, bytes) : NULL;
    entry->bytes = (uint32_t) bytes;
    return s_save (self, vfs);
}

static bool s_is_move (group_state_t from, group_state_t to)
{
    switch (to) {
    case GROUP_SERVING:
        return from == GROUP_CREATING;
    case GROUP_REMOVING:
        return from == GROUP_CREATING || from == GROUP_SERVING;
    case GROUP_REMOVED:
        return from == GROUP_REMOVING || from == GROUP_CREATING;
    default:
        return false;
    }
}

static void s_move (group_catalog_t *self, uint32_t group_id, group_state_t state)
{
    group_entry_t *entry = s_find (self, group_id);
    dt_assert (entry);
    dt_assert (s_is_move (entry->state, state));
    const bool was_here = entry->state == GROUP_REMOVING;
    entry->state = state;
    if (was_here) {
        free (entry->definition);
        entry->definition = NULL;
        entry->bytes = 0;
    }
}

int group_catalog_move (group_catalog_t *self, vfs_t *vfs, uint32_t group_id, group_state_t state)
{
    return group_catalog_move_many (self, vfs, &group_id, 1, state);
}

int group_catalog_move_many (group_catalog_t *self, vfs_t *vfs, const uint32_t *group_ids,
                             size_t count, group_state_t state)
{
    for (size_t i = 0; i < count; i++) {
        s_move (self, group_ids[i], state);
    }
    return s_save (self, vfs);
}

int group_catalog_failure (const group_catalog_t *self)
{
    return self->failed;
}
