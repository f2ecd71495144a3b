// dtctl_plan - the command plan, and how plans are shown.

#include "dtkv/cli/cluster/dtctl_plan.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cluster/catalog/cluster_planner.h"

enum { S_PATH_SHOWN_BYTES = 160 };

static const dtctl_flag_t s_plan_flags[] = {
    {"wait", 'w', "DURATION",
     "follow, cancel: stop waiting after this time, with exit code 7 (default: no limit)", false},
    {"no-wait", 0, NULL, "cancel: do not wait until the steps in progress have ended", false},
    {"dry-run", 'n', NULL, "cancel: only show the plan that would be cancelled", false},
    {0},
};

int dtctl_plan_connect (dtctl_t *self, dtctl_caller_t *caller, admin_reconciler_t *reconciler)
{
    const int rc = dtctl_connect (self);
    *caller = dtctl_caller (self);
    *reconciler = (admin_reconciler_t){.caller = &caller->base,
                                       .is_dry_run = dtctl_args_has (&self->args, "dry-run")};
    if (rc == 0) {
        (void) admin_link_home (&reconciler->link, &caller->base.cluster);
    }
    const bool has_verb = self->args.arguments_count > 0;
    snprintf (reconciler->action, sizeof reconciler->action, "%s%s%s", self->command->name,
              has_verb ? " " : "", has_verb ? self->args.arguments[0] : "");
    return rc;
}

int dtctl_plan_take_wait (dtctl_t *self, uint64_t *wait_ms)
{
    const char *text = dtctl_args_value (&self->args, "wait");
    *wait_ms = UINT64_MAX;
    if (text && dt_quantity_duration (text, wait_ms) != 0) {
        return dtctl_usage (self, "--wait %s: give a duration, such as 30s or 2h", text);
    }
    int rc = dtctl_verb_refuse_both (self, "wait", "no-wait");
    rc = rc ? rc : dtctl_verb_refuse_both (self, "dry-run", "wait");
    return rc ? rc : dtctl_verb_refuse_both (self, "dry-run", "no-wait");
}

// The path is escaped. A long one is cut between two characters, so that the groups still fit.
static void s_shorten_path (cluster_subtree_t *subtree)
{
    dt_buffer_t path = {0};
    dtctl_text_escape (&path, subtree->path, subtree->path_bytes);
    size_t bytes = path.bytes < S_PATH_SHOWN_BYTES ? path.bytes : S_PATH_SHOWN_BYTES;
    while (bytes > 0 && bytes < path.bytes && (path.data[bytes] & 0xc0) == 0x80) {
        bytes--;
    }
    subtree->path_bytes =
        (uint32_t) snprintf ((char *) subtree->path, sizeof subtree->path, "%.*s%s", (int) bytes,
                             (const char *) path.data, bytes < path.bytes ? "..." : "");
    dt_buffer_deinit (&path);
}

void dtctl_plan_name (const cluster_plan_t *plan, char text[DTCTL_PLAN_WORDS_BYTES])
{
    if (plan->id == 0) {
        snprintf (text, DTCTL_PLAN_WORDS_BYTES, "the move");
    } else {
        snprintf (text, DTCTL_PLAN_WORDS_BYTES, "plan %" PRIu64, plan->id);
    }
}

void dtctl_plan_progress (const cluster_plan_t *plan, char text[DTCTL_PLAN_WORDS_BYTES])
{
    if (plan->goal.kind == CLUSTER_PLAN_SUBTREE) {
        snprintf (text, DTCTL_PLAN_WORDS_BYTES, "%" PRIu32 "%%", plan->steps_done);
    } else {
        snprintf (text, DTCTL_PLAN_WORDS_BYTES, "%" PRIu32 "/%" PRIu32 " steps", plan->steps_done,
                  plan->steps_total);
    }
}

void dtctl_plan_describe (const cluster_goal_t *goal, char text[CLUSTER_TEXT_BYTES])
{
    cluster_goal_t shown = *goal;
    dt_buffer_t words = {0};
    if (shown.subtree.path_bytes > 0) {
        s_shorten_path (&shown.subtree);
    }
    cluster_goal_describe (&shown, &words);
    snprintf (text, CLUSTER_TEXT_BYTES, "%.*s", (int) words.bytes, (const char *) words.data);
    dt_buffer_deinit (&words);
}

static const char *s_step_name (const cluster_step_t *step)
{
    static const char *const names[] = {"unknown", "move", "add", "remove", "lead"};
    return names[step->kind < sizeof names / sizeof *names ? step->kind : 0];
}

void dtctl_plan_output_step (dtctl_output_t *out, const cluster_step_t *step)
{
    dtctl_output_text (out, "kind", s_step_name (step));
    dtctl_output_number (out, "group", step->group);
    dtctl_output_number (out, "from", step->from);
    dtctl_output_number (out, "to", step->to);
}

void dtctl_plan_output_steps (dtctl_output_t *out, const char *name, const cluster_step_t *steps,
                              size_t count)
{
    dt_buffer_t json = {0};
    dt_buffer_append (&json, "[", 1);
    for (size_t i = 0; i < count; i++) {
        dt_buffer_printf (
            &json,
            "%s{\"kind\":\"%s\",\"group\":%" PRIu32 ",\"from\":%" PRIu32 ",\"to\":%" PRIu32 "}",
            i ? "," : "", s_step_name (&steps[i]), steps[i].group, steps[i].from, steps[i].to);
    }
    dt_buffer_append (&json, "]", 1);
    dtctl_output_json (out, name, json.data, json.bytes);
    dt_buffer_deinit (&json);
}

void dtctl_plan_output_subtree (dtctl_output_t *out, const cluster_subtree_t *subtree)
{
    dtctl_output_bytes (out, "key", subtree->path, subtree->path_bytes);
    dtctl_output_number (out, "source", subtree->source);
    dtctl_output_number (out, "target", subtree->target);
    dtctl_output_number (out, "holder", subtree->holder);
}

void dtctl_plan_output (dtctl_output_t *out, const cluster_plan_t *plan)
{
    const cluster_goal_t *goal = &plan->goal;
    char words[CLUSTER_TEXT_BYTES];
    dtctl_plan_describe (goal, words);
    dtctl_output_number (out, "id", plan->id);
    dtctl_output_text (out, "goal", words);
    dtctl_output_text (out, "state", cluster_plan_state_name (plan->state));
    dtctl_output_number (out, "steps_done", plan->steps_done);
    dtctl_output_number (out, "steps_total", plan->steps_total);
    dtctl_output_time (out, "created", plan->created_ms);
    dtctl_output_time (out, "ended", plan->ended_ms);
    dtctl_output_text (out, "asked_by", plan->asked_by);
    dtctl_output_text (out, "message", plan->message);
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        dtctl_output_text (out, "kind", cluster_plan_kind_name (goal->kind));
        dtctl_output_number (out, "node", goal->node);
        dtctl_output_number (out, "successor", goal->successor);
        dtctl_output_number (out, "replicas", goal->replicas);
        dtctl_output_bool (out, "shrink", goal->flags & CLUSTER_PLAN_SHRINK);
        dtctl_output_bool (out, "empty", goal->flags & CLUSTER_PLAN_EMPTY);
        dtctl_output_bool (out, "leaders_only", goal->flags & CLUSTER_PLAN_LEADERS_ONLY);
        dtctl_plan_output_steps (out, "in_progress", plan->steps, plan->steps_count);
        if (goal->kind == CLUSTER_PLAN_SUBTREE) {
            dtctl_plan_output_subtree (out, &goal->subtree);
        }
    }
}

void dtctl_plan_print_state (dtctl_t *self, const cluster_plan_t *plan)
{
    char goal[CLUSTER_TEXT_BYTES], progress[DTCTL_PLAN_WORDS_BYTES],
        before[DTCTL_PLAN_WORDS_BYTES] = "";
    dtctl_plan_describe (&plan->goal, goal);
    dtctl_plan_progress (plan, progress);
    if (plan->id != 0) {
        snprintf (before, sizeof before, "plan %" PRIu64 " (", plan->id);
    }
    dtctl_view_print (self, "%s%s%s: %s, %s%s%s", before, goal, plan->id ? ")" : "",
                      cluster_plan_state_name (plan->state), progress, plan->message[0] ? ": " : "",
                      plan->message);
}

void dtctl_plan_record (dtctl_t *self, const cluster_plan_t *plan)
{
    dtctl_output_begin (self->out);
    dtctl_plan_output (self->out, plan);
    dtctl_output_end (self->out);
}

static void s_print_row (dtctl_t *self, const cluster_plan_t *plan)
{
    char goal[CLUSTER_TEXT_BYTES];
    dt_buffer_t created = {0};
    dtctl_plan_describe (&plan->goal, goal);
    dtctl_text_time (&created, plan->created_ms);
    dtctl_view_print (self, "%-4" PRIu64 " %-10s %5" PRIu32 "/%-5" PRIu32 " %.*s  %s%s%s", plan->id,
                      cluster_plan_state_name (plan->state), plan->steps_done, plan->steps_total,
                      (int) created.bytes, (const char *) created.data, goal,
                      plan->message[0] ? ": " : "", plan->message);
    dt_buffer_deinit (&created);
}

static void s_print_time (dtctl_t *self, const char *name, uint64_t time_ms)
{
    dt_buffer_t time = {0};
    dtctl_text_time (&time, time_ms);
    dtctl_view_print (self, "%-12s %.*s", name, (int) time.bytes, (const char *) time.data);
    dt_buffer_deinit (&time);
}

static void s_print_details (dtctl_t *self, const cluster_plan_t *plan)
{
    dtctl_plan_print_state (self, plan);
    dtctl_view_print (self, "%-12s %s", "asked by", plan->asked_by[0] ? plan->asked_by : "-");
    s_print_time (self, "created", plan->created_ms);
    s_print_time (self, "ended", plan->ended_ms);
    for (uint32_t i = 0; i < plan->steps_count; i++) {
        char step[CLUSTER_TEXT_BYTES];
        cluster_step_describe (&plan->steps[i], step);
        dtctl_view_print (self, "%-12s %s", "in progress", step);
    }
}

// What one subcommand works with.
typedef struct {
    dtctl_t *ctl;
    admin_reconciler_t reconciler;
    uint64_t id;         // From the command line; 0 if it names no plan.
    uint64_t wait_ms;    // From the command line.
    bool is_outdated;    // The plans come from a node's copy of the catalog.
    cluster_plan_t plan; // The plan that the subcommand is about.
} s_work_t;

// Without an id, take the plan that runs now, or else the latest one.
static int s_choose (s_work_t *self)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_plan_t *plan = cluster_catalog_plan (catalog, self->id);
    for (size_t i = 0; self->id == 0 && i < catalog->plans_count; i++) {
        plan = !plan || cluster_plan_has_ended (plan) ? &catalog->plans[i] : plan;
    }
    if (plan) {
        self->plan = *plan;
        return 0;
    }
    if (self->is_outdated) {
        return admin_reconciler_fail (&self->reconciler, DT_NO_QUORUM);
    }
    if (self->id != 0) {
        dtctl_complain ("there is no plan %" PRIu64 "; dtctl plan ls lists the plans", self->id);
    } else {
        dtctl_complain ("the cluster has no plans");
    }
    return DTCTL_EXIT_NOT_FOUND;
}

static int s_admit_outdated (const s_work_t *self)
{
    if (!self->is_outdated) {
        return 0;
    }
    if (self->reconciler.catalog.generation != 0) {
        dtctl_complain ("this is one node's copy of the plans, which may be outdated");
    }
    return admin_reconciler_fail (&self->reconciler, DT_NO_QUORUM);
}

static int s_do_list (s_work_t *self)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    for (size_t i = 0; i < catalog->plans_count; i++) {
        s_print_row (self->ctl, &catalog->plans[i]);
        dtctl_plan_record (self->ctl, &catalog->plans[i]);
    }
    return s_admit_outdated (self);
}

static int s_do_show (s_work_t *self)
{
    int rc = s_choose (self);
    if (rc != 0) {
        return rc;
    }
    s_print_details (self->ctl, &self->plan);
    dtctl_plan_record (self->ctl, &self->plan);
    return s_admit_outdated (self);
}

static int s_do_follow (s_work_t *self)
{
    int rc = s_choose (self);
    if (rc != 0) {
        return rc;
    }
    dtctl_catch_signals ();
    rc = dtctl_plan_follow (&self->reconciler, &self->plan, CLUSTER_PLAN_DONE, self->wait_ms);
    dtctl_plan_print_state (self->ctl, &self->plan);
    dtctl_plan_record (self->ctl, &self->plan);
    return rc;
}

static int s_do_cancel (s_work_t *self)
{
    dtctl_t *ctl = self->ctl;
    admin_reconciler_t *reconciler = &self->reconciler;
    int rc = self->is_outdated ? admin_reconciler_fail (reconciler, DT_NO_QUORUM) : s_choose (self);
    if (rc != 0) {
        return rc;
    }
    dtctl_catch_signals ();
    rc = cluster_plan_has_ended (&self->plan) ? 0
                                              : admin_reconciler_cancel (reconciler, &self->plan);
    if (rc != 0) {
        return rc;
    }
    if (reconciler->is_dry_run && !cluster_plan_has_ended (&self->plan)) {
        s_print_details (ctl, &self->plan);
        dtctl_view_remark ("dry run: the steps in progress would be finished or undone, and no "
                           "further step would begin");
    } else {
        rc = dtctl_plan_await (ctl, reconciler, &self->plan, CLUSTER_PLAN_CANCELLED, self->wait_ms);
    }
    dtctl_plan_record (ctl, &self->plan);
    return rc;
}

static int s_run (dtctl_t *ctl, int (*run) (s_work_t *self))
{
    s_work_t self = {.ctl = ctl};
    dtctl_caller_t caller;
    const char *id = ctl->args.arguments_count > 1 ? ctl->args.arguments[1] : NULL;
    if (id && (dtctl_parse_number (id, UINT64_MAX, &self.id) != 0 || self.id == 0)) {
        return dtctl_usage (ctl, "'%s': a plan id must be a number, 1 or higher", id);
    }
    int rc = dtctl_plan_take_wait (ctl, &self.wait_ms);
    rc = rc ? rc : dtctl_plan_connect (ctl, &caller, &self.reconciler);
    if (rc == 0) {
        int code = admin_reconciler_read (&self.reconciler, 0);
        self.is_outdated = code == DT_NO_QUORUM;
        rc = code == DT_SUCCESS || self.is_outdated
                 ? run (&self)
                 : admin_reconciler_fail (&self.reconciler, code);
    }
    admin_reconciler_deinit (&self.reconciler);
    return rc;
}

static int s_list (dtctl_t *self)
{
    return s_run (self, s_do_list);
}

static int s_show (dtctl_t *self)
{
    return s_run (self, s_do_show);
}

static int s_follow (dtctl_t *self)
{
    return s_run (self, s_do_follow);
}

static int s_cancel (dtctl_t *self)
{
    return s_run (self, s_do_cancel);
}

static int dtctl_plan (dtctl_t *self)
{
    static const dtctl_verb_t verbs[] = {
        {"ls", "", 0, 0, s_list, {NULL}, false},
        {"show", "[ID]", 0, 1, s_show, {NULL}, false},
        {"follow", "[ID]", 0, 1, s_follow, {"wait"}, false},
        {"cancel", "ID", 1, 1, s_cancel, {"wait", "no-wait", "dry-run"}, false},
        {0},
    };
    return dtctl_verb_run (self, verbs);
}

// clang-format off
const dtctl_command_t dtctl_command_plan = {
    "plan", DTCTL_SECTION_CLUSTER, "ls|show|follow|cancel [ID]",
    "list, follow or cancel the plans that move replicas and subtrees",
    "ls            list the recent plans: id, state, steps done, time of creation and goal\n"
    "show [ID]     show a plan, who asked for it, and the steps in progress\n"
    "follow [ID]   show the progress of a plan until it ends\n"
    "cancel ID     finish or undo the steps in progress, and begin no others. Completed steps stay\n"
    "\n"
    "Without an ID, show and follow take the oldest plan that has not ended, or else the latest one.\n"
    "Ctrl-C stops only dtctl, not the plan.\n"
    "\n"
    "A command that follows a plan exits with code 0 if the plan is done, 1 if it has failed, 4 if it\n"
    "was refused or cancelled, and 7 if dtctl stopped waiting before the plan ended.\n"
    "\n"
    "  dtctl plan ls\n"
    "  dtctl plan follow 12 --wait 10m\n"
    "  dtctl plan cancel 12\n",
    s_plan_flags, 1, 2, dtctl_plan};
// clang-format on
