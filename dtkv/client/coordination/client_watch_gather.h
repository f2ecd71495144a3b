// client_watch_gather - the writes that a merge keeps back until they contain whole transactions (docs/design/sharding.md).
// Pure. Python and JavaScript have the same module.
//
// An entry of a transaction across groups comes with a tie: its own ticket, and a group and a ticket for each
// other entry that concerns the watch.

#ifndef CLIENT_WATCH_GATHER_H
#define CLIENT_WATCH_GATHER_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_watch.h"

// An entry that has not come yet.
typedef struct {
    uint64_t ticket;
    uint32_t group;  // 0: any entry that has been promised by now.
    uint32_t source; // The group whose tie has named it.
    bool is_sought;  // The streams have been reopened since then.
} client_missing_t;

// What a stream has said last about the entries that are still to come.
typedef struct {
    uint64_t index;   // Once everything up to this index has been taken,
    uint64_t ticket;  // no entry with a ticket up to this one follows.
    bool is_in_doubt; // A transaction in doubt keeps that ticket from rising.
} client_settled_t;

// All zero is empty.
typedef struct {
    dt_buffer_t missing; // Of client_missing_t.
    dt_buffer_t seen;    // The same for the entries with a tie that have come.
    dt_buffer_t changes;
    uint32_t count; // Of the changes.
    size_t weight;
} client_watch_gather_t;

void client_watch_gather_deinit (client_watch_gather_t *self);

// Take note of a tie, which is a checked run of numbers, or empty.
void client_watch_gather_note (client_watch_gather_t *self, uint32_t group, dt_bytes_t tie);

// Copy the changes of a write.
void client_watch_gather_keep (client_watch_gather_t *self, const dt_watch_event_t *event);

// Whether so much has been kept that the watch has to give up.
bool client_watch_gather_is_full (const client_watch_gather_t *self);

static inline size_t client_watch_gather_missing (const client_watch_gather_t *self,
                                                  client_missing_t **items)
{
    *items = (client_missing_t *) (void *) self->missing.data;
    return self->missing.bytes / sizeof **items;
}

#endif // CLIENT_WATCH_GATHER_H
