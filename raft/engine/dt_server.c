#include "raft/engine/dt_server.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_log_queue_posix.h"
#include "base/dt_memory.h"
#include "raft/engine/node.h"
#include "raft/engine/node_guest.h"
#include "raft/engine/node_local.h"
#include "raft/engine/node_machine.h"
#include "raft/engine/node_permit.h"
#include "raft/engine/node_rpc.h"
#include "raft/engine/node_store.h"
#include "raft/engine/node_seed.h"

enum {
    READY_POLL_MS = 1,
    FIRST_LINES_MS = 100, // a start waits so long until the application has its lines
    LAST_LINES_MS = 100,  // a stop at least
};

struct dt_server {
    node_config_t config;
    node_texts_t texts;
    dt_env_t env;          // its context is this node
    dt_log_queue_t *lines; // on their way to the application; NULL: it wants none
    dt_server_log_fn *log;
    void *log_argument;
    char last_error[512]; // logged so far: why a start failed
    node_local_t *local;  // Shared with the handles of dt_replica.h.
    node_rpc_t *rpc;      // The handlers of dt_rpc.h.
    node_t *node;         // NULL: it was stopped, and the last lines are on their way
};

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    dt_server_t *self = env->context;
    if (level == DT_LOG_ERROR && !self->node) {
        snprintf (self->last_error, sizeof self->last_error, "%s", line);
    }
    if (self->lines) {
        dt_log_queue_put (self->lines, &(dt_log_line_t){.level = level, .text = line});
    }
}

// On a thread of its own: what the application does with a line may take its time.
static void s_hand_on (void *argument, const dt_log_line_t *line)
{
    const dt_server_t *self = argument;
    self->log (self->log_argument, (dt_server_log_level_t) line->level, line->text);
}

static int s_read_settings (dt_server_t *self, const dt_server_options_t *options,
                            node_complaint_t *why)
{
    for (size_t i = 0; i < options->settings_count; i++) {
        const dt_server_setting_t *setting = &options->settings[i];
        int at = setting->name ? node_setting_find (setting->name, strlen (setting->name)) : -1;
        if (at < 0 || !setting->value) {
            return node_complain (why, "unknown setting, or a setting without a value: %.100s",
                                  setting->name ? setting->name : "(NULL)");
        }
        int rc = node_setting_set (&self->texts, at, setting->value, NODE_SOURCE_FLAG, why);
        if (rc != 0) {
            return rc;
        }
    }
    int rc = node_config_load (&self->config, &self->texts, why);
    if (rc == 0 && *self->config.backup_dir) {
        rc = node_complain (why, "backup-dir: an embedded node takes no scheduled backups; run "
                                 "`dtctl backup save` regularly instead");
    }
    const node_config_t *config = &self->config;
    if (rc == 0 && (*config->create_permit || *config->initial_admin || *config->initial_gateway)) {
        rc = node_complain (why, "only the program dtd supports create-permit, initial-admin and "
                                 "initial-gateway; use dt_server_create and `dtctl access init` instead");
    }
    return rc;
}

bool dt_server_setting (size_t at, dt_server_setting_t *setting, const char **help)
{
    if (at >= (size_t) node_settings_count || !setting) {
        return false;
    }
    *setting = (dt_server_setting_t){node_setting_name ((int) at), node_setting_preset ((int) at)};
    if (help) {
        *help = node_setting_help ((int) at);
    }
    return true;
}

// Its node was stopped, or never started. False: a callback has not returned in time.
static bool s_free (dt_server_t **self_p, uint32_t timeout_ms)
{
    if (!node_local_stop_end ((*self_p)->local, timeout_ms) ||
        !dt_log_queue_stop (&(*self_p)->lines, timeout_ms)) {
        return false;
    }
    node_rpc_forget_peers ((*self_p)->local);
    node_rpc_destroy (&(*self_p)->rpc);
    node_local_release (&(*self_p)->local);
    node_config_deinit (&(*self_p)->config);
    node_texts_deinit (&(*self_p)->texts);
    free (*self_p);
    *self_p = NULL;
    return true;
}

// A node that was not started yet.
static int s_new (dt_server_t **self_p, const dt_server_options_t *options, node_complaint_t *why)
{
    dt_server_t *self = *self_p = dt_zalloc (1, sizeof *self);
    int rc = s_read_settings (self, options, why);
    if (rc == 0) {
        rc = node_machines_check (options->machines, options->machines_count, why);
    }
    self->config.machines = options->machines;
    self->config.machines_count = options->machines_count;
    self->local = node_local_new (&self->config);
    self->log = options->log;
    self->log_argument = options->log_argument;
    dt_env_posix_init (&self->env, -1, self->config.log_level);
    self->env.log = s_log;
    self->env.context = self;
    if (self->log) {
        self->lines = dt_log_queue_new (&self->env, s_hand_on, self);
    }
    return rc;
}

// Tell the application why its call failed: by a complaint, or by what was logged last.
static void s_tell (const dt_server_t *self, int rc, const node_complaint_t *why, char *error,
                    size_t error_bytes)
{
    if (rc != 0 && error && error_bytes > 0) {
        snprintf (error, error_bytes, "%s",
                  *why->text          ? why->text
                  : *self->last_error ? self->last_error
                                      : dt_error_text (rc));
    }
}

static bool s_are_complete (const dt_server_options_t *options)
{
    return options && (options->settings || options->settings_count == 0) &&
           (options->machines || options->machines_count == 0);
}

static int s_refuse (const char *why, char *error, size_t error_bytes)
{
    snprintf (error, error ? error_bytes : 0, "%s", why);
    return DT_SERVER_USAGE;
}

int dt_server_start (dt_server_t **node_p, const dt_server_options_t *options, char *error,
                     size_t error_bytes)
{
    if (node_p) {
        *node_p = NULL;
    }
    if (!node_p || !s_are_complete (options)) {
        return s_refuse ("an argument is NULL", error, error_bytes);
    }
    node_complaint_t why = {""};
    int rc = s_new (node_p, options, &why);
    if (rc == 0) {
        rc = node_guest_arrive (&(*node_p)->config, &(*node_p)->texts, &(*node_p)->env);
    }
    if (rc == 0) {
        rc = node_seed_resolve (&(*node_p)->config, &(*node_p)->env, &why);
    }
    if (rc == 0) {
        rc = node_start (&(*node_p)->node, &(*node_p)->config, &(*node_p)->env, NULL);
    }
    if (rc != 0) {
        s_tell (*node_p, rc, &why, error, error_bytes);
        (void) s_free (node_p, UINT32_MAX); // the application may take its log away after this
    } else {
        (*node_p)->local->node = (*node_p)->node;
        (*node_p)->rpc = node_rpc_new (node_net ((*node_p)->node));
        (void) dt_log_queues_settle (FIRST_LINES_MS);
    }
    return rc;
}

int dt_server_create (const dt_server_options_t *options, char *error, size_t error_bytes)
{
    if (!s_are_complete (options)) {
        return s_refuse ("an argument is NULL", error, error_bytes);
    }
    dt_server_t *self;
    node_complaint_t why = {""};
    int rc = s_new (&self, options, &why);
    rc = rc ? rc : node_permit_write (&self->config, &self->env, &why);
    s_tell (self, rc, &why, error, error_bytes);
    (void) s_free (&self, UINT32_MAX);
    return rc;
}

int dt_server_restore (const dt_server_options_t *options, const char *backup, char *error,
                       size_t error_bytes)
{
    return dt_server_restore_with_key (options, backup, NULL, error, error_bytes);
}

int dt_server_restore_with_key (const dt_server_options_t *options, const char *backup,
                                const char *key_file, char *error, size_t error_bytes)
{
    if (!backup || !s_are_complete (options)) {
        return s_refuse ("an argument is NULL", error, error_bytes);
    }
    dt_server_t *self;
    node_complaint_t why = {""};
    int rc = s_new (&self, options, &why);
    if (rc == 0) {
        self->config.restore_key_file = key_file;
        rc = node_restore (&self->config, backup, false, &self->env);
    }
    s_tell (self, rc, &why, error, error_bytes);
    (void) s_free (&self, UINT32_MAX);
    return rc;
}

node_local_t *node_local_of (dt_server_t *server)
{
    return server->local;
}

static bool s_runs (const dt_server_t *self)
{
    return self && self->node && !node_local_is_gone (self->local);
}

node_t *node_of (dt_server_t *server)
{
    return s_runs (server) ? server->node : NULL;
}

int dt_rpc_register (dt_server_t *node, uint32_t number, dt_rpc_fn *handler, void *argument)
{
    if (!node || !node->rpc || !handler || number > UINT16_MAX) {
        return DT_SERVER_USAGE;
    }
    return node_local_is_gone (node->local)
               ? DT_SERVER_STOPPING
               : node_rpc_register (node->rpc, (uint16_t) number, handler, argument);
}

bool dt_server_is_ready (const dt_server_t *node)
{
    return s_runs (node) && node_ready (node->node);
}

int dt_server_wait_ready (dt_server_t *node, uint32_t timeout_ms)
{
    if (!s_runs (node)) {
        return DT_SERVER_STOPPING;
    }
    int64_t deadline_ns = node->env.now_ns (&node->env) + (int64_t) timeout_ms * INT64_C (1000000);
    while (!node_ready (node->node)) {
        int rc = node_watch (node->node);
        if (rc != 0) {
            return rc;
        }
        if (node->env.now_ns (&node->env) >= deadline_ns) {
            return DT_SERVER_TIMEOUT;
        }
        nanosleep (&(struct timespec){.tv_nsec = READY_POLL_MS * 1000000}, NULL);
    }
    return 0;
}

int dt_server_check (dt_server_t *node)
{
    return s_runs (node) ? node_watch (node->node) : DT_SERVER_STOPPING;
}

int dt_server_read_keys (dt_server_t *node, char *error, size_t error_bytes)
{
    node_complaint_t why = {""};
    int rc = s_runs (node) ? node_read_keys (node->node, &why)
                           : node_complain (&why, "the node was stopped");
    if (rc != 0 && error && error_bytes > 0) {
        snprintf (error, error_bytes, "%s", why.text);
    }
    return rc;
}

const char *dt_server_endpoint (const dt_server_t *node)
{
    return s_runs (node) ? node_endpoint (node->node) : "";
}

void dt_server_reopen_audit (dt_server_t *node)
{
    if (s_runs (node)) {
        node_reopen_audit (node->node);
    }
}

// exit has halted the node's threads, so nothing can be freed. Only the program's callbacks must end.
static int s_abandon (dt_server_t **self_p, uint32_t timeout_ms)
{
    if (!node_local_stop_end ((*self_p)->local, timeout_ms) || !dt_log_queues_settle (timeout_ms)) {
        return DT_SERVER_TIMEOUT;
    }
    *self_p = NULL;
    return 0;
}

int dt_server_stop (dt_server_t **node_p, uint32_t timeout_ms)
{
    if (!node_p || !*node_p) {
        return 0;
    }
    dt_server_t *self = *node_p;
    if (node_local_is_inherited (self->local)) {
        *node_p = NULL;
        return 0;
    }
    int64_t start_ns = self->env.now_ns (&self->env);
    int rc = node_local_stop_begin (self->local);
    rc = rc ? rc : node_rpc_stop (self->rpc, timeout_ms);
    if (rc == 0 && node_local_is_gone (self->local)) {
        return s_abandon (node_p, timeout_ms);
    }
    if (rc == 0 && self->node) {
        const int64_t used_ms = (self->env.now_ns (&self->env) - start_ns) / 1000000;
        rc = node_stop (&self->node, used_ms < timeout_ms ? (uint64_t) (timeout_ms - used_ms) : 0);
    }
    if (rc != 0) {
        return rc;
    }
    int64_t took_ms = (self->env.now_ns (&self->env) - start_ns) / 1000000;
    int64_t left_ms = timeout_ms - took_ms;
    return s_free (node_p, left_ms > LAST_LINES_MS ? (uint32_t) left_ms : LAST_LINES_MS)
               ? 0
               : DT_SERVER_TIMEOUT;
}
