// node_ports - the endpoints that a node listens on: for clients, for other nodes, and the admin
// socket for the local administrator.
//
// The admin socket is a unix socket in the data directory. The kernel identifies the caller, so it
// works even if all client keys are lost. A node starts even if it cannot create the socket.

#ifndef NODE_PORTS_H
#define NODE_PORTS_H

#include "base/dt_env.h"
#include "raft/engine/node_config.h"
#include "raft/engine/node_listen.h"
#include "raft/engine/node_threads.h"
#include "transport/net/net_actor.h"
#include "transport/peer/peer_port.h"
#include "transport/port_zmq.h"
#include "transport/security/zap_server_zmq.h"
#include "transport/transport_port.h"
#include "transport/zmq_census.h"
#include "transport/zmtp/zmtp_listener.h"
#include "transport/zmtp/zmtp_relay.h"

enum { NODE_ENDPOINT_BYTES = 256 }; // with its zero

typedef struct {
    void *context;                          // ZeroMQ's, of all of them
    zap_server_t *judge;                    // who is let in
    zmq_census_t *census;                   // Bounds the connections that libzmq serves.
    uint64_t io_threads;                    // Of the context, those that serve clients.
    zmtp_listener_t shared;                 // by all of these, if there are several
    transport_port_t *clients[NETS_MAX];    // until somebody takes them
    peer_port_t *peers;                     // the same; NULL: no other nodes
    char service[NODE_ENDPOINT_BYTES];      // where clients reach it, wildcards resolved
    char named[NODE_ENDPOINT_BYTES];        // The same, but with the setting's host name, if any.
    char listens[2][NODE_ENDPOINT_BYTES];   // `service` and `replicate` without host names.
    char admin_socket[NODE_ENDPOINT_BYTES]; // empty: it has none
    char *resolved_socket;                  // Owned: where its file was created.
    curve_keyring_t known;                  // keys of the cluster, without the secrets
    plain_access_t plain;                   // What allow-plain allows now, and who uses that.
    zmtp_relay_t *client_relay;             // NULL if the node started with allow-plain = none.
    zmtp_relay_t *peer_relay;               // NULL unless it started with allow-plain = all.
} node_ports_t;

// The keys that ports show; none: they are plain.
typedef struct {
    curve_keyring_t cluster;
    curve_keyring_t own; // of this node
} node_pairs_t;

// Whether several fronts can listen at an endpoint. Not at paths and at interfaces, which libzmq alone
// looks up.
bool node_ports_share (const char *endpoint);

// What one connection to the client port counts as.
uint64_t node_ports_connection_bytes (const node_config_t *config, const node_threads_t *threads);

// Open them, encrypted if there are keys; env and accounts outlive them.
int node_ports_open (node_ports_t *self, const node_config_t *config, const node_pairs_t *pairs,
                     const node_threads_t *threads, const dt_env_t *env,
                     client_accounts_t *accounts);

// See node_open_api.
int node_ports_open_api (const node_ports_t *self, const port_zmq_listener_t *listener,
                         const dt_env_t *env, client_accounts_t *accounts,
                         transport_port_t **port_p);

// Read the cluster's keys again, and let in whoever is a node by them. *keys are for the ports that
// were taken, the one to be shown first; the caller wipes them. DT_ERR_USAGE: see node_keys_load.
int node_ports_read_keys (node_ports_t *self, const node_config_t *config, const dt_env_t *env,
                          curve_keyring_t *keys, node_complaint_t *why);

// Close and refuse the plain connections that `allowed` does not include. Never allows more than
// before. Any thread.
void node_ports_restrict (node_ports_t *self, node_plain_t allowed, const dt_env_t *env);

// Close what was not taken. Ports that were are closed before this.
void node_ports_close (node_ports_t *self);

// Copy an endpoint, and replace a host name in it by its first address, IPv4 before IPv6. Returns
// whether it did. The name of a network interface stays, and so does a name that has no address,
// which is logged. Waits for DNS.
bool node_ports_resolve (const char *endpoint, const dt_env_t *env,
                         char resolved[NODE_LISTEN_BYTES]);

#endif // NODE_PORTS_H
