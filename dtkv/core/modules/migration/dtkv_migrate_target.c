// The steps of a move in the target.

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_enclaves.h"
#include "dtkv/core/modules/migration/dtkv_export.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_node_record.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_quota.h"

// It decides results, so it is a part of the state machine.
enum { PAGE_REMOVALS_MAX = 16384 };

// Begin an empty hidden subtree behind a mount point.
static int s_open_empty (dtkv_stepping_t *self, const dtkv_path_t *path)
{
    dtkv_tree_t *tree = self->mover->tree;
    const dtkv_step_t *step = &self->step;
    const dtkv_request_t request = {
        .path = *path, .flags = PROTOCOL_FLAG_PARENTS, .subtree.target = 0};
    int code;
    dtkv_enclaves_prepare (tree, &self->context.change, path);
    dtkv_node_t *node = dtkv_tree_find (tree, path->data, path->bytes);
    const bool makes_mount = !node || !dtkv_node_is_mount (node);
    // Clients may still come for the mount points that are replaced here, so theirs must stay.
    const bool replaces_mounts = dtkv_mounts_below (&tree->mounts, path->data, path->bytes);
    if (makes_mount && node) {
        dtkv_directory_t *parent = node->parent;
        dtkv_tree_remove (tree, &self->context.change, node, path);
        dtkv_tree_create (
            tree, &self->context.change, parent, path,
            dtkv_node_new_mount (dtkv_path_name (path), dtkv_path_name_bytes (path), 0));
    } else if (makes_mount && (code = dtkv_mount (&self->context, &request)) != 0) {
        dtkv_enclaves_tidy (tree, &self->context.change, path);
        return dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                            "the target, group %" PRIu32 ", cannot create the path: %s",
                            step->groups.target, protocol_code (code)->text);
    }
    if (!node) {
        dtkv_stepping_mark_made (self, *path);
    }
    dtkv_borders_drop (&tree->mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    dtkv_hidden_open (tree, dtkv_tree_find (tree, path->data, path->bytes));
    tree->migration->made_mount = !replaces_mounts;
    return 0;
}

static int s_open (dtkv_stepping_t *self)
{
    dtkv_tree_t *tree = self->mover->tree;
    dtkv_migration_t *migration = tree->migration;
    const dtkv_step_t *step = &self->step;
    dtkv_path_t path;
    if (!dtkv_stepping_path (&path, step->path) || step->groups.source == 0) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const msgpack_slice_t enclaves =
        dtkv_subtree_may_have_borders (tree) ? step->data : (msgpack_slice_t){0};
    int code = dtkv_subtree_may_arrive (tree, &path, &step->groups, enclaves, self->context.why);
    if (code == 0 && dtkv_subtree_enclave_to_fetch (tree, enclaves).bytes > 0) {
        return DTKV_NOT_FOUND; // That was not so at the check, so the source starts again.
    }
    if (code == 0) {
        dtkv_export_drop (
            self->mover); // If a fetched enclave comes late, its directory starts again.
    }
    if (code == 0 && enclaves.bytes > 0) {
        dtkv_enclaves_surround (tree, &self->context.change, &path, enclaves);
    } else if (code == 0) {
        code = s_open_empty (self, &path);
    }
    if (code != 0) {
        return code;
    }
    dtkv_hidden_check (tree);
    dt_assert (migration->arrival.attempt == 0); // A source may still need the copy of another one.
    migration->is_used = true;
    migration->arrival.attempt = step->attempt;
    migration->arrival.source = step->groups.source;
    return DTKV_SUCCESS;
}

static void s_end_arrival (dtkv_arrival_t *arrival)
{
    dt_buffer_deinit (&arrival->top);
    *arrival = (dtkv_arrival_t){0};
}

// --- pages -----------------------------------------------------------------------------------------

// Express a lifetime in this group's time and sessions. The source's clock was read before the page
// travelled, so the node can only expire later than it would have there. False if its owner is unknown.
// A time of day is the same in every group.
static bool s_convert (const dtkv_stepping_t *self, dtkv_node_record_t *record)
{
    const dtkv_mover_t *mover = self->mover;
    dtkv_lifetime_t *lifetime = &record->lifetime;
    if (lifetime->ttl_ms != 0 && !record->is_wall_marked &&
        !dt_planted (DT_PLANTED_SUBTREE_DEADLINE_KEPT)) {
        const uint64_t then_ms = self->step.source_ms;
        const uint64_t left_ms =
            lifetime->deadline_ms > then_ms ? lifetime->deadline_ms - then_ms : 0;
        lifetime->deadline_ms =
            self->context.now_ms + (left_ms < DTKV_TTL_MS_MAX ? left_ms : DTKV_TTL_MS_MAX);
    }
    if (lifetime->owner == 0) {
        return true;
    }
    lifetime->owner = dtkv_guest_id (mover->tree->migration->arrival.source, lifetime->owner);
    const dtkv_session_t *guest = dtkv_sessions_find (mover->sessions, lifetime->owner, 0);
    return guest && dtkv_session_is_guest (guest);
}

static int s_put (dtkv_stepping_t *self, const dtkv_path_t *path, dtkv_node_record_t *record,
                  uint64_t *budget)
{
    dtkv_tree_t *tree = self->mover->tree;
    dtkv_node_t *parent = path->parent_bytes == tree->hidden.path.bytes
                              ? &tree->hidden.top->node
                              : dtkv_tree_find (tree, path->data, path->parent_bytes);
    if (!parent || !dtkv_node_is_directory (parent) || !s_convert (self, record)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    dtkv_node_t *node = dtkv_record_new_node (
        record, dtkv_path_name (path), dtkv_path_name_bytes (path), path->data + path->bytes);
    dtkv_node_t *old = dtkv_tree_find (tree, path->data, path->bytes);
    uint32_t group;
    int code = 0;
    if (!dtkv_lock_fits (dtkv_node_directory (parent), node) ||
        DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->is_malformed, node) ||
        (dtkv_node_is_mount (node) &&
         !dtkv_mount_read (dtkv_node_value (node), node->value_bytes, &group))) {
        code = DTKV_CLIENT_REQ_ERROR;
    } else if (old && dtkv_node_subtree_nodes (old) > 1 &&
               !dtkv_node_is_same_directory (old, node)) {
        code = dtkv_hidden_remove (tree, old, budget) ? 0 : DTKV_BUSY;
    }
    if (code == 0) {
        dtkv_hidden_put (tree, dtkv_node_directory (parent), path, node);
    } else {
        dtkv_node_destroy (&node);
    }
    return code;
}

// Whether a record agrees with the enclaves: each is a mount point in the source, below plain directories.
static bool s_fits_enclaves (const dtkv_hidden_t *hidden, const dtkv_path_t *path,
                             const dtkv_node_record_t *record)
{
    const dtkv_mount_t *enclave =
        dtkv_borders_above (&hidden->mounts, DTKV_ENCLAVE, path->data, path->bytes);
    if (enclave) {
        return enclave->path_bytes == path->bytes && (record->flags & DTKV_NODE_MOUNT);
    }
    return !dtkv_borders_enclose (&hidden->mounts, path->data, path->bytes) ||
           (record->version != 0 && record->flags == DTKV_NODE_DIRECTORY);
}

// Store the first record of `rest`, and move past it.
static int s_take_record (dtkv_stepping_t *self, msgpack_slice_t *rest, uint64_t *budget)
{
    dtkv_tree_t *tree = self->mover->tree;
    const uint8_t *start = rest->data;
    dtkv_node_record_t record;
    dtkv_path_t path;
    if (rest->bytes < DTKV_NODE_BYTES) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    dtkv_record_read_node (start, &record);
    if (record.is_wall_marked && !self->mover->agreed->wall_timers) {
        // Members that run 0.3.0 refuse the record with the same code.
        return dtkv_refuse (self->context.why, DTKV_CLIENT_REQ_ERROR,
                            "the subtree has a timer for a time of day, but the target "
                            "is below feature level %d; run dtctl level raise",
                            DT_LEVEL_WALL_TIME);
    }
    record.sound = record.sound || record.is_wall_marked;
    const size_t bytes = DTKV_NODE_BYTES + (size_t) record.name_bytes + record.value_bytes;
    if (rest->bytes < bytes || !dtkv_record_node_is_sound (&record, self->step.source_index) ||
        !dtkv_stepping_path (&path,
                             (msgpack_slice_t){start + DTKV_NODE_BYTES, record.name_bytes}) ||
        !dtkv_path_is_below (path.data, path.bytes, tree->hidden.path.data,
                             tree->hidden.path.bytes)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    *rest = (msgpack_slice_t){start + bytes, rest->bytes - bytes};
    if (!s_fits_enclaves (&tree->hidden, &path, &record)) {
        return dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                            "a mount point that leads to the target was removed during the move");
    }
    if (path.bytes == tree->hidden.path.bytes) {
        dt_buffer_t *top = &tree->migration->arrival.top;
        dtkv_buffer_set (top, start, DTKV_NODE_BYTES);
        return 0;
    }
    if (!dtkv_hidden_covers (&tree->hidden, path.data, path.bytes)) {
        return 0; // The enclave takes the place of this mount point.
    }
    if (record.version != 0) {
        return s_put (self, &path, &record, budget);
    }
    dtkv_node_t *old = dtkv_tree_find (tree, path.data, path.bytes);
    return !old || dtkv_hidden_remove (tree, old, budget) ? 0 : DTKV_BUSY;
}

// Each record of a page is a module's or a node's.
static int s_import (dtkv_stepping_t *self, msgpack_slice_t *rest, uint64_t *budget)
{
    for (size_t i = 0; i < DTKV_MODULES; i++) {
        const dtkv_module_t *module = dtkv_modules[i];
        const int code = module->import ? module->import (self, rest) : DTKV_NOT_MINE;
        if (code != DTKV_NOT_MINE) {
            return code;
        }
    }
    return s_take_record (self, rest, budget);
}

void dtkv_stepping_move_apart (dtkv_stepping_t *self, uint32_t group)
{
    const uint64_t apart =
        protocol_index_apart (group, self->context.change.index, self->step.source_index);
    dtkv_stepping_exceed (self, apart - 1);
}

static int s_page (dtkv_stepping_t *self, dtkv_arrival_t *arrival)
{
    const dtkv_step_t *step = &self->step;
    if (step->page != arrival->pages + 1) {
        return step->page <= arrival->pages ? DTKV_SUCCESS : DTKV_NOT_FOUND;
    }
    dtkv_stepping_exceed (self, step->source_index);
    int code = dtkv_guests_receive (self);
    uint64_t budget = PAGE_REMOVALS_MAX;
    for (msgpack_slice_t rest = step->data; code == 0 && rest.bytes > 0;) {
        code = s_import (self, &rest, &budget);
    }
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->end_page, self, &code);
    const dtkv_used_t size =
        step->is_last ? dtkv_subtree_hidden_size (self->mover->tree) : step->size;
    if (code == 0 && (size.keys != step->size.keys || size.bytes != step->size.bytes)) {
        code = dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                            "the copy has %" PRIu64 " keys of %" PRIu64
                            " bytes, but the source has %" PRIu64 " of %" PRIu64,
                            size.keys, size.bytes, step->size.keys, step->size.bytes);
    }
    // Versions and tokens keep rising: no record that was stored has an index above the source's.
    dt_assert (self->context.change.index > step->source_index);
    arrival->pages += code == 0;
    arrival->is_complete = code == 0 && step->is_last;
    return code;
}

// --- the switch ------------------------------------------------------------------------------------

static void s_put_quotas (dtkv_stepping_t *self)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (self->step.data.data, self->step.data.bytes);
    dt_buffer_t key = {0};
    while (cursor.rc == 0 && msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
        dtkv_path_t path;
        dt_buffer_clear (&key);
        dt_buffer_printf (&key, PROTOCOL_QUOTA_PATH ".");
        dt_buffer_append (&key, name.data, name.bytes);
        if (value.bytes <= DTKV_VALUE_BYTES_CEILING &&
            dtkv_stepping_path (&path, (msgpack_slice_t){key.data, key.bytes})) {
            (void) dtkv_put_value (&self->context, &path, value, PROTOCOL_FLAG_PARENTS);
        }
    }
    dt_buffer_deinit (&key);
}

static void s_reveal (dtkv_stepping_t *self)
{
    dtkv_tree_t *tree = self->mover->tree;
    dt_buffer_t path = {0};
    dt_buffer_append (&path, tree->hidden.path.data, tree->hidden.path.bytes);
    dtkv_node_t *top = &tree->hidden.top->node;
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->switching, self, &path, true);
    dtkv_hidden_reveal (tree);
    dtkv_enclaves_serve (tree, &path);
    dt_assert (dtkv_tree_find (tree, path.data, path.bytes) == top);
    DTKV_CALL (DTKV_ENTRY_ORDER, switched, self, &path, true);
    dt_buffer_deinit (&path);
}

static int s_attach (dtkv_stepping_t *self, dtkv_arrival_t *arrival)
{
    dtkv_tree_t *tree = self->mover->tree;
    const dt_buffer_t *path = &tree->hidden.path;
    dtkv_directory_t *top = tree->hidden.top;
    dtkv_node_record_t record = {0};
    if (arrival->top.bytes == DTKV_NODE_BYTES) {
        dtkv_record_read_node (arrival->top.data, &record);
    }
    // A page that removes the keys of an ended session can follow the last one, and overtake the switch.
    if (record.version == 0 ||
        (!arrival->is_complete &&
         DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->is_incomplete, tree, &record))) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    dtkv_stepping_exceed (self, self->step.source_index);
    if (self->mover->agreed->has_level_11) {
        dtkv_stepping_move_apart (self, self->step.groups.target);
    }
    dt_buffer_t enclaves = {0};
    dtkv_borders_write (&tree->hidden.mounts, DTKV_ENCLAVE, &enclaves);
    dtkv_stepping_note_switch (self, (dtkv_switch_t){.frozen_index = self->step.frozen_index,
                                                     .source_index = self->step.source_index,
                                                     .peer = arrival->source,
                                                     .path = path->data,
                                                     .path_bytes = (uint32_t) path->bytes,
                                                     .is_arrival = true,
                                                     .enclaves = {enclaves.data, enclaves.bytes}});
    dt_buffer_deinit (&enclaves);
    dtkv_record_set_metadata (&record, &top->node);
    top->changed_index = self->context.change.index; // A running snapshot must leave it out.
    dtkv_tree_record_begin (tree, path->data, path->bytes,
                            dtkv_tree_find (tree, path->data, path->bytes));
    s_reveal (self);
    dtkv_tree_record_end (tree, &self->context.change, &top->node);
    s_put_quotas (self);
    s_end_arrival (arrival);
    tree->migration->made_mount = false;
    // This is how a repeated ATTACH is recognized.
    dt_assert (tree->migration->switch_index > self->step.source_index);
    return DTKV_SUCCESS;
}

int dtkv_step_in_target (dtkv_stepping_t *self)
{
    dtkv_migration_t *migration = self->mover->tree->migration;
    dtkv_arrival_t *arrival = &migration->arrival;
    const dtkv_step_t *step = &self->step;
    if (step->attempt == 0) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (arrival->attempt != step->attempt) {
        // A target keeps its copy until the source gives the attempt up, which it never does after a
        // switch. So a later switch here means that the subtree has been attached.
        const bool was_attached =
            step->kind == DTKV_STEP_ATTACH && migration->switch_index > step->source_index;
        return step->kind == DTKV_STEP_OPEN ? s_open (self)
               : was_attached               ? DTKV_SUCCESS
                                            : DTKV_NOT_FOUND;
    }
    dt_assert (self->mover->tree->hidden.top);
    if (dt_planted (DT_PLANTED_SUBTREE_ATTACHED_EARLY) && step->is_last &&
        s_page (self, arrival) == 0) {
        return s_attach (self, arrival);
    }
    switch (step->kind) {
    case DTKV_STEP_PAGE:
        return s_page (self, arrival);
    case DTKV_STEP_ATTACH:
        return s_attach (self, arrival);
    case DTKV_STEP_DISCARD:
        if (step->page != arrival->pages) {
            return DTKV_NOT_FOUND; // The source has been heard from since the leader decided this.
        }
        s_end_arrival (arrival);
        dtkv_stepping_purge (self);
        return DTKV_SUCCESS;
    default:
        return DTKV_SUCCESS;
    }
}
