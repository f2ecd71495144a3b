// net_actor - the actor that owns a port for clients. A node may have several, each with a thread, a
// port and clients of its own.
//
// Reads frames, checks envelopes, sorts requests into batches by group and kind, hands the batches
// on, and sends the replies that come back. Answers by itself what needs no group: hello, ping, and
// refusals (malformed, unknown operation or group, too big, too many in flight).
//
// Bounds: in_flight_max requests accepted and not yet answered; a batch as in net_messages.h; the
// port's own limits. Overflow: the request is answered BUSY. A reply to a client that does not read
// is dropped and counted: to that client it is a lost reply.

#ifndef NET_ACTOR_H
#define NET_ACTOR_H

#include "actors/actor.h"
#include "transport/net/net_common.h"
#include "transport/net/net_guard.h"
#include "transport/net/net_messages.h"
#include "transport/net/net_shares.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/transport_port.h"

typedef struct net net_t;

enum { NETS_MAX = 16 }; // of a node

// Look at a request before it goes anywhere. 0: *kind says what it is (NET_WRITE, NET_READ,
// NET_ADMIN). Otherwise the code to refuse it with (>= 0 of the store, < 0 a DT_ERR_*), and in
// *text a static text that says what is wrong (may stay NULL). PROTOCOL_HAS_UNKNOWN counts as 0
// unless the client asked for strict checking.
typedef int (net_check_fn) (void *argument, uint32_t operation, const uint8_t *body, size_t bytes,
                            uint16_t *kind, const char **text);

// Put what holds for requests to a group in the place of what the node says. Any thread.
typedef void (net_limits_fn) (const void *argument, protocol_limits_t *limits);

// Estimate a write that has passed the check. The net actor adds the work for its bytes. Any thread.
// own_work_ms is the limit work-ms of the client's principal, or 0.
typedef net_weight_t (net_weigh_fn) (const void *argument, uint16_t operation, const uint8_t *body,
                                     size_t bytes, uint64_t own_work_ms);

typedef struct {
    uint32_t group_id;
    actor_t *actor;        // gets the group's batches
    net_check_fn *check;   // of the group
    void *check_argument;  // given to check, limits and weigh
    net_limits_fn *limits; // NULL: as the node says
    net_weigh_fn *weigh;   // If NULL, writes are weighed by their bytes alone.
    bool is_hidden;        // Only node calls reach it. It is never listed, nor the default group.
} net_group_t;

typedef struct {
    const char *name;           // of the actor
    transport_port_t *port;     // owned from here on
    uint64_t cluster_id;        // told in hello
    uint32_t node_id;           // told in hello
    const char *server_version; // told in hello; outlives the actor
    protocol_limits_t limits;   // told in hello, the default group's in their place, and
                                // in_flight_max as common has it; frame_bytes_max is enforced here
    net_common_t *common;       // borrowed: what is counted for the node, and its limits
    uint8_t number;             // of the node's net actors, from 0
    bool writes_gather;         // as if many groups wrote (net_crowd.h): for the simulator
    net_guard_t guard;          // who may do what
    net_witness_t witness;      // who is told of administrative requests
    uint32_t default_group;     // what group 0 in a request means; 0: the first one added
} net_options_t;

// Create the actor on a host.
net_t *net_new (actor_host_t *host, const net_options_t *options);

// Add a group that is not there, before the host starts or on its thread.
void net_add_group (net_t *self, const net_group_t *group);

// Who answers requests about the node's groups (PROTOCOL_KIND_NODE) and for groups that are not
// here, before the host starts. Without one they are refused with UNKNOWN_GROUP.
void net_set_keeper (net_t *self, actor_t *keeper);

// On the host's thread. First refuse the group's new requests, with STOPPING; when there are none
// in flight any more, or nobody who could answer them, forget it.
void net_close_group (net_t *self, uint32_t group_id);
size_t net_group_in_flight (const net_t *self, uint32_t group_id);
void net_remove_group (net_t *self, uint32_t group_id);

// Free what is left after the host was joined, closing the port. Accepts NULL.
void net_destroy (net_t **self_p);

actor_t *net_actor (net_t *self);

// Refuse new requests with STOPPING from now on; what was accepted is still answered. Any thread.
void net_drain (net_t *self);

// Show another pair at encrypted listeners (transport_port_t.show). On the host's thread.
void net_show (net_t *self, const curve_pair_t *pair);

// After net_drain: everything that was accepted has been answered. Any thread.
bool net_drained (const net_t *self);

typedef struct {
    uint64_t frames;       // received
    uint64_t requests;     // in them
    uint64_t refused;      // answered here with an error
    uint64_t busy;         // of these: too many in flight
    uint64_t malformed;    // of these: could not be read
    uint64_t replies_lost; // the client was gone or did not read
    uint64_t in_flight;    // requests accepted and not yet answered, now
    uint64_t denied;       // refused for lack of a permission, here or by a group
} net_counters_t;

// Add its own to the counters of others. Any thread.
void net_add_counters (const net_t *self, net_counters_t *counters);

#endif // NET_ACTOR_H
