// dtkv_versions_order - whether the stamps of kept writes have the order in which those were made (docs/design/sharding.md).

#ifndef DTKV_VERSIONS_ORDER_H
#define DTKV_VERSIONS_ORDER_H

#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_ops.h"

// The pointers are borrowed.
typedef struct {
    const dtkv_view_t *view;
    const dtkv_scope_t *scope;
    uint64_t index;
    protocol_moment_t moment; // Of that index.
    uint64_t setback_ms; // The lowest time to which a later write shows that a clock has gone back.
} dtkv_versions_order_t;

// The result's `moment` has the doubts that this group has about the times of its stamps.
dtkv_versions_order_t dtkv_versions_order (const dtkv_view_t *view, const dtkv_scope_t *scope,
                                           uint64_t index, protocol_moment_t moment);

// The stamp of a change of a path that may be on either side of the moment; 0 if there is none.
uint64_t dtkv_versions_order_doubt (const dtkv_versions_order_t *self, msgpack_slice_t path);

#endif // DTKV_VERSIONS_ORDER_H
