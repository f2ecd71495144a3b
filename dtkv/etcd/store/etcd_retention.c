#include "dtkv/etcd/store/etcd_retention.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_quantity.h"

#define S_HOUR_MS    3600000.0
#define S_AGE_MS_MAX 9.2e12 // Go's longest duration is 292 years.

enum {
    S_INTERVAL_MS_MAX = 300000, // As in etcd's mode `revision`.
    S_AGE_INTERVAL_MS_MIN = 1000,
    S_CHANGES_INTERVAL_MS_MIN = 10000,
    S_INTERVAL_MS_PER_CHANGE = 10, // Counting more changes is more work, so it is done less often.
};

static const char s_digits[] = "0123456789";
static const char s_numerals[] = "0123456789.";

static bool s_is_whole (const char *text)
{
    return text[strspn (text, s_digits)] == 0;
}

// Read a number and its unit, and move *text past them. Negative: there is no such pair.
static double s_read_part_ms (const char **text)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"ns", 1e-6}, {"us", 1e-3}, {"\xc2\xb5s", 1e-3}, {"\xce\xbcs", 1e-3},
                 {"ms", 1},    {"s", 1000},  {"m", 60000},        {"h", S_HOUR_MS}};
    char *end;
    const double number = strtod (*text, &end);
    const char *unit = *text + strspn (*text, s_numerals);
    const size_t unit_bytes = strcspn (unit, s_numerals);
    const bool has_number = unit > *text && end == unit;
    *text = unit + unit_bytes;
    for (size_t i = 0; has_number && i < sizeof units / sizeof *units; i++) {
        if (strlen (units[i].name) == unit_bytes && memcmp (units[i].name, unit, unit_bytes) == 0) {
            return number * units[i].ms;
        }
    }
    return -1;
}

bool etcd_retention_parse_age (etcd_retention_t *self, const char *text)
{
    const bool is_hours = s_is_whole (text);
    double ms = is_hours ? strtod (text, NULL) * S_HOUR_MS : 0;
    while (!is_hours && *text) {
        const double part_ms = s_read_part_ms (&text);
        if (part_ms < 0) {
            return false;
        }
        ms += part_ms;
    }
    if (ms > S_AGE_MS_MAX) {
        return false;
    }
    *self = (etcd_retention_t){.age_ms = ms > 0 && ms < 1 ? 1 : (int64_t) ms};
    return true;
}

bool etcd_retention_parse_changes (etcd_retention_t *self, const char *text)
{
    uint64_t changes = 0;
    if (!s_is_whole (text) || (*text && dt_quantity_digits (&text, INT64_MAX, &changes) != 0)) {
        return false;
    }
    *self = (etcd_retention_t){.changes = changes};
    return true;
}

int64_t etcd_retention_interval_ms (const etcd_retention_t *self)
{
    const int64_t least_ms = self->changes ? S_CHANGES_INTERVAL_MS_MIN : S_AGE_INTERVAL_MS_MIN;
    const int64_t ms = self->changes > S_INTERVAL_MS_MAX ? S_INTERVAL_MS_MAX
                       : self->changes ? (int64_t) self->changes * S_INTERVAL_MS_PER_CHANGE
                                       : self->age_ms / 2;
    return ms < least_ms ? least_ms : ms < S_INTERVAL_MS_MAX ? ms : S_INTERVAL_MS_MAX;
}
