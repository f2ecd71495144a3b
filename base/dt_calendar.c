#include "base/dt_calendar.h"

#include <stdio.h>
#include <string.h>

#define LAST_MS UINT64_C (253402300799999)

enum { DAY_MS = 86400000 };

// The civil calendar is counted in eras of 400 years that begin on the first of March, so that the
// day which is there now and then is the last of its year.
enum { ERA_DAYS = 146097, DAYS_TO_1970 = 719468 };

int64_t dt_calendar_first_day (int64_t year, int64_t month)
{
    year -= month < 3;
    return year * 365 + year / 4 - year / 100 + year / 400 + ((month + 9) % 12 * 153 + 2) / 5 -
           DAYS_TO_1970;
}

static void s_put (char *to, uint64_t number, int digits)
{
    for (int i = digits; i-- > 0; number /= 10) {
        to[i] = (char) ('0' + number % 10);
    }
}

void dt_calendar_write (uint64_t time_ms, char text[DT_CALENDAR_BYTES])
{
    time_ms = time_ms < LAST_MS ? time_ms : LAST_MS;
    uint64_t days = time_ms / DAY_MS + DAYS_TO_1970;
    uint64_t day_of_era = days % ERA_DAYS;
    uint64_t year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    uint64_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    uint64_t month_from_march = (5 * day_of_year + 2) / 153;
    uint64_t month = month_from_march < 10 ? month_from_march + 3 : month_from_march - 9;
    memcpy (text, "0000-00-00T00:00:00.000Z", DT_CALENDAR_BYTES);
    s_put (text, days / ERA_DAYS * 400 + year_of_era + (month <= 2 ? 1 : 0), 4);
    s_put (text + 5, month, 2);
    s_put (text + 8, day_of_year - (153 * month_from_march + 2) / 5 + 1, 2);
    s_put (text + 11, time_ms / 3600000 % 24, 2);
    s_put (text + 14, time_ms / 60000 % 60, 2);
    s_put (text + 17, time_ms / 1000 % 60, 2);
    s_put (text + 20, time_ms % 1000, 3);
}

bool dt_calendar_read (const char text[DT_CALENDAR_BYTES], uint64_t *time_ms)
{
    char copy[DT_CALENDAR_BYTES + 1] = "";
    (void) snprintf (copy, sizeof copy, "%.*s", DT_CALENDAR_BYTES, text);
    int year, month, day, hour, minute, second, ms;
    if (sscanf (copy, "%4d-%2d-%2dT%2d:%2d:%2d.%3d", &year, &month, &day, &hour, &minute, &second,
                &ms) != 7) {
        return false;
    }
    // timegm would add the leap seconds of a zone such as right/UTC.
    const int64_t days = dt_calendar_first_day (year, month) + day - 1;
    const uint64_t found =
        (uint64_t) (days * DAY_MS + ((hour * 60 + minute) * 60 + second) * 1000 + ms);
    char same[DT_CALENDAR_BYTES];
    dt_calendar_write (found, same); // sscanf takes other spellings, and the 31st of February.
    if (memcmp (same, copy, sizeof same) != 0) {
        return false;
    }
    *time_ms = found;
    return true;
}
