// dtctl_parse - numbers and guards as people write them (durations and sizes: base/dt_quantity.h).
// Pure.
//
// All return 0 and set the output, or DT_ERR_INVALID and leave it alone.

#ifndef DTCTL_PARSE_H
#define DTCTL_PARSE_H

#include <stdint.h>

#include "dtkv/client/dt_client_types.h"

// Digits only, at most max.
int dtctl_parse_number (const char *text, uint64_t max, uint64_t *number);

// One guard of PATH=TOKEN,PATH=TOKEN...; *text moves behind it and its comma. Tokens are digits
// only, so a path may hold commas and equal signs. The path is not copied.
int dtctl_parse_guard (const char **text, dt_bytes_t *path, uint64_t *token);

// A date, or a date and a time, as milliseconds since 1970. The default zone is UTC.
int dtctl_parse_time (const char *text, uint64_t *time_ms);

// When a timer is due. At least one of the numbers is 0.
typedef struct {
    bool is_given;
    uint64_t delay_ms;
    uint64_t at_ms;
} dtctl_due_t;

#define DTCTL_DELAY_FORM "a duration such as 10m, in ms, s, m, h or d, of at most 36525d"
#define DTCTL_AT_FORM    "a time such as 2031-05-01T09:00:00Z"

// The value of --at if `is_time`, and otherwise that of --delay.
int dtctl_parse_due (dt_bytes_t word, bool is_time, dtctl_due_t *due);

#endif // DTCTL_PARSE_H
