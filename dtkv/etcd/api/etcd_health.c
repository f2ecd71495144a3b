// The gateway serves as long as it answers. How its cluster is, /health says.

#include "dtkv/etcd/api/etcd_methods.h"

#include <string.h>

#include "dtkv/service/etcd/proto/healthpb.pb-c.h"

// Watch would answer again if the status changed, which it does only when the gateway ends, and the call
// with it.
static void s_check (etcd_call_t *call, const ProtobufCMessage *message)
{
    const char *service = ((const Grpc__Health__V1__HealthCheckRequest *) message)->service;
    // The empty name stands for the whole gateway. `dtctl import-etcd` asks for the service Move.
    const bool is_known = !*service || strcmp (service, "dongtingpb.Move") == 0;
    Grpc__Health__V1__HealthCheckResponse answer = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    answer.status = is_known
                        ? GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING
                        : GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVICE_UNKNOWN;
    if (etcd_call_method (call)->streams) {
        etcd_call_answer (call, &answer.base);
    } else if (is_known) {
        etcd_call_reply (call, &answer.base);
    } else {
        etcd_call_end (call, ETCD_NOT_FOUND, "unknown service");
    }
}

const etcd_method_t etcd_health_methods[] = {
    {ETCD_METHOD ("/grpc.health.v1.Health/Check", NULL, grpc__health__v1__health_check, s_check)},
    {ETCD_METHOD ("/grpc.health.v1.Health/Watch", NULL, grpc__health__v1__health_check, s_check),
     .streams = true},
    {0},
};
