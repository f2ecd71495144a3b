// dtctl_move_subtree - the command move-subtree.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_move_subtree.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/access/access_team.h"
#include "dtkv/service/cluster/admin_move.h"
#include "dtkv/service/tree/document_marks.h"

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

static int s_take_flags (dtctl_t *ctl, admin_move_t *self)
{
    const char *to = dtctl_args_value (&ctl->args, "to");
    uint64_t group = 0;
    if (!to && !dtctl_args_has (&ctl->args, "cancel")) {
        return dtctl_usage (ctl,
                            "move-subtree needs --to GROUP, --to new, --to parent or --cancel");
    }
    if (to && strcmp (to, "new") == 0) {
        self->destination = ADMIN_MOVE_TO_NEW;
    } else if (to && strcmp (to, "parent") == 0) {
        self->destination = ADMIN_MOVE_TO_PARENT;
    } else if (to && (dtctl_parse_number (to, UINT32_MAX, &group) != 0 || group == 0)) {
        return dtctl_usage (ctl, "--to %s: give the id of a group, `new` or `parent`", to);
    }
    if (self->destination != ADMIN_MOVE_TO_NEW && dtctl_args_has (&ctl->args, "voters")) {
        return dtctl_usage (ctl, "--voters applies only to --to new");
    }
    self->group = (uint32_t) group;
    int rc = dtctl_verb_refuse_both (ctl, "to", "cancel");
    return rc ? rc : dtctl_nodes_read_ids (ctl, "voters", &self->voters);
}

static int s_take_path (dtctl_t *ctl, admin_move_t *self)
{
    cluster_subtree_t *subtree = &self->plan.goal.subtree;
    dt_bytes_t path;
    int rc = dtctl_take_scope (ctl, ctl->args.arguments[0], &path);
    if (rc != 0) {
        return rc;
    }
    if (path.bytes == 0) {
        return dtctl_usage (ctl, "the root cannot be moved; give a directory such as app.db");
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
    self->name = ctl->args.arguments[0];
    return 0;
}

static int s_await (dtctl_t *ctl, admin_move_t *self, cluster_plan_state_t wanted, uint64_t wait_ms)
{
    int rc = 0;
    if (self->reconciler.is_dry_run) {
        dtctl_plan_print_state (ctl, &self->plan);
        dtctl_view_remark ("dry run: this move %s; nothing was changed",
                           wanted == CLUSTER_PLAN_DONE ? "has already begun"
                                                       : "would be cancelled");
    } else {
        dtctl_catch_signals ();
        rc = dtctl_plan_await (ctl, &self->reconciler, &self->plan, wanted, wait_ms);
    }
    dtctl_plan_record (ctl, &self->plan);
    return rc;
}

static int s_tell_arrived (dtctl_t *ctl, admin_move_t *self)
{
    self->plan.state = CLUSTER_PLAN_DONE;
    self->plan.steps_done = self->plan.steps_total;
    dtctl_view_print (ctl, "%s is already in group %" PRIu32 "%s", ctl->args.arguments[0],
                      self->plan.goal.subtree.source,
                      self->destination == ADMIN_MOVE_TO_NEW ? ", which it has to itself" : "");
    dtctl_plan_record (ctl, &self->plan);
    return 0;
}

static void s_output_warning (dtctl_output_t *out, admin_move_t *self)
{
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        const size_t blank = self->warning.bytes > 0; // Each sentence begins with one.
        dt_buffer_append (&self->warning, "", 1);
        dtctl_output_text (out, "warning", (const char *) self->warning.data + blank);
    }
}

static void s_show_dry_run (dtctl_t *ctl, admin_move_t *self)
{
    dtctl_output_t *out = ctl->out;
    char goal[CLUSTER_TEXT_BYTES];
    dt_buffer_t size = {0};
    dtctl_plan_describe (&self->plan.goal, goal);
    dtctl_text_size (&size, self->check.bytes);
    if (self->check.disk_bytes > 0) {
        dt_buffer_printf (&size, ", and ");
        dtctl_text_size (&size, self->check.disk_bytes);
        dt_buffer_printf (&size, " of messages");
    }
    dtctl_view_print (ctl, "%s%s: %" PRIu64 " key%s, %.*s", goal,
                      self->destination == ADMIN_MOVE_TO_NEW ? " (new)" : "", self->check.keys,
                      dtctl_plural (self->check.keys), (int) size.bytes, (const char *) size.data);
    dt_buffer_deinit (&size);
    dtctl_output_begin (out);
    dtctl_plan_output_subtree (out, &self->plan.goal.subtree);
    dtctl_output_number (out, "keys", self->check.keys);
    dtctl_output_number (out, "bytes", self->check.bytes);
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        dtctl_output_number (out, "disk_bytes", self->check.disk_bytes);
        dtctl_output_text (out, "goal", goal);
    }
    s_output_warning (out, self);
    dtctl_output_end (out);
    dtctl_output_flush (out);
    dtctl_view_remark ("dry run: nothing was changed");
}

static int s_move (dtctl_t *ctl, admin_move_t *self, uint64_t wait_ms)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const bool is_new = self->destination == ADMIN_MOVE_TO_NEW;
    int rc = admin_move_choose_target (self);
    if (rc != 0) {
        return rc;
    }
    // Ctrl-C must not leave a new group without its move, or a move that the user has not heard of.
    dtctl_catch_signals ();
    rc = is_new ? admin_move_make_target (self) : 0;
    if (rc != 0 || (subtree->target == subtree->source && !self->is_carried)) {
        return rc ? rc : s_tell_arrived (ctl, self);
    }
    if (self->destination != ADMIN_MOVE_TO_PARENT) {
        document_marks_check_mount (self->reconciler.caller,
                                    dt_bytes (subtree->path, subtree->path_bytes));
    }
    rc = admin_move_start (self);
    if (rc == 0 && self->reconciler.is_dry_run) {
        s_show_dry_run (ctl, self);
    } else if (rc == 0) {
        rc = dtctl_plan_await (ctl, &self->reconciler, &self->plan, CLUSTER_PLAN_DONE, wait_ms);
        dtctl_output_begin (ctl->out);
        dtctl_plan_output (ctl->out, &self->plan);
        s_output_warning (ctl->out, self);
        dtctl_output_end (ctl->out);
    } else if (is_new && !self->reconciler.is_dry_run &&
               !admin_move_remove_target (self->reconciler.caller, &self->plan)) {
        dtctl_complain ("group %" PRIu32 " was created for this move; give --to %" PRIu32
                        " when you try again",
                        subtree->target, subtree->target);
    }
    return rc;
}

// A move that the command makes on the side. Its path is still to be set.
static admin_move_t s_side_move (dtctl_t *ctl, service_caller_t *caller, uint32_t group)
{
    admin_move_t self = {.group = group,
                         .reconciler.caller = caller,
                         .plan = {.goal.kind = CLUSTER_PLAN_SUBTREE, .steps_total = 100}};
    (void) admin_link_home (&self.reconciler.link, &caller->cluster);
    snprintf (self.reconciler.action, sizeof self.reconciler.action, "%s %s", ctl->command->name,
              ctl->args.arguments[0]);
    return self;
}

// They wait for the end of their team's move, because that may still fail or be cancelled.
static int s_move_marker_directory (admin_move_t *self, const admin_move_t *team)
{
    int rc = admin_move_find_plan (self) ? 0 : admin_move_locate (self);
    if (rc != 0 || (self->plan.state == 0 && self->plan.goal.subtree.source == self->group)) {
        return rc;
    }
    if (team->reconciler.is_dry_run) {
        dtctl_view_remark ("dry run: the team's markers in %s would move too", self->name);
        return 0;
    }
    if (team->plan.state != CLUSTER_PLAN_DONE) {
        dtctl_complain (
            "note: the team's numbered writes are slower until its markers in %s follow; "
            "for that, run this command again and let it finish",
            self->name);
        return 0;
    }
    dtctl_view_remark ("moving the team's markers in %s too", self->name);
    if (self->plan.state != 0) {
        rc = admin_move_resume (self);
    } else {
        rc = admin_move_choose_target (self);
        rc = rc ? rc : admin_move_start (self);
    }
    return rc ? rc
              : dtctl_plan_follow (&self->reconciler, &self->plan, CLUSTER_PLAN_DONE, UINT64_MAX);
}

// If a team's markers stayed behind, each of its numbered writes would cross groups.
static int s_move_markers (dtctl_t *ctl, const admin_move_t *move)
{
    const cluster_subtree_t *moved = &move->plan.goal.subtree;
    service_caller_t *caller = move->reconciler.caller;
    dt_buffer_t paths = {0};
    access_team_list_markers (caller, dt_bytes (moved->path, moved->path_bytes), &paths);
    int rc = 0;
    for (size_t at = 0; rc == 0 && at < paths.bytes;) {
        admin_move_t self = s_side_move (ctl, caller, moved->target);
        cluster_subtree_t *subtree = &self.plan.goal.subtree;
        self.name = (const char *) paths.data + at;
        subtree->path_bytes =
            (uint32_t) snprintf (subtree->path, sizeof subtree->path, "%s", self.name);
        at += subtree->path_bytes + 1;
        rc = admin_move_lacks_subtree (&self) ? 0 : s_move_marker_directory (&self, move);
        if (rc != 0) {
            dtctl_complain (
                "note: that concerns only the team's markers in %s; run the same command "
                "again",
                self.name);
        }
        admin_move_deinit (&self);
    }
    dt_buffer_deinit (&paths);
    return rc;
}

int dtctl_move_subtree_to (dtctl_t *ctl, uint32_t group)
{
    dtctl_caller_t caller = dtctl_caller (ctl);
    admin_move_t self = s_side_move (ctl, &caller.base, group);
    int rc = s_take_path (ctl, &self);
    if (rc == 0 && !admin_move_find_plan (&self)) {
        rc = admin_move_locate (&self);
    }
    if (rc == 0 && self.plan.state != 0) {
        rc = admin_move_resume (&self);
    } else if (rc == 0) {
        rc = admin_move_choose_target (&self);
        rc = rc ? rc : admin_move_start (&self);
    }
    rc = rc ? rc : dtctl_plan_follow (&self.reconciler, &self.plan, CLUSTER_PLAN_DONE, UINT64_MAX);
    rc = rc ? rc : s_move_markers (ctl, &self);
    admin_move_deinit (&self);
    return rc;
}

static int dtctl_move_subtree (dtctl_t *ctl)
{
    admin_move_t self = {.plan = {.goal.kind = CLUSTER_PLAN_SUBTREE, .steps_total = 100}};
    dtctl_caller_t caller;
    uint64_t wait_ms = 0;
    int rc = s_take_flags (ctl, &self);
    rc = rc ? rc : dtctl_plan_take_wait (ctl, &wait_ms);
    rc = rc ? rc : dtctl_plan_connect (ctl, &caller, &self.reconciler);
    rc = rc ? rc : s_take_path (ctl, &self);
    if (rc == 0 && !admin_move_find_plan (&self)) {
        rc = admin_move_locate (&self);
    }
    const bool cancels = dtctl_args_has (&ctl->args, "cancel");
    if (rc == 0 && (cancels || self.plan.state != 0)) {
        rc = cancels ? admin_move_cancel (&self) : admin_move_resume (&self);
        rc = rc ? rc
                : s_await (ctl, &self, cancels ? CLUSTER_PLAN_CANCELLED : CLUSTER_PLAN_DONE,
                           wait_ms);
    } else if (rc == 0) {
        rc = s_move (ctl, &self, wait_ms);
    }
    if (!cancels && (rc == 0 || (self.plan.state != 0 && !cluster_plan_has_ended (&self.plan)))) {
        const int later = s_move_markers (ctl, &self);
        rc = rc ? rc : later;
    }
    admin_move_deinit (&self);
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_move_subtree = {
    "move-subtree", DTCTL_SECTION_GROUPS, "PATH", "move a subtree to another raft group while it is in use",
    "Copies the directory PATH in the background, pauses writes to it briefly, and mounts the target\n"
    "group there. Values, version numbers, times to live, owned keys, locks and quotas arrive.\n"
    "Topics arrive with their messages and queues. PATH can also be a topic, such as one partition.\n"
    "Kept versions arrive too. The markers of a team in PATH, in once.NAME, follow if you wait for the end.\n"
    "\n"
    "Ctrl-C stops only dtctl, not the move. Run the same command again to follow it. Nothing is done if\n"
    "the subtree is already in that group, or, with `--to new`, already has a group to itself.\n"
    "Moves that share a group, or of which one contains the other, wait for each other.\n"
    "In a cluster, the move is a plan. The exit codes are those in dtctl plan --help.\n"
    "\n"
    "  dtctl move-subtree sensors --to 103 --dry-run\n"
    "  dtctl move-subtree sensors --to new --voters 4,5,6\n"
    "  dtctl move-subtree sensors --to parent\n"
    "  dtctl move-subtree sensors --cancel\n",
    s_move_subtree_flags, 1, 1, dtctl_move_subtree};
// clang-format on
