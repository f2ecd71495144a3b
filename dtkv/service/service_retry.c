#include "dtkv/service/service_retry.h"

#include <time.h>

#include "base/dt_pause_posix.h"
#include "transport/protocol/protocol_code.h"

static uint64_t s_clock_ms (clockid_t clock)
{
    struct timespec now;
    (void) clock_gettime (clock, &now);
    return (uint64_t) now.tv_sec * 1000 + (uint64_t) now.tv_nsec / 1000000;
}

uint64_t service_now_ms (void)
{
    return s_clock_ms (CLOCK_MONOTONIC);
}

uint64_t service_wall_ms (void)
{
    return s_clock_ms (CLOCK_REALTIME);
}

service_retry_t service_retry (uint64_t timeout_ms, uint32_t pause_ms,
                               bool (*is_interrupted) (void))
{
    const uint64_t now_ms = service_now_ms ();
    return (service_retry_t){.deadline_ms = timeout_ms > UINT64_MAX - now_ms ? UINT64_MAX
                                                                             : now_ms + timeout_ms,
                             .pause_ms = pause_ms,
                             .is_interrupted = is_interrupted};
}

bool service_retry_is_over (const service_retry_t *self)
{
    return service_now_ms () >= self->deadline_ms ||
           (self->is_interrupted && self->is_interrupted ());
}

bool service_retry_wait (const service_retry_t *self)
{
    if (service_retry_is_over (self)) {
        return false;
    }
    dt_pause_ms (self->pause_ms);
    return true;
}

bool service_may_pass (int code)
{
    return protocol_code (code)->retry & PROTOCOL_RETRY_COMMANDS;
}

bool service_retry_again (service_retry_t *self, int *code, const dt_result_t *result)
{
    self->is_in_doubt |=
        *code == DT_OUTCOME_UNKNOWN || (result && result->outcome == DT_OUTCOME_UNCERTAIN);
    if (!service_may_pass (*code)) {
        return false;
    }
    if (service_retry_wait (self)) {
        return true;
    }
    *code = self->is_in_doubt ? DT_OUTCOME_UNKNOWN : *code;
    return false;
}
