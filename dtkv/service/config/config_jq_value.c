#include "dtkv/service/config/config_jq_value.h"

#include <math.h>
#include <stdlib.h>

#include "dtkv/service/config/config_decimal.h"

#define S_SEAL "\xef\xb7" // How each of those characters begins.

// The last bytes of those characters.
enum { S_DIGIT = 0x90, S_TYPE = 0xa0, S_END = 0xae, S_LAST = 0xaf };

config_span_t config_jq_span (jv string)
{
    return (config_span_t){jv_string_value (string),
                           (size_t) jv_string_length_bytes (jv_copy (string))};
}

bool config_jq_has_seal (config_span_t text)
{
    const uint8_t *bytes = (const uint8_t *) text.data;
    for (size_t i = 2; i < text.bytes; i++) {
        if (bytes[i] >= S_DIGIT && bytes[i] <= S_LAST && memcmp (bytes + i - 2, S_SEAL, 2) == 0) {
            return true;
        }
    }
    return false;
}

jv config_jq_seal (config_type_t type, config_span_t text)
{
    jv sealed = jv_string_fmt (S_SEAL "%c", S_TYPE + (int) type);
    for (size_t i = 0; i < text.bytes; i++) {
        sealed = jv_string_append_codepoint (sealed, 0xfdd0 + (uint8_t) text.data[i] / 16);
        sealed = jv_string_append_codepoint (sealed, 0xfdd0 + (uint8_t) text.data[i] % 16);
    }
    return jv_string_concat (sealed, jv_string_fmt (S_SEAL "%c", S_END));
}

config_value_t *config_jq_unseal (config_type_t type, config_span_t text)
{
    const uint8_t *bytes = (const uint8_t *) text.data;
    if (text.bytes < 12 || text.bytes % 6 || memcmp (bytes, S_SEAL, 2) != 0 ||
        bytes[2] != S_TYPE + (int) type || bytes[text.bytes - 1] != S_END) {
        return NULL;
    }
    dt_buffer_t plain = {0};
    for (size_t i = 5; i + 3 < text.bytes; i += 6) {
        dt_buffer_append (&plain, &(uint8_t){bytes[i] % 16 * 16 + bytes[i + 3] % 16}, 1);
    }
    config_value_t *value = config_type_accepts (type, (const char *) plain.data, plain.bytes)
                                ? config_value_new (type, plain.data, plain.bytes)
                                : NULL;
    dt_buffer_deinit (&plain);
    return value;
}

jv config_jq_dump (jv value)
{
    const bool is_number = jv_get_kind (value) == JV_KIND_NUMBER;
    return jv_dump_string (is_number ? jv_number (jv_number_value (value)) : jv_copy (value), 0);
}

config_value_t *config_jq_read (config_type_t type, config_span_t given)
{
    given = config_trim (given.data, given.data + given.bytes);
    dt_buffer_t bare = {0}, text = {0};
    size_t at = given.bytes > 0 && config_is_in (*given.data, "+-");
    dt_buffer_append (&bare, given.data, at);
    while (at + 1 < given.bytes && given.data[at] == '0' &&
           config_digit (given.data[at + 1]) < 10) {
        at++;
    }
    dt_buffer_append (&bare, given.data + at, given.bytes - at);
    config_value_t *value = config_type_convert (type, (const char *) bare.data, bare.bytes, &text)
                                ? config_value_new (type, text.data, text.bytes)
                                : NULL;
    if (value && type == CONFIG_NUMBER && !config_is_finite (value)) {
        config_value_destroy (&value);
    }
    dt_buffer_deinit (&bare);
    dt_buffer_deinit (&text);
    return value;
}

// The nearest double, and then the exponent and the digits, which decide between long numbers.
static jv s_rank_number (const config_value_t *number)
{
    jv rank = JV_ARRAY (jv_number (strtod (number->text, NULL)));
    if (config_decimal_is_valid (number)) {
        dt_buffer_t form = {0};
        config_decimal_canonical (number, &form);
        dt_buffer_append (&form, "", 1);
        char *at;
        const double sign = (double) strtol ((char *) form.data, &at, 10);
        rank = jv_array_append (rank, jv_number (sign * (double) strtoll (at + 1, &at, 10)));
        do {
            rank = jv_array_append (rank, jv_number (sign * *++at));
        } while (*at);
        dt_buffer_deinit (&form);
    }
    return rank;
}

jv config_jq_rank (jv value, bool spells)
{
    const jv_kind kind = jv_get_kind (value);
    if (kind == JV_KIND_NULL) {
        return value;
    }
    if (kind == JV_KIND_ARRAY || kind == JV_KIND_OBJECT) {
        jv keys = jv_keys (jv_copy (value));
        jv_array_foreach (keys, i, key)
        {
            jv rank = config_jq_rank (jv_get (jv_copy (value), jv_copy (key)), spells);
            value = jv_set (value, key, rank);
        }
        jv_free (keys);
        return JV_ARRAY (jv_number (kind), value);
    }
    jv text = kind == JV_KIND_STRING ? jv_copy (value) : config_jq_dump (value);
    config_value_t *sealed = config_jq_unseal (CONFIG_NUMBER, config_jq_span (text));
    config_value_t *number =
        sealed ? sealed : config_jq_read (CONFIG_NUMBER, config_jq_span (text));
    jv rank = number ? JV_ARRAY (jv_number (JV_KIND_NUMBER), s_rank_number (number))
                     : JV_ARRAY (jv_number (JV_KIND_STRING));
    if (spells || !number) {
        rank = jv_array_append (rank, sealed ? jv_string (sealed->text) : jv_copy (text));
    }
    config_value_destroy (&number);
    jv_free (text);
    jv_free (value);
    return rank;
}

// Borrows both. `is_unsure` is set if the scalar may be the text's number after rounding.
static bool s_text_equals (jv text, jv scalar, bool *is_unsure)
{
    const jv_kind kind = jv_get_kind (scalar);
    const config_type_t type =
        kind == JV_KIND_TRUE || kind == JV_KIND_FALSE ? CONFIG_BOOLEAN : CONFIG_NUMBER;
    config_value_t *value = config_jq_unseal (type, config_jq_span (text));
    value = value ? value : config_jq_read (type, config_jq_span (text));
    bool equals = false;
    if (value && type == CONFIG_BOOLEAN) {
        equals = (*value->text == 't') == (kind == JV_KIND_TRUE);
    } else if (value &&
               (kind != JV_KIND_NUMBER || strtod (value->text, NULL) == jv_number_value (scalar))) {
        equals = jv_equal (config_jq_rank (jv_copy (text), false),
                           config_jq_rank (jv_copy (scalar), false));
        *is_unsure |= kind == JV_KIND_NUMBER &&
                      (!equals || fabs (jv_number_value (scalar)) >= CONFIG_JQ_EXACT_END);
    }
    config_value_destroy (&value);
    return equals;
}

// Consumes both. Text is read as the type of the other value, at any depth.
static bool s_equals (jv one, jv other, bool *is_unsure)
{
    const jv_kind kind = jv_get_kind (one), other_kind = jv_get_kind (other);
    if (kind != JV_KIND_STRING && other_kind == JV_KIND_STRING) {
        return s_equals (other, one, is_unsure);
    }
    const bool has_items = kind == JV_KIND_ARRAY || kind == JV_KIND_OBJECT;
    bool equals = !has_items && jv_equal (jv_copy (one), jv_copy (other));
    if (has_items && kind == other_kind) {
        jv keys = jv_keys (jv_copy (one));
        equals = jv_equal (jv_copy (keys), jv_keys (jv_copy (other)));
        for (int i = 0; equals && i < jv_array_length (jv_copy (keys)); i++) {
            jv key = jv_array_get (jv_copy (keys), i);
            jv item = jv_get (jv_copy (one), jv_copy (key));
            equals = s_equals (item, jv_get (jv_copy (other), key), is_unsure);
        }
        jv_free (keys);
    } else if (!equals && kind == JV_KIND_STRING &&
               (kind != other_kind || config_jq_has_seal (config_jq_span (one)) ||
                config_jq_has_seal (config_jq_span (other)))) {
        equals = s_text_equals (one, other, is_unsure);
    }
    jv_free (one);
    jv_free (other);
    return equals;
}

jv config_jq_find (jv request)
{
    jv list = jv_get (jv_copy (request), jv_number (0));
    jv value = jv_get (request, jv_number (1));
    jv found = jv_array ();
    bool is_unsure = false;
    jv_array_foreach (list, i, item)
    {
        if (s_equals (item, jv_copy (value), &is_unsure)) {
            found = jv_array_append (found, jv_number (i));
        }
    }
    jv_free (list);
    jv_free (value);
    if (is_unsure) {
        jv_free (found);
        return jv_invalid_with_msg (jv_string (CONFIG_JQ_INEXACT));
    }
    return found;
}
