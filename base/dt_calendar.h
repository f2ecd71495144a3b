// dt_calendar - moments as people write them: 2026-01-31T23:59:59.999Z [RFC 3339]. Pure.

#ifndef DT_CALENDAR_H
#define DT_CALENDAR_H

#include <stdbool.h>
#include <stdint.h>

enum { DT_CALENDAR_BYTES = 24 };

// The first day of a month, in days since 1970. Month 13 is the next January.
int64_t dt_calendar_first_day (int64_t year, int64_t month);

// Write milliseconds since 1970, without a terminating zero. What is behind the year 9999 is
// written as its last moment.
void dt_calendar_write (uint64_t time_ms, char text[DT_CALENDAR_BYTES]);

// Read one back. False: it is none.
bool dt_calendar_read (const char text[DT_CALENDAR_BYTES], uint64_t *time_ms);

#endif // DT_CALENDAR_H
