#include "dtkv/cli/text/dtctl_parse.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#include "base/dt_error.h"
#include "base/dt_quantity.h"

#define S_YEAR_10000_MS INT64_C (253402300800000)
#define S_100_YEARS_MS  (UINT64_C (36525) * 86400000)

int dtctl_parse_number (const char *text, uint64_t max, uint64_t *number)
{
    uint64_t value;
    int rc = dt_quantity_digits (&text, max, &value);
    if (rc != 0 || *text) {
        return DT_ERR_INVALID;
    }
    *number = value;
    return 0;
}

int dtctl_parse_guard (const char **text, dt_bytes_t *path, uint64_t *token)
{
    const char *start = *text;
    for (const char *equals = start; (equals = strchr (equals, '=')); equals++) {
        const char *end = equals + 1;
        uint64_t number;
        if (equals > start && dt_quantity_digits (&end, UINT64_MAX, &number) == 0 &&
            (!*end || *end == ',')) {
            *path = dt_bytes (start, (size_t) (equals - start));
            *token = number;
            *text = end + (*end == ',');
            return 0;
        }
    }
    return DT_ERR_INVALID;
}

// HH:MM[:SS[.fraction]][zone]. Returns the rest of the text, or NULL.
static const char *s_parse_clock (const char *text, struct tm *parts, int64_t *extra_ms)
{
    text = strptime (text, "%H:%M", parts);
    if (text && *text == ':') {
        text = strptime (text, ":%S", parts);
        if (text && (*text == '.' || *text == ',') && isdigit ((unsigned char) text[1])) {
            for (int64_t unit = 100; isdigit ((unsigned char) *++text); unit /= 10) {
                *extra_ms += (*text - '0') * unit;
            }
        }
    }
    if (text && *text) {
        text = strptime (text, "%z", parts);
        *extra_ms -= parts->tm_gmtoff * 1000;
    }
    return text;
}

int dtctl_parse_time (const char *text, uint64_t *time_ms)
{
    struct tm parts = {0};
    int64_t ms = 0;
    text = strptime (text, "%Y-%m-%d", &parts);
    if (text && (*text == 'T' || *text == ' ')) {
        text = s_parse_clock (text + 1, &parts, &ms);
    }
    const int day = parts.tm_mday; // timegm turns 30 February into a day in March.
    ms += (int64_t) timegm (&parts) * 1000;
    if (!text || *text || parts.tm_mday != day || ms < 0 || ms >= S_YEAR_10000_MS) {
        return DT_ERR_INVALID;
    }
    *time_ms = (uint64_t) ms;
    return 0;
}

int dtctl_parse_due (dt_bytes_t word, bool is_time, dtctl_due_t *due)
{
    char text[64] = "";
    uint64_t ms;
    if (word.bytes == 0 || word.bytes >= sizeof text || memchr (word.data, 0, word.bytes)) {
        return DT_ERR_INVALID;
    }
    memcpy (text, word.data, word.bytes);
    if (is_time ? dtctl_parse_time (text, &ms) != 0
                : dt_quantity_duration (text, &ms) != 0 || ms > S_100_YEARS_MS) {
        return DT_ERR_INVALID;
    }
    *due = (dtctl_due_t){.is_given = true, .delay_ms = is_time ? 0 : ms, .at_ms = is_time ? ms : 0};
    return 0;
}
