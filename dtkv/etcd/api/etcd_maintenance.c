// Maintenance: what the gateway's own node says of itself, the alarms, and who leads.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/etcd/api/etcd_download.h"
#include "dtkv/etcd/api/etcd_hash.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/protocol/msgpack_writer.h"

enum { S_PAGE_BYTES = 4096, S_STATUS_MS = 5000 };

// The header of a response that describes one node, which may be behind.
static void s_header (const etcd_unary_t *self, Etcdserverpb__ResponseHeader *header,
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

// --- Alarm ---------------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary;
    bool disarms;                 // The action is DEACTIVATE.
    Etcdserverpb__AlarmType type; // that is to be disarmed
    bool has_waited;              // A survey has timed out.
} s_alarm_t;

static etcd_survey_t *s_survey (etcd_call_t *call)
{
    return etcd_monitor_survey (etcd_store_monitor (etcd_call_store (call)));
}

// Fill `alarms` with the active ones, and return their number.
static size_t s_list_alarms (etcd_call_t *call, Etcdserverpb__AlarmMember alarms[2])
{
    const etcd_findings_t *findings = etcd_survey_findings (s_survey (call));
    const bool active[] = {findings->no_space, findings->corrupt};
    const Etcdserverpb__AlarmType types[] = {ETCDSERVERPB__ALARM_TYPE__NOSPACE,
                                             ETCDSERVERPB__ALARM_TYPE__CORRUPT};
    size_t count = 0;
    for (size_t i = 0; i < 2; i++) {
        if (active[i]) {
            etcdserverpb__alarm_member__init (&alarms[count]);
            alarms[count].memberid = findings->node.answers
                                         ? findings->node_id
                                         : etcd_store_member (etcd_call_store (call));
            alarms[count++].alarm = types[i];
        }
    }
    return count;
}

static void s_reply_alarms (const s_alarm_t *self, etcd_call_t *call)
{
    Etcdserverpb__AlarmResponse answer = ETCDSERVERPB__ALARM_RESPONSE__INIT;
    Etcdserverpb__AlarmMember alarms[2], *order[2];
    const size_t count = s_list_alarms (call, alarms);
    for (size_t i = 0; i < count; i++) {
        if (!self->disarms || alarms[i].alarm == self->type) {
            order[answer.n_alarms++] = &alarms[i];
        }
    }
    if (self->disarms && self->type == ETCDSERVERPB__ALARM_TYPE__NOSPACE) {
        etcd_survey_disarm (s_survey (call));
    }
    answer.alarms = order;
    etcd_unary_reply (&(etcd_unary_t){call, etcd_call_store (call)}, &answer.base, 0);
}

static void s_on_surveyed (void *user)
{
    s_alarm_t *self = user;
    etcd_call_t *call = self->unary.call;
    if (call) {
        // A gateway whose key has no permissions still knows of the writes that were refused.
        const int code = etcd_survey_findings (s_survey (call))->code;
        if (code == DT_TIMEOUT && !self->has_waited) { // The own node may have failed just now.
            self->has_waited = true;
            etcd_survey_refresh (s_survey (call), s_on_surveyed, self);
            return;
        }
        if (code == DT_SUCCESS || code == DT_DENIED) {
            s_reply_alarms (self, call);
        } else {
            etcd_error_end (call, etcd_error_of (code));
        }
    }
    free (self);
}

static void s_alarm (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AlarmRequest *request = (const void *) message;
    if (request->action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE) {
        etcd_call_end (call, ETCD_UNIMPLEMENTED,
                       "etcdserver: alarms are raised automatically and cannot be activated");
        return;
    }
    s_alarm_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        self->disarms = request->action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
        self->type = request->alarm;
        etcd_survey_refresh (s_survey (call), s_on_surveyed, self);
    }
}

// --- Status --------------------------------------------------------------------------------------

typedef struct {
    char *list[5];
    size_t count;
    char texts[3][96]; // for the two alarms, and for a node that stands in
} s_errors_t;

// What is wrong with a node that has sent its status, and with the cluster.
static void s_list_errors (s_errors_t *self, etcd_call_t *call, const admin_node_t *node,
                           uint32_t node_id)
{
    if (node->leader == 0) {
        self->list[self->count++] = "etcdserver: no leader";
    }
    if (strcmp (admin_node_health (node), "ok") != 0) {
        self->list[self->count++] = (char *) admin_node_health (node);
    }
    Etcdserverpb__AlarmMember alarms[2];
    const size_t count = s_list_alarms (call, alarms);
    for (size_t i = 0; i < count; i++) {
        snprintf (self->texts[i], sizeof self->texts[i], "memberID:%" PRIu64 " alarm:%s ",
                  alarms[i].memberid,
                  alarms[i].alarm == ETCDSERVERPB__ALARM_TYPE__NOSPACE ? "NOSPACE" : "CORRUPT");
        self->list[self->count++] = self->texts[i];
    }
    const etcd_monitor_state_t *state =
        etcd_monitor_state (etcd_store_monitor (etcd_call_store (call)));
    if (!state->own_node_serves || (state->own_node != 0 && node_id != state->own_node)) {
        snprintf (self->texts[2], sizeof self->texts[2],
                  "the gateway's own node does not serve; this is the status of node %" PRIu32,
                  node_id);
        self->list[self->count++] = self->texts[2];
    }
}

static void s_on_status (void *user, const dt_result_t *result)
{
    etcd_unary_t *self = user;
    if (etcd_unary_check (self, result)) {
        etcd_call_t *call = self->call;
        Etcdserverpb__StatusResponse answer = ETCDSERVERPB__STATUS_RESPONSE__INIT;
        Etcdserverpb__DowngradeInfo downgrade = ETCDSERVERPB__DOWNGRADE_INFO__INIT;
        Etcdserverpb__ResponseHeader header;
        s_errors_t errors = {0};
        admin_node_t node = {0};
        admin_node_read (&node, result);
        s_header (self, &header, &node, result);
        s_list_errors (&errors, call, &node, result->node_id);
        answer.header = &header;
        answer.version = (char *) etcd_call_version (call)->server;
        answer.storageversion = (char *) etcd_call_version (call)->cluster;
        answer.downgradeinfo = &downgrade;
        // As etcd's file, with the past, in whole pages and never of none: people divide by it.
        answer.dbsizeinuse = (int64_t) (etcd_store_status_number (result, "bytes") +
                                        etcd_store_status_number (result, "history_bytes"));
        answer.dbsize = (answer.dbsizeinuse / S_PAGE_BYTES + 1) * S_PAGE_BYTES;
        answer.dbsizequota = (int64_t) etcd_survey_findings (s_survey (call))->usage.bytes_max;
        answer.leader = node.leader;
        answer.raftindex = node.commit_index;
        answer.raftterm = node.term;
        answer.raftappliedindex = node.applied_index;
        answer.islearner = etcd_monitor_state (etcd_store_monitor (self->store))->is_learner;
        answer.errors = errors.list;
        answer.n_errors = errors.count;
        etcd_call_reply (call, &answer.base);
    }
    free (self);
}

static void s_status (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        etcd_monitor_ask_status (etcd_store_monitor (self->store), self->store, S_STATUS_MS,
                                 s_on_status, self);
    }
}

// --- Hash ----------------------------------------------------------------------------------------

static void s_on_hash (void *user, const dt_result_t *result)
{
    etcd_unary_t *self = user;
    if (!etcd_hash_end_without_node (self->call, self->store, result) &&
        etcd_unary_check (self, result)) {
        admin_node_t node = {0};
        admin_node_read (&node, result);
        Etcdserverpb__HashResponse answer = ETCDSERVERPB__HASH_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        s_header (self, &header, &node, result);
        answer.header = &header;
        answer.hash = (uint32_t) (node.digest ^ node.digest >> 32);
        etcd_call_reply (self->call, &answer.base);
    }
    free (self);
}

static void s_hash (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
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
        etcd_unary_reply (&(etcd_unary_t){call, store}, NULL, 0);
    }
}

// A downgrade prepares etcd's files for an older program. There are no such files, so none is ever
// in progress, and one that etcd would start is refused.
static void s_downgrade (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__DowngradeRequest *request = (const void *) message;
    const etcd_version_t *version = etcd_call_version (call);
    etcd_store_t *store = etcd_store_of (call);
    unsigned major, minor;
    if (!store) {
        return;
    }
    if (request->action == ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__CANCEL) {
        Etcdserverpb__DowngradeResponse answer = ETCDSERVERPB__DOWNGRADE_RESPONSE__INIT;
        answer.version = (char *) version->cluster;
        etcd_unary_reply (&(etcd_unary_t){call, store}, &answer.base, 0);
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

static void s_on_moved (void *unary, const dt_result_t *result)
{
    if (result->code == DT_BAD_CHANGE || result->code == DT_NOT_CAUGHT_UP ||
        result->code == DT_CLIENT_REQ_ERROR || result->code == DT_MALFORMED) {
        etcd_unary_fail (unary, ETCD_ERROR_BAD_LEADER_TRANSFEREE);
    } else if (etcd_unary_check (unary, result)) {
        etcd_unary_reply (unary, NULL, 0);
    }
    free (unary);
}

static void s_move_leader (etcd_call_t *call, const ProtobufCMessage *message)
{
    uint64_t target = ((const Etcdserverpb__MoveLeaderRequest *) message)->targetid;
    if (target == 0 || target > UINT32_MAX) {
        etcd_error_end (call, ETCD_ERROR_BAD_LEADER_TRANSFEREE);
        return;
    }
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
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

const etcd_method_t etcd_maintenance_methods[] = {
    {ETCD_UNARY ("/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", etcdserverpb__alarm,
                 s_alarm)},
    {ETCD_UNARY ("/etcdserverpb.Maintenance/Status", "/v3/maintenance/status", etcdserverpb__status,
                 s_status)},
    {ETCD_UNARY ("/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment",
                 etcdserverpb__defragment, s_defragment)},
    {ETCD_UNARY ("/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash", etcdserverpb__hash,
                 s_hash)},
    {ETCD_UNARY ("/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade",
                 etcdserverpb__downgrade, s_downgrade)},
    {
        .path = "/etcdserverpb.Maintenance/HashKV",
        .json_path = "/v3/maintenance/hashkv",
        .request = &etcdserverpb__hash_kvrequest__descriptor,
        .answer = &etcdserverpb__hash_kvresponse__descriptor,
        .on_message = etcd_hash_kv,
        .on_gone = etcd_unary_gone,
    },
    {ETCD_METHOD ("/etcdserverpb.Maintenance/Snapshot", "/v3/maintenance/snapshot",
                  etcdserverpb__snapshot, etcd_snapshot),
     .streams = true, .on_gone = etcd_download_gone, .on_room = etcd_download_room},
    {ETCD_UNARY ("/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership",
                 etcdserverpb__move_leader, s_move_leader)},
    {0},
};
