#include "raft/engine/node_ports.h"

#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/un.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_error.h"
#include "base/dt_path_posix.h"
#include "raft/engine/node_keys.h"
#include "raft/engine/node_listen.h"
#include "raft/engine/node_memory.h"
#include "transport/peer/peer_port_zmq.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/security/curve_zmq.h"
#include "transport/transport_context.h"
#include "transport/zmtp/port_zmtp.h"

static const char s_part[] = "node"; // in log lines

enum {
    SOCKETS = 24,      // beside those that max-clients makes room for
    FRONT_SOCKETS = 3, // for each further client port: its ROUTER and the two ends of its monitor
};

// A relayed connection takes three descriptors. libzmq aborts if it finds none for a connection at a
// unix socket, so the relays together use less than three quarters of the open file limit.
enum { FILES_PER_CLIENT = 5, FILES_PER_PEER = 24 };

enum { SERVICE, ADMIN_SOCKET, LISTENERS = 3 }; // The plain listener, if any, comes last.

// Build the endpoint of the admin socket. The path of a unix socket has at most 107 bytes.
static void s_name_admin_socket (const node_config_t *config, const dt_env_t *env,
                                 char endpoint[NODE_ENDPOINT_BYTES])
{
    const char *given = config->admin_socket;
    const char *folder = config->data_dir;
    char path[sizeof ((struct sockaddr_un *) 0)->sun_path];
    // @name is no file, and open to every user of this machine.
    const char *here = (*given ? *given : *folder) == '@' ? "./" : "";
    int bytes = *given ? snprintf (path, sizeof path, "%s%s", here, given)
                       : snprintf (path, sizeof path, "%s%s/admin.sock", here, folder);
    if (bytes >= (int) sizeof path) {
        dt_log_warn (env, s_part,
                     "cannot create the admin socket: its path has %d bytes, which is too long for "
                     "a unix socket; set admin-socket to a path of at most %zu bytes",
                     bytes, sizeof path - 1);
        *endpoint = 0;
        return;
    }
    snprintf (endpoint, NODE_ENDPOINT_BYTES, "ipc://%s", path);
}

static void s_remember (node_ports_t *self, const curve_keyring_t *keys)
{
    self->known.count = keys->count;
    for (size_t i = 0; i < keys->count; i++) {
        self->known.pairs[i].public_key = keys->pairs[i].public_key;
    }
}

int node_ports_read_keys (node_ports_t *self, const node_config_t *config, const dt_env_t *env,
                          curve_keyring_t *keys, node_complaint_t *why)
{
    int rc = node_keys_reload (config, env, &self->known, keys, why);
    if (rc == 0) {
        s_remember (self, keys);
    }
    return rc;
}

static int s_judge (node_ports_t *self, const curve_keyring_t *keys, const dt_env_t *env)
{
    int rc = zap_server_start (&self->judge, self->context, env);
    if (rc == 0) {
        key_table_t clients = {.others = KEY_LET_IN};
        zap_server_set (self->judge, ZAP_CLIENTS, &clients);
        s_remember (self, keys);
    }
    return rc;
}

bool node_ports_share (const char *endpoint)
{
    return strncmp (endpoint, "tcp://", 6) == 0 && zmtp_listener_knows (endpoint);
}

uint64_t node_ports_connection_bytes (const node_config_t *config, const node_threads_t *threads)
{
    const bool is_own = threads->own && !*config->cluster_key && !*config->zmq_api &&
                        zmtp_listener_knows (config->service);
    return is_own ? PORT_ZMTP_CONNECTION_BYTES : ZMQ_CENSUS_CONNECTION_BYTES;
}

static int s_open_port (node_ports_t *self, const port_zmq_options_t *options, bool own, size_t at,
                        const dt_env_t *env)
{
    return own ? port_zmtp_new (&self->clients[at], env, options)
               : port_zmq_new (&self->clients[at], self->context, env, options);
}

// Several ports listen with one socket, which is made before.
static int s_share (node_ports_t *self, const dt_env_t *env, port_zmq_listener_t *listener)
{
    int rc = zmtp_listener_open (&self->shared, env, listener->endpoint, transport_backlog ());
    listener->endpoint = self->shared.endpoint;
    listener->fd = self->shared.fd;
    return rc;
}

static int s_start_relay (zmtp_relay_t **relay, const dt_env_t *env, zmtp_relay_options_t options,
                          rlim_t files_each)
{
    if (!zmtp_listener_knows (options.endpoint)) {
        dt_log_error (env, s_part,
                      "allow-plain: cannot listen on %s; use an IP address or * instead of a name",
                      options.endpoint);
        return DT_ERR_INVALID;
    }
    struct rlimit files = {.rlim_cur = 1024};
    (void) getrlimit (RLIMIT_NOFILE, &files);
    options.connections_max = (size_t) (files.rlim_cur / files_each) + 1;
    atomic_store (&options.plain->is_allowed, true);
    return zmtp_relay_start (relay, env, &options);
}

static int s_start_relays (node_ports_t *self, const node_config_t *config, const dt_env_t *env)
{
    bool allows_peers = config->allow_plain == NODE_PLAIN_ALL && *config->replicate;
    dt_log_warn (env, s_part,
                 "allow-plain: %s MAY STILL CONNECT WITHOUT ENCRYPTION. Set allow-plain to none "
                 "when `dtctl status` shows no plain_clients and no plain_peers on any node",
                 allows_peers ? "CLIENTS AND NODES" : "CLIENTS");
    const zmtp_relay_options_t clients = {
        .endpoint = config->service, .name = "client", .plain = &self->plain.clients};
    const zmtp_relay_options_t peers = {
        .endpoint = config->replicate, .name = "peer", .plain = &self->plain.peers};
    int rc = s_start_relay (&self->client_relay, env, clients, FILES_PER_CLIENT);
    return rc == 0 && allows_peers ? s_start_relay (&self->peer_relay, env, peers, FILES_PER_PEER)
                                   : rc;
}

static void s_forbid (plain_endpoint_t *plain, const char *name, const dt_env_t *env)
{
    unsigned open = atomic_load (&plain->open);
    if (atomic_exchange (&plain->is_allowed, false)) {
        dt_log_info (env, s_part,
                     "allow-plain: unencrypted %s connections are refused from now on; closing %u",
                     name, open);
    }
}

void node_ports_restrict (node_ports_t *self, node_plain_t allowed, const dt_env_t *env)
{
    if (allowed < NODE_PLAIN_ALL) {
        s_forbid (&self->plain.peers, "peer", env);
    }
    if (allowed < NODE_PLAIN_CLIENTS) {
        s_forbid (&self->plain.clients, "client", env);
    }
}

static int s_open_clients (node_ports_t *self, const node_config_t *config,
                           const curve_keyring_t *keys, const node_threads_t *threads,
                           const dt_env_t *env, client_accounts_t *accounts)
{
    char admin_socket[NODE_ENDPOINT_BYTES];
    s_name_admin_socket (config, env, admin_socket);
    port_zmq_listener_t listeners[LISTENERS] = {
        [SERVICE] = {.endpoint = config->service},
        [ADMIN_SOCKET] = {.endpoint = admin_socket,
                          .domain = zap_domain_name (ZAP_LOCAL),
                          .spare = true},
    };
    if (keys->count > 0) {
        listeners[SERVICE].pair = &keys->pairs[0];
        listeners[SERVICE].domain = zap_domain_name (ZAP_CLIENTS);
    }
    size_t count = *admin_socket ? ADMIN_SOCKET + 1 : 1;
    const zmtp_relay_t *relay = self->client_relay;
    if (relay) {
        listeners[SERVICE].endpoint = zmtp_relay_inner (relay, false);
        listeners[SERVICE].is_inner = true;
        listeners[count++] =
            (port_zmq_listener_t){.endpoint = zmtp_relay_inner (relay, true), .is_inner = true};
    }
    port_zmq_options_t options = {
        .listeners = listeners,
        .listeners_count = count,
        .backlog = transport_backlog (),
        .total_bytes_max =
            client_accounts_size (accounts, PROTOCOL_POOL_REPLY_BYTES) / threads->fronts,
        .accounts = accounts,
        .census = self->census,
        .judge = self->judge,
        .io_threads = self->io_threads,
    };
    bool own = threads->own && port_zmtp_can (&options);
    int rc = threads->fronts > 1 ? s_share (self, env, &listeners[SERVICE]) : 0;
    for (size_t i = 0; rc == 0 && i < threads->fronts; i++) {
        rc = s_open_port (self, &options, own, i, env);
        options.listeners_count = 1; // only the first port has the admin socket
    }
    if (rc == 0) {
        const char *(*name) (const transport_port_t *port, size_t listener) =
            own ? port_zmtp_endpoint : port_zmq_endpoint;
        snprintf (self->service, sizeof self->service, "%s",
                  relay ? zmtp_relay_endpoint (relay) : name (self->clients[0], SERVICE));
        snprintf (self->admin_socket, sizeof self->admin_socket, "%s",
                  *admin_socket ? name (self->clients[0], ADMIN_SOCKET) : "");
        if (*self->admin_socket) {
            self->resolved_socket = dt_path_resolve (self->admin_socket + strlen ("ipc://"));
        } else if (*admin_socket) {
            dt_log_warn (env, s_part,
                         "cannot create the admin socket; set admin-socket to a path where a unix "
                         "socket can be created");
        }
    }
    return rc;
}

static int s_open (node_ports_t *self, const node_config_t *config, const node_pairs_t *pairs,
                   const node_threads_t *threads, const dt_env_t *env, client_accounts_t *accounts)
{
    const curve_keyring_t *keys = &pairs->cluster;
    if (keys->count > 0 && !curve_zmq_exists ()) {
        dt_log_error (env, s_part,
                      "cluster-key: the installed ZeroMQ library cannot encrypt; install one that "
                      "was built with CURVE support, such as your distribution's package");
        return DT_ERR_USAGE;
    }
    int sockets = (int) config->max_clients + SOCKETS + FRONT_SOCKETS * ((int) threads->fronts - 1);
    bool is_relayed = config->allow_plain != NODE_PLAIN_NONE;
    // The context asks for two descriptors for each client by itself.
    uint64_t optional = (*config->console || *config->zmq_api ? NODE_HTTP_CONNECTIONS_MAX : 0) +
                        (is_relayed ? (FILES_PER_CLIENT - 2) * config->max_clients : 0);
    self->context = transport_zmq_context_beside (env, threads->clients + threads->nodes, sockets,
                                                  node_threads_descriptors (threads), optional,
                                                  config->adjusts_process);
    int rc = self->context ? s_judge (self, keys, env) : DT_ERR_IO;
    if (rc == 0) {
        self->census = zmq_census_new (accounts, env);
        const zap_observer_t observer = zmq_census_observer (self->census);
        zap_server_observe (self->judge, &observer);
    }
    if (rc == 0 && is_relayed) {
        rc = s_start_relays (self, config, env);
    }
    if (rc == 0) {
        rc = s_open_clients (self, config, keys, threads, env, accounts);
    }
    if (rc == 0 && *config->replicate) {
        const zmtp_relay_t *relay = self->peer_relay;
        rc = peer_port_zmq_new (
            &self->peers, self->context, env,
            &(peer_port_zmq_options_t){
                .endpoint = relay ? zmtp_relay_inner (relay, false) : config->replicate,
                .plain_endpoint = relay ? zmtp_relay_inner (relay, true) : NULL,
                .plain = relay ? &self->plain.peers : NULL,
                .keys = keys,
                .own = keys->count > 0 ? &pairs->own : NULL,
                .judge = self->judge,
                .meter = zmq_census_meter (self->census),
                .io_threads = node_threads_of_nodes (threads),
            });
    }
    return rc;
}

static bool s_is_host_name (const char *host)
{
    return strcmp (host, "*") != 0 && !strchr (host, ':') &&
           strspn (host, "0123456789.") != strlen (host) && if_nametoindex (host) == 0;
}

// Returns 0 or a code of getaddrinfo.
static int s_look_up (const char *host, int family, char address[INET6_ADDRSTRLEN])
{
    const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int rc = getaddrinfo (host, NULL, &hints, &found);
    if (rc == 0) {
        rc = getnameinfo (found->ai_addr, found->ai_addrlen, address, INET6_ADDRSTRLEN, NULL, 0,
                          NI_NUMERICHOST);
        freeaddrinfo (found);
    }
    return rc;
}

bool node_ports_resolve (const char *endpoint, const dt_env_t *env,
                         char resolved[NODE_LISTEN_BYTES])
{
    char host[PROTOCOL_HOST_BYTES];
    char address[INET6_ADDRSTRLEN];
    snprintf (resolved, NODE_LISTEN_BYTES, "%s", endpoint);
    if (!*endpoint || !protocol_endpoint_host (endpoint, host) || !s_is_host_name (host)) {
        return false;
    }
    const char *port = strrchr (endpoint, ':');
    if (s_look_up (host, AF_INET, address) == 0) {
        snprintf (resolved, NODE_LISTEN_BYTES, "tcp://%s%s", address, port);
    } else {
        int rc = s_look_up (host, AF_INET6, address);
        if (rc != 0) {
            dt_log_warn (env, s_part, "cannot resolve the host name %s: %s", host,
                         gai_strerror (rc));
            return false;
        }
        snprintf (resolved, NODE_LISTEN_BYTES, "tcp://[%s]%s", address, port);
    }
    if (node_listen_is_near (resolved)) {
        dt_log_warn (env, s_part,
                     "%s resolves to %s here, which other machines cannot reach; check /etc/hosts",
                     host, address);
    }
    return true;
}

int node_ports_open (node_ports_t *self, const node_config_t *config, const node_pairs_t *pairs,
                     const node_threads_t *threads, const dt_env_t *env,
                     client_accounts_t *accounts)
{
    *self = (node_ports_t){.io_threads = node_threads_of_clients (threads)};
    node_config_t resolved = *config;
    resolved.service = self->listens[0];
    resolved.replicate = self->listens[1];
    bool is_named = node_ports_resolve (config->service, env, resolved.service);
    (void) node_ports_resolve (config->replicate, env, resolved.replicate);
    int rc = s_open (self, &resolved, pairs, threads, env, accounts);
    if (rc == 0 && is_named) {
        int host_end = (int) (strrchr (config->service, ':') - config->service);
        snprintf (self->named, sizeof self->named, "%.*s%s", host_end, config->service,
                  strrchr (self->service, ':'));
    } else {
        memcpy (self->named, self->service, sizeof self->named);
    }
    return rc;
}

int node_ports_open_api (const node_ports_t *self, const port_zmq_listener_t *listener,
                         const dt_env_t *env, client_accounts_t *accounts,
                         transport_port_t **port_p)
{
    const port_zmq_options_t options = {
        .listeners = listener,
        .listeners_count = 1,
        .total_bytes_max = client_accounts_size (accounts, PROTOCOL_POOL_REPLY_BYTES),
        .accounts = accounts,
        .census = self->census,
        .judge = self->judge,
        .io_threads = self->io_threads,
    };
    return port_zmq_new (port_p, self->context, env, &options);
}

void node_ports_close (node_ports_t *self)
{
    for (size_t i = 0; i < NETS_MAX; i++) {
        if (self->clients[i]) {
            self->clients[i]->close (&self->clients[i]);
        }
    }
    zmtp_listener_close (&self->shared);
    if (self->peers) {
        self->peers->close (&self->peers);
    }
    zap_server_stop (&self->judge);
    if (self->context) {
        zmq_ctx_term (self->context);
        self->context = NULL;
    }
    zmq_census_destroy (&self->census);
    zmtp_relay_stop (&self->client_relay); // Only now, since it carries the last replies.
    zmtp_relay_stop (&self->peer_relay);
    if (*self->admin_socket) {
        const char *path = self->admin_socket + strlen ("ipc://");
        (void) unlink (dt_path_follow (path, &self->resolved_socket)); // libzmq leaves it there
        free (self->resolved_socket);
        *self->admin_socket = 0;
    }
}
