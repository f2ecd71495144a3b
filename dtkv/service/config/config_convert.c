// Reads what a person or a shell has written as a scalar of a known type.

#include "dtkv/service/config/config_private.h"
#include "transport/protocol/protocol_scalar.h"

enum { TEXT_BYTES_MAX = 1024 };

static const struct {
    config_type_t type;
    const char *words; // in lower case
    const char *stored;
} s_words[] = {
    {CONFIG_NULL, "null none nil ~", "null"},
    {CONFIG_NUMBER, "inf +inf .inf +.inf infinity +infinity", "inf"},
    {CONFIG_NUMBER, "-inf -.inf -infinity", "-inf"},
    {CONFIG_NUMBER, "nan .nan", "nan"},
};

// The text is in lower case. 0755 is left as it is, and so refused: it may be octal or decimal.
static bool s_number (const char *text, dt_buffer_t *out)
{
    char plain[TEXT_BYTES_MAX + 1] = "";
    config_print (out, *text == '-' ? "-" : "");
    text += config_is_in (*text, "+-");
    for (size_t i = 0, bytes = 0; text[i]; i++) {
        const bool separates = text[i] == '_' && i > 0 && config_digit (text[i - 1]) < 16 &&
                               config_digit (text[i + 1]) < 16;
        plain[bytes] = text[i];
        bytes += !separates;
    }
    if (plain[0] == '0' && config_is_in (plain[1], "xob")) {
        const unsigned base = plain[1] == 'x' ? 16 : plain[1] == 'o' ? 8 : 2;
        return config_append_decimal (out, (config_span_t){plain + 2, strlen (plain + 2)}, base);
    }
    const size_t whole = strspn (plain, CONFIG_DIGITS);
    const bool has_point = plain[whole] == '.';
    const bool has_fraction = has_point && config_digit (plain[whole + 1]) < 10;
    config_print (out, whole == 0 ? "0" : "");
    dt_buffer_append (out, plain, whole + has_point);
    config_print (out, has_point && !has_fraction ? "0" : "");
    config_print (out, plain + whole + has_point);
    return whole > 0 || has_fraction;
}

bool config_type_convert (config_type_t type, const char *text, size_t bytes, dt_buffer_t *out)
{
    text = bytes > 0 ? text : "";
    const config_span_t given =
        type == CONFIG_TEXT ? (config_span_t){text, bytes} : config_trim (text, text + bytes);
    dt_buffer_clear (out);
    if (config_type_accepts (type, given.data, given.bytes)) {
        dt_buffer_append (out, given.data, given.bytes);
        return true;
    }
    if (type == CONFIG_BOOLEAN) {
        const protocol_scalar_t plain = protocol_scalar_read (PROTOCOL_TYPE_BOOLEAN, text, bytes);
        dt_buffer_append (out, plain.data, plain.bytes);
        return plain.data != NULL;
    }
    char lower[TEXT_BYTES_MAX + 1] = "";
    if (given.bytes > TEXT_BYTES_MAX || memchr (given.data, 0, given.bytes)) {
        return false;
    }
    for (size_t i = 0; i < given.bytes; i++) {
        const char byte = given.data[i];
        lower[i] = (char) (byte >= 'A' && byte <= 'Z' ? byte + ('a' - 'A') : byte);
    }
    for (size_t i = 0; i < sizeof s_words / sizeof *s_words; i++) {
        if (s_words[i].type == type &&
            config_is_one_of ((config_span_t){lower, given.bytes}, s_words[i].words)) {
            config_print (out, s_words[i].stored);
            return true;
        }
    }
    return type == CONFIG_NUMBER && s_number (lower, out) &&
           config_type_accepts (type, (const char *) out->data, out->bytes);
}
