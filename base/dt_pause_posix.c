#include "base/dt_pause_posix.h"

#include <time.h>

thread_local dt_pausable_t *dt_pausable;

void dt_pause_ms (uint32_t duration_ms)
{
    if (dt_pausable) {
        dt_pausable->pause (dt_pausable, duration_ms);
        return;
    }
    const struct timespec pause = {duration_ms / 1000, (long) (duration_ms % 1000) * 1000000};
    (void) nanosleep (&pause, NULL);
}
