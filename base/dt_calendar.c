#include "base/dt_calendar.h"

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

static uint64_t s_get (const char *from, int digits)
{
    uint64_t number = 0;
    for (int i = 0; i < digits; i++) {
        number = number * 10 + (uint64_t) (from[i] - '0');
    }
    return number;
}

bool dt_calendar_read (const char text[DT_CALENDAR_BYTES], uint64_t *time_ms)
{
    static const char form[] = "0000-00-00T00:00:00.000Z";
    for (int i = 0; i < DT_CALENDAR_BYTES; i++) {
        if (form[i] == '0' ? text[i] < '0' || text[i] > '9' : text[i] != form[i]) {
            return false;
        }
    }
    uint64_t year = s_get (text, 4);
    uint64_t month = s_get (text + 5, 2);
    uint64_t day = s_get (text + 8, 2);
    if (year < 1970 || month < 1 || month > 12 || day < 1) {
        return false;
    }
    uint64_t days = (uint64_t) dt_calendar_first_day ((int64_t) year, (int64_t) month) + day - 1;
    uint64_t found = days * DAY_MS + s_get (text + 11, 2) * 3600000 + s_get (text + 14, 2) * 60000 +
                     s_get (text + 17, 2) * 1000 + s_get (text + 20, 3);
    char same[DT_CALENDAR_BYTES];
    dt_calendar_write (found, same); // there is no 31st of February
    if (memcmp (same, text, sizeof same) != 0) {
        return false;
    }
    *time_ms = found;
    return true;
}
