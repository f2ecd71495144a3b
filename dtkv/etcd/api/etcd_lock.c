// Lock: a lock is an election whose candidates have no value.

#include "dtkv/etcd/api/etcd_contender.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/service/etcd/proto/v3lockpb.pb-c.h"

static void s_reply_locked (const etcd_unary_t *unary, V3electionpb__LeaderKey *first,
                            uint64_t revision)
{
    V3lockpb__LockResponse answer = V3LOCKPB__LOCK_RESPONSE__INIT;
    answer.key = first->key;
    etcd_unary_reply (unary, &answer.base, revision);
}

static void s_lock (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3lockpb__LockRequest *request = (const void *) message;
    const V3electionpb__CampaignRequest campaign = {.name = request->name, .lease = request->lease};
    etcd_contender_begin (call, &campaign, s_reply_locked);
}

static void s_on_unlocked (void *user, const dt_result_t *result)
{
    etcd_unary_t *self = user;
    if (self->call && !dt_code_is_success (result->code)) {
        etcd_contender_fail (self->call, etcd_error_of_result (result));
    } else if (self->call) {
        etcd_unary_reply (self, NULL, result->index);
    }
    free (self);
}

static void s_unlock (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3lockpb__UnlockRequest *request = (const void *) message;
    if (request->key.len == 0) {
        etcd_contender_fail (call, ETCD_ERROR_EMPTY_KEY);
        return;
    }
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        ETCD_STORE_ASK (self->store, s_on_unlocked, self, dt_client_remove_async,
                        etcd_store_path (self->store, request->key.data, request->key.len),
                        &(dt_call_options_t){.flags = DT_ABSENT_OK});
    }
}

const etcd_method_t etcd_lock_methods[] = {
    {ETCD_METHOD ("/v3lockpb.Lock/Lock", "/v3/lock/lock", v3lockpb__lock, s_lock), .waits = true,
     .on_gone = etcd_contender_gone},
    {ETCD_UNARY ("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", v3lockpb__unlock, s_unlock),
     .finishes = true},
    {0},
};
