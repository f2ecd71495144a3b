// few_nodes - three simulated nodes that a test drives by hand, as a client or through node calls.
//
// All are voters of group 1, and may host hidden groups. Failures fail the test.

#ifndef FEW_NODES_H
#define FEW_NODES_H

#include "tests/sim/sim_lan.h"

enum {
    FEW_NODES = 3,
    FEW_GUEST = 7,   // A group that may be added.
    FEW_DEAD = 1000, // The result of a request to a node whose disk has reached its crash point.
    FEW_UNANSWERED = 1001,
};

typedef struct few_nodes few_nodes_t;

typedef struct {
    few_nodes_t *world;
    const raft_call_t *due;     // The call that the node is to make to itself next, or NULL.
    uint32_t extra_group;       // The node's settings list this group too, unless it is 0.
    uint64_t memory_max;        // For its next start; 0 means no limit.
    uint64_t catch_up_rate;     // Likewise.
    uint64_t history_bytes_max; // Likewise. The history is saved with snapshots. 0 means none.
    uint64_t reserve_bytes;     // Likewise. The disk's reserve. 0 means none.
    uint64_t past_age_ms;       // Likewise. See sim_node_options_t,
    uint64_t past_bytes_max;    // also for this.
    dtkv_teams_budget_t teams;  // Likewise. Teams have pasts of their own unless its age is 0.
    uint32_t sleep_after_ms;    // Likewise. For idle groups. 0 means never.
    bool has_cluster_actor;     // Likewise. It then also counts quotas across groups, as dtd does,
                                // and the test cannot make node calls.
    bool may_reject_snapshots;  // Likewise. See sim_node_options_t.
    bool checks_files;          // Likewise.
} few_node_t;

struct few_nodes {
    sim_lan_t lan;
    raft_config_t founders;
    few_node_t nodes[FEW_NODES + 1];    // By id; the first is not used.
    uint32_t who;                       // What a client's connection proves; at first nothing (0).
    uint64_t session, seq;              // Of a client's requests; at first 0.
    uint64_t cluster_id;                // For the next starts. See sim_node_options_t.
    uint32_t database_group;            // Likewise.
    bool (*meanwhile) (uint32_t asked); // Called while a node is asked. False gives FEW_DEAD.
    uint64_t index;                     // Of the last reply to a client.
    dt_buffer_t log;                    // All lines from the level info up, each after its level.
    bool is_answered;                   // The last request has its reply.
    uint32_t code;                      // Of that reply, without a sign.
    dt_buffer_t body;                   // Of that reply.
    char text[256];                     // The error message of the last reply to a client.
};

// A request. Its body is consumed.
typedef struct {
    uint32_t node;
    uint32_t group;
    uint32_t operation;
    dt_buffer_t body;
    bool by_client; // Otherwise it is a node call.
} few_request_t;

// Start all nodes on new disks, and wait until they are ready.
void few_nodes_init (few_nodes_t *self, uint64_t seed);
void few_nodes_deinit (few_nodes_t *self);

void few_nodes_start (few_nodes_t *self, uint32_t id);
void few_nodes_crash (few_nodes_t *self, uint32_t id);
void few_nodes_kill (few_nodes_t *self, uint32_t id); // The disk's cache survives.
void few_nodes_pass (few_nodes_t *self, int64_t time_ms);

// Cut or heal all paths to and from a node.
void few_nodes_isolate (few_nodes_t *self, uint32_t id, bool is_cut);

// Send a request and wait for the reply. Returns its code, FEW_DEAD or FEW_UNANSWERED.
uint32_t few_nodes_ask (few_nodes_t *self, few_request_t request);

// The same for a node call with one or two texts as its body; `value` may be NULL.
uint32_t few_nodes_call (few_nodes_t *self, uint32_t id, uint32_t group, uint32_t operation,
                         const char *path, const char *value);

// A body for group_add or config_prepare. The lists are strings of digits, such as "12".
dt_buffer_t few_nodes_members (const char *voters, const char *observers, uint32_t flags,
                               uint64_t term);

// A body of two numbers.
dt_buffer_t few_nodes_numbers (uint64_t first, uint64_t second);

// Add a group on all nodes with all as voters, and wait until node 1 leads it.
void few_nodes_found (few_nodes_t *self, uint32_t group);

// Wait until one of the nodes leads a group, and have it hand over to node 1.
void few_nodes_lead (few_nodes_t *self, uint32_t group);

// Have node 1, which leads, change a group's members, waiting for new voters to catch up.
void few_nodes_change (few_nodes_t *self, uint32_t group, const char *voters,
                       const char *observers);

// The status of a replica, which must have recovered.
raft_status_t few_nodes_status (few_nodes_t *self, uint32_t id, uint32_t group);

// Whether the log, or the body of the last reply, contains a text.
bool few_nodes_logged (const few_nodes_t *self, const char *text);
bool few_nodes_replied (const few_nodes_t *self, const char *text);

// How many entries a directory of a node has; -1 if it does not exist.
int few_nodes_count_files (few_nodes_t *self, uint32_t id, const char *path);

// Delete a file, or a directory with its contents, as an operator would.
void few_nodes_delete (few_nodes_t *self, uint32_t id, const char *path);

#endif // FEW_NODES_H
