#include "dtkv/etcd/api/etcd_methods.h"

#include <stdlib.h>

#include "dtkv/etcd/api/etcd_contender.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/proto/v3lockpb.pb-c.h"

// etcd's own service gives all errors this code.
static void s_fail (etcd_call_t *call, etcd_error_t error)
{
    char text[ETCD_ERROR_TEXT_BYTES];
    etcd_call_end (call, ETCD_UNKNOWN, etcd_error_report (call, error, text));
}

// --- Lock ----------------------------------------------------------------------------------------

typedef struct {
    etcd_call_t *call;
    etcd_store_t *store;
    etcd_contender_t *contender;
} s_lock_t;

static void s_on_locked (void *user, const etcd_place_t *place, etcd_error_t error)
{
    s_lock_t *self = user;
    if (place) {
        V3lockpb__LockResponse answer = V3LOCKPB__LOCK_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, (uint64_t) place->revision);
        answer.header = &header;
        answer.key = (ProtobufCBinaryData){place->key.bytes, (uint8_t *) place->key.data};
        etcd_call_reply (self->call, &answer.base);
    } else {
        s_fail (self->call, error);
    }
    free (self);
}

static void s_lock (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3lockpb__LockRequest *request = (const V3lockpb__LockRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_lock_t *self = dt_zalloc (1, sizeof *self);
    self->call = call;
    self->store = store;
    etcd_call_set_context (call, self);
    self->contender = etcd_contender_new (store, dt_bytes (request->name.data, request->name.len),
                                          request->lease, dt_bytes (NULL, 0), s_on_locked, self);
}

static void s_on_gone (etcd_call_t *call)
{
    s_lock_t *self = etcd_call_context (call);
    if (self) {
        etcd_contender_leave (&self->contender);
        free (self);
    }
}

// --- Unlock --------------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    etcd_store_t *store;
} s_unlock_t;

static void s_on_unlocked (void *user, const dt_result_t *result)
{
    s_unlock_t *self = user;
    etcd_call_t *call = self->unary.call;
    if (call && !dt_code_is_success (result->code)) {
        s_fail (call, etcd_error_of_result (result));
    } else if (call) {
        V3lockpb__UnlockResponse answer = V3LOCKPB__UNLOCK_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, result->index);
        answer.header = &header;
        etcd_call_reply (call, &answer.base);
    }
    free (self);
}

static void s_unlock (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3lockpb__UnlockRequest *request = (const V3lockpb__UnlockRequest *) message;
    if (request->key.len == 0) {
        s_fail (call, ETCD_ERROR_EMPTY_KEY);
        return;
    }
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_unlock_t *self = etcd_unary_new (call, sizeof *self);
    dt_call_options_t options = {.flags = DT_ABSENT_OK};
    self->store = store;
    ETCD_STORE_ASK (store, s_on_unlocked, self, dt_client_remove_async,
                    etcd_store_path (store, request->key.data, request->key.len), &options);
}

const etcd_method_t etcd_lock_methods[] = {
    {
        .path = "/v3lockpb.Lock/Lock",
        .json_path = "/v3/lock/lock",
        .request = &v3lockpb__lock_request__descriptor,
        .answer = &v3lockpb__lock_response__descriptor,
        .on_message = s_lock,
        .on_gone = s_on_gone,
    },
    {
        .path = "/v3lockpb.Lock/Unlock",
        .json_path = "/v3/lock/unlock",
        .request = &v3lockpb__unlock_request__descriptor,
        .answer = &v3lockpb__unlock_response__descriptor,
        .on_message = s_unlock,
        .on_gone = etcd_unary_gone,
    },
    {0},
};
