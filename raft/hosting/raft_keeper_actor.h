// raft_keeper_actor - the actor that lets groups come to a running node, leave it, and start again.
//
// It answers the requests about the node's groups (PROTOCOL_KIND_NODE). What a node hosts stands
// in its catalog (storage/node/group_catalog.h): the catalog is changed first, files and actors follow,
// and what a crash cuts short is finished by the next start. Every request may be sent again: it is
// carried out if it was not, and answered the same way.
//
// Changes of one group are made in the order in which they came, and hold up nothing else: a disk
// that hangs delays only those of its own groups. Whoever asks for more while too many are not
// finished gets DT_ERR_BUSY.
//
// A group that comes begins with the configuration it was given, if this node is in there; if not,
// it waits until the members given add this node. All nodes of a new group must be given the same
// one.
//
// A request for a group that is not here is refused with the name of a node that has it, taken from
// the cluster's catalog. In case that cannot answer, keepers also tell each other what their nodes
// host (raft_hosts.h). Nodes without a common group have no link; those that joined tell the
// members of their settings all the same, and name one of them when they know nobody better.

#ifndef RAFT_KEEPER_ACTOR_H
#define RAFT_KEEPER_ACTOR_H

#include "actors/actor.h"
#include "raft/node/raft_node.h"

typedef struct raft_keeper raft_keeper_t;

// Create the actor on the host whose fibers the node's vfs may suspend. options outlive it.
raft_keeper_t *raft_keeper_new (actor_host_t *host, raft_node_t *node,
                                const raft_node_options_t *options);

// Name the actor that takes the answers, and the one that reaches other nodes (NULL: there are
// none), before the host starts.
void raft_keeper_connect (raft_keeper_t *self, actor_t *net, actor_t *peers);

// Name the actor that answers the operations on the cluster (raft_calls.h), before the host starts.
void raft_keeper_connect_calls (raft_keeper_t *self, actor_t *calls);

// Open the hidden groups that the node has, before the host starts.
void raft_keeper_open_hidden (raft_keeper_t *self);

// What the program around the node asks, as a client would.
typedef struct {
    uint32_t operation;      // protocol_operation_t, of the node
    uint32_t group_id;       //
    const dt_buffer_t *body; // borrowed; NULL: nil
    int rc;                  // the answer: 0, or a DT_ERR_*
    char text[256];          // what was wrong
} raft_keeper_question_t;

// Ask, and wait for the answer. From a thread that is no host's, while the hosts run.
void raft_keeper_ask (raft_keeper_t *self, raft_keeper_question_t *question);

// There are newer rules of who may do what: the node's groups and the other nodes hear of them. Any
// thread.
void raft_keeper_renew_rules (raft_keeper_t *self);

// See raft_node_doubts. Only on the keeper's host.
bool raft_keeper_doubts (const raft_keeper_t *self, uint32_t node_id, uint64_t directory_id);

// Free it after the host was joined. Accepts NULL.
void raft_keeper_destroy (raft_keeper_t **self_p);

actor_t *raft_keeper_actor (raft_keeper_t *self);

#endif // RAFT_KEEPER_ACTOR_H
