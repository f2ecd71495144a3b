#include "dtkv/service/restore/restore_plan.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_temporary.h"
#include "dtkv/service/tree/document_etcd_users.h"
#include "dtkv/service/txn_marker.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_quota.h"
#include "transport/protocol/protocol_types.h"

static void s_note (dt_buffer_t *place, const uint8_t *path, size_t bytes, bool *has)
{
    dt_buffer_clear (place);
    dt_buffer_append (place, path, bytes);
    *has = true;
}

static bool s_is_in (const dt_buffer_t *place, bool has, const uint8_t *path, size_t bytes)
{
    return has && dtkv_path_is_below (path, bytes, place->data, place->bytes);
}

// The store's own settings: who restored old rules with the data could lock himself out.
static bool s_is_own (const restore_plan_t *self, const uint8_t *path, size_t bytes)
{
    static const char *const tops[] = {DTKV_ACCESS_PATH, PROTOCOL_QUOTA_PATH};
    bool own = false;
    for (size_t i = 0; self->whole && !own && i < sizeof tops / sizeof *tops; i++) {
        own = dtkv_path_is_below (path, bytes, (const uint8_t *) tops[i], strlen (tops[i]));
    }
    return own;
}

// --- the backup ----------------------------------------------------------------------------------

// The time that the node read last would still have to live, if it is a marker that may come back; or 0.
static uint64_t s_marker_ttl_ms (const restore_plan_t *self)
{
    const dtkv_node_t *node = self->wanted;
    if (self->markers_ms == 0 || node == self->top || dtkv_node_is_directory (node) ||
        !(node->flags & DTKV_NODE_TEMPORARY) ||
        !txn_marker_is_value (dt_bytes (dtkv_node_value (node), node->value_bytes))) {
        return 0;
    }
    const uint64_t ttl_ms = dtkv_node_temporary (node)->lifetime.ttl_ms;
    const uint64_t age_ms = self->markers_ms - MIN (self->markers_ms, node->modify_ms);
    return age_ms < ttl_ms ? MAX (ttl_ms - age_ms, TXN_MARKER_TTL_MS_MIN) : 0;
}

static bool s_is_left_out (restore_plan_t *self)
{
    const dt_buffer_t *path = &self->wanted_path;
    if (s_is_in (&self->out, self->has_out, path->data, path->bytes)) {
        return true;
    }
    const uint32_t flags = s_marker_ttl_ms (self) ? 0 : self->wanted->flags;
    self->locks += (flags & DTKV_NODE_LOCK) != 0;
    self->temporary += (flags & (DTKV_NODE_LOCK | DTKV_NODE_TEMPORARY)) == DTKV_NODE_TEMPORARY;
    self->mounts += (flags & DTKV_NODE_MOUNT) != 0;
    // The key `partitions` is not counted in addition to the partitions.
    self->topics +=
        (flags & DTKV_NODE_TOPIC) && ((flags & DTKV_NODE_DIRECTORY) || self->wanted == self->top);
    if ((flags & (DTKV_NODE_LOCK | DTKV_NODE_TEMPORARY | DTKV_NODE_TOPIC)) == 0 &&
        !s_is_own (self, path->data, path->bytes)) {
        return false;
    }
    s_note (&self->out, path->data, path->bytes, &self->has_out);
    return true;
}

// Go on to the next node that is to be there, or that was a mount point.
static void s_next (restore_plan_t *self)
{
    do {
        self->wanted = dtkv_node_is_directory (self->top) ? dtkv_walk_next (&self->walk) : NULL;
        dt_buffer_clear (&self->wanted_path);
        dt_buffer_append (&self->wanted_path, self->walk.path.data, self->walk.path.bytes);
    } while (self->wanted && s_is_left_out (self));
}

// --- steps ---------------------------------------------------------------------------------------

restore_step_t *restore_plan_add (restore_plan_t *self, restore_kind_t kind, const uint8_t *path,
                                  size_t bytes)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->steps = dt_realloc (self->steps, self->capacity * sizeof *self->steps);
    }
    restore_step_t *step = &self->steps[self->count++];
    *step = (restore_step_t){.kind = kind, .path_at = self->paths.bytes, .path_bytes = bytes};
    dt_buffer_append (&self->paths, path, bytes);
    return step;
}

static bool s_is_types (dt_bytes_t path, const dt_node_t *node)
{
    return node->flags == 0 && protocol_types_is_path (path.data, path.bytes);
}

// Record in a step what is there.
static void s_see (restore_step_t *step, dt_bytes_t path, const dt_node_t *node)
{
    step->index = node->meta.modify_index;
    step->old_bytes = node->value.bytes;
    step->is_types = s_is_types (path, node);
    step->owned = step->is_types ? dt_memdup (node->value.data, node->value.bytes) : NULL;
}

// Have the node of the backup read last come to be, or be changed.
static restore_step_t *s_bring (restore_plan_t *self, restore_kind_t kind)
{
    const dtkv_node_t *node = self->wanted;
    restore_step_t *step =
        restore_plan_add (self, kind, self->wanted_path.data, self->wanted_path.bytes);
    step->directory = dtkv_node_is_directory (node);
    if (!step->directory) {
        step->value = dt_bytes (dtkv_node_value (node), node->value_bytes);
        step->ttl_ms = s_marker_ttl_ms (self);
    }
    return step;
}

// The node of the backup read last has no counterpart in the cluster.
static void s_bring_missing (restore_plan_t *self)
{
    if (!dtkv_node_is_mount (self->wanted)) {
        (void) s_bring (self, RESTORE_CREATE);
    }
    s_next (self);
}

static void s_remove (restore_plan_t *self, dt_bytes_t path, const dt_node_t *node)
{
    restore_step_t *step = restore_plan_add (self, RESTORE_REMOVE, path.data, path.bytes);
    s_see (step, path, node);
    step->directory = node->flags & DT_NODE_DIRECTORY;
    if (step->directory) {
        if (self->above_count == self->above_capacity) {
            self->above_capacity = self->above_capacity ? 2 * self->above_capacity : 16;
            self->above = dt_realloc (self->above, self->above_capacity * sizeof *self->above);
        }
        self->above[self->above_count++] = self->count - 1;
    }
}

static restore_obstacle_t *s_add_obstacle (restore_plan_t *self, restore_obstacle_t obstacle)
{
    self->obstacles = dt_realloc (self->obstacles, (self->obstacles_count + 1) * sizeof obstacle);
    self->obstacles[self->obstacles_count] = obstacle;
    return &self->obstacles[self->obstacles_count++];
}

void restore_obstacle_count (restore_obstacle_t *self, const dtkv_node_t *saved)
{
    // An empty root stands in for a subtree that the backup does not have.
    if (saved->name_bytes == 0 && dtkv_node_directory (saved)->descendants == 0) {
        return;
    }
    restore_plan_t plan;
    restore_plan_init (&plan, saved, false, false);
    restore_plan_end (&plan);
    self->keys += plan.count;
    self->topics += plan.topics;
    restore_plan_deinit (&plan);
}

// Leave out the node of the backup read last, because one with these flags stays at its path.
static void s_block (restore_plan_t *self, dt_bytes_t path, uint32_t flags)
{
    const restore_obstacle_t obstacle = {.path_at = self->paths.bytes,
                                         .path_bytes = path.bytes,
                                         .what = flags & DT_NODE_MOUNT       ? "a mount point"
                                                 : flags & DT_NODE_TOPIC     ? "a topic"
                                                 : flags & DT_NODE_LOCK      ? "a lock"
                                                 : flags & DT_NODE_TEMPORARY ? "a temporary key"
                                                 : flags & DT_NODE_DIRECTORY
                                                     ? "a directory that --keep-new keeps"
                                                     : "a key that --keep-new keeps",
                                         .is_mount = flags & DT_NODE_MOUNT};
    dt_buffer_append (&self->paths, path.data, path.bytes);
    restore_obstacle_count (s_add_obstacle (self, obstacle), self->wanted);
    s_note (&self->out, path.data, path.bytes, &self->has_out);
}

// Forget directories that what is read now does not stand in.
static void s_leave (restore_plan_t *self, dt_bytes_t path)
{
    while (self->above_count > 0) {
        const restore_step_t *step = &self->steps[self->above[self->above_count - 1]];
        if (dtkv_path_is_below (path.data, path.bytes, self->paths.data + step->path_at,
                                step->path_bytes)) {
            return;
        }
        self->above_count--;
    }
}

// Something stays, and so do the directories it is in.
static void s_stay (restore_plan_t *self, dt_bytes_t path, const dt_node_t *node)
{
    restore_step_t *step = restore_plan_add (self, RESTORE_NOTHING, path.data, path.bytes);
    s_see (step, path, node);
    step->stays = true;
    step->is_mount = node->flags & DT_NODE_MOUNT;
    step->value = dt_bytes (step->owned, step->is_types ? step->old_bytes : 0);
    s_note (&self->stays, path.data, path.bytes, &self->has_stays);
    while (self->above_count > 0) {
        size_t at = self->above[--self->above_count];
        self->steps[at].kind = RESTORE_NOTHING;
        if (at + 1 < self->count && self->steps[at + 1].replaces) {
            self->steps[at + 1].kind = RESTORE_NOTHING;
            (void) s_add_obstacle (
                self,
                (restore_obstacle_t){self->steps[at].path_at, self->steps[at].path_bytes,
                                     "a directory with a topic, lock, temporary key or mount point",
                                     .keys = 1});
        }
    }
}

// --- the present ---------------------------------------------------------------------------------

// Both are there.
static void s_compare (restore_plan_t *self, dt_bytes_t path, const dt_node_t *node)
{
    const bool was = dtkv_node_is_directory (self->wanted);
    const bool is = node->flags & DT_NODE_DIRECTORY;
    if (was != is) {
        s_remove (self, path, node);
        s_bring (self, RESTORE_CREATE)->replaces = true;
        return;
    }
    const bool is_same =
        is || dtkv_bytes_compare (node->value.data, node->value.bytes,
                                  dtkv_node_value (self->wanted), self->wanted->value_bytes) == 0;
    self->same += is_same;
    if (!is_same || s_is_types (path, node)) {
        s_see (s_bring (self, is_same ? RESTORE_NOTHING : RESTORE_SET), path, node);
    }
}

void restore_plan_take (restore_plan_t *self, dt_bytes_t path, const dt_node_t *node)
{
    if (s_is_in (&self->stays, self->has_stays, path.data, path.bytes)) {
        return;
    }
    int order = -1;
    while (self->wanted &&
           (order = dtkv_path_compare (self->wanted_path.data, self->wanted_path.bytes, path.data,
                                       path.bytes)) < 0) {
        s_bring_missing (self);
    }
    if (self->wanted && order == 0 && s_marker_ttl_ms (self)) {
        s_next (self); // A marker takes the place of nothing.
        order = 1;
    }
    const bool both = self->wanted && order == 0;
    const bool is_directory = node->flags & DT_NODE_DIRECTORY;
    bool lasts =
        (node->flags & (DT_NODE_LOCK | DT_NODE_TEMPORARY | DT_NODE_MOUNT | DT_NODE_TOPIC)) == 0 &&
        !s_is_own (self, path.data, path.bytes);
    if (self->keeps) { // To replace a key by a directory, or the reverse, is to remove it.
        lasts = lasts && both && is_directory == dtkv_node_is_directory (self->wanted);
    }
    s_leave (self, path);
    if (both && dtkv_node_is_mount (self->wanted)) {
        s_stay (self, path,
                node); // it lived in another group then, so the backup says nothing about it
    } else if (document_is_etcd_users (node->value)) { // They stay, as the access rules do.
        s_stay (self, path, node);
        if (both && (path.bytes == 0 || dtkv_node_is_directory (self->wanted))) {
            s_block (self, path, node->flags);
            self->obstacles[self->obstacles_count - 1].what = "a key with etcd's users";
        }
    } else if (!lasts) {
        s_stay (self, path, node);
        if (both) {
            s_block (self, path, node->flags);
        }
    } else if (both) {
        s_compare (self, path, node);
    } else {
        s_remove (self, path, node);
    }
    if (both) {
        s_next (self);
    }
}

void restore_plan_end (restore_plan_t *self)
{
    while (self->wanted) {
        s_bring_missing (self);
    }
}

// --- the whole -----------------------------------------------------------------------------------

void restore_plan_init (restore_plan_t *self, const dtkv_node_t *top, bool whole, bool keeps)
{
    *self = (restore_plan_t){.top = top, .whole = whole, .keeps = keeps, .wanted = top};
    if (dtkv_node_is_directory (top)) {
        dtkv_walk_init (&self->walk, dtkv_node_directory (top), NULL, 0);
    }
    if (s_is_left_out (self)) {
        self->wanted = NULL; // and so is all below it
    }
}

void restore_plan_deinit (restore_plan_t *self)
{
    dtkv_walk_deinit (&self->walk);
    dt_buffer_deinit (&self->wanted_path);
    dt_buffer_deinit (&self->out);
    dt_buffer_deinit (&self->stays);
    dt_buffer_deinit (&self->paths);
    for (size_t i = 0; i < self->count; i++) {
        free (self->steps[i].owned);
    }
    free (self->steps);
    free (self->above);
    free (self->obstacles);
}
