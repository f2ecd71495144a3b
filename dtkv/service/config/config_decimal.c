#include "dtkv/service/config/config_decimal.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/service/config/config_private.h"

#define EXPONENT_LIMIT 1000000000000000000

// The number is sign * 0.DIGITS * 10^exponent. All fields are 0 for zero.
typedef struct {
    int sign;
    const char *first; // the first digit that is not 0
    const char *point; // the decimal point, if it comes after `first`
    long long count;   // digits up to the last that is not 0
    long long exponent;
} s_decimal_t;

static long long s_exponent (const config_value_t *number)
{
    const char *letter = strpbrk (number->text, "eE");
    return letter ? strtoll (letter + 1, NULL, 10) : 0;
}

static s_decimal_t s_parse (const config_value_t *number)
{
    const char *first = number->text + strspn (number->text, "-0.");
    const char *point = number->text + strcspn (number->text, ".eE");
    const char *end = number->text + strcspn (number->text, "eE");
    if (first == end) {
        return (s_decimal_t){0};
    }
    while (config_is_in (end[-1], "0.")) {
        end--;
    }
    return (s_decimal_t){
        .sign = number->text[0] == '-' ? -1 : 1,
        .first = first,
        .point = first < point ? point : NULL,
        .count = end - first - (first < point && point < end),
        .exponent = s_exponent (number) + (point - first) + (point < first),
    };
}

static int s_digit (const s_decimal_t *self, long long i)
{
    return self->first && i < self->count
               ? self->first[i + (self->point && self->first + i >= self->point)] - '0'
               : 0;
}

bool config_decimal_is_valid (const config_value_t *value)
{
    return value->type == CONFIG_NUMBER && config_is_finite (value) &&
           s_exponent (value) < EXPONENT_LIMIT && s_exponent (value) > -EXPONENT_LIMIT;
}

int config_decimal_compare (const config_value_t *left, const config_value_t *right)
{
    s_decimal_t first = s_parse (left);
    s_decimal_t second = s_parse (right);
    if (first.sign != second.sign) {
        return first.sign < second.sign ? -1 : 1;
    }
    long long order = first.exponent - second.exponent;
    for (long long i = 0; order == 0 && (i < first.count || i < second.count); i++) {
        order = s_digit (&first, i) - s_digit (&second, i);
    }
    return first.sign * ((order > 0) - (order < 0));
}

bool config_decimal_is_integer (const config_value_t *number)
{
    s_decimal_t decimal = s_parse (number);
    return decimal.exponent >= decimal.count;
}

bool config_decimal_is_divisor (const config_value_t *number)
{
    s_decimal_t decimal = s_parse (number);
    return decimal.sign > 0 && decimal.count <= 18;
}

bool config_decimal_is_multiple (const config_value_t *number, const config_value_t *divisor)
{
    s_decimal_t value = s_parse (number);
    s_decimal_t unit = s_parse (divisor);
    uint64_t modulus = 0;
    for (long long i = 0; i < unit.count; i++) {
        modulus = modulus * 10 + (uint64_t) s_digit (&unit, i);
    }
    dt_assert (modulus > 0);
    // The modulus has fewer than 64 factors 2 and 5, so further zeros change nothing.
    long long zeros = (value.exponent - value.count) - (unit.exponent - unit.count);
    uint64_t rest = 0;
    for (long long i = 0; i < value.count + (zeros < 64 ? zeros : 64); i++) {
        rest = (rest * 10 + (uint64_t) s_digit (&value, i)) % modulus;
    }
    return value.sign == 0 || (zeros >= 0 && rest == 0);
}

void config_decimal_canonical (const config_value_t *number, dt_buffer_t *out)
{
    s_decimal_t decimal = s_parse (number);
    dt_buffer_printf (out, "%de%lld.", decimal.sign, decimal.exponent);
    for (long long i = 0; i < decimal.count; i++) {
        dt_buffer_append (out, &CONFIG_DIGITS[s_digit (&decimal, i)], 1);
    }
}
