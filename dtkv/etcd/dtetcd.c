// dtetcd - the gateway as a process: settings, signals, the order of the end.

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_heap_posix.h"
#include "base/dt_resources_posix.h"
#include "base/dt_streams_posix.h"
#include "base/dt_version.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/auth/etcd_guard.h"
#include "dtkv/etcd/dtetcd_listen.h"
#include "dtkv/etcd/dtetcd_options.h"
#include "dtkv/etcd/etcd_gateway.h"
#include "dtkv/etcd/rpc/etcd_version.h"
#include "dtkv/etcd/store/etcd_compactor.h"
#include "dtkv/etcd/store/etcd_limits.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "transport/tcp/tcp_loop_run.h"
#include "transport/tcp/tcp_tls.h"

static const char s_part[] = "dtetcd"; // in log lines

enum {
    EXIT_USAGE = 2,
    EXIT_IN_USE = 10,
    STOP_MS = 5000, // for calls that are under way
    TURN_MS = 1000,
    LIMITS_MS = 1000,     // The first clients wait at most this long for the group's limits.
    LAST_LINES_MS = 2000, // for those of the log to get out
};

static const etcd_method_t *const s_tables[] = {ETCD_METHOD_TABLES, NULL};

typedef struct {
    tcp_source_t signals; // first
    dt_env_t env;
    dtetcd_options_t options;
    tcp_loop_t *loop;
    etcd_store_t *store;
    etcd_limits_t limits;
    etcd_compactor_t compactor;
    etcd_gateway_t *gateway;
    etcd_guard_t *guard;
    bool had_auth;       // A former cluster had authentication enabled.
    bool needs_login;    // Only because other machines can connect.
    bool is_judged;      // The first reading of the users has let the gateway start.
    bool has_asked;      // Whether its directory is in another group.
    uint32_t root_group; // That group, or 0.
    int signal;          // that asks it to stop; 0: none yet
} dtetcd_t;

static void s_on_signal (tcp_source_t *source, uint32_t events)
{
    (void) events;
    struct signalfd_siginfo info;
    if (read (source->fd, &info, sizeof info) == sizeof info) {
        ((dtetcd_t *) source)->signal = (int) info.ssi_signo;
    }
}

// Signals come to the loop. Other threads take none.
static int s_take_signals (dtetcd_t *self)
{
    sigset_t set;
    sigemptyset (&set);
    sigaddset (&set, SIGTERM);
    sigaddset (&set, SIGINT);
    sigaddset (&set, SIGHUP);
    sigprocmask (SIG_BLOCK, &set, NULL);
    signal (SIGPIPE, SIG_IGN);
    self->signals = (tcp_source_t){.fd = signalfd (-1, &set, SFD_CLOEXEC), .on_ready = s_on_signal};
    return self->signals.fd < 0 ? -1 : tcp_loop_watch (self->loop, &self->signals, EPOLLIN);
}

static int s_read_certificates (dtetcd_t *self)
{
    const dtetcd_options_t *options = &self->options;
    if (!*options->cert) {
        return 0;
    }
    const tcp_tls_files_t files = {
        .cert = options->cert,
        .key = options->cert_key,
        .client_ca = *options->client_ca ? options->client_ca : NULL,
    };
    tcp_tls_t *tls = NULL;
    char why[TCP_RENEWAL_WHY_BYTES];
    const int rc = tcp_tls_new (&tls, &files, &self->env, why);
    if (rc == 0) {
        tcp_tls_renew (tls); // This reports an expired certificate.
        char host[256];
        if (sscanf (options->advertise, "https://[%255[^]]", host) == 1 ||
            sscanf (options->advertise, "https://%255[^:/]", host) == 1) {
            tcp_tls_check_host (tls, host, &self->env);
        }
        etcd_gateway_set_tls (self->gateway, &tls);
    } else {
        dt_log_error (&self->env, "tls", "%s", why);
    }
    return rc;
}

// The first request may already need the limits, and the users may forbid the start. Clients that connect
// meanwhile wait in the backlog.
static void s_wait_for_cluster (dtetcd_t *self)
{
    etcd_limits_start (&self->limits, self->store, &self->options.limits);
    const etcd_users_cache_t *users = etcd_guard_cache (self->guard);
    const int64_t end_ms = tcp_loop_now_ms (self->loop) + LIMITS_MS;
    while (!(self->limits.is_settled && etcd_users_cache_is_fresh (users)) && !self->signal &&
           tcp_loop_now_ms (self->loop) < end_ms) {
        tcp_loop_turn (self->loop, 10);
    }
}

// End a start that could serve nobody. Until the cluster answers, and if the users change for the worse
// later on, the guard refuses the requests instead.
static int s_judge_start (dtetcd_t *self)
{
    const etcd_users_cache_t *users = etcd_guard_cache (self->guard);
    if (self->is_judged || !etcd_users_cache_is_fresh (users)) {
        return 0;
    }
    self->is_judged = true;
    const etcd_users_t *table = etcd_users_cache_table (users);
    if (etcd_users_cache_state (users) == ETCD_USERS_HIDDEN) {
        dt_log_error (&self->env, s_part, "cannot start without permission to read etcd's users");
        return DT_ERR_DENIED;
    }
    if (self->needs_login && table && !etcd_users_are_enabled (table)) {
        dt_log_error (
            &self->env, s_part,
            "insecure: anyone who can connect to %s could read and change all keys. Run etcdctl "
            "auth enable at a gateway on 127.0.0.1 first, or require client certificates "
            "(https://, --cert, --cert-key, --client-ca). If you trust everyone on the network, "
            "give --insecure yes instead",
            self->options.listen);
        return DT_ERR_USAGE;
    }
    return 0;
}

static bool s_requires_auth (dtetcd_t *self, const dtetcd_listen_t *listen)
{
    if (self->had_auth || strcmp (self->options.auth, "required") == 0) {
        return true;
    }
    self->needs_login = listen->is_exposed && strcmp (self->options.insecure, "yes") != 0;
    if (listen->is_exposed && !self->needs_login) {
        dt_log_info (&self->env, s_part,
                     "anyone who can connect to %s has full access while authentication is "
                     "disabled, because --insecure is yes",
                     self->options.listen);
    }
    return self->needs_login;
}

// Create everything that knows of the cluster. After s_close, this can be done again.
static int s_open (dtetcd_t *self)
{
    dtetcd_listen_t listen, metrics;
    int rc = dtetcd_listen (&listen, &self->options, &self->env);
    rc = rc ? rc : dtetcd_listen_metrics (&metrics, &self->options, &self->env);
    if (rc != 0) {
        return rc;
    }
    char why[256] = "";
    const etcd_store_options_t store_options = {
        .endpoints = self->options.endpoint,
        .key_file = *self->options.key ? self->options.key : NULL,
        .root = self->options.root,
        .group = self->options.group_id,
        .client_url = listen.url,
        .is_advertised = *self->options.advertise,
        .env = &self->env,
    };
    rc = etcd_store_open (&self->store, self->loop, &store_options, why, sizeof why);
    if (rc != 0) {
        dt_log_error (&self->env, s_part, "cannot connect to the cluster: %s", why);
        return DT_ERR_INVALID;
    }
    self->guard = etcd_guard_new (&self->env, self->store, s_requires_auth (self, &listen));
    const etcd_service_t service = {.loop = self->loop,
                                    .store = self->store,
                                    .gate = etcd_guard_gate (self->guard),
                                    .compactor = &self->compactor,
                                    .version = self->options.reported,
                                    .limits = self->options.limits};
    self->gateway = etcd_gateway_new (&self->env, &service, s_tables);
    rc = s_read_certificates (self);
    if (rc == 0) {
        s_wait_for_cluster (self);
        etcd_compactor_start (&self->compactor, self->store, &self->options.retention, &self->env);
        rc = s_judge_start (self);
    }
    for (size_t i = 0; rc == 0 && i < listen.count; i++) {
        rc = etcd_gateway_listen (self->gateway, listen.sockets[i], listen.secure[i], false);
    }
    for (size_t i = 0; rc == 0 && i < metrics.count; i++) {
        rc = etcd_gateway_listen (self->gateway, metrics.sockets[i], metrics.secure[i], true);
    }
    if (rc == 0 && metrics.count > 0) {
        dt_log_info (&self->env, s_part, "probes and metrics are at %s", metrics.url);
    }
    if (rc == 0) {
        dt_log_info (&self->env, s_part, "serves at %s", listen.url);
    }
    return rc;
}

static void s_close (dtetcd_t *self)
{
    etcd_gateway_destroy (&self->gateway);
    etcd_limits_stop (&self->limits);
    etcd_compactor_stop (&self->compactor);
    etcd_guard_destroy (&self->guard);
    etcd_store_close (&self->store);
}

static int s_start (dtetcd_t *self)
{
    self->loop = tcp_loop_new (&self->env);
    if (!self->loop || s_take_signals (self) != 0) {
        dt_log_error (&self->env, s_part, "cannot start: %s", strerror (errno));
        return DT_ERR_IO;
    }
    return s_open (self);
}

// Revisions, watches, logins and leases of one cluster mean nothing in the next. Clients see what they
// would see of an etcd that was restarted with other data.
static int s_follow_cluster (dtetcd_t *self)
{
    if (!etcd_monitor_state (etcd_store_monitor (self->store))->is_replaced) {
        return 0;
    }
    dt_log_warn (&self->env, s_part,
                 "the cluster was created again or restored from a backup; disconnecting all "
                 "clients and starting again");
    // The backup may be older than `etcdctl auth enable`.
    self->had_auth =
        etcd_users_cache_was_enabled (etcd_guard_cache (self->guard)) || self->had_auth;
    s_close (self);
    return s_open (self);
}

static void s_on_root (void *user, const dt_result_t *result)
{
    dtetcd_t *self = user;
    self->root_group = result->index > 0 ? result->group : 0;
    self->has_asked = result->index > 0;
}

// Keys in another group than the leases would have that group's revisions, too.
static int s_check_group (dtetcd_t *self)
{
    if (!self->has_asked && etcd_store_other_group (self->store) != 0) {
        self->has_asked = true;
        ETCD_STORE_ASK (self->store, s_on_root, self, dt_client_get_async,
                        etcd_store_root (self->store), NULL);
    }
    if (self->root_group == 0) {
        return 0;
    }
    dt_log_error (
        &self->env, s_part,
        "the directory %s is in group %" PRIu32 ", but leases and users are kept in %s%s; "
        "run dtctl untrack %s, and move the directory back with dtctl move-subtree",
        self->options.root, self->root_group, self->options.group_id ? "group " : "the first group",
        self->options.group, self->options.root);
    return DT_ERR_USAGE;
}

static int s_serve (dtetcd_t *self)
{
    while (!self->signal) {
        tcp_loop_turn (self->loop, TURN_MS);
        int rc = s_follow_cluster (self);
        rc = rc ? rc : s_judge_start (self);
        rc = rc ? rc : s_check_group (self);
        if (rc != 0) {
            return rc;
        }
        if (self->signal == SIGHUP) { // Renewed certificates are used without it.
            self->signal = 0;
        }
    }
    dt_log_info (&self->env, s_part, "%s: stopping", strsignal (self->signal));
    etcd_gateway_stop (self->gateway);
    int64_t end_ms = tcp_loop_now_ms (self->loop) + STOP_MS;
    while (etcd_gateway_connections (self->gateway) > 0 && tcp_loop_now_ms (self->loop) < end_ms) {
        tcp_loop_turn (self->loop, 50);
    }
    dt_log_info (&self->env, s_part, "stopped");
    return 0;
}

static int s_run (dtetcd_t *self)
{
    dt_heap_keep ();
    dt_resources_limit_stacks ();
    // One thread serves everybody: it must not wait for whoever reads the log.
    dt_log_queue_t *lines = dt_log_queue_new (&self->env, dt_log_take_to_stderr, NULL);
    dt_env_posix_log_through (&self->env, lines);
    dtetcd_options_warn (&self->options, &self->env);
    int rc = s_start (self);
    if (rc == 0) {
        rc = s_serve (self);
    }
    s_close (self);
    tcp_loop_destroy (&self->loop);
    (void) dt_log_queue_stop (&lines, LAST_LINES_MS); // else its thread goes with the process
    return rc == 0               ? EXIT_SUCCESS
           : rc == DT_ERR_IN_USE ? EXIT_IN_USE
           : rc == DT_ERR_USAGE  ? EXIT_USAGE
                                 : EXIT_FAILURE;
}

int main (int argc, char **argv)
{
    dt_streams_open ();
    static dtetcd_t self; // the thread of a log that stands still outlives main
    int code = EXIT_USAGE;
    if (dtetcd_options_read (&self.options, argc, argv) == 0) {
        if (self.options.help) {
            dtetcd_options_help ();
            code = dt_streams_finish ("dtetcd") ? EXIT_SUCCESS : EXIT_FAILURE;
        } else if (self.options.version) {
            printf ("dtetcd %s, etcd %s\n", DT_VERSION, ETCD_VERSION);
            code = dt_streams_finish ("dtetcd") ? EXIT_SUCCESS : EXIT_FAILURE;
        } else {
            dt_log_level_t level = DT_LOG_INFO;
            (void) dt_log_level_parse (self.options.log_level, &level);
            dt_env_posix_init (&self.env, STDERR_FILENO, level);
            code = s_run (&self);
        }
    }
    dtetcd_options_deinit (&self.options);
    return code;
}
