// Cluster: the member list. Members are changed with dtctl, which knows what a new node needs.

#include "dtkv/etcd/api/etcd_methods.h"

#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_members.h"

#define S_USE_DTCTL "etcdserver: this gateway cannot change members; use `dtctl member`"

typedef struct {
    etcd_unary_t unary;
    etcd_store_t *store;
    uint64_t id;  // of the member that is to change
    bool promote; // it is to vote
} s_cluster_t;

static void s_on_list (void *user, const dt_result_t *result, etcd_members_t *members)
{
    s_cluster_t *self = user;
    if (self->unary.call && members) {
        Etcdserverpb__MemberListResponse answer = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, 0);
        if (members->group.term < header.raft_term) { // The node may be cut off.
            header.raft_term = members->group.term;
        }
        answer.header = &header;
        answer.members = members->members;
        answer.n_members = members->count;
        etcd_call_reply (self->unary.call, &answer.base);
    } else if (self->unary.call) {
        etcd_error_end (self->unary.call, etcd_error_of_result (result));
    }
    free (self);
}

static void s_list (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__MemberListRequest *request =
        (const Etcdserverpb__MemberListRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (store) {
        s_cluster_t *self = etcd_unary_new (call, sizeof *self);
        self->store = store;
        etcd_members_ask (store, request->linearizable, s_on_list, self);
    }
}

static void s_add (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__MemberAddRequest *request =
        (const Etcdserverpb__MemberAddRequest *) message;
    if (request->n_peerurls == 0) {
        etcd_error_end (call, ETCD_ERROR_MEMBER_BAD_URLS);
    } else {
        etcd_call_end (call, ETCD_UNIMPLEMENTED, S_USE_DTCTL);
    }
}

// --- changes of a member ---------------------------------------------------------------------------

static const Etcdserverpb__Member *s_find (const etcd_members_t *members, uint64_t id)
{
    for (size_t i = 0; i < members->count; i++) {
        if (members->members[i]->id == id) {
            return members->members[i];
        }
    }
    return NULL;
}

static void s_on_member (void *user, const dt_result_t *result, etcd_members_t *members)
{
    s_cluster_t *self = user;
    etcd_call_t *call = self->unary.call;
    if (call && !members) {
        etcd_error_end (call, etcd_error_of_result (result));
    } else if (call) {
        const Etcdserverpb__Member *member = s_find (members, self->id);
        if (!member) {
            etcd_error_end (call, ETCD_ERROR_MEMBER_NOT_FOUND);
        } else if (self->promote && !member->islearner) {
            etcd_error_end (call, ETCD_ERROR_MEMBER_NOT_LEARNER);
        } else {
            etcd_call_end (call, ETCD_UNIMPLEMENTED, S_USE_DTCTL);
        }
    }
    free (self);
}

static void s_change (etcd_call_t *call, uint64_t id, bool promote)
{
    etcd_store_t *store = etcd_store_of (call);
    if (store) {
        s_cluster_t *self = etcd_unary_new (call, sizeof *self);
        self->store = store;
        self->id = id;
        self->promote = promote;
        etcd_members_ask (store, false, s_on_member, self);
    }
}

static void s_remove (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_change (call, ((const Etcdserverpb__MemberRemoveRequest *) message)->id, false);
}

static void s_update (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_change (call, ((const Etcdserverpb__MemberUpdateRequest *) message)->id, false);
}

static void s_promote (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_change (call, ((const Etcdserverpb__MemberPromoteRequest *) message)->id, true);
}

#define S_METHOD(name, json, type, function)                                                       \
    {                                                                                              \
        .path = "/etcdserverpb.Cluster/" name, .json_path = "/v3/cluster/member/" json,            \
        .request = &etcdserverpb__##type##_request__descriptor,                                    \
        .answer = &etcdserverpb__##type##_response__descriptor, .on_message = (function),          \
        .on_gone = etcd_unary_gone,                                                                \
    }

const etcd_method_t etcd_cluster_methods[] = {
    S_METHOD ("MemberAdd", "add", member_add, s_add),
    S_METHOD ("MemberRemove", "remove", member_remove, s_remove),
    S_METHOD ("MemberUpdate", "update", member_update, s_update),
    S_METHOD ("MemberList", "list", member_list, s_list),
    S_METHOD ("MemberPromote", "promote", member_promote, s_promote),
    {0},
};
