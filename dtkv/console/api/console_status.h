// console_status - what a code of the store is called in HTTP. Pure.

#ifndef CONSOLE_STATUS_H
#define CONSOLE_STATUS_H

#include "dtkv/client/dt_client_types.h"

// The status for a code that is no success.
int console_status (int code, dt_outcome_t outcome);

#endif // CONSOLE_STATUS_H
