// How a keeper asks the veto (raft/group/raft_veto.h) before a replica comes or goes.
//
// Calls of other nodes are not put to it. They carry out the cluster's own plans, which know more.

#include "base/dt_error.h"
#include "raft/hosting/raft_keeper_internal.h"

#define MS(n) (INT64_C (1000000) * (n))

#define PATIENCE_NS MS (4000)
#define PAUSE_NS    MS (50)

// A client may just have removed the obstacle, and does not repeat these requests. So the keeper
// gives the news time to arrive, unless the client would stop waiting first.
static int s_ask (const raft_keeper_t *self, const raft_keeper_request_t *request,
                  raft_veto_act_t act, uint32_t node_id, char *why)
{
    const raft_veto_t *veto = &self->options->cluster_view.veto;
    const net_requests_t *asked = request->asked;
    if (!veto->ask || asked->by_node != 0) {
        return 0;
    }
    int64_t end_ns = self->env->now_ns (self->env) + PATIENCE_NS;
    if (asked->deadline_ns > 0 && asked->deadline_ns - 4 * PAUSE_NS < end_ns) {
        end_ns = asked->deadline_ns - 4 * PAUSE_NS;
    }
    int rc;
    do {
        rc = veto->ask (veto->argument, act, asked->group_id, node_id, why);
    } while (rc < 0 && self->env->now_ns (self->env) < end_ns &&
             fiber_sleep_until (fiber_now_ns () + PAUSE_NS) == 0);
    return rc == DT_ERR_CHANGE_BUSY ? DT_ERR_BAD_CHANGE : rc;
}

static bool s_is_hosted (const group_entry_t *entry)
{
    return entry && (entry->state == GROUP_CREATING || entry->state == GROUP_SERVING);
}

int raft_keeper_may_host (const raft_keeper_t *self, const raft_keeper_request_t *request,
                          const raft_plan_t *plan, char why[RAFT_VETO_TEXT_BYTES])
{
    const group_entry_t *entry = group_catalog_find (self->catalog, request->asked->group_id);
    const bool returns = plan->flags & PROTOCOL_GROUP_RETURN;
    if (returns ? s_is_hosted (entry) : entry != NULL) {
        return 0; // This request creates no replica.
    }
    const raft_config_t *config = &plan->config;
    const uint32_t me = self->options->node_id;
    const bool founds = !returns && raft_config_is_voter (config, me);
    int rc = s_ask (self, request, founds ? RAFT_VETO_FOUND : RAFT_VETO_HOST, me, why);
    for (uint32_t i = 0; rc == 0 && founds && i < config->nodes_count; i++) {
        if (raft_config_is_member (config, config->nodes[i].id)) {
            rc = s_ask (self, request, RAFT_VETO_NAME, config->nodes[i].id, why);
        }
    }
    return rc;
}

int raft_keeper_may_drop (const raft_keeper_t *self, const raft_keeper_request_t *request,
                          char why[RAFT_VETO_TEXT_BYTES])
{
    return s_is_hosted (group_catalog_find (self->catalog, request->asked->group_id))
               ? s_ask (self, request, RAFT_VETO_DROP, self->options->node_id, why)
               : 0;
}
