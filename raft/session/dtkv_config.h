// dtkv_config - what a group's configuration means for its state.

#ifndef DTKV_CONFIG_H
#define DTKV_CONFIG_H

#include <stdbool.h>

#include "raft/machine/dt_machine.h"
#include "raft/session/dtkv_agreed.h"
#include "raft/session/dtkv_limits.h"
#include "transport/protocol/protocol_hello.h"

// What the members agreed on by an entry of the type CONFIG. False: nothing can be read there, and
// nothing is set.
bool dtkv_config_read (const dt_entry_t *entry, dtkv_agreed_t *agreed);

// The limits of a store as told in hello; the node adds its own.
void dtkv_machine_limits (const dtkv_limits_t *limits, protocol_limits_t *told);

#endif // DTKV_CONFIG_H
