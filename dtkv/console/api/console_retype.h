// console_retype - gives a moved or copied key the type of its source (docs/FORMATS.md).

#ifndef CONSOLE_RETYPE_H
#define CONSOLE_RETYPE_H

#include "dtkv/console/api/console_call.h"

// Add the changes of `%types` keys to a transaction that moves or copies the call's key to `to`,
// with the conditions that those keys are unchanged. A `%types` key that the caller may not read
// counts as missing. Returns false after answering the request.
bool console_retype (console_call_t *call, dt_bytes_t to, bool moves, dt_txn_t *txn);

#endif // CONSOLE_RETYPE_H
