// net_messages - what the net actor and the actors behind it say to each other.
//
// Requests arrive in frames of many and travel on in batches of many: a net_requests_t holds
// requests of one kind for one group, from any number of clients, and is itself the record of whom
// to answer. Answers travel back as net_replies_t: one frame of replies for each client.

#ifndef NET_MESSAGES_H
#define NET_MESSAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "actors/actor.h"
#include "base/dt_blob.h"
#include "transport/net/net_answered.h"
#include "transport/net/net_shares.h"
#include "transport/net/net_witness.h"
#include "transport/protocol/protocol_changed.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/transport_port.h"

enum {
    // Net to group: net_requests_t.
    NET_WRITE = 200, // to be proposed
    NET_READ,        // to be answered from the state
    NET_ADMIN,       // one request about the group itself: status, snapshot_take; or to the keeper,
                     // about the groups of the node
    // The actor that makes node calls to net: net_call_t (net_calls.h).
    NET_CALL,
    // Any actor to net: net_replies_t.
    NET_REPLIES = 250,
};

enum {
    NET_REQUESTS_MAX = 4096,              // of one batch; a batch becomes one log batch
    NET_REQUESTS_BYTES_MAX = 1024 * 1024, // bodies of one batch, unless one alone is larger
    NET_REPLY_FRAME_BYTES = 1024 * 1024,  // a frame of replies is closed once it is longer
    NET_REPLY_SHORT_BYTES = 128,          // of a body that is not worth leaving out
};

// On which terms the net actor has admitted a request. All zero: as uncounted work.
typedef struct {
    uint8_t of_class;  // net_class_t
    bool overtakes;    // It need not wait for its owner's earlier requests.
    bool may_not_wait; // It has no place in the pool `waits`.
    uint8_t unused;    // So that two can be compared as a whole.
} net_terms_t;

// A client, as some of its requests were admitted.
typedef struct {
    transport_route_t route; // where its replies go
    net_terms_t terms;       //
    uint64_t owner;          // Set if it has a principal, or if something is counted for it.
    transport_presence_t presence; // Set for NET_CLASS_WAIT.
    uint64_t who;            // what its connection proved (transport_message_t); 0: nothing
    bool delimiter;          // it sent an empty frame first and gets one back
} net_client_t;

// The owner of a client's requests, for limits and fair shares: its principal. Without access rules,
// it is the client key if the connection proved one, and otherwise the connection. Never 0.
uint64_t net_client_owner (const net_client_t *client);

// The same as if there were no access rules. The node's settings limit the rates of this one.
uint64_t net_client_key (const net_client_t *client);

// In whose turn its reads run. Those that overtake have a turn of their own.
static inline uint64_t net_client_turn (const net_client_t *client)
{
    return net_client_owner (client) + client->terms.overtakes;
}

// The work that a write is expected to cause when it is applied (net_windows.h).
typedef struct {
    uint16_t us;        // 0 if the write is not counted.
    uint8_t window;     // The class of the window that it counts in.
    bool is_open_ended : 1; // It also does work that depends on the data. Then `us` is above 0.
    bool is_charged : 1; // Its body counts towards request-bytes. Then `us` is above 0, also in a read.
} net_weight_t;

// The sum of several weights.
typedef struct {
    uint64_t us;
    uint32_t open_ended; // The number of such writes.
    uint32_t
        longest_us; // In replies: the longest time that one of these took; 0 if none was applied.
} net_load_t;

static inline void net_load_add (net_load_t *self, net_weight_t weight)
{
    self->us += weight.us;
    self->open_ended += weight.is_open_ended;
}

typedef struct {
    uint64_t id;          // chosen by the client
    uint64_t principal;   // who asks, 0: not said
    uint64_t client_id;   // what the client says, even if `principal` is proven; 1: nothing
    uint64_t session_id;  // 0: none
    uint64_t session_seq; //
    uint64_t session_ack; //
    uint64_t min_index;   // a read waits for it
    uint64_t tracked_id;  // The path that its reply reports on (protocol_changed.h); 0: none.
    const uint8_t *body;  // in the blob; one msgpack object
    uint32_t body_bytes;  //
    uint32_t client;      // position in clients
    uint32_t trace_at;    // offset in the blob
    uint16_t operation;   //
    uint8_t trace_bytes;  // 0: none
    uint8_t read_mode;    // protocol_read_mode_t
    bool want_digest;     //
    bool want_stages;     //
    bool names_sessions;  // It closes or describes a session, or is a write with sessions-here.
    bool proven;          // principal is what the connection proved, not what the client says
    net_weight_t weight;  // Its reply returns this to the net actor.
} net_request_t;

// When requests passed where behind the group, by env's clock; 0: they did not.
typedef struct {
    int64_t durable_ns; // writes: on this node's disk
    int64_t agreed_ns;  // writes: on a quorum's disks; reads: this node may answer
    uint32_t agreed_by; // the node whose word was the last that this took; 0: nobody was asked
    bool is_unwritten;  // They are abandoned writes that were still waiting for this node's disk.
    bool is_link_full;  // Entries were queued on the link to the node `agreed_by`.
    int64_t leaderless_ns; // How long they waited for a leader.
    int64_t abandoned_ns;  // When the group stopped waiting and refused them.
} net_passed_t;

typedef struct net_requests {
    actor_message_t message; // NET_WRITE, NET_READ or NET_ADMIN
    actor_t *net;            // who sent it, and is to be answered; NULL: not said
    int64_t deadline_ns;     // env's clock: the earliest of its requests
    int64_t received_ns;     // when the first was read; 0: they wait because they want to
    int64_t taken_ns;        // when the group began with them; 0: not yet
    int64_t worth_ns;        // only what takes longer is worth telling as slow
    net_passed_t passed;     // reads, on their way to the machine
    uint64_t min_index;      // the highest of its requests
    uint32_t group_id;       // it is for
    uint32_t group_life;     // of the group at the net actor
    uint32_t by_node;        // The node whose call this is (net_calls.h); 0 for clients.
    uint32_t age_ms_max;     // of a stale read; 0: no bound; one for the whole batch
    uint64_t cluster_ms;     // a read on its way to the machine: the group's time; 0: not known
    int64_t wall_shift_ms;   // With it: the group's time of day minus this node's wall clock.
    uint8_t read_mode;       // one for the whole batch
    dt_blob_t *blob;         // owned reference: bodies and traces
    net_client_t *clients;   // owned
    uint32_t clients_count;  //
    uint32_t count;          // requests
    net_request_t *items;    // owned
} net_requests_t;

// Free requests nobody will answer. Fits log_batch_t.origin_free.
void net_requests_free (void *requests);

// A request of its own out of a batch, with its own bytes: to be answered later than the others.
net_requests_t *net_requests_copy (const net_requests_t *self, uint32_t at);

// Make a batch of reads linearizable if one of them has the min-index of another group, and do not wait
// for it. The read then includes the write that it names, wherever that was made (docs/design/sharding.md).
void net_requests_replace_far_indexes (net_requests_t *self, uint64_t present);

// Take out the requests that `wanted` says, in a batch of their own; the others stay, perhaps none.
// NULL: there are none such.
typedef bool (net_wanted_fn) (void *argument, const net_request_t *request);
net_requests_t *net_requests_split (net_requests_t *self, net_wanted_fn *wanted, void *argument);

typedef struct {
    net_client_t client;
    dt_buffer_t frame; // owned: replies back to back
    uint32_t replies;  // to requests that were in flight
    uint32_t reads;    // of them, to what changes nothing: NET_READs that are not about a stream
    bool has_jobs;     // One of them has the messages of jobs that the client has taken.
} net_reply_frame_t;

// What consecutive replies give back to their owner.
typedef struct {
    net_use_t use;
    uint32_t replies;
    uint8_t window;  // As in net_weight_t.
    net_load_t load; // Of the writes among them.
} net_refund_t;

// For a client that has no room for a frame: put in the place of each long reply that it is to ask again,
// BUSY if all are to reads, else OUTCOME_UNKNOWN. False, and nothing is changed: there is no long one, or
// the frame has what answers no request, as pushes of a stream, which notices their loss by itself.
// `why` names the limit.
bool net_reply_frame_shorten (net_reply_frame_t *self, const char *why);

typedef struct {
    actor_message_t message;   // NET_REPLIES
    actor_t *net;              // who sent the requests; all are of one
    net_reply_frame_t *frames; // owned
    uint32_t count;            // frames
    uint32_t capacity;         // of frames
    uint32_t last;             // frame found last: replies to one client come in runs
    size_t bytes;              // in all frames
    uint64_t replies;          // in all frames
    uint64_t writes;           // of them, to NET_WRITEs
    net_answered_t answered;   // how long they took
    uint32_t group_id;         // whose requests are answered; all are of one
    uint32_t group_life;       // as the requests said
    dt_buffer_t refunds;       // Owned: an array of net_refund_t.
    net_witnessed_t witnessed; // administrative and denied requests among them
} net_replies_t;

// Create an empty set of replies. Sent by net_replies_send, or freed by actor_message_free.
net_replies_t *net_replies_new (void);

// Send them to whoever sent the requests; `net`: to him, if they do not say. Both NULL: to nobody.
// Nulls the pointer.
void net_replies_send (net_replies_t **self_p, actor_t *from, actor_t *net);

// Where the next reply to a client goes: its open frame. Valid until the next call.
dt_buffer_t *net_replies_frame (net_replies_t *self, const net_client_t *client);

// Add the reply to requests->items[at]: code (0 .. or a DT_ERR_*, taken without its sign), group
// index, a body of one msgpack object (bytes 0: nil), the digest if it was asked for (has_digest),
// a message (NULL: none). Traces are returned.
typedef struct {
    int code;                   // >= 0: of the store; < 0: DT_ERR_*
    uint16_t reason;            // refines the code, if there is a text; 0: none
    uint64_t index;             // group index, 0: none
    const uint8_t *body;        // NULL: nil
    size_t body_bytes;          //
    bool has_digest;            //
    uint64_t digest;            // of the state at index
    const char *text;           // NULL: none
    const net_passed_t *passed; // told to whom asked where his request's time went; NULL: nowhere
    int64_t now_ns;             // the same; env's clock
    uint32_t leader_id;         // 0: not said
    const char *leader_address; // NULL: not said
    protocol_changed_t changed; // For a request that has a tracked_id.
} net_answer_t;

void net_replies_add (net_replies_t *self, const net_requests_t *requests, uint32_t at,
                      const net_answer_t *answer);

// Note how long the open-ended write took whose reply was added last.
void net_replies_note_work (net_replies_t *self, int64_t work_ns);

// What a refusal tells besides its cause: who leads, and where the time went.
typedef struct {
    uint32_t leader_id;         // 0: not known
    const char *leader_address; // endpoint for clients; NULL: not known
    const net_passed_t *passed; // As in net_answer_t.
    int64_t now_ns;             // As in net_answer_t.
} net_hint_t;

// Add the same refusal for items[from .. to); text NULL: that of rc. The hint may be NULL. Its
// leader is told only with NOT_LEADER.
void net_replies_refuse (net_replies_t *self, const net_requests_t *requests, uint32_t from,
                         uint32_t to, int rc, const char *text, const net_hint_t *hint);

// Requests were answered, or a part of a batch that went the same way: if they took so long that
// this is worth telling, the net actor hears of it. passed NULL: they came no further than the group.
typedef struct {
    uint32_t at;    // the one to name
    uint32_t count; // of them
    int code;       // of the reply, as in net_answer_t
    const net_passed_t *passed;
} net_end_t;

static inline bool net_requests_are_slow (const net_requests_t *requests, int64_t now_ns)
{
    return requests->received_ns > 0 && now_ns - requests->received_ns > requests->worth_ns;
}

void net_replies_tell_slow (net_replies_t *self, const net_requests_t *requests,
                            const net_end_t *end, int64_t now_ns);

#endif // NET_MESSAGES_H
