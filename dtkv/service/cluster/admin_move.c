#include "dtkv/service/cluster/admin_move.h"

#include <inttypes.h>
#include <stdlib.h>

#include "dtkv/client/dt_client_mount.h"
#include "dtkv/cluster/catalog/cluster_guard.h"
#include "dtkv/service/cluster/admin_alarms.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_replicas.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/txn_marker.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    S_RETRY_MS = 100,
    S_HOPS_MAX = 64,
    S_IDS_TRIED_MAX = 1000,
    // New ids follow the highest one up to this, far from the reserved ones.
    S_ID_COUNTED_MAX = 1000000000,
};

void admin_move_deinit (admin_move_t *self)
{
    dt_result_free (&self->result);
    dt_buffer_deinit (&self->warning);
    dt_buffer_deinit (&self->enclaves);
    admin_reconciler_deinit (&self->reconciler);
}

// The user's read mode does not apply, because a stale answer could start a second move.
static dt_call_options_t s_options (const admin_move_t *self, uint32_t group)
{
    return (dt_call_options_t){.group = group, .timeout_ms = self->reconciler.caller->timeout_ms};
}

static service_retry_t s_retry (const admin_move_t *self)
{
    const service_caller_t *caller = self->reconciler.caller;
    return service_retry (caller->timeout_ms, S_RETRY_MS, caller->is_interrupted);
}

// Report the code of the last request, unless it is DT_SUCCESS.
static int s_fail (const admin_move_t *self, int code)
{
    service_caller_t *caller = self->reconciler.caller;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const dt_bytes_t path = dt_bytes (subtree->path, subtree->path_bytes);
    return code == DT_SUCCESS ? 0 : caller->fail (caller, path, code, self->result);
}

// Send subtree_check to the source or the target. Returns a code.
static int s_ask_check (admin_move_t *self, uint32_t group, const cluster_subtree_t *subtree,
                        protocol_subtree_check_t *check)
{
    const bool has_enclaves = group != subtree->source && self->enclaves.bytes > 0;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4 + has_enclaves);
    msgpack_write_bin (&body, subtree->path, subtree->path_bytes);
    msgpack_write_uint (&body, subtree->source);
    msgpack_write_uint (&body, subtree->target);
    msgpack_write_uint (&body, subtree->holder);
    if (has_enclaves) {
        msgpack_write_bin (&body, self->enclaves.data, (uint32_t) self->enclaves.bytes);
    }
    const int code = admin_subtree_ask (self->reconciler.caller->client, s_options (self, group),
                                        DT_ADMIN_SUBTREE_CHECK, &body, &self->result);
    if (code != DT_SUCCESS) {
        return code;
    }
    const msgpack_slice_t reply = {self->result->body.data, self->result->body.bytes};
    return protocol_subtree_check_read (check, reply) ? DT_SUCCESS : DT_MALFORMED;
}

// Send subtree_move or subtree_cancel to the source, until it is answered for good or time is up.
static int s_send (admin_move_t *self, dt_admin_t operation)
{
    service_caller_t *caller = self->reconciler.caller;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const bool starts = operation == DT_ADMIN_SUBTREE_MOVE;
    service_retry_t retry = s_retry (self);
    int code;
    do {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, starts ? 4 : 1);
        if (starts) {
            msgpack_write_bin (&body, subtree->path, subtree->path_bytes);
            msgpack_write_uint (&body, subtree->target);
            msgpack_write_uint (&body, subtree->holder);
        }
        msgpack_write_uint (&body, self->plan.token);
        code = admin_subtree_ask (caller->client, s_options (self, subtree->source), operation,
                                  &body, &self->result);
    } while (service_retry_again (&retry, &code, self->result));
    self->plan.state = starts ? CLUSTER_PLAN_RUNNING : CLUSTER_PLAN_CANCELLED;
    if (code == DT_OUTCOME_UNKNOWN) {
        return service_complain (caller, code,
                                 "move-subtree: the request was not confirmed, but it may have "
                                 "taken effect; run the same command again");
    }
    return s_fail (self, code);
}

// A node that is alone never gets a catalog, so waiting for one would only cost time.
static int s_read_catalog (admin_reconciler_t *reconciler)
{
    const cluster_catalog_t *catalog = &reconciler->catalog;
    int code = admin_cluster_get_at (&reconciler->link, ADMIN_CLUSTER_LOCAL, &reconciler->catalog);
    if (code == DT_SUCCESS && catalog->generation == 0 && catalog->nodes_count <= 1) {
        return DT_UNKNOWN_OPERATION;
    }
    code = admin_reconciler_read (reconciler, 0);
    return code == DT_NO_QUORUM && catalog->generation == 0 ? DT_UNKNOWN_OPERATION : code;
}

bool admin_move_find_plan (admin_move_t *self)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    self->catalog_code = s_read_catalog (&self->reconciler);
    for (size_t i = 0; self->catalog_code == DT_SUCCESS && i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (!cluster_plan_has_ended (plan) &&
            cluster_subtree_is_at (&plan->goal.subtree, subtree->path, subtree->path_bytes)) {
            self->plan = *plan;
            return true;
        }
    }
    return false;
}

// Ask the source whether it is moving the path, or else whether it has the path. With DT_MOVED, the
// result says where to go on.
static int s_look (admin_move_t *self)
{
    cluster_plan_t *move = &self->plan;
    cluster_subtree_t *subtree = &move->goal.subtree;
    protocol_subtree_status_t status;
    int code = admin_subtree_status (self->reconciler.caller->client,
                                     s_options (self, subtree->source), &status, &self->result);
    if (code != DT_SUCCESS) {
        return code;
    }
    const protocol_departure_t *departure = &status.departure;
    if (protocol_subtree_is_running (departure->phase) &&
        cluster_subtree_is_at (subtree, departure->path.data, departure->path.bytes)) {
        subtree->target = departure->target;
        subtree->holder = departure->holder;
        move->token = departure->token;
        move->state = CLUSTER_PLAN_RUNNING;
        return DT_SUCCESS;
    }
    // Unlike a read of the path, this needs no other permission than the move itself. The real target
    // may not be known yet, and is checked later.
    cluster_subtree_t trial = *subtree;
    trial.target = subtree->source == 1 ? 2 : 1;
    protocol_subtree_check_t check;
    code = s_ask_check (self, subtree->source, &trial, &check);
    return code == DT_CHANGE_BUSY ? DT_SUCCESS : code;
}

int admin_move_descend (admin_move_t *self, uint32_t start)
{
    cluster_subtree_t *subtree = &self->plan.goal.subtree;
    subtree->source = start;
    subtree->holder = 0;
    for (int hops = 0; hops < S_HOPS_MAX; hops++) {
        dt_bytes_t mount;
        uint32_t group;
        int code = s_look (self);
        if (code != DT_MOVED || !dt_result_moved (self->result, &mount, &group) || group == 0) {
            return code;
        }
        subtree->holder = mount.bytes == subtree->path_bytes ? subtree->source : 0;
        subtree->source = group;
    }
    return DT_MOVED;
}

bool admin_move_lacks_subtree (admin_move_t *self)
{
    admin_work_t work = {.caller = self->reconciler.caller,
                         .group = self->reconciler.caller->group};
    return admin_move_descend (self, admin_work_group_id (&work)) == DT_BAD_CHANGE;
}

int admin_move_locate (admin_move_t *self)
{
    admin_work_t work = {.caller = self->reconciler.caller,
                         .group = self->reconciler.caller->group};
    const uint32_t root = admin_work_group_id (&work);
    if (root == 0) {
        return service_complain (
            self->reconciler.caller, DT_NOT_READY,
            "move-subtree: the first group does not answer; check it with dtctl cluster");
    }
    // The line comes first, because a move leaves it only after it has begun.
    const bool waits = self->catalog_code != DT_SUCCESS && admin_move_find_waiting (self);
    const service_retry_t retry = s_retry (self);
    int code;
    do {
        code = admin_move_descend (self, root);
    } while (code == DT_MOVED && service_retry_wait (&retry));
    return waits ? 0 : s_fail (self, code);
}

// Refuse if there is a catalog, but it could not be read.
static int s_need_catalog (const admin_move_t *self)
{
    return self->catalog_code == DT_UNKNOWN_OPERATION
               ? 0
               : admin_reconciler_fail (&self->reconciler, self->catalog_code);
}

int admin_move_cancel (admin_move_t *self)
{
    admin_reconciler_t *reconciler = &self->reconciler;
    cluster_plan_t *move = &self->plan;
    if (move->state == 0) {
        const int rc = service_complain (reconciler->caller, DT_NOT_FOUND,
                                         "move-subtree %s: the subtree is in group %" PRIu32
                                         " and is not being moved",
                                         self->name, move->goal.subtree.source);
        // Without the catalog's quorum, a plan may be queued unseen.
        const int unseen = s_need_catalog (self);
        return unseen ? unseen : rc;
    }
    if (self->reconciler.is_dry_run) {
        return 0;
    }
    if (move->id == 0 && move->state == CLUSTER_PLAN_QUEUED) {
        const int code = admin_move_leave_line (self);
        if (code != DT_SUCCESS || cluster_plan_has_ended (move)) {
            return s_fail (self, code);
        }
    }
    return move->id == 0 ? s_send (self, DT_ADMIN_SUBTREE_CANCEL)
                         : admin_reconciler_cancel (reconciler, move);
}

int admin_move_resume (const admin_move_t *self)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const bool returns =
        subtree->target == subtree->holder || (self->plan.goal.flags & CLUSTER_PLAN_TO_PARENT);
    if (self->destination == ADMIN_MOVE_TO_GROUP
            ? self->group == subtree->target
            : returns == (self->destination == ADMIN_MOVE_TO_PARENT)) {
        return 0;
    }
    return service_complain (self->reconciler.caller, DT_BAD_CHANGE,
                             "move-subtree %s: the subtree is being moved to group %" PRIu32
                             "; wait for that move, or cancel it with --cancel",
                             self->name, subtree->target);
}

// The catalog may still list a mount point that an earlier move has just changed. A group whose
// nodes are all down may be reported as unknown.
static bool s_is_outdated (admin_move_t *self, const cluster_mount_t *mount)
{
    cluster_subtree_t trial = {
        .source = mount->parent, .target = mount->group, .path_bytes = mount->path_bytes};
    if (mount->path_bytes > sizeof trial.path) {
        return false;
    }
    memcpy (trial.path, mount->path, mount->path_bytes);
    protocol_subtree_check_t check;
    dt_bytes_t path;
    uint32_t group;
    const int code = s_ask_check (self, mount->parent, &trial, &check);
    return code == DT_MOVED ? dt_result_moved (self->result, &path, &group) &&
                                  (group != mount->group || path.bytes < mount->path_bytes)
                            : code != DT_UNKNOWN_GROUP && !service_may_pass (code);
}

static bool s_is_left_behind (const cluster_subtree_t *subtree, const cluster_mount_t *mount)
{
    const bool is_holders = mount->parent == subtree->holder &&
                            cluster_subtree_is_at (subtree, mount->path, mount->path_bytes);
    return mount->group == subtree->source && !is_holders &&
           dtkv_path_is_below ((const uint8_t *) mount->path, mount->path_bytes,
                               (const uint8_t *) subtree->path, subtree->path_bytes);
}

static int s_choose_target (admin_move_t *self, const cluster_catalog_t *catalog)
{
    service_caller_t *caller = self->reconciler.caller;
    cluster_subtree_t *subtree = &self->plan.goal.subtree;
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        if (s_is_left_behind (subtree, mount) && !s_is_outdated (self, mount)) {
            return service_complain (
                caller, DT_BAD_CHANGE,
                "move-subtree: the mount point %s in group %" PRIu32
                " leads into this subtree, and would not follow it. Move that path "
                "instead, with --group %" PRIu32,
                mount->path, mount->parent, mount->parent);
        }
    }
    const uint32_t first = catalog->first_group;
    if (self->group != 0 && self->group == first && caller->group != 0 && caller->group != first) {
        return service_complain (
            caller, DT_BAD_CHANGE,
            "move-subtree: the subtree belongs to the tree of group %" PRIu32
            ", and in the first group it would become part of the main tree too. "
            "Choose another target, or leave out --group and unset DTCTL_GROUP",
            caller->group);
    }
    subtree->target = self->destination == ADMIN_MOVE_TO_GROUP ? self->group
                      : subtree->holder                        ? subtree->holder
                                                               : subtree->source;
    const bool stays = self->destination != ADMIN_MOVE_TO_NEW && subtree->target == subtree->source;
    const uint32_t carrier = admin_move_find_carrier (self);
    if (carrier != 0 && self->destination == ADMIN_MOVE_TO_PARENT) {
        self->plan.goal.flags = CLUSTER_PLAN_TO_PARENT;
    } else if (carrier != 0 && stays && subtree->holder == 0) {
        self->is_carried = carrier != subtree->target;
        subtree->source = self->catalog_code == DT_SUCCESS ? carrier : subtree->source;
    }
    return stays ? 0 : s_need_catalog (self);
}

int admin_move_choose_target (admin_move_t *self)
{
    admin_cluster_t view = {0};
    int rc = admin_cluster_see (&view, self->reconciler.caller, ADMIN_CLUSTER_ALL_MOUNTS);
    rc = rc ? rc : s_choose_target (self, &view.catalog);
    if (rc == 0 && !(view.knows_mounts && view.is_complete)) {
        admin_mounts_tell_unasked (self->reconciler.caller);
    }
    admin_cluster_deinit (&view);
    return rc;
}

// Whether the subtree is all that is mounted on its group, apart from markers. That is the outcome of an
// earlier run.
static bool s_is_alone (const cluster_catalog_t *catalog, const cluster_subtree_t *subtree)
{
    bool is_alone = subtree->holder != 0 && subtree->source != catalog->first_group;
    for (size_t i = 0; is_alone && i < catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        is_alone = mount->group != subtree->source ||
                   strncmp (mount->path, TXN_MARKERS_PATH ".", sizeof TXN_MARKERS_PATH) == 0 ||
                   cluster_subtree_is_at (subtree, mount->path, mount->path_bytes);
    }
    return is_alone;
}

static bool s_is_limit (const char *name)
{
    return strcmp (name, "key-bytes-max") == 0 || strcmp (name, "value-bytes-max") == 0 ||
           strcmp (name, "depth-max") == 0 || strcmp (name, "batch-items-max") == 0;
}

static void s_plan_settings (const dt_group_t *source, bool keeps_voters, dt_group_plan_t *plan)
{
    plan->settings[plan->settings_count++] =
        (dt_group_setting_t){"machine", dt_group_machine ("tree"), true};
    for (uint32_t i = 0; i < source->settings_count; i++) {
        dt_group_setting_t setting = source->settings[i];
        // Other nodes may have lower limits than the source's, so the group then gets its own.
        setting.given = setting.given || (s_is_limit (setting.name) && !keeps_voters);
        if (setting.given && strcmp (setting.name, "machine") != 0 &&
            strcmp (setting.name, "read-only") != 0 &&
            plan->settings_count < DT_GROUP_SETTINGS_MAX) {
            plan->settings[plan->settings_count++] = setting;
        }
    }
}

// The id to try for a new group after `tried`, which is 0 at first.
static uint32_t s_next_id (const cluster_catalog_t *catalog, uint32_t tried)
{
    uint32_t id = tried;
    for (size_t i = 0; i < catalog->groups_count && catalog->groups[i].id <= S_ID_COUNTED_MAX;
         i++) {
        id = catalog->groups[i].id > id ? catalog->groups[i].id : id;
    }
    do {
        id++;
    } while (cluster_catalog_group (catalog, id) || cluster_catalog_is_abandoned (catalog, id));
    return id;
}

// The result of the work is the move, so the new group's replicas are only remarked on.
static void s_remark (service_caller_t *caller, uint32_t group, uint32_t node, const char *state,
                      const char *detail)
{
    service_remark (caller, "group %-6" PRIu32 " node %-4" PRIu32 " %s%s%s", group, node, state,
                    *detail ? ": " : "", detail);
}

static int s_create_target (admin_move_t *self, admin_roster_t *roster, const dt_group_t *source,
                            const admin_cluster_t *view)
{
    admin_work_t *work = &roster->work;
    cluster_subtree_t *subtree = &self->plan.goal.subtree;
    if (!view->is_complete) {
        admin_alarms_tell_gaps (work->caller, view);
        return service_complain (
            work->caller, SERVICE_UNSTEADY,
            "move-subtree: no unused id can be chosen, because not all groups are known. Create "
            "the group with dtctl group add, and give its id to --to");
    }
    roster->voters = self->voters.count > 0 ? self->voters : source->voters;
    const bool keeps_voters = admin_change_equal (&roster->voters, &source->voters);
    if (keeps_voters && s_is_alone (&view->catalog, subtree)) {
        return 0;
    }
    dt_group_plan_t plan = {0};
    s_plan_settings (source, keeps_voters, &plan);
    // Only the nodes remember the ids of removed groups. If all attempts fail, the creation says why.
    int tried = 0;
    do {
        work->group = s_next_id (&view->catalog, work->group);
    } while (++tried < S_IDS_TRIED_MAX && admin_replicas_were_removed (roster, &plan));
    subtree->target = work->group;
    const int rc = admin_replicas_create (roster, &plan);
    if (rc != 0 && plan.flags == 0 && !work->is_denied) {
        service_warn (work->caller,
                      "move-subtree: the move has not begun, and group %" PRIu32
                      " may exist on some nodes. "
                      "Remove it with dtctl group rm %" PRIu32 " before you try again",
                      work->group, work->group);
    }
    return rc;
}

int admin_move_make_target (admin_move_t *self)
{
    service_caller_t *caller = self->reconciler.caller;
    cluster_subtree_t *subtree = &self->plan.goal.subtree;
    admin_roster_t roster = {
        .work = {.caller = caller, .is_dry_run = self->reconciler.is_dry_run, .show = s_remark}};
    dt_group_t source;
    dt_result_t *result = NULL;
    subtree->target = subtree->source;
    const int code =
        admin_read_config (caller->client, s_options (self, subtree->source), &source, &result);
    if (code != DT_SUCCESS) {
        return admin_work_finish (&roster.work, "move-subtree", code, &result);
    }
    admin_roster_add_members (&roster, &source);
    const uint32_t unknown = admin_roster_look_up (&roster, &self->voters);
    // A caller that may not open sessions, or whose first group takes no writes, goes on unprotected.
    const int lock = roster.work.is_dry_run ? DT_NOT_FOUND : admin_move_lock_ids (caller);
    admin_cluster_t view = {0};
    if (lock == DT_SESSION_EXISTS) { // Any principal can take the lock, so it must not stop a move.
        service_warn (caller, "warning: another client seems to be creating a group too, and may "
                              "choose the same id; check with dtctl mounts afterwards");
    }
    int rc = admin_cluster_see (&view, caller, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_MOUNTS);
    char why[CLUSTER_TEXT_BYTES];
    if (rc == 0 && unknown != 0) {
        rc = cluster_guard_node (&view.catalog, unknown, why)
                 ? service_complain (caller, SERVICE_BAD_RANGE, "%s", why)
                 : service_complain (caller, SERVICE_BAD_RANGE,
                                     "node %" PRIu32 " is not known; dtctl node ls lists the nodes",
                                     unknown);
    }
    rc = rc ? rc : s_create_target (self, &roster, &source, &view);
    if (lock == DT_SUCCESS) {
        admin_move_unlock_ids (caller);
    }
    self->reconciler.token = self->plan.token = admin_move_token_for_new (subtree->target);
    admin_cluster_deinit (&view);
    admin_roster_deinit (&roster);
    return rc;
}

// A real move waits by itself for a group that is busy. A dry run cannot say what would happen then.
static int s_check_group (admin_move_t *self, uint32_t group, protocol_subtree_check_t *check)
{
    const service_retry_t retry = s_retry (self);
    int code;
    do {
        code = s_ask_check (self, group, &self->plan.goal.subtree, check);
    } while (code == DT_CHANGE_BUSY && self->reconciler.is_dry_run && service_retry_wait (&retry));
    if (code == DT_BAD_CHANGE && !self->reconciler.is_dry_run &&
        group == self->plan.goal.subtree.target) {
        // If no move is ahead now, the one that caused the refusal may have just ended.
        code = admin_move_is_behind (self)
                   ? DT_CHANGE_BUSY
                   : s_ask_check (self, group, &self->plan.goal.subtree, check);
    }
    if (code == DT_UNKNOWN_GROUP) {
        return service_complain (self->reconciler.caller, DT_NOT_FOUND,
                                 "move-subtree: there is no group %" PRIu32
                                 "; create it with dtctl group add, or give --to new",
                                 group);
    }
    // A source that is busy has not said which parts the target holds. It asks the target itself later.
    if (code == DT_BAD_CHANGE && check == &self->room && self->check.depth_max == 0) {
        return 0;
    }
    const bool is_judged_later = code == DT_CHANGE_BUSY || code == DT_MOVED;
    const int rc = is_judged_later && !self->reconciler.is_dry_run ? 0 : s_fail (self, code);
    if (code == DT_BAD_CHANGE && check == &self->room) {
        admin_move_advise (self->reconciler.caller, &self->plan.goal.subtree);
    }
    return rc;
}

static int s_check (admin_move_t *self)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    int rc = s_check_group (self, subtree->source, &self->check);
    if (rc != 0 || (self->destination == ADMIN_MOVE_TO_NEW && self->reconciler.is_dry_run)) {
        return rc;
    }
    dt_buffer_append (&self->enclaves, self->check.enclaves.data, self->check.enclaves.bytes);
    rc = s_check_group (self, subtree->target, &self->room);
    const char *limit = rc == 0 && self->room.depth_max != 0
                            ? protocol_subtree_lower_limit (&self->check, &self->room)
                            : NULL;
    if (limit) {
        return service_complain (self->reconciler.caller, DT_BAD_CHANGE,
                                 "move-subtree: the setting %s is lower in group %" PRIu32
                                 " than in group %" PRIu32
                                 "; raise it with dtctl group set %" PRIu32 " %s=VALUE",
                                 limit, subtree->target, subtree->source, subtree->target, limit);
    }
    return rc;
}

static int s_submit (admin_move_t *self)
{
    admin_reconciler_t *reconciler = &self->reconciler;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    // The reconciler refuses a plan for a group that no node has reported to it yet.
    const service_retry_t retry = service_retry (reconciler->caller->timeout_ms, S_RETRY_MS, NULL);
    bool waits = true;
    while (waits && !(cluster_catalog_group (&reconciler->catalog, subtree->source) &&
                      cluster_catalog_group (&reconciler->catalog, subtree->target))) {
        waits = admin_reconciler_read (reconciler, ADMIN_CLUSTER_FRESH) == DT_SUCCESS &&
                service_retry_wait (&retry);
    }
    admin_cluster_proposal_t proposal = {0};
    const int rc = admin_reconciler_submit (reconciler, &self->plan.goal, &proposal);
    self->plan = rc == 0 ? proposal.plan : self->plan;
    free (proposal.steps);
    return rc;
}

int admin_move_start (admin_move_t *self)
{
    const int rc = self->is_carried ? 0 : s_check (self);
    if (rc != 0) {
        return rc;
    }
    admin_move_write_warning (self);
    if (self->warning.bytes > 0) {
        service_warn (self->reconciler.caller, "warning:%.*s", (int) self->warning.bytes,
                      (const char *) self->warning.data);
    }
    if (self->catalog_code == DT_SUCCESS) {
        const bool lacks_target =
            self->reconciler.is_dry_run && self->destination == ADMIN_MOVE_TO_NEW;
        return lacks_target ? 0 : s_submit (self);
    }
    if (self->reconciler.is_dry_run) {
        return 0;
    }
    self->plan.token = self->plan.token ? self->plan.token : admin_reconciler_token ();
    const int code = admin_move_join_line (self);
    return code == DT_NOT_FOUND ? s_send (self, DT_ADMIN_SUBTREE_MOVE) : s_fail (self, code);
}
