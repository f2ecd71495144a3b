// dtctl_lock - the commands lock, unlock and elect.
//
// What runs under a lock is ended before the lease is, by a supervisor (dtctl_supervisor.h), which hears
// from here how far the lease reaches, or that the cluster says that the lock is lost.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/run/dtctl_child.h"
#include "dtkv/client/coordination/client_watch_flow.h"
#include "dtkv/client/dt_client_election.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/client/wire/client_code.h"

#define S_MS INT64_C (1000000)

enum {
    S_LEASE_MS = 10000,
    S_SESSION_MS_MIN = 1000,
    S_LOOK_MS = 200, // at signals that came between two looks
    S_PROBE_MS = 1000, // The most that the search for a timeout's cause adds to --wait.
    S_REMIND_MS = 60000,
};

typedef struct {
    dtctl_t *ctl;
    dt_lock_t *lock;
    dt_lock_options_t options;
    uint64_t wait_ms;
    int events[2];  // a pipe of dt_lock_event_t
    uint64_t token; // while a command runs
    dtctl_child_t child;
} s_run_t;

// On the client's thread.
static void s_on_event (void *user, dt_lock_t *lock, const dt_lock_event_t *event)
{
    const s_run_t *run = user;
    (void) lock;
    if (event->kind != DT_LOCK_EVENT_RELEASED) {
        ssize_t written = write (run->events[1], event, sizeof *event);
        (void) written; // the pipe is full of what says the same
    }
}

// Wait for an event; false: none within wait_ms, or a signal or the command's end came first.
static bool s_next_event (const s_run_t *self, int wait_ms, dt_lock_event_t *event)
{
    struct pollfd polled[2] = {{self->events[0], POLLIN, 0},
                               {self->child.supervisor.fd, POLLIN, 0}};
    return poll (polled, 2, wait_ms) > 0 && (polled[0].revents & POLLIN) &&
           read (self->events[0], event, sizeof *event) == sizeof *event;
}

static int s_take_duration (dtctl_t *self, const char *flag, uint64_t max_ms, uint64_t *ms)
{
    const char *text = dtctl_args_value (&self->args, flag);
    if (text && (dt_quantity_duration (text, ms) != 0 || *ms > max_ms)) {
        return dtctl_usage (
            self, "--%s %s: give a duration of at most %" PRIu64 " ms, such as 500ms or 10s", flag,
            text, max_ms);
    }
    return 0;
}

static int s_take_options (s_run_t *self)
{
    dtctl_t *ctl = self->ctl;
    uint64_t permits = 0;
    uint64_t lease_ms = S_LEASE_MS;
    bool elects = dtctl_is (ctl, "elect");
    bool shared = !elects && dtctl_args_has (&ctl->args, "shared");
    bool semaphore = !elects && dtctl_args_has (&ctl->args, "semaphore");
    const char *value = dtctl_args_value (&ctl->args, "value");
    self->wait_ms = DT_WAIT_FOREVER;
    int rc = s_take_duration (ctl, "wait", 86400000, &self->wait_ms);
    rc = rc == 0 ? s_take_duration (ctl, "lease", 86400000, &lease_ms) : rc;
    if (rc == 0 && semaphore) {
        rc = dtctl_take_number (ctl, "semaphore", UINT32_MAX, &permits);
    }
    if (rc == 0 && lease_ms < 500) {
        rc = dtctl_usage (ctl, "--lease must be at least 500ms");
    }
    if (rc == 0 && (shared ? semaphore : semaphore && permits == 0)) {
        rc = dtctl_usage (ctl, shared ? "--shared and --semaphore cannot be combined"
                                      : "--semaphore must be at least 1");
    }
    self->options = (dt_lock_options_t){
        .mode = shared      ? DT_LOCK_SHARED
                : semaphore ? DT_LOCK_SEMAPHORE
                            : DT_LOCK_EXCLUSIVE,
        .permits = (uint32_t) permits,
        .lease_ms = (uint32_t) lease_ms,
        .value = value ? dt_text (value) : dt_bytes (NULL, 0),
        .parents = dtctl_args_has (&ctl->args, "parents"),
        .callback = s_on_event,
        .user = self,
    };
    return rc;
}

static bool s_is_same (dt_bytes_t one, dt_bytes_t other)
{
    return one.bytes == other.bytes && memcmp (one.data, other.data, one.bytes) == 0;
}

// Does this run under the lock already, by a grant that has to end first? A script that takes a
// lock and calls another one that takes it, too, would wait for ever.
static bool s_waits_for_itself (const s_run_t *self)
{
    uint64_t own = 0;
    for (size_t i = 0; i < self->ctl->guard_count; i++) {
        const dt_guard_t *guard = &self->ctl->guards[i];
        own = s_is_same (guard->path, self->options.path) ? guard->token : own;
    }
    if (own == 0) {
        return false;
    }
    dt_call_options_t options = dtctl_call_options (self->ctl, 0);
    dt_list_t *list = dt_list_open (self->ctl->client, self->options.path, 0, &options);
    dt_list_item_t item;
    dt_contender_t contender;
    bool waits = false;
    while (!waits && dt_list_next (list, &item) == DT_SUCCESS) {
        waits = dt_contender_read (item.node.value, &contender) && contender.holding &&
                contender.token == own &&
                (contender.mode == DT_LOCK_EXCLUSIVE || self->options.mode == DT_LOCK_EXCLUSIVE);
    }
    dt_list_close (&list);
    return waits;
}

// A waiter cannot tell a held lock from a group that does not serve it, but a read of the lock can.
// Returns whether the lock is unreachable, after complaining.
static bool s_tell_if_unreachable (const s_run_t *self)
{
    const dtctl_t *ctl = self->ctl;
    const dt_call_options_t options = {
        .timeout_ms = ctl->timeout_ms < S_PROBE_MS ? ctl->timeout_ms : S_PROBE_MS};
    dt_result_t *result = NULL;
    const int code = dt_client_get (ctl->client, self->options.path, &options, &result);
    const bool is_unreachable = code == DT_MOVED || client_result_is_switching (result) ||
                                dtctl_exit_of_result (code, result) == DTCTL_EXIT_UNAVAILABLE;
    if (is_unreachable && self->wait_ms == DT_WAIT_FOREVER) {
        const dt_bytes_t cause = client_result_cause (code, result);
        dtctl_complain ("lock %s cannot be reached: %.*s; still trying", ctl->args.arguments[0],
                        (int) cause.bytes, (const char *) cause.data);
    } else if (is_unreachable) {
        dtctl_complain ("lock %s: not acquired in time, and the lock cannot be reached",
                        ctl->args.arguments[0]);
        (void) dtctl_fail ("lock", self->options.path, code, result);
    }
    dt_result_free (&result);
    return is_unreachable;
}

// Ask for the lock and wait. 0: held.
static int s_acquire (s_run_t *self)
{
    dt_lock_event_t event;
    if (s_waits_for_itself (self)) {
        dtctl_complain ("lock %s: this command is already running under the same lock, so it would "
                        "wait for itself",
                        self->ctl->args.arguments[0]);
        return DTCTL_EXIT_PRECONDITION;
    }
    int code = dt_lock_new (&self->lock, self->ctl->client, &self->options);
    code = code ? code : dt_lock_acquire_async (self->lock, self->wait_ms);
    if (code) {
        return dtctl_fail ("lock", self->options.path, code, NULL);
    }
    uint64_t remind_ms = dtctl_now_ms () + self->ctl->timeout_ms;
    while (!s_next_event (self, S_LOOK_MS, &event)) {
        if (dtctl_interrupted ()) {
            return DTCTL_EXIT_SIGNAL;
        }
        if (self->wait_ms == DT_WAIT_FOREVER && dtctl_now_ms () >= remind_ms) {
            (void) s_tell_if_unreachable (self);
            remind_ms = dtctl_now_ms () + S_REMIND_MS;
        }
    }
    if (event.kind == DT_LOCK_EVENT_GRANTED) {
        return 0;
    }
    if (event.code == DT_TIMEOUT && s_tell_if_unreachable (self)) {
        return DTCTL_EXIT_PRECONDITION;
    }
    if (event.code == DT_LOCK_BY_OTHER || event.code == DT_TIMEOUT) {
        dtctl_complain (
            "lock %s: not acquired in time; dtctl lock --list shows who holds it and who waits",
            self->ctl->args.arguments[0]);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (event.code == DT_OVER_QUOTA) {
        dtctl_complain ("lock %s: over a quota or a share. A lock counts as one key, and so does each "
                        "holder and waiter, which also needs a session; dtctl usage --own shows "
                        "what is used up",
                        self->ctl->args.arguments[0]);
        return DTCTL_EXIT_LIMIT;
    }
    if (event.code == DT_CLIENT_REQ_ERROR) {
        dtctl_complain ("lock %s: other clients use this lock in a different mode. Either all "
                        "clients must give the same value to dtctl lock --semaphore, or all must "
                        "omit that flag. dtctl lock --list shows the other clients",
                        self->ctl->args.arguments[0]);
        return DTCTL_EXIT_PRECONDITION;
    }
    return dtctl_fail_right (self->ctl->command->name, self->options.path, event.code, "lock");
}

// Tell the command of the lock, in its process: a shell of ours has other lines to run. What its
// own dtctl writes depends on this lock, and on what we depend on ourselves.
static void s_set_environment (const void *user)
{
    const s_run_t *self = user;
    const dtctl_args_t *args = &self->ctl->args;
    const char *outer = dtctl_args_value (args, "guard");
    char token[32];
    dt_buffer_t guard = {0};
    snprintf (token, sizeof token, "%" PRIu64, self->token);
    dt_buffer_printf (&guard, "%s%s%s=%s%c", outer ? outer : "", outer && *outer ? "," : "",
                      args->arguments[0], token, 0);
    setenv ("DONGTING_LOCK_TOKEN", token, 1);
    setenv ("DONGTING_LOCK_PATH", args->arguments[0], 1);
    setenv ("DTCTL_GUARD", (const char *) guard.data, 1);
    dt_buffer_deinit (&guard);
}

// Run the command, and keep its supervisor informed until it and what it started have ended; its exit
// code as shells have it.
static int s_run_command (s_run_t *self)
{
    uint32_t lease_ms = self->options.lease_ms;
    int look_ms = lease_ms / 20 < S_LOOK_MS ? (int) lease_ms / 20 : S_LOOK_MS;
    dtctl_supervisor_end_t end;
    dt_lock_event_t event;
    self->token = dt_lock_token (self->lock);
    int rc = dtctl_child_start (
        &self->child, &(dtctl_child_options_t){.prepare = s_set_environment,
                                               .user = self,
                                               .args = &self->ctl->args,
                                               .first = 1,
                                               .input = -1,
                                               .lease_ns = lease_ms * S_MS,
                                               .left_ns = dt_lock_remaining_ns (self->lock)});
    if (rc != 0) {
        return rc;
    }
    while (!dtctl_child_ended (&self->child, &end)) {
        dtctl_supervisor_lease (&self->child.supervisor, dt_lock_remaining_ns (self->lock));
        if (s_next_event (self, look_ms, &event) && event.kind == DT_LOCK_EVENT_LOST) {
            dtctl_supervisor_tell (&self->child.supervisor, DTCTL_SUPERVISOR_LOST);
        }
    }
    if (end.lost) {
        dtctl_complain ("the lock was lost, so the command was stopped");
        return DTCTL_EXIT_LOST;
    }
    return dtctl_child_exit (&end);
}

// Without a command: hold it until a signal comes.
static int s_hold (s_run_t *self)
{
    dtctl_t *ctl = self->ctl;
    dtctl_output_simple (ctl->out, "%" PRIu64 "\n", dt_lock_token (self->lock));
    dtctl_output_begin (ctl->out);
    dtctl_output_text (ctl->out, "path", ctl->args.arguments[0]);
    dtctl_output_number (ctl->out, "token", dt_lock_token (self->lock));
    dtctl_output_end (ctl->out);
    dtctl_output_flush (ctl->out);
    while (!dtctl_interrupted ()) {
        dt_lock_event_t event;
        if ((s_next_event (self, S_LOOK_MS, &event) && event.kind == DT_LOCK_EVENT_LOST) ||
            !dt_lock_held (self->lock)) {
            dtctl_complain ("the lock was lost");
            return DTCTL_EXIT_LOST;
        }
    }
    return DTCTL_EXIT_OK;
}

static int s_run_locked (s_run_t *self)
{
    dtctl_catch_signals ();
    int rc = s_acquire (self);
    if (rc == 0 && self->ctl->args.arguments_count == 1) {
        rc = s_hold (self);
    } else if (rc == 0) {
        rc = s_run_command (self);
    }
    if (self->lock) {
        dt_lock_release (self->lock);
    }
    dt_lock_destroy (&self->lock);
    return rc;
}

// Whose a contender is, and how long it still lives if it is not renewed.
typedef struct {
    uint64_t session;
    uint64_t left_ms;
} s_life_t;

// Call `each` for the contenders of a lock.
typedef int (s_contender_fn) (dtctl_t *self, dt_bytes_t path, const dt_contender_t *contender,
                              const s_life_t *life);

static int s_each (dtctl_t *self, const char *action, dt_bytes_t path, s_contender_fn *each)
{
    dt_call_options_t options = dtctl_call_options (self, DT_META);
    dt_list_t *list = dt_list_open (self->client, path, 0, &options);
    dt_list_item_t item;
    int rc = 0;
    int code = 0;
    while (rc == 0 && (code = dt_list_next (list, &item)) == DT_SUCCESS) {
        dt_contender_t contender;
        if (!(item.node.flags & DT_NODE_LOCK) || !dt_contender_read (item.node.value, &contender)) {
            rc = dtctl_fail (action, path, DT_NOT_LOCK_NODE, NULL);
        } else {
            rc = each (self, path, &contender,
                       &(s_life_t){item.node.meta.owner_session, dt_list_left_ms (list)});
        }
    }
    if (rc == 0 && !dt_list_done (list)) {
        rc = dtctl_fail (action, path, code, dt_list_result (list));
    }
    dt_list_close (&list);
    return rc;
}

static int s_show (dtctl_t *self, dt_bytes_t path, const dt_contender_t *contender,
                   const s_life_t *life)
{
    static const char *const modes[] = {"exclusive", "shared", "semaphore"};
    const char *state = contender->holding ? "holds" : "waits";
    (void) path;
    dtctl_output_simple (self->out, "%s %s token=%" PRIu64 " session=%" PRIu64 " ", state,
                         modes[contender->mode], contender->token, life->session);
    dtctl_output_simple_bytes (self->out, contender->value.data, contender->value.bytes);
    dtctl_simple_left (self, life->left_ms);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "state", state);
    dtctl_output_text (self->out, "mode", modes[contender->mode]);
    dtctl_output_number (self->out, "token", contender->token);
    dtctl_output_session (self->out, "session", life->session);
    dtctl_output_number (self->out, "lease_ms", contender->lease_ms);
    dtctl_output_duration (self->out, "left", life->left_ms);
    dtctl_output_bytes (self->out, "value", contender->value.data, contender->value.bytes);
    dtctl_output_end (self->out);
    return 0;
}

static int s_lock (dtctl_t *self)
{
    s_run_t run = {.ctl = self, .events = {-1, -1}, .child.supervisor.fd = -1};
    int rc = s_take_options (&run);
    if (rc == 0) {
        uint32_t lease_ms = run.options.lease_ms;
        self->session_ttl_ms = lease_ms > S_SESSION_MS_MIN ? lease_ms : S_SESSION_MS_MIN;
        rc = dtctl_connect (self);
    }
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], false, &run.options.path) : rc;
    if (rc != 0) {
        return rc;
    }
    if (pipe2 (run.events, O_CLOEXEC | O_NONBLOCK) != 0) {
        dtctl_complain ("cannot create a pipe: %s", strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    rc = s_run_locked (&run);
    close (run.events[0]);
    close (run.events[1]);
    return rc;
}

static int dtctl_lock (dtctl_t *self)
{
    dt_bytes_t path;
    if (!dtctl_args_has (&self->args, "list")) {
        return s_lock (self);
    }
    if (self->args.arguments_count > 1) {
        return dtctl_usage (self, "--list takes no command");
    }
    int rc = dtctl_connect (self);
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], false, &path) : rc;
    return rc == 0 ? s_each (self, "lock --list", path, s_show) : rc;
}

// Print who leads if it is another one than *token, which is 0 for nobody.
static int s_look_at_leader (dtctl_t *self, dt_bytes_t path, uint64_t *token)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_contender_t leader = {0};
    dt_result_t *result;
    int code = dt_election_leader (self->client, path, &options, &result);
    if (code != DT_NOT_FOUND && code != DT_SUCCESS) {
        return dtctl_fail_free ("elect --observe", path, code, &result);
    }
    if (code == DT_SUCCESS && !dt_result_leader (result, &leader)) {
        return dtctl_fail_free ("elect --observe", path, DT_NOT_LOCK_NODE, &result);
    }
    if (leader.token != *token) {
        *token = leader.token;
        dtctl_output_simple (self->out, "%" PRIu64 " ", leader.token);
        dtctl_output_simple_bytes (self->out, leader.value.data, leader.value.bytes);
        dtctl_output_simple (self->out, "\n");
        dtctl_output_begin (self->out);
        dtctl_output_number (self->out, "token", leader.token);
        dtctl_output_bytes (self->out, "value", leader.value.data, leader.value.bytes);
        dtctl_output_end (self->out);
        dtctl_output_flush (self->out);
    }
    dt_result_free (&result);
    return 0;
}

static int s_observe (dtctl_t *self)
{
    dt_bytes_t path;
    uint64_t token = UINT64_MAX;
    if (self->args.arguments_count > 1 || dtctl_args_has (&self->args, "value")) {
        return dtctl_usage (
            self, "--observe does not join the election, so it takes no --value and no command");
    }
    int rc = dtctl_connect (self);
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], false, &path) : rc;
    if (rc != 0) {
        return rc;
    }
    // The contenders' nodes change when another one leads; who it is, is read.
    dt_watch_options_t options = {
        .path = path, .depth = DT_WATCH_CHILDREN, .filters = DT_WATCH_KEYS_ONLY, .restart = true};
    dt_watch_t *watch;
    dt_watch_event_t event;
    bool has_begun = false;
    dtctl_catch_signals ();
    rc = client_watch_start (&watch, self->client, &options, NULL, NULL);
    while (rc == 0 && !dtctl_interrupted () && !dtctl_output_is_unread (self->out)) {
        bool heard = dt_watch_next (watch, S_LOOK_MS, &event) == DT_SUCCESS;
        has_begun = has_begun || (heard && event.kind == DT_WATCH_READY);
        if (heard &&
            (event.kind == DT_WATCH_ENDED || (event.code == DT_TOO_MANY_WATCHES && !has_begun))) {
            rc = dtctl_fail_watch ("elect --observe", path, watch, event.code, "list");
        } else if (heard && event.code == DT_TOO_MANY_WATCHES) {
            (void) dtctl_fail_watch ("elect --observe is still trying to watch", path, watch,
                                     event.code, "list");
        } else if (heard && event.kind != DT_WATCH_AWAY) {
            rc = s_look_at_leader (self, path, &token);
        }
    }
    dt_watch_destroy (&watch);
    return rc;
}

static int dtctl_elect (dtctl_t *self)
{
    if (dtctl_args_has (&self->args, "observe")) {
        return s_observe (self);
    }
    if (!dtctl_args_has (&self->args, "value")) {
        return dtctl_usage (self, "elect needs --value with the candidate's name, or --observe");
    }
    return s_lock (self);
}

// `listed`: it was there a moment ago, and may have ended by itself.
static int s_end_grant (dtctl_t *self, dt_bytes_t path, uint64_t token, bool listed)
{
    dt_call_options_t options = dtctl_call_options (self, DT_FORCE);
    dt_result_t *result;
    int code = dt_client_unlock (self->client, path, token, &options, &result);
    if (code && !(listed && code == DT_FENCED)) {
        return dtctl_fail_free ("unlock", path, code, &result);
    }
    dt_result_free (&result);
    dtctl_output_simple (self->out, "ended %" PRIu64 "\n", token);
    dtctl_output_begin (self->out);
    dtctl_output_number (self->out, "token", token);
    dtctl_output_end (self->out);
    return 0;
}

static int s_force (dtctl_t *self, dt_bytes_t path, const dt_contender_t *contender,
                    const s_life_t *life)
{
    (void) life;
    return contender->holding ? s_end_grant (self, path, contender->token, true) : 0;
}

static int dtctl_unlock (dtctl_t *self)
{
    dt_bytes_t path;
    if (!dtctl_args_has (&self->args, "force")) {
        return dtctl_usage (self, "a lock is released when its holder's command exits; to take it "
                                  "from the holder now, give --force");
    }
    uint64_t token = 0;
    int rc = dtctl_take_number (self, "token", UINT64_MAX, &token);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], false, &path) : rc;
    if (rc != 0) {
        return rc;
    }
    return token ? s_end_grant (self, path, token, false) : s_each (self, "unlock", path, s_force);
}

// clang-format off
static const dtctl_flag_t s_lock_flags[] = {
    {"shared", 0, NULL, "take a shared lock, which other clients with --shared can also hold",
     false},
    {"semaphore", 0, "NUMBER",
     "let this many clients hold the lock at once; all must give the same number", false},
    {"wait", 'w', "DURATION",
     "wait at most this long for the lock; 0ms: do not wait (default: no limit)", false},
    {"lease", 0, "DURATION",
     "release the lock this long after dtctl stops renewing it (default: 10s)", false},
    {"value", 0, "TEXT", "text that other clients can read while you wait for or hold the lock",
     false},
    {"list", 0, NULL, "only list the clients that hold or wait for the lock", false},
    DTCTL_FLAG_PARENTS,
    {0},
};

const dtctl_command_t dtctl_command_lock = {
    "lock", DTCTL_SECTION_LOCKS, "PATH [-- COMMAND...]", "run a command while holding a lock",
    "Waits for the lock, runs the command, and releases the lock when the command exits. Without a\n"
    "command, it prints the lock's fencing token and holds the lock until you interrupt it.\n"
    "dtctl exits with the command's exit code, with 4 if --wait expired, or with 11 if the lock\n"
    "was lost.\n"
    "\n"
    "The command's environment has DONGTING_LOCK_PATH and DONGTING_LOCK_TOKEN. The token increases\n"
    "each time the lock is granted, so other systems can reject writes that carry an older token.\n"
    "The environment also has DTCTL_GUARD, which makes dtctl writes inside the command fail with exit\n"
    "code 4 once the lock is no longer held. Give --guard none to write without this check.\n"
    "\n"
    "dtctl renews the lease while the command runs. If renewal fails, the command and all processes\n"
    "that it started get SIGTERM when a third of the lease is left, and SIGKILL when a tenth is left.\n"
    "If a renewal shows that the lock is lost, these processes are killed immediately. If someone runs\n"
    "`dtctl unlock --force`, the command keeps running until the next renewal.\n"
    "\n"
    "Background jobs of the command (`rsync ... &`) keep the lock until they exit. A process that\n"
    "detaches (nohup, setsid, ssh-agent) does not keep the lock. A shell that is only waiting\n"
    "for a detached process does not keep the lock either. To detach a whole pipeline, use\n"
    "setsid sh -c 'server | logger' &.\n"
    "If dtctl itself runs under nohup, use setsid to detach processes, because dtctl may not\n"
    "recognize a process that was detached with nohup.\n"
    "A detached server inherits DTCTL_GUARD, so its own dtctl writes fail once the lock is released.\n"
    "To avoid that, start it with env -u DTCTL_GUARD setsid server &.\n"
    "\n"
    "  dtctl lock jobs.nightly -- ./backup.sh\n"
    "  dtctl lock jobs.nightly --wait 0ms --lease 30s -- ./backup.sh --all\n"
    "  dtctl lock gpu --semaphore 4 --value $(hostname) -- ./train\n"
    "  dtctl lock --list jobs.nightly\n",
    s_lock_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_lock};

static const dtctl_flag_t s_unlock_flags[] = {
    {"force", 0, NULL, "confirm that you want to take the lock from its holder", false},
    {"token", 0, "NUMBER", "release the lock only if the holder has this fencing token", false},
    {0},
};

const dtctl_command_t dtctl_command_unlock = {
    "unlock", DTCTL_SECTION_LOCKS, "PATH", "force the release of a lock that another client holds",
    "As soon as the lock is released, the former holder's guarded writes (see --guard) fail. The\n"
    "former holder learns that it has lost the lock when it next renews its lease.\n"
    "\n"
    "  dtctl unlock jobs.nightly --force\n"
    "  dtctl unlock jobs.nightly --force --token 1234\n",
    s_unlock_flags, 1, 1, dtctl_unlock};

static const dtctl_flag_t s_elect_flags[] = {
    {"value", 0, "TEXT", "the name of this candidate", false},
    {"observe", 0, NULL,
     "print the current leader and each new leader, without becoming a candidate", false},
    {"wait", 'w', "DURATION", "give up if not elected within this time (default: no limit)", false},
    {"lease", 0, "DURATION",
     "end the leadership this long after dtctl stops renewing it (default: 10s)", false},
    DTCTL_FLAG_PARENTS,
    {0},
};

const dtctl_command_t dtctl_command_elect = {
    "elect", DTCTL_SECTION_LOCKS, "PATH [-- COMMAND...]",
    "join a leader election, and run a command while elected",
    "Works like dtctl lock, and also publishes the candidate's name to other clients.\n"
    "A candidate must give that name with --value.\n"
    "With --observe, it prints the fencing token and name of the current leader and of each new one.\n"
    "Token 0 means that there is no leader.\n"
    "\n"
    "  dtctl elect scheduler --value $(hostname) -- ./scheduler\n"
    "  dtctl elect scheduler --observe -o json\n",
    s_elect_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_elect};
// clang-format on
