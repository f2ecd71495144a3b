// dtctl_plan_submit - the commands that start a plan: node add, drain, remove, replace, and balance.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/cluster/catalog/cluster_planner.h"
#include "dtkv/service/service_retry.h"

enum { S_POLL_MS = 200 };

static const dtctl_flag_t s_balance_flags[] = {
    {"replicas", 0, "NUMBER", "also add voters to each group that has fewer than this number",
     false},
    {"shrink", 0, NULL, "with --replicas: also remove voters from each group that has more", false},
    {"leaders-only", 0, NULL, "only transfer leadership, and move no replicas", false},
    {"dry-run", 'n', NULL, "only show the steps, and the failures tolerated before and after",
     false},
    {"no-wait", 0, NULL, "start the plan, print its id and exit", false},
    {"wait", 'w', "DURATION", "stop waiting after this time, with exit code 7 (default: no limit)",
     false},
    {0},
};

typedef struct {
    dtctl_t *ctl;
    cluster_goal_t goal;
    uint64_t wait_ms;
    admin_reconciler_t reconciler;
    cluster_node_t admitted; // The node that the goal admits. Its id is 0 if there is none.
    admin_cluster_proposal_t proposal;
} s_work_t;

// Read a fresh view. A node that has just started needs a moment to introduce itself.
static int s_read (s_work_t *self)
{
    admin_reconciler_t *reconciler = &self->reconciler;
    const uint32_t id = reconciler->admitted;
    const service_retry_t retry = service_retry (self->ctl->timeout_ms, S_POLL_MS, NULL);
    for (;;) {
        int code = admin_reconciler_read (reconciler, ADMIN_CLUSTER_FRESH);
        if (code != DT_SUCCESS) {
            return admin_reconciler_fail (reconciler, code);
        }
        const cluster_node_t *node = cluster_catalog_node (&reconciler->catalog, id);
        const bool is_late = service_retry_is_over (&retry);
        // The reconciler has the better words for a node that is known but cannot be used.
        if (id == 0 || (node && (node->is_up || node->state == CLUSTER_NODE_REMOVED || is_late))) {
            self->admitted = node ? *node : (cluster_node_t){0};
            return 0;
        }
        if (is_late) {
            dtctl_complain ("node %" PRIu32 " has not contacted the cluster. Start dtd with the "
                            "cluster key and --seed, and check its log. To wait "
                            "longer for it, raise --timeout",
                            id);
            return DTCTL_EXIT_NOT_FOUND;
        }
        (void) service_retry_wait (&retry);
    }
}

static void s_introduce (const cluster_node_t *node)
{
    char key[2 * CLUSTER_KEY_BYTES + 1];
    dtctl_node_key_text (node, key);
    dtctl_view_remark ("node %" PRIu32 " is at %s (clients: %s), version %s%s%s, %s%s", node->id,
                       node->peer, node->service, node->version[0] ? node->version : "unknown",
                       node->zone[0] ? ", zone " : "", node->zone,
                       *key ? "node key " : "without a node key", key);
}

static void s_output_admitted (const s_work_t *self)
{
    dtctl_output_t *out = self->ctl->out;
    if (self->admitted.id != 0 && dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        char key[2 * CLUSTER_KEY_BYTES + 1];
        dtctl_node_key_text (&self->admitted, key);
        dtctl_output_text (out, "peer", self->admitted.peer);
        dtctl_output_text (out, "service", self->admitted.service);
        dtctl_output_text (out, "key", key);
    }
}

static void s_describe_tolerance (int tolerates, char *text, size_t room)
{
    if (tolerates < 0) {
        snprintf (text, room, "a group has no quorum");
    } else {
        snprintf (text, room, "tolerates %d more failed node%s", tolerates,
                  dtctl_plural ((uint64_t) tolerates));
    }
}

// A table has a row for each step. The JSON record holds the steps and the summary.
static void s_show_dry_run (s_work_t *self)
{
    dtctl_t *ctl = self->ctl;
    const admin_cluster_proposal_t *proposal = &self->proposal;
    cluster_catalog_t *catalog = &self->reconciler.catalog;
    const bool is_table = dtctl_output_format (ctl->out) == DTCTL_FORMAT_TABLE;
    const int before = cluster_health (catalog).tolerates;
    char text[CLUSTER_TEXT_BYTES];
    for (size_t i = 0; i < proposal->steps_count; i++) {
        cluster_step_describe (&proposal->steps[i], text);
        dtctl_view_print (ctl, "%s", text);
        cluster_planner_assume (catalog, &proposal->steps[i]);
        if (is_table) {
            dtctl_output_begin (ctl->out);
            dtctl_plan_output_step (ctl->out, &proposal->steps[i]);
            dtctl_output_end (ctl->out);
        }
    }
    const int after = cluster_health (catalog).tolerates;
    const bool must_wait = proposal->plan.message[0];
    const bool is_cut = proposal->plan.steps_total > proposal->steps_count;
    const size_t total = is_cut ? proposal->plan.steps_total : proposal->steps_count;
    dtctl_plan_describe (&self->goal, text);
    if (!is_table) {
        dtctl_output_begin (ctl->out);
        dtctl_output_text (ctl->out, "goal", text);
        dtctl_output_number (ctl->out, "steps_total", total);
        dtctl_plan_output_steps (ctl->out, "steps", proposal->steps, proposal->steps_count);
        dtctl_output_signed (ctl->out, "tolerates_before", before);
        if (must_wait) {
            dtctl_output_null (ctl->out, "tolerates_after");
        } else {
            dtctl_output_signed (ctl->out, "tolerates_after", after);
        }
        dtctl_output_text (ctl->out, "warning", proposal->warning);
        s_output_admitted (self);
        dtctl_output_end (ctl->out);
        dtctl_output_flush (ctl->out);
    }
    dtctl_view_remark ("dry run (%s): %zu step%s%s; nothing was changed", text, total,
                       dtctl_plural (total), must_wait ? " before the plan has to wait" : "");
    s_describe_tolerance (before, text, sizeof text);
    dtctl_view_remark ("before: %s", text);
    if (must_wait) {
        dtctl_view_remark ("after: not known, because the remaining steps cannot be planned yet. "
                           "Resolve the warning, and repeat the dry run");
        return;
    }
    s_describe_tolerance (after, text, sizeof text);
    dtctl_view_remark ("after%s: %s", is_cut ? " the steps that are listed" : "", text);
}

static int s_carry_out (s_work_t *self)
{
    dtctl_t *ctl = self->ctl;
    cluster_plan_t *plan = &self->proposal.plan;
    int rc = dtctl_plan_await (ctl, &self->reconciler, plan, CLUSTER_PLAN_DONE, self->wait_ms);
    dtctl_output_begin (ctl->out);
    dtctl_plan_output (ctl->out, plan);
    s_output_admitted (self);
    dtctl_output_end (ctl->out);
    return rc;
}

static bool s_removes (const s_work_t *self, uint32_t node_id)
{
    return node_id == self->goal.node &&
           (self->goal.kind == CLUSTER_PLAN_REMOVE || self->goal.kind == CLUSTER_PLAN_REPLACE);
}

static void s_tell_of_larger_groups (const s_work_t *self)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const uint32_t wanted = self->goal.kind == CLUSTER_PLAN_BALANCE ? self->goal.replicas : 0;
    size_t larger = 0;
    for (size_t i = 0; wanted > 0 && i < catalog->groups_count; i++) {
        larger += catalog->groups[i].is_tree && catalog->groups[i].voters.count > wanted;
    }
    if (larger > 0 && !(self->goal.flags & CLUSTER_PLAN_SHRINK)) {
        dtctl_view_remark ("note: the plan removes no voters from the %zu larger group%s; add "
                           "--shrink for that",
                           larger, dtctl_plural (larger));
    } else if (larger > 0) {
        dtctl_complain ("warning: the plan lowers the voters of %zu group%s to %" PRIu32
                        ", of which %" PRIu32 " may fail",
                        larger, dtctl_plural (larger), wanted, (wanted - 1) / 2);
    }
}

static int s_submit (s_work_t *self)
{
    admin_reconciler_t *reconciler = &self->reconciler;
    if (self->admitted.id != 0 && self->admitted.state != CLUSTER_NODE_REMOVED) {
        s_introduce (&self->admitted);
    }
    s_tell_of_larger_groups (self);
    if (s_removes (self, reconciler->catalog.backup.node)) {
        dtctl_complain ("warning: node %" PRIu32
                        " took the latest scheduled backup. Make sure that "
                        "another node has the setting backup-dir",
                        self->goal.node);
    }
    const cluster_node_t *node = cluster_catalog_node (&reconciler->catalog, self->goal.node);
    if (node && node->groups_unlisted > 0 && s_removes (self, node->id)) {
        dtctl_complain ("warning: node %" PRIu32
                        " hosts groups that the catalog does not list. The "
                        "plan does not move them, and later backups leave them out",
                        node->id);
    }
    // From here on a plan may exist, and the user must hear about it even after Ctrl-C.
    dtctl_catch_signals ();
    const int rc = admin_reconciler_submit (reconciler, &self->goal, &self->proposal);
    if (rc != 0) {
        return rc;
    }
    if (self->proposal.warning[0]) {
        dtctl_complain ("warning: %s", self->proposal.warning);
    }
    if (reconciler->is_dry_run) {
        s_show_dry_run (self);
        return 0;
    }
    return s_carry_out (self);
}

static int s_run (dtctl_t *ctl, const cluster_goal_t *goal)
{
    s_work_t self = {.ctl = ctl, .goal = *goal};
    dtctl_caller_t caller;
    int rc = dtctl_plan_take_wait (ctl, &self.wait_ms);
    rc = rc ? rc : dtctl_plan_connect (ctl, &caller, &self.reconciler);
    self.reconciler.admitted = goal->kind == CLUSTER_PLAN_ADD ? goal->node : goal->successor;
    rc = rc ? rc : s_read (&self);
    rc = rc ? rc : s_submit (&self);
    free (self.proposal.steps);
    admin_reconciler_deinit (&self.reconciler);
    return rc;
}

static int s_take_node (dtctl_t *self, size_t argument, uint32_t *id)
{
    const char *text = self->args.arguments[argument];
    uint64_t number = 0;
    if (dtctl_parse_number (text, UINT32_MAX, &number) != 0 || number == 0) {
        return dtctl_usage (self, "'%s': a node id must be a number, 1 or higher", text);
    }
    *id = (uint32_t) number;
    return 0;
}

// `opposite` is the flag that forbids new replicas.
static int s_take_replicas (dtctl_t *self, const char *opposite, uint32_t *replicas)
{
    const char *text = dtctl_args_value (&self->args, "replicas");
    uint64_t number = 0;
    if (text && (dtctl_parse_number (text, CLUSTER_MEMBERS_MAX, &number) != 0 || number == 0)) {
        return dtctl_usage (self, "--replicas %s: give a number from 1 to %d", text,
                            CLUSTER_MEMBERS_MAX);
    }
    *replicas = (uint32_t) number;
    return dtctl_verb_refuse_both (self, "replicas", opposite);
}

int dtctl_node_add (dtctl_t *self)
{
    cluster_goal_t goal = {.kind = CLUSTER_PLAN_ADD,
                           .flags = dtctl_args_has (&self->args, "empty") ? CLUSTER_PLAN_EMPTY : 0};
    int rc = s_take_node (self, 1, &goal.node);
    rc = rc ? rc : s_take_replicas (self, "empty", &goal.replicas);
    return rc ? rc : s_run (self, &goal);
}

static int s_vacate (dtctl_t *self, cluster_plan_kind_t kind)
{
    cluster_goal_t goal = {
        .kind = kind, .flags = dtctl_args_has (&self->args, "shrink") ? CLUSTER_PLAN_SHRINK : 0};
    int rc = s_take_node (self, 1, &goal.node);
    return rc ? rc : s_run (self, &goal);
}

int dtctl_node_drain (dtctl_t *self)
{
    return s_vacate (self, CLUSTER_PLAN_DRAIN);
}

int dtctl_node_remove (dtctl_t *self)
{
    return s_vacate (self, CLUSTER_PLAN_REMOVE);
}

int dtctl_node_replace (dtctl_t *self)
{
    cluster_goal_t goal = {.kind = CLUSTER_PLAN_REPLACE};
    int rc = s_take_node (self, 1, &goal.node);
    rc = rc ? rc : s_take_node (self, 2, &goal.successor);
    if (rc == 0 && goal.node == goal.successor) {
        rc = dtctl_usage (self, "node replace OLD NEW: give two different node ids");
    }
    return rc ? rc : s_run (self, &goal);
}

static int dtctl_balance (dtctl_t *self)
{
    cluster_goal_t goal = {
        .kind = CLUSTER_PLAN_BALANCE,
        .flags = dtctl_args_has (&self->args, "leaders-only") ? CLUSTER_PLAN_LEADERS_ONLY : 0};
    int rc = dtctl_verb_refuse_group (self);
    rc = rc ? rc : s_take_replicas (self, "leaders-only", &goal.replicas);
    if (rc == 0 && dtctl_args_has (&self->args, "shrink")) {
        goal.flags |= CLUSTER_PLAN_SHRINK;
        if (goal.replicas == 0) {
            dtctl_complain ("--shrink needs --replicas, which says how many voters to keep");
            rc = DTCTL_EXIT_USAGE;
        }
    }
    return rc ? rc : s_run (self, &goal);
}

// clang-format off
const dtctl_command_t dtctl_command_balance = {
    "balance", DTCTL_SECTION_CLUSTER, "", "spread replicas and leaders evenly over the nodes and zones",
    "Starts a plan and shows its progress; see dtctl plan --help. Only --shrink can lower a group's\n"
    "fault tolerance. To balance continuously, run `dtctl catalog set balance yes`.\n"
    "\n"
    "  dtctl balance --dry-run\n"
    "  dtctl balance --leaders-only\n"
    "  dtctl balance --replicas 3         also give three voters to each group that has fewer\n",
    s_balance_flags, 0, 0, dtctl_balance};
// clang-format on
