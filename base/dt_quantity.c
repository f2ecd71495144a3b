#include "base/dt_quantity.h"

#include <stdbool.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "base/dt_error.h"

typedef struct {
    const char *name;
    uint64_t factor;
} s_unit_t;

static const s_unit_t s_durations[] = {
    {"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}, {NULL, 0},
};

static const s_unit_t s_seconds[] = {{"", 1000}, {NULL, 0}};

static const s_unit_t s_sizes[] = {
    {"", 1},
    {"B", 1},
    {"KiB", 1ull << 10},
    {"MiB", 1ull << 20},
    {"GiB", 1ull << 30},
    {"TiB", 1ull << 40},
    {"kB", 1000},
    {"KB", 1000},
    {"MB", 1000000},
    {"GB", 1000000000},
    {"TB", 1000000000000},
    {"K", 1ull << 10},
    {"M", 1ull << 20},
    {"G", 1ull << 30},
    {"T", 1ull << 40},
    {"k", 1ull << 10},
    {"m", 1ull << 20},
    {"g", 1ull << 30},
    {"t", 1ull << 40},
    {"Ki", 1ull << 10},
    {"Mi", 1ull << 20},
    {"Gi", 1ull << 30},
    {"Ti", 1ull << 40},
    {NULL, 0},
};

int dt_quantity_digits (const char **text, uint64_t max, uint64_t *number)
{
    uint64_t value = 0;
    const char *place = *text;
    for (; *place >= '0' && *place <= '9'; place++) {
        uint64_t digit = (uint64_t) (*place - '0');
        if (value > (max - digit) / 10 || digit > max) {
            return DT_ERR_INVALID;
        }
        value = value * 10 + digit;
    }
    if (place == *text) {
        return DT_ERR_INVALID;
    }
    *text = place;
    *number = value;
    return 0;
}

// Read a number that may have a fraction, and its unit, one of the table's names; *text moves
// behind them. *factor is the unit's. Sets *rounded if the result was rounded down.
static int s_take_quantity (const char **text, const s_unit_t *units, uint64_t *factor,
                            uint64_t *result, bool *rounded)
{
    uint64_t whole;
    uint64_t fraction = 0;
    uint64_t scale = 1;
    int rc = dt_quantity_digits (text, UINT64_MAX, &whole);
    if (rc == 0 && **text == '.') {
        const char *start = ++*text;
        rc = dt_quantity_digits (text, 999999, &fraction);
        for (const char *place = start; place < *text; place++) {
            scale *= 10;
        }
        // Leading zeros must not grow the scale without bound.
        rc = *text - start > 6 ? DT_ERR_INVALID : rc;
    }
    size_t letters = strcspn (*text, "0123456789.");
    while (units->name &&
           !(strlen (units->name) == letters && memcmp (*text, units->name, letters) == 0)) {
        units++;
    }
    uint64_t value;
    uint64_t part;
    if (rc != 0 || !units->name || __builtin_mul_overflow (whole, units->factor, &value) ||
        __builtin_mul_overflow (fraction, units->factor, &part) ||
        __builtin_add_overflow (value, part / scale, &value)) {
        return DT_ERR_INVALID;
    }
    *text += letters;
    *factor = units->factor;
    *result = value;
    *rounded |= part % scale != 0;
    return 0;
}

static int s_duration (const char *text, uint64_t *duration_ms, bool *rounded)
{
    uint64_t sum = 0;
    uint64_t before = UINT64_MAX;
    bool alone = strspn (text, "0123456789.") == strlen (text);
    do { // units fall, so that 1m30s has one meaning and 30s1m none
        uint64_t factor;
        uint64_t value;
        if (s_take_quantity (&text, alone ? s_seconds : s_durations, &factor, &value, rounded) !=
                0 ||
            factor >= before || __builtin_add_overflow (sum, value, &sum)) {
            return DT_ERR_INVALID;
        }
        before = factor;
    } while (*text);
    *duration_ms = sum;
    return 0;
}

int dt_quantity_duration (const char *text, uint64_t *duration_ms)
{
    return s_duration (text, duration_ms, &(bool){false});
}

bool dt_quantity_duration_is_rounded (const char *text)
{
    uint64_t duration_ms;
    bool rounded = false;
    return s_duration (text, &duration_ms, &rounded) == 0 && rounded;
}

int dt_quantity_size (const char *text, uint64_t *bytes)
{
    uint64_t factor;
    uint64_t value;
    if (s_take_quantity (&text, s_sizes, &factor, &value, &(bool){false}) != 0 || *text) {
        return DT_ERR_INVALID;
    }
    *bytes = value;
    return 0;
}

void dt_quantity_write_size (dt_buffer_t *out, uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    if (bytes < 1024) {
        dt_buffer_printf (out, "%u B", (unsigned) bytes);
        return;
    }
    double size = (double) bytes / 1024;
    size_t unit = 0;
    while (size >= 1024 && unit < 5) {
        size /= 1024;
        unit++;
    }
    dt_buffer_printf (out, "%.1f %s", size, units[unit]);
}

bool dt_quantity_is_whole (double number)
{
    return number > -0x1p53 && number < 0x1p53 && number == (double) (int64_t) number;
}
