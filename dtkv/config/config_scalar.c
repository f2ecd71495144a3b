// The syntax of scalars: numbers, dates, characters and quoted text.

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_text.h"
#include "dtkv/config/config_private.h"

int config_span_compare (config_span_t left, config_span_t right)
{
    size_t common = left.bytes < right.bytes ? left.bytes : right.bytes;
    int order = common ? memcmp (left.data, right.data, common) : 0;
    return order ? order : (left.bytes > right.bytes) - (left.bytes < right.bytes);
}

int config_compare_names (const void *left, const void *right)
{
    return config_span_compare (config_name (*(config_value_t *const *) left),
                                config_name (*(config_value_t *const *) right));
}

bool config_is_one_of (config_span_t text, const char *words)
{
    while (*words) {
        size_t bytes = (size_t) (strchrnul (words, ' ') - words);
        if (bytes == text.bytes && memcmp (words, text.data, bytes) == 0) {
            return true;
        }
        words += bytes + (words[bytes] == ' ');
    }
    return false;
}

config_span_t config_trim (const char *start, const char *end)
{
    while (start < end && config_is_in (*start, " \t\f\r\n")) {
        start++;
    }
    while (start < end && config_is_in (end[-1], " \t\f\r\n")) {
        end--;
    }
    return (config_span_t){start, (size_t) (end - start)};
}

unsigned config_digit (char byte)
{
    if (byte >= '0' && byte <= '9') {
        return (unsigned) (byte - '0');
    }
    int lower = byte | 0x20;
    return lower >= 'a' && lower <= 'f' ? (unsigned) (lower - 'a' + 10) : 16;
}

// Take one byte of the set.
static bool s_take (config_span_t *text, const char *set)
{
    if (text->bytes == 0 || !config_is_in (*text->data, set)) {
        return false;
    }
    text->data++;
    text->bytes--;
    return true;
}

static bool s_take_digits (config_span_t *text)
{
    bool has_any = false;
    while (s_take (text, CONFIG_DIGITS)) {
        has_any = true;
    }
    return has_any;
}

static bool s_is_number (config_span_t text)
{
    s_take (&text, "-");
    if (!s_take (&text, "0") && !s_take_digits (&text)) {
        return false;
    }
    if (s_take (&text, ".") && !s_take_digits (&text)) {
        return false;
    }
    if (s_take (&text, "eE")) {
        s_take (&text, "+-");
        return s_take_digits (&text) && text.bytes == 0;
    }
    return text.bytes == 0;
}

// Take a number with a fixed count of digits; UINT32_MAX if there is none.
static uint32_t s_take_field (config_span_t *text, int digits)
{
    uint32_t number = 0;
    for (int i = 0; i < digits; i++) {
        if (!s_take (text, CONFIG_DIGITS)) {
            return UINT32_MAX;
        }
        number = number * 10 + config_digit (text->data[-1]);
    }
    return number;
}

static bool s_take_date (config_span_t *text)
{
    static const uint32_t DAYS[] = {0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    uint32_t year = s_take_field (text, 4);
    uint32_t month = s_take (text, "-") ? s_take_field (text, 2) : 0;
    uint32_t day = s_take (text, "-") ? s_take_field (text, 2) : 0;
    bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return year <= 9999 && month <= 12 && day >= 1 && day <= DAYS[month] + (month == 2 && is_leap);
}

static bool s_take_hour_and_minute (config_span_t *text)
{
    return s_take_field (text, 2) < 24 && s_take (text, ":") && s_take_field (text, 2) < 60;
}

static bool s_take_time (config_span_t *text)
{
    return s_take_hour_and_minute (text) && s_take (text, ":") && s_take_field (text, 2) <= 60 &&
           (!s_take (text, ".") || s_take_digits (text));
}

static bool s_is_datetime (config_span_t text)
{
    if (text.bytes > 2 && text.data[2] == ':') {
        return s_take_time (&text) && text.bytes == 0;
    }
    bool is_valid = s_take_date (&text);
    if (is_valid && s_take (&text, "Tt ")) {
        is_valid = s_take_time (&text) && (s_take (&text, "Zz") || !s_take (&text, "+-") ||
                                           s_take_hour_and_minute (&text));
    }
    return is_valid && text.bytes == 0;
}

bool config_type_accepts (config_type_t type, const char *text, size_t bytes)
{
    config_span_t span = {text, bytes};
    switch (type) {
    case CONFIG_NUMBER:
        return s_is_number (span) || config_is_one_of (span, "inf -inf nan");
    case CONFIG_BOOLEAN:
        return config_is_one_of (span, "true false");
    case CONFIG_NULL:
        return config_is_one_of (span, "null");
    case CONFIG_DATETIME:
        return s_is_datetime (span);
    default:
        return type == CONFIG_TEXT;
    }
}

const char *config_type_name (config_type_t type)
{
    static const char *const NAMES[] = {"text",     "number", "boolean", "null",
                                        "datetime", "map",    "list"};
    return NAMES[type];
}

bool config_is_finite (const config_value_t *number)
{
    return config_digit (number->text[number->bytes - 1]) < 10;
}

bool config_append_decimal (dt_buffer_t *out, config_span_t digits, unsigned base)
{
    uint8_t decimal[2 * CONFIG_RADIX_DIGITS_MAX] = {0}; // the lowest digit comes first
    size_t count = 1;
    if (digits.bytes == 0 || digits.bytes > CONFIG_RADIX_DIGITS_MAX) {
        return false;
    }
    for (size_t i = 0; i < digits.bytes; i++) {
        unsigned carry = config_digit (digits.data[i]);
        if (carry >= base) {
            return false;
        }
        for (size_t place = 0; place < count; place++) {
            carry += decimal[place] * base;
            decimal[place] = (uint8_t) (carry % 10);
            carry /= 10;
            count += carry > 0 && place + 1 == count;
        }
    }
    while (count > 0) {
        dt_buffer_append (out, &CONFIG_DIGITS[decimal[--count]], 1);
    }
    return true;
}

void config_append_character (dt_buffer_t *out, uint32_t code)
{
    static const uint8_t LEADS[] = {0, 0xC0, 0xE0, 0xF0};
    size_t more = (size_t) (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    uint8_t *bytes = dt_buffer_reserve (out, more + 1);
    for (size_t i = more; i > 0; i--, code >>= 6) {
        bytes[i] = 0x80 | (code & 0x3F);
    }
    bytes[0] = (uint8_t) (LEADS[more] | code);
    out->bytes += more + 1;
}

uint32_t config_take_character (config_span_t *text)
{
    const uint8_t *bytes = (const uint8_t *) text->data;
    size_t length = bytes[0] < 0x80 ? 1 : dt_utf8_length (bytes, text->bytes);
    dt_assert (length > 0);
    uint32_t code = bytes[0] & (0xFFU >> length);
    for (size_t i = 1; i < length; i++) {
        code = code << 6 | (bytes[i] & 0x3F);
    }
    text->data += length;
    text->bytes -= length;
    return code;
}

// `from` begins with the character.
static bool s_is_control (uint32_t code, config_span_t from)
{
    if (code < 0xA0) {
        return code < 0x20 || code >= 0x7F;
    }
    return code == 0xFEFF || code == 0xFFFE || code == 0xFFFF ||
           dt_layout_control_length ((const uint8_t *) from.data, from.bytes) > 0;
}

bool config_has_controls (config_span_t text, const char *allowed)
{
    while (text.bytes > 0) {
        config_span_t from = text;
        if (s_is_control (config_take_character (&text), from) &&
            !config_is_in (*from.data, allowed)) {
            return true;
        }
    }
    return false;
}

void config_quote (dt_buffer_t *out, config_span_t text)
{
    static const char SPECIAL[] = "\"\\\n\r\t";
    config_print (out, "\"");
    while (text.bytes > 0) {
        config_span_t from = text;
        uint32_t code = config_take_character (&text);
        if (config_is_in (*from.data, SPECIAL)) {
            dt_buffer_printf (out, "\\%c", "\"\\nrt"[strchr (SPECIAL, *from.data) - SPECIAL]);
        } else if (s_is_control (code, from)) {
            dt_buffer_printf (out, "\\u%04X", code);
        } else {
            dt_buffer_append (out, from.data, from.bytes - text.bytes);
        }
    }
    config_print (out, "\"");
}
