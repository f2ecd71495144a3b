// console_keys - the routes of a single key that console_routes.h does not declare.

#ifndef CONSOLE_KEYS_H
#define CONSOLE_KEYS_H

#include "dtkv/console/api/console_call.h"

// POST /v1/keys/
void console_keys_post (console_call_t *self);

#endif // CONSOLE_KEYS_H
