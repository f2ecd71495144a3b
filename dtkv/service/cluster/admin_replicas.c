#include "dtkv/service/cluster/admin_replicas.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/cluster_guard.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_cluster.h"

enum { POLL_MS = 100, SET_RETRY_MS = 50 };

static bool s_is_member (const admin_replicas_t *self, uint32_t id)
{
    return admin_change_has (&self->voters, id) || admin_change_has (&self->observers, id);
}

static bool s_is_wanted (const admin_replicas_t *self, uint32_t id)
{
    return s_is_member (self, id) || admin_change_has (&self->waiting, id);
}

// Whether the node answers, and has a replica (`hosts`) or has none.
static bool s_says (const admin_work_t *work, const dt_group_node_t *node, bool hosts)
{
    admin_found_t found;
    return admin_work_probe (work, node, &found) && (found.state[0] != 0) == hosts;
}

// The catalog is empty if the node has none, or does not show it to this principal.
static cluster_catalog_t s_read_catalog (const admin_work_t *work)
{
    cluster_catalog_t catalog = {0};
    admin_cluster_call_t call = {.client = work->caller->client, .timeout_ms = work->timeout_ms};
    (void) admin_cluster_get (&call, ADMIN_CLUSTER_FRESH, &catalog);
    return catalog;
}

int admin_replicas_set (const admin_work_t *work, const dt_group_setting_t *settings, size_t count,
                        dt_result_t **result_p)
{
    const service_retry_t retry = admin_work_retry (work, SET_RETRY_MS);
    int code;
    do {
        dt_result_free (result_p);
        const dt_call_options_t options = admin_work_options (work);
        code = dt_client_group_set (work->caller->client, settings, count, &options, result_p);
    } while (admin_work_again (&retry, code));
    return code;
}

// --- creating ------------------------------------------------------------------------------------

// The voters of a group that already has the id. A copy of the catalog that no reconciler keeps up to
// date may list a group that has been removed since, or lack one.
static dt_node_ids_t s_present_voters (const admin_work_t *work, const cluster_catalog_t *catalog)
{
    const cluster_group_t *group = cluster_catalog_group (catalog, work->group);
    dt_node_ids_t voters = {0};
    uint32_t lacking = 0;
    for (uint32_t i = 0; group && i < group->voters.count; i++) {
        const cluster_node_t *node = cluster_catalog_node (catalog, group->voters.ids[i]);
        dt_group_node_t place = {.id = group->voters.ids[i]};
        snprintf (place.service, sizeof place.service, "%s", node ? node->service : "");
        lacking += catalog->reconciler == 0 && s_says (work, &place, false);
        voters.ids[voters.count++] = place.id;
    }
    if (group && 2 * lacking <= voters.count) {
        return voters;
    }
    const dt_call_options_t options = {.group = work->group, .timeout_ms = ADMIN_WORK_BRIEF_MS};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    const bool exists =
        dt_code_is_success (dt_client_group_get (work->caller->client, &options, &result)) &&
        dt_result_group (result, config);
    voters = exists ? config->voters : (dt_node_ids_t){0};
    dt_result_free (&result);
    free (config);
    return voters;
}

// The request may be a repetition of the one that made the group. A voter that hosts the group
// compares the request with what the group was created with, and refuses any other.
static int s_check_unused (const admin_work_t *work, const admin_replicas_t *self,
                           const dt_node_ids_t *voters)
{
    bool may_repeat = voters->count == 0 || admin_change_equal (voters, &self->voters);
    for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        may_repeat =
            may_repeat || (admin_change_has (voters, node->id) &&
                           admin_change_has (&self->voters, node->id) && s_says (work, node, true));
    }
    if (may_repeat) {
        return 0;
    }
    dt_buffer_t names = {0};
    for (uint32_t i = 0; i < voters->count; i++) {
        const char *before = i + 1 == voters->count ? " and " : ", ";
        dt_buffer_printf (&names, "%s%u", i > 0 ? before : "", voters->ids[i]);
    }
    const int rc = service_refuse (
        work->caller, SERVICE_IN_THE_WAY,
        "group %u was not added on any node: it already exists on node%s %.*s. Use another id, or "
        "change its members with dtctl --group %u member",
        work->group, voters->count == 1 ? "" : "s", (int) names.bytes, (const char *) names.data,
        work->group);
    dt_buffer_deinit (&names);
    return rc;
}

// Each node makes these checks too, unless it runs an older version or is not told of the catalog.
static int s_check_new (const admin_work_t *work, const admin_replicas_t *self)
{
    cluster_catalog_t catalog = s_read_catalog (work);
    char why[CLUSTER_TEXT_BYTES];
    bool is_forbidden = cluster_guard_group (&catalog, work->group, why);
    for (uint32_t i = 0; i < self->count && !is_forbidden; i++) {
        is_forbidden = s_is_wanted (self, self->nodes[i].id) &&
                       cluster_guard_node (&catalog, self->nodes[i].id, why);
    }
    const dt_node_ids_t voters =
        is_forbidden ? (dt_node_ids_t){0} : s_present_voters (work, &catalog);
    cluster_catalog_deinit (&catalog);
    return is_forbidden ? service_refuse (work->caller, SERVICE_IN_THE_WAY, "%s", why)
                        : s_check_unused (work, self, &voters);
}

// Make the plan one that only checks. Returns false if the members are too many.
static bool s_draw_up (const admin_replicas_t *self, dt_group_plan_t *plan)
{
    plan->flags = DT_GROUP_CHECK;
    plan->voters = self->voters;
    plan->observers = self->observers;
    for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        if (s_is_member (self, node->id) && !admin_change_has (&self->waiting, node->id) &&
            node->peer[0]) {
            if (plan->members_count == DT_GROUP_NODES_MAX) {
                return false;
            }
            plan->members[plan->members_count++] = *node;
        }
    }
    return true;
}

static void s_add_on_all (admin_work_t *work, const admin_replicas_t *self,
                          const dt_group_plan_t *plan, const char *past)
{
    for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        if (s_is_wanted (self, node->id)) {
            dt_result_t *result = NULL;
            const int code = admin_work_ask (work, node, (admin_question_t){.plan = plan}, &result);
            admin_work_settle (work, node->id, past, code, &result);
            // A node that is silent during the check may come back.
            work->undone -= past && plan->flags == DT_GROUP_CHECK && code == DT_TIMEOUT;
        }
    }
}

static int s_await_leader (const admin_work_t *work, const admin_replicas_t *self)
{
    const service_retry_t retry = admin_work_retry (work, POLL_MS);
    do {
        for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
            admin_found_t found;
            if (admin_change_has (&self->voters, node->id) &&
                admin_work_probe (work, node, &found) && strcmp (found.state, "leads") == 0) {
                return 0;
            }
        }
    } while (service_retry_wait (&retry));
    return service_refuse (work->caller, SERVICE_UNSTEADY,
                           "group %u has no leader yet; check it with dtctl group status %u",
                           work->group, work->group);
}

int admin_replicas_create (admin_work_t *work, const admin_replicas_t *self, dt_group_plan_t *plan)
{
    int rc = s_draw_up (self, plan)
                 ? s_check_new (work, self)
                 : service_refuse (work->caller, SERVICE_INVALID,
                                   "a group can have at most %d members", DT_GROUP_NODES_MAX);
    if (rc != 0) {
        return rc;
    }
    // Ask all before the first is changed, because a group that only some take is of no use.
    s_add_on_all (work, self, plan, work->is_dry_run ? "can take it" : NULL);
    if (work->undone > 0) {
        return service_refuse (work->caller, work->is_denied ? SERVICE_DENIED : SERVICE_IN_THE_WAY,
                               "group %u was not added on any node", work->group);
    }
    if (work->is_dry_run) {
        return 0;
    }
    plan->flags = 0;
    s_add_on_all (work, self, plan, "is there");
    rc = admin_work_conclude (work);
    return rc ? rc : s_await_leader (work, self);
}

bool admin_replicas_were_removed (const admin_work_t *work, const admin_replicas_t *self,
                                  const dt_group_plan_t *plan)
{
    dt_group_plan_t *check = dt_memdup (plan, sizeof *plan);
    const bool is_sound = s_draw_up (self, check);
    bool was_removed = false;
    for (uint32_t i = 0; is_sound && i < self->count && !was_removed; i++) {
        dt_result_t *result = NULL;
        if (s_is_wanted (self, self->nodes[i].id)) {
            const int code =
                admin_work_ask (work, &self->nodes[i], (admin_question_t){.plan = check}, &result);
            was_removed = admin_work_had_group (code, result);
        }
        dt_result_free (&result);
    }
    free (check);
    return was_removed;
}

// --- restarting ----------------------------------------------------------------------------------

void admin_replicas_restart (admin_work_t *work, const dt_group_node_t *node)
{
    const service_retry_t retry = admin_work_retry (work, POLL_MS);
    dt_result_t *result = NULL;
    const int code =
        admin_work_ask (work, node, (admin_question_t){.call = dt_client_group_restart}, &result);
    admin_work_settle (work, node->id, NULL, code, &result);
    if (code == DT_TIMEOUT) {
        const bool has_cause = work->unreached && *work->unreached;
        work->show (work, node->id, "does not answer", has_cause ? work->unreached : node->service);
        work->undone++;
    }
    if (!dt_code_is_success (code)) {
        return;
    }
    admin_found_t found;
    bool starts;
    do {
        starts = !admin_work_probe (work, node, &found) || strcmp (found.state, "starts") == 0;
    } while (starts && service_retry_wait (&retry));
    const bool has_failed = strcmp (found.state, "has failed") == 0;
    const char *state = starts ? "starts again" : "runs again";
    work->show (work, node->id, has_failed ? "has failed again" : state, found.failure);
    work->undone += has_failed;
}

// --- removing ------------------------------------------------------------------------------------

// Have a node take a snapshot that reaches `last`, and show whether it has.
static bool s_take_snapshot (const admin_work_t *work, const dt_group_node_t *node, uint64_t last)
{
    const admin_question_t question = {.call = dt_client_snapshot_take};
    const service_retry_t retry = admin_work_retry (work, POLL_MS);
    const char *state;
    bool is_done, may_pass;
    do {
        dt_result_t *result = NULL;
        uint64_t index = 0, bytes;
        const int code = admin_work_ask (work, node, question, &result);
        const bool is_taken =
            dt_code_is_success (code) && dt_result_snapshot (result, &index, &bytes);
        dt_result_free (&result);
        is_done = is_taken && index >= last;
        may_pass = is_taken || code == DT_SNAPSHOT_BUSY || code == DT_NOT_READY;
        state = is_taken ? "has not received all log entries yet" : dt_code_text (code);
    } while (!is_done && may_pass && service_retry_wait (&retry));
    work->show (work, node->id, is_done ? "has taken a snapshot of the group's final state" : state,
                "");
    return is_done;
}

// Make the group read-only, and set *last to the index of that entry. Every acknowledged write comes
// before it, so a snapshot that reaches it holds the whole last state.
static int s_freeze (admin_work_t *work, const admin_replicas_t *self, uint64_t *last)
{
    // Once a member has let the group go, too few may be left to decide anything.
    for (uint32_t i = 0; *last != 0 && i < self->count; i++) {
        if (s_is_member (self, self->nodes[i].id) && s_says (work, &self->nodes[i], false)) {
            return 0;
        }
    }
    const dt_group_setting_t wanted = {.name = "read-only", .value = 1, .given = true};
    dt_result_t *result = NULL;
    const int code = admin_replicas_set (work, &wanted, 1, &result);
    const bool is_gone = code == DT_UNKNOWN_GROUP && self->voters.count == 0;
    *last = dt_code_is_success (code) ? result->index : *last;
    const int rc =
        admin_work_finish (work, "group rm --snapshot", is_gone ? DT_SUCCESS : code, &result);
    if (rc != 0) {
        char text[CLUSTER_TEXT_BYTES];
        snprintf (text, sizeof text,
                  "group %u was not removed from any node: a majority of its nodes must answer "
                  "before the final snapshot can be taken",
                  work->group);
        work->caller->note (work->caller, text);
    }
    return rc;
}

static int s_keep_last_state (admin_work_t *work, const admin_replicas_t *self)
{
    uint64_t last = self->read_only;
    const int rc = s_freeze (work, self, &last);
    uint32_t failed = 0;
    for (uint32_t i = 0; rc == 0 && i < self->count; i++) {
        const dt_group_node_t *node = &self->nodes[i];
        failed += s_is_member (self, node->id) && !s_says (work, node, false) &&
                  !s_take_snapshot (work, node, last);
    }
    return failed == 0 ? rc
                       : service_refuse (
                             work->caller, SERVICE_UNSTEADY,
                             "group %u was not removed from any node and is now read-only, because "
                             "not every node took a snapshot. Run the same command again when all "
                             "nodes answer, or allow writes again with dtctl group set %u "
                             "read-only=default",
                             work->group, work->group);
}

static void s_remove_from (admin_work_t *work, const dt_group_node_t *node)
{
    if (work->is_dry_run) {
        work->show (work, node->id, "would be removed", "if it is there");
        return;
    }
    dt_result_t *result = NULL;
    dt_bytes_t place;
    const int code =
        admin_work_ask (work, node, (admin_question_t){.call = dt_client_group_remove}, &result);
    if (code == DT_UNKNOWN_GROUP) {
        work->show (work, node->id, "was never here", "");
    } else if (dt_code_is_success (code) && dt_result_place (result, &place)) {
        snprintf (work->detail, sizeof work->detail, "its data is in %.*s", (int) place.bytes,
                  (const char *) place.data);
        work->show (work, node->id, "is removed", work->detail);
    } else {
        admin_work_settle (work, node->id, "is removed", code, &result);
    }
    dt_result_free (&result);
}

// The leader comes first, because it can then still answer what it has accepted. `ids` may be NULL.
static int s_remove (admin_work_t *work, const admin_replicas_t *self, const dt_node_ids_t *ids)
{
    for (int others = 0; others <= 1; others++) {
        for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
            if ((node->id != self->leader) == others &&
                (!ids || admin_change_has (ids, node->id))) {
                s_remove_from (work, node);
            }
        }
    }
    return admin_work_conclude (work);
}

int admin_replicas_remove (admin_work_t *work, const admin_replicas_t *self, bool keeps_state)
{
    const int rc = keeps_state && !work->is_dry_run ? s_keep_last_state (work, self) : 0;
    return rc ? rc : s_remove (work, self, NULL);
}

// If no other node has reported the members, a node that is silent or still takes part may be a voter,
// and could never become one again.
static int s_check_leftover (const admin_work_t *work, const admin_replicas_t *self,
                             const dt_group_node_t *node)
{
    admin_found_t found;
    if (s_is_member (self, node->id)) {
        return service_refuse (work->caller, SERVICE_IN_THE_WAY,
                               "node %u belongs to group %u: first run dtctl --group %u member "
                               "remove %u",
                               node->id, work->group, work->group, node->id);
    }
    if (self->voters.count > 0 ||
        (admin_work_probe (work, node, &found) &&
         (!found.state[0] || strcmp (found.state, "is left over") == 0))) {
        return 0;
    }
    return service_refuse (
        work->caller, SERVICE_UNSTEADY,
        "group %u was not removed from any node: no other node reported the "
        "group's members, so node %u may still be a member. Run the same command "
        "again when the other nodes answer, or remove the whole group with dtctl "
        "group rm %u",
        work->group, node->id, work->group);
}

int admin_replicas_remove_leftovers (admin_work_t *work, const admin_replicas_t *self,
                                     const dt_node_ids_t *ids)
{
    cluster_catalog_t catalog = s_read_catalog (work);
    const cluster_group_t *group = cluster_catalog_group (&catalog, work->group);
    int rc = 0;
    for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        // A rival hosts another group with the same id, in which it may well be a member.
        if (rc == 0 && admin_change_has (ids, node->id) &&
            !(group && cluster_ids_has (&group->rivals, node->id))) {
            rc = s_check_leftover (work, self, node);
        }
    }
    cluster_catalog_deinit (&catalog);
    return rc ? rc : s_remove (work, self, ids);
}
