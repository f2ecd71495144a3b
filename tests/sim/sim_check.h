// sim_check - what must hold whatever happens to a node.
//
// The checker of a group outlives its nodes' lives. It stands before the store's machine of each
// replica (sim_check_wrap) and knows every entry that was ever applied by any. Applied means
// committed, and that means durable, so:
// - an applied entry is never lost and never changes: a later life applies the same bytes at the
//   same index with the same result, and so does every other replica: all states are equal at
//   equal indexes. A sole replica starts with all of them;
// - only what a client sent is applied;
// - code, reply, index and digest equal those of a twin store that was never restarted, and of the
//   naive model; so a session's write has its effect once, over restarts and snapshots too;
// - cluster time does not run ahead of the world's, and no temporary node ends before its time to
//   live has passed since its client asked for it;
// - a client's reply is what was answered at the index it names;
// - a read, unless it may be stale, sees everything acknowledged before it was sent.

#ifndef SIM_CHECK_H
#define SIM_CHECK_H

#include "dtkv/core/dtkv_store.h"
#include "raft/machine/dt_machine.h"
#include "tests/watch/watch_truth.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

typedef struct sim_check sim_check_t;

// The world's time.
typedef int64_t (sim_check_now_fn) (const void *argument);

// The options are those of the nodes' stores, with a history if anybody watches; replicas: how many
// there may be.
sim_check_t *sim_check_new (const dtkv_store_options_t *options, uint32_t replicas,
                            sim_check_now_fn *now_ns, const void *argument);
void sim_check_destroy (sim_check_t **self_p);

// For sim_node_options_t; argument is the checker.
dt_machine_t *sim_check_wrap (void *argument, dt_machine_t *inner);

// The machine inside one that was made so. Any other machine is returned as it is.
dt_machine_t *sim_check_unwrap (dt_machine_t *machine);

// Tell a machine made so who asks next. For sim_node_options_t.
void sim_check_tell_who (dt_machine_t *machine, uint64_t who);

// Tell any machine the level of the snapshot that it has restored. For sim_node_options_t.
void sim_check_tell_level (dt_machine_t *machine, uint32_t level);

// For sim_node_options_t.feed.
struct raft_feed *sim_check_feed (dt_machine_t *machine);

// Have somebody told of each entry when it is applied for the first time, after it.
typedef void (sim_check_entry_fn) (void *argument, uint64_t index);
void sim_check_tell_entries (sim_check_t *self, sim_check_entry_fn *tell, void *argument);

// Whether the model lets who proves this key do what a verb says, after all that was applied.
bool sim_check_may (sim_check_t *self, uint64_t who, const char *verb, const char *path);

// The first thing found wrong; NULL: nothing so far.
const char *sim_check_failure (const sim_check_t *self);

// Note a finding of somebody else's. Only the first is kept.
void sim_check_fail (sim_check_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// A client sends a request; before it leaves.
void sim_check_sent (sim_check_t *self, const protocol_request_t *request);

// A reply left the node for a request; acknowledged: sim_check_acknowledged at its sending.
void sim_check_reply (sim_check_t *self, const protocol_request_t *request,
                      const protocol_reply_t *reply, uint64_t acknowledged);

// The highest index a reply to a client named.
uint64_t sim_check_acknowledged (const sim_check_t *self);

// How many entries were applied so far, over all lives.
uint64_t sim_check_applied (const sim_check_t *self);

// What every applied entry changed, for who judges watchers. Empty if stores have no history.
const watch_truth_t *sim_check_truth (const sim_check_t *self);

// Compare all of a store, which must have everything that was ever applied, with twin and model;
// between turns.
void sim_check_whole (sim_check_t *self, const dtkv_store_t *store);

#endif // SIM_CHECK_H
