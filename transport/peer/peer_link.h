// peer_link - what this node keeps of one other node: its link, what waits to be sent on it, whose
// life answers there, and counters. Used by the peer actor only, on its thread.
//
// A link is closed (no group names the node: nothing is sent, but its frames are taken), or open.
// Open means that the port has sockets for it, or is asked for them again later if it refused. A
// link on which sends are refused for long is made anew, at growing, jittered intervals [ZMQ-8]:
// the socket may be one that never connects again.

#ifndef PEER_LINK_H
#define PEER_LINK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "base/dt_random.h"
#include "transport/peer/peer_book.h"
#include "transport/peer/peer_identity.h"
#include "transport/peer/peer_known.h"
#include "transport/peer/peer_message.h"
#include "transport/peer/peer_port.h"
#include "transport/peer/peer_protocol.h"
#include "transport/peer/peer_queue.h"
#include "transport/peer/peer_search.h"

// What all links of a node share.
typedef struct {
    const dt_env_t *env; // borrowed
    peer_port_t *port;   // borrowed
    uint64_t cluster_id;
    uint32_t node_id;                   // this node's
    uint64_t boot_id;                   // this process's
    size_t bytes_max;                   // of messages waiting for one node
    int64_t dead_after_ns;              //
    int64_t silent_after_ns;            // groups are told
    int64_t tick_ns;                    // between two calls of peer_link_tick
    uint64_t epochs;                    // given to links so far
    uint32_t members[PEER_MEMBERS_MAX]; // of this node's groups, as it tells others
    uint32_t members_count;             //
    curve_key_t own;                    // the newest key of this node; all zero: it has none
    bool renews;                        // some group knows this node by another one
    dt_random_t random;                 // jitter
    uint64_t directory_id;              // of this node's data directory; 0: it is not told
    peer_book_t *book;                  // Borrowed; may be NULL.
    uint64_t book_version;              // The links have seen this one. 0: the book is not open.
    int64_t begun_ns;                   // When it was opened.
    bool is_seed_known;                 // Some node has answered at the address of the seed.
} peer_links_t;

// What peer_moves.h keeps of a link.
typedef struct {
    uint64_t directory_id; // As the catalog's group or the list of the rules group has it; or 0.
    uint64_t boot_id;      // The incarnation whose offers were taken last.
    uint64_t candidate;    // The unverified incarnation that was noticed last.
    int64_t dialed_ns;     // When the link began to try its address.
    int64_t answered_ns;   // When the node was last known to be there, or dialed_ns.
    int64_t due_ns;        // When the next `addresses` part is sent.
    uint32_t listed;       // The place of the listed endpoint among the records, if is_listed.
    bool is_listed;
    bool is_found; // The link worked at the last tick.
} peer_moves_state_t;

// A series of refusals of a kind that usually settles by itself. All zero: there has been none.
typedef struct {
    int64_t last_ns;   // The time of the latest refusal.
    int64_t period_ns; // The time of the refusal that began the latest period.
    uint32_t periods;  // How many periods of dead_after_ns have had a refusal.
} peer_refusals_t;

typedef struct {
    peer_links_t *links; // borrowed
    uint32_t node_id;
    uint32_t references;                        // groups that name the node
    uint32_t memberships;                       // of them, those it is a member of
    int64_t former_until_ns;                    // it was one: its last words may be on their way
    uint64_t directory_id;                      // of its data directory; 0: no group has it
    uint32_t directory_groups;                  // groups that have recorded its data directory
    peer_known_t known;                         // its own keys, by configurations
    uint64_t who;                               // what the connection of its last frame proves
    peer_known_by_t known_by;                   // what its last frame came by; NONE: the cluster's
    int64_t keyless_until_ns;                   // it may not know yet that it is known by that
    bool may_know_our_key;                      // it has shared a group, or asked for the node key
    uint32_t members[PEER_MEMBERS_MAX];         // of its groups, as it told
    uint32_t members_count;                     //
    int64_t members_ns;                         // when it is to be told of ours
    char endpoint[PEER_ENDPOINT_BYTES_MAX + 1]; // empty: not known
    transport_route_t route;                    // by which it last told its groups; may be empty
    bool open;                                  // see above
    bool made;                                  // the port has sockets for it
    peer_identity_t identity;                   //
    peer_queue_t queue;                         //
    dt_buffer_t frames[PEER_CHANNELS];          // packed, waiting to be taken by the port
    size_t packed[PEER_CHANNELS];               // messages in them
    int64_t its_silence_ns;                     // Its own setting, by which it times its hellos.
    bool hello_due;                             //
    uint64_t answer;                            // nonce to be answered; 0: none
    uint64_t epoch;                             // of our link
    uint64_t epoch_heard;                       // highest of the accepted life
    int64_t made_ns;                            // when it was made or tried last
    int64_t sent_ns;                            // when a frame was last taken on PEER_CONTROL
    int64_t refused_ns[PEER_CHANNELS];          // sends are refused since then; 0: they are not
    int64_t remake_wait_ns;                     // refused for longer: make it anew
    int64_t heard_ns;                           // 0: never
    bool astray;                                // another node answers where our link leads
    bool reached;                               // was connected when last looked at
    bool silent;                                // the groups were told of its silence
    int64_t refusal_ns;                         // before, no further refusal is sent ...
    int64_t refuse_log_ns;                      // ... or logged
    int64_t refused_log_ns;                     // before, no refusal by the node is logged
    peer_refusals_t claimed;                    // It refused this node as claimed, or for its key.
    peer_refusals_t strange;                    // Its frames came with another key.
    uint64_t frames_sent, bytes_sent;
    uint64_t frames_received, bytes_received;
    uint64_t lost;    // messages in frames that were dropped
    uint64_t refused; // frames of it
    uint64_t stale;   // frames of it

    peer_listing_t listing; // Its entry in the last PEER_LISTED; all zero if it had none.
    uint8_t listed_key;     // Where `known` holds the listed key; PEER_KNOWN_KEYS if it does not.

    peer_search_t search; // The addresses at which the node may be.
    peer_moves_state_t moves;

    uint64_t keyed_boot_id; // The incarnation that last proved its node key; 0 if none has.
    int64_t offer_ns;       // Encryption is not offered to it again before this time.
} peer_link_t;

peer_link_t *peer_link_new (peer_links_t *links, uint32_t node_id);
void peer_link_destroy (peer_link_t **self_p);

// Open the link, or make it anew if the endpoint is another one.
void peer_link_open (peer_link_t *self, const char *endpoint, int64_t now_ns);

// Close the link and drop what waits.
void peer_link_close (peer_link_t *self);

// Take a message to be sent; owned from here on. Dropped and counted if the link is closed.
void peer_link_push (peer_link_t *self, peer_message_t *message);

// Pack what waits into frames and hand them to the port as far as it takes them.
void peer_link_flush (peer_link_t *self, int64_t now_ns);

// When to flush again although nothing new has come; INT64_MAX: no need.
int64_t peer_link_retry_ns (const peer_link_t *self, int64_t now_ns);

// Once per tick: hellos, making anew, dropping what waits for a node that is not there; flushes.
void peer_link_tick (peer_link_t *self, int64_t now_ns);

// A life of the node that is not known sends to us: if our sends are refused, the port may be
// pausing before it connects again, so make the link anew at once.
void peer_link_hurry (peer_link_t *self, int64_t now_ns);

// Whether a frame comes from the node that it names: `who` is what its connection proved, 0 the
// cluster's key. A node that is known by a key of its own must have proved that one.
// ZAP_PLAIN_NODE passes while the port allows plain connections, but not for an incarnation
// (boot_id) that has proved its node key.
bool peer_link_is_proven (peer_link_t *self, uint64_t who, uint64_t boot_id, int64_t now_ns);

// Not heard for silent_after, since its link was made if it was never heard.
bool peer_link_silent (const peer_link_t *self, int64_t now_ns);

// Heard from within dead_after.
bool peer_link_connected (const peer_link_t *self, int64_t now_ns);

// Messages that were dropped.
uint64_t peer_link_dropped (const peer_link_t *self);

#endif // PEER_LINK_H
