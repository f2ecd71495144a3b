// admin_node - what a node says of itself and of a group, and whether all is well there. Pure.

#ifndef ADMIN_NODE_H
#define ADMIN_NODE_H

#include "dtkv/client/dt_client.h"

// The state of a replica, which group_list gives as a text.
typedef enum {
    ADMIN_HOSTED_OTHER, // This version does not know the text.
    ADMIN_HOSTED_FAILED,
    ADMIN_HOSTED_STARTS,
    ADMIN_HOSTED_LEADS,
    ADMIN_HOSTED_FOLLOWS,
    ADMIN_HOSTED_LEFT_OVER, // The group continues without this node, or was removed.
    ADMIN_HOSTED_CLOSED,    // It is being added, removed or restarted.
    ADMIN_HOSTED_REMOVED,
} admin_hosted_t;

admin_hosted_t admin_node_hosted (dt_bytes_t state);

// Whether a text in a reply is exactly this one.
bool admin_says (dt_bytes_t text, const char *expected);

// Copy such a text, or as much of it as fits.
void admin_take_text (char *place, size_t room, dt_bytes_t text);

// What a node's state was after an entry. Equal entries, equal digests.
typedef struct {
    uint64_t index; // 0: it does not say
    uint64_t digest;
} admin_state_t;

// Whether a node differs from at least as many as it agrees with, itself among these. Nodes that
// tell of another entry say nothing about it.
bool admin_states_differ (const admin_state_t *states, size_t count, size_t node);

// A zeroed one has not answered.
typedef struct {
    const char *why; // Borrowed. Why it does not answer; NULL or empty if that is not known.
    char role[16];
    char disk[64];
    char sickness[24]; // See raft_group_sickness. Empty if there is none.
    uint64_t term;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t index_offset; // Add it to these positions in the log before showing them.
    uint64_t digest;
    uint64_t bytes; // Of the group's state.
    uint64_t memory_bytes;
    uint64_t snapshot_index;
    uint64_t snapshot_bytes;
    uint64_t leader;
    uint64_t level;       // the feature level of the group at this node
    uint64_t level_known; // The level that all members support; 0 unless the node leads.
    bool answers;
    bool is_tree;
    bool ready; // linearizable requests are answered there
    bool disk_full;
    bool repairing;
    bool is_behind;          // It is a voter that is far behind, as it or its leader says.
    char voters_behind[200]; // The ids of those that a leader knows, as a text.
    bool superseded;         // The group was revived without this replica.
    bool insecure;           // whoever reaches it may do everything
    bool started_plain;     // It was started with allow-plain, so `insecure` is about that setting.
    bool diverged;          // it knows that its state is wrong, and waits for another
    bool rules_stale;       // No other node confirms its access rules.
    bool snapshot_rejected; // This group is one of `alarm_groups`.
    bool is_taking_snapshot;
    bool differs;             // `compared` is not what the others had.
    uint64_t plain_peers;     // Open unencrypted connections from other nodes.
    uint64_t damaged_files;   // Message files that need repair.
    uint64_t snapshot_alarms; // The node's groups whose last snapshot was rejected.
    char alarm_groups[200];   // Their ids, as a text.
    uint64_t clock_jump_ms;   // The size of a recent jump of the node's wall clock, or 0.
    uint64_t
        clock_ahead_node;     // Not 0: it is no jump, but this other node's clock was so far ahead.
    uint64_t low_disk_node;   // The member for whose disk publishes are refused, or 0.
    uint64_t id;              // Of the node.
    uint64_t origin_conflict; // The node that it refuses because their logs differ, or 0.
    uint64_t holds_in_doubt;  // Transactions across groups whose home does not answer.
    uint64_t broken_promises; // Parts of committed ones that have failed.
    char setting_alarms[96];  // The names of the settings that it cannot follow.
    char zmq_api[80];         // Where its simple ZeroMQ interface listens, or empty.
    admin_state_t compared;   // what its state was lately
} admin_node_t;

// Take what `status` answered.
void admin_node_read (admin_node_t *self, const dt_result_t *result);

// Whether this node leads, and says that the voter with this id is far behind.
bool admin_node_finds_behind (const admin_node_t *self, uint64_t id);

// Compare what the nodes of a group say of their states: sets `differs` and `is_behind`.
void admin_nodes_compare (admin_node_t *nodes, uint32_t count);

// "ok", or what is not: "does not answer", "disk full", "state differs", "repairing", "begins" ...
const char *admin_node_health (const admin_node_t *self);

// The health, or in place of "ok" a problem with which the node still counts towards the quorum:
// "stale rules", "snapshot rejected", "damaged messages", "publishes refused", "clock jumped",
// "clocks differ", "setting alarm", or its sickness.
const char *admin_node_condition (const admin_node_t *self);

#endif // ADMIN_NODE_H
