#include "dtkv/server/dtd/dtd_console.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "dtkv/server/dtd/dtd_reach.h"
#include "raft/engine/node_keys.h"
#include "raft/engine/node_listen.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/tcp/tcp_listen.h"
#include "transport/transport_context.h"

static tcp_tls_files_t s_files (const node_config_t *config)
{
    return (tcp_tls_files_t){
        .cert = config->console_cert, .key = config->console_key, .is_console = true};
}

int dtd_console_check (const node_config_t *config, node_complaint_t *why)
{
    if (!*config->console || !*config->console_cert) {
        return 0;
    }
    dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, config->log_level);
    tcp_tls_t *tls = NULL;
    char cause[TCP_RENEWAL_WHY_BYTES];
    const tcp_tls_files_t files = s_files (config);
    const int rc = tcp_tls_new (&tls, &files, &env, cause);
    const raft_node_info_t *own = raft_config_node (config->members, config->node_id);
    char host[PROTOCOL_HOST_BYTES];
    if (rc == 0 && config->names_members && own && protocol_endpoint_host (own->service, host)) {
        tcp_tls_check_host (tls, host, &env);
    }
    tcp_tls_destroy (&tls);
    return rc == 0 ? 0 : node_complain (why, "console-cert, console-key: %s", cause);
}

// A pipe is read only once.
static int s_load_keys (const node_config_t *config, curve_keyring_t *keys, node_complaint_t *why)
{
    struct stat status;
    return stat (config->cluster_key, &status) == 0 && S_ISREG (status.st_mode)
               ? node_keys_load (config, keys, why)
               : node_complain (why, "the cluster key is not in a regular file");
}

void dtd_console_read_keys (dtd_console_t *self)
{
    if (!self->console || !*self->config->cluster_key) {
        return;
    }
    curve_keyring_t keys = {0};
    node_complaint_t why;
    if (s_load_keys (self->config, &keys, &why) == 0) {
        console_set_cluster_keys (self->console, &keys);
    } else {
        dt_log_warn (self->env, "http", "tokens may be refused: %s", why.text);
    }
    curve_wipe (&keys, sizeof keys);
}

static int s_start (dtd_console_t *self)
{
    const node_config_t *config = self->config;
    if (self->console) {
        return 0;
    }
    char endpoint[DTD_REACH_BYTES];
    dtd_reach (node_endpoint (self->node), endpoint);
    const console_options_t options = {
        .node = endpoint,
        .needs_key = *config->cluster_key != 0,
        // allow-plain is for programs that ran before the cluster had a key. None came this way.
        .plain = node_listen_is_near (config->console) ? node_measures (self->node)->plain : NULL,
        .prefix = config->console_prefix,
        .hosts = config->console_hosts,
        .accounts = node_accounts (self->node),
        .trends = self->trends,
        .watches_max = config->console_watches_max};
    const int rc = console_start (&self->console, &options, self->env);
    dtd_console_read_keys (self);
    return rc;
}

int dtd_console_open_http (dtd_console_t *self)
{
    const tcp_tls_files_t files = s_files (self->config);
    int rc = s_start (self);
    rc = rc ? rc : console_serve_http (self->console, self->config->console, &files);
    self->has_http = rc == 0;
    return rc;
}

// `pair` is NULL for a plain port.
static int s_open_zmq (dtd_console_t *self, const curve_pair_t *pair)
{
    char address[TCP_ADDRESS_BYTES], endpoint[TCP_ADDRESS_BYTES + sizeof "tcp://"];
    int rc = tcp_listen (self->env, "zmq-api", self->config->zmq_api, transport_backlog (),
                         &self->zmq_fd, address);
    if (rc != 0) {
        return rc;
    }
    (void) snprintf (endpoint, sizeof endpoint, "tcp://%s", address);
    const port_zmq_listener_t listener = {.endpoint = endpoint,
                                          .pair = pair,
                                          .domain = pair ? zap_domain_name (ZAP_API) : NULL,
                                          .fd = self->zmq_fd};
    rc = node_open_api (self->node, &listener, &self->zmq);
    if (rc != 0) {
        (void) close (self->zmq_fd);
        return rc;
    }
    console_serve_zmq (self->console, self->zmq);
    dt_log_info (self->env, "http", "simple ZeroMQ interface at %s", endpoint);
    return 0;
}

int dtd_console_open_zmq (dtd_console_t *self, bool is_retry)
{
    const bool has_key = *self->config->cluster_key;
    curve_keyring_t keys = {0};
    node_complaint_t why;
    int rc = has_key ? s_load_keys (self->config, &keys, &why) : 0;
    if (rc != 0 && !is_retry) {
        dt_log_error (self->env, "http", "zmq-api: %s", why.text);
    }
    rc = rc ? rc : s_start (self);
    rc = rc ? rc : s_open_zmq (self, has_key ? &keys.pairs[0] : NULL);
    curve_wipe (&keys, sizeof keys);
    return rc;
}

void dtd_console_stop (dtd_console_t *self)
{
    console_stop (&self->console);
    if (self->zmq) {
        self->zmq->close (&self->zmq);
        (void) close (self->zmq_fd);
    }
}
