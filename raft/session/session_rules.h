// session_rules - the copy of the access rules in a session_state_t. Pure.
//
// It has a row for each key and directory that a store would have for them, with the same metadata.

#ifndef SESSION_RULES_H
#define SESSION_RULES_H

#include "base/dt_ranked.h"
#include "raft/machine/dt_machine.h"
#include "raft/session/dtkv_record.h"

typedef struct {
    dt_ranked_t rows;            // Owned. They are in the order of paths, so the root is the first.
    uint64_t digest;             // The sum over the rows.
    uint64_t changes;            // It grows whenever they change.
    dtkv_access_t index;         // Of the rows. Only session_rules_publish completes it.
    dtkv_access_editor_t editor; // Of that index.
} session_rules_t;

// It starts with the root alone, and must not be moved. `limits` is borrowed.
void session_rules_init (session_rules_t *self, const dtkv_limits_t *limits);
void session_rules_deinit (session_rules_t *self);

// Apply an entry with the operation DTKV_RULES_COPY, as dtkv_rules_take does.
int session_rules_take (session_rules_t *self, const dtkv_access_t *before,
                        const dtkv_limits_t *limits, const dt_entry_t *entry);

// Replace an index by that of the rows.
void session_rules_publish (session_rules_t *self, dtkv_access_t *access);

// The entry since which the group has had rules; 0 if it has none.
uint64_t session_rules_since (const session_rules_t *self);

// Append the records of all rows, for a snapshot.
void session_rules_save (const session_rules_t *self, dt_buffer_t *out);

// Add the next record of a snapshot, whose name and value follow at `data`. False: it cannot come next.
bool session_rules_load (session_rules_t *self, const dtkv_node_record_t *record,
                         const uint8_t *data);

#endif // SESSION_RULES_H
