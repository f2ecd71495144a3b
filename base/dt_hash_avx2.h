// dt_hash_avx2 - XXH3 compiled for AVX2. Only dt_hash.c calls it, and only if the processor has AVX2.

#ifndef DT_HASH_AVX2_H
#define DT_HASH_AVX2_H

#include <stddef.h>
#include <stdint.h>

// The same value as dt_hash64.
uint64_t dt_hash64_avx2 (const void *data, size_t bytes, uint64_t seed);

#endif // DT_HASH_AVX2_H
