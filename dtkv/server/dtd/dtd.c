// dtd - one node as a process: settings, log, signals, orderly end.

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actors/actor_system.h"
#include "actors/fiber/fiber_stack.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_heap_posix.h"
#include "base/dt_path_posix.h"
#include "base/dt_resources_posix.h"
#include "base/dt_streams_posix.h"
#include "dtkv/server/dtd/dtd_backup.h"
#include "dtkv/server/dtd/dtd_config.h"
#include "dtkv/server/dtd/dtd_console.h"
#include "dtkv/server/dtd/dtd_extras.h"
#include "dtkv/server/dtd/dtd_first_rules.h"
#include "dtkv/server/dtd/dtd_gate.h"
#include "dtkv/server/dtd/dtd_help.h"
#include "dtkv/server/dtd/dtd_log.h"
#include "dtkv/server/dtd/dtd_notify.h"
#include "dtkv/server/dtd/dtd_pid_file.h"
#include "dtkv/server/dtd/dtd_rejoin.h"
#include "dtkv/server/dtd/dtd_report.h"
#include "dtkv/server/dtd/dtd_settings.h"
#include "raft/engine/node.h"
#include "raft/engine/node_keys.h"
#include "raft/engine/node_memory.h"
#include "raft/engine/node_permit.h"
#include "transport/protocol/protocol.h"

enum { EXIT_USAGE = 2, EXIT_CORRUPT = 9, EXIT_IN_USE = 10 };

enum {
    HASTY_MS = 5, // between looks at a node that is not ready yet
    LAST_LINES_MS = 2000,
    AFTER_STOP_MS = 10000, // from the end of an orderly stop to that of the process, at most
};

typedef struct {
    dtd_config_t config;
    dtd_settings_t *settings; // what may change of them; NULL: nothing does
    dt_env_t env;
    dtd_log_t *log;
    sigset_t signals; // those the main thread waits for; blocked in every thread
    bool up;          // the service manager knows that the node takes part
    bool ready;       // it was logged that the node serves
    bool serves;      // the service manager thinks so
    node_t *node;
    dtd_extras_t extras;
    dtd_first_rules_t first_rules;
    dtd_backup_t *backup; // NULL if the node takes no scheduled backups.
    dtd_gate_t *gate;
    dtd_past_t *past;
    dtd_report_t *report;
} dtd_t;

// --- while it runs -------------------------------------------------------------------------------

// Tell the log and the service manager how far the node is. A cluster's first node is up before it
// serves: who starts the nodes one after the other waits for it before the next has its turn.
static void s_tell (dtd_t *self)
{
    if (!self->up && node_takes_part (self->node)) {
        self->up = dtd_notify ("READY=1");
    }
    if (!self->ready && node_ready (self->node)) {
        self->ready = true;
        dt_log_info (&self->env, "dtd", "ready");
    }
}

// What is looked after about once a second.
static void s_look_after (dtd_t *self)
{
    bool serves = node_ready (self->node);
    if (self->up && serves != self->serves &&
        dtd_notify (serves ? "STATUS=serves"
                           : "STATUS=waiting for a leader: too few voters are running, or they "
                             "cannot reach each other")) {
        self->serves = serves;
    }
    dtd_gate_watch (self->gate);
    dtd_log_watch (self->log);
    dtd_extras_watch (&self->extras);
    dtd_report_watch (self->report);
}

static void s_read_keys (dtd_t *self)
{
    node_complaint_t why;
    if (node_read_keys (self->node, &why) != 0) {
        dt_log_error (&self->env, "dtd", "%s; the node keeps its current cluster key", why.text);
    } else {
        dtd_console_read_keys (&self->extras.console);
    }
}

// The service manager kills what stops for longer than it knows of.
static void s_announce_stop (const dtd_t *self)
{
    char text[64];
    snprintf (text, sizeof text, "EXTEND_TIMEOUT_USEC=%" PRIu64,
              (self->config.node.stop_timeout_ms + AFTER_STOP_MS) * 1000);
    (void) dtd_notify ("STOPPING=1");
    (void) dtd_notify (text);
}

// Wait for a signal that ends the process, watching the hosts meanwhile. 0: asked to stop.
static int s_watch (dtd_t *self)
{
    uint32_t period_ms = dtd_notify_period_ms ();
    uint32_t calm_ms = period_ms > 0 && period_ms < 2000 ? period_ms / 2 + 1 : 1000;
    int64_t looked_ns = 0;
    for (;;) {
        uint32_t nap_ms = self->up && self->ready ? calm_ms : HASTY_MS;
        struct timespec nap = {nap_ms / 1000, nap_ms % 1000 * 1000000};
        int number = sigtimedwait (&self->signals, NULL, &nap);
        if (number == SIGTERM || number == SIGINT) {
            dt_log_info (&self->env, "dtd", "%s: stopping", strsignal (number));
            s_announce_stop (self);
            return 0;
        }
        if (number == SIGUSR1) {
            node_report (self->node);
        } else if (number == SIGHUP) {
            dtd_log_reopen (self->log);
            node_reopen_audit (self->node);
            s_read_keys (self);
            dtd_settings_reload (self->settings);
        }
        dtd_first_rules_watch (&self->first_rules, &self->config.node, self->node, &self->env);
        s_tell (self);
        int rc = node_watch (self->node);
        if (rc != 0) {
            return rc;
        }
        // Clients may take what a node needs to become ready.
        int64_t now_ns = self->env.now_ns (&self->env);
        if (now_ns - looked_ns >= calm_ms * INT64_C (900000)) {
            looked_ns = now_ns;
            s_look_after (self);
            if (period_ms > 0 && node_turns (self->node)) {
                (void) dtd_notify ("WATCHDOG=1");
            }
        }
    }
}

// --- the end -------------------------------------------------------------------------------------

static void s_remove_pid_file (dtd_t *self)
{
    const char *name = self->config.node.pid_file;
    if (*name) {
        dtd_pid_file_remove (dt_path_follow (name, &self->extras.resolved_pid_file));
        free (self->extras.resolved_pid_file);
    }
}

// Leave threads behind that cannot be waited for. The disk has what was acknowledged.
static void s_leave (dtd_t *self, int code)
{
    s_remove_pid_file (self);
    (void) dt_log_queues_settle (LAST_LINES_MS);
    _exit (code);
}

static void s_stop (dtd_t *self)
{
    dtd_extras_stop (&self->extras);
    dtd_report_destroy (&self->report);
    dtd_past_destroy (&self->past);
    const bool is_backup_stuck = dtd_backup_stop (&self->backup) != 0;
    if (node_stop (&self->node, self->config.node.stop_timeout_ms) != 0) {
        node_report (self->node);
        dt_log_error (&self->env, "dtd",
                      "shutdown did not finish within stop-timeout; exiting anyway");
        s_leave (self, EXIT_FAILURE);
    }
    if (is_backup_stuck) {
        dt_log_info (&self->env, "dtd", "stopped");
        s_leave (self, EXIT_SUCCESS);
    }
}

static void s_free (dtd_t *self)
{
    dtd_gate_destroy (&self->gate);
    dtd_settings_destroy (&self->settings);
    dtd_log_close (&self->log);
    dtd_config_deinit (&self->config);
}

static const char *s_remedy (int rc)
{
    return rc == DT_ERR_CORRUPT || rc == DT_ERR_GAP
               ? "; if other nodes have the data, replace this node (dtctl node replace); if no "
                 "other node has the data, restore a backup (--restore FILE) or salvage the "
                 "undamaged part of this directory (--restore DIR --salvage)"
               : "";
}

static int s_exit_code (int rc)
{
    switch (rc) {
    case 0:
        return EXIT_SUCCESS;
    case DT_ERR_USAGE:
        return EXIT_USAGE;
    case DT_ERR_CORRUPT:
    case DT_ERR_GAP:
        return EXIT_CORRUPT;
    case DT_ERR_IN_USE:
        return EXIT_IN_USE;
    default:
        return EXIT_FAILURE;
    }
}

static void s_block_signals (dtd_t *self)
{
    // One thread takes signals, by waiting for them [ZMQ-12]; a write to a closed pipe is an error
    // code.
    sigemptyset (&self->signals);
    sigaddset (&self->signals, SIGTERM);
    sigaddset (&self->signals, SIGINT);
    sigaddset (&self->signals, SIGUSR1);
    sigaddset (&self->signals, SIGHUP);
    sigset_t blocked = self->signals;
    sigaddset (&blocked, SIGPIPE);
    sigaddset (&blocked, SIGUSR2);
    pthread_sigmask (SIG_BLOCK, &blocked, NULL);
}

static int s_run (dtd_t *self)
{
    s_block_signals (self);
    dt_heap_keep (); // batches are large and short-lived
    dt_resources_limit_stacks ();
    actor_system_init_process ();
    fiber_stacks_report_overflows ();
    dt_env_posix_init (&self->env, STDERR_FILENO, self->config.node.log_level);
    self->log = dtd_log_open (&self->config.node, &self->env);
    dtd_config_remark (&self->config, &self->env);
    node_complaint_t complaint;
    dtd_backup_recipients_t recipients;
    int rc = dtd_backup_config_read_keys (&self->config.node, &recipients, &complaint);
    rc = rc ? rc : dtd_first_rules_check (&self->config.node, &complaint);
    rc = rc ? rc : dtd_rejoin_resolve (&self->config.node, &self->env, &complaint);
    if (rc == DT_ERR_CANCELLED) {
        dt_log_info (&self->env, "dtd", "stopped");
        return 0;
    }
    if (rc != 0) {
        dt_log_error (&self->env, "dtd", "cannot start: %s", complaint.text);
        return rc;
    }
    const char *why = NULL;
    rc = node_start (&self->node, &self->config.node, &self->env, &why);
    if (rc != 0) {
        dt_log_error (&self->env, "dtd", "cannot start: %s%s", why, s_remedy (rc));
        return rc;
    }
    dtd_settings_run (self->settings, self->node, &self->env);
    self->gate = dtd_gate_new (&self->env, node_endpoint (self->node), self->config.node.replicate,
                               self->config.node.zmq_api);
    self->past = dtd_past_new (&self->config.node, self->node, &self->env);
    self->report = dtd_report_new (&self->config, self->settings, self->node, self->log, self->past,
                                   &self->env);
    if (*self->config.node.backup_dir) {
        rc = dtd_backup_start (&self->backup, &self->config.node, &recipients, self->node,
                               &self->env);
    }
    if (rc == 0) {
        self->extras = (dtd_extras_t){.config = &self->config.node,
                                      .env = &self->env,
                                      .node = self->node,
                                      .log = self->log,
                                      .backup = self->backup,
                                      .console = {&self->config.node, &self->env, self->node,
                                                  .trends = dtd_past_trends (self->past)},
                                      .start_ms = self->env.wall_ms (&self->env)};
        dtd_extras_watch (&self->extras);
        rc = s_watch (self);
    }
    if (rc != 0) {
        // Whatever failed may hang an orderly stop.
        dt_log_error (&self->env, "dtd", "cannot continue: %s%s", dt_error_text (rc),
                      s_remedy (rc));
        s_leave (self, s_exit_code (rc));
    }
    s_stop (self);
    s_remove_pid_file (self);
    dt_log_info (&self->env, "dtd", "stopped");
    return 0;
}

// Whoever runs this waits for the result: it goes to the terminal, whatever the node's log is.
static int s_restore (dtd_t *self)
{
    dt_env_posix_init (&self->env, STDERR_FILENO, DT_LOG_INFO);
    if (self->config.node.log_json) {
        dt_env_posix_log_json (&self->env);
    }
    dtd_config_remark (&self->config, &self->env);
    dtd_first_rules_warn_of_restore (&self->config.node, &self->env);
    int groups = node_setting_find ("groups", strlen ("groups"));
    self->config.node.restores_named_only = self->config.texts.sources[groups] == NODE_SOURCE_FLAG;
    self->config.node.restore_key_file = self->config.decrypt_with;
    return dtd_backup_restore (&self->config.node, self->config.restore, self->config.salvage,
                               &self->env);
}

static bool s_passes (int rc, const node_complaint_t *why)
{
    if (rc != 0) {
        fprintf (stderr, "dtd: %s\n", why->text);
    }
    return rc == 0;
}

// Report all that a start would refuse or raise an alarm for, although every setting can be read.
static bool s_can_start (const node_config_t *config)
{
    curve_keyring_t keys;
    node_complaint_t why;
    bool is_good = s_passes (node_keys_load (config, &keys, &why), &why);
    curve_wipe (&keys, sizeof keys);
    dtd_backup_recipients_t recipients;
    is_good &= s_passes (dtd_backup_config_read_keys (config, &recipients, &why), &why);
    is_good &= s_passes (dtd_backup_config_check_directory (config, &why), &why);
    is_good &= s_passes (dtd_console_check (config, &why), &why);
    is_good &= s_passes (dtd_first_rules_check (config, &why), &why);
    return is_good;
}

static int s_create (dtd_t *self)
{
    const node_config_t *config = &self->config.node;
    dtd_config_remark (&self->config, &self->env);
    if (!s_can_start (config)) {
        return DT_ERR_USAGE;
    }
    node_complaint_t why;
    const int rc = node_permit_write (config, &self->env, &why);
    if (s_passes (rc, &why)) {
        printf ("%s is prepared; the node creates its cluster when you start it\n", config->data_dir);
    }
    return rc;
}

int main (int argc, char **argv)
{
    dt_streams_open ();
    dtd_t self = {.serves = true};
    if (dtd_config_load (&self.config, argc, argv) != 0) {
        dtd_config_deinit (&self.config);
        return EXIT_USAGE;
    }
    dt_env_posix_init (&self.env, STDERR_FILENO, DT_LOG_WARN);
    if (!self.config.help && !self.config.version && !self.config.restore) {
        self.settings = dtd_settings_new (&self.config, argc, argv);
        self.config.node.steered = dtd_settings_steered (self.settings);
    }
    if (self.config.help) {
        dtd_help ();
    } else if (self.config.version) {
        printf ("dtd %s, protocol %d\n", NODE_VERSION, PROTOCOL_VERSION);
    } else if (self.config.print_config) {
        // All in one write: a reader such as grep -q leaves early, and a second write would fail.
        static char whole[64 * 1024];
        (void) setvbuf (stdout, whole, _IOFBF, sizeof whole);
        dtd_config_remark (&self.config, &self.env);
        dtd_config_print (&self.config);
    } else if (self.config.check_config) {
        dtd_config_remark (&self.config, &self.env);
        if (!s_can_start (&self.config.node)) {
            s_free (&self);
            return EXIT_USAGE;
        }
        printf ("the configuration is good\n");
    } else {
        int rc = self.config.create    ? s_create (&self)
                 : self.config.restore ? s_restore (&self)
                                       : s_run (&self);
        s_free (&self);
        return s_exit_code (rc);
    }
    s_free (&self);
    return dt_streams_finish ("dtd") ? EXIT_SUCCESS : EXIT_FAILURE;
}
