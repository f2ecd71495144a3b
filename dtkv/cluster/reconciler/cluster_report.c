#include "dtkv/cluster/reconciler/cluster_report.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_wire_parts.h"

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

static void s_id (msgpack_codec_t codec, uint32_t *id)
{
    msgpack_codec_u32 (codec, id);
    msgpack_codec_require (codec, *id != 0);
}

static void s_member (msgpack_codec_t codec, cluster_member_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 5, 0);
    s_id (codec, &self->id);
    msgpack_codec_u64 (codec, &self->directory_id);
    cluster_wire_key (codec, self->key);
    msgpack_codec_text (codec, self->peer, sizeof self->peer);
    msgpack_codec_text (codec, self->service, sizeof self->service);
    msgpack_codec_leave (codec, rest);
}

// A reader allocates the configuration once it knows the number of members.
static void s_config (msgpack_codec_t codec, cluster_config_t **self_p)
{
    cluster_config_t head = {0};
    cluster_config_t *self = codec.in ? &head : *self_p;
    uint32_t rest = msgpack_codec_enter (codec, 5, self->revival > 0);
    msgpack_codec_u64 (codec, &self->index);
    cluster_wire_unordered_ids (codec, &self->voters);
    cluster_wire_unordered_ids (codec, &self->observers);
    cluster_wire_unordered_ids (codec, &self->next_voters);
    msgpack_codec_require (codec, self->voters.count > 0);
    msgpack_codec_count (codec, &self->count, CLUSTER_MEMBERS_MAX);
    if (codec.in) {
        self = *self_p = cluster_config_new (head.count);
        *self = head;
    }
    for (uint32_t i = 0; i < self->count; i++) {
        s_member (codec, &self->members[i]);
    }
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_u64 (codec, &self->revival);
    }
    msgpack_codec_leave (codec, rest);
}

void cluster_report_mount (msgpack_codec_t codec, msgpack_slice_t *path, uint32_t *group)
{
    const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
    msgpack_codec_bin (codec, path);
    s_id (codec, group);
    msgpack_codec_leave (codec, rest);
}

// A mount point for group 0 only sends clients back to the root, so it is never listed. A second one
// shows that the first is not alone.
void cluster_report_write_mounts (const dtkv_mounts_t *mounts, dt_buffer_t *out)
{
    enum { ALL_MAX = 1024, BYTES_MAX = 512 * 1024, GROUPS_MAX = 10000, SHORT_BYTES = 128 };
    const bool lists_all = mounts->count <= ALL_MAX && mounts->path_bytes <= BYTES_MAX;
    dt_buffer_t items = {0};
    uint32_t count = 0;
    size_t at = dtkv_mounts_after_group (mounts, 0);
    for (uint32_t groups = 0; at < mounts->count && groups < GROUPS_MAX; groups++) {
        const dtkv_mount_t *mount = dt_ranked_at (&mounts->by_group, at);
        const size_t end = dtkv_mounts_after_group (mounts, mount->group);
        for (size_t i = at; i < end && (lists_all || i < at + 2); i++) {
            mount = dt_ranked_at (&mounts->by_group, i);
            if (items.bytes < BYTES_MAX || mount->path_bytes <= SHORT_BYTES) {
                msgpack_slice_t path = {mount->path, mount->path_bytes};
                cluster_report_mount (msgpack_writing (&items), &path, &(uint32_t){mount->group});
                count++;
            }
        }
        at = end;
    }
    if (count > 0) {
        msgpack_write_array (out, count);
        dt_buffer_append (out, items.data, items.bytes);
    }
    dt_buffer_deinit (&items);
}

// A reader checks the mount points, and keeps them as they came.
static void s_mounts (msgpack_codec_t codec, dt_buffer_t *mounts)
{
    if (codec.out) {
        dt_buffer_append (codec.out, mounts->data, mounts->bytes);
        return;
    }
    const uint8_t *start = codec.in->place;
    for (uint32_t left = msgpack_cursor_array (codec.in); left > 0 && codec.in->rc == 0; left--) {
        cluster_report_mount (codec, &(msgpack_slice_t){0}, &(uint32_t){0});
    }
    if (codec.in->rc == 0) {
        dt_buffer_append (mounts, start, (size_t) (codec.in->place - start));
    }
}

static void s_replica (msgpack_codec_t codec, cluster_replica_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 14, self->overhead_bytes > 0);
    s_id (codec, &self->group);
    msgpack_codec_u32 (codec, &self->state);
    msgpack_codec_u64 (codec, &self->term);
    msgpack_codec_u32 (codec, &self->leader);
    msgpack_codec_bool (codec, &self->is_changing);
    msgpack_codec_bool (codec, &self->is_current);
    msgpack_codec_bool (codec, &self->is_tree);
    cluster_wire_unordered_ids (codec, &self->healthy);
    msgpack_codec_u64 (codec, &self->bytes);
    msgpack_codec_u64 (codec, &self->load);
    if (!msgpack_codec_nil (codec, !self->config)) {
        s_config (codec, &self->config);
    }
    if (!msgpack_codec_nil (codec, self->mounts.bytes == 0)) {
        s_mounts (codec, &self->mounts);
    }
    msgpack_codec_bool (codec, &self->is_hidden);
    msgpack_codec_u64 (codec, &self->founders);
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_u64 (codec, &self->overhead_bytes);
    }
    msgpack_codec_leave (codec, rest);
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
            cluster_replica_t sent = *replica;
            if (is_introduction) {
                sent.mounts.bytes = 0;
                sent.is_current = false; // Its mount points would count.
            }
            s_replica (msgpack_writing (&replicas), &sent);
            count++;
        }
    }
    msgpack_write_array (out, 5);
    // Changes cannot follow an introduction, because it is not complete.
    msgpack_write_uint (out, is_introduction ? 0 : self->boot_id);
    msgpack_write_uint (out, since);
    msgpack_write_uint (out, self->sequence);
    cluster_wire_node (msgpack_writing (out), (void *) &self->node, CLUSTER_WIRE_OBSERVED);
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

static void s_read_replica (cluster_report_t *report, msgpack_codec_t codec)
{
    cluster_replica_t replica = {.is_dirty = true};
    s_replica (codec, &replica);
    if (report->count == 0 || replica.group > report->replicas[report->count - 1].group) {
        *cluster_report_put (report, replica.group) = replica;
    } else {
        s_free_replica (&replica);
        msgpack_cursor_fail (codec.in);
    }
}

static int s_read (cluster_report_t *self, const void *data, size_t bytes, bool is_introduction)
{
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    const uint32_t rest = msgpack_codec_enter (codec, 5, 0);
    cluster_report_t news = {.boot_id = msgpack_cursor_uint (codec.in)};
    uint64_t since = msgpack_cursor_uint (codec.in);
    news.sequence = msgpack_cursor_uint (codec.in);
    cluster_wire_node (codec, &news.node, CLUSTER_WIRE_OBSERVED);
    uint32_t count = msgpack_cursor_array (codec.in);
    // With the boot id of a trusted node, a stranger's replicas would become the base for that
    // node's next changes, and would then count as its own.
    if (is_introduction && (count > INTRODUCED_REPLICAS_MAX || news.boot_id != 0)) {
        return DT_ERR_MALFORMED;
    }
    for (uint32_t left = count; left > 0 && codec.in->rc == 0; left--) {
        s_read_replica (&news, codec);
    }
    bool follows = since == 0 || (news.boot_id == self->boot_id && since == self->sequence);
    if (msgpack_codec_finish (codec, rest) != 0 || !follows || news.node.id == 0) {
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
