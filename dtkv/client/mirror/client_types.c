#include "dtkv/client/mirror/client_types.h"

#include "base/dt_text.h"

enum { S_DEPTH_MAX = 128 };

// Each function that takes this consumes what it recognizes.
typedef struct {
    const uint8_t *place; // The next byte.
    size_t left;          // The number of bytes from there on.
} s_input_t;

static uint8_t s_next (s_input_t *in)
{
    in->left--;
    return *in->place++;
}

static bool s_one_of (s_input_t *in, const char *set)
{
    return in->left > 0 && *in->place && strchr (set, *in->place) && s_next (in);
}

static bool s_word (s_input_t *in, const char *word)
{
    size_t bytes = strlen (word);
    if (in->left < bytes || memcmp (in->place, word, bytes) != 0) {
        return false;
    }
    in->place += bytes;
    in->left -= bytes;
    return true;
}

static bool s_digits (s_input_t *in)
{
    size_t before = in->left;
    while (s_one_of (in, "0123456789")) {
    }
    return in->left < before;
}

static bool s_finite (s_input_t *in)
{
    s_word (in, "-");
    if (!(s_word (in, "0") || s_digits (in)) || (s_word (in, ".") && !s_digits (in))) {
        return false;
    }
    if (!s_one_of (in, "eE")) {
        return true;
    }
    s_one_of (in, "+-");
    return s_digits (in);
}

static bool s_number (s_input_t *in)
{
    return s_word (in, "nan") || s_word (in, "inf") || s_word (in, "-inf") || s_finite (in);
}

// Two digits, or -1.
static int s_pair (s_input_t *in, int max)
{
    int number = 0;
    for (int i = 0; i < 2; i++) {
        if (in->left == 0 || *in->place < '0' || *in->place > '9') {
            return -1;
        }
        number = number * 10 + s_next (in) - '0';
    }
    return number <= max ? number : -1;
}

static bool s_date (s_input_t *in)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int century = s_pair (in, 99);
    int year = s_pair (in, 99);
    int month = s_word (in, "-") ? s_pair (in, 12) : -1;
    bool leap_day = month == 2 && (year ? year : century) % 4 == 0;
    return century >= 0 && year >= 0 && month > 0 && s_word (in, "-") &&
           s_pair (in, days[month - 1] + leap_day) > 0;
}

static bool s_hour_and_minute (s_input_t *in)
{
    return s_pair (in, 23) >= 0 && s_word (in, ":") && s_pair (in, 59) >= 0;
}

static bool s_time (s_input_t *in)
{
    return s_hour_and_minute (in) && s_word (in, ":") && s_pair (in, 60) >= 0 &&
           (!s_word (in, ".") || s_digits (in));
}

static bool s_zone (s_input_t *in)
{
    return in->left == 0 || s_one_of (in, "Zz") || (s_one_of (in, "+-") && s_hour_and_minute (in));
}

static bool s_datetime (s_input_t *in)
{
    if (in->left > 2 && in->place[2] == ':') {
        return s_time (in);
    }
    return s_date (in) && (in->left == 0 || (s_one_of (in, "Tt ") && s_time (in) && s_zone (in)));
}

bool client_types_accepts (dt_value_type_t type, dt_bytes_t text)
{
    s_input_t in = {text.data, text.bytes};
    bool begins = type == DT_VALUE_NUMBER    ? s_number (&in)
                  : type == DT_VALUE_BOOLEAN ? s_word (&in, "true") || s_word (&in, "false")
                  : type == DT_VALUE_NULL    ? s_word (&in, "null")
                                             : type == DT_VALUE_DATETIME && s_datetime (&in);
    return begins && in.left == 0;
}

bool client_types_is_segment (dt_bytes_t segment)
{
    s_input_t in = {segment.data, segment.bytes};
    if (!s_word (&in, "%types") || s_one_of (&in, in.left == 1 ? "01" : "0")) {
        return false;
    }
    s_digits (&in);
    return in.left == 0;
}

static void s_blanks (s_input_t *in)
{
    while (s_one_of (in, " \t\r\n")) {
    }
}

static bool s_token (s_input_t *in, const char *word)
{
    s_blanks (in);
    return s_word (in, word);
}

// One or more \uXXXX in a row, which are UTF-16. The first \u has been read.
static bool s_unicode (s_input_t *in, dt_buffer_t *out)
{
    dt_text_t decoder = {.encoding = DT_TEXT_UTF16_BE};
    do {
        uint8_t unit[2] = {0};
        for (int i = 0; i < 4; i++) {
            if (!s_one_of (in, "0123456789abcdefABCDEF")) {
                return false;
            }
            uint8_t digit = in->place[-1];
            unit[i / 2] = (uint8_t) (unit[i / 2] * 16 + (digit & 15) + (digit > '9' ? 9 : 0));
        }
        if (dt_text_decode (&decoder, unit, sizeof unit, out) != 0) {
            return false;
        }
    } while (s_word (in, "\\u"));
    return dt_text_end (&decoder, out) == 0;
}

static bool s_character (s_input_t *in, dt_buffer_t *out)
{
    static const char escapes[] = "\"\\/bfnrt";
    static const char meanings[] = "\"\\/\b\f\n\r\t";
    if (s_word (in, "\\u")) {
        return s_unicode (in, out);
    }
    uint8_t byte = in->left ? s_next (in) : 0;
    if (byte != '\\') {
        dt_buffer_append (out, &byte, 1);
        return byte >= ' ';
    }
    if (!s_one_of (in, escapes)) {
        return false;
    }
    dt_buffer_append (out, &meanings[strchr (escapes, in->place[-1]) - escapes], 1);
    return true;
}

static bool s_string (s_input_t *in, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    bool valid = s_token (in, "\"");
    while (valid && !s_word (in, "\"")) {
        valid = s_character (in, out);
    }
    return valid;
}

static dt_value_type_t s_type_named (const dt_buffer_t *name)
{
    static const char *const names[] = {
        [DT_VALUE_NUMBER] = "number",     [DT_VALUE_BOOLEAN] = "boolean", [DT_VALUE_NULL] = "null",
        [DT_VALUE_DATETIME] = "datetime", [DT_VALUE_LIST] = "list",
    };
    for (size_t type = 0; name->data && type < sizeof names / sizeof *names; type++) {
        s_input_t in = {name->data, name->bytes};
        if (names[type] && s_word (&in, names[type]) && in.left == 0) {
            return (dt_value_type_t) type;
        }
    }
    return DT_VALUE_ABSENT;
}

// Any JSON value. `text` is scratch space.
static bool s_skip (s_input_t *in, dt_buffer_t *text, int depth)
{
    bool is_object = s_token (in, "{");
    if (!is_object && !s_word (in, "[")) {
        return in->left > 0 && *in->place == '"' ? s_string (in, text)
                                                 : s_word (in, "true") || s_word (in, "false") ||
                                                       s_word (in, "null") || s_finite (in);
    }
    bool valid = depth < S_DEPTH_MAX;
    for (bool first = true; valid && !s_token (in, is_object ? "}" : "]"); first = false) {
        valid = (first || s_token (in, ",")) &&
                (!is_object || (s_string (in, text) && s_token (in, ":"))) &&
                s_skip (in, text, depth + 1);
    }
    return valid;
}

static bool s_member (s_input_t *in, dt_buffer_t *text, client_types_fn *each, void *user)
{
    if (!s_string (in, text) || !s_token (in, ":")) {
        return false;
    }
    dt_value_type_t type = s_type_named (text);
    if (type == DT_VALUE_LIST) {
        if (!s_token (in, "true")) {
            return s_token (in, "false");
        }
        each (user, type, dt_bytes (NULL, 0));
        return true;
    }
    if (type == DT_VALUE_ABSENT) {
        return s_skip (in, text, 1); // A later version may have more types.
    }
    if (!s_token (in, "[")) {
        return false;
    }
    for (bool first = true; !s_token (in, "]"); first = false) {
        if (!(first || s_token (in, ",")) || !s_string (in, text)) {
            return false;
        }
        each (user, type, dt_bytes (text->data, text->bytes));
    }
    return true;
}

bool client_types_read (dt_bytes_t json, client_types_fn *each, void *user)
{
    s_input_t in = {json.data, json.bytes};
    dt_buffer_t text = {0};
    bool valid = dt_utf8_is_valid (json.data, json.bytes) && s_token (&in, "{");
    for (bool first = true; valid && !s_token (&in, "}"); first = false) {
        valid = (first || s_token (&in, ",")) && s_member (&in, &text, each, user);
    }
    s_blanks (&in);
    dt_buffer_deinit (&text);
    return valid && in.left == 0;
}
