// dtkv_store_past - reads whose index has a mark (protocol_past.h), in a group's store and in a replay of it.

#ifndef DTKV_STORE_PAST_H
#define DTKV_STORE_PAST_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/tree/dtkv_focus.h"
#include "raft/machine/raft_past.h"

// Fill in a request's `marked`. Returns whether it has any mark.
bool dtkv_store_find_marks (uint16_t operation, dtkv_request_t *request);

// Replace the marked indexes of a read by plain ones. Returns 0, or the code of a refusal.
int dtkv_store_remove_marks (const dtkv_store_t *self, uint16_t operation, dtkv_request_t *request);

// As raft_past_ops_t.wants_replay.
bool dtkv_store_wants_replay (const dtkv_store_t *self, const raft_past_query_t *query, int code,
                              raft_past_start_t *start);

// Add the path of such a query to a focus.
void dtkv_store_add_query (const dtkv_store_t *self, const raft_past_query_t *query,
                           dtkv_focus_t *focus);

// Drop from the teams' histories what is too old at this wall time, so that the next snapshot lacks it. Returns
// the time at which all the rest will be too old; 0 if nothing is left. Only between entries.
uint64_t dtkv_store_expire_past (dtkv_store_t *self, uint64_t now_ms);

// The state that a store with a focus has now was current at this time.
void dtkv_store_tell_start (dtkv_store_t *self, uint64_t wall_ms);

// Note the writer of the entry that a store with a focus or with teams is applying, if it has left an event.
void dtkv_store_note_writer (dtkv_store_t *self, const dt_entry_t *entry);

// As raft_past_ops_t.ask, by the access rules of `live`.
int dtkv_store_read_replay (dtkv_store_t *replay, const dtkv_store_t *live, uint64_t who,
                            const raft_past_query_t *query, dt_buffer_t *reply);

#endif // DTKV_STORE_PAST_H
