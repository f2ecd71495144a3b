// raft_machine_calls - calls to a state machine from other fibers than that of its own actor.
//
// Those fibers have small stacks, and an application's functions may need a large one. So these calls run
// on the thread's own stack.

#ifndef RAFT_MACHINE_CALLS_H
#define RAFT_MACHINE_CALLS_H

#include "raft/machine/dt_machine_disk.h"

dt_machine_t *raft_machine_create (dt_machine_t *(*create) (void *argument), void *argument,
                                   uint32_t group, dt_machine_disk_t *disk);
void raft_machine_destroy (dt_machine_t *machine);
int raft_machine_check (const dt_machine_t *machine, uint32_t operation, const uint8_t *payload,
                        size_t bytes, bool *writes, const char **text);

#endif // RAFT_MACHINE_CALLS_H
