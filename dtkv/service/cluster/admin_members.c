#include "dtkv/service/cluster/admin_members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_guard.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_roster.h"
#include "transport/protocol/protocol_admin.h"

enum { CATCH_UP_POLL_MS = 300, RETRY_MS = 200, CATCH_UP_ENTRIES = 1000, TEXT_BYTES = 400 };

// A result beside 0 and the caller's positive numbers: the configuration may have changed, and has to
// be read again.
enum { AGAIN = -1 };

#define S_REFUSE(self, ...) service_complain ((self)->work->caller, __VA_ARGS__)

// --- one step ------------------------------------------------------------------------------------

// Without a leader's word, the index lets the leader tell later whether the configuration still holds.
int admin_members_read (admin_members_t *self)
{
    const int rc = admin_work_config (self->work, ADMIN_WORK_LATEST, &self->config);
    if (rc == 0 && self->config.index == 0 && !admin_group_is_from_leader (&self->config) &&
        !self->work->is_dry_run) {
        return S_REFUSE (self, SERVICE_UNSTEADY,
                         "nothing was changed: the group's current members are unknown, because no "
                         "leader answered");
    }
    return rc;
}

static int s_send (admin_members_t *self, bool is_patient, const service_retry_t *retry)
{
    dt_group_plan_t *plan = &self->plan;
    self->is_prepared =
        self->only_prepares && !admin_change_equal (&self->config.voters, &plan->voters);
    plan->flags |= self->is_prepared ? 0 : DT_GROUP_AUTO_COMMIT;
    plan->flags |= self->is_forced ? DT_GROUP_FORCE : is_patient ? DT_GROUP_PATIENT : 0;
    const dt_call_options_t options = admin_work_options (self->work);
    dt_result_t *result = NULL;
    const int code = dt_client_group_change (self->work->caller->client, plan, &options, &result);
    if (admin_work_again (retry, code)) {
        dt_result_free (&result);
        return AGAIN;
    }
    return admin_work_finish (self->work, "change", code, &result);
}

// `is_patient`: the group lets a new voter catch up first.
static int s_step (admin_members_t *self, const admin_change_t *change, bool is_patient)
{
    const service_retry_t retry = admin_work_retry (self->work, RETRY_MS);
    const dt_group_t *config = &self->config;
    uint64_t shown = UINT64_MAX;
    int rc;
    while ((rc = admin_members_read (self)) == 0) {
        const bool changes =
            (config->joint && config->auto_commit) || admin_change_may_vanish (config);
        if (changes && service_retry_wait (&retry)) {
            continue; // Another change is under way, and ends by itself.
        }
        const char *why;
        const int fits = admin_change_target (config, change, &self->plan, &why);
        self->was_so = fits == 1;
        if (fits != 0) {
            return fits < 0 ? S_REFUSE (self, SERVICE_IN_THE_WAY, "node %u: %s", change->id, why)
                            : 0;
        }
        if (self->on_plan && shown != config->index) {
            self->on_plan (self);
            shown = config->index;
        }
        rc = self->work->is_dry_run ? 0 : s_send (self, is_patient, &retry);
        if (rc != AGAIN) {
            break;
        }
    }
    return rc;
}

int admin_members_end (admin_work_t *work, bool commits)
{
    const service_retry_t retry = admin_work_retry (work, RETRY_MS);
    dt_result_t *result = NULL;
    int code;
    do {
        dt_result_free (&result);
        const dt_call_options_t options = admin_work_options (work);
        code = commits ? dt_client_group_commit (work->caller->client, 0, &options, &result)
                       : dt_client_group_abort (work->caller->client, 0, &options, &result);
    } while (admin_work_again (&retry, code));
    return admin_work_finish (work, commits ? "commit" : "abort", code, &result);
}

int admin_members_lead (admin_work_t *work, uint32_t *node)
{
    const dt_call_options_t options = admin_work_options (work);
    dt_result_t *result = NULL;
    const int code =
        dt_client_group_transfer (work->caller->client, *node, &options, node, &result);
    return admin_work_finish (work, "transfer-leader", code, &result);
}

// --- what a change risks -------------------------------------------------------------------------

static dt_node_ids_t s_alive (const dt_group_t *config, const dt_node_ids_t *voters)
{
    const dt_node_ids_t answering = admin_group_alive (config);
    dt_node_ids_t alive = {0};
    for (uint32_t i = 0; i < voters->count; i++) {
        const uint32_t id = voters->ids[i];
        if (admin_change_has (&answering, id) || !admin_change_has (&config->voters, id)) {
            alive.ids[alive.count++] = id;
        }
    }
    return alive;
}

int admin_members_spare (const dt_group_t *config, const dt_node_ids_t *voters)
{
    const dt_node_ids_t alive = s_alive (config, voters);
    return admin_change_spare (voters, &alive);
}

bool admin_members_warn (const dt_group_t *config, const dt_node_ids_t *voters, dt_buffer_t *text)
{
    const dt_node_ids_t alive = s_alive (config, voters);
    if (alive.count == voters->count) {
        return false;
    }
    if (!admin_group_is_from_leader (config)) {
        dt_buffer_printf (text, "no leader answers, so it is not known which voters are alive%c",
                          0);
        return true;
    }
    for (uint32_t i = 0; i < voters->count; i++) {
        if (!admin_change_has (&alive, voters->ids[i])) {
            dt_buffer_printf (text, "node %u does not answer, ", voters->ids[i]);
        }
    }
    const int spare = admin_change_spare (voters, &alive);
    if (spare < 0) {
        dt_buffer_printf (text, "so the voters would have no quorum%c", 0);
    } else if (spare == 0) {
        dt_buffer_printf (text, "so no further voter may fail afterwards%c", 0);
    } else {
        dt_buffer_printf (text, "so %d more of the voters may fail afterwards%c", spare, 0);
    }
    return true;
}

// --- catching up ---------------------------------------------------------------------------------

typedef enum {
    PROGRESS_WAITS,
    PROGRESS_DONE,      // The node has its new place, or is near enough to be given it.
    PROGRESS_CANCELLED, // The group was to give it that place, and no longer is.
} s_progress_t;

static s_progress_t s_progress (const dt_group_t *config, const admin_change_t *change,
                                bool by_group)
{
    const dt_group_node_t node = admin_group_member (config, change->id);
    if (change->kind == ADMIN_CHANGE_SUCCEED) {
        if (!admin_change_belongs (config, change->replaced)) {
            return PROGRESS_DONE;
        }
    } else if (config->joint && admin_change_has (&config->next_voters, node.id)) {
        return PROGRESS_WAITS;
    } else if (admin_change_has (&config->voters, node.id)) {
        return PROGRESS_DONE;
    }
    if (by_group) {
        return node.succeeds ? PROGRESS_WAITS : PROGRESS_CANCELLED;
    }
    return node.active && node.match > 0 &&
                   node.match + CATCH_UP_ENTRIES >= admin_group_last (config)
               ? PROGRESS_DONE
               : PROGRESS_WAITS;
}

// Wait until the group has given a node its place, or without `by_group`, until it could be given it.
static int s_wait (admin_members_t *self, const admin_change_t *change, bool by_group)
{
    const bool observes = change->kind == ADMIN_CHANGE_SUCCEED;
    const service_retry_t retry = admin_work_retry (self->work, CATCH_UP_POLL_MS);
    for (;;) {
        const int rc = admin_work_config (
            self->work, by_group ? ADMIN_WORK_LATEST : ADMIN_WORK_LEADER, &self->config);
        const s_progress_t progress = s_progress (&self->config, change, by_group);
        const dt_group_node_t node = admin_group_member (&self->config, change->id);
        const uint64_t lag = admin_group_last (&self->config) - node.match;
        self->on_wait ("");
        if (rc != 0 || progress == PROGRESS_DONE) {
            return rc;
        }
        if (progress == PROGRESS_CANCELLED) {
            return S_REFUSE (self, SERVICE_IN_THE_WAY,
                             "node %u will not %s: another client has cancelled or changed the "
                             "request",
                             node.id, observes ? "replace the old node" : "become a voter");
        }
        if (service_retry_is_over (&retry)) {
            return S_REFUSE (
                self, DT_ERROR,
                "node %u is an observer and did not catch up in time (%s%" PRIu64
                " entries behind): %s",
                node.id, node.active ? "" : "not answering, ", lag,
                observes   ? "the group will complete the replacement once the node has caught up"
                : by_group ? "the group makes it a voter once it has caught up"
                           : "run the same command again to continue");
        }
        char text[TEXT_BYTES];
        snprintf (text, sizeof text, "node %u is catching up: %s%" PRIu64 " entries behind",
                  node.id, node.active ? "" : "no answer yet, ", lag);
        self->on_wait (text);
        (void) service_retry_wait (&retry);
    }
}

// Give a node its place once it has caught up. With `by_group`, the group sees to that,
// whether this program waits or not.
static int s_join (admin_members_t *self, const admin_change_t *change, bool by_group)
{
    if (self->work->is_dry_run || !self->on_wait) {
        return s_step (self, change, by_group);
    }
    int rc;
    if (by_group) {
        rc = s_step (self, change, true);
        return rc != 0 || self->was_so ? rc : s_wait (self, change, true);
    }
    admin_change_t observe = *change;
    observe.kind = ADMIN_CHANGE_ADD_OBSERVER;
    if (change->kind != ADMIN_CHANGE_PROMOTE &&
        ((rc = s_step (self, &observe, false)) != 0 || (rc = s_wait (self, change, false)) != 0)) {
        return rc;
    }
    return s_step (self, change, false);
}

// Replace an observer by another.
static int s_relieve (admin_members_t *self, const admin_change_t *replace)
{
    admin_change_t change = *replace;
    change.kind = ADMIN_CHANGE_SUCCEED;
    const int rc = s_step (self, &change, false);
    const bool waits = rc == 0 && !self->work->is_dry_run && self->on_wait;
    return waits ? s_wait (self, &change, true) : rc;
}

// --- before a node joins -------------------------------------------------------------------------

// The leader makes the same checks, unless its copy of the catalog is behind.
static int s_check_catalog (admin_members_t *self, const cluster_catalog_t *catalog, uint32_t group,
                            uint32_t id)
{
    char text[TEXT_BYTES];
    if (cluster_guard_node (catalog, id, text)) {
        return S_REFUSE (self, DT_REASON_NODE_REMOVED, "%s", text);
    }
    if (cluster_guard_joining (catalog, group, text)) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY, "nothing was changed: %s", text);
    }
    const cluster_node_t *node = cluster_catalog_node (catalog, id);
    if (node && node->state == CLUSTER_NODE_DRAINED) {
        service_remark (
            self->work->caller,
            "note: node %u is drained. As a member of this group it becomes active again, "
            "and balancing may give it more replicas",
            id);
    }
    return 0;
}

// Where the node is: as the change says, or else as the group or the cluster knows it.
static void s_locate (admin_members_t *self, admin_change_t *change, dt_group_node_t *place)
{
    *place = admin_group_member (&self->config, change->id);
    if (!admin_change_belongs (&self->config, change->id) && (!change->peer || !change->service)) {
        admin_roster_t roster = {.work = *self->work};
        admin_roster_add_members (&roster, &self->config);
        if (admin_roster_look_up (&roster, &(dt_node_ids_t){1, {change->id}}) == 0) {
            *place = *admin_roster_find (&roster, change->id);
        }
        admin_roster_deinit (&roster);
    }
    if (change->peer) {
        snprintf (place->peer, sizeof place->peer, "%s", change->peer);
    }
    if (change->service) {
        snprintf (place->service, sizeof place->service, "%s", change->service);
    }
    change->peer = place->peer[0] ? place->peer : NULL;
    change->service = place->service[0] ? place->service : NULL;
}

// A voter without a replica may have voted and acknowledged writes with an earlier data directory.
// So it leaves the group, and does not count again until it has caught up like any new member.
static int s_remove_absent (admin_members_t *self, uint32_t id, bool was_removed)
{
    const bool is_dry_run = self->work->is_dry_run;
    if (was_removed) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY,
                         "node %u is a voter, but has given up its replica of the group; dtctl "
                         "cluster says what to do",
                         id);
    }
    if (!admin_group_is_from_leader (&self->config)) {
        return S_REFUSE (self, SERVICE_UNSTEADY,
                         "node %u is a voter without a replica, and cannot get one while the group "
                         "has no leader; dtctl cluster says what to do",
                         id);
    }
    if (!is_dry_run && (self->is_forced || self->only_prepares)) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY,
                         "node %u is a voter without a replica; to give it one, run this command "
                         "without --force and --prepare",
                         id);
    }
    service_remark (self->work->caller,
                    "node %u is a voter without a replica, so it %s removed and added again", id,
                    is_dry_run ? "would be" : "is");
    self->was_absent = true;
    const admin_change_t removal = {.kind = ADMIN_CHANGE_REMOVE, .id = id};
    const int rc = is_dry_run ? 0 : s_step (self, &removal, false);
    return rc ? rc : admin_members_read (self);
}

// Give a node the group with its present configuration, so that it answers the leader. `work` names
// the group by its id.
static int s_give (admin_work_t *work, const dt_group_t *config, const dt_group_node_t *node)
{
    dt_group_plan_t *plan = dt_zalloc (1, sizeof *plan);
    const admin_question_t question = {.plan = plan};
    plan->voters = config->voters;
    plan->observers = config->observers;
    plan->members_count = config->members_count;
    memcpy (plan->members, config->members, sizeof plan->members);
    for (uint32_t i = 0; i < config->settings_count; i++) {
        if (strcmp (config->settings[i].name, "machine") == 0 && config->settings[i].given) {
            plan->settings[plan->settings_count++] = config->settings[i];
        }
    }
    // A node refuses a group that it had before, unless it is asked to take it back.
    plan->flags = DT_GROUP_CHECK;
    bool returns = admin_work_ask (work, node, question, NULL) == DT_DENIED;
    // The leader's term stands in for the node's lost vote only once its removal is committed.
    const bool is_out = admin_group_is_from_leader (config) && !config->joint &&
                        !admin_change_may_vanish (config) &&
                        !admin_change_has (&config->voters, node->id);
    plan->flags = DT_GROUP_CHECK | PROTOCOL_GROUP_RETURN;
    plan->index = is_out ? config->term : 0;
    returns = returns && admin_work_ask (work, node, question, NULL) == DT_SUCCESS;
    plan->flags = returns ? PROTOCOL_GROUP_RETURN : 0;
    plan->index = returns ? plan->index : 0;
    dt_result_t *result = NULL;
    admin_work_settle (work, node->id, NULL, admin_work_ask (work, node, question, &result),
                       &result);
    free (plan);
    return work->undone == 0
               ? 0
               : service_complain (work->caller, SERVICE_IN_THE_WAY,
                                   "node %u cannot take the group: %s", node->id, work->detail);
}

// See to it that the right node is at `place`, and that it has a replica if it runs.
static int s_bring (admin_members_t *self, admin_work_t *work, const dt_group_node_t *place)
{
    const admin_found_t found = admin_work_probe (work, place);
    const uint64_t cluster_id = work->caller->limits.cluster_id;
    const bool votes = admin_change_has (&self->config.voters, place->id);
    const dt_group_node_t member = admin_group_member (&self->config, place->id);
    if ((!votes || strcmp (member.service, place->service) != 0) && found.node_id != 0 &&
        (found.node_id != place->id || found.cluster_id != cluster_id)) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY,
                         "the node at %s is node %u of cluster %" PRIu64
                         ", not node %u of cluster %" PRIu64 ": nothing was changed",
                         place->service, found.node_id, found.cluster_id, place->id, cluster_id);
    }
    if (votes) {
        if (found.absence == ADMIN_ABSENT_NO) {
            return 0;
        }
        const int rc = s_remove_absent (self, place->id, found.absence == ADMIN_ABSENT_REMOVED);
        return rc != 0 || work->is_dry_run ? rc : s_give (work, &self->config, place);
    }
    if (found.state == ADMIN_HOSTED_LEADS && !admin_change_belongs (&self->config, place->id)) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY,
                         "node %u leads a different group with the id %u: nothing was changed",
                         place->id, work->group);
    }
    const bool lacks_group = found.has_listed && work->group != 0 && !found.has_replica;
    return lacks_group && !work->is_dry_run ? s_give (work, &self->config, place) : 0;
}

// The change's addresses then point into `place`. The checks pass if there is no catalog, because
// groups also work without one.
static int s_prepare_node (admin_members_t *self, admin_change_t *change, dt_group_node_t *place)
{
    admin_work_t work = *self->work;
    work.group = admin_work_group_id (&work);
    cluster_catalog_t catalog = {0};
    const int code = admin_cluster_get (work.caller->client, work.caller->timeout_ms,
                                        ADMIN_CLUSTER_FRESH, &catalog);
    const int rc = admin_change_belongs (&self->config, change->id)
                       ? 0
                       : s_check_catalog (self, &catalog, work.group, change->id);
    cluster_catalog_deinit (&catalog);
    if (rc != 0) {
        return rc;
    }
    s_locate (self, change, place);
    const dt_group_node_t member = admin_group_member (&self->config, change->id);
    if (work.is_dry_run && admin_change_belongs (&self->config, change->id) &&
        (strcmp (member.peer, place->peer) != 0 || strcmp (member.service, place->service) != 0)) {
        service_remark (
            work.caller,
            "node %u is a member already, so this would replace its addresses %s and %s", member.id,
            member.peer, member.service);
    }
    // A principal that may not change members must not make a console connect to any address.
    return code == DT_DENIED ? 0 : s_bring (self, &work, place);
}

// --- the whole change ----------------------------------------------------------------------------

static bool s_brings_node (const dt_group_t *config, const admin_change_t *change)
{
    switch (change->kind) {
    case ADMIN_CHANGE_ADD_VOTER:
    case ADMIN_CHANGE_ADD_OBSERVER:
        return true;
    case ADMIN_CHANGE_REPLACE:
        return !admin_change_has (&config->voters, change->id);
    case ADMIN_CHANGE_DEMOTE:
        return !admin_change_belongs (config, change->id) && change->peer && change->service;
    default:
        return false;
    }
}

// The usual advice, to add the node first, is of no use if it was removed from the cluster.
static int s_refuse_outsider (admin_members_t *self, uint32_t id)
{
    const service_caller_t *caller = self->work->caller;
    cluster_catalog_t catalog = {0};
    char text[TEXT_BYTES];
    (void) admin_cluster_get (caller->client, caller->timeout_ms, 0, &catalog);
    const bool was_removed = cluster_guard_node (&catalog, id, text);
    cluster_catalog_deinit (&catalog);
    return was_removed ? S_REFUSE (self, DT_REASON_NODE_REMOVED, "%s", text)
                       : S_REFUSE (self, SERVICE_IN_THE_WAY,
                                   "node %u does not belong to the group: first add it with dtctl "
                                   "member add",
                                   id);
}

// Refuse a change that does not fit the roles that its nodes have.
static int s_check_change (admin_members_t *self, const admin_change_t *change)
{
    const dt_group_t *config = &self->config;
    const uint32_t id = change->id;
    const bool belongs = admin_change_belongs (config, id);
    if (change->kind == ADMIN_CHANGE_REPLACE && change->replaced == id) {
        return S_REFUSE (self, SERVICE_BAD_RANGE, "node %u cannot replace itself", id);
    }
    if (change->kind == ADMIN_CHANGE_REPLACE && !belongs &&
        !admin_change_belongs (config, change->replaced)) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY,
                         "node %u does not belong to the group: nothing was changed",
                         change->replaced);
    }
    if (change->kind == ADMIN_CHANGE_ADD_OBSERVER && admin_change_has (&config->voters, id)) {
        return S_REFUSE (self, SERVICE_IN_THE_WAY,
                         "node %u is a voter: dtctl member demote %u makes it an observer", id, id);
    }
    const bool changes_role =
        change->kind == ADMIN_CHANGE_PROMOTE || change->kind == ADMIN_CHANGE_DEMOTE;
    return changes_role && !belongs && !s_brings_node (config, change)
               ? s_refuse_outsider (self, id)
               : 0;
}

int admin_members_change (admin_members_t *self, const admin_change_t *wanted)
{
    const dt_group_t *config = &self->config;
    const bool by_group = !self->is_forced && !self->only_prepares;
    admin_change_t change = *wanted;
    dt_group_node_t place;
    int rc = s_check_change (self, &change);
    rc = rc == 0 && s_brings_node (config, &change) ? s_prepare_node (self, &change, &place) : rc;
    if (rc != 0) {
        return rc;
    }
    const bool votes = admin_change_has (&config->voters, change.id);
    if (change.kind == ADMIN_CHANGE_ADD_VOTER && votes &&
        (self->was_absent || (!wanted->peer && !wanted->service))) {
        self->plan.voters = config->voters;
        self->plan.observers = config->observers;
        self->was_so = !self->was_absent;
        return 0;
    }
    if (by_group && admin_change_is_succession (config, &change)) {
        return s_relieve (self, &change);
    }
    const bool joins =
        change.kind == ADMIN_CHANGE_PROMOTE ||
        (!votes && (change.kind == ADMIN_CHANGE_ADD_VOTER || change.kind == ADMIN_CHANGE_REPLACE));
    return joins ? s_join (self, &change, by_group) : s_step (self, &change, false);
}
