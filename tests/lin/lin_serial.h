// lin_serial - judges whether a history of transactions on several keys is strictly serializable.
//
// Each key starts with the value 0, and never gets the same value twice. A write says which value it has
// replaced, so the order of each key's values is known. A transaction must then come after those whose values
// it has seen, before those that have replaced these values, and after all that ended before it began. The
// history is strictly serializable if these rules make no cycle [Adya 1999; Kingsbury and Alvaro 2020].
//
// The history must have every transaction that has taken effect, and no other. Pure.

#ifndef LIN_SERIAL_H
#define LIN_SERIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// For a write to a key whose values only rise: it has replaced the highest lower one.
#define LIN_SERIAL_LOWER UINT64_MAX

typedef struct {
    uint64_t key;
    uint64_t seen;    // The value before the transaction.
    uint64_t written; // 0 if it only reads.
} lin_access_t;

// All zero is an empty history.
typedef struct {
    dt_buffer_t spans, accesses;
} lin_serial_t;

void lin_serial_deinit (lin_serial_t *self);

// Add a transaction that was sent at the time `call` and answered at `ret`. Returns its number, from 0.
uint32_t lin_serial_add (lin_serial_t *self, uint64_t call, uint64_t ret,
                         const lin_access_t *accesses, size_t count);

// If the history is not strictly serializable, appends the reason to `why` and returns false.
bool lin_serial_judge (const lin_serial_t *self, dt_buffer_t *why);

#endif // LIN_SERIAL_H
