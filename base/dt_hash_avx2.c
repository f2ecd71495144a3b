// A distribution builds libxxhash for the oldest processors. This file compiles the library's header
// again, with the compiler's option for AVX2.

#include "base/dt_hash_avx2.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t dt_hash64_avx2 (const void *data, size_t bytes, uint64_t seed)
{
    return XXH3_64bits_withSeed (data, bytes, seed);
}
