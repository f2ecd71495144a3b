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

#endif // DTCTL_PARSE_H
