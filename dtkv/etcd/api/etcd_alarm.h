// etcd_alarm - the alarms NOSPACE and CORRUPT, as the Maintenance service reports them.

#ifndef ETCD_ALARM_H
#define ETCD_ALARM_H

#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/etcd/rpc/etcd_call.h"

// The on_message of the method Alarm. Its on_gone is etcd_unary_gone.
void etcd_alarm (etcd_call_t *call, const ProtobufCMessage *message);

enum { ETCD_STATUS_ERRORS_MAX = 6 };

// The memory for the errors in a response to Status.
typedef struct {
    char *list[ETCD_STATUS_ERRORS_MAX];
    char texts[3][96];
} etcd_status_errors_t;

// Set the quota in a response to Status, and append the active alarms to its errors, which must be in
// errors->list. If `node` has sent the status in place of the gateway's own node, append that too.
void etcd_alarm_add_to_status (etcd_call_t *call, uint32_t node,
                               Etcdserverpb__StatusResponse *answer, etcd_status_errors_t *errors);

#endif // ETCD_ALARM_H
