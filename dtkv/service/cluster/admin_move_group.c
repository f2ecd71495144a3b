// The group that is created for a move: no two moves get the same one, and none is left behind.

#include <inttypes.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/service/cluster/admin_move.h"
#include "dtkv/service/cluster/admin_replicas.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/msgpack_writer.h"

// Adding a group twice is not an error, so two callers could not tell that they chose the same id.
// The lock is a session of the first group, because an operator may have no permission to write keys.
#define S_LOCK_ID UINT64_C (0x6e65772d67726f75)

enum {
    S_LOCK_MS = 30000, // The lock of a caller that has died ends after this time.
    S_RETRY_MS = 50,
};

int admin_move_lock_ids (service_caller_t *caller)
{
    const dt_call_options_t options = {.timeout_ms = caller->timeout_ms};
    const service_retry_t retry =
        service_retry ((uint64_t) 2 * S_LOCK_MS, S_RETRY_MS, caller->is_interrupted);
    int code;
    do {
        code = dt_client_session_open_as (caller->client, S_LOCK_ID, S_LOCK_MS, &options, NULL);
    } while (code == DT_SESSION_EXISTS && service_retry_wait (&retry));
    return code;
}

void admin_move_unlock_ids (service_caller_t *caller)
{
    const dt_call_options_t options = {.timeout_ms = caller->timeout_ms};
    (void) dt_client_session_close (caller->client, DT_SESSION_WISHED | S_LOCK_ID, &options, NULL);
}

uint64_t admin_move_token_for_new (uint32_t group)
{
    return admin_reconciler_token () << 32 | (uint32_t) ~group;
}

// Wait until the group has deleted its copy, and return whether it is as it was created.
static bool s_is_unused (service_caller_t *caller, uint32_t group)
{
    const dt_call_options_t options = {.group = group,
                                       .timeout_ms = admin_link_brief_ms (&caller->cluster)};
    const service_retry_t retry =
        service_retry (caller->timeout_ms, S_RETRY_MS, caller->is_interrupted);
    protocol_subtree_status_t status = {0};
    dt_result_t *result = NULL;
    bool is_read;
    do {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 1);
        msgpack_write_array (&body, 0);
        is_read = admin_subtree_ask (caller->client, options, DT_ADMIN_SUBTREE_STATUS, &body,
                                     &result) == DT_SUCCESS &&
                  protocol_subtree_status_read (
                      &status, (msgpack_slice_t){result->body.data, result->body.bytes});
    } while (is_read && protocol_subtree_has_copy (&status) && service_retry_wait (&retry));
    dt_result_free (&result);
    return is_read && protocol_subtree_is_unused (&status);
}

bool admin_move_remove_target (service_caller_t *caller, const cluster_plan_t *move)
{
    const uint32_t group = move->goal.subtree.target;
    const dt_call_options_t options = {.group = group, .timeout_ms = caller->timeout_ms};
    dt_group_t config;
    if (move->goal.kind != CLUSTER_PLAN_SUBTREE ||
        !protocol_subtree_has_own_target (move->token, group) || !s_is_unused (caller, group) ||
        admin_read_config (caller->client, options, &config, NULL) != DT_SUCCESS) {
        return false;
    }
    admin_roster_t roster = {.work = {.caller = caller, .group = group}};
    admin_roster_add_members (&roster, &config);
    const bool is_gone = admin_replicas_remove (&roster, (admin_removal_t){0}) == 0;
    if (is_gone) {
        service_remark (caller, "group %" PRIu32 " was created for this move, and has been removed",
                        group);
    }
    admin_roster_deinit (&roster);
    return is_gone;
}
