#include "dtkv/reconciler/cluster_report.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/cluster_wire_parts.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

enum { INTRODUCED_REPLICAS_MAX = 64 };

static void s_free_replica (cluster_replica_t *replica)
{
    free (replica->config);
    dt_buffer_deinit (&replica->mounts);
}

void cluster_report_deinit (cluster_report_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        s_free_replica (&self->replicas[i]);
    }
    free (self->replicas);
    *self = (cluster_report_t){0};
}

// The number of replicas that come before the group.
static size_t s_place (const cluster_report_t *self, uint32_t group)
{
    size_t low = 0, high = self->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (self->replicas[middle].group < group) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

cluster_replica_t *cluster_report_find (const cluster_report_t *self, uint32_t group)
{
    size_t at = s_place (self, group);
    return at < self->count && self->replicas[at].group == group ? &self->replicas[at] : NULL;
}

cluster_replica_t *cluster_report_put (cluster_report_t *self, uint32_t group)
{
    cluster_replica_t *replica = cluster_report_find (self, group);
    if (replica) {
        return replica;
    }
    if ((self->count & (self->count - 1)) == 0) {
        size_t room = self->count ? 2 * self->count : 1;
        self->replicas = dt_realloc (self->replicas, room * sizeof *replica);
    }
    size_t at = s_place (self, group);
    replica = &self->replicas[at];
    memmove (replica + 1, replica, (self->count++ - at) * sizeof *replica);
    *replica = (cluster_replica_t){.group = group, .is_dirty = true};
    return replica;
}

cluster_config_t *cluster_config_new (uint32_t count)
{
    dt_assert (count <= CLUSTER_MEMBERS_MAX);
    cluster_config_t *self = dt_zalloc (1, sizeof *self + count * sizeof *self->members);
    self->count = count;
    return self;
}

const cluster_member_t *cluster_config_member (const cluster_config_t *self, uint32_t node_id)
{
    for (uint32_t i = 0; self && i < self->count; i++) {
        if (self->members[i].id == node_id) {
            return &self->members[i];
        }
    }
    return NULL;
}

static void s_write_config (const cluster_config_t *config, dt_buffer_t *out)
{
    static const uint8_t no_key[CLUSTER_KEY_BYTES];
    msgpack_write_array (out, config->revival > 0 ? 6 : 5);
    msgpack_write_uint (out, config->index);
    protocol_ids_write (out, config->voters.ids, config->voters.count);
    protocol_ids_write (out, config->observers.ids, config->observers.count);
    protocol_ids_write (out, config->next_voters.ids, config->next_voters.count);
    msgpack_write_array (out, config->count);
    for (uint32_t i = 0; i < config->count; i++) {
        const cluster_member_t *member = &config->members[i];
        bool has_key = memcmp (member->key, no_key, sizeof no_key) != 0;
        msgpack_write_array (out, 5);
        msgpack_write_uint (out, member->id);
        msgpack_write_uint (out, member->directory_id);
        msgpack_write_bin (out, member->key, has_key ? sizeof member->key : 0);
        msgpack_write_text (out, member->peer);
        msgpack_write_text (out, member->service);
    }
    if (config->revival > 0) {
        msgpack_write_uint (out, config->revival);
    }
}

static void s_write_replica (const cluster_replica_t *replica, bool with_mounts, dt_buffer_t *out)
{
    msgpack_write_array (out, 14);
    msgpack_write_uint (out, replica->group);
    msgpack_write_uint (out, replica->state);
    msgpack_write_uint (out, replica->term);
    msgpack_write_uint (out, replica->leader);
    msgpack_write_bool (out, replica->is_changing);
    msgpack_write_bool (out, replica->is_current && with_mounts);
    msgpack_write_bool (out, replica->is_tree);
    protocol_ids_write (out, replica->healthy.ids, replica->healthy.count);
    msgpack_write_uint (out, replica->bytes);
    msgpack_write_uint (out, replica->load);
    if (replica->config) {
        s_write_config (replica->config, out);
    } else {
        msgpack_write_nil (out);
    }
    if (with_mounts && replica->mounts.bytes > 0) {
        dt_buffer_append (out, replica->mounts.data, replica->mounts.bytes);
    } else {
        msgpack_write_nil (out);
    }
    msgpack_write_bool (out, replica->is_hidden);
    msgpack_write_uint (out, replica->founders);
}

static void s_write (const cluster_report_t *self, uint64_t since, bool is_introduction,
                     dt_buffer_t *out)
{
    dt_buffer_t replicas = {0};
    uint32_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        const cluster_replica_t *replica = &self->replicas[i];
        bool is_wanted = is_introduction ? replica->state == CLUSTER_REPLICA_RUNNING &&
                                               count < INTRODUCED_REPLICAS_MAX
                                         : since == 0 || replica->changed > since;
        if (is_wanted) {
            s_write_replica (replica, !is_introduction, &replicas);
            count++;
        }
    }
    msgpack_write_array (out, 5);
    // Changes cannot follow an introduction, because it is not complete.
    msgpack_write_uint (out, is_introduction ? 0 : self->boot_id);
    msgpack_write_uint (out, since);
    msgpack_write_uint (out, self->sequence);
    cluster_wire_write_node (&self->node, CLUSTER_WIRE_OBSERVED, out);
    msgpack_write_array (out, count);
    dt_buffer_append (out, replicas.data, replicas.bytes);
    dt_buffer_deinit (&replicas);
}

void cluster_report_write (const cluster_report_t *self, uint64_t since, dt_buffer_t *out)
{
    s_write (self, since, false, out);
}

void cluster_report_write_introduction (const cluster_report_t *self, dt_buffer_t *out)
{
    s_write (self, 0, true, out);
}

static uint32_t s_read_id (msgpack_cursor_t *cursor)
{
    uint32_t id = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    if (id == 0) {
        msgpack_cursor_fail (cursor);
    }
    return id;
}

static void s_read_ids (cluster_ids_t *ids, msgpack_cursor_t *cursor)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        if (!cluster_ids_add (ids, s_read_id (cursor))) {
            msgpack_cursor_fail (cursor);
        }
    }
}

static void s_read_member (cluster_member_t *member, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 5);
    member->id = s_read_id (cursor);
    member->directory_id = msgpack_cursor_uint (cursor);
    msgpack_slice_t key = msgpack_cursor_bytes (cursor);
    if (key.bytes == sizeof member->key) {
        memcpy (member->key, key.data, key.bytes);
    } else if (key.bytes != 0) {
        msgpack_cursor_fail (cursor);
    }
    protocol_text_read (cursor, member->peer, sizeof member->peer);
    protocol_text_read (cursor, member->service, sizeof member->service);
    cluster_wire_leave (cursor, unknown);
}

static cluster_config_t *s_read_config (msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 5);
    cluster_config_t head = {.index = msgpack_cursor_uint (cursor)};
    s_read_ids (&head.voters, cursor);
    s_read_ids (&head.observers, cursor);
    s_read_ids (&head.next_voters, cursor);
    head.count = msgpack_cursor_array (cursor);
    if (head.count > CLUSTER_MEMBERS_MAX || head.voters.count == 0) {
        msgpack_cursor_fail (cursor);
        return NULL;
    }
    cluster_config_t *config = cluster_config_new (head.count);
    *config = head;
    for (uint32_t i = 0; i < config->count; i++) {
        s_read_member (&config->members[i], cursor);
    }
    if (unknown > 0) {
        unknown--;
        config->revival = msgpack_cursor_uint (cursor);
    }
    cluster_wire_leave (cursor, unknown);
    return config;
}

// The mount points are checked here and kept as they came.
static void s_read_mounts (dt_buffer_t *mounts, msgpack_cursor_t *cursor)
{
    const uint8_t *start = cursor->place;
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        uint32_t unknown = cluster_wire_enter (cursor, 2);
        (void) msgpack_cursor_bytes (cursor);
        (void) s_read_id (cursor);
        cluster_wire_leave (cursor, unknown);
    }
    if (cursor->rc == 0) {
        dt_buffer_append (mounts, start, (size_t) (cursor->place - start));
    }
}

static void s_read_replica (cluster_report_t *report, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 14);
    uint32_t group = s_read_id (cursor);
    if (report->count > 0 && group <= report->replicas[report->count - 1].group) {
        msgpack_cursor_fail (cursor);
        return;
    }
    cluster_replica_t *replica = cluster_report_put (report, group);
    replica->state = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    replica->term = msgpack_cursor_uint (cursor);
    replica->leader = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    replica->is_changing = msgpack_cursor_bool (cursor);
    replica->is_current = msgpack_cursor_bool (cursor);
    replica->is_tree = msgpack_cursor_bool (cursor);
    s_read_ids (&replica->healthy, cursor);
    replica->bytes = msgpack_cursor_uint (cursor);
    replica->load = msgpack_cursor_uint (cursor);
    replica->config = msgpack_cursor_take_nil (cursor) ? NULL : s_read_config (cursor);
    if (!msgpack_cursor_take_nil (cursor)) {
        s_read_mounts (&replica->mounts, cursor);
    }
    replica->is_hidden = msgpack_cursor_bool (cursor);
    replica->founders = msgpack_cursor_uint (cursor);
    cluster_wire_leave (cursor, unknown);
}

static int s_read (cluster_report_t *self, const void *data, size_t bytes, bool is_introduction)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 5);
    cluster_report_t news = {.boot_id = msgpack_cursor_uint (&cursor)};
    uint64_t since = msgpack_cursor_uint (&cursor);
    news.sequence = msgpack_cursor_uint (&cursor);
    cluster_wire_read_node (&news.node, &cursor);
    uint32_t count = msgpack_cursor_array (&cursor);
    // With the boot id of a trusted node, a stranger's replicas would become the base for that
    // node's next changes, and would then count as its own.
    if (is_introduction && (count > INTRODUCED_REPLICAS_MAX || news.boot_id != 0)) {
        return DT_ERR_MALFORMED;
    }
    for (uint32_t left = count; left > 0 && cursor.rc == 0; left--) {
        s_read_replica (&news, &cursor);
    }
    cluster_wire_leave (&cursor, unknown);
    bool follows = since == 0 || (news.boot_id == self->boot_id && since == self->sequence);
    if (!msgpack_cursor_finished (&cursor) || !follows || news.node.id == 0) {
        cluster_report_deinit (&news);
        return DT_ERR_MALFORMED;
    }
    if (since == 0) {
        cluster_report_deinit (self);
        *self = news;
        return 0;
    }
    self->sequence = news.sequence;
    self->node = news.node;
    for (size_t i = 0; i < news.count; i++) {
        cluster_replica_t *replica = cluster_report_put (self, news.replicas[i].group);
        s_free_replica (replica);
        *replica = news.replicas[i];
    }
    free (news.replicas);
    return 0;
}

int cluster_report_read (cluster_report_t *self, const void *data, size_t bytes)
{
    return s_read (self, data, bytes, false);
}

int cluster_report_read_introduction (cluster_report_t *self, const void *data, size_t bytes)
{
    return s_read (self, data, bytes, true);
}
