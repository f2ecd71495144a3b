#include "dtkv/cluster/cluster_wire_parts.h"

#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_writer.h"

static const uint8_t s_no_key[CLUSTER_KEY_BYTES];

uint32_t cluster_wire_enter (msgpack_cursor_t *cursor, uint32_t known)
{
    uint32_t count = msgpack_cursor_array (cursor);
    if (count < known) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return count - known;
}

void cluster_wire_leave (msgpack_cursor_t *cursor, uint32_t unknown)
{
    for (uint32_t i = 0; i < unknown && cursor->rc == 0; i++) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    }
}

int cluster_wire_read_format (msgpack_cursor_t *cursor)
{
    uint64_t format = msgpack_cursor_uint (cursor);
    if (format == 0) {
        return DT_ERR_MALFORMED;
    }
    return format > CLUSTER_CATALOG_FORMAT ? DT_ERR_NEWER_FORMAT : 0;
}

static uint32_t s_read_u32 (msgpack_cursor_t *cursor)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

// The text is cut if it fills its field, so that whatever is written can be read again.
static void s_write_text (const char *text, size_t field_bytes, dt_buffer_t *out)
{
    const char *end = memchr (text, 0, field_bytes);
    msgpack_write_str (out, text, (uint32_t) (end ? (size_t) (end - text) : field_bytes - 1));
}

static void s_read_text (char *text, size_t field_bytes, msgpack_cursor_t *cursor)
{
    msgpack_slice_t slice = msgpack_cursor_bytes (cursor);
    memset (text, 0, field_bytes);
    if (slice.bytes >= field_bytes || (slice.bytes && memchr (slice.data, 0, slice.bytes))) {
        msgpack_cursor_fail (cursor);
    } else if (slice.bytes) {
        memcpy (text, slice.data, slice.bytes);
    }
}

static void s_write_ids (const cluster_ids_t *ids, dt_buffer_t *out)
{
    dt_assert (ids->count <= CLUSTER_MEMBERS_MAX);
    msgpack_write_array (out, ids->count);
    for (uint32_t i = 0; i < ids->count; i++) {
        msgpack_write_uint (out, ids->ids[i]);
    }
}

static void s_read_ids (cluster_ids_t *ids, msgpack_cursor_t *cursor)
{
    *ids = (cluster_ids_t){0};
    uint32_t count = msgpack_cursor_array (cursor);
    for (uint32_t i = 0, previous = 0; i < count; i++) {
        uint32_t id = s_read_u32 (cursor);
        if (id <= previous || i == CLUSTER_MEMBERS_MAX) {
            msgpack_cursor_fail (cursor);
            return;
        }
        ids->ids[ids->count++] = previous = id;
    }
}

static bool s_ids_equal (const cluster_ids_t *one, const cluster_ids_t *other)
{
    return one->count == other->count &&
           memcmp (one->ids, other->ids, one->count * sizeof *one->ids) == 0;
}

// Whether the optional array after the known elements of a part comes next. If so, `*unknown` no
// longer counts it.
static bool s_has_extra (msgpack_cursor_t *cursor, uint32_t *unknown)
{
    if (*unknown == 0 || msgpack_cursor_kind (cursor) != MSGPACK_KIND_ARRAY) {
        return false;
    }
    --*unknown;
    return true;
}

static void s_read_abandoned (cluster_abandoned_t *self, msgpack_cursor_t *cursor)
{
    uint32_t count = msgpack_cursor_array (cursor);
    if (count > CLUSTER_ABANDONED_MAX) {
        msgpack_cursor_fail (cursor);
        return;
    }
    for (; self->count < count; self->count++) {
        self->groups[self->count] = s_read_u32 (cursor);
    }
}

static void s_write_orphans (const cluster_orphans_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, self->count);
    for (uint32_t i = 0; i < self->count; i++) {
        msgpack_write_array (out, 2);
        msgpack_write_uint (out, self->items[i].group);
        msgpack_write_uint (out, self->items[i].node);
    }
}

static void s_read_orphans (cluster_orphans_t *self, msgpack_cursor_t *cursor)
{
    uint32_t count = msgpack_cursor_array (cursor);
    if (count > CLUSTER_ORPHANS_MAX) {
        msgpack_cursor_fail (cursor);
        return;
    }
    for (; self->count < count; self->count++) {
        uint32_t unknown = cluster_wire_enter (cursor, 2);
        self->items[self->count].group = s_read_u32 (cursor);
        self->items[self->count].node = s_read_u32 (cursor);
        cluster_wire_leave (cursor, unknown);
    }
}

void cluster_wire_write_head (const cluster_catalog_t *self, cluster_wire_form_t form,
                              dt_buffer_t *out)
{
    const bool has_orphans = self->orphans.count > 0;
    const bool has_abandoned = self->abandoned.count > 0 || has_orphans;
    msgpack_write_array (out, 11u + has_abandoned + has_orphans);
    msgpack_write_uint (out, self->cluster_id);
    msgpack_write_uint (out, self->generation);
    msgpack_write_uint (out, self->version);
    msgpack_write_uint (out, self->created_ms);
    msgpack_write_uint (out, self->first_group);
    msgpack_write_uint (out, self->rules_group);
    cluster_wire_write_group (&self->group, form, out);
    msgpack_write_array (out, 3);
    msgpack_write_bool (out, self->settings.balances);
    msgpack_write_uint (out, self->settings.moves_max);
    s_write_text (self->settings.leader_zone, sizeof self->settings.leader_zone, out);
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, self->backup.taken_ms);
    msgpack_write_uint (out, self->backup.node);
    cluster_wire_write_step (&self->tending, out);
    msgpack_write_uint (out, self->founding_id);
    if (has_abandoned) {
        msgpack_write_array (out, self->abandoned.count);
    }
    for (uint32_t i = 0; i < self->abandoned.count; i++) {
        msgpack_write_uint (out, self->abandoned.groups[i]);
    }
    if (has_orphans) {
        s_write_orphans (&self->orphans, out);
    }
}

void cluster_wire_read_head (cluster_catalog_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 11);
    self->cluster_id = msgpack_cursor_uint (cursor);
    self->generation = s_read_u32 (cursor);
    self->version = msgpack_cursor_uint (cursor);
    self->created_ms = msgpack_cursor_uint (cursor);
    self->first_group = s_read_u32 (cursor);
    self->rules_group = s_read_u32 (cursor);
    cluster_wire_read_group (&self->group, cursor);

    uint32_t unknown_settings = cluster_wire_enter (cursor, 3);
    self->settings.balances = msgpack_cursor_bool (cursor);
    self->settings.moves_max = s_read_u32 (cursor);
    s_read_text (self->settings.leader_zone, sizeof self->settings.leader_zone, cursor);
    cluster_wire_leave (cursor, unknown_settings);

    uint32_t unknown_backup = cluster_wire_enter (cursor, 2);
    self->backup.taken_ms = msgpack_cursor_uint (cursor);
    self->backup.node = s_read_u32 (cursor);
    cluster_wire_leave (cursor, unknown_backup);
    cluster_wire_read_step (&self->tending, cursor);
    self->founding_id = msgpack_cursor_uint (cursor);
    self->abandoned = (cluster_abandoned_t){0};
    if (s_has_extra (cursor, &unknown)) {
        s_read_abandoned (&self->abandoned, cursor);
    }
    self->orphans = (cluster_orphans_t){0};
    if (s_has_extra (cursor, &unknown)) {
        s_read_orphans (&self->orphans, cursor);
    }
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_write_node (const cluster_node_t *self, cluster_wire_form_t form,
                              dt_buffer_t *out)
{
    bool has_key = memcmp (self->key, s_no_key, sizeof s_no_key) != 0;
    msgpack_write_array (out, 11);
    msgpack_write_uint (out, self->id);
    msgpack_write_uint (out, self->state);
    s_write_text (self->peer, sizeof self->peer, out);
    s_write_text (self->service, sizeof self->service, out);
    s_write_text (self->zone, sizeof self->zone, out);
    s_write_text (self->version, sizeof self->version, out);
    msgpack_write_uint (out, self->directory_id);
    msgpack_write_bin (out, self->key, has_key ? sizeof self->key : 0);
    msgpack_write_bool (out, self->is_embedded);
    msgpack_write_bool (out, self->was_added);
    if (form == CLUSTER_WIRE_STORED && self->groups_unlisted > 0) {
        msgpack_write_uint (out, self->groups_unlisted);
        return;
    }
    if (form == CLUSTER_WIRE_STORED) {
        msgpack_write_nil (out);
        return;
    }
    msgpack_write_array (out, 6);
    msgpack_write_bool (out, self->is_up);
    msgpack_write_uint (out, self->memory_bytes);
    msgpack_write_uint (out, self->memory_bytes_max);
    msgpack_write_bool (out, self->is_disk_full);
    msgpack_write_uint (out, self->groups_unlisted);
    msgpack_write_uint (out, self->disk_free_bytes);
}

void cluster_wire_read_node (cluster_node_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 11);
    self->id = s_read_u32 (cursor);
    self->state = s_read_u32 (cursor);
    s_read_text (self->peer, sizeof self->peer, cursor);
    s_read_text (self->service, sizeof self->service, cursor);
    s_read_text (self->zone, sizeof self->zone, cursor);
    s_read_text (self->version, sizeof self->version, cursor);
    self->directory_id = msgpack_cursor_uint (cursor);
    msgpack_slice_t key = msgpack_cursor_bytes (cursor);
    if (key.bytes != 0 && key.bytes != sizeof self->key) {
        msgpack_cursor_fail (cursor);
        return;
    }
    memcpy (self->key, key.bytes ? key.data : s_no_key, sizeof self->key);
    self->is_embedded = msgpack_cursor_bool (cursor);
    self->was_added = msgpack_cursor_bool (cursor);
    self->groups_unlisted = 0;
    if (msgpack_cursor_kind (cursor) == MSGPACK_KIND_UINT) {
        self->groups_unlisted = s_read_u32 (cursor);
    } else if (!msgpack_cursor_take_nil (cursor)) {
        uint32_t unknown_observed = cluster_wire_enter (cursor, 5);
        self->is_up = msgpack_cursor_bool (cursor);
        self->memory_bytes = msgpack_cursor_uint (cursor);
        self->memory_bytes_max = msgpack_cursor_uint (cursor);
        self->is_disk_full = msgpack_cursor_bool (cursor);
        self->groups_unlisted = s_read_u32 (cursor);
        self->disk_free_bytes = unknown_observed > 0 ? msgpack_cursor_uint (cursor) : 0;
        cluster_wire_leave (cursor, unknown_observed - (unknown_observed > 0));
    }
    cluster_wire_leave (cursor, unknown);
}

static void s_write_observed_group (const cluster_group_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 6);
    msgpack_write_uint (out, self->leader);
    msgpack_write_bool (out, self->is_changing);
    s_write_ids (&self->next_voters, out);
    if (s_ids_equal (&self->healthy, &self->voters)) {
        msgpack_write_nil (out);
    } else {
        s_write_ids (&self->healthy, out);
    }
    msgpack_write_uint (out, self->bytes);
    msgpack_write_uint (out, self->load);
}

void cluster_wire_write_group (const cluster_group_t *self, cluster_wire_form_t form,
                               dt_buffer_t *out)
{
    const bool has_lineage = self->founders != 0 || self->rivals.count > 0 || self->revival > 0;
    msgpack_write_array (out, has_lineage ? 8 : 7);
    msgpack_write_uint (out, self->id);
    msgpack_write_uint (out, self->config_index);
    s_write_ids (&self->voters, out);
    s_write_ids (&self->observers, out);
    msgpack_write_bool (out, self->is_tree);
    s_write_ids (&self->leftovers, out);
    if (form == CLUSTER_WIRE_STORED) {
        msgpack_write_nil (out);
    } else {
        s_write_observed_group (self, out);
    }
    if (has_lineage) {
        msgpack_write_array (out, self->revival > 0 ? 4 : 2);
        msgpack_write_uint (out, self->founders);
        s_write_ids (&self->rivals, out);
    }
    if (self->revival > 0) {
        msgpack_write_uint (out, self->revival);
        s_write_ids (&self->superseded, out);
    }
}

void cluster_wire_read_group (cluster_group_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 7);
    self->id = s_read_u32 (cursor);
    self->config_index = msgpack_cursor_uint (cursor);
    s_read_ids (&self->voters, cursor);
    s_read_ids (&self->observers, cursor);
    self->is_tree = msgpack_cursor_bool (cursor);
    s_read_ids (&self->leftovers, cursor);
    if (!msgpack_cursor_take_nil (cursor)) {
        uint32_t unknown_observed = cluster_wire_enter (cursor, 6);
        self->leader = s_read_u32 (cursor);
        self->is_changing = msgpack_cursor_bool (cursor);
        s_read_ids (&self->next_voters, cursor);
        if (msgpack_cursor_take_nil (cursor)) {
            self->healthy = self->voters;
        } else {
            s_read_ids (&self->healthy, cursor);
        }
        self->bytes = msgpack_cursor_uint (cursor);
        self->load = msgpack_cursor_uint (cursor);
        cluster_wire_leave (cursor, unknown_observed);
    }
    self->founders = 0;
    self->rivals = (cluster_ids_t){0};
    self->revival = 0;
    self->superseded = (cluster_ids_t){0};
    if (s_has_extra (cursor, &unknown)) {
        uint32_t unknown_lineage = cluster_wire_enter (cursor, 2);
        self->founders = msgpack_cursor_uint (cursor);
        s_read_ids (&self->rivals, cursor);
        if (unknown_lineage >= 2) {
            unknown_lineage -= 2;
            self->revival = msgpack_cursor_uint (cursor);
            s_read_ids (&self->superseded, cursor);
        }
        cluster_wire_leave (cursor, unknown_lineage);
    }
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_write_mount (const cluster_mount_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 3);
    msgpack_write_bin (out, self->path, self->path_bytes);
    msgpack_write_uint (out, self->parent);
    msgpack_write_uint (out, self->group);
}

void cluster_wire_read_mount (cluster_mount_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 3);
    msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    self->path = (char *) path.data;
    self->path_bytes = (uint32_t) path.bytes;
    self->parent = s_read_u32 (cursor);
    self->group = s_read_u32 (cursor);
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_write_rules (const cluster_access_t *self, bool with_content, dt_buffer_t *out)
{
    msgpack_write_array (out, 4);
    msgpack_write_uint (out, self->group);
    msgpack_write_uint (out, self->index);
    msgpack_write_bool (out, self->in_force);
    msgpack_write_bin (out, self->content.data, with_content ? (uint32_t) self->content.bytes : 0);
}

void cluster_wire_read_rules (cluster_access_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 4);
    self->group = s_read_u32 (cursor);
    self->index = msgpack_cursor_uint (cursor);
    self->in_force = msgpack_cursor_bool (cursor);
    msgpack_slice_t content = msgpack_cursor_bytes (cursor);
    self->content = (dt_buffer_t){.data = (uint8_t *) content.data, .bytes = content.bytes};
    if (self->group == 0 || self->index == 0 || content.bytes > CLUSTER_ACCESS_BYTES_MAX) {
        msgpack_cursor_fail (cursor);
    }
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_write_goal (const cluster_goal_t *self, dt_buffer_t *out)
{
    const cluster_subtree_t *subtree = &self->subtree;
    dt_assert (subtree->path_bytes <= sizeof subtree->path);
    msgpack_write_array (out, subtree->path_bytes > 0 ? 6 : 5);
    msgpack_write_uint (out, self->kind);
    msgpack_write_uint (out, self->flags);
    msgpack_write_uint (out, self->node);
    msgpack_write_uint (out, self->successor);
    msgpack_write_uint (out, self->replicas);
    if (subtree->path_bytes > 0) {
        msgpack_write_array (out, 4);
        msgpack_write_bin (out, subtree->path, subtree->path_bytes);
        msgpack_write_uint (out, subtree->source);
        msgpack_write_uint (out, subtree->target);
        msgpack_write_uint (out, subtree->holder);
    }
}

static void s_read_subtree (cluster_subtree_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 4);
    msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    if (path.bytes == 0 || path.bytes > sizeof self->path) {
        msgpack_cursor_fail (cursor);
        return;
    }
    memcpy (self->path, path.data, path.bytes);
    self->path_bytes = (uint32_t) path.bytes;
    self->source = s_read_u32 (cursor);
    self->target = s_read_u32 (cursor);
    self->holder = s_read_u32 (cursor);
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_read_goal (cluster_goal_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 5);
    self->kind = s_read_u32 (cursor);
    self->flags = s_read_u32 (cursor);
    self->node = s_read_u32 (cursor);
    self->successor = s_read_u32 (cursor);
    self->replicas = s_read_u32 (cursor);
    self->subtree = (cluster_subtree_t){0};
    if (self->kind == CLUSTER_PLAN_SUBTREE && s_has_extra (cursor, &unknown)) {
        s_read_subtree (&self->subtree, cursor);
    }
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_write_step (const cluster_step_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 5);
    msgpack_write_uint (out, self->kind);
    msgpack_write_uint (out, self->group);
    msgpack_write_uint (out, self->from);
    msgpack_write_uint (out, self->to);
    msgpack_write_uint (out, self->marks);
}

void cluster_wire_read_step (cluster_step_t *self, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 5);
    self->kind = s_read_u32 (cursor);
    self->group = s_read_u32 (cursor);
    self->from = s_read_u32 (cursor);
    self->to = s_read_u32 (cursor);
    self->marks = s_read_u32 (cursor);
    cluster_wire_leave (cursor, unknown);
}

void cluster_wire_write_plan (const cluster_plan_t *self, dt_buffer_t *out)
{
    dt_assert (self->steps_count <= CLUSTER_STEPS_MAX);
    msgpack_write_array (out, 12);
    msgpack_write_uint (out, self->id);
    msgpack_write_uint (out, self->token);
    cluster_wire_write_goal (&self->goal, out);
    msgpack_write_uint (out, self->state);
    msgpack_write_uint (out, self->steps_done);
    msgpack_write_uint (out, self->steps_total);
    msgpack_write_array (out, self->steps_count);
    for (uint32_t i = 0; i < self->steps_count; i++) {
        cluster_wire_write_step (&self->steps[i], out);
    }
    msgpack_write_uint (out, self->created_ms);
    msgpack_write_uint (out, self->ended_ms);
    s_write_text (self->asked_by, sizeof self->asked_by, out);
    s_write_text (self->message, sizeof self->message, out);
    msgpack_write_bool (out, self->has_failed);
}

void cluster_wire_read_plan (cluster_plan_t *self, msgpack_cursor_t *cursor)
{
    memset (self, 0, sizeof *self);
    uint32_t unknown = cluster_wire_enter (cursor, 12);
    self->id = msgpack_cursor_uint (cursor);
    self->token = msgpack_cursor_uint (cursor);
    cluster_wire_read_goal (&self->goal, cursor);
    self->state = s_read_u32 (cursor);
    self->steps_done = s_read_u32 (cursor);
    self->steps_total = s_read_u32 (cursor);
    uint32_t count = msgpack_cursor_array (cursor);
    if (count > CLUSTER_STEPS_MAX) {
        msgpack_cursor_fail (cursor);
        return;
    }
    self->steps_count = count;
    for (uint32_t i = 0; i < count; i++) {
        cluster_wire_read_step (&self->steps[i], cursor);
    }
    self->created_ms = msgpack_cursor_uint (cursor);
    self->ended_ms = msgpack_cursor_uint (cursor);
    s_read_text (self->asked_by, sizeof self->asked_by, cursor);
    s_read_text (self->message, sizeof self->message, cursor);
    self->has_failed = msgpack_cursor_bool (cursor);
    cluster_wire_leave (cursor, unknown);
}
