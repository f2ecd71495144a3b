// The steps of a move in the source, and in the group that mounts the source.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_export.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "raft/session/dtkv_helpers.h"

// The quotas travel in one entry. This decides results, so it is a part of the state machine.
enum { QUOTAS_BYTES_MAX = 4 * 1024 * 1024 };

static dtkv_path_t s_path (const dtkv_departure_t *departure)
{
    dtkv_path_t path;
    const bool is_valid =
        dtkv_stepping_path (&path, (msgpack_slice_t){departure->path.data, departure->path.bytes});
    dt_assert (is_valid);
    return path;
}

static dtkv_node_t *s_new_mount (const dtkv_stepping_t *self, const dtkv_path_t *path,
                                 uint32_t group)
{
    const dtkv_change_t *change = &self->context.change;
    dtkv_node_t *mount =
        dtkv_node_new_mount (dtkv_path_name (path), dtkv_path_name_bytes (path), group);
    mount->create_index = mount->modify_index = change->index;
    mount->create_ms = mount->modify_ms = change->wall_ms;
    mount->writer = change->writer;
    mount->version = 1;
    return mount;
}

// Make a mount point lead to another group. The subtree that it hides, if any, stays.
static void s_redirect (dtkv_stepping_t *self, const dtkv_path_t *path, uint32_t group)
{
    dtkv_tree_t *tree = self->mover->tree;
    dtkv_node_t *old = dtkv_tree_find (tree, path->data, path->bytes);
    dtkv_node_t *mount = s_new_mount (self, path, group);
    dtkv_directory_t *parent = old->parent;
    dt_assert (dtkv_node_is_mount (old));
    dtkv_tree_record_begin (tree, path->data, path->bytes, old);
    dtkv_tree_record_end (tree, &self->context.change, mount);
    dtkv_tree_detach (tree, old, path->data, path->bytes);
    dtkv_node_destroy (&old);
    dtkv_tree_attach (tree, parent, path->data, path->bytes, mount);
}

static int s_switch (dtkv_stepping_t *self, dtkv_departure_t *departure)
{
    dtkv_tree_t *tree = self->mover->tree;
    if (departure->phase != PROTOCOL_SUBTREE_FROZEN ||
        departure->frozen_index != self->step.frozen_index || tree->hidden.top) {
        return DTKV_NOT_FOUND; // Writes may have come in since the last page.
    }
    const int code = DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_switch, self);
    if (code) {
        return code;
    }
    dt_buffer_t quotas = {0};
    dtkv_export_quotas (tree, &quotas);
    const bool fits = quotas.bytes <= QUOTAS_BYTES_MAX;
    dt_buffer_deinit (&quotas);
    if (!fits) {
        return dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                            "the quotas in the subtree take more than 4 MiB");
    }
    // Clients may know the holder as their starting group, and not by its id. Sending them to that id
    // would give them a second session there.
    const uint32_t group = departure->target == departure->holder ? 0 : departure->target;
    const dtkv_path_t path = s_path (departure);
    dt_buffer_t mounts = {0};
    dtkv_switch_write_mounts (tree, dtkv_slice_of (&departure->path), &mounts);
    dtkv_stepping_note_switch (self, (dtkv_switch_t){.frozen_index = departure->frozen_index,
                                                     .path = departure->path.data,
                                                     .path_bytes = path.bytes,
                                                     .group = group,
                                                     .peer = departure->target,
                                                     .mounts = dtkv_slice_of (&mounts)});
    dt_buffer_deinit (&mounts);
    dtkv_node_t *top = dtkv_tree_find (tree, path.data, path.bytes);
    dtkv_node_t *mount = s_new_mount (self, &path, group);
    dtkv_tree_record_begin (tree, path.data, path.bytes, top);
    dtkv_tree_record_end (tree, &self->context.change, mount);
    dtkv_export_drop (self->mover); // Modules would otherwise copy what it refers to.
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->switching, self, &departure->path, false);
    dtkv_hidden_hide (tree, dtkv_node_directory (top), mount);
    DTKV_CALL (DTKV_ENTRY_ORDER, switched, self, &departure->path, false);
    dtkv_departure_enter (departure, PROTOCOL_SUBTREE_SWITCHED);
    departure->switch_index = self->context.change.index;
    dt_assert (&tree->hidden.top->node == top);
    dtkv_hidden_check (tree);
    return DTKV_SUCCESS;
}

// The index of quotas changes only after the entry, so it can be walked while they are removed.
static void s_remove_quotas (dtkv_stepping_t *self, const dtkv_path_t *top)
{
    const dtkv_quotas_t *quotas = self->mover->tree->quotas;
    dt_buffer_t key = {0};
    size_t at = dtkv_by_path_before (&quotas->items, top->data, top->bytes);
    for (const dtkv_quota_t *quota;
         (quota = dtkv_quotas_next_own (quotas, &at, top->data, top->bytes));) {
        dtkv_path_t path;
        dt_buffer_clear (&key);
        dt_buffer_printf (&key, PROTOCOL_QUOTA_PATH ".");
        protocol_quota_name_write (quota->path, quota->path_bytes, &key);
        if (dtkv_stepping_path (&path, (msgpack_slice_t){key.data, key.bytes})) {
            (void) dtkv_remove_node (&self->context, &path, 0);
        }
    }
    dt_buffer_deinit (&key);
}

static void s_finish (dtkv_stepping_t *self, dtkv_departure_t *departure, uint32_t phase)
{
    if (departure->phase == PROTOCOL_SUBTREE_SWITCHED) {
        const dtkv_path_t path = s_path (departure);
        // Once the holder leads to the target, clients that still come here are out of date.
        if (self->step.groups.holder != 0) {
            s_redirect (self, &path, 0);
            dtkv_hidden_check (self->mover->tree);
        }
        s_remove_quotas (self, &path);
        dtkv_stepping_purge (self);
        self->mover->tree->migration->switch_index = self->context.change.index;
    }
    dtkv_departure_end (departure, phase, self->step.data);
}

// The steps that name the move by its token.
static int s_step_of_move (dtkv_stepping_t *self, dtkv_departure_t *departure)
{
    const dtkv_step_t *step = &self->step;
    switch (step->kind) {
    case DTKV_STEP_RESTART:
        if (!dtkv_departure_is_copying (departure) || step->attempt == 0) {
            return DTKV_NOT_FOUND;
        }
        dtkv_departure_enter (departure, PROTOCOL_SUBTREE_COPYING);
        departure->attempt = step->attempt;
        return DTKV_SUCCESS;
    case DTKV_STEP_FINISH:
        if (departure->phase != PROTOCOL_SUBTREE_SWITCHED) {
            return DTKV_NOT_FOUND;
        }
        s_finish (self, departure, PROTOCOL_SUBTREE_DONE);
        return DTKV_SUCCESS;
    case DTKV_STEP_FAIL:
        // A failure that was found before the switch must not delete the subtree after it.
        if (step->source_index != departure->switch_index) {
            return DTKV_NOT_FOUND;
        }
        s_finish (self, departure, PROTOCOL_SUBTREE_FAILED);
        return DTKV_SUCCESS;
    default:
        dtkv_buffer_set (&departure->note, step->data.data, step->data.bytes);
        return DTKV_SUCCESS;
    }
}

int dtkv_step_in_source (dtkv_stepping_t *self)
{
    dtkv_departure_t *departure = &self->mover->tree->migration->departure;
    const dtkv_step_t *step = &self->step;
    if (step->data.bytes > PROTOCOL_SUBTREE_NOTE_BYTES_MAX) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (step->kind < DTKV_STEP_FREEZE || step->kind > DTKV_STEP_SWITCH) {
        const bool is_current =
            protocol_subtree_is_running (departure->phase) && departure->token == step->token;
        return is_current ? s_step_of_move (self, departure) : DTKV_NOT_FOUND;
    }
    if (!dtkv_departure_is_copying (departure) || departure->attempt != step->attempt) {
        return DTKV_NOT_FOUND;
    }
    if (step->kind == DTKV_STEP_SWITCH) {
        return s_switch (self, departure);
    }
    if (step->kind == DTKV_STEP_THAW) {
        dtkv_departure_enter (departure, PROTOCOL_SUBTREE_COPYING);
    } else if (departure->phase == PROTOCOL_SUBTREE_COPYING) {
        const int code = DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_switch, self);
        if (code) {
            return code;
        }
        dtkv_departure_enter (departure, PROTOCOL_SUBTREE_FROZEN);
        departure->frozen_index = self->context.change.index;
        departure->thaw_ms = self->context.now_ms + DTKV_FREEZE_MS;
    }
    return DTKV_SUCCESS;
}

int dtkv_step_repoint (dtkv_stepping_t *self)
{
    dtkv_tree_t *tree = self->mover->tree;
    const dtkv_departure_t *departure = &tree->migration->departure;
    const dtkv_subtree_groups_t *groups = &self->step.groups;
    dtkv_path_t path;
    if (!dtkv_stepping_path (&path, self->step.path) || groups->target == 0) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const dtkv_mount_t *mount = dtkv_mounts_above (&tree->mounts, path.data, path.bytes);
    if (mount && mount->path_bytes < path.bytes) {
        return dtkv_reply_moved (self->context.body, mount); // The mount point has moved too.
    }
    if (mount && mount->group == groups->target) {
        return DTKV_SUCCESS;
    }
    // Another move may still change this mount point, or may be about to hand it to another group.
    const bool is_in_use = dtkv_bytes_compare (path.data, path.bytes, tree->hidden.path.data,
                                               tree->hidden.path.bytes) == 0 &&
                           tree->migration->purge_ms == 0;
    const bool is_frozen =
        dtkv_migration_is_frozen (self->mover->tree->migration) &&
        dtkv_path_is_below (path.data, path.bytes, departure->path.data, departure->path.bytes);
    if (is_in_use || is_frozen) {
        return DTKV_BUSY;
    }
    if (mount && mount->group == 0) { // This group only forwarded clients during an earlier move.
        return dtkv_reply_moved (self->context.body, mount);
    }
    if (!mount || mount != dtkv_mounts_node_above (&tree->mounts, path.data, path.bytes) ||
        mount->group != groups->source || groups->target == tree->group_id) {
        return DTKV_NOT_FOUND;
    }
    s_redirect (self, &path, groups->target);
    tree->migration->is_used = true;
    tree->migration->switch_index = self->context.change.index;
    return DTKV_SUCCESS;
}
