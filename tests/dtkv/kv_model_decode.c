#include "tests/dtkv/kv_model_internal.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_model_txn.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static bool s_optional (const kv_object_t *body, uint32_t i, uint64_t limit, uint64_t *number)
{
    if (i >= body->count || body->items[i].kind == MSGPACK_KIND_NIL) {
        return true;
    }
    *number = body->items[i].number;
    return body->items[i].kind == MSGPACK_KIND_UINT && *number <= limit;
}

static bool s_flags_of (const kv_object_t *body, uint32_t i, uint32_t known, uint64_t *flags)
{
    return s_optional (body, i, UINT64_MAX, flags) && (*flags & ~(uint64_t) known) == 0;
}

static bool s_flags (const kv_object_t *body, uint32_t i, uint64_t *flags)
{
    return s_flags_of (body, i, DTKV_FLAGS_ALL, flags);
}

static uint32_t s_known (uint16_t operation)
{
    const uint32_t reads =
        operation == PROTOCOL_GET || operation == PROTOCOL_RANGE_LIST ? PROTOCOL_FLAG_NO_VALUES : 0;
    if (operation == PROTOCOL_RANGE_LIST || operation == PROTOCOL_RANGE_REMOVE) {
        return DTKV_FLAGS_ALL | PROTOCOL_FLAG_ABSENT_OK | PROTOCOL_FLAG_REVERSE | reads;
    }
    bool removes = operation == PROTOCOL_REMOVE || operation == PROTOCOL_BATCH_REMOVE;
    return removes ? DTKV_FLAGS_ALL | PROTOCOL_FLAG_ABSENT_OK : DTKV_FLAGS_ALL | reads;
}

int kv_model_object_path (const kv_model_t *self, const kv_object_t *object, msgpack_slice_t *path)
{
    *path = object->bytes;
    return object->kind == MSGPACK_KIND_BYTES ? kv_model_check_path (self, *path)
                                              : DTKV_INVALID_KEY;
}

int kv_model_object_value (const kv_model_t *self, const kv_object_t *object,
                           msgpack_slice_t *value)
{
    *value = object->bytes;
    if (object->kind != MSGPACK_KIND_BYTES) {
        return DTKV_INVALID_VALUE;
    }
    return value->bytes > self->limits.value_bytes_max ? DTKV_VALUE_TOO_LONG : 0;
}

static int s_decode_list (const kv_model_t *self, const kv_object_t *body,
                          kv_model_request_t *request)
{
    uint64_t items = 0;
    uint64_t bytes = 0;
    if (!s_flags (body, 1, &request->flags) || !s_optional (body, 2, UINT64_MAX, &items) ||
        !s_optional (body, 3, UINT64_MAX, &bytes)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const dtkv_limits_t *limits = &self->limits;
    request->items_max = items && items < limits->list_items_max ? items : limits->list_items_max;
    request->bytes_max = bytes && bytes < limits->list_bytes_max ? bytes : limits->list_bytes_max;
    bool has_after = body->count > 4 && body->items[4].kind != MSGPACK_KIND_NIL;
    if (has_after && body->items[4].kind != MSGPACK_KIND_BYTES) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    int code = kv_model_object_path (self, &body->items[0], &request->path);
    if (code || !has_after) {
        return code;
    }
    request->after = body->items[4].bytes;
    bool nested = request->after.bytes && memchr (request->after.data, '.', request->after.bytes);
    return kv_model_check_path (self, request->after) ||
                   (nested && !(request->flags & PROTOCOL_FLAG_RECURSIVE))
               ? DTKV_INVALID_CURSOR
               : 0;
}

// [ path, from or nil, to or nil, flags ? ], and of a list how much a page may hold.
static int s_decode_range (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                           kv_model_request_t *request)
{
    const dtkv_limits_t *limits = &self->limits;
    uint64_t items = 0;
    uint64_t bytes = 0;
    for (uint32_t i = 1; i < 3; i++) {
        if (body->items[i].kind != MSGPACK_KIND_NIL && body->items[i].kind != MSGPACK_KIND_BYTES) {
            return DTKV_CLIENT_REQ_ERROR;
        }
    }
    request->from = body->items[1].bytes;
    request->to = body->items[2].bytes;
    request->to_end = body->items[2].kind == MSGPACK_KIND_NIL;
    if (!s_flags_of (body, 3, s_known (operation), &request->flags) ||
        (operation == PROTOCOL_RANGE_LIST && (!s_optional (body, 4, UINT64_MAX, &items) ||
                                              !s_optional (body, 5, UINT64_MAX, &bytes) ||
                                              !s_optional (body, 6, UINT64_MAX, &request->number)))) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->items_max = items && items < limits->list_items_max ? items : limits->list_items_max;
    request->bytes_max = bytes && bytes < limits->list_bytes_max ? bytes : limits->list_bytes_max;
    return kv_model_object_path (self, &body->items[0], &request->path);
}

// [ after ?, items-max ? ] or [ session-id, after ?, items-max ? ], whose after is a path.
static int s_decode_sessions (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                              kv_model_request_t *request)
{
    bool nodes = operation != PROTOCOL_SESSION_LIST;
    uint64_t items = 0;
    if (!s_optional (body, 0, UINT64_MAX, &request->number) ||
        !s_optional (body, nodes ? 2 : 1, UINT64_MAX, &items) ||
        (nodes && body->items[0].kind != MSGPACK_KIND_UINT)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->items_max =
        items && items < self->limits.list_items_max ? items : self->limits.list_items_max;
    if (!nodes || body->count < 2 || body->items[1].kind == MSGPACK_KIND_NIL) {
        return 0;
    }
    request->after = body->items[1].bytes;
    return body->items[1].kind != MSGPACK_KIND_BYTES    ? DTKV_CLIENT_REQ_ERROR
           : kv_model_check_path (self, request->after) ? DTKV_INVALID_CURSOR
                                                        : 0;
}

// [ path, items-max ?, after ? ]
static int s_decode_quotas (const kv_model_t *self, const kv_object_t *body,
                            kv_model_request_t *request)
{
    const uint64_t most = self->limits.list_items_max;
    const bool has_after = body->count > 2 && body->items[2].kind != MSGPACK_KIND_NIL;
    uint64_t items = 0;
    if (!s_optional (body, 1, UINT64_MAX, &items) ||
        (has_after && body->items[2].kind != MSGPACK_KIND_BYTES)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->items_max = items && items < most ? items : most;
    int code = kv_model_object_path (self, &body->items[0], &request->path);
    if (!code && has_after) {
        request->after = body->items[2].bytes;
        code = kv_model_check_path (self, request->after) ? DTKV_INVALID_CURSOR : 0;
    }
    return code;
}

static int s_decode_cas (const kv_model_t *self, const kv_object_t *body,
                         kv_model_request_t *request)
{
    const kv_object_t *items = body->items;
    if (items[1].kind != MSGPACK_KIND_UINT || items[1].number > 2 ||
        !s_flags (body, 4, &request->flags) || (request->flags & PROTOCOL_FLAG_SEQUENTIAL)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->condition = items[1].number;
    request->number = items[2].number;
    request->expected = items[2].bytes;
    if (request->condition == 0) {
        if (items[2].kind != MSGPACK_KIND_NIL && items[2].kind != MSGPACK_KIND_BYTES) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        request->must_be_absent = items[2].kind == MSGPACK_KIND_NIL;
    } else {
        if (items[2].kind != MSGPACK_KIND_UINT) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        request->must_be_absent = request->number == 0;
    }
    int code = kv_model_object_path (self, &items[0], &request->path);
    request->value_nil = items[3].kind == MSGPACK_KIND_NIL;
    if (code) {
        return code;
    }
    if (request->value_nil) {
        return request->must_be_absent ? DTKV_INVALID_VALUE : 0;
    }
    return kv_model_object_value (self, &items[3], &request->value);
}

static int s_decode_batch (const kv_model_t *self, const kv_object_t *body, uint16_t operation,
                           kv_model_request_t *request)
{
    request->items = &body->items[0];
    if (request->items->kind != MSGPACK_KIND_ARRAY ||
        !s_flags_of (body, 1, s_known (operation), &request->flags)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    bool values = operation == PROTOCOL_BATCH_PUT;
    for (uint32_t i = 0; values && i < request->items->count; i++) {
        if (request->items->items[i].kind != MSGPACK_KIND_ARRAY ||
            request->items->items[i].count < 2) {
            return DTKV_CLIENT_REQ_ERROR;
        }
    }
    return request->items->count > self->limits.batch_items_max ? DTKV_BATCH_TOO_LARGE : 0;
}

// [ path, value, ttl, flags ] and what has less of it.
static int s_decode_temp (const kv_model_t *self, const kv_object_t *body, bool value, bool flags,
                          kv_model_request_t *request)
{
    const kv_object_t *ttl = &body->items[value ? 2 : 1];
    if (ttl->kind != MSGPACK_KIND_UINT ||
        (flags && !s_flags_of (body, value ? 3 : 2, DTKV_FLAGS_ALL | PROTOCOL_FLAG_TAKE_OVER,
                               &request->flags))) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->flags |= request->flags & PROTOCOL_FLAG_TAKE_OVER ? PROTOCOL_FLAG_OWNED : 0;
    request->number = ttl->number;
    int code = kv_model_object_path (self, &body->items[0], &request->path);
    if (!code && value) {
        code = kv_model_object_value (self, &body->items[1], &request->value);
    }
    bool ends = request->number || !flags || (request->flags & PROTOCOL_FLAG_OWNED);
    return code ? code : ends && request->number <= DTKV_TTL_MS_MAX ? 0 : DTKV_INVALID_TTL;
}

static int s_decode_lock (const kv_model_t *self, const kv_object_t *body,
                          kv_model_request_t *request)
{
    const kv_object_t *value = body->count > 4 ? &body->items[4] : NULL;
    bool has_value = value && value->kind != MSGPACK_KIND_NIL;
    if (body->items[1].kind != MSGPACK_KIND_UINT || body->items[1].number > 2 ||
        body->items[2].kind != MSGPACK_KIND_UINT ||
        !s_optional (body, 3, UINT64_MAX, &request->lease_ms) ||
        !s_optional (body, 5, UINT32_MAX, &request->permits) ||
        !s_optional (body, 6, DTKV_FLAGS_ALL, &request->flags)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->mode = body->items[1].number;
    request->wait_ms = body->items[2].number;
    request->permits = request->mode != 2 ? 0 : request->permits ? request->permits : 1;
    int code = kv_model_object_path (self, &body->items[0], &request->path);
    if (code) {
        return code;
    }
    if ((request->wait_ms > DTKV_TTL_MS_MAX && request->wait_ms != DTKV_LOCK_WAIT_FOR_EVER) ||
        request->lease_ms > DTKV_TTL_MS_MAX) {
        return DTKV_INVALID_TTL;
    }
    if (!has_value) {
        return 0;
    }
    request->value = value->bytes;
    return value->kind != MSGPACK_KIND_BYTES                        ? DTKV_INVALID_VALUE
           : value->bytes.bytes + 64 > self->limits.value_bytes_max ? DTKV_VALUE_TOO_LONG
                                                                    : 0;
}

// unlock and lock_renew: [ path, token, number ]
static int s_decode_token (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                           kv_model_request_t *request)
{
    bool renew = operation == PROTOCOL_LOCK_RENEW;
    if (body->items[1].kind != MSGPACK_KIND_UINT ||
        !s_optional (body, 2, renew ? UINT64_MAX : DTKV_FLAGS_ALL,
                     renew ? &request->lease_ms : &request->flags)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    request->number = body->items[1].number;
    int code = kv_model_object_path (self, &body->items[0], &request->path);
    return code ? code : request->lease_ms > DTKV_TTL_MS_MAX ? DTKV_INVALID_TTL : 0;
}

// The guards' form and what they guard: its operation goes to request->number.
static int s_decode_guarded (const kv_model_t *self, const kv_object_t *body,
                             kv_model_request_t *request)
{
    const kv_object_t *guards = &body->items[0];
    const kv_object_t *operation = &body->items[1];
    if (guards->kind != MSGPACK_KIND_ARRAY || guards->count == 0 || guards->count > 16 ||
        operation->kind != MSGPACK_KIND_UINT || operation->number > UINT16_MAX ||
        !dtkv_operation_writes ((uint16_t) operation->number, NULL, 0)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    int code = 0;
    for (uint32_t i = 0; i < guards->count; i++) {
        const kv_object_t *guard = &guards->items[i];
        msgpack_slice_t path;
        if (guard->kind != MSGPACK_KIND_ARRAY || guard->count < 2 ||
            guard->items[1].kind != MSGPACK_KIND_UINT) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        code = code ? code : kv_model_object_path (self, &guard->items[0], &path);
    }
    switch (operation->number) {
    case PROTOCOL_LOCK:
    case PROTOCOL_UNLOCK:
    case PROTOCOL_LOCK_RENEW:
    case PROTOCOL_GUARDED:
    case PROTOCOL_SESSION_OPEN:
    case PROTOCOL_SESSION_OPEN_AS:
    case PROTOCOL_SESSION_CLOSE:
    case PROTOCOL_SESSION_KEEPALIVE:
        return DTKV_CLIENT_REQ_ERROR;
    default:
        break;
    }
    int inner = kv_model_decode (self, (uint16_t) operation->number, &body->items[2], request);
    return inner == DTKV_CLIENT_REQ_ERROR || !code ? inner : code;
}

int kv_model_decode (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                     kv_model_request_t *request)
{
    *request = (kv_model_request_t){0};
    static const uint8_t least[256] = {
        [PROTOCOL_PUT] = 2,          [PROTOCOL_COMPARE_AND_SET] = 4, [PROTOCOL_PUT_TEMP] = 3,
        [PROTOCOL_MKDIR_TEMP] = 2,   [PROTOCOL_UPDATE_TTL] = 2,      [PROTOCOL_LOCK] = 3,
        [PROTOCOL_UNLOCK] = 2,       [PROTOCOL_LOCK_RENEW] = 2,      [PROTOCOL_GUARDED] = 3,
        [PROTOCOL_MOVE] = 2,         [PROTOCOL_INCREMENT] = 2,       [PROTOCOL_TRANSACTION] = 2,
        [PROTOCOL_MOUNT] = 2,        [PROTOCOL_RANGE_LIST] = 3,      [PROTOCOL_RANGE_REMOVE] = 3,
        [PROTOCOL_PUT_ATTACHED] = 3, [PROTOCOL_SESSION_OPEN_AS] = 2,
    };
    uint32_t required = operation < 256 && least[operation] ? least[operation] : 1;
    required -= operation == PROTOCOL_SESSION_LIST;
    if (body->kind != MSGPACK_KIND_ARRAY || body->count < required) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    int code;
    switch (operation) {
    case PROTOCOL_GET:
    case PROTOCOL_REMOVE:
    case PROTOCOL_MKDIR:
        return s_flags_of (body, 1, s_known (operation), &request->flags)
                   ? kv_model_object_path (self, &body->items[0], &request->path)
                   : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_PUT:
        if (!s_flags (body, 2, &request->flags)) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        code = kv_model_object_path (self, &body->items[0], &request->path);
        return code ? code : kv_model_object_value (self, &body->items[1], &request->value);
    case PROTOCOL_PUT_ATTACHED:
        request->number = body->items[2].number;
        if (body->items[2].kind != MSGPACK_KIND_UINT || !s_flags (body, 3, &request->flags)) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        code = kv_model_object_path (self, &body->items[0], &request->path);
        return code ? code : kv_model_object_value (self, &body->items[1], &request->value);
    case PROTOCOL_SESSION_OPEN_AS:
        request->number = body->items[0].number;
        request->lease_ms = body->items[1].number;
        return body->items[0].kind == MSGPACK_KIND_UINT && request->number >> 63 &&
                       body->items[1].kind == MSGPACK_KIND_UINT
                   ? 0
                   : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_FORGET:
        request->number = body->items[0].number;
        return body->items[0].kind == MSGPACK_KIND_UINT ? 0 : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_LIST:
        return s_decode_list (self, body, request);
    case PROTOCOL_RANGE_LIST:
    case PROTOCOL_RANGE_REMOVE:
        return s_decode_range (self, operation, body, request);
    case PROTOCOL_BATCH_GET:
    case PROTOCOL_BATCH_REMOVE:
    case PROTOCOL_BATCH_PUT:
        return s_decode_batch (self, body, operation, request);
    case PROTOCOL_COMPARE_AND_SET:
        return s_decode_cas (self, body, request);
    case PROTOCOL_LOCK:
        return s_decode_lock (self, body, request);
    case PROTOCOL_UNLOCK:
    case PROTOCOL_LOCK_RENEW:
        return s_decode_token (self, operation, body, request);
    case PROTOCOL_GUARDED:
        return s_decode_guarded (self, body, request);
    case PROTOCOL_PUT_TEMP:
    case PROTOCOL_MKDIR_TEMP:
    case PROTOCOL_UPDATE_TTL:
        return s_decode_temp (self, body, operation == PROTOCOL_PUT_TEMP,
                              operation != PROTOCOL_UPDATE_TTL, request);
    case PROTOCOL_MOVE:
        if (!s_flags (body, 2, &request->flags)) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        code = kv_model_object_path (self, &body->items[0], &request->path);
        int second = kv_model_object_path (self, &body->items[1], &request->to);
        return code ? code : second;
    case PROTOCOL_INCREMENT:
        if (!s_flags (body, 2, &request->flags) ||
            (body->items[1].kind != MSGPACK_KIND_NEGATIVE &&
             (body->items[1].kind != MSGPACK_KIND_UINT || body->items[1].number > INT64_MAX))) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        request->delta = body->items[1].integer;
        return kv_model_object_path (self, &body->items[0], &request->path);
    case PROTOCOL_TRANSACTION:
        request->body = body;
        return s_flags (body, 3, &request->flags) ? kv_model_txn_check (self, &self->limits, body)
                                                  : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_MOUNT:
        request->number = body->items[1].number;
        return body->items[1].kind == MSGPACK_KIND_UINT && request->number <= UINT32_MAX &&
                       s_flags (body, 2, &request->flags)
                   ? kv_model_object_path (self, &body->items[0], &request->path)
                   : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_UNMOUNT:
        request->any_group = body->count < 2 || body->items[1].kind == MSGPACK_KIND_NIL;
        return s_optional (body, 1, UINT32_MAX, &request->number)
                   ? kv_model_object_path (self, &body->items[0], &request->path)
                   : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_SESSION_OPEN:
    case PROTOCOL_SESSION_CLOSE:
    case PROTOCOL_SESSION_KEEPALIVE:
        request->number = body->items[0].number;
        return body->items[0].kind == MSGPACK_KIND_UINT ? 0 : DTKV_CLIENT_REQ_ERROR;
    case PROTOCOL_QUOTA_LIST:
        return s_decode_quotas (self, body, request);
    case PROTOCOL_SESSION_LIST:
    case PROTOCOL_SESSION_NODES:
    case PROTOCOL_SESSION_GET:
        return s_decode_sessions (self, operation, body, request);
    default:
        return DTKV_CLIENT_REQ_ERROR;
    }
}
