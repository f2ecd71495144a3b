#include "dtkv/core/tree/dtkv_mounts.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"

DTKV_BY_PATH_ITEM (dtkv_mount_t);

enum { JOURNAL_BYTES_MAX = 1024 * 1024 };

// A change in the journal. Its path follows.
typedef struct {
    enum { S_ADD, S_REMOVE, S_CLEAR, S_ADD_BORDER, S_DROP_BORDERS } kind;
    uint32_t group; // Or the kind of a border.
    uint32_t path_bytes;
} s_change_t;

void dtkv_mounts_deinit (dtkv_mounts_t *self)
{
    dt_ranked_deinit (&self->by_group, NULL);
    dt_ranked_deinit (&self->items, free);
    dt_ranked_deinit (&self->borders[DTKV_LEFT_AREA], free);
    dt_ranked_deinit (&self->borders[DTKV_ENCLAVE], free);
    dt_buffer_deinit (&self->journal);
    *self = (dtkv_mounts_t){0};
}

uint32_t dtkv_mounts_before (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    return (uint32_t) dtkv_by_path_before (&self->items, path, bytes);
}

static const dtkv_mount_t *s_below (const dt_ranked_t *list, const uint8_t *path, size_t bytes)
{
    const dtkv_mount_t *next = dt_ranked_at (list, dtkv_by_path_before (list, path, bytes));
    return next && dtkv_path_is_below (next->path, next->path_bytes, path, bytes) ? next : NULL;
}

static const dtkv_mount_t *s_above (const dt_ranked_t *list, const uint8_t *path, size_t bytes)
{
    void *found;
    (void) dtkv_by_path_through (list, path, bytes, &found);
    const dtkv_mount_t *last = found;
    return last && dtkv_path_is_below (path, bytes, last->path, last->path_bytes) ? last : NULL;
}

const dtkv_mount_t *dtkv_borders_above (const dtkv_mounts_t *self, dtkv_border_kind_t kind,
                                        const uint8_t *path, size_t bytes)
{
    return self->border_bytes > 0 ? s_above (&self->borders[kind], path, bytes) : NULL;
}

const dtkv_mount_t *dtkv_borders_below (const dtkv_mounts_t *self, dtkv_border_kind_t kind,
                                        const uint8_t *path, size_t bytes)
{
    return self->border_bytes > 0 ? s_below (&self->borders[kind], path, bytes) : NULL;
}

bool dtkv_borders_enclose (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    const dtkv_mount_t *enclave = dtkv_borders_below (self, DTKV_ENCLAVE, path, bytes);
    return enclave && enclave->path_bytes > bytes;
}

bool dtkv_mounts_below (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    return (self->count > 0 && s_below (&self->items, path, bytes)) ||
           dtkv_borders_below (self, DTKV_LEFT_AREA, path, bytes);
}

const dtkv_mount_t *dtkv_mounts_node_above (const dtkv_mounts_t *self, const uint8_t *path,
                                            size_t bytes)
{
    return s_above (&self->items, path, bytes);
}

const dtkv_mount_t *dtkv_mounts_above (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    const dtkv_mount_t *mount = s_above (&self->items, path, bytes);
    const dtkv_mount_t *area = dtkv_borders_above (self, DTKV_LEFT_AREA, path, bytes);
    if (!area || (mount && mount->group != 0)) {
        return mount;
    }
    // A client forgets only what it has cached at and below the path that it is told. If it was led
    // here by a mount point at the area, a lower path would have it come back for ever.
    return mount || !dtkv_borders_above (self, DTKV_ENCLAVE, path, bytes) ? area : NULL;
}

static bool s_is_before_in_group (const void *item, const void *key)
{
    const dtkv_mount_t *one = item;
    const dtkv_mount_t *other = key;
    return one->group != other->group             ? one->group < other->group
           : one->path_bytes != other->path_bytes ? one->path_bytes < other->path_bytes
                                                  : memcmp (one->path, other->path, one->path_bytes) < 0;
}

static size_t s_position_in_group (const dtkv_mounts_t *self, const dtkv_mount_t *mount)
{
    return dt_ranked_search (&self->by_group, s_is_before_in_group, mount, NULL);
}

size_t dtkv_mounts_after_group (const dtkv_mounts_t *self, uint32_t group)
{
    return s_position_in_group (self, &(dtkv_mount_t){NULL, UINT32_MAX, group});
}

static void s_write_change (s_change_t change, const uint8_t *path, dt_buffer_t *out)
{
    dt_buffer_append (out, &change, sizeof change);
    dt_buffer_append (out, path, change.path_bytes);
}

// Readers start at a version, so it does no harm that the oldest change may be cut in two.
static void s_note_change (dtkv_mounts_t *self, s_change_t change, const uint8_t *path)
{
    dt_buffer_t *journal = &self->journal;
    if (journal->bytes > JOURNAL_BYTES_MAX) {
        memmove (journal->data, journal->data + journal->bytes - JOURNAL_BYTES_MAX / 2,
                 JOURNAL_BYTES_MAX / 2);
        journal->bytes = JOURNAL_BYTES_MAX / 2;
    }
    s_write_change (change, path, journal);
    self->version += sizeof change + change.path_bytes;
}

static dtkv_mount_t *s_insert (dt_ranked_t *list, const uint8_t *path, size_t bytes, uint32_t group)
{
    dt_assert (!s_above (list, path, bytes));
    dt_assert (!s_below (list, path, bytes));
    dtkv_mount_t *mount = dt_malloc (sizeof *mount + bytes);
    *mount = (dtkv_mount_t){(uint8_t *) (mount + 1), (uint32_t) bytes, group};
    if (bytes > 0) {
        memcpy (mount->path, path, bytes);
    }
    dt_ranked_insert (list, dtkv_by_path_before (list, path, bytes), mount);
    return mount;
}

void dtkv_mounts_add (dtkv_mounts_t *self, const uint8_t *path, size_t bytes, uint32_t group)
{
    if (dtkv_borders_enclose (self, path, bytes)) {
        return;
    }
    dtkv_mount_t *mount = s_insert (&self->items, path, bytes, group);
    dt_ranked_insert (&self->by_group, s_position_in_group (self, mount), mount);
    self->count++;
    self->changes++;
    self->path_bytes += bytes;
    self->digest += dt_hash64 (path, bytes, group);
    s_note_change (self, (s_change_t){S_ADD, group, (uint32_t) bytes}, path);
}

void dtkv_mounts_remove (dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    if (dtkv_borders_enclose (self, path, bytes)) {
        return;
    }
    dtkv_mount_t *mount = dt_ranked_remove (&self->items, dtkv_mounts_before (self, path, bytes));
    dt_assert (mount->path_bytes == bytes);
    (void) dt_ranked_remove (&self->by_group, s_position_in_group (self, mount));
    self->count--;
    self->path_bytes -= bytes;
    self->digest -= dt_hash64 (path, bytes, mount->group);
    s_note_change (self, (s_change_t){S_REMOVE, 0, (uint32_t) bytes}, path);
    free (mount);
}

void dtkv_borders_add (dtkv_mounts_t *self, dtkv_border_kind_t kind, const uint8_t *path,
                       size_t bytes)
{
    (void) s_insert (&self->borders[kind], path, bytes, 0);
    self->border_bytes += bytes + DTKV_MOUNT_MEMORY;
    self->changes++;
    s_note_change (self, (s_change_t){S_ADD_BORDER, kind, (uint32_t) bytes}, path);
}

void dtkv_borders_drop (dtkv_mounts_t *self, dtkv_border_kind_t kind, const uint8_t *path,
                        size_t bytes)
{
    dt_ranked_t *list = &self->borders[kind];
    if (!dtkv_borders_below (self, kind, path, bytes)) {
        return;
    }
    do {
        dtkv_mount_t *border = dt_ranked_remove (list, dtkv_by_path_before (list, path, bytes));
        self->border_bytes -= border->path_bytes + DTKV_MOUNT_MEMORY;
        free (border);
    } while (s_below (list, path, bytes));
    self->changes++; // The group no longer serves an enclave that has gone.
    s_note_change (self, (s_change_t){S_DROP_BORDERS, kind, (uint32_t) bytes}, path);
}

void dtkv_borders_write (const dtkv_mounts_t *self, dtkv_border_kind_t kind, dt_buffer_t *run)
{
    const dtkv_mount_t *border;
    for (size_t i = 0; (border = dt_ranked_at (&self->borders[kind], i)); i++) {
        msgpack_write_bin (run, border->path, border->path_bytes);
    }
}

bool dtkv_borders_read (dtkv_mounts_t *self, dtkv_border_kind_t kind, msgpack_slice_t run)
{
    const dtkv_limits_t limits = DTKV_LIMITS_WIDEST;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, run.data, run.bytes);
    while (run.bytes > 0 && msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        if (cursor.rc != 0 || path.bytes == 0 ||
            dtkv_path_parse (&(dtkv_path_t){0}, path.data, path.bytes, &limits) != 0 ||
            self->border_bytes + path.bytes + DTKV_MOUNT_MEMORY > DTKV_BORDERS_BYTES_MAX ||
            dtkv_borders_above (self, kind, path.data, path.bytes) ||
            dtkv_borders_below (self, kind, path.data, path.bytes)) {
            return false;
        }
        dtkv_borders_add (self, kind, path.data, path.bytes);
    }
    return true;
}

void dtkv_mounts_write_since (const dtkv_mounts_t *self, uint64_t version, dt_buffer_t *changes)
{
    dt_assert (version <= self->version);
    const uint64_t missed = self->version - version;
    if (missed == 0) {
        return;
    }
    if (missed <= self->journal.bytes) {
        dt_buffer_append (changes, self->journal.data + self->journal.bytes - missed, missed);
        return;
    }
    dt_buffer_append (changes, &(s_change_t){S_CLEAR, 0, 0}, sizeof (s_change_t));
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (self, i);
        s_write_change ((s_change_t){S_ADD, mount->group, mount->path_bytes}, mount->path, changes);
    }
    for (uint32_t kind = 0; kind < DTKV_BORDER_KINDS; kind++) {
        const dtkv_mount_t *border;
        for (size_t i = 0; (border = dt_ranked_at (&self->borders[kind], i)); i++) {
            s_write_change ((s_change_t){S_ADD_BORDER, kind, border->path_bytes}, border->path,
                            changes);
        }
    }
}

void dtkv_mounts_replay (dtkv_mounts_t *self, const dt_buffer_t *changes)
{
    s_change_t change;
    for (size_t at = 0; at < changes->bytes; at += sizeof change + change.path_bytes) {
        memcpy (&change, changes->data + at, sizeof change);
        const uint8_t *path = changes->data + at + sizeof change;
        if (change.kind == S_ADD) {
            dtkv_mounts_add (self, path, change.path_bytes, change.group);
        } else if (change.kind == S_REMOVE) {
            dtkv_mounts_remove (self, path, change.path_bytes);
        } else if (change.kind == S_ADD_BORDER) {
            dtkv_borders_add (self, change.group, path, change.path_bytes);
        } else if (change.kind == S_DROP_BORDERS) {
            dtkv_borders_drop (self, change.group, path, change.path_bytes);
        } else {
            const uint64_t additions = self->changes;
            dtkv_mounts_deinit (self);
            self->changes = additions;
        }
    }
}

void dtkv_mount_write (uint32_t group, dt_buffer_t *value)
{
    dt_buffer_printf (value, "%u", group);
}

bool dtkv_mount_read (const uint8_t *value, size_t bytes, uint32_t *group)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes && number <= UINT32_MAX; i++) {
        if (value[i] < '0' || value[i] > '9') {
            return false;
        }
        number = number * 10 + (uint64_t) (value[i] - '0');
    }
    if (bytes == 0 || (bytes > 1 && value[0] == '0') || number > UINT32_MAX) {
        return false;
    }
    *group = (uint32_t) number;
    return true;
}
