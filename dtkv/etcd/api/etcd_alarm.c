#include "dtkv/etcd/api/etcd_alarm.h"

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_monitor.h"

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
static size_t s_list (etcd_call_t *call, Etcdserverpb__AlarmMember alarms[2])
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

static void s_reply (const s_alarm_t *self, etcd_call_t *call)
{
    Etcdserverpb__AlarmResponse answer = ETCDSERVERPB__ALARM_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header;
    Etcdserverpb__AlarmMember alarms[2], *order[2];
    const size_t count = s_list (call, alarms);
    for (size_t i = 0; i < count; i++) {
        if (!self->disarms || alarms[i].alarm == self->type) {
            order[answer.n_alarms++] = &alarms[i];
        }
    }
    if (self->disarms && self->type == ETCDSERVERPB__ALARM_TYPE__NOSPACE) {
        etcd_survey_disarm (s_survey (call));
    }
    etcd_store_header (etcd_call_store (call), &header, 0);
    answer.header = &header;
    answer.alarms = order;
    etcd_call_reply (call, &answer.base);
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
            s_reply (self, call);
        } else {
            etcd_error_end (call, etcd_error_of (code));
        }
    }
    free (self);
}

void etcd_alarm (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AlarmRequest *request = (const Etcdserverpb__AlarmRequest *) message;
    if (request->action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE) {
        etcd_call_end (call, ETCD_UNIMPLEMENTED,
                       "etcdserver: alarms are raised automatically and cannot be activated");
    } else if (etcd_store_of (call)) {
        s_alarm_t *self = etcd_unary_new (call, sizeof *self);
        self->disarms = request->action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
        self->type = request->alarm;
        etcd_survey_refresh (s_survey (call), s_on_surveyed, self);
    }
}

void etcd_alarm_add_to_status (etcd_call_t *call, uint32_t node,
                               Etcdserverpb__StatusResponse *answer, etcd_status_errors_t *errors)
{
    Etcdserverpb__AlarmMember alarms[2];
    const size_t count = s_list (call, alarms);
    for (size_t i = 0; i < count; i++) {
        snprintf (errors->texts[i], sizeof errors->texts[i], "memberID:%" PRIu64 " alarm:%s ",
                  alarms[i].memberid,
                  alarms[i].alarm == ETCDSERVERPB__ALARM_TYPE__NOSPACE ? "NOSPACE" : "CORRUPT");
        errors->list[answer->n_errors++] = errors->texts[i];
    }
    const etcd_monitor_state_t *state =
        etcd_monitor_state (etcd_store_monitor (etcd_call_store (call)));
    if (!state->own_node_serves || (state->own_node != 0 && node != state->own_node)) {
        snprintf (errors->texts[2], sizeof errors->texts[2],
                  "the gateway's own node does not serve; this is the status of node %" PRIu32,
                  node);
        errors->list[answer->n_errors++] = errors->texts[2];
    }
    answer->dbsizequota = (int64_t) etcd_survey_findings (s_survey (call))->usage.bytes_max;
}
