// protocol_latency - divides the time of a request into stages that add up to the whole. Pure.
//
// Every view of a request's latency gets its stages from here: --trace, dtctl slow, the HTTP API, the
// console and the log. Each microsecond belongs to one stage. A leader replicates a write while it
// writes it to its own disk; that time counts as `disk`, and only the rest of the wait as `quorum`.

#ifndef PROTOCOL_LATENCY_H
#define PROTOCOL_LATENCY_H

#include <stdint.h>

#include "transport/protocol/protocol_slow.h"

// In the order in which a trace shows them.
typedef enum {
    PROTOCOL_STAGE_CONNECT,  // The client connected to its first node.
    PROTOCOL_STAGE_REDIRECT, // It was sent on to another node or group, and connected there.
    PROTOCOL_STAGE_LEADER,   // The client or the node waited for a leader.
    PROTOCOL_STAGE_RETRY,    // Attempts were lost or refused as busy, and the client paused.
    PROTOCOL_STAGE_NETWORK,  // The last attempt was in the network or in the client.
    PROTOCOL_STAGE_QUEUE,    // It waited in the node until its group took it.
    PROTOCOL_STAGE_DISK,     // A write waited for the node's own disk.
    PROTOCOL_STAGE_QUORUM,   // A write waited for other nodes, or a read for its confirmation.
    PROTOCOL_STAGE_APPLY,    // The state machine ran it, and the reply was made.
    PROTOCOL_STAGE_UNKNOWN,  // The last attempt, if no node reported on it.
    PROTOCOL_STAGE_COUNT,
} protocol_stage_t;

typedef struct {
    uint64_t us[PROTOCOL_STAGE_COUNT]; // The duration of each stage.
    uint32_t agreed_by;                // The node that completed the quorum; 0 if none did.
    bool is_link_full;                 // Entries were queued on the link to that node.
} protocol_latency_t;

// The stages that a node knows, in the order in which they are listed. Scripts may rely on the places
// of the first four.
enum { PROTOCOL_NODE_STAGE_COUNT = 5 };
extern const protocol_stage_t protocol_node_stages[PROTOCOL_NODE_STAGE_COUNT];

// The name of a stage in text, such as "queue", and of its field in JSON, such as "queue_us".
const char *protocol_stage_name (protocol_stage_t stage);
const char *protocol_stage_field (protocol_stage_t stage);

// The stages inside a node. They add up to stages->answered_us, whatever the other fields hold.
protocol_latency_t protocol_latency_of_node (const protocol_stages_t *stages);

// The sum of all stages.
uint64_t protocol_latency_total_us (const protocol_latency_t *self);

#endif // PROTOCOL_LATENCY_H
