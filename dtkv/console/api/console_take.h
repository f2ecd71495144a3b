// console_take - takes jobs for an HTTP worker, and waits for them if there are none.
//
// The take has no session, so its jobs outlive this console. When the request ends, the token holds
// exactly the jobs in the answer, and is not waiting.

#ifndef CONSOLE_TAKE_H
#define CONSOLE_TAKE_H

#include "dtkv/console/api/console_fields.h"

// Answer {"do": "take"}. `variant` is not used.
void console_take (const console_fields_t *fields, int variant);

#endif // CONSOLE_TAKE_H
