#include "base/dt_crc32c.h"

#include <isa-l.h>
#include <limits.h>
#include <stdint.h>
#include <string.h>

#ifdef __x86_64__
#include <immintrin.h>

// ISA-L's code for AVX-512 returns with the upper halves of vector registers in use. On processors
// since Ice Lake the next SSE instruction then saves them and the next AVX one brings them back:
// 140 ns for each record of the log.
__attribute__ ((target ("avx"))) static void s_leave_upper_halves (void)
{
    _mm256_zeroupper ();
}

enum { SHORT_BYTES = 128 }; // up to here the processor's own instruction is the fastest

__attribute__ ((target ("sse4.2"))) static uint32_t s_short (uint32_t state, const uint8_t *place,
                                                             size_t bytes)
{
    uint64_t wide = state;
#pragma GCC unroll 4
    for (; bytes >= 8; bytes -= 8, place += 8) {
        uint64_t word;
        memcpy (&word, place, sizeof word);
        wide = _mm_crc32_u64 (wide, word);
    }
    state = (uint32_t) wide;
    if (bytes >= 4) {
        uint32_t half;
        memcpy (&half, place, sizeof half);
        state = _mm_crc32_u32 (state, half);
        bytes -= 4;
        place += 4;
    }
    for (; bytes > 0; bytes--, place++) {
        state = _mm_crc32_u8 (state, *place);
    }
    return state;
}
#endif

// Apart, or each short piece would pay for the registers that this one saves.
__attribute__ ((noinline)) static uint32_t s_long (uint32_t state, const void *data, size_t bytes)
{
    // ISA-L takes an int length and leaves both inversions to the caller.
    unsigned char *place = (unsigned char *) (uintptr_t) data;
    while (bytes > 0) {
        int run = bytes > INT_MAX ? INT_MAX : (int) bytes;
        state = crc32_iscsi (place, run, state);
        place += run;
        bytes -= (size_t) run;
    }
#ifdef __x86_64__
    if (__builtin_cpu_supports ("avx")) {
        s_leave_upper_halves ();
    }
#endif
    return state;
}

uint32_t dt_crc32c (uint32_t crc, const void *data, size_t bytes)
{
#ifdef __x86_64__
    if (bytes <= SHORT_BYTES && __builtin_cpu_supports ("sse4.2")) {
        return ~s_short (~crc, data, bytes);
    }
#endif
    return ~s_long (~crc, data, bytes);
}
