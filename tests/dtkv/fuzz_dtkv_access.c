// fuzz_dtkv_access - values below @access of any bytes.
//
// Whatever stands there, it is read to the end or to the first line that is wrong, and the slices of
// what was read lie inside it.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "raft/session/dtkv_access_text.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    // A copy of just these bytes, so that reading behind them is noticed.
    uint8_t *copy = malloc (bytes + !bytes);
    memcpy (copy, data, bytes);
    for (int of_role = 0; of_role < 2; of_role++) {
        dtkv_access_line_t line;
        dtkv_access_text_t text = {.left = {copy, bytes}, .of_role = of_role};
        while (dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, &line)) {
            dt_assert (line.text.bytes <= bytes);
            dt_assert (line.text.bytes == 0 || line.text.data >= copy);
            dt_assert (line.text.bytes == 0 || line.text.data + line.text.bytes <= copy + bytes);
            dt_assert (line.kind != DTKV_ACCESS_GRANT || line.rights != 0);
            dt_assert (line.kind != DTKV_ACCESS_KEY || line.number > 1);
            dt_assert (!of_role || line.kind == DTKV_ACCESS_GRANT);
        }
        dt_assert (text.why || text.left.bytes == 0);
        dt_assert (text.line <= bytes + 1);
    }
    dt_buffer_t ordered = {0};
    dtkv_access_text_order ((msgpack_slice_t){copy, bytes}, &ordered);
    dt_assert (ordered.bytes == bytes);
    dt_buffer_deinit (&ordered);
    free (copy);
    return 0;
}
