#include "transport/protocol/protocol_scalar.h"

#include <string.h>

#define S_BLANKS " \t\f\r\n"
#define S_DIGITS "0123456789"

static const char *const s_booleans[][2] = {
    {"false", "true"}, {"no", "yes"}, {"off", "on"},           {"f", "t"},
    {"n", "y"},        {"0", "1"},    {"disabled", "enabled"},
};

static bool s_is_in (char byte, const char *set)
{
    return byte != 0 && strchr (set, byte);
}

// Not strncasecmp, which follows the application's locale.
static bool s_is_word (const char *text, size_t bytes, const char *word)
{
    bool is_same = bytes == strlen (word);
    for (size_t i = 0; is_same && i < bytes; i++) {
        is_same = word[i] == (text[i] >= 'A' && text[i] <= 'Z' ? text[i] - 'A' + 'a' : text[i]);
    }
    return is_same;
}

static protocol_scalar_t s_boolean (const char *text, size_t bytes)
{
    for (; bytes > 0 && s_is_in (*text, S_BLANKS); bytes--) {
        text++;
    }
    for (size_t i = 0; i < sizeof s_booleans / sizeof *s_booleans; i++) {
        for (size_t truth = 0; truth < 2; truth++) {
            if (s_is_word (text, bytes, s_booleans[i][truth])) {
                return (protocol_scalar_t){s_booleans[0][truth], strlen (s_booleans[0][truth])};
            }
        }
    }
    return (protocol_scalar_t){0};
}

// Skip at most `max` bytes that are in the set, and return their number.
static size_t s_skip (protocol_scalar_t *rest, const char *set, size_t max)
{
    size_t count = 0;
    for (; count < max && rest->bytes > 0 && s_is_in (*rest->data, set); count++) {
        rest->data++;
        rest->bytes--;
    }
    return count;
}

static bool s_is_decimal (protocol_scalar_t rest)
{
    s_skip (&rest, " \t", SIZE_MAX);
    s_skip (&rest, "-", 1);
    size_t digits = s_skip (&rest, "0", 1) ? 1 : s_skip (&rest, S_DIGITS, SIZE_MAX);
    digits += s_skip (&rest, ".", 1) ? s_skip (&rest, S_DIGITS, SIZE_MAX) : 0;
    if (digits > 0 && s_skip (&rest, "eE", 1)) {
        s_skip (&rest, "+-", 1);
        digits = s_skip (&rest, S_DIGITS, SIZE_MAX);
    }
    s_skip (&rest, " \t", SIZE_MAX);
    return digits > 0 && rest.bytes == 0;
}

protocol_scalar_t protocol_scalar_read (protocol_type_t type, const void *value, size_t bytes)
{
    const char *text = value;
    const bool is_boolean = type == PROTOCOL_TYPE_BOOLEAN;
    while (bytes > 0 && s_is_in (text[bytes - 1], is_boolean ? S_BLANKS : "\r\n")) {
        bytes--;
    }
    if (is_boolean) {
        return s_boolean (text, bytes);
    }
    const bool fits =
        (type != PROTOCOL_TYPE_TEXT && protocol_type_accepts (type, text, bytes)) ||
        (type == PROTOCOL_TYPE_NUMBER && s_is_decimal ((protocol_scalar_t){text, bytes}));
    return fits ? (protocol_scalar_t){text, bytes} : (protocol_scalar_t){0};
}
