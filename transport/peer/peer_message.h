// peer_message - what one node's raft groups say to another node's: opaque bodies under a header
// that names group, kind and term.
//
// A peer_message_t is an actor message. A group sends it to the peer actor, which packs what has
// piled up for one node into frames, whatever group it is of; the peer actor over there takes the
// frames apart and hands each message to its group. What a body means is the business of raft/.
//
// Delivery: at most once, gaps, reordering across reconnects, any delay [ZMQ-9]. A message that
// cannot be sent (no connection, over the byte bound of the peer) is dropped and counted: raft
// sends it again if it still matters.

#ifndef PEER_MESSAGE_H
#define PEER_MESSAGE_H

#include <stdint.h>

#include "actors/actor.h"
#include "base/dt_blob.h"
#include "base/dt_buffer.h"
#include "transport/peer/peer_address.h"
#include "transport/security/curve_key.h"
#include "transport/transport_port.h"

enum {
    // Group (or snapshot actor) to peer actor, and peer actor to group.
    PEER_MESSAGE = 500, // peer_message_t
    // Group to peer actor.
    PEER_NODES, // peer_nodes_t: whom this group talks to
    // Peer actor to group.
    PEER_REACHED, // peer_reached_t: a node came, or came back in another life
    PEER_LOST,    // peer_reached_t: a node has been silent for silent_after_ms
    PEER_RENEWS,  // peer_renews_t: a node, perhaps this one, has another key of its own
    // The actor that makes node calls to the peer actor.
    PEER_LISTED, // peer_listed_t
    // Peer actor to group, repeated until the group has the addresses.
    PEER_MOVED, // peer_nodes_t: members, perhaps this node, with their new addresses
};

// The two one-way links to a peer. Bulk never delays control.
// The group under which a node speaks for itself. It names no nodes and hears of each that comes or
// goes.
#define PEER_GROUP_OF_NODE UINT32_MAX

typedef enum {
    PEER_CONTROL, // votes, heartbeats, appends, reads
    PEER_BULK,    // pieces of snapshots
} peer_channel_t;

// Of a group's kinds the one whose sender wants to lead, of the node's the one that says which groups
// the sender has. For a group that is not here it is given
// to the group of the node, which may know what became of it.
#define PEER_KIND_VOTE 1

// The append of a stranger is not heard. Its group gets it under another kind, so that it can tell
// a leader from before a revival to stop.
#define PEER_KIND_APPEND  3
#define PEER_KIND_UNHEARD 0x7f

// This bit is set in the kind of each message of a hidden group. Another node may have an ordinary
// group with the same id (protocol_catalog.h), and the two must never take each other's messages.
#define PEER_KIND_HIDDEN 0x80

enum {
    PEER_CHANNELS = 2,
    PEER_ENDPOINT_BYTES_MAX = 95,                           // without the NUL
    PEER_BODY_BYTES_MAX = 9 * 1024 * 1024,                  // of one message
    PEER_FRAME_BYTES_MAX = PEER_BODY_BYTES_MAX + 64 * 1024, // of one frame; enforced by libzmq
};

typedef struct {
    actor_message_t message; // PEER_MESSAGE
    uint32_t node_id;        // sending: to whom; receiving: from whom (verified)
    uint32_t group_id;       //
    uint64_t term;           // the sender's
    uint8_t kind;            // of raft's; see raft/core/raft_message.h
    uint8_t channel;         // peer_channel_t
    bool stranger;           // receiving: nobody here knows it as a member (peer_table_believes)
    bool is_answer;          // sending: it goes back on the connection by which that node last told
                             // its groups, so it needs no link. Of PEER_GROUP_OF_NODE; only a head
    dt_buffer_t head;        // owned: first part of the body when sending; empty when receiving.
                             // When too much waits, messages of PEER_CONTROL without a second part
                             // are dropped last: keep votes and heartbeats in the head
    dt_blob_t *blob;         // owned reference: memory of the second part; may be NULL
    const uint8_t *data;     // sending: second part of the body; receiving: the whole body; in blob
    size_t bytes;            // of data
    // Receiving: the id of the sender's data directory if none of the sender's groups has recorded
    // this node's, and in every answer; otherwise 0.
    uint64_t directory_id;
} peer_message_t;

// Create an empty message; freed with actor_message_free, or by itself.
peer_message_t *peer_message_new (void);

// Free a message that no actor holds. Accepts NULL.
void peer_message_destroy (peer_message_t **self_p);

// A node call or its reply (raft/hosting/raft_calls.h). Every message of group 0 is one of these.
// Older nodes ignore unknown parts of that group without counting or logging them.
typedef struct {
    peer_message_t base;     // With is_answer, it is sent along `route` and may have a second part.
    transport_route_t route; // The connection on which the call arrived.

    // The peer actor sets the rest when it receives one.
    bool is_early;   // The sender's incarnation or key is not verified yet: the call must not run.
    bool has_link;   // This node's link is known to lead to the sender.
    bool needs_key;  // Connections are encrypted, so a node can prove a node key.
    curve_key_t key; // The node key that the connection proved; all zero if there is none.
    uint64_t member_directory_id; // As a group here has recorded it for the sender; 0 if none has.

    // A PEER_LINK_SEED, which goes to the group of the node, has only the route, base.directory_id
    // and this: another node has, or once had, the sender's id.
    bool is_id_taken;
} peer_call_t;

// Create an empty one, which is freed like any peer_message_t.
peer_call_t *peer_call_new (uint32_t node_id, uint8_t kind);

// A node that is known apart from any group.
typedef struct {
    uint32_t node_id;
    char endpoint[PEER_ENDPOINT_BYTES_MAX + 1]; // Empty if no link is wanted.
    bool is_trusted;                            // It is believed as a member is.
    curve_key_t key; // A trusted node must prove this key, unless a group has recorded one.
    uint64_t directory_id; // The id is taken for good by the node with this directory; 0: it is not.
} peer_listing_t;

// Replaces the previous list of such nodes.
typedef struct {
    actor_message_t message; // PEER_LISTED
    size_t count;
    peer_listing_t nodes[];
} peer_listed_t;

peer_listed_t *peer_listed_new (size_t count);

// A node of a group, as the group's configuration knows it.
typedef struct {
    uint32_t node_id;
    char endpoint[PEER_ENDPOINT_BYTES_MAX + 1]; // of its peer port, "tcp://host:port"
    bool member;                                // now; others are only sent to
    curve_key_t key;                            // by which it is known; all zero: it has none yet
    uint64_t directory_id;                      // of its data directory; 0: not recorded yet
    char service[PEER_ENDPOINT_BYTES_MAX + 1];  // Its endpoint for clients; may be empty.
} peer_node_t;

// The nodes a group talks to from now on, this node excepted; replaces what the group said before.
// Links exist as long as some group names the node.
typedef struct {
    actor_message_t message; // PEER_NODES
    uint32_t group_id;
    uint32_t count;
    peer_node_t *nodes; // owned
    curve_key_t me;     // by which the group knows this node; all zero: by none
    bool tell;          // say of all of them whether they are there, not of new ones only
    bool is_hidden;        // The group holds the cluster's catalog.
    uint64_t config_index; // Of the configuration that has these addresses; 0 if none has.
    peer_address_t own;    // What that configuration has for this node.
} peer_nodes_t;

peer_nodes_t *peer_nodes_new (uint32_t group_id, uint32_t count);

// Told to every group that names the node when it is heard again after a silence, or in a new life,
// and to a group that begins to name it while it is there. boot_id differs from the one told before
// exactly if the node's process was started anew. PEER_LOST is told once, until the node is reached
// again. Both stand among the node's messages as it happened.
typedef struct {
    actor_message_t message; // PEER_REACHED, PEER_LOST
    uint32_t node_id;
    uint64_t boot_id;
    bool restarted; // REACHED: in a life that had not been heard before
} peer_reached_t;

// Told to the groups that know the node by another key, again and again until they have this one. The
// node itself has said so by a connection that proves one of those it is known by.
typedef struct {
    actor_message_t message; // PEER_RENEWS
    uint32_t node_id;
    curve_key_t key;
} peer_renews_t;

#endif // PEER_MESSAGE_H
