// dtctl_bring - a node that is to join a group is given the group first, if it runs and has it not:
// else it would not answer whoever leads.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_lineage.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "transport/protocol/protocol_admin.h"

// Where the node is: as the command line says, or else as the group knows it, or that of requests
// that name none.
static void s_locate (dtctl_nodes_t *work, const admin_change_t *change, dt_group_node_t *place)
{
    const dt_node_ids_t nobody = {0};
    if (!dtctl_nodes_find (work, change->id) && (!change->peer || !change->service)) {
        uint32_t group = work->group;
        work->group = 0;
        dtctl_nodes_learn (work, &nobody);
        work->group = group;
    }
    if (!change->peer && !change->service) {
        dtctl_nodes_look_up (work, &(dt_node_ids_t){1, {change->id}});
    }
    const dt_group_node_t *known = dtctl_nodes_find (work, change->id);
    if (known) {
        *place = *known;
    }
    place->id = change->id;
    if (change->peer) {
        strncpy (place->peer, change->peer, sizeof place->peer - 1);
    }
    if (change->service) {
        strncpy (place->service, change->service, sizeof place->service - 1);
    }
}

// The group's state machine, if it was added with one: the node has to begin with it.
static void s_name_machine (const dt_group_t *config, dt_group_plan_t *plan)
{
    for (uint32_t i = 0; i < config->settings_count; i++) {
        if (strcmp (config->settings[i].name, "machine") == 0 && config->settings[i].given) {
            plan->settings[plan->settings_count++] = config->settings[i];
        }
    }
}

static int s_check (const dtctl_nodes_t *work, const dt_group_node_t *node, dt_group_plan_t *plan)
{
    const dtctl_question_t question = {.plan = plan, .wait_ms = work->ctl->timeout_ms};
    plan->flags |= DT_GROUP_CHECK;
    int code = dtctl_nodes_ask (work, node, &question, NULL);
    plan->flags &= ~(uint32_t) DT_GROUP_CHECK;
    return code;
}

// A node refuses a group that it had before, unless it is asked to take it back. The plan stays as
// it is if the node cannot do that, for example because it is older than 0.3.0.
static void s_allow_return (const dtctl_nodes_t *work, const dt_group_t *config,
                            const dt_group_node_t *node, dt_group_plan_t *plan)
{
    if (s_check (work, node, plan) != DT_DENIED) {
        return;
    }
    // The leader's term stands in for the node's lost vote only once its removal is committed.
    bool is_out = dtctl_group_is_from_leader (config) && !config->joint &&
                  !admin_change_may_vanish (config) &&
                  !admin_change_has (&config->voters, node->id);
    plan->flags = PROTOCOL_GROUP_RETURN;
    plan->index = is_out ? config->term : 0;
    if (s_check (work, node, plan) != DT_SUCCESS) {
        plan->flags = 0;
        plan->index = 0;
    }
}

// The configuration as it is: the node waits until it is added to that.
static int s_give (dtctl_nodes_t *work, const dt_group_t *config, const dt_group_node_t *node)
{
    dt_group_plan_t *plan = dt_zalloc (1, sizeof *plan);
    plan->voters = config->voters;
    plan->observers = config->observers;
    plan->members_count = config->members_count;
    memcpy (plan->members, config->members, sizeof plan->members);
    s_name_machine (config, plan);
    s_allow_return (work, config, node, plan);
    const dtctl_question_t question = {.plan = plan, .wait_ms = work->ctl->timeout_ms};
    int code = dtctl_nodes_do (work, node, &question, "is there", false);
    free (plan);
    return dt_code_is_success (code) || code == DT_TIMEOUT ? 0 : DTCTL_EXIT_PRECONDITION;
}

// The group that a reply to `status` is about, or 0. Frees the result.
static uint32_t s_group_of_status (int code, dt_result_t **result_p)
{
    uint32_t group = 0;
    dt_iterator_t items;
    if (dt_code_is_success (code) && dt_result_status (*result_p, &items)) {
        for (dt_status_item_t item; dt_status_item_next (&items, &item);) {
            if (item.name.bytes == 5 && memcmp (item.name.data, "group", 5) == 0) {
                group = (uint32_t) item.number;
            }
        }
    }
    dt_result_free (result_p);
    return group;
}

// A node that does not host the first group has no status of it, and the client would keep asking
// it until the timeout. So ask the group's members. Returns 0 if the node is one, or none answers.
static uint32_t s_ask_other_nodes_for_id (dtctl_t *self)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    const dtctl_question_t question = {.call = dt_client_status, .wait_ms = DTCTL_NODES_ASK_MS};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    dt_result_t *result = NULL;
    work->ctl = self;
    if (dt_code_is_success (dt_client_group_get (self->client, &options, &result)) &&
        dt_result_group (result, config) && !admin_change_belongs (config, self->limits.node_id)) {
        dtctl_nodes_know (work, config);
    }
    dt_result_free (&result);
    uint32_t group = 0;
    for (uint32_t i = 0; group == 0 && i < work->count; i++) {
        const int code = dtctl_nodes_ask (work, &work->nodes[i], &question, &result);
        group = s_group_of_status (code, &result);
    }
    free (work);
    free (config);
    return group;
}

uint32_t dtctl_group_id (dtctl_t *self)
{
    const uint32_t group = self->group ? self->group : s_ask_other_nodes_for_id (self);
    if (group != 0) {
        return group;
    }
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    const int code = dt_client_status (self->client, &options, &result);
    return s_group_of_status (code, &result);
}

// Whether somebody else answers where the node is said to be.
static int s_check_identity (const dtctl_t *self, const dt_group_node_t *node,
                             const dt_limits_t *found)
{
    if (found->node_id == node->id && found->cluster_id == self->limits.cluster_id) {
        return 0;
    }
    dtctl_complain ("the node at %s is node %" PRIu32 " of cluster %" PRIu64 ", not node %" PRIu32
                    " of cluster %" PRIu64 ": nothing was changed",
                    node->service, found->node_id, found->cluster_id, node->id,
                    self->limits.cluster_id);
    return DTCTL_EXIT_PRECONDITION;
}

int dtctl_group_bring (dtctl_t *self, const dt_group_t *config, admin_change_t *change,
                       dt_group_node_t *place)
{
    const uint32_t group = dtctl_group_id (self);
    const bool is_new = !admin_change_belongs (config, change->id);
    int rc = is_new ? dtctl_lineage_check_member (self, group, change->id) : 0;
    if (rc != 0) {
        return rc;
    }
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    work->ctl = self;
    work->group = self->group;
    dtctl_nodes_know (work, config);
    s_locate (work, change, place);
    change->peer = place->peer[0] ? place->peer : NULL;
    change->service = place->service[0] ? place->service : NULL;
    work->group = group;
    dt_limits_t limits;
    dtctl_hosted_t found;
    bool answers = change->service && dtctl_nodes_identify (work, place, &limits);
    rc = answers ? s_check_identity (self, place, &limits) : 0;
    answers = rc == 0 && answers && group != 0 && dtctl_nodes_list (work, place, false, &found);
    if (answers && is_new && strcmp (found.state, "leads") == 0) {
        dtctl_complain ("node %" PRIu32 " leads a different group with the id %" PRIu32
                        ": nothing was changed",
                        place->id, group);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (answers && !found.state[0] && !dtctl_args_has (&self->args, "dry-run")) {
        rc = s_give (work, config, place);
    }
    free (work);
    return rc;
}
