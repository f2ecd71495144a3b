#include "dtkv/service/cluster/admin_work.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"

enum { LEADER_POLL_MS = 100, LEADER_ASKS = 3 };

dt_call_options_t admin_work_options (const admin_work_t *self)
{
    dt_call_options_t options = self->caller->options (self->caller, 0);
    options.group = self->group;
    return options;
}

service_retry_t admin_work_retry (const admin_work_t *self, uint32_t pause_ms)
{
    return service_retry (self->caller->timeout_ms, pause_ms, self->caller->is_interrupted);
}

int admin_work_finish (admin_work_t *self, const char *action, int code, dt_result_t **result_p)
{
    const int rc =
        dt_code_is_success (code)
            ? 0
            : service_fail_as (self->caller, action, dt_bytes (NULL, 0), code, *result_p);
    dt_result_free (result_p);
    return rc;
}

// A group makes one change at a time, and nodes and etcd gateways make changes of their own.
bool admin_work_again (const service_retry_t *retry, int code)
{
    return (code == DT_CHANGE_BUSY || code == DT_NOT_READY) && service_retry_wait (retry);
}

// --- single nodes --------------------------------------------------------------------------------

// With the name of the caller's client, it would share that client's connections if the endpoint is the
// same, and any connected node could answer. With another group as its default, it would discover that
// group's members, and turn to them if the node lacks the work's group.
dt_client_t *admin_work_link (admin_work_t *self, const dt_group_node_t *node, admin_link_t *link)
{
    const admin_address_t address = {.endpoint = node->service,
                                     .name = "dtctl node",
                                     .group = self->group,
                                     .timeout_ms = ADMIN_ASK_MS,
                                     .is_any_cluster = true};
    const int code = admin_link_open (link, &self->caller->cluster, address);
    memcpy (self->unreached, link->why, sizeof self->unreached);
    if (code != DT_SUCCESS) {
        admin_link_close (link);
    }
    return link->client;
}

int admin_work_ask (admin_work_t *self, const dt_group_node_t *node, admin_question_t question,
                    dt_result_t **result_p)
{
    admin_link_t link;
    dt_client_t *client = admin_work_link (self, node, &link);
    if (!client) {
        return DT_TIMEOUT;
    }
    dt_call_options_t options = admin_work_options (self);
    options.timeout_ms = question.is_brief ? ADMIN_ASK_MS : self->caller->timeout_ms;
    const int code = question.call
                         ? question.call (client, &options, result_p)
                         : dt_client_group_add (client, question.plan, &options, result_p);
    admin_link_close (&link);
    return code;
}

bool admin_work_had_group (int code, const dt_result_t *result)
{
    return code == DT_DENIED && dt_result_reason (result) == DT_REASON_GROUP_ID_USED;
}

void admin_work_show (const admin_work_t *self, uint32_t node, const char *state,
                      const char *detail)
{
    if (self->show) {
        self->show (self->caller, self->group, node, state, detail);
    }
}

void admin_work_settle (admin_work_t *self, uint32_t node, const char *past, int code,
                        dt_result_t **result_p)
{
    const bool is_done = dt_code_is_success (code);
    if (past || (!is_done && code != DT_TIMEOUT)) {
        admin_take_text (self->detail, sizeof self->detail,
                         is_done     ? dt_text ("")
                         : *result_p ? (*result_p)->message
                                     : dt_text (self->unreached));
        self->undone += !is_done;
        self->is_denied |= code == DT_DENIED && !admin_work_had_group (code, *result_p);
        const char *state = is_done                 ? past
                            : code == DT_TIMEOUT    ? "does not answer"
                            : code == DT_BAD_CHANGE ? "refuses"
                                                    : dt_code_text (code);
        admin_work_show (self, node, state, self->detail);
    }
    dt_result_free (result_p);
}

int admin_work_conclude (admin_work_t *self)
{
    return self->undone == 0
               ? 0
               : service_complain (self->caller,
                                   self->is_denied ? SERVICE_DENIED : SERVICE_UNSTEADY,
                                   "the operation was not done on %u %s: fix the problem shown "
                                   "above, then run the same command again",
                                   self->undone, self->undone == 1 ? "node" : "nodes");
}

admin_probes_t admin_work_list (const admin_work_t *self, const dt_group_node_t *nodes,
                                uint32_t count)
{
    admin_cluster_source_t source = self->caller->cluster;
    source.flags = ADMIN_CLUSTER_BRIEF | ADMIN_CLUSTER_FOREIGN;
    admin_probes_t probes = {0};
    for (uint32_t i = 0; i < count; i++) {
        admin_probes_add (&probes, nodes[i].id, dt_text (nodes[i].service));
    }
    admin_probes_ask (&probes, &source);
    return probes;
}

admin_found_t admin_work_probe (const admin_work_t *self, const dt_group_node_t *node)
{
    admin_probes_t probes = admin_work_list (self, node, 1);
    const admin_probe_t *probe = probes.items;
    const admin_replica_t *replica = admin_probe_replica (probe, self->group);
    admin_found_t found = {.node_id = probe->is_reached ? probe->node.id : 0,
                           .cluster_id = probe->cluster_id,
                           .has_listed = probe->has_answered};
    if (replica && replica->state != ADMIN_HOSTED_REMOVED) {
        found.has_replica = true;
        found.state = replica->state;
        memcpy (found.failure, replica->failure, sizeof found.failure);
    } else if (found.node_id == node->id && found.cluster_id == self->caller->limits.cluster_id) {
        found.absence = admin_probe_absence (probe, self->group);
    }
    admin_probes_deinit (&probes);
    return found;
}

// --- the configuration ---------------------------------------------------------------------------

bool admin_work_ask_config (admin_work_t *self, const dt_group_node_t *node, dt_group_t *config)
{
    const admin_question_t question = {.call = dt_client_group_get, .is_brief = true};
    dt_result_t *result = NULL;
    const bool answers = dt_code_is_success (admin_work_ask (self, node, question, &result)) &&
                         dt_result_group (result, config);
    dt_result_free (&result);
    return answers;
}

// A node that knows no leader may have been taken out of the group, so another member is asked then.
static void s_ask_leader (admin_work_t *self, admin_work_source_t source, dt_group_t *config)
{
    const uint32_t asked = self->caller->limits.node_id;
    dt_group_t *other = dt_memdup (config, sizeof *config);
    bool seeks = config->leader == 0 &&
                 (source == ADMIN_WORK_LATEST || !admin_change_belongs (config, asked));
    for (uint32_t i = 0; seeks && i < config->members_count; i++) {
        seeks = config->members[i].id == asked ||
                !admin_work_ask_config (self, &config->members[i], other);
    }
    const dt_group_node_t leader = admin_group_member (other, other->leader);
    const bool has_answered = config->leader == asked && admin_group_is_from_leader (config);
    if (!has_answered && admin_work_ask_config (self, &leader, other)) {
        *config = *other;
    }
    free (other);
}

int admin_work_read (admin_work_t *self, admin_work_source_t source, dt_group_t *config,
                     dt_result_t **result_p)
{
    const service_retry_t retry = admin_work_retry (self, LEADER_POLL_MS);
    uint32_t silent = 0;
    do {
        const int code =
            admin_read_config (self->caller->client, admin_work_options (self), config, result_p);
        if (code != DT_SUCCESS) {
            return code;
        }
        if (source != ADMIN_WORK_ANY) {
            s_ask_leader (self, source, config);
        }
        silent += config->leader != 0; // Perhaps the leader cannot be reached from here.
    } while (source == ADMIN_WORK_LATEST && !admin_group_is_from_leader (config) &&
             silent < LEADER_ASKS && service_retry_wait (&retry));
    return DT_SUCCESS;
}

int admin_work_config (admin_work_t *self, admin_work_source_t source, dt_group_t *config)
{
    dt_result_t *result = NULL;
    const int code = admin_work_read (self, source, config, &result);
    return admin_work_finish (self, "group get", code, &result);
}

// The group that a reply to `status` is about, or 0. Frees the result.
static uint32_t s_group_of_status (int code, dt_result_t **result_p)
{
    uint32_t group = 0;
    dt_iterator_t items;
    if (dt_code_is_success (code) && dt_result_status (*result_p, &items)) {
        for (dt_status_item_t item; dt_status_item_next (&items, &item);) {
            group = admin_says (item.name, "group") ? (uint32_t) item.number : group;
        }
    }
    dt_result_free (result_p);
    return group;
}

// A node that does not host the first group has no status of it, and the client would keep asking
// it until the timeout. So the group's members are asked instead.
uint32_t admin_work_group_id (admin_work_t *self)
{
    const admin_question_t question = {.call = dt_client_status, .is_brief = true};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    uint32_t group = self->group;
    const bool is_elsewhere = group == 0 &&
                              admin_work_read (self, ADMIN_WORK_ANY, config, NULL) == DT_SUCCESS &&
                              !admin_change_belongs (config, self->caller->limits.node_id);
    for (uint32_t i = 0; is_elsewhere && group == 0 && i < config->members_count; i++) {
        group = s_group_of_status (admin_work_ask (self, &config->members[i], question, &result),
                                   &result);
    }
    free (config);
    if (group != 0) {
        return group;
    }
    const dt_call_options_t options = admin_work_options (self);
    return s_group_of_status (dt_client_status (self->caller->client, &options, &result), &result);
}
