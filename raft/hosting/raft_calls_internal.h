// raft_calls_internal - the state of the cluster actor, shared by raft_calls*.c and nobody else.

#ifndef RAFT_CALLS_INTERNAL_H
#define RAFT_CALLS_INTERNAL_H

#include "raft/hosting/raft_call_wire.h"
#include "raft/hosting/raft_calls_actor.h"

#define RAFT_CALLS_MS(n) (INT64_C (1000000) * (n))

enum { RAFT_CALLS_RECENT = 1024 }; // So many calls are remembered, to recognize duplicates.

// Each kind of caller has its own limits, so that neither strangers nor clients can keep the
// reconciler out.
typedef enum {
    RAFT_CALLS_OF_TRUSTED,
    RAFT_CALLS_OF_RPC, // Trusted nodes' calls to the handlers of an application.
    RAFT_CALLS_OF_STRANGERS,
    RAFT_CALLS_OF_CLIENTS,
    RAFT_CALLS_OF_COMMANDS, // The commands that trusted nodes pass on.
    RAFT_CALLS_POOLS,
} raft_calls_pool_t;

typedef struct {
    size_t count; // Calls in progress.
    size_t bytes; // The sum of their bodies.
} raft_calls_load_t;

typedef struct raft_calls_waiter raft_calls_waiter_t;
typedef struct raft_calls_job raft_calls_job_t;

struct raft_calls {
    actor_t *actor;                     // Owned by its host.
    const dt_env_t *env;                // Borrowed.
    raft_node_t *node;                  // Borrowed.
    const raft_node_options_t *options; // The node's.
    actor_t *net;                       // Carries out requests on this node.
    actor_t *peers;                     // Reaches other nodes.
    const peers_t *links;               // Of that actor.
    fiber_t *service;                   // Runs the service; NULL when that has ended.
    bool is_stopping;                   // Once this is set, nothing new begins.

    raft_calls_waiter_t *waiters; // The calls that wait for replies, each on its fiber's stack.
    uint64_t made;                // Counts all calls, so that ids differ even if entropy is poor.
    raft_calls_load_t waiting;    // Those of them that the service made.

    raft_calls_job_t *jobs;                     // Owned: the calls that are being answered.
    raft_calls_load_t served[RAFT_CALLS_POOLS]; // Those jobs, by kind of caller.
    uint64_t recent[RAFT_CALLS_RECENT];         // A ring of the ids of trusted nodes' last calls.
    size_t recent_next;                         // The place in it that is overwritten next.

    atomic_uint commands;       // The waiters that are for commands.
    uint32_t announced;         // Writes that pings have announced, and that have not arrived.
    int64_t announced_until_ns; // They are not expected after this time. 0 before the first write.
    atomic_bool only_refuses;   // See raft_calls_only_refuses.
    atomic_bool is_hurried;     // See raft_calls_hurry.
    bool is_closed;             // The stop no longer waits for the outcomes of commands.

    raft_call_node_t *nodes; // Owned: the list that the service has set.
    size_t nodes_count;      // Its length.
    raft_call_epoch_t epoch; // Calls with a lower epoch are refused.

    uint64_t paced_bytes; // All that raft_calls_pace has let pass.
};

// raft_calls.c
// Carry out a request on this node for the node `by_node`. Results as for raft_calls_request.
int raft_calls_carry_out (raft_calls_t *self, uint32_t by_node, const raft_call_t *call,
                          raft_call_reply_t *reply);
// Give a message to the service of this node.
void raft_calls_hand_over (raft_calls_t *self, const raft_call_sender_t *sender,
                           const raft_call_t *call, raft_call_reply_t *reply);
bool raft_calls_awaits_command (const raft_calls_t *self, uint32_t group_id);
peer_channel_t raft_calls_channel (size_t body_bytes);
// Copy a body into a message for the peer actor, and send it. A body chooses the channel.
void raft_calls_send (raft_calls_t *self, peer_call_t *message, const void *body, size_t bytes);
// Make the reply a refusal. `code` may be a reason.
void raft_calls_refuse (raft_call_reply_t *reply, int code, const char *text);

// raft_calls_serve.c
// Begin to answer another node's call, or a client's request. Both take the message.
void raft_calls_on_call (raft_calls_t *self, peer_call_t *message);
void raft_calls_on_client (raft_calls_t *self, net_requests_t *requests);
void raft_calls_cancel_jobs (raft_calls_t *self);
bool raft_calls_has_job (const raft_calls_t *self, uint64_t call_id);
peer_call_t *raft_calls_new_reply (const peer_call_t *asked);

// raft_calls_grace.c
typedef struct {
    const raft_call_t *call;
    int64_t period_ns;     // Between two looks.
    int64_t answered_ns;   // When a probe was last answered.
    uint32_t frames;       // peers_frames_from at the last look.
    uint32_t looks;        // So far.
    uint32_t silent_looks; // In a row.
    uint64_t missed;       // The channels on which the receiver has said that it lacks the call.
} raft_calls_grace_t;

void raft_calls_grace_begin (const raft_calls_t *self, const raft_call_t *call,
                             raft_calls_grace_t *grace);
// Call this after each period. Returns whether the call with this id keeps waiting.
bool raft_calls_grace_look (raft_calls_t *self, raft_calls_grace_t *grace, uint64_t id);
// The id of a call is odd. That of its probes and their answers is one less.
void raft_calls_grace_on_answer (raft_calls_grace_t *grace, const raft_wire_reply_t *answer);
void raft_calls_grace_on_probe (raft_calls_t *self, const peer_call_t *asked,
                                const raft_wire_call_t *probe);

// raft_calls_stop.c
// Note a request that a trusted node has sent.
void raft_calls_note_request (raft_calls_t *self, const raft_call_t *call);
bool raft_calls_expects_commands (const raft_calls_t *self);
// Wait during the stop for a node's reply to a command. DT_ERR_CANCELLED: it is given up.
int raft_calls_wait_in_stop (raft_calls_t *self, uint32_t node_id, fiber_condition_t *done,
                             int64_t deadline_ns);

// raft_calls_trust.c
raft_call_sender_t raft_calls_judge (const raft_calls_t *self, const peer_call_t *message,
                                     uint64_t directory_id);
// Whether a call may run, given its sender and its epoch. If not, the reply is set to the refusal.
bool raft_calls_admit (raft_calls_t *self, const raft_call_sender_t *sender, bool is_message,
                       raft_call_epoch_t epoch, raft_call_reply_t *reply);

#endif // RAFT_CALLS_INTERNAL_H
