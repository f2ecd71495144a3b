// raft_calls_actor - how a node creates and stops the actor behind raft_calls.h.

#ifndef RAFT_CALLS_ACTOR_H
#define RAFT_CALLS_ACTOR_H

#include "raft/hosting/raft_calls.h"
#include "raft/node/raft_node.h"
#include "transport/peer/peer_actor.h"

// Create the actor before the hosts start. `options` must outlive it, and name a service.
raft_calls_t *raft_calls_new (raft_node_t *node, const raft_node_options_t *options, actor_t *net,
                              peers_t *peers);

// Cancel the service, and answer DT_ERR_STOPPING from now on. The actor itself keeps running until
// its group is asked to stop, because clients' requests may still be on their way to it. Any thread.
void raft_calls_stop_begin (raft_calls_t *self);

// Whether the stop should still wait for the outcomes of commands. Any thread.
bool raft_calls_has_commands (const raft_calls_t *self);

// Whether the actor has ended its work, and only stays to refuse late commands. Any thread.
bool raft_calls_only_refuses (const raft_calls_t *self);

// The stop runs out of time, so wait for no command any more. Any thread.
void raft_calls_hurry (raft_calls_t *self);

// A group that closes may take the last link to a node along. Wait a short while for the commands and
// replies that are on their way. Call the first before the group stops and the second after that, in a
// fiber on the actor's host.
void raft_calls_drain_group (const raft_calls_t *self, uint32_t group_id);
void raft_calls_drain_replies (const raft_calls_t *self);

// Free it after the host was joined. Accepts NULL.
void raft_calls_destroy (raft_calls_t **self_p);

actor_t *raft_calls_actor (raft_calls_t *self);

// Run a handler of the service for a client's request, and send the reply. From a fiber of `actor`.
// Without a handler, the reply is DT_ERR_UNKNOWN_OPERATION.
void raft_calls_answer_client (actor_t *actor, const raft_node_options_t *options,
                               raft_call_handler_fn *handler, const net_requests_t *requests);

#endif // RAFT_CALLS_ACTOR_H
