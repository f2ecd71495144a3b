#include "dtkv/service/service_past.h"

#include <string.h>

#include "base/dt_calendar.h"
#include "base/dt_moment_posix.h"
#include "dtkv/client/calls/client_diff.h"

uint64_t service_past_earliest_ms (const dt_result_t *result)
{
    char text[DT_CALENDAR_BYTES + 1] = "";
    if (dt_result_reason (result) == DT_REASON_BEFORE_PAST &&
        result->message.bytes >= DT_CALENDAR_BYTES) {
        const char *end = (const char *) result->message.data + result->message.bytes;
        memcpy (text, end - DT_CALENDAR_BYTES, DT_CALENDAR_BYTES);
    }
    uint64_t time_ms;
    return dt_moment_parse_utc (text, &time_ms) ? time_ms : 0;
}

int service_past_of_team (service_caller_t *caller, dt_bytes_t path, uint64_t *from_ms)
{
    enum { TRIES_MAX = 100 }; // Each group that has had a part of the path may name a later time.
    dt_result_t *result = NULL;
    int code = DT_COMPACTED;
    uint64_t next_ms = *from_ms = 1;
    for (int i = 0; i < TRIES_MAX && next_ms >= *from_ms; i++) {
        const dt_call_options_t options = caller->options (caller, DT_COUNT_ONLY | DT_KEYS_ONLY);
        const dt_diff_range_t range = {DT_AT_TIME (next_ms), .items_max = 1};
        const client_diff_hooks_t hooks = {.is_exact = true};
        *from_ms = next_ms;
        dt_result_free (&result);
        code = client_diff (caller->client, path, &range, &options, &hooks, &result);
        next_ms = service_past_earliest_ms (result);
        next_ms = next_ms == *from_ms ? next_ms + 1 : next_ms;
    }
    // An erasure, or a write that spans groups, may still keep the whole directory from that time.
    code = *from_ms > 1 && code == DT_COMPACTED ? DT_SUCCESS : code;
    dt_result_free (&result);
    return code;
}
