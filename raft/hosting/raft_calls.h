// raft_calls - lets a service of a higher layer send requests to any node, and answer other nodes.
//
// A node that has a service runs one more actor, named "cluster". Without a peer port, the node can
// call only itself, and must not list other nodes. The actor is on the disk host of the first lane,
// so its fibers may use that lane's vfs. This module owns the actor's mailbox and main fiber. The
// service owns all other fibers, and may start more in fiber_group_of (fiber_self ()). Every
// function here must be called from one of these fibers.
//
// There are two kinds of call:
//
//     request   A request of the client protocol. The receiver carries it out as its local
//               administrator if it trusts the sender, and answers DT_ERR_DENIED otherwise.
//     message   Opaque bytes for the service of the other node. Any node that can connect may send
//               one, and the service judges the sender.
//
// A call is carried out at most once and is never repeated here. The first calls over a new link
// can be lost while the nodes connect, so give routine calls a short deadline and repeat them.
// docs/internals/PEER_PROTOCOL.md describes the format.

#ifndef RAFT_CALLS_H
#define RAFT_CALLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/peer/peer_message.h"

typedef struct raft_calls raft_calls_t;
struct raft_node;

enum {
    RAFT_CALL_BYTES_MAX = 8 * 1024 * 1024, // Largest body of a call or of a reply.
    RAFT_CALL_TEXT_BYTES = 256,            // Includes the terminating NUL.
    RAFT_CALL_ENTRIES_MAX = 2048,          // See raft_calls_propose.
    RAFT_CALLS_PENDING_MAX = 1024,         // Most calls of this node that wait for a reply.
    RAFT_CALLS_LINKS_MAX = 128,            // Most links that raft_calls_set_nodes opens.
};

// Orders the callers that must not overlap: by generation, then by term. All zero means none.
typedef struct {
    uint64_t generation;
    uint64_t term;
} raft_call_epoch_t;

typedef struct {
    uint32_t node_id;        // The receiver. It may be this node.
    uint32_t group_id;       // A request may name a hidden group. A message passes this through.
    uint32_t operation;      // A protocol_operation_t, or the service's number of a message; not 0.
    uint32_t read_mode;      // A protocol_read_mode_t. It applies to requests only.
    const void *body;        // Borrowed. In a request, one msgpack array, or no bytes for nil.
    size_t bytes;            // The length of the body.
    raft_call_epoch_t epoch; // The receiver refuses the call if it has seen a higher one.
    int64_t deadline_ns;     // On the clock of fiber_now_ns.
    bool only_reads;         // The entries of raft_calls_propose are linearizable reads instead.
    // The call may take this much longer if it is only slow. It ends sooner once it is known to be lost, or
    // its receiver has been silent for as long as the deadline allowed. The receiver's deadline includes it.
    int64_t grace_ns;
    bool has_own_limit; // The caller bounds such calls, so they do not count as waiting here.
} raft_call_t;

// Start with all zero. A reply can be used for several calls. Free `body` with dt_buffer_deinit.
typedef struct {
    int code;           // 0, a result code of the store (above 0), or a DT_ERR_* (below 0).
    uint16_t reason;    // Refines the code (base/dt_code_table.h); 0 if there is none.
    uint64_t index;     // The group's index; 0 if there is none.
    uint32_t leader_id; // With DT_ERR_NOT_LEADER or DT_ERR_UNKNOWN_GROUP, whom to ask; or 0.
    bool is_deposed;    // The call's epoch was too low. The code is then DT_ERR_DENIED.
    char text[RAFT_CALL_TEXT_BYTES]; // The message of a refusal; may be empty.
    dt_buffer_t body;                // Owned. It is empty if the reply to a request was nil.
} raft_call_reply_t;

// Set a reply's code and reason from a code, with or without its sign, or from a reason.
void raft_call_set_code (raft_call_reply_t *reply, int code);

// What is known about the node that sent a message.
typedef struct {
    uint32_t node_id;
    uint64_t directory_id; // Of its data directory, as it says itself.
    curve_key_t key;       // The node key that its connection proved. All zero if connections are
                           // plain, or if it proved only the cluster key. A node can prove its key
                           // only where a group or a trusted raft_call_node_t has recorded it.
    bool is_member;  // A group on this node lists it, with this directory and (if encrypted) key.
    bool is_trusted; // Its requests would be carried out. This node always trusts itself.
} raft_call_sender_t;

// A message of another node, or a request of a client. Valid until the handler returns.
typedef struct {
    raft_call_sender_t sender; // Set for a message; all zero for a client's request.
    const char *asked_by;      // For a client's request, the name of its principal. Never NULL.
    uint32_t group_id;
    uint32_t operation;
    const uint8_t *body; // A client's body has the form that the table of operations gives.
    size_t bytes;
    raft_call_epoch_t epoch;
    int64_t deadline_ns; // Nobody waits for the reply after this time.
} raft_call_asked_t;

// Fills in `reply`, which starts as all zero. A client must get one msgpack object, or no bytes.
typedef void (raft_call_handler_fn) (void *argument, const raft_call_asked_t *asked,
                                     raft_call_reply_t *reply);

// When the node begins to stop, the fibers of `run` and of the handlers are cancelled, and all
// calls fail with DT_ERR_CANCELLED. The node waits for every fiber of the actor to end before it
// stops its groups, so `run` must end the fibers that it has started. A PROTOCOL_COMMAND that is under
// way still gets its reply (raft_calls_stop.c).
typedef struct {
    void *argument; // Passed to all of the functions. It must outlive the node.

    // The service's main fiber. It starts before any handler does. NULL: there is no such actor.
    void (*run) (void *argument, raft_calls_t *calls);

    // Each message, and each client request of PROTOCOL_CLUSTER_TABLE, gets a fiber of its
    // own, so these may suspend. A message to this node itself runs in the fiber of its sender.
    raft_call_handler_fn *on_message;
    raft_call_handler_fn *on_client;

    // Takes the place of on_client on a node without the actor. It runs in the keeper's fiber and
    // must not suspend. If it is NULL, such a node answers DT_ERR_UNKNOWN_OPERATION.
    raft_call_handler_fn *on_client_alone;

    // A node of 0.3.0 that has moved cannot prove its incarnation, because it offers no address.
    // A message with this operation is heard from a trusted node all the same. 0: none is.
    uint32_t greeting_operation;

    // A trusted node has made a request, whose reply will go over this node's link to it. Closing that
    // link would lose the reply. It must not suspend. May be NULL.
    void (*on_request) (void *argument, uint32_t node_id);
} raft_calls_service_t;

// Send a request or a message, and suspend until its reply has come. Returns 0 if *reply is set,
// whatever its code is. Watch operations cannot be sent. A request to this node itself may have an
// operation from PROTOCOL_ROWS on, which is proposed to the group's log without being checked.
// DT_ERR_TIMEOUT, DT_ERR_CANCELLED, DT_ERR_INTERRUPTED: the call may still be carried out. A call
// to a node to which there is no link times out too.
// DT_ERR_BUSY: too many calls or bytes are waiting. DT_ERR_TOO_BIG. Nothing was sent in these cases.
int raft_calls_request (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply);
int raft_calls_message (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply);

// Propose several entries of the node's own in one batch. `call` is a request to this node, and its body a
// run of from 1 to RAFT_CALL_ENTRIES_MAX msgpack arrays. The reply's body is then a run of replies of the client
// protocol, in any order. Each has the position of its entry as its id. Results as above.
// The operation may also be PROTOCOL_COMMAND. After an error, the body has the replies that had come.
int raft_calls_propose (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply);

typedef enum {
    RAFT_CALL_TRUST_IF_MEMBER, // Like a node that is not listed: see raft_call_sender_t.is_member.
    RAFT_CALL_TRUST_ALWAYS,    // Also if it shows `directory_id` and, if encrypted, proves its key.
    RAFT_CALL_TRUST_NEVER,     // Not even if a group on this node still lists it.
} raft_call_trust_t;

typedef struct {
    uint32_t node_id;
    char endpoint[PEER_ENDPOINT_BYTES_MAX + 1]; // Empty if this node does not need to call it.
    uint64_t directory_id;                      // 0 never matches.
    curve_key_t key;                            // It counts only with RAFT_CALL_TRUST_ALWAYS.
    raft_call_trust_t trust;
} raft_call_node_t;

// Replace the list of further nodes. The list is copied, and an entry for this node is ignored.
// Links that groups or the setting `members` have opened can be used without being listed, and a
// reply needs no link. Where a group here has a key for a node, that one is used.
// A node that renews its key keeps proving the old one until the new one is listed.
void raft_calls_set_nodes (raft_calls_t *self, const raft_call_node_t *nodes, size_t count);

// The highest epoch that a trusted node, this one included, has sent. It is kept in memory only.
// Set it after a start, or to a lower value when the callers' numbering starts again.
raft_call_epoch_t raft_calls_epoch (const raft_calls_t *self);
void raft_calls_set_epoch (raft_calls_t *self, raft_call_epoch_t epoch);

// This node's id, its directory, and its newest node key.
raft_call_sender_t raft_calls_identity (const raft_calls_t *self);

// The node that the actor belongs to.
struct raft_node *raft_calls_node (const raft_calls_t *self);

#endif // RAFT_CALLS_H
