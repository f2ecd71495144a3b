// Any bytes as the start of a connection: the verdicts do not depend on how the bytes were split.

#include "base/dt_assert.h"
#include "transport/zmtp/zmtp_opening.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    zmtp_opening_t whole = {0}, split = {0};
    if (bytes > 0) {
        zmtp_opening_add (&whole, data, bytes);
    }
    bool is_plain = zmtp_opening_is_plain (&whole);
    for (size_t i = 0; i < bytes; i++) {
        zmtp_opening_add (&split, data + i, 1);
        bool is_known = i + 1 >= ZMTP_OPENING_MECHANISM_BYTES;
        dt_assert (zmtp_opening_is_plain (&split) == (is_known && is_plain));
    }
    dt_assert (zmtp_opening_is_oversized (&split, 0) == zmtp_opening_is_oversized (&whole, 0));
    return 0;
}
