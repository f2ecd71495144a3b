// dtctl exec: runs a program with a subtree as its environment.

#include <poll.h>
#include <stdlib.h>
#include <strings.h>

#include "base/dt_escape.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/program/dtctl_draft.h"
#include "dtkv/cli/program/dtctl_echo.h"
#include "dtkv/cli/program/dtctl_environment.h"
#include "dtkv/cli/program/dtctl_feed.h"
#include "dtkv/cli/run/dtctl_child.h"

enum {
    S_GRACE_MS = 10000,
    S_LOOK_MS = 100,
    // The least time between the start and a change, and between two changes. A program needs time
    // to install its signal handlers.
    S_HOLD_MS = 1000,
    S_REPORTED_MS = 10000, // A shorter wait for silence is not logged.
};

typedef struct {
    dtctl_t *ctl;
    dtctl_environment_options_t options;
    const char *file;       // --env-file, or NULL.
    int signal;             // --signal. 0: restart.
    uint64_t grace_ms;      // --grace
    bool ignores_temporary; // --temporary ignore
    bool is_guessing; // Without --temporary and --signal, `echo` decides about temporary keys.
    dtctl_echo_t echo;
    dt_buffer_t cause; // The keys whose change the program does not have yet.
    bool is_due;       // It gets that change now.

    dtctl_feed_t *feed; // NULL once --once has read the state.
    dtctl_notice_t notice;
    dtctl_environment_t environment; // The last one that was accepted.
    bool is_behind;                  // The feed has a view that has not been accepted.
    uint64_t hold_ms;                // No change is taken before this time.

    dtctl_child_t child;
    bool restarting;  // The program was asked to end because of a change.
    uint64_t kill_ms; // When it is killed. 0: never.
} s_exec_t;

static int s_signal_named (const char *name)
{
    static const struct {
        const char *name;
        int number;
    } signals[] = {{"HUP", SIGHUP},   {"INT", SIGINT},   {"QUIT", SIGQUIT},
                   {"TERM", SIGTERM}, {"USR1", SIGUSR1}, {"USR2", SIGUSR2}};
    name += strncasecmp (name, "SIG", 3) == 0 ? 3 : 0;
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) {
        if (strcasecmp (name, signals[i].name) == 0) {
            return signals[i].number;
        }
    }
    return 0;
}

static int s_take_options (s_exec_t *self)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
    const dtctl_args_t *args = &self->ctl->args;
    const char *path = dtctl_args_value (args, "env");
    const char *prefix = dtctl_args_value (args, "prefix");
    const char *allowed = dtctl_args_value (args, "allow");
    const char *signal = dtctl_args_value (args, "signal");
    const char *grace = dtctl_args_value (args, "grace");
    self->options = (dtctl_environment_options_t){prefix ? prefix : "", allowed ? allowed : ""};
    self->file = dtctl_args_value (args, "env-file");
    self->signal = signal ? s_signal_named (signal) : 0;
    if (!path || !*path || args->before_dashes > 0) {
        return dtctl_usage (self->ctl, "exec needs --env PATH, and then -- and the program");
    }
    if (prefix && prefix[strspn (prefix, letters)]) {
        return dtctl_usage (self->ctl, "--prefix %s: use only letters, digits and _", prefix);
    }
    if (signal && !self->signal) {
        return dtctl_usage (self->ctl, "--signal %s: give HUP, INT, QUIT, TERM, USR1 or USR2",
                            signal);
    }
    if (grace &&
        (dt_quantity_duration (grace, &self->grace_ms) != 0 || self->grace_ms > UINT32_MAX)) {
        return dtctl_usage (self->ctl, "--grace %s: give a duration such as 30s", grace);
    }
    if ((signal != NULL) + (grace != NULL) + dtctl_args_has (args, "once") > 1) {
        return dtctl_usage (self->ctl, "give only one of --grace, --signal and --once");
    }
    const char *temporary = dtctl_args_value (args, "temporary");
    if (temporary && strcmp (temporary, "ignore") != 0 && strcmp (temporary, "follow") != 0) {
        return dtctl_usage (self->ctl, "--temporary %s: give ignore or follow", temporary);
    }
    self->is_guessing = !temporary && !signal;
    self->ignores_temporary = temporary && strcmp (temporary, "ignore") == 0;
    return 0;
}

static bool s_write_file (s_exec_t *self, const dtctl_environment_t *environment)
{
    if (!self->file) {
        return true;
    }
    dtctl_draft_t draft = {0};
    const char *why = dtctl_draft_init (&draft, self->file);
    if (!why && environment->has_secrets && dtctl_draft_is_public (&draft)) {
        why = "it would hold a secret, but all users can read it; run chmod o-r on it";
    }
    why = why ? why : dtctl_draft_write (&draft, &environment->script, 0600);
    why = why ? why : dtctl_feed_check_draft (self->feed, &draft);
    why = why ? why : dtctl_draft_commit (&draft);
    dtctl_draft_discard (&draft);
    if (why) {
        dtctl_notice (&self->notice, "cannot write %s: %s", self->file, why);
    }
    return !why;
}

// Note which keys have changed, unless the program need not be told.
static void s_note_change (s_exec_t *self, const dtctl_environment_t *next)
{
    const dtctl_environment_changes_t changes =
        dtctl_environment_compare (&self->environment, next, self->ignores_temporary);
    if (changes.count == 0) {
        return;
    }
    dt_buffer_clear (&self->cause);
    dt_escape (&self->cause, changes.first, strlen (changes.first), "");
    if (changes.count > 1) {
        dt_buffer_printf (&self->cause, " and %zu more", changes.count - 1);
    }
    self->is_due = changes.has_permanent || !self->is_guessing;
    if (self->is_due) {
        return;
    }
    const bool was_waiting = self->echo.first_ms != 0;
    dtctl_echo_change (&self->echo, changes.first, changes.shared_bytes,
                       dtctl_feed_changed_ms (self->feed), dtctl_now_ms ());
    if (!was_waiting && self->echo.quiet_ms >= S_REPORTED_MS && !self->echo.is_urgent) {
        dtctl_complain (
            "%s may be registering itself as %.*s, so it is restarted only after %.0f s without "
            "such changes; to decide this yourself, give --temporary ignore or follow",
            self->ctl->args.arguments[0], (int) self->cause.bytes, (char *) self->cause.data,
            self->echo.quiet_ms / 1000.0);
    }
}

// Accept the feed's state, or stay behind and say why.
static void s_accept (s_exec_t *self, bool is_running)
{
    dtctl_environment_t next;
    self->is_behind = !dtctl_environment_init (&next, self->feed, &self->options, &self->notice) ||
                      !s_write_file (self, &next);
    if (self->is_behind) {
        dtctl_environment_deinit (&next);
        return;
    }
    if (is_running) {
        s_note_change (self, &next);
    }
    bool changed = !dtctl_draft_equals (&next.script, &self->environment.script);
    dtctl_environment_deinit (&self->environment);
    self->environment = next;
    dtctl_notice_clear (&self->notice);
    dtctl_feed_used (self->feed, changed, next.has_secrets);
}

static bool s_is_ending (const s_exec_t *self)
{
    return self->child.asked_ms || (self->child.ended_by && self->child.ended_by != SIGHUP);
}

static void s_follow_change (s_exec_t *self)
{
    if (self->is_behind) {
        s_accept (self, true);
        self->hold_ms = dtctl_now_ms () + S_HOLD_MS;
    }
    if (!self->is_due && !dtctl_echo_is_due (&self->echo, dtctl_now_ms ())) {
        return;
    }
    dtctl_complain ("the configuration has changed: %s %s because of %.*s",
                    self->signal ? "signalling" : "restarting", self->ctl->args.arguments[0],
                    (int) self->cause.bytes, (char *) self->cause.data);
    self->is_due = false;
    dtctl_supervisor_signal (&self->child.supervisor, self->signal ? self->signal : SIGTERM);
    self->restarting = !self->signal;
    self->kill_ms = self->restarting ? dtctl_now_ms () + self->grace_ms : 0;
}

static void s_attend (s_exec_t *self)
{
    uint64_t now_ms = dtctl_now_ms ();
    // SIGQUIT ends some programs, but Java only prints its threads. It must neither stop the
    // restarts for good nor count as the first of two requests to end.
    if (self->child.ended_by == SIGQUIT && !self->restarting) {
        self->child.ended_by = 0;
        self->child.asked_ms = 0;
        self->hold_ms = now_ms + self->grace_ms;
    }
    if (self->kill_ms && now_ms >= self->kill_ms) {
        dtctl_complain ("%s did not exit within the time of --grace: killing it",
                        self->ctl->args.arguments[0]);
        dtctl_supervisor_tell (&self->child.supervisor, DTCTL_SUPERVISOR_KILL);
        self->kill_ms = 0;
    }
    if (now_ms >= self->hold_ms && !self->restarting && !s_is_ending (self)) {
        s_follow_change (self);
    }
    if (self->feed) {
        self->is_behind |= dtctl_feed_wait (self->feed, self->child.supervisor.fd);
    } else {
        poll (&(struct pollfd){self->child.supervisor.fd, POLLIN, 0}, 1, S_LOOK_MS);
    }
}

static int s_run (s_exec_t *self)
{
    const dtctl_child_options_t options = {.prepare = dtctl_environment_install,
                                           .user = &self->environment,
                                           .args = &self->ctl->args,
                                           .input = -1};
    dtctl_supervisor_end_t end;
    dtctl_catch_signals ();
    do {
        if (self->restarting && (dtctl_feed_hurry (self->feed) || self->is_behind)) {
            s_accept (self, false); // Writes came while the program was stopping.
        }
        int rc = dtctl_child_start (&self->child, &options);
        if (rc) {
            return rc;
        }
        self->restarting = false;
        self->kill_ms = 0;
        dtctl_echo_start (&self->echo, dtctl_now_ms ());
        self->hold_ms = dtctl_now_ms () + S_HOLD_MS;
        while (!dtctl_child_ended (&self->child, &end)) {
            s_attend (self);
        }
    } while (self->restarting && !s_is_ending (self) && !dtctl_interrupted ());
    return dtctl_child_exit (&end);
}

// The program's arguments are no part of the job, because they may differ in each run.
static int s_open_feed (s_exec_t *self)
{
    const dtctl_args_t *args = &self->ctl->args;
    dtctl_feed_options_t options = {
        .flag = "env", .follows = !dtctl_args_has (args, "once"), .is_flat = true};
    dt_buffer_printf (&options.job, "%s%c%s%c%s%c%s", args->arguments[0], 0, self->options.prefix,
                      0, self->options.allowed, 0, self->file ? self->file : "");
    int rc = dtctl_feed_new (&self->feed, self->ctl, &options);
    dt_buffer_deinit (&options.job);
    return rc;
}

static int dtctl_exec (dtctl_t *self)
{
    s_exec_t run = {.ctl = self, .grace_ms = S_GRACE_MS};
    int rc = s_take_options (&run);
    rc = rc ? rc : s_open_feed (&run);
    if (rc == 0) {
        s_accept (&run, false);
        rc = run.is_behind ? dtctl_feed_exit (run.feed) : 0;
        if (dtctl_args_has (&self->args, "once")) {
            dtctl_feed_destroy (&run.feed);
        }
        rc = rc ? rc : s_run (&run);
    }
    dtctl_feed_destroy (&run.feed);
    dtctl_environment_deinit (&run.environment);
    dtctl_echo_deinit (&run.echo);
    dt_buffer_deinit (&run.cause);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_exec_flags[] = {
    {"env", 0, "PATH", "the directory whose keys become environment variables; repeat it for layers", true},
    {"prefix", 0, "TEXT", "put this before each variable's name, such as SHOP_", false},
    {"allow", 0, "NAME", "let a key set this protected or inherited variable", true},
    {"grace", 0, "DURATION", "time between SIGTERM and SIGKILL in a restart (default: 10s)", false},
    {"signal", 0, "NAME", "on a change, send this signal instead of restarting", false},
    {"env-file", 0, "FILE", "also keep the variables in this file, in shell syntax", false},
    {"temporary", 0, "ignore|follow", "whether a change of temporary keys, such as registrations, counts", false},
    {"once", 0, NULL, "read the keys once, and ignore later changes", false},
    DTCTL_FLAGS_FEED,
    {0},
};

const dtctl_command_t dtctl_command_exec = {
    "exec", DTCTL_SECTION_PROGRAMS, "--env PATH -- COMMAND...", "run a program with keys as its environment",
    "The key PATH.db.port becomes DB_PORT. With several --env, later ones win. When a variable changes,\n"
    "the program is restarted. Signals are passed to the program, and its exit code is dtctl's.\n"
    "\n"
    "Two keys may not set the same variable. Without --allow, a key may not set a variable that is\n"
    "already set, or one such as LD_PRELOAD that controls how programs run. At the start, this gives\n"
    "exit code 1; later, the program keeps running unchanged. If the cluster is unavailable at the\n"
    "start, exec uses the cached state and says so.\n"
    "\n"
    "  dtctl exec --env shop --temporary ignore -- ./server\n"
    "  dtctl exec --env defaults --env shop --stagger 30s -- ./server\n"
    "  dtctl exec --env shop --prefix SHOP_ --once -- env\n"
    "  dtctl exec --env shop --env-file shop.env --signal HUP -- ./server\n",
    s_exec_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_exec};
// clang-format on
