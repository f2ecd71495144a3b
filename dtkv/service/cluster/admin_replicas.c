#include "dtkv/service/cluster/admin_replicas.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_guard.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/cluster/admin_transactions.h"

enum { POLL_MS = 100, SET_RETRY_MS = 50, CATALOG_WAIT_MS = 1000 };

static bool s_is_wanted (const admin_roster_t *self, uint32_t id)
{
    return admin_roster_is_member (self, id) || admin_change_has (&self->waiting, id);
}

// Whether the node answers, and has a replica (`hosts`) or has none.
static bool s_says (const admin_work_t *work, const dt_group_node_t *node, bool hosts)
{
    const admin_found_t found = admin_work_probe (work, node);
    return found.has_listed && found.has_replica == hosts;
}

// The catalog is empty if the node has none, or does not show it to this principal.
static cluster_catalog_t s_read_catalog (const service_caller_t *caller)
{
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (caller->client, caller->timeout_ms, ADMIN_CLUSTER_FRESH, &catalog);
    return catalog;
}

static int s_refuse_absent (const admin_roster_t *self)
{
    return service_complain (self->work.caller, SERVICE_NOT_FOUND,
                             "group %u is on none of the %u nodes that dtctl contacted",
                             self->work.group, self->count);
}

bool admin_replicas_list (admin_roster_t *self, int *rc)
{
    const admin_work_t *work = &self->work;
    admin_probes_t probes = admin_work_list (work, self->nodes, self->count);
    bool is_whole = true, is_found = work->group == 0;
    for (const admin_probe_t *probe = probes.items; probe < probes.items + probes.count; probe++) {
        if (!probe->has_answered) {
            admin_work_show (work, probe->expected_id, "does not answer",
                             probe->why[0] ? probe->why : probe->endpoint);
            is_whole = false;
        }
        for (size_t i = 0; i < probe->replicas_count; i++) {
            const admin_replica_t *replica = &probe->replicas[i];
            if (replica->state != ADMIN_HOSTED_REMOVED &&
                (work->group == 0 || work->group == replica->group.id)) {
                work->show (work->caller, replica->group.id, probe->expected_id, replica->words,
                            replica->failure);
                is_found = true;
            }
        }
    }
    admin_probes_deinit (&probes);
    *rc = is_whole && !is_found ? s_refuse_absent (self) : 0;
    return is_whole;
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
    const dt_call_options_t options = {.group = work->group, .timeout_ms = ADMIN_ASK_MS};
    dt_group_t config;
    const int code = admin_read_config (work->caller->client, options, &config, NULL);
    return code == DT_SUCCESS ? config.voters : (dt_node_ids_t){0};
}

// The request may be a repetition of the one that made the group. A voter that hosts the group
// compares the request with what the group was created with, and refuses any other.
static int s_check_unused (const admin_work_t *work, const admin_roster_t *self,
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
    const int rc = service_complain (
        work->caller, SERVICE_IN_THE_WAY,
        "group %u was not added on any node: it already exists on node%s %.*s. Use another id, or "
        "change its members with dtctl --group %u member",
        work->group, voters->count == 1 ? "" : "s", (int) names.bytes, (const char *) names.data,
        work->group);
    dt_buffer_deinit (&names);
    return rc;
}

// Each node makes these checks too, unless it is not told of the catalog.
static int s_check_new (const admin_work_t *work, const admin_roster_t *self)
{
    cluster_catalog_t catalog = s_read_catalog (work->caller);
    char why[CLUSTER_TEXT_BYTES];
    int reason = cluster_guard_group (&catalog, work->group, why) ? DT_REASON_GROUP_GIVEN_UP : 0;
    for (uint32_t i = 0; i < self->count && !reason; i++) {
        const uint32_t id = self->nodes[i].id;
        reason = s_is_wanted (self, id) && cluster_guard_node (&catalog, id, why)
                     ? DT_REASON_NODE_REMOVED
                     : 0;
    }
    const dt_node_ids_t voters = reason ? (dt_node_ids_t){0} : s_present_voters (work, &catalog);
    cluster_catalog_deinit (&catalog);
    return reason ? service_complain (work->caller, reason, "%s", why)
                  : s_check_unused (work, self, &voters);
}

// Make the plan one that only checks. Returns false if the members are too many.
static bool s_draw_up (const admin_roster_t *self, dt_group_plan_t *plan)
{
    plan->flags = DT_GROUP_CHECK;
    plan->voters = self->voters;
    plan->observers = self->observers;
    for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        if (admin_roster_is_member (self, node->id) &&
            !admin_change_has (&self->waiting, node->id) && node->peer[0]) {
            if (plan->members_count == DT_GROUP_NODES_MAX) {
                return false;
            }
            plan->members[plan->members_count++] = *node;
        }
    }
    return true;
}

static void s_add_on_all (admin_work_t *work, const admin_roster_t *self,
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

static int s_await_leader (const admin_work_t *work, const admin_roster_t *self)
{
    const service_retry_t retry = admin_work_retry (work, POLL_MS);
    do {
        for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
            if (admin_change_has (&self->voters, node->id) &&
                admin_work_probe (work, node).state == ADMIN_HOSTED_LEADS) {
                return 0;
            }
        }
    } while (service_retry_wait (&retry));
    return service_complain (work->caller, SERVICE_UNSTEADY,
                             "group %u has no leader yet; check it with dtctl group status %u",
                             work->group, work->group);
}

// Have the catalog record the group, so that other nodes refuse its id. If another caller has used
// the id at the same time, the catalog keeps only one of the groups.
static int s_check_recorded (const admin_roster_t *self)
{
    const admin_work_t *work = &self->work;
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (work->caller->client, CATALOG_WAIT_MS, ADMIN_CLUSTER_FRESH, &catalog);
    const cluster_group_t *group = cluster_catalog_group (&catalog, work->group);
    dt_buffer_t rivals = {0};
    for (uint32_t i = 0; group && i < self->voters.count; i++) {
        if (cluster_ids_has (&group->rivals, self->voters.ids[i])) {
            dt_buffer_printf (&rivals, "%s%u", rivals.bytes ? "," : "", self->voters.ids[i]);
        }
    }
    cluster_catalog_deinit (&catalog);
    const int rc =
        rivals.bytes == 0
            ? 0
            : service_complain (work->caller, SERVICE_IN_THE_WAY,
                                "other nodes have created a group %u too. Remove the new "
                                "one with dtctl group rm %u --on %.*s, and use another id",
                                work->group, work->group, (int) rivals.bytes,
                                (const char *) rivals.data);
    dt_buffer_deinit (&rivals);
    return rc;
}

int admin_replicas_create (admin_roster_t *self, dt_group_plan_t *plan)
{
    admin_work_t *work = &self->work;
    int rc = s_draw_up (self, plan)
                 ? s_check_new (work, self)
                 : service_complain (work->caller, SERVICE_BAD_RANGE,
                                     "a group can have at most %d members", DT_GROUP_NODES_MAX);
    if (rc != 0) {
        return rc;
    }
    // Ask all before the first is changed, because a group that only some take is of no use.
    s_add_on_all (work, self, plan, work->is_dry_run ? "can take it" : NULL);
    if (work->undone > 0) {
        return service_complain (work->caller,
                                 work->is_denied ? SERVICE_DENIED : SERVICE_IN_THE_WAY,
                                 "group %u was not added on any node", work->group);
    }
    if (work->is_dry_run) {
        return 0;
    }
    plan->flags = 0;
    s_add_on_all (work, self, plan, "is there");
    rc = admin_work_conclude (work);
    rc = rc ? rc : s_await_leader (work, self);
    return rc ? rc : s_check_recorded (self);
}

bool admin_replicas_were_removed (admin_roster_t *self, const dt_group_plan_t *plan)
{
    dt_group_plan_t *check = dt_memdup (plan, sizeof *plan);
    const bool is_sound = s_draw_up (self, check);
    bool was_removed = false;
    for (uint32_t i = 0; is_sound && i < self->count && !was_removed; i++) {
        dt_result_t *result = NULL;
        if (s_is_wanted (self, self->nodes[i].id)) {
            const int code = admin_work_ask (&self->work, &self->nodes[i],
                                             (admin_question_t){.plan = check}, &result);
            was_removed = admin_work_had_group (code, result);
        }
        dt_result_free (&result);
    }
    free (check);
    return was_removed;
}

// --- restarting ----------------------------------------------------------------------------------

static void s_restart (admin_work_t *work, const dt_group_node_t *node)
{
    const service_retry_t retry = admin_work_retry (work, POLL_MS);
    dt_result_t *result = NULL;
    const int code =
        admin_work_ask (work, node, (admin_question_t){.call = dt_client_group_restart}, &result);
    admin_work_settle (work, node->id, NULL, code, &result);
    if (code == DT_TIMEOUT) {
        admin_work_show (work, node->id, "does not answer",
                         *work->unreached ? work->unreached : node->service);
        work->undone++;
    }
    if (!dt_code_is_success (code)) {
        return;
    }
    admin_found_t found;
    bool starts;
    do {
        found = admin_work_probe (work, node);
        starts = !found.has_listed || found.state == ADMIN_HOSTED_STARTS;
    } while (starts && service_retry_wait (&retry));
    const bool has_failed = found.state == ADMIN_HOSTED_FAILED;
    const char *state = starts ? "starts again" : "runs again";
    admin_work_show (work, node->id, has_failed ? "has failed again" : state, found.failure);
    work->undone += has_failed;
}

int admin_replicas_restart (admin_roster_t *self, const dt_node_ids_t *ids, uint32_t *count)
{
    admin_work_t *work = &self->work;
    bool is_found = ids->count > 0;
    *count = 0;
    for (const dt_group_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        const admin_found_t found = ids->count ? (admin_found_t){0} : admin_work_probe (work, node);
        is_found |= found.has_replica;
        if (found.absence != ADMIN_ABSENT_NO && admin_roster_is_member (self, node->id)) {
            service_warn (work->caller,
                          "note: node %u is a member of the group, but has no replica "
                          "to restart; dtctl cluster says what to do",
                          node->id);
        }
        if (found.state == ADMIN_HOSTED_FAILED || admin_change_has (ids, node->id)) {
            ++*count;
            s_restart (work, node);
        }
    }
    return is_found ? admin_work_conclude (work) : s_refuse_absent (self);
}

// --- removing ------------------------------------------------------------------------------------

// Have a node take a snapshot that reaches `last`, and show whether it has.
static bool s_take_snapshot (admin_work_t *work, const dt_group_node_t *node, uint64_t last)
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
    admin_work_show (work, node->id,
                     is_done ? "has taken a snapshot of the group's final state" : state, "");
    return is_done;
}

// Make the group read-only, and set *last to the index of that entry. Every acknowledged write comes
// before it, so a snapshot that reaches it holds the whole last state.
static int s_freeze (admin_work_t *work, const admin_roster_t *self, uint64_t *last)
{
    // Once a member has let the group go, too few may be left to decide anything.
    for (uint32_t i = 0; *last != 0 && i < self->count; i++) {
        if (admin_roster_is_member (self, self->nodes[i].id) &&
            s_says (work, &self->nodes[i], false)) {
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
        service_warn (work->caller,
                      "group %u was not removed from any node: a majority of its nodes must answer "
                      "before the final snapshot can be taken",
                      work->group);
    }
    return rc;
}

static int s_keep_last_state (admin_work_t *work, const admin_roster_t *self)
{
    uint64_t last = self->read_only;
    const int rc = s_freeze (work, self, &last);
    uint32_t failed = 0;
    for (uint32_t i = 0; rc == 0 && i < self->count; i++) {
        const dt_group_node_t *node = &self->nodes[i];
        failed += admin_roster_is_member (self, node->id) && !s_says (work, node, false) &&
                  !s_take_snapshot (work, node, last);
    }
    return failed == 0 ? rc
                       : service_complain (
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
        admin_work_show (work, node->id, "would be removed", "if it is there");
        return;
    }
    dt_result_t *result = NULL;
    dt_bytes_t place;
    const int code =
        admin_work_ask (work, node, (admin_question_t){.call = dt_client_group_remove}, &result);
    if (code == DT_UNKNOWN_GROUP) {
        admin_work_show (work, node->id, "was never here", "");
    } else if (dt_code_is_success (code) && dt_result_place (result, &place)) {
        snprintf (work->detail, sizeof work->detail, "its data is in %.*s", (int) place.bytes,
                  (const char *) place.data);
        admin_work_show (work, node->id, "is removed", work->detail);
    } else {
        admin_work_settle (work, node->id, "is removed", code, &result);
    }
    dt_result_free (&result);
}

// The leader comes first, because it can then still answer what it has accepted. `ids` may be NULL.
static int s_remove (admin_work_t *work, const admin_roster_t *self, const dt_node_ids_t *ids)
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

// A subtree that lives in the group would be lost to its clients.
static int s_check_mounts (service_caller_t *caller, uint32_t group)
{
    dt_buffer_t path = {0};
    int rc = 0;
    if (admin_mounts_lead_to (caller, group, &path)) {
        rc = service_complain (
            caller, SERVICE_IN_THE_WAY,
            "group %u was not removed from any node: the mounted subtree %.*s lives in it. "
            "Unmount the subtree first; see dtctl unmount --help",
            group, (int) path.bytes, (const char *) path.data);
    }
    // That walk also works without a quorum, but covers only the tree of the caller's group.
    const uint32_t holder = rc ? 0 : admin_mounts_find (caller, group, dt_bytes (NULL, 0), &path);
    if (holder != 0) {
        rc = service_complain (
            caller, SERVICE_IN_THE_WAY,
            "group %u was not removed from any node: group %u has mounted it at %.*s. "
            "First unmount it with dtctl --group %u unmount, or remove that group",
            group, holder, (int) path.bytes, (const char *) path.data, holder);
    }
    dt_buffer_deinit (&path);
    return rc;
}

int admin_replicas_remove (admin_roster_t *self, admin_removal_t how)
{
    admin_work_t *work = &self->work;
    int rc = s_check_mounts (work->caller, work->group);
    rc = rc ? rc : admin_subtree_check_removal (work->caller, work->group, how.ends_sessions);
    rc = rc ? rc : admin_transactions_check_removal (work->caller, work->group);
    rc = rc || !how.keeps_state || work->is_dry_run ? rc : s_keep_last_state (work, self);
    rc = rc ? rc : s_remove (work, self, NULL);
    if (work->undone > 0 && !work->is_denied) {
        service_warn (work->caller,
                      "if most of the group's voters are lost for good, keep its data "
                      "with dtctl group revive, or give it up with dtctl group rm --force");
    }
    return rc;
}

int admin_replicas_refuse_members (admin_roster_t *self, const dt_node_ids_t *ids,
                                   cluster_ids_t *rivals)
{
    const admin_work_t *work = &self->work;
    cluster_catalog_t catalog = s_read_catalog (work->caller);
    const cluster_group_t *group = cluster_catalog_group (&catalog, work->group);
    *rivals = group ? group->rivals : (cluster_ids_t){0};
    cluster_catalog_deinit (&catalog);
    for (const uint32_t *id = ids->ids; id < ids->ids + ids->count; id++) {
        if (admin_roster_is_member (self, *id) && !cluster_ids_has (rivals, *id)) {
            return service_complain (
                work->caller, SERVICE_IN_THE_WAY,
                "node %u belongs to group %u: first run dtctl --group %u member remove %u", *id,
                work->group, work->group, *id);
        }
    }
    return 0;
}

// If no other node has reported the members, a node that is silent or still takes part may be a voter,
// and could never become one again.
int admin_replicas_remove_leftovers (admin_roster_t *self, const dt_node_ids_t *ids,
                                     const cluster_ids_t *rivals)
{
    admin_work_t *work = &self->work;
    for (const uint32_t *id = ids->ids; self->voters.count == 0 && id < ids->ids + ids->count;
         id++) {
        const admin_found_t found = admin_work_probe (work, admin_roster_find (self, *id));
        const bool may_vote =
            !found.has_listed || (found.has_replica && found.state != ADMIN_HOSTED_LEFT_OVER);
        if (may_vote && !cluster_ids_has (rivals, *id)) {
            return service_complain (
                work->caller, SERVICE_UNSTEADY,
                "group %u was not removed from any node: no other node reported the "
                "group's members, so node %u may still be a member. Run the same command "
                "again when the other nodes answer, or remove the whole group with dtctl "
                "group rm %u",
                work->group, *id, work->group);
        }
    }
    return s_remove (work, self, ids);
}
