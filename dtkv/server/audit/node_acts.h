// node_acts - records who administered this node and its groups, and who tried to.
//
// Each act (dtkv/core/ops/dtkv_act.h) becomes a line of the audit file or, without one, of the node's
// log. Requests that are not log entries come from the net actors (transport/net/net_witness.h).
// Administrative log entries come from the state machines, which write them to an audit file
// themselves.
//
// Any client can cause refusals, so their lines are limited. Each client key has its own allowance, so
// a flood from one key does not hide the refusals of another. What is over the allowance is counted,
// and the count gets one line at the period's end. The same holds for what each team has done, but only
// in the node's log, where a flood would also crowd out all other lines. An audit file gets all of it.
//
// All functions may be called from any thread, and none waits for a disk.

#ifndef NODE_ACTS_H
#define NODE_ACTS_H

#include "base/dt_env.h"
#include "dtkv/core/ops/dtkv_act.h"
#include "dtkv/server/audit/node_audit.h"
#include "raft/session/machine/rules_board.h"
#include "transport/net/net_witness.h"

enum {
    NODE_ACTS_LINES_MAX = 60, // for one key or team in one period
    NODE_ACTS_KEYS_MAX = 32,  // with an allowance of their own; all further keys share one
};

#define NODE_ACTS_PERIOD_NS (60 * INT64_C (1000000000))

typedef struct node_acts node_acts_t;

// All arguments are borrowed. audit NULL: acts go to the log. The rules give principals their names.
node_acts_t *node_acts_new (const dt_env_t *env, node_audit_t *audit, rules_board_t *rules);

// Record how many acts were left out, and free it. Accepts NULL.
void node_acts_destroy (node_acts_t **self_p);

// Take a request that was answered. Fits net_witness_t.tell.
void node_acts_take_request (void *self, const net_act_t *request);

// Take an entry that was applied. Entries from before the node started are being replayed, and are
// not logged again. Fits dtkv_act_fn.
void node_acts_take_entry (void *self, const dtkv_act_t *act);

// Call about once a second: records how many acts were left out, when that is due.
void node_acts_watch (node_acts_t *self);

#endif // NODE_ACTS_H
