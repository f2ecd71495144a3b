// config_decimal - exact comparison of the numbers in a document, so that 0.3 is a multiple of 0.1.
//
// All arguments are values for which config_decimal_is_valid is true.

#ifndef CONFIG_DECIMAL_H
#define CONFIG_DECIMAL_H

#include "dtkv/service/config/config_value.h"

// True for a finite number whose exponent is below 10^18.
bool config_decimal_is_valid (const config_value_t *value);

// -1, 0 or 1.
int config_decimal_compare (const config_value_t *left, const config_value_t *right);

bool config_decimal_is_integer (const config_value_t *number);

// True for a number above 0 with at most 18 significant digits.
bool config_decimal_is_divisor (const config_value_t *number);

bool config_decimal_is_multiple (const config_value_t *number, const config_value_t *divisor);

// Append a text that is the same for equal numbers, such as 1 and 1.0, and for no others.
// Its form is SIGNeEXPONENT.DIGITS, for SIGN * 0.DIGITS * 10^EXPONENT.
void config_decimal_canonical (const config_value_t *number, dt_buffer_t *out);

#endif // CONFIG_DECIMAL_H
