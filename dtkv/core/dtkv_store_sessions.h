// dtkv_store_sessions - what a store does so that sessions are valid in every group (docs/design/sharding.md).

#ifndef DTKV_STORE_SESSIONS_H
#define DTKV_STORE_SESSIONS_H

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"
#include "dtkv/core/ops/dtkv_caller.h"

// --- in the home of a session ----------------------------------------------------------------------

// Whether other groups may have guests of a session. `session` may be NULL.
bool dtkv_store_may_have_guests (const dtkv_store_t *self, const dtkv_session_t *session);

// The session of a step, if this group is its home and the client may use it; otherwise 0.
uint64_t dtkv_store_own_session (const dtkv_store_t *self, const dtkv_cross_step_t *step);

// Whether a write whose paths all live in one other group names a session that only this group knows.
bool dtkv_store_is_home_of (const dtkv_store_t *self, const dt_entry_t *entry,
                            const dtkv_request_t *request);

// Append the live sessions that the request of a step names and may use, as in its field `sessions`.
void dtkv_store_describe (const dtkv_store_t *self, const dtkv_cross_step_t *step,
                          const dtkv_request_t *request, dt_buffer_t *out);

// Whether the step's `sessions` are still right. If so, they count as having guests from now on.
bool dtkv_store_confirm (dtkv_store_t *self, const dtkv_cross_step_t *step,
                         const dtkv_request_t *request);

// --- in another group ------------------------------------------------------------------------------

// Set up the caller of a PREPARE, and open the guests that its part needs. Returns 0 or
// DTKV_TOO_MANY_SESSIONS. Either way, call dtkv_caller_deinit.
int dtkv_store_receive_caller (dtkv_store_t *self, dtkv_caller_t *caller,
                               const dtkv_cross_step_t *step, const dtkv_request_t *request);

// Whether a session that the program has named might also be one of this group, as it was up to 0.3.0.
// Groups that have no index ranges of their own assign the same ids.
bool dtkv_store_is_ambiguous (const dtkv_store_t *self, const dtkv_cross_step_t *step);

// Have the leader find out whose the caller's `unidentified` session is. Returns DTKV_BUSY.
int dtkv_store_identify_owner (dtkv_store_t *self, const dtkv_caller_t *caller);

// Get the caller of a hold ready for its commit: open the guests that have been closed since the vote.
void dtkv_store_resume_caller (dtkv_store_t *self, dtkv_caller_t *caller, const dtkv_hold_t *hold,
                               uint16_t operation, const dtkv_request_t *request);

// Close those of a caller's guests that have nothing.
void dtkv_store_dismiss_caller (dtkv_store_t *self, const dtkv_caller_t *caller);

// --- in either -------------------------------------------------------------------------------------

// Append the ids of the guests of all sessions that have had an id in the home.
void dtkv_store_find_guests (const dtkv_sessions_t *sessions, uint64_t home, uint64_t id,
                             dt_buffer_t *ids);

// The step that is being applied; or NULL (dtkv_cross_state.c).
const dtkv_cross_step_t *dtkv_store_step (const dtkv_store_t *self);

// Whether guests may own keys of a session. That includes keys which have just moved back to its home.
bool dtkv_store_needs_survey (const dtkv_store_t *self, uint64_t session_id);

// Apply a SURVEY, whose `body` is a session_close, session_get or session_nodes. In other groups than the
// home, `since` is the index of the home's SURVEY, and `ticket` is the first number of the home's list.
//
// `list` gets the index at which the session was opened, if this is its home and it is open, and otherwise
// 0. The groups that this one mounts follow. For a read, `reply` gets the home's reply, and then the
// reply for each guest. Returns the code of the home's read, or 0. A close returns DTKV_BUSY while a
// move or a hold delays the removal of keys.
int dtkv_store_survey (dtkv_store_t *self, const dt_entry_t *entry, const dtkv_cross_step_t *step,
                       dt_buffer_t *list, dt_buffer_t *reply);

#endif // DTKV_STORE_SESSIONS_H
