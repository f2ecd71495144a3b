// node - one node of a cluster, whole: its data directory, its threads, its ports, its groups.
//
// What dtd (a process) and dt_server.h (an application's) have in common.

#ifndef NODE_H
#define NODE_H

#include "base/dt_env.h"
#include "base/dt_version.h"
#include "raft/engine/node_config.h"
#include "raft/group/raft_measures.h"
#include "raft/hosting/raft_calls_thread.h"
#include "storage/node/data_dir.h"
#include "transport/client_accounts.h"
#include "transport/net/net_actor.h"
#include "transport/port_zmq.h"
#include "transport/security/zap_server_zmq.h"

#define NODE_VERSION DT_VERSION

typedef struct node node_t;

// Start a node: it recovers and takes part from then on. config and env outlive it.
// actor_system_init_process was called before. Errors are logged with what is wrong and the remedy.
// DT_ERR_IN_USE: data directory or endpoint. DT_ERR_FOREIGN, DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT:
// the directory. DT_ERR_PERMISSION, DT_ERR_INVALID, DT_ERR_IO.
// On failure, *why is a short, static text that names the cause. `why` may be NULL.
int node_start (node_t **self_p, const node_config_t *config, const dt_env_t *env, const char **why);

// All groups that have not failed have a leader, here or elsewhere. Any thread.
bool node_ready (const node_t *self);

// The node serves clients only under access rules, and is sure that there are none. Any thread.
bool node_needs_first_rules (const node_t *self);

// It has recovered and does its part, though the others may not run yet. A node that is the only
// voter of its groups serves them. Any thread.
bool node_takes_part (const node_t *self);

// Where clients reach it, wildcards resolved.
const char *node_endpoint (const node_t *self);

// Where this machine's administrator reaches it, without a key; empty: nowhere.
const char *node_admin_socket (const node_t *self);

// It has a cluster key, but allow-plain still lets clients connect without one. Any thread.
bool node_is_insecure (const node_t *self);

// Who was let in and refused at its ports so far. Any thread.
void node_connections (const node_t *self, zap_counters_t *counters);

// How much memory the states of all groups take, and may take. Any thread.
void node_memory (const node_t *self, uint64_t *bytes, uint64_t *bytes_max);

// What each principal uses of the node's pools. It lives as long as the node.
client_accounts_t *node_accounts (const node_t *self);

// Open the port of `zmq-api`, which has the limits of the client port. Only on the thread that has started
// the node, which closes the port before node_stop. Errors of port_zmq_new.
int node_open_api (node_t *self, const port_zmq_listener_t *listener, transport_port_t **port_p);

// What its client ports share. It lives as long as the node.
net_common_t *node_net (const node_t *self);

// What came from clients so far. Any thread.
void node_counters (const node_t *self, net_counters_t *counters);

// How long requests of an operation took (NULL: there were none), and how long groups waited. Any
// thread; both live as long as the node.
const dt_histogram_t *node_durations (const node_t *self, uint32_t operation);
const raft_measures_t *node_measures (const node_t *self);

// Have the status report that a setting cannot be followed. See raft_node_set_setting_alarm.
void node_set_setting_alarm (node_t *self, size_t place, const char *name);

// Where whoever runs the node finds out that an operator wants a report of the process, and leaves
// it. Any thread; it lives as long as the node.
net_report_t *node_reports (node_t *self);

// To be called about once a second: logs threads that hang. The error of a part that failed (then
// the node is of no use any more: stop it), or 0. A group that fails while others live is no such
// part: it refuses everything, with the reason.
int node_watch (node_t *self);

// Somebody has moved the audit file away: go on in a new one. Any thread.
void node_reopen_audit (node_t *self);

typedef struct {
    uint64_t lines_lost; // that the file lacks
    uint64_t bytes;      // of lines that are not in the file yet
    bool failing;        // the last write failed, or has taken long
} node_audit_state_t;

// How the audit file is. Any thread.
node_audit_state_t node_audit (const node_t *self);

// Read the file with the cluster's key again (setting cluster-key) and use what it says; without the
// setting nothing happens. A pair that is new beside the one that is shown is shown from the next
// time on. Whoever asked for another key of this node's own gets it, too (node_own_key.h). Who has to
// connect again does so. DT_ERR_USAGE: it is of no use, as *why
// says; the node goes on with what it has. One thread at a time, not during node_stop.
int node_read_keys (node_t *self, node_complaint_t *why);

// The configuration has other values of settings that can change while the node runs (see
// node_setting_is_live): they hold from now on. Not during node_stop.
void node_adjust (node_t *self);

// As far as the last node_watch could tell, no thread hangs.
bool node_turns (const node_t *self);

// Log what every fiber of the node does or waits for: for a node that seems to hang.
void node_report (node_t *self);

// Have a group come to this node (PROTOCOL_GROUP_ADD), leave it or start again, and wait until it
// is done. body: that of the operation; may be empty. A negative error, with the reason in
// *why. Any thread but the node's, not during node_stop.
int node_change_group (node_t *self, uint32_t operation, uint32_t group_id, const dt_buffer_t *body,
                       node_complaint_t *why);

// Stop in order: what was accepted is answered; frees the node and nulls the pointer.
// DT_ERR_TIMEOUT: not everything has ended in time, what has not is logged; the node is still
// there, to be asked again or left to the end of the process. Everything acknowledged is on the
// disk.
int node_stop (node_t **self_p, uint64_t timeout_ms);

// What it has only together with the store (node_store.h). NULL in the engine.
struct node_store *node_store_of (const node_t *self);

// Which data directory the node has. Any thread; it lives as long as the node.
const data_dir_identity_t *node_identity (const node_t *self);

// Send a request to this or another node as raft_calls_ask does. The node must have a peer endpoint
// or the setting backup-dir. Any thread but the node's, not during node_stop.
int node_ask (node_t *self, const raft_calls_question_t *question, raft_call_reply_t *reply);

// The node's calls, for the fibers of their actor. It lives as long as the node.
raft_calls_t *node_calls (const node_t *self);

// While `holds`, node_ask also reaches the nodes that share no group with this one. Any thread.
void node_hold_links (node_t *self, bool holds);

#endif // NODE_H
