// admin_states - which nodes have another state than the others, by what each says of its own.
//
// Pure.

#ifndef ADMIN_STATES_H
#define ADMIN_STATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// What a node's state was after an entry. Equal entries, equal digests.
typedef struct {
    uint64_t index; // 0: it does not say
    uint64_t digest;
} admin_state_t;

// Whether a node differs from at least as many as it agrees with, itself among these. Nodes that
// tell of another entry say nothing about it.
bool admin_states_differ (const admin_state_t *states, size_t count, size_t node);

#endif // ADMIN_STATES_H
