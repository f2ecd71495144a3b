// Removes the group that was created for a move which has failed or been cancelled, if no client has.
// This is for a node that is alone. In a cluster, the move is a plan, and the reconciler does it.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/cluster/reconciler/reconciler_step_config.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_subtree.h"

#define LOOK_NS CLUSTER_MS (500)

static bool s_is_only_here (migrator_job_t *job)
{
    reconciler_config_t *config = dt_zalloc (1, sizeof *config);
    const bool is_only_here =
        migrator_call (job, NULL, PROTOCOL_CONFIG_GET, &(dt_buffer_t){0}) == 0 &&
        reconciler_config_read (config, job->reply.body.data, job->reply.body.bytes) == 0 &&
        config->members_count == 1;
    free (config);
    return is_only_here;
}

static bool s_read_status (migrator_job_t *job, protocol_subtree_status_t *status)
{
    const dt_buffer_t *reply = &job->reply.body;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 0);
    const int code = migrator_call (job, NULL, PROTOCOL_SUBTREE_STATUS, &body);
    dt_buffer_deinit (&body);
    return code == 0 &&
           protocol_subtree_status_read (status, (msgpack_slice_t){reply->data, reply->bytes});
}

void migrator_drop_unused (migrator_job_t *job)
{
    const int64_t due_ns = fiber_now_ns () + CLUSTER_MS ((int64_t) PROTOCOL_SUBTREE_UNUSED_MS);
    protocol_subtree_status_t status;
    do {
        migrator_pause (job, LOOK_NS);
        if (!migrator_leads (job)) {
            return;
        }
    } while (fiber_now_ns () < due_ns || !s_read_status (job, &status) ||
             protocol_subtree_has_copy (&status));
    if (protocol_subtree_is_unused (&status) && s_is_only_here (job) &&
        migrator_call (job, NULL, PROTOCOL_GROUP_REMOVE, &(dt_buffer_t){0}) == 0) {
        dt_log_info (job->migrator->service.env, "moves",
                     "removed group %" PRIu32 ", which was created for a move and is unused",
                     job->group_id);
    }
}
