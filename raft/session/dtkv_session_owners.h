// dtkv_session_owners - how many sessions and kept replies each principal has, so that none takes
// those of all.

#ifndef DTKV_SESSION_OWNERS_H
#define DTKV_SESSION_OWNERS_H

#include <stdint.h>

typedef struct {
    uint64_t principal;
    uint32_t sessions; // never 0
    uint64_t bytes;    // Of the replies that they keep. Not counted for principal 0.
} dtkv_session_owner_t;

typedef struct {
    dtkv_session_owner_t *items; // owned, ascending by principal
    uint32_t count;
    uint32_t capacity;
} dtkv_session_owners_t; // all zero: nobody has any

void dtkv_session_owners_deinit (dtkv_session_owners_t *self);

uint32_t dtkv_session_owners_count (const dtkv_session_owners_t *self, uint64_t principal);

// The entry of a principal that has sessions (asserted). Valid until the next add or remove.
dtkv_session_owner_t *dtkv_session_owners_at (const dtkv_session_owners_t *self,
                                              uint64_t principal);

// He has one more, or one less of those he has (asserted).
void dtkv_session_owners_add (dtkv_session_owners_t *self, uint64_t principal);
void dtkv_session_owners_remove (dtkv_session_owners_t *self, uint64_t principal);

#endif // DTKV_SESSION_OWNERS_H
