// dtkv_caller - the sessions of a request, as a group other than their home sees them (docs/design/sharding.md).
//
// A part of a transaction across groups runs under a guest of the client's session, and attaches keys to
// guests. The trial finds out what is the client's own. The hold keeps that, so the commit does the same.

#ifndef DTKV_CALLER_H
#define DTKV_CALLER_H

#include "dtkv/core/modules/migration/dtkv_step.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/ops/dtkv_visit.h"

typedef struct dtkv_caller {
    // Of the request's session. `home_id` is 0 without one, and `client_id` is 0 if a program names it.
    dtkv_identity_t identity;
    uint64_t session;   // The id of its guest, which exists only if it is in `guests`.
    dt_buffer_t guests; // Owned: the dtkv_guest_t that the part needs, in the order of `home_id`.
    dt_buffer_t owners; // Owned: the ids of other sessions of this group that are the client's.

    // The hold does not keep the rest. All zero: `owners` is complete.
    bool is_searching;
    uint64_t principal;                 // As in a session that the client would open here.
    uint64_t writer;                    // Of the client's keys, if that is its client id; or 0.
    const dtkv_session_t *unidentified; // An owner that may be the client's; or NULL.
} dtkv_caller_t;

void dtkv_caller_deinit (dtkv_caller_t *self);

// Empty bytes are read as a caller without sessions.
void dtkv_caller_write (const dtkv_caller_t *self, dt_buffer_t *out);
void dtkv_caller_read (dtkv_caller_t *self, msgpack_slice_t encoded);

static inline dtkv_guest_t *dtkv_caller_guests (const dtkv_caller_t *self, size_t *count)
{
    *count = self->guests.bytes / sizeof (dtkv_guest_t);
    return (dtkv_guest_t *) (void *) self->guests.data;
}

// The entry of `guests` for a session of the home; NULL if there is none.
dtkv_guest_t *dtkv_caller_guest (const dtkv_caller_t *self, uint64_t home_id);

// Whether a node that belongs to another session than `session` is the client's all the same.
bool dtkv_caller_owns (dtkv_caller_t *self, const dtkv_sessions_t *sessions,
                       const dtkv_node_t *node);

// NULL unless the write is such a part.
static inline dtkv_caller_t *dtkv_caller_of (const dtkv_context_t *context)
{
    return context->part ? context->part->caller : NULL;
}

// Whether a session is a guest of the one that an identity names.
bool dtkv_guest_represents (const dtkv_session_t *guest, const dtkv_identity_t *identity);

// The session that the operation of a place attaches a key to; 0 if there is none.
uint64_t dtkv_place_attaches (const dtkv_place_t *place);

// Whether the operation of a place may give the request's session a key, a lock or jobs.
bool dtkv_place_acquires (const dtkv_place_t *place);

#endif // DTKV_CALLER_H
