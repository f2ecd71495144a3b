// dt_machine_world - the simulated environment of each replica in dt_machine_check: its clocks,
// random numbers, heap, stack, process and host.

#ifndef DT_MACHINE_WORLD_H
#define DT_MACHINE_WORLD_H

#include <stdbool.h>
#include <stdint.h>

// The next number of a sequence; any state will do.
uint64_t machine_world_random (uint64_t *state);

// From here to machine_world_leave, the machine of a replica (0, 1, 2 ...) runs: it sees clocks and
// random numbers of its own, and appears to be a different process on a different host. Its heap
// allocations come in a different order and have different initial contents.
void machine_world_enter (unsigned replica, uint64_t chance);
void machine_world_leave (void);
void machine_world_return (void); // undo the last machine_world_leave

// The name of the last function, such as "time", that a machine has called since
// machine_world_forget and whose result differs between replicas. NULL if there was no such call.
const char *machine_world_asked (void);
void machine_world_forget (void);

// For functions that ThreadSanitizer itself may call before it has set up the calling thread.
#define MACHINE_WORLD_EARLY __attribute__ ((no_sanitize ("thread")))

// Report a call to the C library function `name`. If a machine made the call, records it and
// returns true; *replica is then that machine's replica.
bool machine_world_asks (const char *name, unsigned *replica);

// Fill the unused stack below the caller with bytes that differ for each replica. Defined in
// dt_machine_place.c.
void machine_place_stir_stack (unsigned replica);

#endif // DT_MACHINE_WORLD_H
