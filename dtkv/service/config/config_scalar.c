// The syntax of scalars: numbers, dates, characters and quoted text.

#include "base/dt_assert.h"
#include "base/dt_text.h"
#include "dtkv/service/config/config_private.h"
#include "transport/protocol/protocol_types.h"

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

bool config_has_any (config_span_t text, const char *set)
{
    while (text.bytes > 0 && !config_is_in (text.data[text.bytes - 1], set)) {
        text.bytes--;
    }
    return text.bytes > 0;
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

_Static_assert (CONFIG_NUMBER == (int) PROTOCOL_TYPE_NUMBER &&
                    CONFIG_DATETIME == (int) PROTOCOL_TYPE_DATETIME &&
                    CONFIG_LIST == (int) PROTOCOL_TYPE_LIST,
                "a type has one number");

bool config_type_accepts (config_type_t type, const char *text, size_t bytes)
{
    return protocol_type_accepts ((protocol_type_t) type, text, bytes);
}

const char *config_type_name (config_type_t type)
{
    return protocol_type_name ((protocol_type_t) type);
}

bool config_is_finite (const config_value_t *number)
{
    return config_digit (number->text[number->bytes - 1]) < 10;
}

bool config_append_decimal (dt_buffer_t *out, config_span_t digits, unsigned base)
{
    enum { BILLION = 1000000000 };
    uint32_t decimal[CONFIG_RADIX_DIGITS_MAX / 4] = {0}; // nine digits each, the lowest first
    size_t count = 1;
    if (digits.bytes == 0 || digits.bytes > CONFIG_RADIX_DIGITS_MAX) {
        return false;
    }
    for (size_t i = 0; i < digits.bytes; i++) {
        uint64_t carry = config_digit (digits.data[i]);
        if (carry >= base) {
            return false;
        }
        for (size_t place = 0; place < count; place++) {
            carry += (uint64_t) decimal[place] * base;
            decimal[place] = (uint32_t) (carry % BILLION);
            carry /= BILLION;
            count += carry > 0 && place + 1 == count;
        }
    }
    for (int width = 1; count > 0; width = 9) {
        dt_buffer_printf (out, "%0*u", width, (unsigned) decimal[--count]);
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

bool config_has_controls (config_span_t text, const char *allowed)
{
    while (text.bytes > 0) {
        const char *from = text.data;
        (void) config_take_character (&text);
        if (protocol_types_control ((const uint8_t *) from, (size_t) (text.data - from)) >= 0 &&
            !config_is_in (*from, allowed)) {
            return true;
        }
    }
    return false;
}

void config_quote (dt_buffer_t *out, config_span_t text)
{
    protocol_types_quote (out, text.data, text.bytes);
}
