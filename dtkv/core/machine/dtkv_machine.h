// dtkv_machine - fits the store into raft's state machine interface.

#ifndef DTKV_MACHINE_H
#define DTKV_MACHINE_H

#include "base/dt_env.h"
#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/modules/topics/dtkv_zone.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "raft/session/machine/rules_board.h"
#include "raft/group/raft_memory.h"
#include "raft/machine/dt_machine.h"
#include "raft/machine/raft_machine_talk.h"
#include "transport/protocol/protocol_changed.h"
#include "transport/protocol/protocol_hello.h"

// Create a machine around an empty store.
dt_machine_t *dtkv_machine_new (const dtkv_store_options_t *options);

// Let clients watch it. Once, before it is used; its store needs a history.
void dtkv_machine_let_watch (dt_machine_t *self, const dtkv_watches_options_t *options);

// Let it save its history if the store's options say so, and report the history's age by this borrowed
// clock. Once, before it is used.
void dtkv_machine_let_save_history (dt_machine_t *self, const dt_env_t *env);

// Let it log to this borrowed env what machine_warnings.h describes. Once, before it is used.
void dtkv_machine_let_warn (dt_machine_t *self, const dt_env_t *env);

// Give it this node's time zone data, for schedules. Once, before it is used.
void dtkv_machine_use_zones (dt_machine_t *self, dtkv_zones_t zones);

// As dtkv_store_tell_history_inherited. Does nothing for a machine of another kind.
void dtkv_machine_tell_history_inherited (dt_machine_t *self, bool is_inherited);

// Tell it the group's time, for the reads to come. False: it is another kind of machine.
bool dtkv_machine_tell_time (dt_machine_t *self, uint64_t cluster_ms);

// As dtkv_store_tell_wall_time and dtkv_store_wall_due_ms. A machine of another kind has no such timers.
void dtkv_machine_tell_wall_time (dt_machine_t *self, uint64_t wall_ms);
uint64_t dtkv_machine_wall_due_ms (const dt_machine_t *self);

// Tell it who asks what is read next (transport_message_t.who). False: it is another kind of
// machine.
bool dtkv_machine_tell_who (dt_machine_t *self, uint64_t who);

// As dtkv_review_is_useful. False for another kind of machine.
bool dtkv_machine_wants_rules (const dt_machine_t *self);

// As dtkv_store_orphans. 0 for another kind of machine.
uint32_t dtkv_machine_orphans (dt_machine_t *self, uint64_t *session_ids, uint32_t count_max);

// Why the request answered last was refused, as dtkv_store_refusal says it. NULL: as above.
const dt_buffer_t *dtkv_machine_why (const dt_machine_t *self);

// Heed the node's rules of who may do what, and tell it of those that stand in this state. Once,
// before it is used.
void dtkv_machine_heed (dt_machine_t *self, rules_board_t *board);

// Count there what the state takes, together with others. Once, before it is used.
void dtkv_machine_count_memory (dt_machine_t *self, raft_memory_t *memory);

// Whether a machine was made by dtkv_machine_new.
bool dtkv_machine_is (const dt_machine_t *self);

// The store inside; replaced when a snapshot is restored.
dtkv_store_t *dtkv_machine_store (dt_machine_t *self);

// Tell the limits that its requests have now; any thread. Nothing of another kind of machine.
void dtkv_machine_tell_limits (const dt_machine_t *self, protocol_limits_t *told);

// Its transaction-work-max in ms; any thread. 0 if it has none, or is another kind of machine.
uint64_t dtkv_machine_transaction_ms_max (const dt_machine_t *self);

// What a machine of any kind knows about expensive removals (machine_removals.h). Any thread.
const struct machine_removals *dtkv_machine_removals (const dt_machine_t *self);

// For raft_machine_talk_t. They accept machines of every kind.
void dtkv_machine_tell_sender (dt_machine_t *self, uint64_t client_id);
raft_obstacle_t dtkv_machine_obstacle (const dt_machine_t *self);
uint64_t dtkv_machine_releases (const dt_machine_t *self);
void dtkv_machine_tell_stale (dt_machine_t *self, bool is_stale);
void dtkv_machine_tell_level (dt_machine_t *self, uint32_t level);

// As dtkv_store_agree_on_sessions, for a restore. It also accepts a machine with sessions.
void dtkv_machine_tell_sessions_max (dt_machine_t *self, uint32_t sessions_max);
uint64_t dtkv_machine_index_offset (const dt_machine_t *self);

// Whether the group has mount points, or has jumped to a range of indexes as a mounted group does.
bool dtkv_machine_is_sharded (const dt_machine_t *self);
uint64_t dtkv_machine_erasure (const dt_machine_t *self); // As in raft_machine_talk_t.
bool dtkv_machine_restores_other_digest (const dt_machine_t *self, uint64_t digest);

// What replies say about a tracked path. All 0 for a machine of another kind.
protocol_changed_t dtkv_machine_changed (const dt_machine_t *self, uint64_t tracked_id);
raft_feed_t *dtkv_machine_feed (dt_machine_t *self);
struct raft_topic_outbox *dtkv_machine_outbox (dt_machine_t *self);
extern const raft_history_ops_t dtkv_machine_history_ops;

// For a machine that has an outbox: may_want_copies, plan_copy and review_takes of raft_machine_talk_t.
raft_copies_wanted_t dtkv_machine_wants_copies (const dt_machine_t *self);
uint16_t dtkv_machine_plan_copy (dt_machine_t *self, dt_buffer_t *plan, dt_buffer_t *payload);
uint16_t dtkv_machine_review_takes (dt_machine_t *self, raft_take_judge_fn *judge, void *argument,
                                    dt_buffer_t *payload);

#endif // DTKV_MACHINE_H
