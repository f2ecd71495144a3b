// client_complete - the end of an attempt, and of a request.

#ifndef CLIENT_COMPLETE_H
#define CLIENT_COMPLETE_H

#include "dtkv/client/request/client_internal.h"

// End a request with a result whose code is final; runs the callback and frees the slot.
// result->operation and ->outcome are filled in here.
void client_complete (dt_client_t *self, uint32_t slot, dt_result_t *result);

// The same for a code found by the client itself, with an optional text.
void client_complete_code (dt_client_t *self, uint32_t slot, int code, const char *message);

// An attempt was answered with `result`: completes the request or arranges its next attempt.
void client_answered (dt_client_t *self, uint32_t slot, dt_result_t *result, uint32_t link);

// The reply to an attempt will not come: its connection was lost, or silent for too long.
void client_lost (dt_client_t *self, uint32_t slot);

// A connection has ended: client_lost for each request that was sent over it.
void client_lost_link (dt_client_t *self, uint32_t link, uint32_t epoch);

// Copy the request into the own lane of its key, as a new attempt, and send it with the next round.
void client_resend (dt_client_t *self, uint32_t slot);

// End the present attempt, and leave the request waiting until due_ms.
void client_postpone (dt_client_t *self, uint32_t slot, int64_t due_ms);

// Arrange the next attempt; false: the time limit comes first.
bool client_retry (dt_client_t *self, uint32_t slot, int64_t delay_ms);

// How long to wait before it: longer with each, and not all at the same time.
int64_t client_backoff_ms (dt_client_t *self, const client_slot_t *slot);

// Look at every slot that is due: time limits, next attempts, silent nodes. Sets due_ms_next.
void client_check_due (dt_client_t *self);

// End the time limit of every request now, except that of a change which a node may be carrying out.
// The callbacks run in the client's next round.
void client_expire_soon (dt_client_t *self);

// End everything, at close.
void client_complete_all (dt_client_t *self);

#endif // CLIENT_COMPLETE_H
