// dt_replica - use a raft group from inside the process that runs one of its nodes.
//
//     dt_replica_t *counter;
//     dt_replica_open (&counter, node, 1);
//     dt_replica_request_t add = {.kind = DT_REPLICA_COMMAND, .payload = "x", .bytes = 1};
//     dt_replica_reply_t reply;
//     if (dt_replica_call (counter, &add, &reply) == 0) ... reply.result, reply.data ...
//     free (reply.data);
//     dt_replica_close (&counter);
//
// Requests work at any voter or observer. The node passes commands to the leader, and waits for an
// election if there is no leader. Access rules treat the process as the node's administrator.
//
// Threads may share a handle. It stays valid during and after dt_server_stop, when calls return
// DT_SERVER_STOPPING. The calls that wait return DT_SERVER_USAGE in a state machine's function or in
// a fiber, where they would block the node. Every timeout_ms of 0 means five seconds.
//
// The callbacks of this header run one at a time, on a thread that the node keeps for them. They may
// block, which delays only later callbacks. They may call anything but dt_server_stop, which returns
// DT_SERVER_USAGE there. All have returned once dt_server_stop has succeeded.

#ifndef DT_REPLICA_H
#define DT_REPLICA_H

#include "dt_server.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dt_replica dt_replica_t;

// A command enters the log at most once. If its call returns 0, it is committed and the leader has
// applied it. After DT_REPLICA_OUTCOME_UNKNOWN it may have been applied, or may be applied later.
// After ANY other error it was not applied and never will be, so it is safe to send again.
//
// Besides the errors below, calls return these errors from dt_server.h:
//   DT_SERVER_TIMEOUT        There was no leader in time, or a read was not answered in time.
//   DT_SERVER_STOPPING       The node is stopping, or the group has stopped on this node.
//   DT_SERVER_UNKNOWN_GROUP  The node does not have the group, or is no longer a member of it.
//   DT_SERVER_INVALID        The machine's `check` refused the request, or the group keeps a tree.
//   DT_SERVER_USAGE          An argument is wrong, or the caller must not wait.
enum {
    DT_REPLICA_BUSY = -70,            // Too much is in flight. Try again after a reply.
    DT_REPLICA_NO_SPACE = -72,        // The disk is full.
    DT_REPLICA_TOO_BIG = -75,         // The payload exceeds the limit below, or segment-size.
    DT_REPLICA_OUTCOME_UNKNOWN = -77, // Time ran out, or a node or disk stopped, after it was sent.
    DT_REPLICA_READ_ONLY = -85,       // The group has the setting read-only.
    DT_REPLICA_NO_MEMORY = -86,       // The node has reached memory-max.
};

#define DT_REPLICA_PAYLOAD_BYTES_MAX (4 * 1024 * 1024)

// The most commands in flight at one node. It also accepts 768 reads, and 16 MiB of payload in
// total. Beyond these limits, it accepts requests only for groups with few in flight, so that a
// group without a leader does not block the others.
#define DT_REPLICA_IN_FLIGHT_MAX 1024

typedef enum {
    DT_REPLICA_COMMAND, // Propose it to the log, for `apply` on every node.
    DT_REPLICA_READ,    // For `query` here. It sees every command that succeeded before it began.
    DT_REPLICA_READ_STALE, // For `query` here, without asking another node. It may miss commands.
} dt_replica_kind_t;

typedef struct {
    dt_replica_kind_t kind;
    uint16_t operation;  // Any number. The machine gets it with the payload.
    const void *payload; // Copied before the call returns.
    size_t bytes;
    uint32_t timeout_ms;
    // For dt_replica_submit: `done` never blocks, so the node may call it on its own thread, beside
    // other callbacks. That saves waking a thread. Calls that wait return DT_SERVER_USAGE there.
    bool is_done_quick;
} dt_replica_request_t;

typedef struct {
    int result;     // What `apply` or `query` returned.
    uint64_t index; // Of the command, or of the last entry that the read saw.
    char *data;   // What the machine appended, or after an error the reason in English. Never NULL.
    size_t bytes; // Of data. A zero byte follows, which is not counted.
} dt_replica_reply_t;

// Get a handle for a group, even one that the node does not host yet. Call it before dt_server_stop.
DT_PUBLIC int dt_replica_open (dt_replica_t **replica_p, dt_server_t *node, uint32_t group);

// Free a handle that no other thread uses, and null the pointer. Accepts NULL. Submitted requests
// continue. Outside callbacks and fibers, it waits for the handle's leadership callback to return.
DT_PUBLIC void dt_replica_close (dt_replica_t **replica_p);

// Send a request and wait for its reply. A read that `query` answers with DT_MACHINE_LATER waits
// until its timeout. `reply` may be NULL. Otherwise it is always set, and you must free (reply->data).
DT_PUBLIC int dt_replica_call (dt_replica_t *replica, const dt_replica_request_t *request,
                               dt_replica_reply_t *reply);

// `error` is what dt_replica_call would return. The reply is borrowed until the function returns.
typedef void (dt_replica_done_fn) (void *argument, int error, const dt_replica_reply_t *reply);

// Send a request without waiting. If this returns 0, `done` is called exactly once, and otherwise
// never. The request is in flight until `done` begins. At a leader, commands are applied in the order
// of submission. They may overtake each other at other members, and while the leader or the access
// rules change. Once exit has halted the node, requests in flight get no `done`.
DT_PUBLIC int dt_replica_submit (dt_replica_t *replica, const dt_replica_request_t *request,
                                 dt_replica_done_fn *done, void *argument);

// Wait until this node has applied everything that was committed before the call. That needs a
// leader. dt_server_wait_ready only waits until there is one.
DT_PUBLIC int dt_replica_catch_up (dt_replica_t *replica, uint32_t timeout_ms);

// `term` is 0 if this node does not lead. Otherwise it leads, and has applied all entries of earlier
// leaders. Each leadership in a group has a higher term than the one before.
typedef void (dt_replica_leadership_fn) (void *argument, uint64_t term);

// Register `changed`. It is called with the current state, and then each time the node gains or
// loses leadership. Stopping counts as a loss. A slow callback may miss a whole period of
// leadership, but never a loss or the latest state. Do not use this as a lock: a leader that is cut
// off learns of its loss late. Each handle can have one such callback.
DT_PUBLIC int dt_replica_on_leadership (dt_replica_t *replica, dt_replica_leadership_fn *changed,
                                        void *argument);

typedef enum {
    DT_REPLICA_VOTER,
    DT_REPLICA_OBSERVER, // Gets the log, and has no vote.
    DT_REPLICA_REMOVED,
} dt_replica_role_t;

// Add, promote, demote or remove a member, and wait until that is committed. `member` is one node as
// in the setting `members`, or only the id of a present member: "4". Start a new node with the setting
// `join`. It becomes a voter once it has caught up, and stays an observer if that takes too long
// (DT_SERVER_TIMEOUT). DT_SERVER_BAD_CHANGE: the change is invalid, or would leave no quorum. `error`
// (may be NULL) gets the reason. The call is safe to repeat after any error.
DT_PUBLIC int dt_replica_set_member (dt_replica_t *replica, const char *member,
                                     dt_replica_role_t role, uint32_t timeout_ms, char *error,
                                     size_t error_bytes);

typedef struct {
    uint32_t id;
    dt_replica_role_t role; // During a change, the old role.
    const char *peer;    // Its endpoint for other nodes. Both are empty for a node that runs alone.
    const char *service; // Its endpoint for clients.
} dt_replica_member_t;

// These two calls report what this node knows, and need no quorum. Call dt_replica_catch_up first
// to get the latest state. *leader is a node id, or 0 if none is known. The members are sorted by
// id, and one free (*members_p) releases them with their strings. DT_SERVER_TIMEOUT: they are not
// known yet.
DT_PUBLIC int dt_replica_leader (dt_replica_t *replica, uint32_t *leader);
DT_PUBLIC int dt_replica_members (dt_replica_t *replica, dt_replica_member_t **members_p,
                                  size_t *count);

// Make a voter the leader, or with 0 any voter that does not lead, and wait until it leads. Commands wait
// meanwhile. DT_SERVER_BAD_CHANGE: the node is not a voter. After DT_SERVER_TIMEOUT it may still take over.
DT_PUBLIC int dt_replica_transfer_leader (dt_replica_t *replica, uint32_t node, uint32_t timeout_ms,
                                          char *error, size_t error_bytes);

// Take a snapshot on this node, and wait until it is on disk. *index (may be NULL) gets its last entry.
// The node first catches up, for at most half of the time. If the snapshot fails, the node keeps its log
// and returns DT_REPLICA_NO_SPACE or DT_SERVER_IO. After DT_SERVER_TIMEOUT the snapshot may continue.
DT_PUBLIC int dt_replica_snapshot (dt_replica_t *replica, uint64_t *index, uint32_t timeout_ms,
                                   char *error, size_t error_bytes);

// Get the metrics of the whole node, with all its groups, in Prometheus's text format. They have the
// same names as those of dtd. On success you must free (*text_p).
DT_PUBLIC int dt_replica_metrics (dt_replica_t *replica, char **text_p);

#ifdef __cplusplus
}
#endif

#endif // DT_REPLICA_H
