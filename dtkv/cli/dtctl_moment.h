// dtctl_moment - a moment of the past on the command line: an index, or a time.

#ifndef DTCTL_MOMENT_H
#define DTCTL_MOMENT_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/tree/document_past.h"

// clang-format off
#define DTCTL_FLAG_AT \
    {"at", 0, "WHEN", "read the state at this time or index, such as 14:02 or '20m ago'", false}
// clang-format on

// For a command's help.
#define DTCTL_MOMENT_HELP                                                                          \
    "A time is 14:02 (today, in your time zone), '20m ago', '2027-01-06 14:02:30' or\n"            \
    "2027-01-06T14:02:30Z. A number is an index. dtctl status shows how far back you can go.\n"

// Read a plain index, or a time as DT_AT_TIME, and say which moment that time is. A NULL text leaves *index
// as it is. Returns 0, or an exit code after complaining.
int dtctl_take_moment (dtctl_t *self, const char *text, uint64_t *index);

// After dtctl_connect: have the client wait for replays, and say so on a terminal.
void dtctl_await_replays (dtctl_t *self);

// Do that, and then document_past_choose. Returns 0, or an exit code after complaining.
int dtctl_choose_past (dtctl_t *self, dt_bytes_t path, document_past_use_t use, uint64_t *index);

#endif // DTCTL_MOMENT_H
