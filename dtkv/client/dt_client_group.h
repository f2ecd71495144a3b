// dt_client_group - administer raft groups: who belongs to them, who leads, what they are set to,
// and on which nodes they are.
//
// Calls block the caller, as the synchronous ones of dt_client.h do, and share their codes, options
// and results: the group is that of the call's options, or else the client's; with result_p not
// NULL, *result_p is the caller's until dt_result_free, and its `message` says what was wrong and
// what to do. Nothing is sent again after silence (DT_OUTCOME_UNKNOWN), but every call may be made
// again: what is done stays done. Whoever needs callbacks has dt_client_admin_async.

#ifndef DT_CLIENT_GROUP_H
#define DT_CLIENT_GROUP_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
    DT_GROUP_NODES_MAX = 32,          // in one list
    DT_GROUP_ENDPOINT_BYTES_MAX = 95, // without the NUL
    DT_GROUP_SETTINGS_MAX = 16,
};

typedef struct {
    uint32_t count;
    uint32_t ids[DT_GROUP_NODES_MAX];
} dt_node_ids_t;

typedef struct {
    uint32_t id;                                   // from 1
    char peer[DT_GROUP_ENDPOINT_BYTES_MAX + 1];    // for other nodes, "tcp://host:port"
    char service[DT_GROUP_ENDPOINT_BYTES_MAX + 1]; // for clients; "": not known
    uint64_t directory;                            // of its data directory; 0: not known
    // What the leader alone knows, of the others:
    bool followed;      // the rest is set
    bool active;        // heard from lately
    bool repairing;     // its log was damaged: it does not count until it has all back
    char state[16];     // probe, pipeline, snapshot
    bool reads;         // it serves linearizable reads without asking the leader
    uint32_t succeeds;  // Reported by every node, not only the leader. For an observer that is
                        // catching up: the id of the node that it will replace, or its own id if it
                        // will become a voter without replacing a node. 0: it stays an observer.
    uint64_t match;     // entries it has on its disk
    uint64_t next;      // sent next
    uint64_t last;      // of its log
    uint64_t applied;   // entries in its state
    uint64_t in_flight; // bytes sent and not acknowledged
} dt_group_node_t;

// Settings a group may have of its own, by the names dtd has for them (docs/internals/PROTOCOL.md,
// config_set). sleep-after is in ms. read-lease is 0 (no), 1 (yes) or 2 (leader). read-only is 0 or
// 1. snapshot-after and history-bytes-max are in bytes. key-bytes-max, value-bytes-max, depth-max
// and batch-items-max are the group's limits. machine is accepted only by dt_client_group_add; get
// its value from dt_group_machine. transaction-work-max is in ms.
typedef struct {
    const char *name; // in results: static
    uint64_t value;
    bool given; // the group's own; false: as each node is set
} dt_group_setting_t;

// The value of the setting machine: the name of a state machine, 1 to 8 characters from ! to ~, as
// a number, the first in the lowest byte. UINT64_MAX, which every node refuses: it is no such name.
DT_PUBLIC uint64_t dt_group_machine (const char *name);

typedef struct {
    uint64_t index;                  // of the log entry that holds it
    uint64_t term;                   //
    uint32_t leader;                 // 0: not known
    bool joint;                      // a change is under way: both pairs of lists decide
    bool auto_commit;                // it will end by itself
    dt_node_ids_t voters, observers; //
    dt_node_ids_t next_voters;       // joint: those to come
    dt_node_ids_t next_observers;    //
    uint32_t members_count;          //
    dt_group_node_t members[DT_GROUP_NODES_MAX];
    uint32_t settings_count; // every setting that the answering node knows, as in effect there
    dt_group_setting_t settings[DT_GROUP_SETTINGS_MAX];
} dt_group_t;

// The intended membership of a group. Only the fields id, peer and service of each member are used,
// and also `succeeds` if DT_GROUP_SUCCEED is set.
typedef struct {
    dt_node_ids_t voters, observers;
    uint32_t members_count;
    dt_group_node_t members[DT_GROUP_NODES_MAX];
    uint32_t flags;
    uint32_t settings_count; // dt_client_group_add: what the group is set to from the first on
    dt_group_setting_t settings[DT_GROUP_SETTINGS_MAX];
    uint64_t index; // dt_client_group_change: of the dt_group_t it was made from; 0: whichever
} dt_group_plan_t;

enum {
    // dt_client_group_change:
    DT_GROUP_AUTO_COMMIT = 1, // carry it out; without it dt_client_group_commit does
    DT_GROUP_FORCE = 2,       // though new voters have not caught up, or no quorum of them lives
    // With AUTO_COMMIT: a new voter that has not caught up is an observer until it has, and a voter
    // that it replaces stays until then. The group completes the change by itself;
    // dt_client_group_abort cancels it. Only one such change can be pending at a time.
    DT_GROUP_PATIENT = 4,
    // With AUTO_COMMIT: replace an observer. List both nodes as observers, and set `succeeds` of
    // the new member to the id of the old one. The group removes the old member once the new one
    // has caught up; dt_client_group_abort cancels this.
    DT_GROUP_SUCCEED = 8,
    // dt_client_group_add:
    DT_GROUP_CHECK = 1, // do nothing; the answer says what would be in the way
};

// Of the group ------------------------------------------------------------------------------------
//
// Answered by its leader, whom the client finds. DT_CHANGE_BUSY, DT_NOT_READY: try again soon.

// Who belongs to the group and what it is set to. Any node that has it answers, the leader with
// what it knows of the others; read it with dt_result_group.
DT_PUBLIC int dt_client_group_get (dt_client_t *self, const dt_call_options_t *options,
                                   dt_result_t **result_p);
// False: it is no such result, or malformed.
DT_PUBLIC bool dt_result_group (const dt_result_t *result, dt_group_t *group);

// Give the group settings of its own, or take them back (given false), while it serves; others stay
// as they are. DT_BAD_CHANGE: there is no such setting, or it is out of its limits.
DT_PUBLIC int dt_client_group_set (dt_client_t *self, const dt_group_setting_t *settings,
                                   size_t count, const dt_call_options_t *options,
                                   dt_result_t **result_p);

// Change who belongs to the group; its settings stay (settings_count 0). New voters have to be
// observers first and must have caught up, unless you set DT_GROUP_PATIENT. Without
// DT_GROUP_AUTO_COMMIT, a change of voters stays in joint consensus until you commit or abort it.
// DT_CHANGE_BUSY is also returned if the plan has an index and the configuration has changed since
// that index. Read the configuration again, because your plan would undo the other change. Other
// errors: DT_NOT_CAUGHT_UP, DT_NO_QUORUM, DT_BAD_CHANGE.
DT_PUBLIC int dt_client_group_change (dt_client_t *self, const dt_group_plan_t *plan,
                                      const dt_call_options_t *options, dt_result_t **result_p);

// End a change that waits: go on to the new lists, or back to the old ones. joint_index: the index
// of the change (see dt_group_t), or 0 for whichever change is in progress. With 0, abort also
// cancels the pending promotion of observers to voters.
DT_PUBLIC int dt_client_group_commit (dt_client_t *self, uint64_t joint_index,
                                      const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_group_abort (dt_client_t *self, uint64_t joint_index,
                                     const dt_call_options_t *options, dt_result_t **result_p);

// Have another voter lead; node 0: whoever is fit. *leader (may be NULL): who leads now.
DT_PUBLIC int dt_client_group_transfer (dt_client_t *self, uint32_t node,
                                        const dt_call_options_t *options, uint32_t *leader,
                                        dt_result_t **result_p);

// Of one node -------------------------------------------------------------------------------------
//
// About the node whose endpoint the client's options name: open one for each node, with that
// endpoint alone. A group comes and goes node by node.

// Bring a new group to the node. All its nodes must be given the same plan; one that is not in it
// waits until the group's members add it. Ask all with DT_GROUP_CHECK first. DT_BAD_CHANGE: the
// group is there and began with another plan, or such a setting cannot be; DT_DENIED: it was
// removed from this node.
DT_PUBLIC int dt_client_group_add (dt_client_t *self, const dt_group_plan_t *plan,
                                   const dt_call_options_t *options, dt_result_t **result_p);

// Take the group from the node: new requests are refused, those it accepted answered. Its data
// stays: dt_result_place says in which directory. DT_UNKNOWN_GROUP: the node never had it.
//
// To have a snapshot of the last state there, as `dtctl group rm --snapshot` does: set read-only to
// 1, and before the first node lets the group go have each of them, by a new client without a
// session, take a snapshot (dt_client_snapshot_take) until it is of the index of that result, or a
// later one.
DT_PUBLIC int dt_client_group_remove (dt_client_t *self, const dt_call_options_t *options,
                                      dt_result_t **result_p);
DT_PUBLIC bool dt_result_place (const dt_result_t *result, dt_bytes_t *place);

// Stop the group on the node and start it again, for one that has failed.
DT_PUBLIC int dt_client_group_restart (dt_client_t *self, const dt_call_options_t *options,
                                       dt_result_t **result_p);

// A piece of the file of the group's snapshot of this index, from `offset` on. Have the node take
// one (dt_client_snapshot_take): all pieces behind each other are a backup. DT_NOT_FOUND: there is
// no snapshot with that index, or it has been deleted. DT_NO_QUORUM: the snapshot may lack writes
// that were acknowledged before it was requested; set read_mode to DT_READ_STALE to accept that.
// All pieces must come from the same node (result->node_id).
// If the group has topics, the pieces lack their messages, and result->message of each piece says so.
// Use `dtctl backup save` then, or fetch the message files too (docs/internals/PROTOCOL.md, "Snapshots").
DT_PUBLIC int dt_client_snapshot_read (dt_client_t *self, uint64_t index, uint64_t offset,
                                       const dt_call_options_t *options, dt_result_t **result_p);
// *piece: at least one byte; points into the result. *bytes: of the whole file.
DT_PUBLIC bool dt_result_piece (const dt_result_t *result, dt_bytes_t *piece, uint64_t *bytes);

// The groups the node has, ascending by id.
DT_PUBLIC int dt_client_group_list (dt_client_t *self, const dt_call_options_t *options,
                                    dt_result_t **result_p);
typedef struct {
    uint32_t group;
    dt_bytes_t state;   // "leads", "follows", "starts", "has failed", "closed", "is left over":
                        // the others go on without this node, or have removed the group
    dt_bytes_t failure; // why it has failed, or what to do; no bytes: nothing is wrong
} dt_hosted_t;
// As dt_result_list and dt_list_item_next; views point into the result.
DT_PUBLIC bool dt_result_hosted (const dt_result_t *result, dt_iterator_t *iterator);
DT_PUBLIC bool dt_hosted_next (dt_iterator_t *iterator, dt_hosted_t *hosted);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_GROUP_H
