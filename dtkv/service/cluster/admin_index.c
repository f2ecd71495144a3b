#include "dtkv/service/cluster/admin_index.h"

#include "dtkv/client/dt_client_past.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "transport/protocol/protocol_index.h"

// What a group's history says about an index. A higher number is a better claim.
typedef enum { S_FOREIGN, S_SILENT, S_PASSED, S_OWN } s_claim_t;

// Every group has a root directory of its own.
static s_claim_t s_ask (service_caller_t *caller, uint32_t group, uint64_t index)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = caller->timeout_ms};
    dt_result_t *result = NULL;
    const int code = dt_client_get_at (caller->client, dt_text (""), index, &options, &result);
    const bool is_foreign = code == DT_CLIENT_REQ_ERROR ||
                            (result && dt_result_reason (result) == DT_REASON_FOREIGN_INDEX);
    dt_result_free (&result);
    return is_foreign             ? S_FOREIGN
           : code == DT_SUCCESS   ? S_OWN
           : code == DT_COMPACTED ? S_PASSED
                                  : S_SILENT;
}

// All groups count from 1, so only an index in a group's own range shows where it is from. The group
// need not be mounted any more.
uint32_t admin_index_find_group (service_caller_t *caller, uint64_t index)
{
    s_claim_t best = index < PROTOCOL_INDEX_DISTANCE ? S_OWN : s_ask (caller, caller->group, index);
    admin_cluster_t view = {0};
    if (best == S_OWN || best == S_SILENT || admin_cluster_see (&view, caller, 0) != 0) {
        return 0;
    }
    uint32_t found = 0;
    for (size_t i = 0; i < view.catalog.groups_count; i++) {
        const cluster_group_t *group = &view.catalog.groups[i];
        const s_claim_t claim = group->is_tree ? s_ask (caller, group->id, index) : S_FOREIGN;
        if (claim == S_OWN && best == S_OWN) {
            found = 0; // Two groups have given it out.
        } else if (claim > best && claim != S_SILENT) {
            best = claim;
            found = group->id;
        }
    }
    admin_cluster_deinit (&view);
    return found;
}
