// dt_aligned - aligned blocks that come and go.
//
// glibc before 2.38 cannot reuse a freed block for an aligned allocation of the same size, so such blocks
// would make the heap grow. These lie inside ordinary blocks.

#ifndef DT_ALIGNED_H
#define DT_ALIGNED_H

#include <stdint.h>
#include <stdlib.h>

#include "base/dt_memory.h"

// The alignment is a power of two, and at least that of a pointer.
static inline void *dt_aligned_new (size_t alignment, size_t bytes)
{
    uint8_t *outer = dt_malloc (alignment + bytes);
    void *block = outer + alignment - (uintptr_t) outer % alignment;
    ((void **) block)[-1] = outer;
    return block;
}

static inline void dt_aligned_free (void *block)
{
    if (block) {
        free (((void **) block)[-1]);
    }
}

#endif // DT_ALIGNED_H
