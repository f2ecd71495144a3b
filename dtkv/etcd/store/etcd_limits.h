// etcd_limits - gives the gateway's group the limits that programs written for etcd rely on.
//
// These are `value-bytes-max`, `batch-items-max` and `history-bytes-max`. A limit is raised only if nobody
// has chosen one, for the group or for one of the gateway's nodes. A flag that differs from its default
// also overrides the group's limit, which an earlier flag may have set. The log says what was raised, and
// what could not be.
//
// Each round reads the group's settings, does one of the following, and is followed by the next round:
//
//     raise a limit on requests  ->  ask each node about its memory  ->  raise history-bytes-max  ->  settled
//
// A node that has just started may have old settings. So a round begins with a linearizable read, and
// trusts only a node that has applied that read's index. After the gateway has connected to a node again,
// the rounds begin anew, because the cluster may be a new one.

#ifndef ETCD_LIMITS_H
#define ETCD_LIMITS_H

#include "dtkv/etcd/store/etcd_store.h"
#include "transport/tcp/tcp_loop.h"

// What the nodes have said about the history.
typedef struct {
    const char *next;    // The endpoints that are still to be asked; NULL before the first one.
    etcd_store_t *store; // Owned: the connection to the node that is being asked, or NULL.
    uint32_t answers;    // How many nodes have answered.
    uint64_t memory_max; // The lowest memory-max among them; 0 if none has told one.
    uint32_t chooser;    // A node whose operator has set a limit for the history; 0 if none.
    bool is_denied;      // The gateway's key may not read a node's settings.
    bool is_done;        // All nodes have been asked.
} etcd_limits_survey_t;

typedef struct {
    etcd_store_t *store;          // Borrowed. NULL once this is stopped.
    etcd_store_options_t options; // Those of the store; their strings are borrowed.
    uint64_t value_bytes;         // The value-bytes-max that the gateway's requests need,
    uint64_t items;               // and the batch-items-max.
    char advice[80];              // Those of the two that are too low, for `dtctl group set`.
    tcp_timer_t timer;            // Runs whenever no request is under way.
    int64_t retry_ms;             // The delay after the next failure.
    uint64_t read_index;          // Of this round's linearizable read.
    uint32_t group;               // The id of the gateway's group.
    uint64_t history_bytes;       // What one node would allow the history; 0 if it needs no more.
    const char *name;             // The setting that this round raises,
    uint64_t value;               // and its new value.
    uint64_t replaced;            // The value that was set for the group before; 0 if none was.
    bool has_bytes_flag;          // --max-request-bytes differs from its default,
    bool has_operations_flag;     // and so does --max-txn-ops.
    etcd_limits_survey_t survey;
    uint64_t connects; // How often the store had connected when the limits were settled.
    uint32_t logged;   // One bit for each message that is logged only once.
    bool is_settled;   // Nothing is left to do.
} etcd_limits_t;

// Begin the first round. `self` must stay in place until the store has been closed.
void etcd_limits_start (etcd_limits_t *self, etcd_store_t *store,
                        const etcd_request_limits_t *requests);

// Call this before the store is closed. Accepts a zeroed struct.
void etcd_limits_stop (etcd_limits_t *self);

#endif // ETCD_LIMITS_H
