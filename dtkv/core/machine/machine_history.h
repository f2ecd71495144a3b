// machine_history - the part of a store's machine that saves, loads and reports on the history.

#ifndef MACHINE_HISTORY_H
#define MACHINE_HISTORY_H

#include "base/dt_env.h"
#include "dtkv/core/dtkv_store.h"
#include "raft/machine/raft_history.h"

typedef struct machine_history machine_history_t;

// `env` is borrowed. Its wall clock only gives the age of the history.
machine_history_t *machine_history_new (const dt_env_t *env);

// Accepts NULL.
void machine_history_destroy (machine_history_t **self_p);

// Drop an unfinished save or load, because the store is about to be replaced.
void machine_history_abandon (machine_history_t *self);

// As `save` and `load` of raft_history_ops_t.
bool machine_history_save (machine_history_t *self, const dtkv_store_t *store,
                           const raft_history_span_t *begin, size_t bytes_max, dt_buffer_t *out);
int machine_history_load (machine_history_t *self, dtkv_store_t *store, const dt_buffer_t *piece,
                          bool is_first, bool is_last);

// Append fields to a status reply, and return their number.
uint32_t machine_history_status (machine_history_t *self, const dtkv_store_t *store,
                                 dt_buffer_t *map);

#endif // MACHINE_HISTORY_H
