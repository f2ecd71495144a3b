// The gateway serves as long as it answers. How its cluster is, /health says.

#include "dtkv/etcd/api/etcd_methods.h"

#include <string.h>

#include "dtkv/etcd/proto/healthpb.pb-c.h"

// The empty name stands for the whole gateway. `dtctl import-etcd` asks for the service Move.
static bool s_is_known (const char *service)
{
    return !*service || strcmp (service, "dongtingpb.Move") == 0;
}

static void s_check (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Grpc__Health__V1__HealthCheckRequest *request = (const void *) message;
    if (!s_is_known (request->service)) {
        etcd_call_end (call, ETCD_NOT_FOUND, "unknown service");
        return;
    }
    Grpc__Health__V1__HealthCheckResponse answer = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    answer.status = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING;
    etcd_call_reply (call, &answer.base);
}

// Says it once, and again if it changed: which it does only when the gateway ends, and the call with it.
static void s_watch (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Grpc__Health__V1__HealthCheckRequest *request = (const void *) message;
    Grpc__Health__V1__HealthCheckResponse answer = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    answer.status = !s_is_known (request->service)
                        ? GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVICE_UNKNOWN
                        : GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING;
    etcd_call_answer (call, &answer.base);
}

const etcd_method_t etcd_health_methods[] = {
    {ETCD_METHOD ("/grpc.health.v1.Health/Check", NULL, grpc__health__v1__health_check, s_check)},
    {ETCD_METHOD ("/grpc.health.v1.Health/Watch", NULL, grpc__health__v1__health_check, s_watch),
     .streams = true},
    {0},
};
