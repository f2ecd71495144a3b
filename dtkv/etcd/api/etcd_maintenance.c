// Maintenance: what the gateway's own node says of itself, and who leads.

#include "dtkv/etcd/api/etcd_alarm.h"
#include "dtkv/etcd/api/etcd_download.h"
#include "dtkv/etcd/api/etcd_hash.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_snapshot.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/rpc/etcd_version.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/protocol/msgpack_writer.h"

enum { S_PAGE_BYTES = 4096, S_STATUS_MS = 5000 };

typedef struct {
    etcd_unary_t unary;
    etcd_store_t *store;
} s_ask_t;

// NULL: the call was ended.
static s_ask_t *s_new (etcd_call_t *call)
{
    etcd_store_t *store = etcd_store_of (call);
    s_ask_t *self = store ? etcd_unary_new (call, sizeof *self) : NULL;
    if (self) {
        self->store = store;
    }
    return self;
}

// What it said, and who is to be told. NULL: nobody, or it was an error.
static etcd_call_t *s_read (s_ask_t *self, const dt_result_t *result, admin_node_t *node)
{
    *node = (admin_node_t){0};
    if (self->unary.call && !dt_code_is_success (result->code)) {
        etcd_error_end (self->unary.call, etcd_error_of_result (result));
        return NULL;
    }
    admin_node_read (node, result);
    return self->unary.call;
}

// The header of a response that describes one node, which may be behind.
static void s_header (const s_ask_t *self, Etcdserverpb__ResponseHeader *header,
                      const admin_node_t *node, const dt_result_t *result)
{
    // In a group that has received a subtree, revisions are higher than positions in the log.
    etcd_store_header (self->store, header,
                       node->applied_index + etcd_store_status_number (result, "index_offset"));
    if (node->leader != 0) { // Other gateways may never see the term of a candidate.
        etcd_store_note_term (self->store, node->term, (uint64_t) header->revision);
    }
    const uint64_t term = etcd_store_term (self->store);
    header->raft_term = node->term < term ? node->term : term;
}

// --- Status --------------------------------------------------------------------------------------

static void s_on_status (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    admin_node_t node;
    etcd_call_t *call = s_read (self, result, &node);
    if (call) {
        Etcdserverpb__StatusResponse answer = ETCDSERVERPB__STATUS_RESPONSE__INIT;
        Etcdserverpb__DowngradeInfo downgrade = ETCDSERVERPB__DOWNGRADE_INFO__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_status_errors_t errors;
        s_header (self, &header, &node, result);
        answer.header = &header;
        answer.version = (char *) etcd_call_version (call)->server;
        answer.storageversion = (char *) etcd_call_version (call)->cluster;
        answer.downgradeinfo = &downgrade;
        // As etcd's file, with the past, in whole pages and never of none: people divide by it.
        answer.dbsizeinuse = (int64_t) (etcd_store_status_number (result, "bytes") +
                                        etcd_store_status_number (result, "history_bytes"));
        answer.dbsize = (answer.dbsizeinuse / S_PAGE_BYTES + 1) * S_PAGE_BYTES;
        answer.leader = node.leader;
        answer.raftindex = node.commit_index;
        answer.raftterm = node.term;
        answer.raftappliedindex = node.applied_index;
        answer.islearner = etcd_monitor_state (etcd_store_monitor (self->store))->is_learner;
        answer.errors = errors.list;
        if (node.leader == 0) {
            errors.list[answer.n_errors++] = "etcdserver: no leader";
        }
        if (strcmp (admin_node_health (&node), "ok") != 0) {
            errors.list[answer.n_errors++] = (char *) admin_node_health (&node);
        }
        etcd_alarm_add_to_status (call, result->node_id, &answer, &errors);
        etcd_call_reply (call, &answer.base);
    }
    free (self);
}

static void s_status (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_ask_t *self = s_new (call);
    if (self) {
        etcd_monitor_ask_status (etcd_store_monitor (self->store), self->store, S_STATUS_MS,
                                 s_on_status, self);
    }
}

// --- Hash ----------------------------------------------------------------------------------------

static uint32_t s_fold (uint64_t digest)
{
    return (uint32_t) (digest ^ digest >> 32);
}

static void s_on_hash (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    admin_node_t node;
    etcd_call_t *call = etcd_hash_end_without_node (self->unary.call, self->store, result)
                            ? NULL
                            : s_read (self, result, &node);
    if (call) {
        Etcdserverpb__HashResponse answer = ETCDSERVERPB__HASH_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        s_header (self, &header, &node, result);
        answer.header = &header;
        answer.hash = s_fold (node.digest);
        etcd_call_reply (call, &answer.base);
    }
    free (self);
}

static void s_hash (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_ask_t *self = s_new (call);
    if (self) {
        ETCD_STORE_ASK (etcd_store_home (self->store), s_on_hash, self, dt_client_status_async,
                        &(dt_call_options_t){.timeout_ms = etcd_hash_timeout_ms (self->store)});
    }
}

// --- what there is nothing to do for ---------------------------------------------------------------

static void s_defragment (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    etcd_store_t *store = etcd_store_of (call);
    if (store) {
        Etcdserverpb__DefragmentResponse answer = ETCDSERVERPB__DEFRAGMENT_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (store, &header, 0);
        answer.header = &header;
        etcd_call_reply (call, &answer.base);
    }
}

// A downgrade prepares etcd's files for an older program. There are no such files, so none is ever
// in progress, and one that etcd would start is refused.
static void s_downgrade (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__DowngradeRequest *request =
        (const Etcdserverpb__DowngradeRequest *) message;
    const etcd_version_t *version = etcd_call_version (call);
    etcd_store_t *store = etcd_store_of (call);
    unsigned major, minor;
    if (!store) {
        return;
    }
    if (request->action == ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__CANCEL) {
        Etcdserverpb__DowngradeResponse answer = ETCDSERVERPB__DOWNGRADE_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (store, &header, 0);
        answer.header = &header;
        answer.version = (char *) version->cluster;
        etcd_call_reply (call, &answer.base);
    } else if (!etcd_version_parse_target (request->version, &major, &minor)) {
        etcd_call_end (call, ETCD_INVALID_ARGUMENT,
                       "etcdserver: wrong downgrade target version format");
    } else if (major != 3 || minor + 1 != version->minor) {
        etcd_call_end (call, ETCD_INVALID_ARGUMENT, "etcdserver: invalid downgrade target version");
    } else {
        etcd_call_end (call, ETCD_FAILED_PRECONDITION,
                       "etcdserver: there is no etcd storage to downgrade; to report another "
                       "version, start the gateway with --etcd-version");
    }
}

// --- MoveLeader ----------------------------------------------------------------------------------

static void s_on_moved (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    etcd_call_t *call = self->unary.call;
    if (call && dt_code_is_success (result->code)) {
        Etcdserverpb__MoveLeaderResponse answer = ETCDSERVERPB__MOVE_LEADER_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, 0);
        answer.header = &header;
        etcd_call_reply (call, &answer.base);
    } else if (call) {
        bool bad = result->code == DT_BAD_CHANGE || result->code == DT_NOT_CAUGHT_UP ||
                   result->code == DT_CLIENT_REQ_ERROR || result->code == DT_MALFORMED;
        etcd_error_end (call,
                        bad ? ETCD_ERROR_BAD_LEADER_TRANSFEREE : etcd_error_of_result (result));
    }
    free (self);
}

static void s_move_leader (etcd_call_t *call, const ProtobufCMessage *message)
{
    uint64_t target = ((const Etcdserverpb__MoveLeaderRequest *) message)->targetid;
    if (target == 0 || target > UINT32_MAX) {
        etcd_error_end (call, ETCD_ERROR_BAD_LEADER_TRANSFEREE);
        return;
    }
    s_ask_t *self = s_new (call);
    if (!self) {
        return;
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, target);
    ETCD_STORE_ASK (self->store, s_on_moved, self, dt_client_admin_async, DT_ADMIN_TRANSFER_LEADER,
                    dt_bytes (body.data, body.bytes), NULL);
    dt_buffer_deinit (&body);
}

#define S_METHOD(name, json, type, function)                                                       \
    {                                                                                              \
        .path = "/etcdserverpb.Maintenance/" name, .json_path = (json),                            \
        .request = &etcdserverpb__##type##request__descriptor,                                     \
        .answer = &etcdserverpb__##type##response__descriptor, .on_message = (function),           \
        .on_gone = etcd_unary_gone,                                                                \
    }

const etcd_method_t etcd_maintenance_methods[] = {
    S_METHOD ("Alarm", "/v3/maintenance/alarm", alarm_, etcd_alarm),
    S_METHOD ("Status", "/v3/maintenance/status", status_, s_status),
    S_METHOD ("Defragment", "/v3/maintenance/defragment", defragment_, s_defragment),
    S_METHOD ("Hash", "/v3/maintenance/hash", hash_, s_hash),
    S_METHOD ("Downgrade", "/v3/maintenance/downgrade", downgrade_, s_downgrade),
    S_METHOD ("HashKV", "/v3/maintenance/hashkv", hash_kv, etcd_hash_kv),
    {
        .path = "/etcdserverpb.Maintenance/Snapshot",
        .json_path = "/v3/maintenance/snapshot",
        .request = &etcdserverpb__snapshot_request__descriptor,
        .answer = &etcdserverpb__snapshot_response__descriptor,
        .streams = true,
        .on_message = etcd_snapshot,
        .on_gone = etcd_download_gone,
        .on_room = etcd_download_room,
    },
    S_METHOD ("MoveLeader", "/v3/maintenance/transfer-leadership", move_leader_, s_move_leader),
    {0},
};
