// Cluster: the member list. Members are changed with dtctl, which knows what a new node needs.
//
// etcd's members are the nodes, with the URLs of the gateways beside them. Clients replace their endpoints
// by these URLs, which come from etcd_registry.h.

#include <stdio.h>

#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/service/cluster/admin_change.h"

#define S_USE_DTCTL "etcdserver: this gateway cannot change members; use `dtctl member`"

enum { S_ATTEMPTS = 5 }; // to get the members from a node that is known to be up to date

typedef enum { S_LIST, S_CHANGE, S_PROMOTE } s_purpose_t;

typedef struct {
    etcd_unary_t unary;
    s_purpose_t purpose;
    uint64_t id;          // of the member that is to change
    bool linearizable;    // Otherwise it needs no quorum.
    etcd_store_t *source; // that is asked
    int attempts;
    uint32_t current_node; // It has just served a linearizable read.
} s_cluster_t;

// --- answers -------------------------------------------------------------------------------------

typedef struct {
    Etcdserverpb__Member message; // points to the other fields
    char name[32];
    char peer[DT_GROUP_ENDPOINT_BYTES_MAX + 16];
    char *peers[1];
} s_member_t;

// As etcd has them: with a name, else clients pass over them; peers are reached by a URL, too.
static void s_fill (s_member_t *self, const dt_group_t *group, const dt_group_node_t *node)
{
    const char *host = strstr (node->peer, "://");
    snprintf (self->name, sizeof self->name, "node%u", node->id);
    snprintf (self->peer, sizeof self->peer, "http://%s", host ? host + 3 : node->peer);
    self->peers[0] = self->peer;
    etcdserverpb__member__init (&self->message);
    self->message.id = node->id;
    self->message.name = self->name;
    self->message.peerurls = self->peers;
    self->message.n_peerurls = *node->peer ? 1 : 0;
    self->message.islearner = !admin_change_has (&group->voters, node->id);
}

static void s_answer_list (const etcd_unary_t *self, const dt_group_t *group)
{
    s_member_t members[DT_GROUP_NODES_MAX];
    Etcdserverpb__Member *list[DT_GROUP_NODES_MAX];
    for (uint32_t i = 0; i < group->members_count; i++) {
        s_fill (&members[i], group, &group->members[i]);
        list[i] = &members[i].message;
        etcd_registry_fill (etcd_monitor_registry (etcd_store_monitor (self->store)), list[i]);
    }
    Etcdserverpb__MemberListResponse answer = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->store, &header, 0);
    if (group->term < header.raft_term) { // The node may be cut off.
        header.raft_term = group->term;
    }
    answer.header = &header;
    answer.members = list;
    answer.n_members = group->members_count;
    etcd_call_reply (self->call, &answer.base);
    for (uint32_t i = 0; i < group->members_count; i++) {
        free (list[i]->clienturls);
    }
}

static void s_refuse_change (const s_cluster_t *self, const dt_group_t *group)
{
    bool exists = false;
    for (uint32_t i = 0; i < group->members_count; i++) {
        exists = exists || group->members[i].id == self->id;
    }
    if (!exists) {
        etcd_error_end (self->unary.call, ETCD_ERROR_MEMBER_NOT_FOUND);
    } else if (self->purpose == S_PROMOTE &&
               admin_change_has (&group->voters, (uint32_t) self->id)) {
        etcd_error_end (self->unary.call, ETCD_ERROR_MEMBER_NOT_LEARNER);
    } else {
        etcd_call_end (self->unary.call, ETCD_UNIMPLEMENTED, S_USE_DTCTL);
    }
}

// --- finding the members -------------------------------------------------------------------------

static void s_fail (s_cluster_t *self, etcd_error_t error)
{
    etcd_unary_fail (&self->unary, error);
    free (self);
}

static void s_try (void *user);

static void s_on_group (void *user, const dt_result_t *result)
{
    s_cluster_t *self = user;
    dt_group_t group;
    if (!etcd_store_client (self->source)) {
        s_fail (self, etcd_error_of (DT_CLOSED));
    } else if (!dt_code_is_success (result->code)) {
        s_fail (self, etcd_error_of_result (result));
    } else if (!dt_result_group (result, &group)) {
        s_fail (self, etcd_error_of (DT_MALFORMED));
    } else if (self->linearizable && result->node_id != self->current_node &&
               result->node_id != group.leader) {
        s_try (self);
    } else {
        etcd_monitor_note_group (etcd_store_monitor (self->source), &group, result->node_id);
        if (self->unary.call && self->purpose == S_LIST) {
            s_answer_list (&self->unary, &group);
        } else if (self->unary.call) {
            s_refuse_change (self, &group);
        }
        free (self);
    }
}

static void s_ask_group (s_cluster_t *self)
{
    ETCD_STORE_ASK (self->source, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                    dt_bytes (NULL, 0), NULL);
}

static void s_on_read (void *user, const dt_result_t *result)
{
    s_cluster_t *self = user;
    if (etcd_monitor_was_served (result)) {
        self->current_node = result->node_id;
        s_ask_group (self);
    } else {
        s_fail (self, etcd_error_of_result (result));
    }
}

static void s_try (void *user)
{
    s_cluster_t *self = user;
    if (!self->linearizable) {
        s_ask_group (self);
    } else if (self->attempts++ < S_ATTEMPTS) {
        ETCD_STORE_ASK (self->source, s_on_read, self, dt_client_get_async,
                        dt_text (ETCD_MONITOR_READABLE), NULL);
    } else {
        s_fail (self, etcd_error_of (DT_NOT_LEADER));
    }
}

static void s_begin (etcd_call_t *call, s_purpose_t purpose, uint64_t id, bool linearizable)
{
    s_cluster_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        etcd_store_t *store = self->unary.store;
        self->purpose = purpose;
        self->id = id;
        self->linearizable = linearizable;
        self->source = linearizable ? store : etcd_store_nearest (store);
        etcd_registry_refresh (etcd_monitor_registry (etcd_store_monitor (store)), self->source,
                               linearizable, s_try, self);
    }
}

// --- the service ---------------------------------------------------------------------------------

static void s_list (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_begin (call, S_LIST, 0, ((const Etcdserverpb__MemberListRequest *) message)->linearizable);
}

static void s_add (etcd_call_t *call, const ProtobufCMessage *message)
{
    if (((const Etcdserverpb__MemberAddRequest *) message)->n_peerurls == 0) {
        etcd_error_end (call, ETCD_ERROR_MEMBER_BAD_URLS);
    } else {
        etcd_call_end (call, ETCD_UNIMPLEMENTED, S_USE_DTCTL);
    }
}

static void s_remove (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_begin (call, S_CHANGE, ((const Etcdserverpb__MemberRemoveRequest *) message)->id, false);
}

static void s_update (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_begin (call, S_CHANGE, ((const Etcdserverpb__MemberUpdateRequest *) message)->id, false);
}

static void s_promote (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_begin (call, S_PROMOTE, ((const Etcdserverpb__MemberPromoteRequest *) message)->id, false);
}

const etcd_method_t etcd_cluster_methods[] = {
    {ETCD_UNARY ("/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add",
                 etcdserverpb__member_add, s_add)},
    {ETCD_UNARY ("/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove",
                 etcdserverpb__member_remove, s_remove)},
    {ETCD_UNARY ("/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update",
                 etcdserverpb__member_update, s_update)},
    {ETCD_UNARY ("/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list",
                 etcdserverpb__member_list, s_list)},
    {ETCD_UNARY ("/etcdserverpb.Cluster/MemberPromote", "/v3/cluster/member/promote",
                 etcdserverpb__member_promote, s_promote)},
    {0},
};
