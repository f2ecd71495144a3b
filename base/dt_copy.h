// dt_copy - copies that leave the processor's cache to others.

#ifndef DT_COPY_H
#define DT_COPY_H

#include <stddef.h>
#include <string.h>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

// Copy to memory that will not be read soon: it is not brought into the cache, and nothing leaves
// it for that. `bytes` is a multiple of 64, and so is `to`.
static inline void dt_copy_past_cache (void *to, const void *from, size_t bytes)
{
#ifdef __SSE2__
    __m128i *out = (__m128i *) to;
    const __m128i *in = (const __m128i *) from;
    for (size_t i = 0; i < bytes / sizeof *out; i += 4) {
        __m128i one = _mm_loadu_si128 (in + i);
        __m128i two = _mm_loadu_si128 (in + i + 1);
        __m128i three = _mm_loadu_si128 (in + i + 2);
        __m128i four = _mm_loadu_si128 (in + i + 3);
        _mm_stream_si128 (out + i, one);
        _mm_stream_si128 (out + i + 1, two);
        _mm_stream_si128 (out + i + 2, three);
        _mm_stream_si128 (out + i + 3, four);
    }
#else
    memcpy (to, from, bytes);
#endif
}

// Call this before another thread is told of such copies. Ordinary barriers do not order them.
static inline void dt_copy_fence (void)
{
#ifdef __SSE2__
    _mm_sfence ();
#endif
}

#endif // DT_COPY_H
