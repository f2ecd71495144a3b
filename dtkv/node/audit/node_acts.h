// node_acts - records who administered this node and its groups, and who tried to.
//
// Each act (dtkv/core/ops/dtkv_act.h) becomes a line of the audit file or, without one, of the node's
// log. Requests that are not log entries come from the net actors (transport/net/net_witness.h).
// Administrative log entries come from the state machines, which write them to an audit file
// themselves.
//
// Any client can cause refusals, so their lines are limited (node_acts_limit.h).
// All functions may be called from any thread, and none waits for a disk.

#ifndef NODE_ACTS_H
#define NODE_ACTS_H

#include "base/dt_env.h"
#include "dtkv/core/ops/dtkv_act.h"
#include "dtkv/machine/rules_board.h"
#include "dtkv/node/audit/node_audit.h"
#include "transport/net/net_witness.h"

typedef struct node_acts node_acts_t;

// All arguments are borrowed. audit NULL: acts go to the log. The rules give principals their names.
node_acts_t *node_acts_new (const dt_env_t *env, node_audit_t *audit, rules_board_t *rules);

// Record how many refusals were left out, and free it. Accepts NULL.
void node_acts_destroy (node_acts_t **self_p);

// Whether a request that was answered with this code gets a line. All administrative operations do,
// except for those that only look at the node: they get a line only when they are denied.
bool node_acts_records (uint32_t operation, uint32_t code);

// Take a request that was answered. Fits net_witness_t.tell.
void node_acts_take_request (void *self, const net_act_t *request);

// Take an entry that was applied. Entries from before the node started are being replayed, and are
// not logged again. Fits dtkv_act_fn.
void node_acts_take_entry (void *self, const dtkv_act_t *act);

// Call about once a second: records how many refusals were left out, when that is due.
void node_acts_watch (node_acts_t *self);

#endif // NODE_ACTS_H
