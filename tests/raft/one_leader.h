// one_leader - a single raft core that leads, for tests that play its peers.
//
// The core is node 1 and leads term 2. Its own disk and state machine answer at once. Time passes
// only when the test says so.

#ifndef ONE_LEADER_H
#define ONE_LEADER_H

#include "tests/raft/one_core.h"

enum {
    LEADER_TERM = 2,
    LEADER_TIMEOUT_MS = 1000,
    LEADER_HEARTBEAT_MS = 100,
    LEADER_NODES_MAX = 9,
};

// A set of nodes is a number whose decimal digits are their ids: 235 means nodes 2, 3 and 5.
typedef uint32_t leader_nodes_t;

typedef struct {
    leader_nodes_t voters;
    leader_nodes_t observers;
    uint32_t level;              // of the group; 0: the first
    raft_node_id_t successor;    // an observer that an earlier leader made a successor; 0: none
    raft_node_id_t succeeds;     // whose place it takes
    bool founding;               // no data directory is recorded yet
    bool undescribed;            // the configuration has only ids, as that of a node started alone
    raft_core_options_t options; // identity, timeout and the log on disk are filled in
} leader_setup_t;

// What the test controls, and what it has seen the core do.
typedef struct {
    int64_t now_ms;
    uint32_t levels[LEADER_NODES_MAX + 1];   // that each peer reports; DT_LEVEL at the start
    bool fast_clock[LEADER_NODES_MAX + 1];   // the peer's clock runs at twice the speed
    bool disk_hangs;                         // the leader's disk completes nothing
    uint64_t round;                          // the highest in any append
    int64_t round_ms;                        // when that round was first sent
    bool revoked[LEADER_NODES_MAX + 1];      // the last append to the peer revoked its lease
    raft_index_t sent[LEADER_NODES_MAX + 1]; // the highest entry sent to the peer
    raft_read_reply_t read_reply;            // the last one sent
    bool transfer_sent;
    bool vote_granted;
    uint32_t reads_served;
    int refusal; // the code with which the last proposal or change was refused; 0: it was not
} leader_t;

extern leader_t leader;

// Elect the core. Its first entry is on its own disk, and no peer has answered an append.
void leader_elect (leader_setup_t setup);

// The same, and then all peers acknowledge the whole log.
void leader_open (leader_setup_t setup);

raft_status_t leader_status (void);
const raft_config_t *leader_config (void);
raft_node_list_t leader_list (leader_nodes_t nodes);

void leader_step (raft_event_t event);

// A message of the leader's term from a peer, and its delivery, which consumes it.
raft_message_t *leader_message (raft_node_id_t from, raft_message_kind_t kind);
void leader_hear (raft_message_t *message);

// A peer answers an append. A round of 0 means the current one, a match of 0 the whole log.
void leader_reply (raft_node_id_t from, raft_append_reply_t reply);

// These peers acknowledge the current round and the whole log.
void leader_ack (leader_nodes_t nodes);

// Let time pass. After each heartbeat, and at the end, these peers acknowledge.
void leader_pass (int64_t ms, leader_nodes_t nodes);

// Propose one command of a level, or change the configuration. Both return `leader.refusal`.
int leader_propose (uint32_t level);
int leader_change (raft_change_t change);

// The same for a PREPARE that leads to these members.
int leader_prepare (leader_nodes_t voters, leader_nodes_t observers, raft_change_t change);

// Begin to hand leadership to a voter.
void leader_transfer (raft_node_id_t to);

#endif // ONE_LEADER_H
