// fuzz_moment - any text as a moment. It is refused with a cause, or is in the past, and is printed in a
// form that names the same moment in any zone.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_moment_posix.h"

#define NOW_MS UINT64_C (1799242200000)

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    (void) setenv ("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    char *text = strndup (bytes > 0 ? (const char *) data : "", bytes);
    dt_moment_t moment = {0}, again;
    if (dt_moment_parse (text, NOW_MS, false, &moment)) {
        dt_assert (moment.time_ms > 0);
        dt_assert (moment.time_ms <= NOW_MS);
        dt_assert (dt_moment_parse (moment.text, NOW_MS, true, &again));
        dt_assert (again.time_ms == moment.time_ms);
    }
    dt_assert (moment.text[0] != 0);
    free (text);
    return 0;
}
