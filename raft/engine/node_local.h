// node_local - the link between a node and the threads of its application, behind dt_replica.h.
//
// Threads queue requests here. Fibers of the node's cluster actor carry them out as node calls
// (node_local_send.c). The reply wakes the thread, or goes to a thread that runs all callbacks, so that
// the application can never block the node. The server and each handle hold a reference.

#ifndef NODE_LOCAL_H
#define NODE_LOCAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "raft/engine/dt_replica.h"
#include "raft/engine/node.h"
#include "raft/engine/node_local_limits.h"

#define NODE_LOCAL_MS(n) (INT64_C (1000000) * (n))

typedef struct node_local node_local_t;
typedef struct node_request node_request_t;

struct node_request {
    node_request_t *next;     // In a queue or a batch.
    node_local_t *local;      // Borrowed.
    raft_call_t call;         // Its body is set when it is queued. Node 0 becomes this one.
    dt_buffer_t body;         // Owned.
    raft_call_reply_t reply;  // Owned. Its code is also the result if no node has answered.
    dt_replica_done_fn *done; // NULL if a thread waits instead.
    void *argument;           // Of `done`.
    bool is_done_quick;       // A fiber may call it.
    uint32_t late_pings;      // Those of its pings that have timed out.
    pthread_cond_t *waiter;   // The thread's. NULL once it has been woken or has given up.
};

typedef struct {
    node_request_t *first, *last; // `last` is valid only if there is a first.
} node_request_queue_t;

struct dt_replica {
    node_local_t *local;               // A reference.
    uint32_t group_id;                 // The fields below are guarded by the lock.
    dt_replica_t *next;                // Among the listeners.
    dt_replica_leadership_fn *changed; // NULL unless it is one.
    void *argument;                    // Of `changed`.
    uint64_t term;                     // In which this node leads the group, or 0.
    uint64_t told_term;                // What `changed` got last; UINT64_MAX at first.
};

struct node_local {
    dt_env_t env;                // Only for its clocks.
    int64_t start_ms;            // On the wall clock.
    unsigned generation;         // Of the process that runs the node (node_fork.h).
    atomic_uint references;      // The last one frees it.
    atomic_bool is_stopping;     // Set under both locks. Then only fibers may use the next two.
    node_t *node;                // Borrowed.
    const node_config_t *config; // Borrowed.
    pthread_mutex_t node_lock;   // Delays the stop while a thread reads the node's figures.
    node_route_t *routes;        // Of the writes that go to other nodes. Only fibers use it.
    uint32_t paused;             // Requests between two attempts. Only fibers use it.

    pthread_mutex_t lock;          // Guards the rest. It is never held during a callback.
    struct node_rpc_peer *called;  // The nodes that dt_rpc_call has called.
    node_request_queue_t unsent;   // For the fibers.
    node_request_queue_t answered; // For the callback thread.
    node_load_t in_flight;         // From the queueing until the reply is passed on.
    dt_buffer_t leaderships;       // The present term of each group that this node has led.
    dt_replica_t *listeners;       // The handles that have a leadership callback.
    bool has_news;                 // One of them may have to be told something.
    const dt_replica_t *telling;   // The one whose callback runs.
    pthread_cond_t told;           // That callback has returned.
    pthread_cond_t work;           // Wakes the callback thread.
    pthread_t thread;              // Runs the callbacks.
    bool has_thread;               // It starts with the first callback.
    bool has_stopped;              // The node is gone, so the thread ends when it has no work.
};

// Create it before the node starts, and have the configuration report leaderships to it. The caller
// sets `node`.
node_local_t *node_local_new (node_config_t *config);

// True in a forked child, which has none of the threads. Its locks may be held for ever.
bool node_local_is_inherited (const node_local_t *self);

// True also once exit has halted the node's threads.
bool node_local_is_gone (const node_local_t *self);

// Before node_stop: refuse new requests. DT_ERR_USAGE if the stop would wait for its own caller.
int node_local_stop_begin (node_local_t *self);

// After node_stop: wait for the last callbacks. False if they have not returned in time.
bool node_local_stop_end (node_local_t *self, uint32_t timeout_ms);

// Give up a reference, and null the pointer. Accepts NULL.
void node_local_release (node_local_t **self_p);

// That of a server. Defined in dt_server.c.
node_local_t *node_local_of (dt_server_t *server);

// The node of a server, or NULL if it does not run. Accepts NULL. Defined in dt_server.c.
node_t *node_of (dt_server_t *server);

// The deadline for a timeout of dt_replica.h that begins now.
int64_t node_local_deadline_ns (const node_local_t *self, uint32_t timeout_ms);

// Start a request. These take the body. The first then behaves like dt_replica_submit. The second waits,
// overwrites *reply, whose body the caller frees, and returns its code.
int node_local_submit (node_local_t *self, const raft_call_t *call, dt_buffer_t *body,
                       dt_replica_done_fn *done, void *argument, bool is_done_quick);
int node_local_ask (node_local_t *self, const raft_call_t *call, dt_buffer_t *body,
                    raft_call_reply_t *reply);

// Take a list of requests whose replies are set, and pass the replies on.
void node_local_finish (node_local_t *self, node_request_t *requests);

// Whether a call changes its group. Defined in node_local_send.c.
bool node_local_writes (const raft_call_t *call);

// Carry out a list of requests, on the thread of the cluster actor. Defined in node_local_send.c.
void node_local_send (node_request_t *requests);

// The code for a call that may have been sent, and whose reply will not come because of `rc`.
int node_local_unanswered (const raft_call_t *call, int rc);

// Convert the reply to a command or query, and return the error. `to` takes over the body's memory.
// Defined in dt_replica.c.
int node_local_convert (raft_call_reply_t *from, dt_replica_reply_t *to);

// Make a linearizable read of the call's group at its node. Defined in dt_replica.c.
int node_local_catch_up (node_local_t *self, raft_call_t call);

// Copy the reason for an error to the application's buffer, which may be NULL. Without `text`, that is
// the error's own. Returns rc. Defined in dt_replica.c.
int node_local_explain (int rc, const char *text, char *error, size_t error_bytes);

// Ask a group's voters for the term with which a replica may return that has lost its vote
// (log_return.h). 0 if there is none. Defined in dt_replica_members.c.
uint64_t node_local_return_term (node_local_t *self, uint32_t group_id,
                                 const raft_node_list_t *voters);

#endif // NODE_LOCAL_H
