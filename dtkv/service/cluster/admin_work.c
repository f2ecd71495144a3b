#include "dtkv/service/cluster/admin_work.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_hosts.h"
#include "transport/protocol/protocol_admin.h"

enum { LEADER_POLL_MS = 100, LEADER_ASKS = 3 };

dt_call_options_t admin_work_options (const admin_work_t *self)
{
    dt_call_options_t options = self->caller->options (self->caller, 0);
    options.group = self->group;
    return options;
}

service_retry_t admin_work_retry (const admin_work_t *self, uint32_t pause_ms)
{
    return service_retry (self->timeout_ms, pause_ms, self->caller->is_interrupted);
}

int admin_work_finish (admin_work_t *self, const char *action, int code, dt_result_t **result_p)
{
    if (dt_code_is_success (code)) {
        dt_result_free (result_p);
        return 0;
    }
    self->action = action;
    return service_fail_free (self->caller, dt_bytes (NULL, 0), code, result_p);
}

// A group makes one change at a time, and nodes and etcd gateways make changes of their own.
bool admin_work_again (const service_retry_t *retry, int code)
{
    return (code == DT_CHANGE_BUSY || code == DT_NOT_READY) && service_retry_wait (retry);
}

static bool s_is (dt_bytes_t bytes, const char *text)
{
    return bytes.bytes == strlen (text) && memcmp (bytes.data, text, bytes.bytes) == 0;
}

static void s_take_text (char *text, size_t room, dt_bytes_t bytes)
{
    snprintf (text, room, "%.*s", (int) bytes.bytes, bytes.bytes ? (const char *) bytes.data : "");
}

// --- single nodes --------------------------------------------------------------------------------

static dt_client_t *s_open (const admin_work_t *self, const dt_group_node_t *node)
{
    return node->service[0] ? self->caller->open (self->caller, node->service) : NULL;
}

int admin_work_ask (const admin_work_t *self, const dt_group_node_t *node,
                    admin_question_t question, dt_result_t **result_p)
{
    dt_client_t *client = s_open (self, node);
    if (!client) {
        return DT_TIMEOUT;
    }
    dt_call_options_t options = admin_work_options (self);
    options.timeout_ms = question.is_brief ? ADMIN_WORK_BRIEF_MS : self->timeout_ms;
    const int code = question.call
                         ? question.call (client, &options, result_p)
                         : dt_client_group_add (client, question.plan, &options, result_p);
    self->caller->close (self->caller, client);
    return code;
}

bool admin_work_had_group (int code, const dt_result_t *result)
{
    return code == DT_DENIED && dt_result_reason (result) == DT_REASON_GROUP_ID_USED;
}

void admin_work_settle (admin_work_t *self, uint32_t node, const char *past, int code,
                        dt_result_t **result_p)
{
    const bool is_done = dt_code_is_success (code);
    if (past || (!is_done && code != DT_TIMEOUT)) {
        s_take_text (self->detail, sizeof self->detail,
                     is_done     ? dt_text ("")
                     : *result_p ? (*result_p)->message
                                 : dt_text (self->unreached ? self->unreached : ""));
        self->undone += !is_done;
        self->is_denied |= code == DT_DENIED && !admin_work_had_group (code, *result_p);
        const char *state = is_done                 ? past
                            : code == DT_TIMEOUT    ? "does not answer"
                            : code == DT_BAD_CHANGE ? "refuses"
                                                    : dt_code_text (code);
        if (self->show) {
            self->show (self, node, state, self->detail);
        }
    }
    dt_result_free (result_p);
}

int admin_work_conclude (admin_work_t *self)
{
    return self->undone == 0
               ? 0
               : service_refuse (self->caller, self->is_denied ? SERVICE_DENIED : SERVICE_UNSTEADY,
                                 "the operation was not done on %u %s: fix the problem shown "
                                 "above, then run the same command again",
                                 self->undone, self->undone == 1 ? "node" : "nodes");
}

bool admin_work_probe (const admin_work_t *self, const dt_group_node_t *node, admin_found_t *found)
{
    *found = (admin_found_t){0};
    dt_client_t *client = s_open (self, node);
    if (!client) {
        return false;
    }
    (void) dt_client_limits (client, &found->limits);
    dt_buffer_t body = {0};
    dt_result_t *result = NULL;
    dt_iterator_t groups;
    protocol_number_write (&body, PROTOCOL_GROUP_LIST_REMOVED);
    // Nodes before 0.3.0 cannot list removed groups, and may refuse to be asked for them.
    const bool is_old = admin_hosts_is_old (found->limits.server_version);
    const dt_call_options_t options = {.timeout_ms = ADMIN_WORK_BRIEF_MS};
    const int code = is_old ? dt_client_group_list (client, &options, &result)
                            : dt_client_admin (client, DT_ADMIN_GROUP_LIST,
                                               dt_bytes (body.data, body.bytes), &options, &result);
    const bool has_listed = code == DT_SUCCESS && dt_result_hosted (result, &groups);
    for (dt_hosted_t hosted; has_listed && dt_hosted_next (&groups, &hosted);) {
        if (hosted.group == self->group && s_is (hosted.state, "was removed")) {
            found->was_removed = true;
        } else if (hosted.group == self->group) {
            s_take_text (found->state, sizeof found->state, hosted.state);
            s_take_text (found->failure, sizeof found->failure, hosted.failure);
        }
    }
    found->is_absent = has_listed && !groups.malformed && self->group != 0 && !found->state[0] &&
                       result->node_id == node->id &&
                       found->limits.cluster_id == self->caller->limits.cluster_id && !is_old;
    dt_result_free (&result);
    dt_buffer_deinit (&body);
    self->caller->close (self->caller, client);
    return has_listed;
}

// --- the configuration ---------------------------------------------------------------------------

static bool s_ask_config (const admin_work_t *self, const dt_group_node_t *node, dt_group_t *config)
{
    const admin_question_t question = {.call = dt_client_group_get, .is_brief = true};
    dt_result_t *result = NULL;
    const bool answers = dt_code_is_success (admin_work_ask (self, node, question, &result)) &&
                         dt_result_group (result, config);
    dt_result_free (&result);
    return answers;
}

// A node that knows no leader may have been taken out of the group, so another member is asked then.
static void s_ask_leader (const admin_work_t *self, admin_work_source_t source, dt_group_t *config)
{
    const uint32_t asked = self->caller->limits.node_id;
    dt_group_t *other = dt_memdup (config, sizeof *config);
    bool seeks = config->leader == 0 &&
                 (source == ADMIN_WORK_LATEST || !admin_change_belongs (config, asked));
    for (uint32_t i = 0; seeks && i < config->members_count; i++) {
        seeks = config->members[i].id == asked || !s_ask_config (self, &config->members[i], other);
    }
    const dt_group_node_t leader = admin_group_member (other, other->leader);
    const bool has_answered = config->leader == asked && admin_group_is_from_leader (config);
    if (!has_answered && s_ask_config (self, &leader, other)) {
        *config = *other;
    }
    free (other);
}

int admin_work_read (const admin_work_t *self, admin_work_source_t source, dt_group_t *config,
                     dt_result_t **result_p)
{
    const service_retry_t retry = admin_work_retry (self, LEADER_POLL_MS);
    uint32_t silent = 0;
    do {
        const dt_call_options_t options = admin_work_options (self);
        const int code = dt_client_group_get (self->caller->client, &options, result_p);
        if (!dt_code_is_success (code)) {
            return code;
        }
        const bool is_sound = dt_result_group (*result_p, config);
        dt_result_free (result_p);
        if (!is_sound) {
            return DT_MALFORMED;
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
    self->action = "group get";
    return code == DT_MALFORMED && !result ? service_refuse_reply (self->caller)
                                           : admin_work_finish (self, self->action, code, &result);
}

// The group that a reply to `status` is about, or 0. Frees the result.
static uint32_t s_group_of_status (int code, dt_result_t **result_p)
{
    uint32_t group = 0;
    dt_iterator_t items;
    if (dt_code_is_success (code) && dt_result_status (*result_p, &items)) {
        for (dt_status_item_t item; dt_status_item_next (&items, &item);) {
            group = s_is (item.name, "group") ? (uint32_t) item.number : group;
        }
    }
    dt_result_free (result_p);
    return group;
}

// A node that does not host the first group has no status of it, and the client would keep asking
// it until the timeout. So the group's members are asked instead.
uint32_t admin_work_group_id (const admin_work_t *self)
{
    const admin_question_t question = {.call = dt_client_status, .is_brief = true};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    uint32_t group = self->group;
    const bool is_elsewhere =
        group == 0 && admin_work_read (self, ADMIN_WORK_ANY, config, &result) == DT_SUCCESS &&
        !admin_change_belongs (config, self->caller->limits.node_id);
    dt_result_free (&result);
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
