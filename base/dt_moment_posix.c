#include "base/dt_moment_posix.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_calendar.h"
#include "base/dt_quantity.h"

enum { DAY_MS = 86400000, DATE_BYTES = 10 };

#define YEAR_10000_MS INT64_C (253402300800000)

// What a clock and a calendar show.
typedef struct {
    int64_t ms; // Since 1970, in UTC if there is a zone.
    bool has_clock;
    bool has_zone;
} s_written_t;

// HH:MM[:SS[.fraction]][zone], which is added to `written`. False unless that is the whole text.
static bool s_read_clock (const char *text, s_written_t *written)
{
    struct tm parts = {0};
    text = strptime (text, "%H:%M", &parts);
    if (text && *text == ':') {
        text = strptime (text, ":%S", &parts);
        if (text && (*text == '.' || *text == ',') && isdigit ((unsigned char) text[1])) {
            for (int64_t unit = 100; isdigit ((unsigned char) *++text); unit /= 10) {
                written->ms += (*text - '0') * unit;
            }
        }
    }
    written->has_clock = true;
    written->has_zone = text && *text;
    if (written->has_zone) {
        text = *text == 'z' ? text + 1 : strptime (text, "%z", &parts);
    }
    written->ms +=
        ((parts.tm_hour * 60 + parts.tm_min) * 60 + parts.tm_sec - parts.tm_gmtoff) * 1000;
    // strptime takes any two digits as the hours of an offset, and two leap seconds.
    return text && !*text && labs (parts.tm_gmtoff) < DAY_MS / 1000 && parts.tm_sec <= 60;
}

static bool s_read_date (const char *text, s_written_t *written)
{
    struct tm parts = {0};
    text = strptime (text, "%Y-%m-%d", &parts);
    const int day = parts.tm_mday; // timegm turns 30 February into a day in March.
    *written = (s_written_t){.ms = (int64_t) timegm (&parts) * 1000};
    return text && parts.tm_mday == day &&
           (!*text || (strchr ("Tt ", *text) && s_read_clock (text + 1, written)));
}

bool dt_moment_parse_utc (const char *text, uint64_t *time_ms)
{
    s_written_t written;
    if (!s_read_date (text, &written) || written.ms < 0 || written.ms >= YEAR_10000_MS) {
        return false;
    }
    *time_ms = (uint64_t) written.ms;
    return true;
}

// How far local clocks are ahead of UTC at a moment.
static int64_t s_offset_ms (int64_t time_ms)
{
    const time_t seconds = (time_t) (time_ms / 1000);
    struct tm parts;
    tzset ();
    return localtime_r (&seconds, &parts) ? (int64_t) parts.tm_gmtoff * 1000 : 0;
}

void dt_moment_write (uint64_t time_ms, char text[DT_MOMENT_TEXT_BYTES])
{
    const int minutes = time_ms < DAY_MS ? 0 : (int) (s_offset_ms ((int64_t) time_ms) / 60000);
    dt_calendar_write (time_ms + (uint64_t) ((int64_t) minutes * 60000), text);
    text[DT_CALENDAR_BYTES] = 0;
    if (minutes != 0) {
        (void) snprintf (text + DT_CALENDAR_BYTES - 1, DT_MOMENT_TEXT_BYTES - DT_CALENDAR_BYTES,
                         "%c%02d:%02d", minutes < 0 ? '-' : '+', abs (minutes) / 60,
                         abs (minutes) % 60);
    }
}

static bool s_refuse (dt_moment_t *moment, const char *why)
{
    (void) snprintf (moment->text, sizeof moment->text, "%s", why);
    return false;
}

// Turn what local clocks showed into UTC. They are not changed twice within two days.
static bool s_place_local (int64_t *ms, dt_moment_t *moment)
{
    const int64_t early = *ms - s_offset_ms (*ms - DAY_MS), late = *ms - s_offset_ms (*ms + DAY_MS);
    const bool is_early = early + s_offset_ms (early) == *ms;
    const bool is_late = late + s_offset_ms (late) == *ms;
    if (is_early && is_late && early != late) {
        char one[DT_MOMENT_TEXT_BYTES], other[DT_MOMENT_TEXT_BYTES];
        dt_moment_write ((uint64_t) early, one);
        dt_moment_write ((uint64_t) late, other);
        (void) snprintf (
            moment->text, sizeof moment->text,
            "this time is ambiguous, because the clocks went back; write %.40s or %.40s", one,
            other);
        return false;
    }
    *ms = is_early ? early : late;
    return is_early || is_late ||
           s_refuse (moment, "this local time does not exist, because the clocks went forward");
}

static bool s_accept (int64_t ms, uint64_t now_ms, dt_moment_t *moment)
{
    if (ms <= 0) {
        return s_refuse (moment, "this time is not after the start of 1970");
    }
    if ((uint64_t) ms > now_ms) {
        char now[DT_MOMENT_TEXT_BYTES];
        dt_moment_write (now_ms, now);
        (void) snprintf (moment->text, sizeof moment->text,
                         "this time is in the future; it is now %.40s", now);
        return false;
    }
    moment->time_ms = (uint64_t) ms;
    dt_moment_write (moment->time_ms, moment->text);
    return true;
}

// A duration with a unit, up to the end of the text or to `ending`.
static bool s_read_age (const char *text, const char *ending, uint64_t *age_ms)
{
    char duration[64];
    const size_t bytes = strcspn (text, " ");
    (void) snprintf (duration, sizeof duration, "%.*s", (int) (bytes < 63 ? bytes : 0), text);
    return strcmp (text + bytes, ending) == 0 && duration[strspn (duration, "0123456789.")] &&
           dt_quantity_duration (duration, age_ms) == 0;
}

// Shortly after midnight, 23:50 may mean yesterday, but it may also be a slip. So it is not guessed.
static bool s_place_today (int64_t clock_ms, uint64_t now_ms, dt_moment_t *moment)
{
    const int64_t local_ms = (int64_t) now_ms + s_offset_ms ((int64_t) now_ms);
    int64_t ms = local_ms - local_ms % DAY_MS + clock_ms;
    char yesterday[DT_CALENDAR_BYTES];
    dt_calendar_write ((uint64_t) (ms - DAY_MS), yesterday);
    if (!s_place_local (&ms, moment)) {
        return false;
    }
    if (ms > (int64_t) now_ms) {
        (void) snprintf (moment->text, sizeof moment->text,
                         "today, this time is in the future; for yesterday, write '%.*s %.8s'",
                         DATE_BYTES, yesterday, yesterday + DATE_BYTES + 1);
        return false;
    }
    return s_accept (ms, now_ms, moment);
}

bool dt_moment_parse (const char *text, uint64_t now_ms, bool is_remote, dt_moment_t *moment)
{
    uint64_t age_ms;
    if (s_read_age (text, " ago", &age_ms)) {
        return s_accept (age_ms < now_ms ? (int64_t) (now_ms - age_ms) : 0, now_ms, moment);
    }
    if (s_read_age (text, "", &age_ms)) {
        return s_refuse (moment, "a duration needs the word ago, and quotes, as in '20m ago'");
    }
    s_written_t written = {0};
    const bool is_today = s_read_clock (text, &written);
    if (!is_today && !s_read_date (text, &written)) {
        return s_refuse (moment, is_remote ? "expected a time such as 2027-01-06T14:02:30Z or "
                                             "'20m ago'; in a URL, write + as %2B"
                                           : "expected a time such as " DT_MOMENT_FORMS);
    }
    if (!written.has_clock) {
        return s_refuse (moment, "a date needs a time of day, as in 2027-01-06T14:02:30Z");
    }
    if (is_today ? written.has_zone || is_remote : !written.has_zone && is_remote) {
        return s_refuse (moment, "this time is ambiguous; give both its date and its zone, as in "
                                 "2027-01-06T14:02:30Z");
    }
    if (is_today) {
        return s_place_today (written.ms, now_ms, moment);
    }
    return (written.has_zone || s_place_local (&written.ms, moment)) &&
           s_accept (written.ms, now_ms, moment);
}
