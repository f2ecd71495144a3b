// dtkv_splices - stores a kept version of a `%types` key as its difference to a later one (docs/design/store.md).
//
// Such a V row has the kind ERASED, which is what older programs take it for, and this data in msgpack:
//
//     the index of its base, which is a later version of the same path
//     any number of pieces: a bin, or the offset and the length of bytes in the base's value
//
// The base is the next version. For every 32nd version it is the next such one, and every 1,024th stays
// whole. So at most 62 splices lead to a value, and nothing depends on the oldest version.
//
// FROZEN: the rows are a part of the state from level 12 on.

#ifndef DTKV_SPLICES_H
#define DTKV_SPLICES_H

#include "dtkv/core/modules/versions/dtkv_versions.h"

static inline bool dtkv_state_is_spliced (dtkv_state_t state)
{
    return state.kind == DTKV_STATE_ERASED && state.value.bytes > 0;
}

// Turn a spliced state of a path into a key, whose value is made in the buffer. Any other state is
// returned as it is, and so is one whose base was erased.
dtkv_state_t dtkv_splices_resolve (const dtkv_versions_t *self, msgpack_slice_t path,
                                   dtkv_state_t state, dt_buffer_t *value);

// Call this with a path's new version. It replaces the rows of earlier ones.
void dtkv_splices_add (dtkv_versions_t *self, dtkv_scope_t *scope, const dtkv_row_t *version);

// Call this before dropping a version that may not be the oldest. Returns the steps of trimming it took.
uint32_t dtkv_splices_release (dtkv_versions_t *self, dtkv_scope_t *scope, msgpack_slice_t path,
                               const dtkv_row_t *version);

#endif // DTKV_SPLICES_H
