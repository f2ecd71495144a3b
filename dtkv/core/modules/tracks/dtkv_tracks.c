#include "dtkv/core/modules/tracks/dtkv_tracks.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "transport/protocol/msgpack_writer.h"

enum { NAMED_BYTES = 100 }; // Of a path in a refusal.

typedef struct {
    dt_buffer_t path;
    uint64_t id;
    protocol_changed_t changed; // Only its index is replicated: the rest depends on the history.
    bool is_touched;            // The entry that is being applied has changed the subtree.
    bool is_certain;            // It did so outside an undo log, so a rollback leaves the change.
} s_track_t;

struct dtkv_tracks {
    uint64_t applied_index; // Of the last entry that was settled.
    uint32_t count;         // At least 1.
    s_track_t items[];
};

static bool s_has_path (const s_track_t *track, msgpack_slice_t path)
{
    return dtkv_bytes_compare (track->path.data, track->path.bytes, path.data, path.bytes) == 0;
}

static const s_track_t *s_find (const dtkv_tracks_t *self, uint64_t id)
{
    for (uint32_t i = 0; self && i < self->count; i++) {
        if (self->items[i].id == id) {
            return &self->items[i];
        }
    }
    return NULL;
}

dtkv_track_result_t dtkv_tracks_add (dtkv_tree_t *tree, msgpack_slice_t path, uint64_t index)
{
    dt_assert (path.bytes <= DTKV_TRACK_PATH_BYTES_MAX);
    dt_assert (index > 0);
    const uint64_t id = protocol_changed_id (path.data, path.bytes);
    const s_track_t *known = s_find (tree->tracks, id);
    if (known) {
        return s_has_path (known, path) ? DTKV_TRACK_DONE : DTKV_TRACK_AMBIGUOUS;
    }
    const uint32_t count = tree->tracks ? tree->tracks->count : 0;
    if (count == DTKV_TRACKS_MAX) {
        return DTKV_TRACK_FULL;
    }
    dtkv_tracks_t *self =
        dt_realloc (tree->tracks, sizeof *self + (count + 1) * sizeof *self->items);
    self->applied_index = count > 0 ? self->applied_index : index - 1;
    self->count = count + 1;
    self->items[count] = (s_track_t){.id = id, .changed.index = index};
    dt_buffer_append (&self->items[count].path, path.data, path.bytes);
    tree->tracks = self;
    dtkv_tree_listen (tree, DTKV_MODULE_tracks, true);
    return DTKV_TRACK_DONE;
}

void dtkv_tracks_remove (dtkv_tree_t *tree, msgpack_slice_t path)
{
    dtkv_tracks_t *self = tree->tracks;
    const s_track_t *known = s_find (self, protocol_changed_id (path.data, path.bytes));
    if (!known || !s_has_path (known, path)) {
        return;
    }
    const size_t at = (size_t) (known - self->items);
    dt_buffer_deinit (&self->items[at].path);
    self->count--;
    memmove (&self->items[at], &self->items[at + 1], (self->count - at) * sizeof *self->items);
    if (self->count == 0) {
        dtkv_tracks_destroy (tree);
    }
}

void dtkv_tracks_destroy (dtkv_tree_t *tree)
{
    dtkv_tracks_t *self = tree->tracks;
    for (uint32_t i = 0; self && i < self->count; i++) {
        dt_buffer_deinit (&self->items[i].path);
    }
    free (self);
    tree->tracks = NULL;
    dtkv_tree_listen (tree, DTKV_MODULE_tracks, false);
}

// --- applying entries ----------------------------------------------------------------------------

static bool s_covers (const s_track_t *track, const dtkv_path_t *path)
{
    return dtkv_path_is_below (path->data, path->bytes, track->path.data, track->path.bytes);
}

static bool s_is_before (const dtkv_node_t *node, const dtkv_node_t *other)
{
    return !other || dtkv_bytes_compare (dtkv_node_name (node), node->name_bytes,
                                         dtkv_node_name (other), other->name_bytes) < 0;
}

static bool s_goes_with_span (const dtkv_node_t *node, const dtkv_notice_t *notice)
{
    const dtkv_directory_t *parent = dtkv_node_directory (notice->node);
    return node->parent == parent && !dtkv_node_stays_in_range (node) &&
           !s_is_before (node, dtkv_order_at (&parent->children, notice->span->begin)) &&
           s_is_before (node, dtkv_order_at (&parent->children, notice->span->end));
}

// A directory above the path takes the subtree along when it comes or goes.
static bool s_is_carried (const dtkv_tree_t *tree, const s_track_t *track,
                          const dtkv_notice_t *notice)
{
    const dt_buffer_t *path = &track->path;
    if (notice->kind == DTKV_TREE_UPDATING || notice->kind == DTKV_TREE_UPDATED ||
        !dtkv_path_is_below (path->data, path->bytes, notice->path->data, notice->path->bytes)) {
        return false;
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, path->data, path->bytes);
    return node && (!notice->span || s_goes_with_span (node, notice));
}

void dtkv_tracks_listen (const dtkv_tree_t *tree, const dtkv_notice_t *notice)
{
    dtkv_tracks_t *self = tree->tracks;
    for (s_track_t *track = self->items; track < self->items + self->count; track++) {
        if (notice->kind == DTKV_TREE_UNDONE) {
            track->is_touched &= track->is_certain || dt_planted (DT_PLANTED_TRACK_KEEPS_ABORTED);
        } else if (s_covers (track, notice->path) || s_is_carried (tree, track, notice)) {
            track->is_touched = true;
            track->is_certain |= !tree->undo;
        }
    }
}

void dtkv_tracks_settle (const dtkv_tree_t *tree, uint64_t index, uint64_t oldest)
{
    dtkv_tracks_t *self = tree->tracks;
    // A restore and raise_index promise clients an index above all that they have seen elsewhere. Only
    // raise_index forgets up to its own entry, and it does so even if the index was high enough. A
    // subtree that moves comes and goes without notices.
    const bool touches_all = index != self->applied_index + 1 || tree->forgotten == index ||
                             tree->migration->switch_index == index;
    self->applied_index = index;
    for (s_track_t *track = self->items; track < self->items + self->count; track++) {
        protocol_changed_t *changed = &track->changed;
        if (touches_all) {
            *changed = (protocol_changed_t){.index = index};
        } else if (track->is_touched && changed->index < oldest) {
            *changed = (protocol_changed_t){
                .index = index, .quiet_after = changed->index, .quiet_until = index - 1};
        } else if (track->is_touched) {
            changed->index = index;
        }
        if (changed->quiet_until < oldest) {
            changed->quiet_after = changed->quiet_until = 0;
        }
        track->is_touched = track->is_certain = false;
    }
}

// --- reading -------------------------------------------------------------------------------------

protocol_changed_t dtkv_tracks_find (const dtkv_tracks_t *self, uint64_t id)
{
    const s_track_t *track = s_find (self, id);
    return track ? track->changed : (protocol_changed_t){0};
}

uint32_t dtkv_tracks_count (const dtkv_tracks_t *self, msgpack_slice_t path)
{
    uint32_t count = 0;
    for (uint32_t i = 0; self && i < self->count; i++) {
        const dt_buffer_t *tracked = &self->items[i].path;
        count += dtkv_path_is_below (tracked->data, tracked->bytes, path.data, path.bytes);
    }
    return count;
}

int dtkv_tracks_admit_leaving (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why)
{
    const dtkv_tracks_t *self = tree->tracks;
    for (uint32_t i = 0; self && i < self->count; i++) {
        const dt_buffer_t *tracked = &self->items[i].path;
        const bool is_related =
            s_covers (&self->items[i], path) ||
            dtkv_path_is_below (tracked->data, tracked->bytes, path->data, path->bytes);
        // Below feature level 13, a tracked path may have left the group already.
        if (is_related && !dtkv_mounts_above (&tree->mounts, tracked->data, tracked->bytes)) {
            const int bytes = tracked->bytes < NAMED_BYTES ? (int) tracked->bytes : NAMED_BYTES;
            return dtkv_refuse (why, DTKV_BAD_CHANGE,
                                "an etcd gateway keeps its keys in %.*s, and its leases and users "
                                "would stay behind; if it is gone for good, run dtctl untrack",
                                bytes, (const char *) tracked->data);
        }
    }
    return 0;
}

uint64_t dtkv_tracks_same_until (const dtkv_tracks_t *self, const dtkv_path_t *path, uint64_t index)
{
    uint64_t until = 0;
    for (uint32_t i = 0; self && i < self->count; i++) {
        if (s_covers (&self->items[i], path)) {
            until = index =
                protocol_changed_same_until (&self->items[i].changed, index, self->applied_index);
        }
    }
    return until;
}

// --- replicated state ----------------------------------------------------------------------------

uint64_t dtkv_tracks_digest (const dtkv_tracks_t *self)
{
    uint64_t digest = 0;
    for (uint32_t i = 0; self && i < self->count; i++) {
        const s_track_t *track = &self->items[i];
        digest += dt_hash64 (track->path.data, track->path.bytes, track->changed.index);
    }
    return digest;
}

void dtkv_tracks_write (const dtkv_tracks_t *self, dt_buffer_t *out)
{
    if (!self) {
        return;
    }
    msgpack_write_map (out, self->count);
    for (const s_track_t *track = self->items; track < self->items + self->count; track++) {
        msgpack_write_bin (out, track->path.data, (uint32_t) track->path.bytes);
        msgpack_write_uint (out, track->changed.index);
    }
}

bool dtkv_tracks_read (dtkv_tree_t *tree, msgpack_slice_t *encoded, uint64_t index)
{
    dt_assert (!tree->tracks);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, encoded->data, encoded->bytes);
    const uint32_t count = encoded->bytes > 0 ? msgpack_cursor_map (&cursor) : 0;
    if (count == 0 || cursor.rc) {
        return true; // The bytes belong to what follows the tracks.
    }
    for (uint32_t i = 0; i < count; i++) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const uint64_t changed = msgpack_cursor_uint_max (&cursor, index);
        if (cursor.rc || changed == 0 || path.bytes == 0 ||
            path.bytes > DTKV_TRACK_PATH_BYTES_MAX ||
            dtkv_tracks_add (tree, path, changed) != DTKV_TRACK_DONE ||
            tree->tracks->count != i + 1) {
            return false;
        }
        tree->tracks->applied_index = index;
    }
    *encoded = (msgpack_slice_t){cursor.place, msgpack_cursor_left (&cursor)};
    return true;
}

void dtkv_tracks_check (const dtkv_tracks_t *self, uint64_t applied_index)
{
    dt_assert (!self || (self->count > 0 && self->count <= DTKV_TRACKS_MAX));
    dt_assert (!self || self->applied_index == applied_index);
    for (uint32_t i = 0; self && i < self->count; i++) {
        const s_track_t *track = &self->items[i];
        dt_assert (s_find (self, protocol_changed_id (track->path.data, track->path.bytes)) ==
                   track);
        dt_assert (track->changed.index > 0 && track->changed.index <= applied_index);
        dt_assert (!track->is_touched);
    }
}
