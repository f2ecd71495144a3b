// dtkv_fallback - reports writes that a low feature level made the store carry out as older versions do.
//
// Such a request must not be refused, because those versions accepted it. The node warns instead.

#ifndef DTKV_FALLBACK_H
#define DTKV_FALLBACK_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/ops/dtkv_level.h"

// The DTKV_FALLBACK_* bits of the successful writes since the last call. They are not replicated.
uint32_t dtkv_store_take_fallbacks (dtkv_store_t *self);

#endif // DTKV_FALLBACK_H
