#include "dtkv/core/modules/topics/dtkv_cron.h"

#include <string.h>

#include "base/dt_assert.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"

enum { SECOND, MINUTE, HOUR, DAY, MONTH, WEEKDAY };
enum { DAY_S = 86400, SUNDAY = 7, LAST_DAY = 0, LEAP_YEAR = 2000 };

static const char *const s_months[] = {"january",  "february", "march",  "april",     "may",
                                       "june",     "july",     "august", "september", "october",
                                       "november", "december", NULL};
static const char *const s_weekdays[] = {"sunday",   "monday", "tuesday",  "wednesday",
                                         "thursday", "friday", "saturday", NULL};

static const struct {
    const char *name;
    unsigned least, most;
    const char *const *words; // The names of the values, from the least on.
} s_fields[DTKV_CRON_FIELDS] = {
    {"second", 0, 59, NULL},    {"minute", 0, 59, NULL},
    {"hour", 0, 23, NULL},      {"day of month", 1, 31, NULL},
    {"month", 1, 12, s_months}, {"day of week", 0, SUNDAY, s_weekdays},
};

static const char *const s_shorthands[][2] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
};

static bool s_has (const dtkv_cron_t *self, unsigned field, int64_t value)
{
    return self->fields[field] >> value & 1;
}

static int s_month_days (int64_t year, int month)
{
    const bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return month == 2 ? 28 + is_leap : 30 + (month + month / 8) % 2;
}

// --- reading -------------------------------------------------------------------------------------

static bool s_skip (const char **text, char wanted)
{
    const bool is_there = **text == wanted;
    *text += is_there;
    return is_there;
}

// Read a number, or one of the words or its first three letters.
static bool s_read_value (const char **text, const char *const *words, unsigned least,
                          unsigned *value)
{
    const size_t letters = strspn (*text, "abcdefghijklmnopqrstuvwxyz");
    for (unsigned i = 0; words && words[i]; i++) {
        if ((letters == 3 || letters == strlen (words[i])) &&
            strncmp (*text, words[i], letters) == 0) {
            *text += letters;
            *value = least + i;
            return true;
        }
    }
    const char *start = *text;
    for (*value = 0; **text >= '0' && **text <= '9' && *value < 1000; (*text)++) {
        *value = *value * 10 + (unsigned) (**text - '0');
    }
    return *text > start;
}

// Add one item of a field's list. Returns NULL, or what is wrong with it.
static const char *s_read_item (const char **text, unsigned field, uint64_t *bits)
{
    static const char unreadable[] = "is not a value, a range, a step or a list of these";
    const char *const *words = s_fields[field].words;
    const unsigned least = s_fields[field].least, most = s_fields[field].most;
    unsigned from = least, to = most - (field == WEEKDAY), step = 1;
    if (field == DAY && s_skip (text, 'l')) {
        *bits |= 1 << LAST_DAY;
        return **text && **text != ',' ? unreadable : NULL;
    }
    if (!s_skip (text, '*') && !((field == DAY || field == WEEKDAY) && s_skip (text, '?'))) {
        if (!s_read_value (text, words, least, &from)) {
            return unreadable;
        }
        if (!s_skip (text, '-')) {
            to = **text == '/' && from < to ? to : from;
        } else if (!s_read_value (text, words, least, &to)) {
            return unreadable;
        }
    }
    if ((s_skip (text, '/') && !s_read_value (text, NULL, 0, &step)) || (**text && **text != ',')) {
        return unreadable;
    }
    to = field == WEEKDAY && from > 0 && to == 0 ? SUNDAY : to;
    if (from < least || from > most || to > most) {
        return "is out of range";
    }
    if (from > to) {
        return "has a range that runs backwards; write it as two ranges";
    }
    if (step == 0 || step > most - least + 1) {
        return "has a step that is 0, or larger than the whole range";
    }
    for (unsigned value = from; value <= to; value += step) {
        *bits |= UINT64_C (1) << (field == WEEKDAY ? value % SUNDAY : value);
    }
    return NULL;
}

static int s_read_field (dtkv_cron_t *self, unsigned field, const char *word, dt_buffer_t *why)
{
    const char *rest = word, *fault;
    do {
        fault = s_read_item (&rest, field, &self->fields[field]);
    } while (!fault && s_skip (&rest, ','));
    return fault ? dtkv_refuse (why, DTKV_INVALID_VALUE,
                                "in the cron expression, the %s (%u to %u) `%.40s` %s",
                                s_fields[field].name, s_fields[field].least, s_fields[field].most,
                                word, fault)
                 : 0;
}

// Copy the text in lower case, with a zero after each word. Returns the number of words.
static unsigned s_split (msgpack_slice_t text, char *copy, const char *words[DTKV_CRON_FIELDS])
{
    unsigned count = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        const uint8_t byte = text.data[i];
        copy[i] = (char) (byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r' ? 0
                          : byte >= 'A' && byte <= 'Z' ? byte - 'A' + 'a'
                          : byte < ' ' || byte > '~'   ? '_'
                                                       : byte);
        if (copy[i] && (i == 0 || !copy[i - 1]) && count++ < DTKV_CRON_FIELDS) {
            words[count - 1] = copy + i;
        }
    }
    copy[text.bytes] = 0;
    return count;
}

// Each date falls on each weekday in some year.
static bool s_ever_comes (const dtkv_cron_t *self)
{
    bool comes = self->takes_either_day;
    for (int month = 1; month <= 12; month++) {
        const uint64_t days = (UINT64_C (2) << s_month_days (LEAP_YEAR, month)) - 1;
        comes |= s_has (self, MONTH, month) && (self->fields[DAY] & days);
    }
    return comes;
}

static bool s_is_star (const char *word)
{
    return *word == '*' || *word == '?';
}

int dtkv_cron_parse (dtkv_cron_t *self, msgpack_slice_t text, dt_buffer_t *why)
{
    if (text.bytes > DTKV_CRON_BYTES_MAX) {
        return dtkv_refuse (why, DTKV_INVALID_VALUE, "a cron expression may have at most %d bytes",
                            DTKV_CRON_BYTES_MAX);
    }
    char copy[DTKV_CRON_BYTES_MAX + 1];
    const char *all[1 + DTKV_CRON_FIELDS] = {"0"}; // With five fields, this is the second.
    unsigned count = s_split (text, copy, all + 1);
    for (size_t i = 0; count == 1 && i < sizeof s_shorthands / sizeof *s_shorthands; i++) {
        if (strcmp (all[1], s_shorthands[i][0]) == 0) {
            const char *full = s_shorthands[i][1];
            count =
                s_split ((msgpack_slice_t){(const uint8_t *) full, strlen (full)}, copy, all + 1);
        }
    }
    if (count != 5 && count != 6) {
        return dtkv_refuse (why, DTKV_INVALID_VALUE,
                            "a cron expression needs 5 fields (minute, hour, day of month, month, "
                            "day of week), or 6 with the second first, but has %u. You can also "
                            "give @hourly, @daily, @weekly, @monthly or @yearly",
                            count);
    }
    const char *const *words = all + (count - 5);
    *self = (dtkv_cron_t){
        .takes_either_day = !s_is_star (words[DAY]) && !s_is_star (words[WEEKDAY]),
        .is_fixed = !s_is_star (words[MINUTE]) && !s_is_star (words[HOUR]),
    };
    for (unsigned field = 0; field < DTKV_CRON_FIELDS; field++) {
        const int code = s_read_field (self, field, words[field], why);
        if (code) {
            return code;
        }
        dt_assert (self->fields[field] != 0);
    }
    return s_ever_comes (self) ? 0
                               : dtkv_refuse (why, DTKV_INVALID_VALUE,
                                              "the cron expression names a date that never comes: "
                                              "none of its months has that day");
}

// --- finding times -------------------------------------------------------------------------------

// The first matching second of a day from this one on, or -1.
static int64_t s_next_in_day (const dtkv_cron_t *self, int64_t second)
{
    while (second < DAY_S) {
        const int64_t unit = !s_has (self, HOUR, second / 3600)        ? 3600
                             : !s_has (self, MINUTE, second / 60 % 60) ? 60
                             : !s_has (self, SECOND, second % 60)      ? 1
                                                                       : 0;
        if (unit == 0) {
            return second;
        }
        second += unit - second % unit;
    }
    return -1;
}

// The days from 1970 to the first of January.
static int64_t s_year_start (int64_t year)
{
    return (year - 1970) * 365 + (year - 1969) / 4 - (year - 1901) / 100 + (year - 1601) / 400;
}

// The first matching day from this one on, counted from 1970. It is at most 40 years away.
static int64_t s_next_day (const dtkv_cron_t *self, int64_t from)
{
    int64_t year = 1970 + from / 366;
    while (s_year_start (year + 1) <= from) {
        year++;
    }
    for (int64_t first = s_year_start (year), last_year = year + 41;; year++) {
        dt_assert (year <= last_year);
        for (int month = 1; month <= 12; month++) {
            const int days = s_month_days (year, month);
            for (int64_t day = from > first ? from - first + 1 : 1;
                 day <= days && s_has (self, MONTH, month); day++) {
                const bool by_date =
                    s_has (self, DAY, day) || (day == days && s_has (self, DAY, LAST_DAY));
                const bool by_weekday = s_has (self, WEEKDAY, (first + day + 3) % 7);
                if (self->takes_either_day ? by_date || by_weekday : by_date && by_weekday) {
                    return first + day - 1;
                }
            }
            first += days;
        }
    }
}

// The first matching local time from this one on.
static int64_t s_next_local (const dtkv_cron_t *self, int64_t from_s)
{
    from_s = from_s > 0 ? from_s : 0;
    const int64_t today = from_s / DAY_S, second = s_next_in_day (self, from_s % DAY_S);
    const int64_t day = s_next_day (self, today + (second < 0));
    return day * DAY_S + (day == today ? second : s_next_in_day (self, 0));
}

int64_t dtkv_cron_next (const dtkv_cron_t *self, const dtkv_zone_t *zone, int64_t after_s)
{
    dt_assert (zone->count > 0);
    dt_assert (after_s >= 0);
    int64_t searched_s = INT64_MAX, local_s = 0; // Nothing matches between these two.
    for (uint32_t i = 0;; i++) {
        const dtkv_zone_period_t *period = &zone->periods[i];
        const int64_t end_s = i + 1 < zone->count ? period[1].from_s : INT64_MAX;
        if (end_s <= after_s + 1) {
            continue;
        }
        const bool has_begun = after_s >= period->from_s;
        int64_t from_s = (has_begun ? after_s + 1 : period->from_s) + period->offset_s;
        if (self->is_fixed && i > 0) { // Continue where the clocks were before they were changed.
            const int64_t reached_s = period->from_s + period[-1].offset_s;
            from_s = has_begun && from_s > reached_s ? from_s : reached_s;
        }
        if (from_s < searched_s || from_s > local_s) {
            local_s = s_next_local (self, searched_s = from_s);
        }
        const int64_t time_s = local_s - period->offset_s;
        const int64_t next_s = time_s > period->from_s ? time_s : period->from_s;
        if (next_s < end_s) {
            dt_assert (next_s > after_s);
            return next_s;
        }
    }
}
