#include "tests/dtkv/kv_model.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_model_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static int s_apply (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body, uint64_t *index)
{
    self->entry = entry;
    kv_model_quotas_renew (self);
    *index = entry->index;
    if (entry->cluster_time_ms > self->time_ms) {
        self->time_ms = entry->cluster_time_ms;
    }
    if (entry->type == DT_ENTRY_CLOCK) {
        kv_model_expire (self);
    }
    if (entry->type != DT_ENTRY_COMMAND) {
        return kv_model_nil (body, DTKV_SUCCESS);
    }
    switch (entry->operation) {
    case PROTOCOL_SESSION_OPEN_AS:
    case PROTOCOL_SESSION_OPEN:
    case PROTOCOL_SESSION_CLOSE:
    case PROTOCOL_SESSION_KEEPALIVE:
        return kv_model_session_operation (self, entry, body);
    default:
        return entry->session_id ? kv_model_session_write (self, entry, body, index)
                                 : kv_model_write_body (self, entry, body);
    }
}

int kv_model_apply (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body, uint64_t *index)
{
    const int code = s_apply (self, entry, body, index);
    kv_model_review (self);
    return code;
}

void kv_model_guard_by (kv_model_t *self, const kv_model_guard_t *guard)
{
    self->guard = guard;
}

kv_model_t *kv_model_new (const dtkv_limits_t *limits)
{
    kv_model_t *self = dt_zalloc (1, sizeof *self);
    self->limits = self->usual = *limits;
    self->nodes = dt_zalloc (1, sizeof self->nodes[0]);
    self->nodes[0].directory = true;
    self->count = 1;
    return self;
}

void kv_model_agree (kv_model_t *self, const dtkv_agreed_t *agreed)
{
    const dtkv_limits_t *usual = &self->usual;
    const bool quotas = self->agreed.quotas || agreed->quotas;
    self->agreed = *agreed;
    self->agreed.quotas = quotas;
    self->limits = *usual;
    if (agreed->key_bytes_max > 0) {
        self->limits.key_bytes_max = agreed->key_bytes_max;
    }
    if (agreed->value_bytes_max > 0) {
        self->limits.value_bytes_max = agreed->value_bytes_max;
    }
    if (agreed->depth_max > 0) {
        self->limits.depth_max = agreed->depth_max;
    }
    if (agreed->batch_items_max > 0) {
        self->limits.batch_items_max = agreed->batch_items_max;
    }
}

kv_model_t *kv_model_copy (const kv_model_t *self)
{
    kv_model_t *copy = dt_memdup (self, sizeof *self);
    copy->quotas = kv_model_quotas_copy (self);
    copy->nodes = dt_memdup (self->nodes, self->count * sizeof self->nodes[0]);
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        copy->nodes[i].path = dt_memdup (node->path, node->path_bytes);
        copy->nodes[i].value = dt_memdup (node->value, node->value_bytes);
    }
    copy->sessions = dt_memdup (self->sessions, self->session_count * sizeof self->sessions[0]);
    for (size_t i = 0; i < self->session_count; i++) {
        kv_model_session_t *session = &copy->sessions[i];
        const kv_model_reply_t *replies = session->replies;
        session->replies = dt_zalloc (session->count + 1, sizeof session->replies[0]);
        for (size_t k = 0; k < session->count; k++) {
            session->replies[k] = replies[k];
            session->replies[k].body = (dt_buffer_t){0};
            dt_buffer_append (&session->replies[k].body, replies[k].body.data,
                              replies[k].body.bytes);
        }
    }
    return copy;
}

void kv_model_destroy (kv_model_t **self_p)
{
    kv_model_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    for (size_t i = 0; i < self->count; i++) {
        kv_model_node_free (&self->nodes[i]);
    }
    for (size_t i = 0; i < self->session_count; i++) {
        kv_model_session_free (&self->sessions[i]);
    }
    kv_model_quotas_free (self->quotas, self->quota_count);
    free (self->nodes);
    free (self->sessions);
    free (self);
}

void kv_model_dump (const kv_model_t *self, dt_buffer_t *out)
{
    for (size_t i = 1; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        msgpack_write_array (out, 2);
        msgpack_write_bin (out, node->path, (uint32_t) node->path_bytes);
        kv_model_write_node (node, PROTOCOL_FLAG_META, out);
    }
}

size_t kv_model_nodes (const kv_model_t *self)
{
    return self->count - 1;
}

size_t kv_model_sessions (const kv_model_t *self)
{
    return self->session_count;
}

const uint8_t *kv_model_path (const kv_model_t *self, size_t i, size_t *bytes)
{
    dt_assert (i + 1 < self->count);
    *bytes = self->nodes[i + 1].path_bytes;
    return self->nodes[i + 1].path;
}

uint64_t kv_model_token (const kv_model_t *self, size_t i)
{
    size_t grants = 0;
    for (size_t k = 0; k < self->count; k++) {
        grants += self->nodes[k].holds;
    }
    i = grants ? i % grants : 0;
    for (size_t k = 0; k < self->count; k++) {
        if (self->nodes[k].holds && i-- == 0) {
            return self->nodes[k].token;
        }
    }
    return 0;
}
