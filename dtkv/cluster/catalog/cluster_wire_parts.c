#include "dtkv/cluster/catalog/cluster_wire_parts.h"

#include <string.h>

void cluster_wire_key (msgpack_codec_t codec, uint8_t key[CLUSTER_KEY_BYTES])
{
    static const uint8_t none[CLUSTER_KEY_BYTES];
    msgpack_slice_t slice = {key, memcmp (key, none, sizeof none) != 0 ? sizeof none : 0};
    msgpack_codec_bin (codec, &slice);
    msgpack_codec_require (codec, slice.bytes == 0 || slice.bytes == sizeof none);
    if (codec.in) {
        memcpy (key, slice.bytes == sizeof none ? slice.data : none, sizeof none);
    }
}

void cluster_wire_unordered_ids (msgpack_codec_t codec, cluster_ids_t *ids)
{
    if (codec.out) {
        msgpack_codec_u32s (codec, ids->ids, &ids->count, CLUSTER_MEMBERS_MAX);
        return;
    }
    for (uint32_t left = msgpack_cursor_array (codec.in); left > 0 && codec.in->rc == 0; left--) {
        const uint32_t id = (uint32_t) msgpack_cursor_uint_max (codec.in, UINT32_MAX);
        msgpack_codec_require (codec, id != 0 && cluster_ids_add (ids, id));
    }
}

static void s_ids (msgpack_codec_t codec, cluster_ids_t *ids)
{
    if (codec.in) {
        *ids = (cluster_ids_t){0};
    }
    msgpack_codec_u32s (codec, ids->ids, &ids->count, CLUSTER_MEMBERS_MAX);
    for (uint32_t i = 0; codec.in && i < ids->count; i++) {
        msgpack_codec_require (codec, ids->ids[i] > (i > 0 ? ids->ids[i - 1] : 0));
    }
}

// Whether an optional array comes next. If so, `*rest` no longer counts it.
static bool s_has_array (msgpack_codec_t codec, uint32_t *rest)
{
    return msgpack_codec_is_next (codec, MSGPACK_KIND_ARRAY, true) && msgpack_codec_take (rest, 1);
}

static void s_step (msgpack_codec_t codec, cluster_step_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 5, 0);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u32 (codec, &self->from);
    msgpack_codec_u32 (codec, &self->to);
    msgpack_codec_u32 (codec, &self->marks);
    msgpack_codec_leave (codec, rest);
}

static void s_settings (msgpack_codec_t codec, cluster_settings_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 3, 0);
    msgpack_codec_bool (codec, &self->balances);
    msgpack_codec_u32 (codec, &self->moves_max);
    msgpack_codec_text (codec, self->leader_zone, sizeof self->leader_zone);
    msgpack_codec_leave (codec, rest);
}

static void s_backup (msgpack_codec_t codec, cluster_backup_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
    msgpack_codec_u64 (codec, &self->taken_ms);
    msgpack_codec_u32 (codec, &self->node);
    msgpack_codec_leave (codec, rest);
}

static void s_orphans (msgpack_codec_t codec, cluster_orphans_t *self)
{
    msgpack_codec_count (codec, &self->count, CLUSTER_ORPHANS_MAX);
    for (uint32_t i = 0; i < self->count; i++) {
        const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
        msgpack_codec_u32 (codec, &self->items[i].group);
        msgpack_codec_u32 (codec, &self->items[i].node);
        msgpack_codec_leave (codec, rest);
    }
}

void cluster_wire_head (msgpack_codec_t codec, void *item, cluster_wire_form_t form)
{
    cluster_catalog_t *self = item;
    if (codec.in) {
        self->abandoned = (cluster_abandoned_t){0};
        self->orphans = (cluster_orphans_t){0};
    }
    const uint32_t lists = self->orphans.count > 0 ? 2 : self->abandoned.count > 0;
    uint32_t rest = msgpack_codec_enter (codec, 11, lists);
    msgpack_codec_u64 (codec, &self->cluster_id);
    msgpack_codec_u32 (codec, &self->generation);
    msgpack_codec_u64 (codec, &self->version);
    msgpack_codec_u64 (codec, &self->created_ms);
    msgpack_codec_u32 (codec, &self->first_group);
    msgpack_codec_u32 (codec, &self->rules_group);
    cluster_wire_group (codec, &self->group, form);
    s_settings (codec, &self->settings);
    s_backup (codec, &self->backup);
    s_step (codec, &self->tending);
    msgpack_codec_u64 (codec, &self->founding_id);
    if (s_has_array (codec, &rest)) {
        msgpack_codec_u32s (codec, self->abandoned.groups, &self->abandoned.count,
                            CLUSTER_ABANDONED_MAX);
    }
    if (s_has_array (codec, &rest)) {
        s_orphans (codec, &self->orphans);
    }
    msgpack_codec_leave (codec, rest);
}

static void s_observed_node (msgpack_codec_t codec, cluster_node_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 5, self->sickness[0] ? 2 : 1);
    msgpack_codec_bool (codec, &self->is_up);
    msgpack_codec_u64 (codec, &self->memory_bytes);
    msgpack_codec_u64 (codec, &self->memory_bytes_max);
    msgpack_codec_bool (codec, &self->is_disk_full);
    msgpack_codec_u32 (codec, &self->groups_unlisted);
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_u64 (codec, &self->disk_free_bytes);
    } else {
        self->disk_free_bytes = 0;
    }
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_text (codec, self->sickness, sizeof self->sickness);
    } else if (self->sickness[0]) { // Only a reader gets here.
        memset (self->sickness, 0, sizeof self->sickness);
    }
    msgpack_codec_leave (codec, rest);
}

void cluster_wire_node (msgpack_codec_t codec, void *item, cluster_wire_form_t form)
{
    cluster_node_t *self = item;
    const bool is_stored = form != CLUSTER_WIRE_OBSERVED;
    const uint32_t rest = msgpack_codec_enter (codec, 11, 0);
    msgpack_codec_u32 (codec, &self->id);
    msgpack_codec_u32 (codec, &self->state);
    msgpack_codec_text (codec, self->peer, sizeof self->peer);
    msgpack_codec_text (codec, self->service, sizeof self->service);
    msgpack_codec_text (codec, self->zone, sizeof self->zone);
    msgpack_codec_text (codec, self->version, sizeof self->version);
    msgpack_codec_u64 (codec, &self->directory_id);
    cluster_wire_key (codec, self->key);
    msgpack_codec_bool (codec, &self->is_embedded);
    msgpack_codec_bool (codec, &self->was_added);
    if (msgpack_codec_is_next (codec, MSGPACK_KIND_UINT, is_stored && self->groups_unlisted > 0)) {
        msgpack_codec_u32 (codec, &self->groups_unlisted);
    } else if (!msgpack_codec_nil (codec, is_stored)) {
        s_observed_node (codec, self);
    } else if (codec.in) {
        self->groups_unlisted = 0;
    }
    msgpack_codec_leave (codec, rest);
}

static void s_observed_group (msgpack_codec_t codec, cluster_group_t *self)
{
    const bool is_healthy =
        self->healthy.count == self->voters.count &&
        memcmp (self->healthy.ids, self->voters.ids, self->voters.count * sizeof (uint32_t)) == 0;
    const uint32_t rest = msgpack_codec_enter (codec, 6, 0);
    msgpack_codec_u32 (codec, &self->leader);
    msgpack_codec_bool (codec, &self->is_changing);
    s_ids (codec, &self->next_voters);
    if (!msgpack_codec_nil (codec, is_healthy)) {
        s_ids (codec, &self->healthy);
    } else if (codec.in) {
        self->healthy = self->voters;
    }
    msgpack_codec_u64 (codec, &self->bytes);
    msgpack_codec_u64 (codec, &self->load);
    msgpack_codec_leave (codec, rest);
}

static void s_lineage (msgpack_codec_t codec, cluster_group_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 2, self->revival > 0 ? 2 : 0);
    msgpack_codec_u64 (codec, &self->founders);
    s_ids (codec, &self->rivals);
    if (msgpack_codec_take (&rest, 2)) {
        msgpack_codec_u64 (codec, &self->revival);
        s_ids (codec, &self->superseded);
    }
    msgpack_codec_leave (codec, rest);
}

void cluster_wire_group (msgpack_codec_t codec, void *item, cluster_wire_form_t form)
{
    cluster_group_t *self = item;
    if (codec.in) {
        self->founders = self->revival = 0;
        self->rivals = self->superseded = (cluster_ids_t){0};
    }
    const bool has_lineage = self->founders != 0 || self->rivals.count > 0 || self->revival > 0;
    uint32_t rest = msgpack_codec_enter (codec, 7, has_lineage);
    msgpack_codec_u32 (codec, &self->id);
    msgpack_codec_u64 (codec, &self->config_index);
    s_ids (codec, &self->voters);
    s_ids (codec, &self->observers);
    msgpack_codec_bool (codec, &self->is_tree);
    s_ids (codec, &self->leftovers);
    if (!msgpack_codec_nil (codec, form != CLUSTER_WIRE_OBSERVED)) {
        s_observed_group (codec, self);
    }
    if (s_has_array (codec, &rest)) {
        s_lineage (codec, self);
    }
    msgpack_codec_leave (codec, rest);
}

void cluster_wire_mount (msgpack_codec_t codec, void *item, cluster_wire_form_t form)
{
    (void) form;
    cluster_mount_t *self = item;
    msgpack_slice_t path = {(const uint8_t *) self->path, self->path_bytes};
    const uint32_t rest = msgpack_codec_enter (codec, 3, 0);
    msgpack_codec_bin (codec, &path);
    msgpack_codec_u32 (codec, &self->parent);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_leave (codec, rest);
    if (codec.in) {
        self->path = (char *) path.data;
        self->path_bytes = (uint32_t) path.bytes;
    }
}

void cluster_wire_rules (msgpack_codec_t codec, void *item, cluster_wire_form_t form)
{
    cluster_access_t *self = item;
    msgpack_slice_t content = {self->content.data,
                               form == CLUSTER_WIRE_PRIVATE ? self->content.bytes : 0};
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u64 (codec, &self->index);
    msgpack_codec_bool (codec, &self->in_force);
    msgpack_codec_bin (codec, &content);
    msgpack_codec_require (codec, self->group != 0 && self->index != 0 &&
                                      content.bytes <= CLUSTER_ACCESS_BYTES_MAX);
    msgpack_codec_leave (codec, rest);
    if (codec.in) {
        self->content = (dt_buffer_t){.data = (uint8_t *) content.data, .bytes = content.bytes};
    }
}

static void s_subtree (msgpack_codec_t codec, cluster_subtree_t *self)
{
    dt_assert (self->path_bytes <= sizeof self->path);
    msgpack_slice_t path = {(const uint8_t *) self->path, self->path_bytes};
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_bin (codec, &path);
    msgpack_codec_require (codec, path.bytes > 0 && path.bytes <= sizeof self->path);
    msgpack_codec_u32 (codec, &self->source);
    msgpack_codec_u32 (codec, &self->target);
    msgpack_codec_u32 (codec, &self->holder);
    msgpack_codec_leave (codec, rest);
    if (codec.in && codec.in->rc == 0) {
        memcpy (self->path, path.data, path.bytes);
        self->path_bytes = (uint32_t) path.bytes;
    }
}

static void s_goal (msgpack_codec_t codec, cluster_goal_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 5, self->subtree.path_bytes > 0);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u32 (codec, &self->flags);
    msgpack_codec_u32 (codec, &self->node);
    msgpack_codec_u32 (codec, &self->successor);
    msgpack_codec_u32 (codec, &self->replicas);
    if ((codec.out || self->kind == CLUSTER_PLAN_SUBTREE) && s_has_array (codec, &rest)) {
        s_subtree (codec, &self->subtree);
    }
    msgpack_codec_leave (codec, rest);
}

void cluster_wire_plan (msgpack_codec_t codec, void *item, cluster_wire_form_t form)
{
    (void) form;
    cluster_plan_t *self = item;
    if (codec.in) {
        memset (self, 0, sizeof *self);
    }
    const uint32_t rest = msgpack_codec_enter (codec, 12, 0);
    msgpack_codec_u64 (codec, &self->id);
    msgpack_codec_u64 (codec, &self->token);
    s_goal (codec, &self->goal);
    msgpack_codec_u32 (codec, &self->state);
    msgpack_codec_u32 (codec, &self->steps_done);
    msgpack_codec_u32 (codec, &self->steps_total);
    msgpack_codec_count (codec, &self->steps_count, CLUSTER_STEPS_MAX);
    for (uint32_t i = 0; i < self->steps_count; i++) {
        s_step (codec, &self->steps[i]);
    }
    msgpack_codec_u64 (codec, &self->created_ms);
    msgpack_codec_u64 (codec, &self->ended_ms);
    msgpack_codec_text (codec, self->asked_by, sizeof self->asked_by);
    msgpack_codec_text (codec, self->message, sizeof self->message);
    msgpack_codec_bool (codec, &self->has_failed);
    msgpack_codec_leave (codec, rest);
}

void cluster_wire_write_goal (const cluster_goal_t *self, dt_buffer_t *out)
{
    s_goal (msgpack_writing (out), (cluster_goal_t *) self);
}

void cluster_wire_read_goal (cluster_goal_t *self, msgpack_cursor_t *cursor)
{
    *self = (cluster_goal_t){0};
    s_goal ((msgpack_codec_t){.in = cursor}, self);
}

void cluster_wire_write_step (const cluster_step_t *self, dt_buffer_t *out)
{
    s_step (msgpack_writing (out), (cluster_step_t *) self);
}

void cluster_wire_read_step (cluster_step_t *self, msgpack_cursor_t *cursor)
{
    s_step ((msgpack_codec_t){.in = cursor}, self);
}

void cluster_wire_write_plan (const cluster_plan_t *self, dt_buffer_t *out)
{
    cluster_wire_plan (msgpack_writing (out), (cluster_plan_t *) self, CLUSTER_WIRE_STORED);
}

void cluster_wire_read_plan (cluster_plan_t *self, msgpack_cursor_t *cursor)
{
    cluster_wire_plan ((msgpack_codec_t){.in = cursor}, self, CLUSTER_WIRE_STORED);
}
