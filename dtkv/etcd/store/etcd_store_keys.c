// Converts between etcd's keys, values and leases and the cluster's paths, nodes and sessions.

#include <string.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_key.h"
#include "dtkv/etcd/store/etcd_store_internal.h"

dt_bytes_t etcd_store_root (const etcd_store_t *self)
{
    return dt_bytes (self->path.data, self->root_bytes);
}

dt_bytes_t etcd_store_path (etcd_store_t *self, const void *key, size_t bytes)
{
    self->path.bytes = self->root_bytes + 1;
    etcd_key_encode (&self->path, key, bytes);
    return dt_bytes (self->path.data, self->path.bytes);
}

bool etcd_store_key_of_name (dt_bytes_t name, dt_bytes_t *key)
{
    *key = name;
    return etcd_key_decode ((uint8_t *) name.data, &key->bytes);
}

bool etcd_store_key (const etcd_store_t *self, dt_bytes_t path, dt_buffer_t *key)
{
    size_t start = self->root_bytes + 1;
    if (path.bytes <= start || memcmp (path.data, self->path.data, start) != 0) {
        return false;
    }
    size_t bytes = path.bytes - start;
    dt_buffer_reserve (key, bytes);
    uint8_t *place = key->data + key->bytes;
    memcpy (place, (const uint8_t *) path.data + start, bytes);
    if (!etcd_key_decode (place, &bytes)) {
        return false;
    }
    key->bytes += bytes;
    return true;
}

uint64_t etcd_store_session (int64_t lease)
{
    return lease == 0 ? 0 : DT_SESSION_WISHED | (uint64_t) (lease > 0 ? lease : 0);
}

// The lease to which a node is attached; 0: none.
static int64_t s_lease (const dt_node_t *node)
{
    uint64_t session = node->meta.owner_session;
    bool is_lease = (node->flags & DT_NODE_ATTACHED) && (session & DT_SESSION_WISHED);
    return is_lease ? (int64_t) (session & ~DT_SESSION_WISHED) : 0;
}

void etcd_store_key_value (Mvccpb__KeyValue *to, dt_bytes_t key, const dt_node_t *node)
{
    mvccpb__key_value__init (to);
    to->key = etcd_binary (key);
    to->value = etcd_binary (node->value);
    to->create_revision = (int64_t) node->meta.create_index;
    to->mod_revision = (int64_t) node->meta.modify_index;
    to->version = (int64_t) node->meta.version;
    to->lease = s_lease (node);
}
