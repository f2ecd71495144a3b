#include "tests/dtkv/kv_model_internal.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_model_txn.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static int s_forget (kv_model_t *self, uint64_t index)
{
    if (index >= self->entry->index) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (index <= self->forgotten) {
        return DTKV_COMPACTED;
    }
    self->forgotten = index;
    return DTKV_SUCCESS;
}

static int s_do (kv_model_t *self, uint16_t operation, const kv_model_request_t *request,
                 dt_buffer_t *body)
{
    switch (operation) {
    case PROTOCOL_PUT:
        return kv_model_put (self, request->path, request->value, request->flags, body);
    case PROTOCOL_REMOVE:
        return kv_model_remove (self, request->path, request->flags, body);
    case PROTOCOL_MKDIR:
        return kv_model_mkdir (self, request->path, request->flags, body);
    case PROTOCOL_RANGE_REMOVE:
        return kv_model_range_remove (self, request, body);
    case PROTOCOL_BATCH_PUT:
    case PROTOCOL_BATCH_REMOVE:
        return kv_model_batch (self, operation == PROTOCOL_BATCH_PUT, request, body);
    case PROTOCOL_COMPARE_AND_SET:
        return kv_model_cas (self, request, body);
    case PROTOCOL_PUT_TEMP:
    case PROTOCOL_MKDIR_TEMP:
        return kv_model_temp (self, request, operation == PROTOCOL_MKDIR_TEMP, body);
    case PROTOCOL_PUT_ATTACHED:
        return kv_model_put_attached (self, request, body);
    case PROTOCOL_FORGET:
        return kv_model_nil (body, s_forget (self, request->number));
    case PROTOCOL_UPDATE_TTL:
        return kv_model_update_ttl (self, request, body);
    case PROTOCOL_LOCK:
        return kv_model_lock (self, request, body);
    case PROTOCOL_UNLOCK:
        return kv_model_unlock (self, request, body);
    case PROTOCOL_LOCK_RENEW:
        return kv_model_lock_renew (self, request, body);
    case PROTOCOL_MOVE:
        return kv_model_nil (body,
                             kv_model_move (self, request->path, request->to, request->flags));
    case PROTOCOL_INCREMENT:
        return kv_model_increment (self, request->path, request->delta, request->flags, body);
    case PROTOCOL_MOUNT:
        return kv_model_mount (self, request, body);
    case PROTOCOL_UNMOUNT:
        return kv_model_unmount (self, request, body);
    default:
        return kv_model_nil (body, DTKV_CLIENT_REQ_ERROR);
    }
}

// What stands there is never refused for want of room.
static bool s_is_free (uint16_t operation, const kv_model_request_t *request)
{
    const msgpack_slice_t path = operation == PROTOCOL_MOVE ? request->to : request->path;
    const bool makes_name = (request->flags & PROTOCOL_FLAG_SEQUENTIAL) &&
                            (operation == PROTOCOL_PUT || operation == PROTOCOL_MKDIR ||
                             operation == PROTOCOL_PUT_TEMP || operation == PROTOCOL_MKDIR_TEMP ||
                             operation == PROTOCOL_PUT_ATTACHED);
    const size_t bytes = makes_name ? kv_model_parent_bytes (path.data, path.bytes) : path.bytes;
    const kv_model_node_t node = {.path = (uint8_t *) path.data, .path_bytes = bytes};
    const uint8_t *quota = (const uint8_t *) "@quota";
    const uint8_t *access = (const uint8_t *) "@access";
    return (bytes == 6 && memcmp (path.data, quota, 6) == 0) || kv_model_below (&node, quota, 6) ||
           (bytes == 7 && memcmp (path.data, access, 7) == 0) || kv_model_below (&node, access, 7);
}

// Quotas by doing it first, to a copy: what it asks to be told of before would be told later.
int kv_model_write_one (kv_model_t *self, uint16_t operation, const kv_model_request_t *request,
                        dt_buffer_t *body)
{
    const bool removes = operation == PROTOCOL_REMOVE || operation == PROTOCOL_UNLOCK;
    if (self->quota_count > 0 && !request->items && !removes && !s_is_free (operation, request)) {
        kv_model_t *tried = kv_model_copy (self);
        kv_model_request_t silent = *request;
        dt_buffer_t ignored = {0};
        silent.flags &= ~(uint64_t) PROTOCOL_FLAG_PREVIOUS;
        (void) s_do (tried, operation, &silent, &ignored);
        bool over = kv_model_over_quota (self, tried,
                                         operation == PROTOCOL_MOVE ? request->to.bytes : SIZE_MAX);
        dt_buffer_deinit (&ignored);
        kv_model_destroy (&tried);
        if (over) {
            return kv_model_nil (body, DTKV_OVER_QUOTA);
        }
    }
    return s_do (self, operation, request, body);
}

int kv_model_transaction (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    kv_model_t *before = kv_model_copy (self);
    self->transaction = true;
    self->reply_end = body->bytes + self->limits.reply_bytes_max;
    int code = kv_model_txn_run (self, before, self->limits.range_items_max, request->body,
                                 self->reply_end, body);
    self->transaction = false;
    if (code) {
        kv_model_swap (self, before);
    }
    kv_model_destroy (&before);
    return code;
}

static int s_write (kv_model_t *self, uint16_t operation, const kv_model_request_t *request,
                    dt_buffer_t *body)
{
    self->parents_left = self->limits.batch_items_max;
    self->removals_left = self->limits.batch_items_max;
    self->ranged_left = self->limits.range_items_max;
    self->reply_end = 0;
    return operation == PROTOCOL_TRANSACTION ? kv_model_transaction (self, request, body)
                                             : kv_model_write_one (self, operation, request, body);
}

static int s_write_guarded (kv_model_t *self, const kv_object_t *object,
                            const kv_model_request_t *request, dt_buffer_t *body)
{
    const kv_object_t *guards = &object->items[0];
    for (uint32_t i = 0; i < guards->count; i++) {
        const kv_object_t *guard = guards->items[i].items;
        if (kv_model_find_lock (self, guard[0].bytes) ||
            !kv_model_grant_of (self, guard[0].bytes, guard[1].number)) {
            return kv_model_nil (body, DTKV_FENCED);
        }
    }
    return s_write (self, (uint16_t) object->items[1].number, request, body);
}

int kv_model_write_body (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    kv_object_t object;
    kv_model_request_t request;
    int code = DTKV_CLIENT_REQ_ERROR;
    self->needs_figures = false;
    if (kv_object_parse (&object, entry->payload, entry->payload_bytes,
                         MSGPACK_REQUEST_DEPTH_MAX - 1)) {
        code = kv_model_decode (self, entry->operation, &object, &request);
    }
    if (!code && !kv_model_may (self, entry->operation, &object)) {
        code = DTKV_DENIED;
    }
    int elsewhere = code ? 0 : kv_model_route (self, entry->operation, &object, body);
    if (code) {
        kv_model_nil (body, code);
    } else if (elsewhere) {
        code = elsewhere;
    } else if (entry->operation == PROTOCOL_GUARDED) {
        code = s_write_guarded (self, &object, &request, body);
    } else {
        code = s_write (self, entry->operation, &request, body);
    }
    kv_object_free (&object);
    return code;
}

int kv_model_txn_decode (const kv_model_t *self, uint16_t operation, const kv_object_t *body)
{
    kv_model_request_t request;
    return kv_model_decode (self, operation, body, &request);
}

int kv_model_txn_operation (kv_model_t *self, uint16_t operation, const kv_object_t *body,
                            size_t before, dt_buffer_t *reply)
{
    kv_model_request_t request;
    self->reply_before = self->transaction_before = before;
    int code = kv_model_decode (self, operation, body, &request);
    if (code) {
        return kv_model_nil (reply, code);
    }
    return dtkv_operation_writes (operation, NULL, 0)
               ? kv_model_write_one (self, operation, &request, reply)
               : kv_model_read_one (self, operation, &request, reply);
}

static kv_model_facts_t s_facts (const kv_model_node_t *node)
{
    const size_t parent = kv_model_parent_bytes (node->path, node->path_bytes);
    const size_t at = parent ? parent + 1 : 0;
    return (kv_model_facts_t){
        .directory = node->directory,
        .name = {node->path + at, node->path_bytes - at},
        .value = {node->value, node->value_bytes},
        .numbers = {[DTKV_IF_VERSION] = node->version,
                    [DTKV_IF_MODIFY_INDEX] = node->modify_index,
                    [DTKV_IF_CHILD_VERSION] = node->child_version,
                    [DTKV_IF_CREATE_INDEX] = node->create_index,
                    [KV_MODEL_FACT_OWNER] = node->owner},
    };
}

bool kv_model_txn_facts (const kv_model_t *self, msgpack_slice_t path, kv_model_facts_t *facts)
{
    const kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    if (node) {
        *facts = s_facts (node);
    }
    return node;
}

bool kv_model_txn_child (const kv_model_t *self, msgpack_slice_t path, size_t i,
                         kv_model_facts_t *facts)
{
    for (size_t k = 1; k < self->count; k++) {
        const kv_model_node_t *node = &self->nodes[k];
        if (kv_model_below (node, path.data, path.bytes) &&
            kv_model_parent_bytes (node->path, node->path_bytes) == path.bytes && i-- == 0) {
            *facts = s_facts (node);
            facts->is_mounted = node->mount && self->agreed.has_level_11;
            return true;
        }
    }
    return false;
}

void kv_model_txn_note (const kv_model_t *self, msgpack_slice_t path, uint64_t bound,
                        bool has_children, dt_buffer_t *tested)
{
    if (self->agreed.has_level_13 && kv_model_count_below (self, path.data, path.bytes)) {
        const uint64_t own = kv_model_find (self, path.data, path.bytes)->modify_index;
        const kv_model_tested_t item = {path, bound ? bound - 1 : own, has_children, bound > 0};
        dt_buffer_append (tested, &item, sizeof item);
    }
}

void kv_model_txn_heed (kv_model_t *self, dt_buffer_t tested)
{
    self->tested = tested;
}

bool kv_model_txn_token (const kv_model_t *self, msgpack_slice_t path, uint64_t token)
{
    return !kv_model_find_lock (self, path) && kv_model_grant_of (self, path, token);
}

int kv_model_txn_path (const kv_model_t *self, msgpack_slice_t path)
{
    return kv_model_check_path (self, path);
}
