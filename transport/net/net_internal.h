// net_internal - the state of a net actor, shared by net_actor.c, net_admit.c, net_answers.c, net_calls.c,
// net_groups.c, net_rpc.c and nobody else. What every request passes through is inline.

#ifndef NET_INTERNAL_H
#define NET_INTERNAL_H

#include <stdatomic.h>

#include "transport/net/net_actor.h"
#include "transport/net/net_batch.h"
#include "transport/net/net_calls.h"
#include "transport/net/net_crowd.h"
#include "transport/net/net_windows.h"

enum { NET_KINDS = 3 }; // NET_WRITE, NET_READ, NET_ADMIN

#define NET_LIFE_OF_HANDLERS UINT32_MAX // The group_life of rpc calls.

// A group, as the actor knows it.
typedef struct net_served net_served_t;

struct net_served {
    net_group_t group;
    uint32_t incarnation;           // tells it apart from earlier groups with the same id
    bool closing;                   // new requests are refused
    size_t in_flight;               // accepted and not yet answered
    size_t aside;                   // Of these, the waits, renewals and releases.
    net_writer_t writer;            // its writes that are on their way
    net_backlog_t backlog;          // The bytes of those that are charged.
    net_batch_t batches[NET_KINDS]; // by kind
    bool filling;                   // in the list of those whose batches may be sent
    net_served_t *next_filling;     //
    net_served_t *next_hidden;      // The next one in net_t.hidden.
};

// As net_counters_t.
typedef struct {
    atomic_uint_least64_t frames, requests, refused, busy, malformed, replies_lost, denied;
} net_tally_t;

struct net {
    actor_t *actor;                  // owned by its host
    actor_host_t *host;              // borrowed
    const dt_env_t *env;             // borrowed
    net_options_t options;           // port is owned
    net_served_t **groups;           // owned, ascending by id
    uint32_t *ids;                   // of each of them: what is looked through for every request
    size_t groups_count;             //
    net_served_t *filling;           // those whose batches may be sent
    uint32_t filling_count;          // of them
    net_served_t keeper;             // answers requests about the groups; actor NULL: there is none
    uint32_t incarnations;           // groups ever added
    net_crowd_t write_batching;      // across the groups that write
    net_common_t *common;            // borrowed: what is counted for the node
    size_t aside;                    // The sum of the groups' `aside`.
    size_t told_in_flight;           // there, without those
    size_t others_in_flight;         // as they have told at the begin of the round
    size_t uncharged_max;            // With so many requests in flight, short ones are charged too.
    net_replies_t *replies;          // replies to be sent in this round; NULL: none
    uint32_t told;                   // refusals of the frame that is being read
    uint32_t explained;              // The elements that were looked at to explain them.
    bool strict;                     // that frame asks for strict checking
    const client_account_t *account; // Of that frame's sender; may be NULL.
    dt_buffer_t why;                 // The text of a refusal by a limit.
    const protocol_request_t *request; // being looked at; NULL: none that could be read
    net_tally_t counters;              // written by the actor's thread only
    atomic_size_t in_flight; // accepted and not yet answered; written by the actor's thread only
    atomic_bool draining;    // new requests are refused
    bool knows_rules;        // the guard was seen to be sure, which it stays
    net_served_t *hidden;    // Owned: the list of hidden groups, which are not in `groups`.
    actor_t *calls;          // Gets the replies to node calls; NULL before the first call.
    const net_call_t *call;  // The node call that is being looked at, or NULL.
    net_windows_t windows;   // The work that each owner has in the groups' logs.
    net_served_t handlers;   // It only counts the calls of net_rpc.h.
    protocol_request_t labelled; // The last request that had a label (protocol_label.h),
    dt_buffer_t labelled_body;   // and its body.
};

static inline void net_count (atomic_uint_least64_t *counter, uint64_t more)
{
    uint64_t before = atomic_load_explicit (counter, memory_order_relaxed);
    atomic_store_explicit (counter, before + more, memory_order_relaxed);
}

static inline void net_count_in_flight (net_t *self, net_served_t *group, int64_t more)
{
    group->in_flight += (size_t) more;
    size_t before = atomic_load_explicit (&self->in_flight, memory_order_relaxed);
    atomic_store_explicit (&self->in_flight, before + (size_t) more, memory_order_relaxed);
}

// Where a group stands, or would.
static inline size_t net_group_place (const net_t *self, uint32_t group_id)
{
    size_t low = 0, high = self->groups_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (self->ids[middle] < group_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static inline net_served_t *net_find_group (const net_t *self, uint32_t group_id)
{
    group_id = group_id ? group_id : self->options.default_group;
    size_t place = net_group_place (self, group_id);
    bool found = place < self->groups_count && self->ids[place] == group_id;
    return found ? self->groups[place] : NULL;
}

// The same, but it finds hidden groups too.
net_served_t *net_find_any_group (const net_t *self, uint32_t group_id);

// Hand a batch to its group. What the group's mailbox does not take is answered BUSY.
void net_seal (net_t *self, net_served_t *group, net_batch_t *batch);

// Answer an operation of kind PROTOCOL_KIND_PORT.
void net_answer_here (net_t *self, const net_client_t *client, const protocol_request_t *request);

// Pass on or refuse an rpc request that has passed net_may.
void net_on_rpc (net_t *self, const net_client_t *client, const protocol_request_t *request);

// Begin to carry out a node call, and pass on a frame of replies to such calls.
void net_on_call (net_t *self, const net_call_t *call);
void net_return_calls (net_t *self, net_reply_frame_t *frame);

// Note how the request that is being looked at was answered, if that is worth it (net_witness.h).
void net_witness_reply (net_t *self, const net_client_t *client, const protocol_reply_t *reply);

static inline void net_reply (net_t *self, const net_client_t *client,
                              const protocol_reply_t *reply)
{
    if (!self->replies) {
        self->replies = net_replies_new ();
    }
    protocol_reply_write (net_replies_frame (self->replies, client), reply);
    net_witness_reply (self, client, reply);
}

// Answer a request with an error, or with a reason and its text. `text` NULL: the error's own.
void net_refuse (net_t *self, const net_client_t *client, uint64_t id, int code, const char *text);

// If a malformed frame was meant for the simple ZeroMQ interface, say so in its form and return true.
bool net_refuse_simple (net_t *self, const net_client_t *client,
                        const transport_message_t *message);

// Refuse what has not the form it should have; `text` says what is wrong with anything else.
void net_refuse_body (net_t *self, const net_client_t *client, const protocol_request_t *request,
                      int code, const char *text);

// Refuse what could not be read as a request where the frame stands.
void net_refuse_request (net_t *self, const net_client_t *client, const protocol_frame_t *frame,
                         uint64_t id);

// Whether the node knows the access rules well enough for a request. False: it was refused.
bool net_knows_rules (net_t *self, const net_client_t *client, const protocol_request_t *request);

// Judge the right to a request about nodes and groups, and its form. False: it was refused.
bool net_may (net_t *self, const net_client_t *client, const protocol_request_t *request);

// Free all groups, with the requests that have gathered for them.
void net_free_groups (net_t *self);

#endif // NET_INTERNAL_H
