// console_hold - acquires, renews and releases locks for callers that have no session.
//
// Each acquisition opens a session of its own with a random id, which the caller gets together with
// the fencing token. The store accepts a renewal or release only with both, so the console keeps no
// state, and two callers with the same client key are different holders.

#ifndef CONSOLE_HOLD_H
#define CONSOLE_HOLD_H

#include "dtkv/console/api/console_call.h"

// POST /v1/locks/
void console_hold (console_call_t *call);

#endif // CONSOLE_HOLD_H
