// A file lists changes of the offset, and ends with a rule for the time after the last of them, such as
// `CET-1CEST,M3.5.0,M10.5.0/3`. A slim file lists only the changes that the rule does not give.

#include "dtkv/server/zones/node_tzif.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_calendar.h"

enum { HEADER_BYTES = 44, TYPE_BYTES = 6, RULE_BYTES_MAX = 128 };
enum { HOUR_S = 3600, DAY_S = 86400, MEAN_YEAR_S = 31556952 };

typedef struct {
    dtkv_zone_t *zone;
    int64_t from_s, to_s;
    const char *text; // The rest of the rule.
    bool is_damaged;
} s_reader_t;

// When the clocks change in each year.
typedef struct {
    int64_t month, week; // If they are 0, `day` is of the year. Otherwise it is of the week.
    int64_t day;
    bool skips_leap_day;
    int64_t time_s; // By the clocks before the change.
} s_date_t;

// Changes come in the order of their times. Of two at one time, the second counts.
static void s_change (s_reader_t *self, int64_t time_s, int64_t offset_s)
{
    dtkv_zone_t *zone = self->zone;
    self->is_damaged |= llabs (offset_s) >= DAY_S;
    if (time_s <= self->from_s) {
        zone->periods[0].offset_s = offset_s;
        return;
    }
    zone->count -= zone->count > 1 && zone->periods[zone->count - 1].from_s == time_s;
    const dtkv_zone_period_t last = zone->periods[zone->count - 1];
    self->is_damaged |= time_s < last.from_s;
    if (time_s < self->to_s && offset_s != last.offset_s && zone->count < DTKV_ZONE_PERIODS_MAX) {
        zone->periods[zone->count++] = (dtkv_zone_period_t){time_s, offset_s};
    }
}

static bool s_take (s_reader_t *self, char wanted)
{
    const bool is_next = *self->text == wanted;
    self->text += is_next;
    return is_next;
}

static void s_expect (s_reader_t *self, char wanted)
{
    if (!s_take (self, wanted)) {
        self->is_damaged = true;
    }
}

static int64_t s_number (s_reader_t *self, int64_t least, int64_t most)
{
    char *end;
    const int64_t number = strtoll (self->text, &end, 10);
    self->is_damaged |= end == self->text || number < least || number > most;
    self->text = end;
    return self->is_damaged ? least : number;
}

static int64_t s_seconds (s_reader_t *self)
{
    const int64_t sign = s_take (self, '-') ? -1 : 1;
    int64_t seconds = s_number (self, 0, 167) * HOUR_S;
    seconds += s_take (self, ':') ? s_number (self, 0, 59) * 60 : 0;
    seconds += s_take (self, ':') ? s_number (self, 0, 59) : 0;
    return sign * seconds;
}

static void s_skip_name (s_reader_t *self)
{
    const bool is_quoted = s_take (self, '<');
    self->text += strcspn (self->text, is_quoted ? ">" : "+-,0123456789");
    if (is_quoted) {
        s_expect (self, '>');
    }
}

static s_date_t s_date (s_reader_t *self)
{
    s_date_t date = {0};
    s_expect (self, ',');
    if (s_take (self, 'M')) {
        date.month = s_number (self, 1, 12);
        s_expect (self, '.');
        date.week = s_number (self, 1, 5);
        s_expect (self, '.');
        date.day = s_number (self, 0, 6);
    } else {
        date.skips_leap_day = s_take (self, 'J');
        date.day = date.skips_leap_day ? s_number (self, 1, 365) - 1 : s_number (self, 0, 365);
    }
    date.time_s = s_take (self, '/') ? s_seconds (self) : INT64_C (2) * HOUR_S;
    return date;
}

static int64_t s_local_s (const s_date_t *date, int64_t year)
{
    enum { BEFORE_MARCH = 59, THURSDAY = 4 };
    int64_t day = dt_calendar_first_day (year, 1) + date->day;
    if (date->month > 0) {
        day = dt_calendar_first_day (year, date->month);
        day += (date->day + 7 - (day + THURSDAY) % 7) % 7 + (date->week - 1) * 7;
        day -= day >= dt_calendar_first_day (year, date->month + 1) ? 7 : 0;
    } else if (date->skips_leap_day && date->day >= BEFORE_MARCH) {
        day = dt_calendar_first_day (year, 3) + date->day - BEFORE_MARCH;
    }
    return day * DAY_S + date->time_s;
}

// The rule applies from the last listed change on.
static void s_follow_rule (s_reader_t *self, int64_t last_s)
{
    s_skip_name (self);
    const int64_t standard_s = -s_seconds (self);
    if (!*self->text) {
        s_change (self, last_s, standard_s);
        return;
    }
    s_skip_name (self);
    const int64_t summer_s = *self->text == ',' ? standard_s + HOUR_S : -s_seconds (self);
    const s_date_t begin = s_date (self);
    const s_date_t end = s_date (self);
    self->is_damaged |= *self->text != 0;
    const int64_t last_year = 1971 + self->to_s / MEAN_YEAR_S;
    for (int64_t year = 1968 + self->from_s / MEAN_YEAR_S; year <= last_year; year++) {
        const dtkv_zone_period_t changes[] = {{s_local_s (&begin, year) - standard_s, summer_s},
                                              {s_local_s (&end, year) - summer_s, standard_s}};
        const int first = changes[1].from_s < changes[0].from_s;
        for (int i = 0; i < 2; i++) {
            const dtkv_zone_period_t change = changes[(first + i) % 2];
            s_change (self, change.from_s > last_s ? change.from_s : last_s, change.offset_s);
        }
    }
}

static uint64_t s_big_endian (const uint8_t *data, size_t bytes)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes; i++) {
        number = number << 8 | data[i];
    }
    return number;
}

// A file has its list twice: with times of 4 bytes, and of 8.
typedef struct {
    const uint8_t *times;
    uint64_t changes, types;
    uint64_t end; // Its position in the file.
} s_list_t;

static bool s_next_list (const dt_buffer_t *file, size_t time_bytes, s_list_t *list)
{
    enum { UT_FLAGS, STANDARD_FLAGS, LEAP_SECONDS, CHANGES, TYPES, NAME_BYTES, COUNTS };
    if (file->bytes < list->end + HEADER_BYTES || memcmp (file->data + list->end, "TZif", 4) != 0) {
        return false;
    }
    uint64_t counts[COUNTS];
    list->times = file->data + list->end + HEADER_BYTES;
    for (size_t i = 0; i < COUNTS; i++) {
        counts[i] = s_big_endian (list->times - 4 * (COUNTS - i), 4);
    }
    list->changes = counts[CHANGES];
    list->types = counts[TYPES];
    list->end += HEADER_BYTES + list->changes * (time_bytes + 1) + list->types * TYPE_BYTES +
                 counts[NAME_BYTES] + counts[STANDARD_FLAGS] + counts[UT_FLAGS];
    return counts[LEAP_SECONDS] == 0 && list->types > 0 && list->end + 2 <= file->bytes;
}

bool node_tzif_read (const dt_buffer_t *file, int64_t from_s, int64_t to_s, dtkv_zone_t *zone)
{
    s_list_t list = {0};
    char rule[RULE_BYTES_MAX] = {0};
    if (!s_next_list (file, 4, &list) || !s_next_list (file, 8, &list) ||
        file->bytes - list.end > sizeof rule || file->data[list.end] != '\n' ||
        file->data[file->bytes - 1] != '\n') {
        return false;
    }
    memcpy (rule, file->data + list.end + 1, file->bytes - list.end - 2);
    dtkv_zone_t found = {.count = 1};
    s_reader_t self = {&found, from_s, to_s, rule, false};
    const uint8_t *indexes = list.times + 8 * list.changes;
    const uint8_t *types = indexes + list.changes;
    int64_t last_s = INT64_MIN;
    s_change (&self, last_s, (int32_t) s_big_endian (types, 4));
    for (size_t i = 0; i < list.changes; i++) {
        const int64_t time_s = (int64_t) s_big_endian (list.times + 8 * i, 8);
        if (time_s < last_s || indexes[i] >= list.types) {
            return false;
        }
        last_s = time_s;
        s_change (&self, time_s,
                  (int32_t) s_big_endian (types + (size_t) indexes[i] * TYPE_BYTES, 4));
    }
    if (*rule) {
        s_follow_rule (&self, last_s);
    }
    if (!self.is_damaged) {
        *zone = found;
    }
    return !self.is_damaged;
}
