// dtctl_plan_follow - waits for a plan to end, and shows its progress on standard error.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cluster/catalog/cluster_planner.h"
#include "dtkv/service/cluster/admin_move.h"
#include "dtkv/service/service_retry.h"

enum {
    S_POLL_MS = 200,
    S_SILENCE_MS = 3000,   // An election takes less time, and is not worth a remark.
    S_GIVE_UP_MS = 60000,  // Without an answer from a reconciler.
    S_LINE_MIN_MS = 1000,  // Between two lines, if the output is not a terminal.
    S_LINE_MAX_MS = 60000, // Then a line is repeated, so that a log shows that dtctl still waits.
    S_BAR_WIDTH = 20,
};

typedef struct {
    bool is_terminal;
    bool has_bar;                      // The cursor is at the end of the bar.
    char last[3 * CLUSTER_TEXT_BYTES]; // The line that was printed last.
    uint64_t last_ms;                  // When it was printed.
} s_progress_t;

static void s_clear (s_progress_t *self)
{
    if (self->has_bar) {
        fputs ("\r\033[K", stderr);
        self->has_bar = false;
    }
}

// A line that wraps could not be written over, so it is cut at the terminal's width.
static void s_draw_bar (s_progress_t *self, const cluster_plan_t *plan, const char *text)
{
    struct winsize size = {0};
    size_t columns =
        ioctl (STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : 80;
    uint64_t filled =
        plan->steps_total ? (uint64_t) plan->steps_done * S_BAR_WIDTH / plan->steps_total : 0;
    dt_buffer_t line = {0};
    for (uint64_t i = 0; i < S_BAR_WIDTH; i++) {
        dt_buffer_printf (&line, "%s%c", i ? "" : "[", i < filled ? '#' : '-');
    }
    dt_buffer_printf (&line, "] ");
    dtctl_text_controls (&line, text, strlen (text));
    // No character is wider than it is long. The cut must not split a UTF-8 sequence.
    size_t bytes = line.bytes < columns ? line.bytes : columns - 1;
    while (bytes > 0 && bytes < line.bytes && (line.data[bytes] & 0xc0) == 0x80) {
        bytes--;
    }
    fprintf (stderr, "\r\033[K%.*s", (int) bytes, (const char *) line.data);
    dt_buffer_deinit (&line);
    self->has_bar = true;
}

static void s_show (s_progress_t *self, const cluster_plan_t *plan, bool is_cut_off)
{
    char step[CLUSTER_TEXT_BYTES] = "";
    if (plan->steps_count > 0) {
        cluster_step_describe (&plan->steps[0], step);
    }
    const char *detail = is_cut_off && plan->id == 0 ? "waiting for the source group to answer"
                         : is_cut_off                ? "waiting for the cluster's catalog to answer"
                         : plan->message[0]          ? plan->message
                                                     : step;
    char text[sizeof self->last], name[DTCTL_PLAN_WORDS_BYTES], progress[DTCTL_PLAN_WORDS_BYTES];
    dtctl_plan_name (plan, name);
    dtctl_plan_progress (plan, progress);
    snprintf (text, sizeof text, "%s %s, %s%s%s", plan->id ? name : "move",
              cluster_plan_state_name (plan->state), progress, *detail ? ": " : "", detail);
    const uint64_t age_ms = dtctl_now_ms () - self->last_ms;
    if (self->is_terminal) {
        s_draw_bar (self, plan, text);
    } else if (!self->last[0] ||
               age_ms >= (strcmp (text, self->last) != 0 ? S_LINE_MIN_MS : S_LINE_MAX_MS)) {
        dtctl_view_remark ("%s", text);
        memcpy (self->last, text, sizeof text);
        self->last_ms = dtctl_now_ms ();
    }
}

static int s_leave (const cluster_plan_t *plan, const char *why, int exit_code)
{
    if (plan->id == 0) {
        dtctl_complain ("%s. The move continues: follow it by running the same command again, or "
                        "cancel it with dtctl move-subtree PATH --cancel",
                        why);
        return exit_code;
    }
    dtctl_complain ("%s. Plan %" PRIu64 " continues in the cluster: follow it with dtctl plan "
                    "follow %" PRIu64 ", or cancel it with dtctl plan cancel %" PRIu64,
                    why, plan->id, plan->id, plan->id);
    return exit_code;
}

static int s_judge (const cluster_plan_t *plan, cluster_plan_state_t wanted)
{
    if (plan->state == wanted) {
        return 0;
    }
    char name[DTCTL_PLAN_WORDS_BYTES], after[DTCTL_PLAN_WORDS_BYTES] = "";
    dtctl_plan_name (plan, name);
    if (plan->state == CLUSTER_PLAN_DONE) {
        dtctl_complain ("%s was done before it could be cancelled", name);
        return DTCTL_EXIT_PRECONDITION;
    }
    const bool is_cancelled = plan->state == CLUSTER_PLAN_CANCELLED;
    if (plan->goal.kind != CLUSTER_PLAN_SUBTREE) {
        snprintf (after, sizeof after, " after %" PRIu32 " step%s", plan->steps_done,
                  dtctl_plural (plan->steps_done));
    }
    dtctl_complain ("%s %s%s%s%s", name, is_cancelled ? "was cancelled" : "has failed", after,
                    plan->message[0] ? ": " : "", plan->message);
    return is_cancelled ? DTCTL_EXIT_PRECONDITION : DTCTL_EXIT_ERROR;
}

int dtctl_plan_follow (admin_reconciler_t *reconciler, cluster_plan_t *plan,
                       cluster_plan_state_t wanted, uint64_t wait_ms)
{
    s_progress_t progress = {.is_terminal = isatty (STDERR_FILENO) != 0};
    const service_retry_t retry = service_retry (wait_ms, S_POLL_MS, dtctl_interrupted);
    uint64_t heard_ms = dtctl_now_ms ();
    int code = DT_SUCCESS;
    while (!cluster_plan_has_ended (plan) && code != DT_NOT_FOUND &&
           !service_retry_is_over (&retry) && dtctl_now_ms () - heard_ms < S_GIVE_UP_MS) {
        s_show (&progress, plan, dtctl_now_ms () - heard_ms >= S_SILENCE_MS);
        if (code == DT_SUCCESS || plan->id == 0) {
            (void) service_retry_wait (&retry);
        } else {
            admin_reconciler_turn (reconciler);
        }
        code = admin_reconciler_poll (reconciler, plan);
        heard_ms = code == DT_SUCCESS ? dtctl_now_ms () : heard_ms;
    }
    s_clear (&progress);
    if (plan->state == CLUSTER_PLAN_CANCELLED || plan->state == CLUSTER_PLAN_FAILED) {
        (void) admin_move_remove_target (reconciler->caller, plan);
    }
    if (cluster_plan_has_ended (plan)) {
        const int rc = s_judge (plan, wanted);
        if (plan->state == CLUSTER_PLAN_FAILED && plan->goal.kind == CLUSTER_PLAN_SUBTREE) {
            admin_move_advise (reconciler->caller, &plan->goal.subtree);
        }
        return rc;
    }
    if (code == DT_NOT_FOUND && plan->id == 0) {
        dtctl_complain ("the move has ended, and another one has begun since. Check the result "
                        "with dtctl mounts");
        return DTCTL_EXIT_UNKNOWN;
    }
    if (code == DT_NOT_FOUND) {
        dtctl_complain ("plan %" PRIu64
                        " is no longer in the catalog, which may have been rebuilt. "
                        "Check the result with dtctl node ls, and repeat the command if necessary",
                        plan->id);
        return DTCTL_EXIT_UNKNOWN;
    }
    if (dtctl_interrupted ()) {
        return s_leave (plan, "interrupted", DTCTL_EXIT_SIGNAL);
    }
    return s_leave (plan,
                    service_retry_is_over (&retry) ? "the time given by --wait has passed"
                    : plan->id == 0 ? "the source group has not answered for a minute"
                                    : "the cluster's catalog has not answered for a minute",
                    DTCTL_EXIT_UNKNOWN);
}

int dtctl_plan_await (dtctl_t *ctl, admin_reconciler_t *reconciler, cluster_plan_t *plan,
                      cluster_plan_state_t wanted, uint64_t wait_ms)
{
    int rc = 0;
    if (cluster_plan_has_ended (plan) || !dtctl_args_has (&ctl->args, "no-wait")) {
        rc = dtctl_plan_follow (reconciler, plan, wanted, wait_ms);
    } else if (wanted == CLUSTER_PLAN_DONE && plan->id != 0) {
        dtctl_view_remark ("follow the plan with dtctl plan follow %" PRIu64, plan->id);
    } else if (wanted == CLUSTER_PLAN_DONE) {
        dtctl_view_remark ("follow the move by running the same command without --no-wait");
    }
    dtctl_plan_print_state (ctl, plan);
    return rc;
}
