// dtctl_move_subtree - the command move-subtree.
//
// In a cluster, a plan starts and cancels the move. dtctl talks to the source itself if there is no
// catalog, and about a move that runs without a plan, as it does after a restore.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/cluster/dtctl_subtree.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_node.h"

enum {
    S_RETRY_MS = 100,
    S_KEY_MEMORY = 128, // About what a node needs for a key, beside its name and value.
};

static const dtctl_flag_t s_move_subtree_flags[] = {
    {"to", 0, "GROUP|new|parent",
     "the target: a group's id, a new group, or the group of the parent directory", false},
    {"voters", 0, "IDS",
     "with --to new: the new group's voters, such as 4,5,6 (default: those of the source)", false},
    {"cancel", 0, NULL, "cancel the move of PATH, unless it has already switched over", false},
    {"dry-run", 'n', NULL, "only check the move, and show its size and its consequences", false},
    {"no-wait", 0, NULL, "start or cancel the move, and exit", false},
    {"wait", 'w', "DURATION", "stop waiting after this time, with exit code 7 (default: no limit)",
     false},
    {0},
};

typedef enum { S_TO_GROUP, S_TO_NEW, S_TO_PARENT } s_destination_t;

typedef struct {
    dtctl_t *ctl;
    s_destination_t destination;
    uint32_t group;       // With S_TO_GROUP, the target.
    dt_node_ids_t voters; // Those that --voters names.
    uint64_t wait_ms;
    bool is_dry_run;
    dtctl_reconciler_t reconciler;
    int catalog_code;               // Of reading the catalog. DT_UNKNOWN_OPERATION: there is none.
    cluster_plan_t move;            // Its state is 0 until the move exists.
    protocol_subtree_check_t check; // The source's.
    protocol_subtree_check_t room;  // The target's. All zero if it has not been checked.
    dt_result_t *result;            // Of the last request to a group.
} s_work_t;

static int s_take_flags (s_work_t *self)
{
    dtctl_t *ctl = self->ctl;
    const char *to = dtctl_args_value (&ctl->args, "to");
    uint64_t group = 0;
    if (!to && !dtctl_args_has (&ctl->args, "cancel")) {
        return dtctl_usage (ctl,
                            "move-subtree needs --to GROUP, --to new, --to parent or --cancel");
    }
    if (to && strcmp (to, "new") == 0) {
        self->destination = S_TO_NEW;
    } else if (to && strcmp (to, "parent") == 0) {
        self->destination = S_TO_PARENT;
    } else if (to && (dtctl_parse_number (to, UINT32_MAX, &group) != 0 || group == 0)) {
        return dtctl_usage (ctl, "--to %s: give the id of a group, `new` or `parent`", to);
    }
    if (self->destination != S_TO_NEW && dtctl_args_has (&ctl->args, "voters")) {
        return dtctl_usage (ctl, "--voters applies only to --to new");
    }
    self->group = (uint32_t) group;
    self->is_dry_run = dtctl_args_has (&ctl->args, "dry-run");
    int rc = dtctl_verb_refuse_both (ctl, "to", "cancel");
    rc = rc ? rc : dtctl_nodes_read_ids (ctl, "voters", &self->voters);
    return rc ? rc : dtctl_plan_take_wait (ctl, &self->wait_ms);
}

static int s_take_path (s_work_t *self)
{
    cluster_subtree_t *subtree = &self->move.goal.subtree;
    dt_bytes_t path;
    int rc = dtctl_take_path (self->ctl, self->ctl->args.arguments[0], true, &path);
    if (rc != 0) {
        return rc;
    }
    if (path.bytes == 0) {
        return dtctl_usage (self->ctl, "the root cannot be moved; give a directory such as app.db");
    }
    if (path.bytes > sizeof subtree->path) {
        dtctl_complain (
            "move-subtree: the path has %zu bytes, and the limit for a move is %zu; move a "
            "directory above it instead",
            path.bytes, sizeof subtree->path);
        return DTCTL_EXIT_LIMIT;
    }
    memcpy (subtree->path, path.data, path.bytes);
    subtree->path_bytes = (uint32_t) path.bytes;
    return 0;
}

static int s_fail (const s_work_t *self, int code)
{
    return dtctl_subtree_fail (&self->move.goal.subtree, code, self->result);
}

// A node that is alone never gets a catalog, so waiting for one would only cost time.
static int s_read_catalog (dtctl_reconciler_t *reconciler)
{
    const cluster_catalog_t *catalog = &reconciler->catalog;
    int code = admin_cluster_get (&reconciler->call, ADMIN_CLUSTER_LOCAL, &reconciler->catalog);
    if (code == DT_SUCCESS && catalog->generation == 0 && catalog->nodes_count <= 1) {
        return DT_UNKNOWN_OPERATION;
    }
    code = dtctl_reconciler_read (reconciler, 0);
    return code == DT_NO_QUORUM && catalog->generation == 0 ? DT_UNKNOWN_OPERATION : code;
}

// Find the plan that moves the path, or else the path's groups and a move that runs without a plan.
static int s_find (s_work_t *self)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    self->catalog_code = s_read_catalog (&self->reconciler);
    for (size_t i = 0; self->catalog_code == DT_SUCCESS && i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (!cluster_plan_has_ended (plan) &&
            cluster_subtree_is_at (&plan->goal.subtree, subtree->path, subtree->path_bytes)) {
            self->move = *plan;
            return 0;
        }
    }
    return dtctl_subtree_locate (self->ctl, &self->move);
}

static void s_record (const s_work_t *self)
{
    dtctl_output_begin (self->ctl->out);
    dtctl_plan_output (self->ctl->out, &self->move);
    dtctl_output_end (self->ctl->out);
}

static int s_await (s_work_t *self, cluster_plan_state_t wanted)
{
    int rc = 0;
    if (self->is_dry_run) {
        dtctl_plan_print_state (self->ctl, &self->move);
        dtctl_view_remark ("dry run: this move %s; nothing was changed",
                           wanted == CLUSTER_PLAN_DONE ? "has already begun"
                                                       : "would be cancelled");
    } else {
        dtctl_catch_signals ();
        rc = dtctl_plan_await (&self->reconciler, &self->move, wanted, self->wait_ms);
    }
    s_record (self);
    return rc;
}

// Send a request that is safe to repeat to the source, until it is answered for good or time is up.
static int s_send (s_work_t *self,
                   int (*request) (dtctl_t *, const cluster_plan_t *, dt_result_t **))
{
    const uint64_t deadline_ms = dtctl_now_ms () + self->ctl->timeout_ms;
    bool is_in_doubt = false;
    for (;;) {
        int code = request (self->ctl, &self->move, &self->result);
        is_in_doubt |= code == DT_OUTCOME_UNKNOWN ||
                       (self->result && self->result->outcome == DT_OUTCOME_UNCERTAIN);
        if (!dtctl_reconciler_may_recover (code)) {
            return code;
        }
        if (dtctl_now_ms () >= deadline_ms || dtctl_interrupted ()) {
            return is_in_doubt ? DT_OUTCOME_UNKNOWN : code;
        }
        dtctl_nap (S_RETRY_MS);
    }
}

static int s_fail_to_send (const s_work_t *self, int code)
{
    if (code != DT_OUTCOME_UNKNOWN) {
        return s_fail (self, code);
    }
    dtctl_complain (
        "move-subtree: the request was not confirmed, but it may have taken effect; run the "
        "same command again");
    return DTCTL_EXIT_UNKNOWN;
}

static int s_send_cancel (admin_cluster_call_t *call, void *context)
{
    cluster_plan_t *plan = context;
    return admin_cluster_cancel (call, plan->id, plan);
}

static int s_cancel (s_work_t *self)
{
    cluster_plan_t *move = &self->move;
    if (move->state == 0) {
        dtctl_complain ("move-subtree %s: the subtree is in group %" PRIu32
                        " and is not being moved",
                        self->ctl->args.arguments[0], move->goal.subtree.source);
        // Without the catalog's quorum, a plan may be queued unseen.
        return self->catalog_code == DT_SUCCESS || self->catalog_code == DT_UNKNOWN_OPERATION
                   ? DTCTL_EXIT_NOT_FOUND
                   : dtctl_reconciler_fail (&self->reconciler, self->catalog_code);
    }
    if (self->is_dry_run) {
        return s_await (self, CLUSTER_PLAN_CANCELLED);
    }
    if (move->id != 0) {
        int code = dtctl_reconciler_ask (&self->reconciler, s_send_cancel, move);
        return code == DT_SUCCESS ? s_await (self, CLUSTER_PLAN_CANCELLED)
                                  : dtctl_reconciler_fail (&self->reconciler, code);
    }
    int code = s_send (self, dtctl_subtree_cancel);
    if (code != DT_SUCCESS) {
        return s_fail_to_send (self, code);
    }
    move->state = CLUSTER_PLAN_CANCELLED;
    return s_await (self, CLUSTER_PLAN_CANCELLED);
}

// The subtree is already moving. Follow that move if it is the one that the command asks for.
static int s_resume (s_work_t *self)
{
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    const bool returns = subtree->target == subtree->holder;
    if (self->destination == S_TO_GROUP ? self->group == subtree->target
                                        : returns == (self->destination == S_TO_PARENT)) {
        return s_await (self, CLUSTER_PLAN_DONE);
    }
    dtctl_complain ("move-subtree %s: the subtree is being moved to group %" PRIu32
                    "; wait for that move, or cancel it with --cancel",
                    self->ctl->args.arguments[0], subtree->target);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_tell_arrived (s_work_t *self)
{
    self->move.state = CLUSTER_PLAN_DONE;
    self->move.steps_done = self->move.steps_total;
    dtctl_view_print (self->ctl, "%s is already in group %" PRIu32 "%s",
                      self->ctl->args.arguments[0], self->move.goal.subtree.source,
                      self->destination == S_TO_NEW ? ", which it has to itself" : "");
    s_record (self);
    return 0;
}

// A real move waits by itself for a group that is busy. A dry run cannot say what would happen then.
static int s_check_group (s_work_t *self, uint32_t group, protocol_subtree_check_t *check)
{
    const uint64_t deadline_ms = dtctl_now_ms () + self->ctl->timeout_ms;
    int code;
    while ((code = dtctl_subtree_check (self->ctl, group, &self->move.goal.subtree, check,
                                        &self->result)) == DT_CHANGE_BUSY &&
           self->is_dry_run && dtctl_now_ms () < deadline_ms) {
        dtctl_nap (S_RETRY_MS);
    }
    if (code == DT_UNKNOWN_GROUP) {
        dtctl_complain ("move-subtree: there is no group %" PRIu32
                        "; create it with dtctl group add, or give --to new",
                        group);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return code == DT_SUCCESS || (code == DT_CHANGE_BUSY && !self->is_dry_run)
               ? 0
               : s_fail (self, code);
}

static int s_check (s_work_t *self)
{
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    int rc = s_check_group (self, subtree->source, &self->check);
    if (rc != 0 || (self->destination == S_TO_NEW && self->is_dry_run)) {
        return rc;
    }
    rc = s_check_group (self, subtree->target, &self->room);
    const char *limit = rc == 0 && self->room.depth_max != 0
                            ? protocol_subtree_lower_limit (&self->check, &self->room)
                            : NULL;
    if (limit) {
        dtctl_complain ("move-subtree: the setting %s is lower in group %" PRIu32
                        " than in group %" PRIu32 "; raise it with dtctl group set %" PRIu32
                        " %s=VALUE",
                        limit, subtree->target, subtree->source, subtree->target, limit);
        return DTCTL_EXIT_PRECONDITION;
    }
    return rc;
}

// Append a warning about the feature level of a group, unless the level is known to be high enough.
static void s_warn_of_level (const s_work_t *self, uint32_t group, dt_buffer_t *warning)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = DTCTL_NODES_ASK_MS};
    admin_node_t state = {0};
    dt_result_t *result = NULL;
    if (dt_client_status (self->ctl->client, &options, &result) == DT_SUCCESS) {
        admin_node_read (&state, result);
    }
    dt_result_free (&result);
    if (!state.answers || state.level < DT_LEVEL_SUBTREES) {
        dt_buffer_printf (warning,
                          " Group %" PRIu32
                          " %s be raised to feature level %d, after which its nodes "
                          "cannot go back to version 0.2.0.",
                          group, state.answers ? "will" : "may", DT_LEVEL_SUBTREES);
    }
}

// Append a warning if the target has fewer voters than the source.
static void s_warn_of_voters (const s_work_t *self, dt_buffer_t *warning)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    const cluster_group_t *source = cluster_catalog_group (catalog, subtree->source);
    const cluster_group_t *target = cluster_catalog_group (catalog, subtree->target);
    const uint32_t voters = target ? target->voters.count : self->voters.count;
    if (source && voters > 0 && voters < source->voters.count) {
        dt_buffer_printf (warning,
                          " The subtree will have %" PRIu32 " voter%s instead of %" PRIu32 ".",
                          voters, dtctl_plural (voters), source->voters.count);
    }
}

static void s_warn_of_sessions (const s_work_t *self, dt_buffer_t *warning)
{
    const uint64_t count = self->check.leased_keys;
    dt_buffer_printf (warning,
                      " Sessions that clients name by id stay in group %" PRIu32
                      ", and cannot be used for writes to the subtree.",
                      self->move.goal.subtree.source);
    if (count > 0) {
        dt_buffer_printf (
            warning,
            " The subtree has %" PRIu64 " key%s of such sessions (leases): programs "
            "that write with those sessions, such as the etcd gateway, will get errors.",
            count, dtctl_plural (count));
    }
}

static void s_warn_of_read_only (const s_work_t *self, uint32_t group, dt_buffer_t *warning)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = DTCTL_NODES_ASK_MS};
    dt_group_t config;
    dt_result_t *result = NULL;
    if (dt_client_group_get (self->ctl->client, &options, &result) == DT_SUCCESS &&
        dt_result_group (result, &config) && dtctl_nodes_read_only_since (&config) != 0) {
        dt_buffer_printf (warning,
                          " Group %" PRIu32
                          " is read-only, so the move cannot proceed until you run "
                          "dtctl group set %" PRIu32 " read-only=default.",
                          group, group);
    }
    dt_result_free (&result);
}

static void s_warn_of_quota (const s_work_t *self, dt_buffer_t *warning)
{
    const protocol_subtree_check_t *room = &self->room;
    const uint32_t target = self->move.goal.subtree.target;
    const bool lacks_keys = self->check.keys >= room->keys_free; // The directory counts too.
    if (room->depth_max != 0 && (lacks_keys || self->check.bytes > room->bytes_free)) {
        dt_buffer_printf (warning,
                          " A quota of group %" PRIu32 " allows only %" PRIu64
                          " more %s, so writes "
                          "that add data will be refused after the move; see dtctl --group %" PRIu32
                          " quota show.",
                          target, lacks_keys ? room->keys_free : room->bytes_free,
                          lacks_keys ? "keys" : "bytes", target);
    }
}

static void s_warn_of_messages (const s_work_t *self, dt_buffer_t *warning)
{
    if (self->check.disk_bytes == 0) {
        return;
    }
    dt_buffer_printf (warning, " Each node of the target needs ");
    dtctl_text_size (warning, self->check.disk_bytes);
    dt_buffer_printf (warning, " of disk space for messages.");
    if (self->room.depth_max != 0 && self->check.disk_bytes > self->room.disk_free) {
        dt_buffer_printf (warning,
                          " That exceeds a disk quota of group %" PRIu32
                          ", so publishes will be refused after the move.",
                          self->move.goal.subtree.target);
    }
}

static void s_warn_of_memory (const s_work_t *self, const cluster_node_t *node,
                              dt_buffer_t *warning)
{
    const uint64_t needed = self->check.bytes + self->check.keys * S_KEY_MEMORY;
    if (node->memory_bytes_max != 0 && node->memory_bytes + needed > node->memory_bytes_max) {
        dt_buffer_printf (warning, " Node %" PRIu32 " needs about ", node->id);
        dtctl_text_size (warning, needed);
        dt_buffer_printf (warning, " for the copy, which would exceed its memory-max: the move may "
                                   "stall, and the node's groups may refuse writes.");
    }
}

// Whether a node has a replica of the target, or will have one when the target is created.
static bool s_hosts_target (const s_work_t *self, uint32_t node)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    const bool is_new = self->destination == S_TO_NEW;
    if (self->voters.count > 0) {
        return admin_change_has (&self->voters, node);
    }
    const cluster_group_t *group =
        cluster_catalog_group (catalog, is_new ? subtree->source : subtree->target);
    return group && (cluster_ids_has (&group->voters, node) ||
                     (!is_new && cluster_ids_has (&group->observers, node)));
}

// Print the consequences of the move. They are also left in `warning`, as a string.
static void s_warn (const s_work_t *self, dt_buffer_t *warning)
{
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    if (subtree->holder == 0) {
        dt_buffer_printf (warning,
                          " Transactions, batches, renames and guarded writes that use keys both "
                          "inside and outside the subtree will be refused, and watches above it "
                          "will not cover it.");
    } else if (subtree->holder != subtree->target) {
        dt_buffer_printf (
            warning,
            " Transactions, batches, renames and guarded writes that use both the subtree and "
            "other keys of group %" PRIu32 " will be refused.",
            subtree->source);
    }
    s_warn_of_sessions (self, warning);
    s_warn_of_voters (self, warning);
    s_warn_of_quota (self, warning);
    s_warn_of_messages (self, warning);
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (s_hosts_target (self, catalog->nodes[i].id)) {
            s_warn_of_memory (self, &catalog->nodes[i], warning);
        }
    }
    s_warn_of_read_only (self, subtree->source, warning);
    s_warn_of_level (self, subtree->source, warning);
    if (self->destination != S_TO_NEW) {
        s_warn_of_read_only (self, subtree->target, warning);
        s_warn_of_level (self, subtree->target, warning);
    }
    dtctl_complain ("warning:%.*s", (int) warning->bytes, (const char *) warning->data);
    dt_buffer_append (warning, "", 1);
}

static void s_show_dry_run (const s_work_t *self, const char *warning)
{
    dtctl_output_t *out = self->ctl->out;
    char goal[CLUSTER_TEXT_BYTES];
    dt_buffer_t size = {0};
    dtctl_plan_describe (&self->move.goal, goal);
    dtctl_text_size (&size, self->check.bytes);
    if (self->check.disk_bytes > 0) {
        dt_buffer_printf (&size, ", and ");
        dtctl_text_size (&size, self->check.disk_bytes);
        dt_buffer_printf (&size, " of messages");
    }
    dtctl_view_print (self->ctl, "%s%s: %" PRIu64 " key%s, %.*s", goal,
                      self->destination == S_TO_NEW ? " (new)" : "", self->check.keys,
                      dtctl_plural (self->check.keys), (int) size.bytes, (const char *) size.data);
    dt_buffer_deinit (&size);
    dtctl_output_begin (out);
    dtctl_subtree_output (out, &self->move.goal.subtree);
    dtctl_output_number (out, "keys", self->check.keys);
    dtctl_output_number (out, "bytes", self->check.bytes);
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        dtctl_output_number (out, "disk_bytes", self->check.disk_bytes);
        dtctl_output_text (out, "goal", goal);
        dtctl_output_text (out, "warning", warning + 1);
    }
    dtctl_output_end (out);
    dtctl_output_flush (out);
    dtctl_view_remark ("dry run: nothing was changed");
}

static int s_send_plan (admin_cluster_call_t *call, void *context)
{
    cluster_plan_t *plan = context;
    admin_cluster_proposal_t proposal = {0};
    int code = admin_cluster_submit (call, &plan->goal, plan->token, &proposal);
    *plan = code == DT_SUCCESS ? proposal.plan : *plan;
    free (proposal.steps);
    return code;
}

// The reconciler refuses a plan for a group that no node has reported to it yet.
static void s_await_listing (s_work_t *self)
{
    const uint64_t deadline_ms = dtctl_now_ms () + self->ctl->timeout_ms;
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    while (!(cluster_catalog_group (catalog, subtree->source) &&
             cluster_catalog_group (catalog, subtree->target)) &&
           dtctl_now_ms () < deadline_ms &&
           dtctl_reconciler_read (&self->reconciler, ADMIN_CLUSTER_FRESH) == DT_SUCCESS) {
        dtctl_nap (S_RETRY_MS);
    }
}

static int s_start (s_work_t *self)
{
    self->move.token = dtctl_plan_new_token ();
    if (self->catalog_code == DT_SUCCESS) {
        const bool lacks_target = self->is_dry_run && self->destination == S_TO_NEW;
        self->reconciler.call.is_dry_run = self->is_dry_run;
        if (!lacks_target) {
            s_await_listing (self);
        }
        int code = lacks_target
                       ? DT_SUCCESS
                       : dtctl_reconciler_ask (&self->reconciler, s_send_plan, &self->move);
        return code == DT_SUCCESS ? 0 : dtctl_reconciler_fail (&self->reconciler, code);
    }
    int code = self->is_dry_run ? DT_SUCCESS : s_send (self, dtctl_subtree_start);
    self->move.state = CLUSTER_PLAN_RUNNING;
    return code == DT_SUCCESS ? 0 : s_fail_to_send (self, code);
}

static int s_choose_target (s_work_t *self)
{
    cluster_subtree_t *subtree = &self->move.goal.subtree;
    subtree->target = self->destination == S_TO_GROUP ? self->group
                      : subtree->holder               ? subtree->holder
                                                      : subtree->source;
    const bool stays = self->destination != S_TO_NEW && subtree->target == subtree->source;
    if (!stays && self->catalog_code != DT_SUCCESS && self->catalog_code != DT_UNKNOWN_OPERATION) {
        return dtctl_reconciler_fail (&self->reconciler, self->catalog_code);
    }
    // Ctrl-C must not leave a new group without its move, or a move that the user has not heard of.
    dtctl_catch_signals ();
    return self->destination == S_TO_NEW ? dtctl_subtree_make_target (self->ctl, subtree) : 0;
}

static int s_move (s_work_t *self)
{
    const cluster_subtree_t *subtree = &self->move.goal.subtree;
    int rc = dtctl_subtree_check_mounts (self->ctl, subtree, self->group);
    rc = rc ? rc : s_choose_target (self);
    if (rc != 0 || subtree->target == subtree->source) {
        return rc ? rc : s_tell_arrived (self);
    }
    dt_buffer_t warning = {0};
    rc = s_check (self);
    if (rc == 0) {
        s_warn (self, &warning);
        rc = s_start (self);
    }
    if (rc == 0 && self->is_dry_run) {
        s_show_dry_run (self, (const char *) warning.data);
    } else if (rc == 0) {
        rc = dtctl_plan_await (&self->reconciler, &self->move, CLUSTER_PLAN_DONE, self->wait_ms);
        s_record (self);
    } else if (self->destination == S_TO_NEW && !self->is_dry_run) {
        dtctl_complain ("group %" PRIu32 " was created for this move; give --to %" PRIu32
                        " when you try again",
                        subtree->target, subtree->target);
    }
    dt_buffer_deinit (&warning);
    return rc;
}

static int dtctl_move_subtree (dtctl_t *ctl)
{
    s_work_t self = {.ctl = ctl, .move = {.goal.kind = CLUSTER_PLAN_SUBTREE, .steps_total = 100}};
    int rc = s_take_flags (&self);
    rc = rc ? rc : dtctl_reconciler_init (&self.reconciler, ctl);
    rc = rc ? rc : s_take_path (&self);
    rc = rc ? rc : s_find (&self);
    if (rc == 0 && dtctl_args_has (&ctl->args, "cancel")) {
        rc = s_cancel (&self);
    } else if (rc == 0) {
        rc = self.move.state != 0 ? s_resume (&self) : s_move (&self);
    }
    dt_result_free (&self.result);
    dtctl_reconciler_deinit (&self.reconciler);
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_move_subtree = {
    "move-subtree", DTCTL_SECTION_GROUPS, "PATH", "move a subtree to another raft group while it is in use",
    "Copies the directory PATH in the background, pauses writes to it briefly, and mounts the target\n"
    "group there. Values, versions, times to live, owned keys, locks and quotas arrive. Afterwards, one\n"
    "request cannot use keys on both sides of PATH, and a watch above PATH does not cover it.\n"
    "Topics arrive with their messages and queues. PATH can also be a topic, such as one partition.\n"
    "\n"
    "Ctrl-C stops only dtctl, not the move. Run the same command again to follow it. Nothing is done if\n"
    "the subtree is already in that group, or, with `--to new`, already has a group to itself.\n"
    "In a cluster, the move is a plan. The exit codes are those in dtctl plan --help.\n"
    "\n"
    "  dtctl move-subtree sensors --to 103 --dry-run\n"
    "  dtctl move-subtree sensors --to new --voters 4,5,6\n"
    "  dtctl move-subtree sensors --to parent\n"
    "  dtctl move-subtree sensors --cancel\n",
    s_move_subtree_flags, 1, 1, dtctl_move_subtree};
// clang-format on
