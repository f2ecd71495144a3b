// console_stale - reads that the console's own node answers without a quorum.

#ifndef CONSOLE_STALE_H
#define CONSOLE_STALE_H

#include "dtkv/console/api/console_call.h"

// Answer a request with `read`, which must take its options from console_call_reading and allow the
// parameters stale and max_age_ms. If the request has one of them, the call's client is connected
// to this node until `read` returns, and `read` must not write.
void console_stale_run (console_call_t *call, void (*read) (console_call_t *call));

#endif // CONSOLE_STALE_H
