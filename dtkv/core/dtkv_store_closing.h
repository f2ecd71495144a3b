// dtkv_store_closing - who may close a shared session, whose keys may be in several groups (docs/design/sharding.md).
//
// If the principal may not write all that is mounted below the home, the home refuses session_close with
// an obstacle. The node then has the groups check their guests, and sends the close again in a step.

#ifndef DTKV_STORE_CLOSING_H
#define DTKV_STORE_CLOSING_H

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"

// Whether the entry's principal may close a session: 0, DTKV_DENIED, or DTKV_BUSY with the obstacle
// RAFT_OBSTACLE_SPANS if other groups have to be asked, or asked again.
int dtkv_store_permit_closing (dtkv_store_t *self, const dtkv_session_t *session);

// Apply a SURVEY with DTKV_CROSS_CHECKS, which changes nothing. `list` is as for dtkv_store_survey, but
// has only the groups that may hold a key that the principal may not write. Returns DTKV_DENIED if a guest
// has such a key, DTKV_BUSY if this group cannot tell yet, and otherwise 0.
int dtkv_store_check_closing (dtkv_store_t *self, const dtkv_cross_step_t *step, dt_buffer_t *list);

#endif // DTKV_STORE_CLOSING_H
