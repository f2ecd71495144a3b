// dtkv_store - the replicated state of one group: a tree of nodes and a table of sessions.
//
// Pure and deterministic: the state is a function of the applied entries alone, so replicas that
// applied the same log hold the same state and give the same replies. The only secret, the seed of
// the hash table, changes no result. Not thread safe; one fiber group owns a store.
//
// A life: new, or built by dtkv_restore from a snapshot; then apply for every entry in index order,
// read in between; dtkv_snapshot.h takes a snapshot while entries are applied.

#ifndef DTKV_STORE_H
#define DTKV_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_act.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_agreed.h"
#include "dtkv/core/tree/dtkv_history.h"
#include "raft/session/dtkv_limits.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/dtkv_session.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "dtkv/core/tree/dtkv_team.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/machine/dt_machine.h"
#include "raft/machine/raft_relay.h"
#include "transport/protocol/protocol_changed.h"
#include "raft/session/dtkv_rules.h"
#include "raft/session/session_ops.h"

typedef struct dtkv_store dtkv_store_t;

// Told when a store begins to have quotas that span groups, and when it no longer has any or is
// destroyed. The calls of one store alternate, and the first one says true.
typedef void (dtkv_spans_fn) (void *argument, bool spans);

// Told when a store begins (`change` 1) and ceases (-1) to have work for its leader because subtrees
// move. 0 means that a client is waiting for that work. The changes of one store add up to 0.
typedef void (dtkv_migrator_fn) (void *argument, int change);

typedef struct dtkv_store_options {
    dtkv_limits_t limits;       // the same on every replica; asserted to be inside the ceilings
    // The limit on sessions below level 13, where it is the setting of each node. 0: as in `limits`.
    uint32_t node_sessions_max;
    uint64_t hash_seed;         // secret, from env's entropy; any number
    uint64_t history_bytes_max; // of the last changes kept (dtkv_history.h), of this node only; 0:
                                // none, and no watches
    dtkv_history_share_t *history_share; // borrowed: with other stores of the node; NULL: none
    struct dtkv_focus *focus; // Borrowed, for a replay of the past (dtkv_focus.h); otherwise NULL.
    dtkv_teams_budget_t *teams_budget; // Borrowed; NULL if teams get no histories of their own.
    const raft_memory_t *memory;       // Borrowed: the node's, for those histories. May be NULL.
    uint64_t history_saved_above; // A history with a higher limit is saved with snapshots. 0: none is.
    uint32_t group_id;        // by which moves name a tree
    struct dtkv_audit *audit; // borrowed: hears what entries did (dtkv_audit.h); NULL: nobody does
    dtkv_act_fn *on_act;      // takes administrative entries if there is no audit; may be NULL
    void *act_argument;
    dtkv_spans_fn *on_spans; // may be NULL
    void *spans_argument;
    dtkv_migrator_fn *on_migration; // may be NULL
    void *migration_argument;
    dtkv_migrator_fn *on_holds; // The same for dtkv_store_visit_holds; may be NULL.
    void *holds_argument;
    struct raft_topic_outbox *outbox; // Borrowed: it gets the messages of topics. May be NULL.
} dtkv_store_options_t;

// Who hears what entries did, as in the options above.
typedef struct {
    struct dtkv_audit *audit;
    dtkv_act_fn *on_act;
    void *argument;
} dtkv_recorder_t;

// Record an entry of an application's group, as a store records its own.
void dtkv_recorder_tell (const dtkv_recorder_t *self, const session_applied_t *applied);

// Create an empty store: the root directory, nothing applied.
dtkv_store_t *dtkv_store_new (const dtkv_store_options_t *options);

// Destroy the store. Accepts NULL. Its snapshot must have been destroyed before (asserted).
void dtkv_store_destroy (dtkv_store_t **self_p);

// Apply the next entry; its index must be above the applied index (asserted). Appends the reply
// body, one msgpack object (nil if there is nothing to say), to `body` and fills *outcome. Returns
// outcome->code. Cannot fail otherwise: a payload that does not decode is answered with
// DTKV_CLIENT_REQ_ERROR and changes nothing. DT_ENTRY_CLOCK removes some of the
// nodes and sessions that have expired. Other entries than that and DT_ENTRY_COMMAND only advance
// applied index and cluster time.
int dtkv_store_apply (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                      dtkv_outcome_t *outcome);

// Find open sessions whose principal was removed from the access rules, by the newest rules that the
// store was told of. Writes at most count_max ids and returns their number. The store does not end
// these sessions by itself, because older versions would not: the leader closes them by entries.
uint32_t dtkv_store_orphans (const dtkv_store_t *self, uint64_t *session_ids, uint32_t count_max);

// Follow what the members agreed on by the entry just applied.
void dtkv_store_agree (dtkv_store_t *self, const dtkv_agreed_t *agreed);

// The state was restored from a backup of this time. The same backup may have been restored and used
// before, so at the next entry the index leaps by the microseconds that have passed. Returns the time
// from which they count, which must be the same on all replicas.
uint64_t dtkv_store_note_restore (dtkv_store_t *self, uint64_t backup_ms);

// As dtkv_store_agree, for the limit on sessions alone, which is all that a store beside another machine needs.
void dtkv_store_agree_on_sessions (dtkv_store_t *self, uint32_t sessions_max);

// Tell a store that was just restored the group's feature level at the snapshot's index. A replica
// must call this before it applies further entries.
void dtkv_store_tell_level (dtkv_store_t *self, uint32_t level);

// These requests are about to be applied or read: bring what they touch into the processor's cache.
void dtkv_store_foresee (const dtkv_store_t *self, const dt_coming_t *coming, size_t count);

// Carry out a read (get, list, batch_get, get_at, diff, session_list, session_nodes, a transaction
// of reads) on the state as it is, at dtkv_store_applied_index. Appends the reply body to `reply`
// as apply does; returns the code. Another operation, or a body that does not decode:
// DTKV_CLIENT_REQ_ERROR.
int dtkv_store_read (const dtkv_store_t *self, uint16_t operation, const void *body, size_t bytes,
                     dt_buffer_t *reply);

// The same at a cluster time that has come since: meta data say how long a temporary node still
// lives. 0: it is not known, and not shown.
int dtkv_store_read_at (const dtkv_store_t *self, uint16_t operation, const void *body,
                        size_t bytes, uint64_t now_ms, dt_buffer_t *reply);

// The same on behalf of somebody: DTKV_ACCESS_NOBODY, DTKV_ACCESS_LOCAL or a key's number
// (dtkv_access.h). The two above are the local administrator's.
int dtkv_store_read_for (const dtkv_store_t *self, uint64_t who, uint16_t operation,
                         const void *body, size_t bytes, uint64_t now_ms, dt_buffer_t *reply);

// Why the last request was refused, for whoever sent it: a text that is valid until the next. NULL:
// its code says it all.
const char *dtkv_store_why (const dtkv_store_t *self);

// The same text with its reason, as protocol_why_end leaves them; empty if there is none.
const dt_buffer_t *dtkv_store_refusal (const dtkv_store_t *self);

// Forget it: what is answered next is not the store's, and the text may be about somebody else.
void dtkv_store_forget_why (const dtkv_store_t *self);
void dtkv_store_set_why (const dtkv_store_t *self, const char *text);

// How many quotas are near, or used up.
uint32_t dtkv_store_quotas_near (const dtkv_store_t *self);

// The rules that stand in the state itself, by which writes are judged.
const dtkv_access_t *dtkv_store_own_access (const dtkv_store_t *self);

// The same for the board of the node.
dtkv_rules_state_t dtkv_store_rules (dtkv_store_t *self);

// Judge reads and watches by newer rules than those; borrowed, NULL: by its own. They are the
// node's: the group's log may not have them yet.
void dtkv_store_guard_by (dtkv_store_t *self, const dtkv_access_t *newer);

// Those by which reads and watches are judged.
const dtkv_access_t *dtkv_store_access (const dtkv_store_t *self);

// All entries after this index were applied under the rules that judge reads. UINT64_MAX if the group has yet
// to get those.
uint64_t dtkv_store_rules_index (const dtkv_store_t *self);

// The last entry in the history that is older than past-age, if that is later than `known`; otherwise `known`.
// A store with tracked paths has no such limit, because etcd's clients decide how long their revisions last.
uint64_t dtkv_store_aged_index (const dtkv_store_t *self, uint64_t known);

// Index of the last applied entry, 0 before the first. Like all indexes that the store gives out, it
// is the entry's position in the log plus the tree's index_offset.
uint64_t dtkv_store_applied_index (const dtkv_store_t *self);

// That entry's position in the log.
uint64_t dtkv_store_log_index (const dtkv_store_t *self);

// What a reply says about the tracked path with this id (dtkv_tracks.h).
protocol_changed_t dtkv_store_changed (const dtkv_store_t *self, uint64_t tracked_id);

// The client id with which the next entries were sent, as dtkv_identity_t has it; 0 if this node did
// not receive them from a client. It changes no result.
void dtkv_store_tell_sender (dtkv_store_t *self, uint64_t client_id);

// Charge long work to a pacer (raft_pacer.h), which is borrowed. It changes no result.
void dtkv_store_set_pacer (dtkv_store_t *self, struct raft_pacer *pacer);

// For the leader that carries out moves of subtrees (dtkv/core/modules/migration).
struct dtkv_mover *dtkv_store_mover (dtkv_store_t *self);

// The holds of transactions across groups, for the node to look for orphans. The store calls `on_holds`
// with 1 when it gets one, and with -1 only when this function finds none.
struct dtkv_holds *dtkv_store_visit_holds (dtkv_store_t *self);

// Why the last request was answered with DTKV_BUSY or DTKV_SPANS_GROUPS.
raft_obstacle_t dtkv_store_obstacle (const dtkv_store_t *self);

// A number that changes whenever a read that has met a hold may get another answer.
uint64_t dtkv_store_releases (const dtkv_store_t *self);

// How many parts of transactions have failed here after the vote for them. Anything but 0 is a bug.
uint64_t dtkv_store_broken_promises (const dtkv_store_t *self);

// Say whether the next reads may be stale. Those do not wait for holds.
void dtkv_store_tell_stale (dtkv_store_t *self, bool is_stale);

// The highest cluster time of the applied entries, in ms.
uint64_t dtkv_store_cluster_time_ms (const dtkv_store_t *self);

// The cluster time from which on a DT_ENTRY_CLOCK removes something; UINT64_MAX: none would.
uint64_t dtkv_store_due_ms (const dtkv_store_t *self);

// The same for timers that were set for a time of day, which that function leaves out: the wall time of
// such an entry, in ms since 1970.
uint64_t dtkv_store_wall_due_ms (const dtkv_store_t *self);

// Tell the store the time of day. Only reads use it, for the time that those timers have left.
void dtkv_store_tell_wall_time (dtkv_store_t *self, uint64_t wall_ms);

// Digest of the whole state (dtkv_digest.h): equal on replicas that applied the same entries.
uint64_t dtkv_store_digest (const dtkv_store_t *self);

// The same, computed anew from every node and session: for checks.
uint64_t dtkv_store_digest_recompute (const dtkv_store_t *self);

// Digest of tree and sessions without applied index and cluster time: what a write changed.
uint64_t dtkv_store_content_digest (const dtkv_store_t *self);

// Free a slice of the values that have been removed (dtkv_sweep.h). Returns whether more are left.
bool dtkv_store_sweep (dtkv_store_t *self);

// Destroy a store that this one replaces. Its keys are freed later, by this store's dtkv_store_sweep.
void dtkv_store_retire (dtkv_store_t *self, dtkv_store_t **old_p);

// How many nodes there are, without the root; bytes of their names and values; sessions.
uint64_t dtkv_store_nodes (const dtkv_store_t *self);
uint64_t dtkv_store_bytes (const dtkv_store_t *self);
uint32_t dtkv_store_sessions (const dtkv_store_t *self);

// How much memory the state takes, about: nodes and sessions with all that is kept to find them.
// The history and what a snapshot holds for a while are not in it.
uint64_t dtkv_store_memory (const dtkv_store_t *self);

// Change how many bytes of the last changes are kept, in a store that keeps some.
void dtkv_store_keep_history (dtkv_store_t *self, uint64_t bytes_max);

// Say whether the history's limit is only the node's, which applies to all its groups. Such a history is
// saved only while a path is tracked, as the etcd gateway's root is. At first the limit is the group's own.
void dtkv_store_tell_history_inherited (dtkv_store_t *self, bool is_inherited);

// Whether the history is meant to survive restarts (dtkv_history_stream.h). Such a history never rests.
bool dtkv_store_saves_history (const dtkv_store_t *self);

// Whether the history begins where it does because of its size limit, and not because of a `forget` or of
// how the store was loaded.
bool dtkv_store_history_is_full (const dtkv_store_t *self);

// Nobody watches, or somebody does. While nobody does and changes come so fast that the history
// would not reach back a second, none is recorded: it costs much and is of little use. At first it
// is always recorded.
void dtkv_store_let_history_rest (dtkv_store_t *self, bool may);

// The last changes, and the tree: for dtkv_watch.h.
const dtkv_history_t *dtkv_store_history (const dtkv_store_t *self);
const dtkv_tree_t *dtkv_store_tree (const dtkv_store_t *self);
const dtkv_switches_t *dtkv_store_switches (const dtkv_store_t *self);
const dtkv_sessions_t *dtkv_store_session_table (const dtkv_store_t *self);

const dtkv_limits_t *dtkv_store_limits (const dtkv_store_t *self);

// Assert the whole invariant, digest included. Walks everything: for tests.
void dtkv_store_check (const dtkv_store_t *self);

#endif // DTKV_STORE_H
