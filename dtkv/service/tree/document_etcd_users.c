#include "dtkv/service/tree/document_etcd_users.h"

int document_refuse_etcd_users (service_caller_t *caller, dt_bytes_t path)
{
    return service_refuse_at (caller, SERVICE_IN_THE_WAY, path,
                              "holds the users of an etcd gateway, and changing it could turn "
                              "authentication off; leave that key out, or run etcdctl auth disable "
                              "first");
}
