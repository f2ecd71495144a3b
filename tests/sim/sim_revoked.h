// sim_revoked - nothing has an effect, and no data flows, under a permission that was revoked before.
//
// It judges a store before and after each entry, by the rules that the store has then.

#ifndef SIM_REVOKED_H
#define SIM_REVOKED_H

#include "dtkv/core/dtkv_store.h"

// Start with all zero, and free `watched` and `rules` in the end.
typedef struct {
    dt_buffer_t watched; // The feeds and timers that lacked a permission before the entry.
    dtkv_access_t rules; // Of the store, before the entry.
} sim_revoked_t;

// Call this before and after an entry. Returns what is wrong, or NULL.
const char *sim_revoked_see_entry (sim_revoked_t *self, const dtkv_store_t *store,
                                   const dt_entry_t *entry, bool is_applied);

#endif // SIM_REVOKED_H
