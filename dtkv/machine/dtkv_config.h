// dtkv_config - what a group's configuration means for its state.

#ifndef DTKV_CONFIG_H
#define DTKV_CONFIG_H

#include <stdbool.h>

#include "dtkv/core/tree/dtkv_agreed.h"
#include "raft/machine/dt_machine.h"

// What the members agreed on by an entry of the type CONFIG. False: nothing can be read there, and
// nothing is set.
bool dtkv_config_read (const dt_entry_t *entry, dtkv_agreed_t *agreed);

#endif // DTKV_CONFIG_H
