#include "tests/backup/fake_cluster.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "raft/core/raft_config.h"
#include "storage/snapshot/snapshot_file.h"
#include "transport/protocol/protocol_operation.h"

enum { PIECE_BYTES = 3001, SALT = 5 };

// --- writes --------------------------------------------------------------------------------------

// Apply [ path, argument ], where the argument is already packed.
static void s_apply (dtkv_store_t *store, uint16_t operation, const char *path,
                     const void *argument, size_t bytes)
{
    const uint8_t head[] = {bytes ? 0x92 : 0x91, 0xc4, (uint8_t) strlen (path)};
    dt_buffer_t body = {0};
    dt_buffer_t reply = {0};
    dtkv_outcome_t outcome;
    dt_buffer_append (&body, head, sizeof head);
    dt_buffer_append (&body, path, strlen (path));
    dt_buffer_append (&body, argument, bytes);
    const dt_entry_t entry = {.type = DT_ENTRY_COMMAND,
                              .index = dtkv_store_applied_index (store) + 1,
                              .term = 1,
                              .operation = operation,
                              .payload = body.data,
                              .payload_bytes = (uint32_t) body.bytes};
    int code = dtkv_store_apply (store, &entry, &reply, &outcome);
    dt_assert (code == 0 || code == 1);
    dt_buffer_deinit (&reply);
    dt_buffer_deinit (&body);
}

void fake_cluster_put (fake_cluster_t *self, uint32_t group, const char *path, size_t value_bytes)
{
    uint8_t *value = dt_zalloc (1, 5 + value_bytes);
    value[0] = 0xc6;
    for (int i = 0; i < 4; i++) {
        value[1 + i] = (uint8_t) (value_bytes >> (24 - 8 * i));
    }
    s_apply (self->stores[group], PROTOCOL_PUT, path, value, 5 + value_bytes);
    free (value);
}

void fake_cluster_mount (fake_cluster_t *self, uint32_t group, const char *path, uint32_t target)
{
    s_apply (self->stores[group], PROTOCOL_MOUNT, path, &(uint8_t){(uint8_t) target}, 1);
}

void fake_cluster_unmount (fake_cluster_t *self, uint32_t group, const char *path)
{
    s_apply (self->stores[group], PROTOCOL_UNMOUNT, path, NULL, 0);
}

void fake_cluster_reset (fake_cluster_t *self, uint32_t group)
{
    dtkv_store_destroy (&self->stores[group]);
    self->stores[group] = dtkv_store_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
    fake_cluster_put (self, group, "first", 1);
}

// --- snapshots -----------------------------------------------------------------------------------

static void s_write_header (fake_cluster_t *self, uint32_t group, snapshot_header_t *header)
{
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    dt_buffer_t members = {0};
    for (uint32_t node = 1; node <= FAKE_NODES; node++) {
        (void) raft_node_list_add (&config->voters, node);
        config->nodes[config->nodes_count++] = (raft_node_info_t){.id = node, .directory_id = node};
    }
    raft_config_encode (config, &members);
    *header = (snapshot_header_t){
        .identity = {FAKE_CLUSTER_ID, group, self->last_node},
        .meta = {.index = dtkv_store_applied_index (self->stores[group]),
                 .term = 1,
                 .config = members.data,
                 .config_bytes = (uint32_t) members.bytes},
        .salt = SALT,
    };
    dt_buffer_clear (&self->file);
    snapshot_header_encode (header, &self->file);
    dt_buffer_deinit (&members);
    free (config);
}

static void s_write_file (fake_cluster_t *self, uint32_t group)
{
    snapshot_header_t header;
    dt_buffer_t state = {0};
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (self->stores[group]);
    for (bool done = false; !done;) {
        dtkv_snapshot_next (snapshot, 1 << 20, &state, &done);
    }
    dtkv_snapshot_destroy (&snapshot);
    s_write_header (self, group, &header);
    snapshot_trailer_t trailer = {.total_bytes = state.bytes,
                                  .state_digest = dtkv_store_digest (self->stores[group]),
                                  .header_crc = header.crc};
    for (size_t at = 0; at < state.bytes; at += SNAPSHOT_CHUNK_BYTES) {
        size_t bytes =
            state.bytes - at < SNAPSHOT_CHUNK_BYTES ? state.bytes - at : SNAPSHOT_CHUNK_BYTES;
        uint8_t *chunk = dt_buffer_reserve (&self->file, SNAPSHOT_CHUNK_HEADER_BYTES + bytes);
        memcpy (chunk + SNAPSHOT_CHUNK_HEADER_BYTES, state.data + at, bytes);
        snapshot_chunk_seal (chunk, SALT, trailer.chunks++, (uint32_t) bytes);
        trailer.content_digest =
            snapshot_digest_step (trailer.content_digest, state.data + at, bytes);
        self->file.bytes += SNAPSHOT_CHUNK_HEADER_BYTES + bytes;
    }
    trailer.file_bytes = self->file.bytes + SNAPSHOT_TRAILER_BYTES;
    snapshot_trailer_encode (&trailer, SALT,
                             dt_buffer_reserve (&self->file, SNAPSHOT_TRAILER_BYTES));
    self->file.bytes += SNAPSHOT_TRAILER_BYTES;
    self->file.data[header.header_bytes + 20] ^= self->damages[self->last_node];
    dt_buffer_deinit (&state);
}

// --- the source ----------------------------------------------------------------------------------

static int s_survey (void *context, cluster_catalog_t *catalog, backup_why_t *why)
{
    const fake_cluster_t *self = context;
    (void) why;
    catalog->cluster_id = FAKE_CLUSTER_ID;
    catalog->first_group = 1;
    for (uint32_t id = 1; id < FAKE_GROUPS_MAX; id++) {
        if (!self->stores[id] || self->is_unlisted[id]) {
            continue;
        }
        cluster_catalog_put_group (catalog, id)->voters = (cluster_ids_t){FAKE_NODES, {1, 2, 3}};
        const dtkv_mounts_t *mounts = &dtkv_store_tree (self->stores[id])->mounts;
        for (const dtkv_mount_t *mount = mounts->items;
             mounts->count && mount < mounts->items + mounts->count; mount++) {
            if (mount->group) {
                cluster_catalog_put_mount (catalog, id, mount->path, mount->path_bytes)->group =
                    mount->group;
            }
        }
    }
    return 0;
}

static int s_fail_once (int *rc, backup_why_t *why)
{
    int planned = *rc;
    *rc = 0;
    return backup_why (why, planned, "planned failure");
}

static int s_take (void *context, backup_replica_t replica, backup_taken_t *taken,
                   backup_why_t *why)
{
    fake_cluster_t *self = context;
    self->last_node = replica.node ? replica.node : self->source.nearest;
    if (!self->stores[replica.group] || self->lacks_quorum[replica.group]) {
        return backup_why (why, DT_ERR_NOT_READY, "no leader");
    }
    if (self->take_rc[self->last_node]) {
        return s_fail_once (&self->take_rc[self->last_node], why);
    }
    s_write_file (self, replica.group);
    *taken = (backup_taken_t){dtkv_store_applied_index (self->stores[replica.group]),
                              self->file.bytes, self->last_node};
    if (self->takes[replica.group]++ == 0 && replica.group == self->trigger) {
        self->meanwhile (self);
    }
    return 0;
}

static int s_read (void *context, backup_replica_t replica, const backup_taken_t *taken,
                   uint64_t offset, dt_buffer_t *piece, backup_why_t *why)
{
    fake_cluster_t *self = context;
    (void) replica;
    if (offset > 0 && self->read_rc[taken->node_id]) {
        return s_fail_once (&self->read_rc[taken->node_id], why);
    }
    size_t left = self->file.bytes - offset;
    dt_buffer_append (piece, self->file.data + offset, left < PIECE_BYTES ? left : PIECE_BYTES);
    return 0;
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    (void) context;
    (void) duration_ms;
    return true;
}

void fake_cluster_init (fake_cluster_t *self, uint32_t groups)
{
    *self = (fake_cluster_t){.source = {self, 1, s_survey, s_take, s_read, s_pause}};
    for (uint32_t id = 1; id <= groups; id++) {
        fake_cluster_reset (self, id);
    }
}

void fake_cluster_deinit (fake_cluster_t *self)
{
    for (uint32_t id = 0; id < FAKE_GROUPS_MAX; id++) {
        dtkv_store_destroy (&self->stores[id]);
    }
    dt_buffer_deinit (&self->file);
}
