#include "base/dt_hash.h"

#include <xxhash.h>

#include "base/dt_hash_avx2.h"

uint64_t dt_hash64 (const void *data, size_t bytes, uint64_t seed)
{
#ifdef DT_HASH_AVX2
    enum { SCALAR_BYTES_MAX = 240 }; // XXH3 uses vector instructions only for longer input.
    if (bytes > SCALAR_BYTES_MAX && __builtin_cpu_supports ("avx2")) {
        return dt_hash64_avx2 (data, bytes, seed);
    }
#endif
    return XXH3_64bits_withSeed (data, bytes, seed);
}
