#include "dtkv/cluster/reconciler/reconciler_step_config.h"

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cluster/catalog/cluster_wire_parts.h"
#include "transport/protocol/protocol_admin.h"

enum { SKIP_DEPTH = 6 };

static bool s_is (msgpack_slice_t text, const char *name)
{
    return text.bytes == strlen (name) && memcmp (text.data, name, text.bytes) == 0;
}

static uint32_t s_read_id (msgpack_cursor_t *cursor)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

static void s_read_member (reconciler_member_t *member, msgpack_cursor_t *cursor)
{
    for (uint32_t left = msgpack_cursor_map (cursor); left > 0 && cursor->rc == 0; left--) {
        msgpack_slice_t name = msgpack_cursor_bytes (cursor);
        if (s_is (name, "id")) {
            member->id = s_read_id (cursor);
        } else if (s_is (name, "succeeds")) {
            member->succeeds = s_read_id (cursor);
        } else if (s_is (name, "peer")) {
            protocol_text_read (cursor, member->peer, sizeof member->peer);
        } else if (s_is (name, "service")) {
            protocol_text_read (cursor, member->service, sizeof member->service);
        } else if (s_is (name, "active")) {
            member->is_active = msgpack_cursor_bool (cursor);
        } else if (s_is (name, "repairing")) {
            member->is_repairing = msgpack_cursor_bool (cursor);
        } else if (s_is (name, "disk_full")) {
            member->is_disk_full = msgpack_cursor_bool (cursor);
        } else if (s_is (name, "lacks_memory")) {
            member->lacks_memory = msgpack_cursor_bool (cursor);
        } else if (s_is (name, "state")) {
            msgpack_slice_t state = msgpack_cursor_bytes (cursor);
            member->receives_snapshot = s_is (state, "snapshot");
            member->is_damaged = s_is (state, "outdated") || s_is (state, "differs");
        } else if (s_is (name, "match")) {
            member->match = msgpack_cursor_uint (cursor);
        } else if (s_is (name, "applied")) {
            member->applied = msgpack_cursor_uint (cursor);
        } else {
            msgpack_cursor_skip (cursor, SKIP_DEPTH);
        }
    }
}

static void s_read_members (reconciler_config_t *self, msgpack_cursor_t *cursor)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        if (self->members_count == CLUSTER_MEMBERS_MAX) {
            msgpack_cursor_fail (cursor);
        } else {
            s_read_member (&self->members[self->members_count++], cursor);
        }
    }
}

static void s_read_settings (reconciler_config_t *self, msgpack_cursor_t *cursor)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        uint32_t elements = msgpack_cursor_array (cursor);
        if (elements >= 3) {
            bool is_machine = s_is (msgpack_cursor_bytes (cursor), "machine");
            uint64_t value = msgpack_cursor_uint (cursor);
            if (msgpack_cursor_bool (cursor) && is_machine) {
                self->machine = value;
            }
            elements -= 3;
        }
        msgpack_codec_skip ((msgpack_codec_t){.in = cursor}, elements, SKIP_DEPTH);
    }
}

// Whether each of `ids` is described, and none of them is also among `others`.
static bool s_describes (const reconciler_config_t *self, const cluster_ids_t *ids,
                         const cluster_ids_t *others)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        if (!reconciler_config_member (self, ids->ids[i]) ||
            cluster_ids_has (others, ids->ids[i])) {
            return false;
        }
    }
    return true;
}

int reconciler_config_read (reconciler_config_t *self, const void *data, size_t bytes)
{
    memset (self, 0, sizeof *self);
    msgpack_cursor_t cursor;
    const msgpack_codec_t codec = msgpack_reading (&cursor, data, bytes);
    for (uint32_t left = msgpack_cursor_map (&cursor); left > 0 && cursor.rc == 0; left--) {
        msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        if (s_is (name, "index")) {
            self->index = msgpack_cursor_uint (&cursor);
        } else if (s_is (name, "term")) {
            self->term = msgpack_cursor_uint (&cursor);
        } else if (s_is (name, "leader")) {
            self->leader = s_read_id (&cursor);
        } else if (s_is (name, "joint")) {
            self->is_joint = msgpack_cursor_bool (&cursor);
        } else if (s_is (name, "auto_commit")) {
            self->commits_itself = msgpack_cursor_bool (&cursor);
        } else if (s_is (name, "voters")) {
            cluster_wire_unordered_ids (codec, &self->voters);
        } else if (s_is (name, "observers")) {
            cluster_wire_unordered_ids (codec, &self->observers);
        } else if (s_is (name, "members")) {
            s_read_members (self, &cursor);
        } else if (s_is (name, "settings")) {
            s_read_settings (self, &cursor);
        } else {
            msgpack_cursor_skip (&cursor, SKIP_DEPTH);
        }
    }
    bool is_valid = msgpack_cursor_finished (&cursor) && self->voters.count > 0 &&
                    s_describes (self, &self->voters, &self->observers) &&
                    s_describes (self, &self->observers, &self->voters);
    return is_valid ? 0 : DT_ERR_MALFORMED;
}

reconciler_member_t *reconciler_config_member (const reconciler_config_t *self, uint32_t id)
{
    for (uint32_t i = 0; i < self->members_count; i++) {
        if (self->members[i].id == id) {
            return (reconciler_member_t *) &self->members[i];
        }
    }
    return NULL;
}

// An address in the group's configuration may have been set by an operator, so it is kept.
static void s_write_places (const reconciler_config_t *self, const cluster_ids_t *ids,
                            const cluster_catalog_t *catalog, dt_buffer_t *body)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        const reconciler_member_t *member = reconciler_config_member (self, ids->ids[i]);
        const cluster_node_t *node = cluster_catalog_node (catalog, ids->ids[i]);
        if (member && member->peer[0]) {
            protocol_place_write (body, member->id, member->peer, member->service, 0);
        } else {
            protocol_place_write (body, ids->ids[i], node ? node->peer : "",
                                  node ? node->service : "", 0);
        }
    }
}

static void s_write_lists (const reconciler_config_t *self, const reconciler_lists_t *lists,
                           const cluster_catalog_t *catalog, dt_buffer_t *body)
{
    dt_assert (lists->voters.count > 0);
    protocol_ids_write (body, lists->voters.ids, lists->voters.count);
    protocol_ids_write (body, lists->observers.ids, lists->observers.count);
    msgpack_write_array (body, lists->voters.count + lists->observers.count);
    s_write_places (self, &lists->voters, catalog, body);
    s_write_places (self, &lists->observers, catalog, body);
}

void reconciler_config_write_change (const reconciler_config_t *self,
                                     const reconciler_lists_t *lists,
                                     const cluster_catalog_t *catalog, dt_buffer_t *body)
{
    msgpack_write_array (body, 6);
    s_write_lists (self, lists, catalog, body);
    msgpack_write_uint (body, PROTOCOL_CHANGE_AUTO_COMMIT);
    msgpack_write_array (body, 0);
    msgpack_write_uint (body, self->index);
}

void reconciler_config_write_replica (const reconciler_config_t *self, uint32_t node_id,
                                      const cluster_catalog_t *catalog, dt_buffer_t *body)
{
    // A node that finds itself in the lists founds the group, and would vote with an empty log.
    reconciler_lists_t lists = {self->voters, self->observers};
    cluster_ids_remove (&lists.voters, node_id);
    cluster_ids_remove (&lists.observers, node_id);
    msgpack_write_array (body, 6);
    s_write_lists (self, &lists, catalog, body);
    msgpack_write_uint (body, PROTOCOL_GROUP_RETURN);
    group_settings_t settings = {0};
    if (self->machine != 0) {
        group_settings_give (&settings, GROUP_SETTING_MACHINE, self->machine);
    }
    protocol_settings_write (body, &settings);
    msgpack_write_uint (body, self->term);
}
