#include "dtkv/core/modules/migration/dtkv_migration.h"

#include "base/dt_assert.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_record.h"
#include "transport/protocol/msgpack_codec.h"
#include "transport/protocol/protocol_code.h"

enum { ELEMENTS = 20 };

void dtkv_migration_deinit (dtkv_migration_t *self)
{
    dt_buffer_deinit (&self->departure.path);
    dt_buffer_deinit (&self->departure.note);
    dt_buffer_deinit (&self->arrival.top);
    dt_buffer_deinit (&self->line);
    *self = (dtkv_migration_t){0};
}

bool dtkv_line_join (dtkv_migration_t *self, const protocol_waiting_t *move)
{
    msgpack_slice_t rest = {self->line.data, self->line.bytes};
    uint32_t count = 0;
    for (protocol_waiting_t other; protocol_waiting_next (&other, &rest); count++) {
        if (other.token == move->token) {
            return true;
        }
    }
    if (count >= PROTOCOL_LINE_MOVES_MAX) {
        return false;
    }
    protocol_waiting_write (move, &self->line);
    self->is_used = true;
    return true;
}

bool dtkv_line_update (dtkv_migration_t *self, uint64_t token, const msgpack_slice_t *note)
{
    dt_buffer_t old = self->line;
    msgpack_slice_t rest = {old.data, old.bytes};
    bool is_found = false;
    self->line = (dt_buffer_t){0};
    for (protocol_waiting_t move; protocol_waiting_next (&move, &rest);) {
        is_found |= move.token == token;
        move.note = move.token == token && note ? *note : move.note;
        if (move.token != token || note) {
            protocol_waiting_write (&move, &self->line);
        }
    }
    dt_buffer_deinit (&old);
    return is_found;
}

void dtkv_departure_enter (dtkv_departure_t *self, uint32_t phase)
{
    static const bool is_legal[PROTOCOL_SUBTREE_CANCELLED + 1][PROTOCOL_SUBTREE_CANCELLED + 1] = {
        [PROTOCOL_SUBTREE_COPYING] = {[PROTOCOL_SUBTREE_COPYING] = true,
                                      [PROTOCOL_SUBTREE_FROZEN] = true,
                                      [PROTOCOL_SUBTREE_FAILED] = true,
                                      [PROTOCOL_SUBTREE_CANCELLED] = true},
        [PROTOCOL_SUBTREE_FROZEN] = {[PROTOCOL_SUBTREE_COPYING] = true,
                                     [PROTOCOL_SUBTREE_SWITCHED] = true,
                                     [PROTOCOL_SUBTREE_FAILED] = true,
                                     [PROTOCOL_SUBTREE_CANCELLED] = true},
        [PROTOCOL_SUBTREE_SWITCHED] = {[PROTOCOL_SUBTREE_DONE] = true,
                                       [PROTOCOL_SUBTREE_FAILED] = true},
    };
    dt_assert (is_legal[self->phase][phase]);
    self->phase = phase;
}

void dtkv_departure_end (dtkv_departure_t *self, uint32_t phase, msgpack_slice_t note)
{
    dt_assert (!protocol_subtree_is_running (phase));
    dtkv_departure_enter (self, phase);
    dtkv_buffer_set (&self->note, note.data, note.bytes);
}

static void s_buffer (msgpack_codec_t codec, dt_buffer_t *buffer, size_t bytes_max)
{
    msgpack_slice_t bytes = dtkv_slice_of (buffer);
    msgpack_codec_bin (codec, &bytes);
    msgpack_codec_require (codec, bytes.bytes <= bytes_max);
    if (codec.in && codec.in->rc == 0) {
        dt_buffer_append (buffer, bytes.data, bytes.bytes);
    }
}

// The elements that are always there.
static void s_required (msgpack_codec_t codec, dtkv_tree_t *tree)
{
    dtkv_migration_t *self = tree->migration;
    dtkv_departure_t *departure = &self->departure;
    uint64_t counts = self->arrival.pages | tree->revivals << DTKV_REVIVALS_SHIFT;
    msgpack_codec_u64 (codec, &tree->index_offset);
    msgpack_codec_u64 (codec, &self->switch_index);
    msgpack_codec_u64 (codec, &self->purge_ms);
    msgpack_codec_bool (codec, &self->made_mount);
    msgpack_codec_u64 (codec, &departure->token);
    msgpack_codec_u64 (codec, &departure->attempt);
    msgpack_codec_u64 (codec, &departure->frozen_index);
    msgpack_codec_u64 (codec, &departure->switch_index);
    msgpack_codec_u64 (codec, &departure->thaw_ms);
    msgpack_codec_u32 (codec, &departure->phase);
    msgpack_codec_require (codec, departure->phase <= PROTOCOL_SUBTREE_CANCELLED);
    msgpack_codec_u32 (codec, &departure->target);
    msgpack_codec_u32 (codec, &departure->holder);
    msgpack_codec_u64 (codec, &self->arrival.attempt);
    msgpack_codec_u64 (codec, &counts);
    msgpack_codec_u32 (codec, &self->arrival.source);
    msgpack_codec_bool (codec, &self->arrival.is_complete);
    s_buffer (codec, &departure->path, DTKV_KEY_BYTES_CEILING);
    s_buffer (codec, &departure->note, PROTOCOL_SUBTREE_NOTE_BYTES_MAX);
    s_buffer (codec, &self->arrival.top, DTKV_NODE_BYTES);
    s_buffer (codec, &tree->hidden.path, DTKV_KEY_BYTES_CEILING);
    if (codec.in) {
        tree->revivals = counts >> DTKV_REVIVALS_SHIFT;
        self->arrival.pages = counts - (tree->revivals << DTKV_REVIVALS_SHIFT);
    }
}

void dtkv_migration_write (const dtkv_tree_t *tree, dt_buffer_t *out)
{
    const dtkv_migration_t *self = tree->migration;
    if (!self->is_used) {
        return;
    }
    const uint32_t lists = tree->mounts.border_bytes > 0 ? DTKV_BORDER_KINDS : 0;
    msgpack_write_array (out, ELEMENTS + (self->line.bytes > 0) + lists);
    s_required (msgpack_writing (out), (dtkv_tree_t *) tree);
    if (self->line.bytes > 0) {
        msgpack_write_bin (out, self->line.data, (uint32_t) self->line.bytes);
    }
    for (uint32_t kind = 0; kind < lists; kind++) {
        dt_buffer_t run = {0};
        dtkv_borders_write (&tree->mounts, kind, &run);
        msgpack_write_bin (out, run.data, (uint32_t) run.bytes);
        dt_buffer_deinit (&run);
    }
}

static bool s_enclaves_are_enclosed (const dtkv_mounts_t *mounts)
{
    const dtkv_mount_t *enclave;
    for (size_t i = 0; (enclave = dt_ranked_at (&mounts->borders[DTKV_ENCLAVE], i)); i++) {
        const dtkv_mount_t *area =
            dtkv_borders_above (mounts, DTKV_LEFT_AREA, enclave->path, enclave->path_bytes);
        if (!area || area->path_bytes == enclave->path_bytes) {
            return false;
        }
    }
    return true;
}

bool dtkv_migration_read (dtkv_tree_t *tree, msgpack_slice_t encoded)
{
    dtkv_migration_t *self = tree->migration;
    dtkv_mounts_t *mounts = &tree->mounts;
    dt_assert (!self->is_used);
    if (encoded.bytes == 0) {
        return true;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (encoded.data, encoded.bytes);
    const msgpack_codec_t codec = {.in = &cursor};
    const uint32_t elements = msgpack_cursor_array (&cursor);
    self->is_used = true;
    s_required (codec, tree);
    // The line is one optional element, and the borders are two.
    const uint32_t more = elements > ELEMENTS ? elements - ELEMENTS : 0;
    if (more % 2 == 1) {
        s_buffer (codec, &self->line, DTKV_MIGRATION_BYTES_MAX / 2);
    }
    msgpack_slice_t rest = {self->line.data, self->line.bytes};
    for (protocol_waiting_t move; protocol_waiting_next (&move, &rest);) {
    }
    const uint32_t without_borders = (uint32_t) ELEMENTS + (self->line.bytes > 0);
    const bool has_borders =
        elements == without_borders + DTKV_BORDER_KINDS &&
        dtkv_borders_read (mounts, DTKV_LEFT_AREA, msgpack_cursor_bytes (&cursor)) &&
        dtkv_borders_read (mounts, DTKV_ENCLAVE, msgpack_cursor_bytes (&cursor)) &&
        mounts->border_bytes > 0 && s_enclaves_are_enclosed (mounts);
    return (elements == without_borders || has_borders) && rest.bytes == 0 &&
           msgpack_cursor_finished (&cursor);
}

// Only steps and the deletion of a leftover change what this looks at.
static bool s_hiding_is_sound (const dtkv_tree_t *tree)
{
    const dtkv_migration_t *self = tree->migration;
    const dt_buffer_t *path = &self->departure.path;
    const dt_buffer_t *hidden = &tree->hidden.path;
    const bool is_hiding = tree->hidden.top != NULL;
    const bool has_switched = self->departure.phase == PROTOCOL_SUBTREE_SWITCHED;
    const int reasons = has_switched + (self->arrival.attempt != 0) + (self->purge_ms != 0);
    const size_t top_bytes = self->arrival.top.bytes;
    return reasons == is_hiding && is_hiding == (hidden->bytes > 0) &&
           (top_bytes == 0 || top_bytes == DTKV_NODE_BYTES) &&
           (!has_switched ||
            dtkv_bytes_compare (path->data, path->bytes, hidden->data, hidden->bytes) == 0);
}

static bool s_departure_is_sound (const dtkv_tree_t *tree)
{
    const dt_buffer_t *path = &tree->migration->departure.path;
    if (!dtkv_departure_is_copying (&tree->migration->departure)) {
        return true;
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, path->data, path->bytes);
    return node && node->parent && (node->flags & ~DTKV_NODE_TOPIC) == DTKV_NODE_DIRECTORY &&
           !dtkv_hidden_has (&tree->hidden, node) && !dtkv_tree_temporary_above (node->parent);
}

bool dtkv_migration_is_sound (const dtkv_tree_t *tree)
{
    return s_hiding_is_sound (tree) && s_departure_is_sound (tree) &&
           s_enclaves_are_enclosed (&tree->mounts);
}

bool dtkv_migration_overlaps (const dtkv_tree_t *tree, const dtkv_path_t *path)
{
    const dt_buffer_t *top = &tree->migration->departure.path;
    return dtkv_departure_is_copying (&tree->migration->departure) &&
           (dtkv_path_is_below (path->data, path->bytes, top->data, top->bytes) ||
            dtkv_path_is_below (top->data, top->bytes, path->data, path->bytes));
}

void dtkv_migration_check (const dtkv_tree_t *tree)
{
    dt_assert (s_hiding_is_sound (tree));
}
