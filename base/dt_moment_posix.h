// dt_moment - a moment as people type it. Local times are in the process's time zone.

#ifndef DT_MOMENT_POSIX_H
#define DT_MOMENT_POSIX_H

#include <stdbool.h>
#include <stdint.h>

#define DT_MOMENT_FORMS "14:02, '20m ago', '2027-01-06 14:02:30' or 2027-01-06T14:02:30Z"

enum { DT_MOMENT_TEXT_BYTES = 200 };

typedef struct {
    uint64_t time_ms;                // Since 1970; never 0.
    char text[DT_MOMENT_TEXT_BYTES]; // The moment as dt_moment_write has it, or why it was refused.
} dt_moment_t;

// Read a moment that is not after `now_ms`, in one of DT_MOMENT_FORMS. A time without a date is of today.
// A time without a zone is local, and is refused if the clocks showed it twice or never, or if the text
// comes from another machine (`is_remote`). A bare number is never a time.
// If this returns false, moment->text is a sentence that says why, without the given text.
bool dt_moment_parse (const char *text, uint64_t now_ms, bool is_remote, dt_moment_t *moment);

// Write a moment in local time, with its zone [RFC 3339]: 2027-01-06T14:02:00.000+01:00.
void dt_moment_write (uint64_t time_ms, char text[DT_MOMENT_TEXT_BYTES]);

// Read a date, or a date and a time, of the past or the future. The default zone is UTC.
bool dt_moment_parse_utc (const char *text, uint64_t *time_ms);

#endif // DT_MOMENT_POSIX_H
