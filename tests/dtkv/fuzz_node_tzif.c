// fuzz_node_tzif - any bytes as the file of a time zone.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/server/zones/node_tzif.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    enum { FROM_S = 1800000000, TO_S = 1900000000, DAY_S = 86400 };
    const dt_buffer_t file = {dt_memdup (data, bytes), bytes, bytes};
    dtkv_zone_t zone = {0};
    const bool is_read = node_tzif_read (&file, FROM_S, TO_S, &zone);
    dt_assert (is_read == (zone.count > 0));
    for (uint32_t i = 0; i < zone.count; i++) {
        const dtkv_zone_period_t period = zone.periods[i];
        dt_assert (llabs (period.offset_s) < DAY_S);
        dt_assert (i == 0 ? period.from_s == 0 : period.from_s > zone.periods[i - 1].from_s);
    }
    free (file.data);
    return 0;
}
