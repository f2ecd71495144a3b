// node_descriptors - the file descriptors of this process.
//
// The limit on them can be a billion, so nothing here takes time by that limit.

#ifndef NODE_DESCRIPTORS_H
#define NODE_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>

// Call `visit` for each open descriptor, which it may close. Safe in a signal handler.
void node_descriptors_each (void (*visit) (void *argument, int fd), void *argument);

// How many more can be opened: below the hard limit if `may_raise`, and otherwise below the soft one.
uint64_t node_descriptors_left (bool may_raise);

#endif // NODE_DESCRIPTORS_H
