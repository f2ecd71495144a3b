#include "dtkv/core/tree/dtkv_undo.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_teams.h"
#include "dtkv/core/tree/dtkv_tree.h"

// How many leading bytes a path shares with the last one, in whole blocks.
static size_t s_shared_bytes (const dt_buffer_t *last, const uint8_t *path, size_t path_bytes)
{
    enum { BLOCK = 32 };
    const size_t most = last->bytes < path_bytes ? last->bytes : path_bytes;
    size_t shared = 0;
    while (shared + BLOCK <= most && memcmp (last->data + shared, path + shared, BLOCK) == 0) {
        shared += BLOCK;
    }
    return shared;
}

// Keep the first `kept` bytes of a path, and append other bytes.
static void s_replace_tail (dt_buffer_t *path, size_t kept, const uint8_t *from, size_t at, size_t bytes)
{
    path->bytes = kept;
    if (bytes > 0) {
        dt_buffer_append (path, from + at, bytes);
    }
}

dtkv_undo_record_t *dtkv_undo_add (dtkv_undo_t *self, dtkv_undo_kind_t kind, const uint8_t *path,
                                   size_t path_bytes)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 16;
        self->records = dt_realloc (self->records, self->capacity * sizeof self->records[0]);
    }
    dtkv_undo_record_t *record = &self->records[self->count++];
    const size_t shared = s_shared_bytes (&self->last, path, path_bytes);
    *record = (dtkv_undo_record_t){
        .kind = kind,
        .shared_bytes = (uint32_t) shared,
        .tail = self->paths.bytes,
        .tail_bytes = (uint32_t) (self->last.bytes - shared),
    };
    s_replace_tail (&self->paths, record->tail, self->last.data, shared, record->tail_bytes);
    s_replace_tail (&self->last, shared, path, shared, path_bytes - shared);
    return record;
}

void dtkv_undo_add_source (dtkv_undo_t *self, const uint8_t *path, size_t path_bytes)
{
    dtkv_undo_record_t *record = &self->records[self->count - 1];
    record->source = self->paths.bytes;
    record->source_bytes = (uint32_t) path_bytes;
    dt_buffer_append (&self->paths, path, path_bytes);
}

void dtkv_undo_visit (const dtkv_undo_t *self,
                      void (*visit) (void *context, const uint8_t *path, size_t bytes),
                      void *context)
{
    dt_buffer_t path = {0};
    dt_buffer_append (&path, self->last.data, self->last.bytes);
    for (size_t i = self->count; i-- > 0;) {
        const dtkv_undo_record_t *record = &self->records[i];
        if (record->kind != DTKV_UNDO_BUMPED) {
            visit (context, path.data, path.bytes);
        }
        if (record->kind == DTKV_UNDO_MOVED) {
            visit (context, self->paths.data + record->source, record->source_bytes);
        }
        s_replace_tail (&path, record->shared_bytes, self->paths.data, record->tail,
                        record->tail_bytes);
    }
    dt_buffer_deinit (&path);
}

static void s_clear (dtkv_undo_t *self)
{
    free (self->records);
    dt_buffer_deinit (&self->paths);
    dt_buffer_deinit (&self->last);
    *self = (dtkv_undo_t){0};
}

void dtkv_undo_commit (dtkv_undo_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->records[i].node) {
            dtkv_tree_free_detached (&self->records[i].node);
        } else if (self->records[i].removal) {
            dtkv_removal_commit (&self->records[i].removal);
        }
    }
    s_clear (self);
}

// Link a node that was detached where it was.
static void s_attach (dtkv_tree_t *tree, dtkv_node_t *node, const uint8_t *path, size_t bytes)
{
    const uint8_t *dot = memrchr (path, '.', bytes);
    dtkv_node_t *parent = dtkv_tree_find (tree, path, dot ? (size_t) (dot - path) : 0);
    dtkv_tree_attach (tree, dtkv_node_directory (parent), path, bytes, node);
}

// Give a node from before a move its children or its value back.
static void s_give_content (dtkv_node_t *from, dtkv_node_t **to_p)
{
    dtkv_node_give_children (from, *to_p);
    if (from->value_bytes > 0) {
        dtkv_node_t *empty = *to_p;
        const dtkv_lifetime_t lifetime = dtkv_node_lifetime (empty);
        *to_p = dtkv_node_copy_with_value (empty, dtkv_node_value (from), from->value_bytes, &lifetime);
        dtkv_node_destroy (&empty);
    }
}

static void s_take_back (const dtkv_undo_t *self, dtkv_tree_t *tree, dtkv_undo_record_t *record)
{
    const uint8_t *path = self->last.data;
    size_t bytes = self->last.bytes;
    if (record->kind == DTKV_UNDO_REMOVAL) {
        dtkv_removal_take_back (&record->removal);
        return;
    }
    if (record->kind == DTKV_UNDO_REMOVED) {
        s_attach (tree, record->node, path, bytes);
        return;
    }
    dtkv_node_t *node = dtkv_tree_find (tree, path, bytes);
    dt_assert (node);
    switch (record->kind) {
    case DTKV_UNDO_CREATED:
        dtkv_tree_detach (tree, node, path, bytes);
        dtkv_tree_free_detached (&node);
        break;
    case DTKV_UNDO_REPLACED:
        dtkv_tree_substitute (tree, node, path, bytes, record->node);
        dtkv_node_destroy (&node);
        break;
    case DTKV_UNDO_METADATA:
        dtkv_tree_set_metadata (tree, node, path, bytes, record->node);
        dtkv_node_destroy (&record->node);
        break;
    case DTKV_UNDO_MOVED:
        dtkv_tree_detach (tree, node, path, bytes);
        s_give_content (node, &record->node);
        dtkv_node_destroy (&node);
        s_attach (tree, record->node, self->paths.data + record->source, record->source_bytes);
        break;
    default:
        dtkv_tree_set_child_version (tree, dtkv_node_directory (node), path, bytes,
                                     record->child_version, record->changed_index);
    }
}

void dtkv_undo_rollback (dtkv_undo_t *self, dtkv_tree_t *tree)
{
    dt_assert (!tree->undo);
    for (size_t i = self->count; i-- > 0;) {
        dtkv_undo_record_t *record = &self->records[i];
        s_take_back (self, tree, record);
        s_replace_tail (&self->last, record->shared_bytes, self->paths.data, record->tail,
                        record->tail_bytes);
        const bool copies = record->kind == DTKV_UNDO_MOVED;
        raft_pacer_charge (tree->pacer, dtkv_cost_of_item (copies ? record->node->value_bytes : 0));
    }
    dtkv_recording_take_back (tree, self->events);
    dtkv_teams_take_back (tree->teams, self->team_events);
    dtkv_tree_announce (tree, &(dtkv_notice_t){.kind = DTKV_TREE_UNDONE});
    s_clear (self);
}
