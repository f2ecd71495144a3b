// dtkv_stamps - the clock that gives out stamps, and the way from an index to its stamp (docs/design/sharding.md).
//
// A group has a clock, which is its C row, for as long as one of its scopes has stamps or is a part.

#ifndef DTKV_STAMPS_H
#define DTKV_STAMPS_H

#include "dtkv/core/modules/versions/dtkv_versions.h"

// The highest stamp that the group has given out or seen; 0 if it has no clock. Accepts NULL.
uint64_t dtkv_stamps_latest (const dtkv_versions_t *self);

// Make the clock show at least a stamp. This creates the clock if there is none.
void dtkv_stamps_observe (dtkv_versions_t *self, uint64_t stamp);

// Remove the clock if no scope needs it.
void dtkv_stamps_tidy (dtkv_versions_t *self);

// Give out a stamp that is higher than all before it. 0 if there is no clock. Accepts NULL.
uint64_t dtkv_stamps_next (dtkv_versions_t *self, uint64_t wall_ms, bool spans_groups);

// Call this after any row has been added, and before it is removed.
void dtkv_stamps_note (dtkv_versions_t *self, const dtkv_row_t *row, bool is_added);

// What the kept writes of a scope with stamps say about an index.
protocol_moment_t dtkv_stamps_find (const dtkv_versions_t *self, const dtkv_scope_t *scope,
                                    uint64_t index);

// The index to show for a stamp; 0 if its write is no longer kept.
uint64_t dtkv_stamps_index (const dtkv_versions_t *self, const dtkv_scope_t *scope, uint64_t stamp);

#endif // DTKV_STAMPS_H
