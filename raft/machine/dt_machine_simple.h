// dt_machine_simple - a state machine whose state is saved and loaded in one piece.
//
// Give a dt_server_machine_t the function dt_machine_simple_new as `create`, and a dt_machine_simple_t
// as `argument`. docs/use/EMBED.md has a whole program.
//
// All rules of dt_machine.h apply. `save` and `load` hold up the machines' thread, and need memory for a
// copy of the state. If they take more than a few milliseconds, implement dt_machine_ops_t instead.
// A snapshot has exactly the bytes from `save`, so you can switch later.

#ifndef DT_MACHINE_SIMPLE_H
#define DT_MACHINE_SIMPLE_H

#include "dt_machine.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct {
    // Each machine allocates a state of this size. A new state is all zero.
    size_t state_bytes;

    // As in dt_machine_ops_t.
    int (*apply) (void *state, const dt_entry_t *entry, dt_buffer_t *reply);
    int (*query) (const void *state, uint16_t operation, const uint8_t *payload, size_t bytes,
                  dt_buffer_t *reply);

    // Append the whole state. If that fails, call dt_machine_fail.
    void (*save) (const void *state, dt_buffer_t *out);
    // Fill a new state from what `save` has appended. Return 0, or -1 if the bytes are not valid.
    int (*load) (void *state, const uint8_t *data, size_t bytes);

    // Free what a state points to. It may be new, or half loaded. May be NULL.
    void (*release) (void *state);
    // As in dt_machine_ops_t. If it is NULL, nodes do not notice that their states differ.
    uint64_t (*digest) (const void *state);
} dt_machine_simple_t;

// Create a machine from a dt_machine_simple_t, which is copied. It fits `create` in dt_server_machine_t and
// dt_machine_check_t. Returns NULL if `simple`, its size or one of its first four functions is missing,
// or if there is no memory for the state.
DT_PUBLIC dt_machine_t *dt_machine_simple_new (void *simple);

#ifdef __cplusplus
}
#endif

#endif // DT_MACHINE_SIMPLE_H
